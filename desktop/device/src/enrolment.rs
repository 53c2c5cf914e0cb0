//! Signing in by the web address: the device shows a code, and waits until a person approves it in a browser.

use std::path::Path;

use client::line::token_of;
use env::{Env, time};
use net::{Transport, WebEntry};
use proto::accounts::{Proof, SignedIn};
use serde::Deserialize;
use serde_json::{Value, json};
use types::{Error, Login, Result, hex};

use crate::entrance::Entrance;
use crate::limits::{APPROVAL_POLL_PERIOD, BROWSER_SIGN_IN_TIMEOUT};

/// A sign-in that waits for approval.
pub struct Enrolment {
    entrance: Entrance,
    web: WebEntry,
    /// The body of each poll, with the secret.
    request: Vec<u8>,
    code: String,
    url: String,
}

#[derive(Deserialize)]
struct Progress {
    code: String,
    is_denied: bool,
    token: Option<String>,
}

impl Enrolment {
    /// Takes an address as typed, and a private certificate authority as PEM.
    pub async fn begin(env: &Env, address: &str, device: &str, authority: Option<String>) -> Result<Self> {
        Self::at(Entrance::of_address(env, address, authority).await?, device).await
    }

    /// Asks for approval at a cluster that has been found already.
    pub async fn at(entrance: Entrance, device: &str) -> Result<Self> {
        let web = entrance.web().cloned().ok_or_else(|| {
            Error::invalid(
                "give the web app's address or your login name: `cloudsync login https://files.example.org`",
            )
        })?;
        // Otherwise the account would get a device that never signs in.
        client::first_live(&entrance.client, Transport::Quic, &entrance.line.endpoints).await?;
        let secret = hex(entrance.env.random.bytes::<32>());
        let request = json!({ "secret": secret, "device": device }).to_string().into_bytes();
        let code = poll(&web, &request).await?.code;
        // It goes into an address and onto a terminal.
        if !code.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-') {
            return Err(Error::invalid("the server's answer is not that of CloudSync: check the address"));
        }
        Ok(Self { url: format!("{}/device?code={code}", web.address()), entrance, web, request, code })
    }

    /// The page that approves this device.
    pub fn url(&self) -> &str {
        &self.url
    }

    /// The code that the page shows.
    pub fn code(&self) -> &str {
        &self.code
    }

    /// The page on which the code can be typed.
    pub fn short_url(&self) -> String {
        format!("{}/device", self.web.address())
    }

    /// Waits for the person's answer. A network or a server that fails meanwhile only delays it.
    pub async fn wait(self) -> Result<Approved> {
        let (end, mut failure) = (time::now() + BROWSER_SIGN_IN_TIMEOUT, None);
        while time::now() < end {
            time::sleep(APPROVAL_POLL_PERIOD).await;
            failure = match poll(&self.web, &self.request).await {
                Ok(Progress { token: Some(token), .. }) => {
                    return Approved::with(self.entrance, &token).await;
                }
                Ok(Progress { is_denied: true, .. }) => {
                    return Err(Error::denied("the sign-in was denied in the browser"));
                }
                Ok(_) => None,
                Err(e) if e.is_transient() => Some(e),
                Err(e) => return Err(e),
            };
        }
        Err(failure.unwrap_or_else(|| {
            Error::unavailable("nobody approved this device within ten minutes: begin again")
        }))
    }
}

async fn poll(web: &WebEntry, request: &[u8]) -> Result<Progress> {
    let response = web.fetch("/api/v1/approvals", Some(request.to_vec())).await;
    let response = response.map_err(|e| e.context(web.address()))?;
    serde_json::from_slice(response.body()).map_err(|_| {
        let problem = serde_json::from_slice::<Value>(response.body()).unwrap_or_default();
        match problem["detail"].as_str() {
            Some(detail) if response.status().is_client_error() => Error::invalid(detail),
            _ => WebEntry::explain(&response).context(web.address()),
        }
    })
}

/// A device that is approved and has reached the cluster, but whose credentials are not saved yet.
pub struct Approved {
    entrance: Entrance,
    /// Whose device it would become.
    pub signed: SignedIn,
}

impl Approved {
    async fn with(entrance: Entrance, token: &str) -> Result<Self> {
        let token = token_of(token)?;
        let signed = entrance.sign_in(&Proof::Token(token)).await;
        let signed = signed.map_err(|e| e.context("this device was approved, but could not sign in"))?;
        Ok(Self { entrance, signed: SignedIn { token: Some(token), ..signed } })
    }

    /// Whose account it is.
    pub fn login(&self) -> &Login {
        &self.signed.login
    }

    /// Writes the credential file.
    pub async fn save(self, path: &Path) -> Result<()> {
        self.entrance.save(&self.signed, path).await
    }

    /// Signs the device out again. If that fails, nobody holds its token anyway.
    pub async fn refuse(self) {
        if let Ok(cluster) = self.entrance.connect(&self.signed).await {
            let _ = cluster.remove_device(self.login(), self.signed.token.map(|token| token.id)).await;
        }
    }
}
