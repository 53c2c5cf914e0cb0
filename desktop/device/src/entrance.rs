//! A cluster as a device knows it before signing in, and the credential file that a sign-in makes of that.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;

use client::line::token_line;
use client::{Cluster, ClusterLine, CredentialFile, Endpoints, HostName, StoredCredentials, entry_points};
use env::Env;
use net::{Client, ClientConfig, ClientIdentity, Roaming, Transport, WebEntry};
use proto::accounts::{Proof, SignedIn};
use serde::Deserialize;
use types::limits::LEADER_ATTEMPT_TIMEOUT;
use types::{Error, Result, decode_text_file};

use crate::credentials;
use crate::limits::ADDRESS_PART_COUNT_MAX;

/// Where and how to sign in.
pub struct Entrance {
    /// The machine that signs in.
    pub env: Env,
    /// The cluster's addresses and authority.
    pub line: ClusterLine,
    /// Has no credentials.
    pub client: Client,
    hosts: Vec<HostName>,
    roaming: Roaming,
}

impl Entrance {
    fn new(env: &Env, line: ClusterLine, hosts: Vec<HostName>, roaming: Roaming) -> Result<Self> {
        let client =
            Client::anonymous(env, &line.trust()?, ClientConfig::default())?.roaming(roaming.clone());
        Ok(Self { env: env.clone(), line, client, hosts, roaming })
    }

    /// Asks the web address. It may be that of any page of the app, which may itself lie below a path.
    pub async fn of_address(env: &Env, typed: &str, authority: Option<String>) -> Result<Self> {
        #[derive(Deserialize)]
        struct Details {
            connection_string: String,
        }
        let candidates = Vec::from_iter(std::iter::successors(
            Some(WebEntry::new(env, typed, authority)?),
            WebEntry::parent,
        ));
        let mut failure = None;
        for web in candidates.into_iter().rev().take(ADDRESS_PART_COUNT_MAX + 1) {
            let response =
                web.fetch("/api/v1/connection", None).await.map_err(|e| e.context(web.address()))?;
            if let Ok(details) = serde_json::from_slice::<Details>(response.body()) {
                let (line, hosts) = ClusterLine::parse_with_hosts(&details.connection_string)?;
                return Self::new(env, line, hosts, Roaming::new(Some(web)));
            }
            failure = Some(WebEntry::explain(&response).context(web.address()));
        }
        Err(failure.expect("an address is its own first candidate"))
    }

    /// From a connection string, or a file that has one.
    pub async fn of_string(env: &Env, given: &str) -> Result<Self> {
        let (ClusterLine { endpoints, authority }, hosts) =
            ClusterLine::parse_with_hosts(&read_connection_string(env, given)?)?;
        let stored = StoredCredentials {
            hosts,
            ..CredentialFile { endpoints, identity: authority, token: None }.into()
        };
        let CredentialFile { endpoints, identity: authority, .. } = stored.resolve(None).await?;
        Self::new(env, ClusterLine { endpoints, authority }, stored.hosts, Roaming::default())
    }

    /// From a credential file, with the nodes remembered for it.
    pub async fn of_credentials(env: &Env, stored: StoredCredentials, path: &Path) -> Result<Self> {
        let line =
            stored.resolve(Some(&credentials::known_nodes(env, &stored, path))).await?.cluster_line()?;
        let roaming = credentials::roaming(env, &stored, path)?;
        Self::new(env, line, stored.hosts, roaming)
    }

    /// The web address, if it is known.
    pub fn web(&self) -> Option<&WebEntry> {
        self.roaming.web()
    }

    /// Presents a proof of identity to the cluster.
    pub async fn sign_in(&self, proof: &Proof) -> Result<SignedIn> {
        client::sign_in(&self.client, &self.line.endpoints, Transport::Quic, proof).await
    }

    /// Connects with a fresh session.
    pub async fn connect(&self, signed: &SignedIn) -> Result<Arc<Cluster>> {
        let identity = ClientIdentity::anonymous(&self.line.trust()?);
        identity.show_pass(signed.pass.clone());
        let dial = Client::new(&self.env, &identity, ClientConfig::default())?.roaming(self.roaming.clone());
        let endpoints = Endpoints { addresses: self.line.endpoints.clone(), transport: Transport::Quic };
        Cluster::connect(self.env.clone(), Arc::new(dial), endpoints, LEADER_ATTEMPT_TIMEOUT).await
    }

    /// Writes the credential file of a device.
    pub async fn save(&self, signed: &SignedIn, path: &Path) -> Result<()> {
        // A connection string may be old, and the next command far off.
        let current = self.connect(signed).await.map(|cluster| entry_points(&cluster.map()));
        let endpoints: Vec<SocketAddr> = current.unwrap_or_else(|_| self.line.endpoints.clone());
        let token = signed.token.ok_or_else(|| Error::internal("the cluster did not register a device"))?;
        let stored = StoredCredentials {
            hosts: self.hosts.clone(),
            file: CredentialFile {
                endpoints,
                identity: self.line.authority.clone(),
                token: Some(token_line(&token)),
            },
            web: self.web().map(|web| web.address().to_owned()),
            web_authority: self.web().and_then(WebEntry::authority).map(str::to_owned),
        };
        credentials::save(&self.env, &stored, path)?;
        credentials::save_proxy(&self.env, path, self.web().and_then(WebEntry::proxy_setting))
    }
}

/// Returns the connection string, given directly or in a file.
fn read_connection_string(env: &Env, given: &str) -> Result<String> {
    let path = Path::new(given);
    if !env.disk.metadata(path).is_ok_and(|found| found.is_file()) {
        return Ok(given.to_owned());
    }
    let bytes = env.disk.read(path).map_err(Error::from);
    bytes.and_then(|bytes| decode_text_file(&bytes)).map_err(|e| e.context(path.display()))
}
