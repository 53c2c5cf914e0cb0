//! `login`: finds the cluster, signs in by the method that was asked for, and saves the credentials.

use std::io::IsTerminal;
use std::path::Path;

use client::StoredCredentials;
use client::read_named_file;
use device::{Approved, Enrolment, Entrance, SessionOptions, credentials};
use env::Env;
use proto::accounts::{Proof, SignedIn};
use serde_json::json;
use types::{Error, ErrorCode, Login, Result, decode_text_file};

use super::ask::{ask, read_password};
use super::browser;
use crate::args::{LoginRequest, LoginTarget};
use crate::exit::{self, Failure};
use crate::output::Outcome;

const USAGE: &str = "give the web app's address, as in `cloudsync login https://files.example.org`";

/// Signs in and saves the credentials for later commands.
pub async fn login(env: &Env, options: &SessionOptions, request: LoginRequest) -> exit::Result<Outcome> {
    let usage = |text: &str| Failure::usage(Error::invalid(text));
    let path = options.credentials.clone().or_else(credentials::login_path);
    let path = path.ok_or_else(|| usage("no home directory: choose a credential file with --credentials"))?;
    credentials::check_replaceable(env, &path)?;
    let (entrance, login) = find_cluster(env, options, &request).await?;
    let device = request.device.clone().unwrap_or_else(env::process::host_name);
    let signed = if login.is_some() || request.sso {
        let signed = match &login {
            Some(login) => with_password(&entrance, login, &device, &request).await?,
            None => browser::sign_in(env, &entrance.client, &entrance.line, &device, request.paste).await?,
        };
        entrance.save(&signed, &path).await?;
        signed
    } else if entrance.web().is_none() {
        return Err(usage(&format!("{USAGE}, or your login name")));
    } else if request.password.password_stdin || request.code.is_some() {
        return Err(usage("a password needs your login name: `cloudsync login NAME --cluster ADDRESS`"));
    } else {
        let approved = with_approval(entrance, &device, &request).await?;
        let signed = SignedIn { is_temporary: false, ..approved.signed.clone() };
        approved.save(&path).await?;
        signed
    };
    let login = signed.login;
    let mut outcome = Outcome::ok(
        format!("signed in as {login}; commands use your home by default"),
        json!({ "login": login.as_str(), "home": signed.home.0, "credentials": path.display().to_string() }),
    );
    if signed.is_temporary {
        outcome.warnings.push("this is an initial password: change it with `cloudsync passwd`".to_owned());
    }
    Ok(outcome)
}

/// The cluster that the arguments name, or else the current one; and the login, if a password is to be used.
async fn find_cluster(
    env: &Env,
    options: &SessionOptions,
    request: &LoginRequest,
) -> exit::Result<(Entrance, Option<Login>)> {
    let authority = request.ca_file.as_deref().map(|path| read_authority(env, path)).transpose()?;
    let login = match (&request.target, &request.cluster) {
        (Some(LoginTarget::Address(_)), Some(_)) => {
            return Err(Failure::usage(Error::invalid("give either an address or --cluster")));
        }
        (Some(LoginTarget::Address(address)), None) => {
            return Ok((Entrance::of_address(env, address, authority).await?, None));
        }
        (Some(LoginTarget::Login(login)), _) => Some(login.clone()),
        (None, _) => None,
    };
    if let Some(text) = &request.cluster {
        let is_address = text.contains("://") || (is_host(text) && !env.disk.exists(Path::new(text)));
        let entrance = if is_address {
            Entrance::of_address(env, text, authority).await
        } else {
            Entrance::of_string(env, text).await
        };
        return Ok((entrance?, login));
    }
    let path = credentials::path(env, options, true);
    match (StoredCredentials::load(&*env.disk, &path), login) {
        (Ok(stored), Some(login)) if names_host(&stored, &login) => {
            let authority = authority.or(stored.web_authority);
            Ok((Entrance::of_address(env, &stored.web.unwrap_or_default(), authority).await?, None))
        }
        (Ok(stored), login) => {
            let stored =
                StoredCredentials { web_authority: authority.or(stored.web_authority.clone()), ..stored };
            Ok((Entrance::of_credentials(env, stored, &path).await?, login))
        }
        (Err(_), Some(login)) if is_host(login.as_str()) && !request.password.password_stdin => {
            let hint =
                |e: Error| e.context(format!("no cluster is known, so {login} was taken for an address"));
            Ok((Entrance::of_address(env, login.as_str(), authority).await.map_err(hint)?, None))
        }
        (Err(_), None) if !request.sso => Err(Failure::usage(Error::invalid(USAGE))),
        (Err(e), _) => Err(e
            .context(format!("no cluster is known: {USAGE}, or add --cluster with a connection string"))
            .into()),
    }
}

fn is_host(text: &str) -> bool {
    text.contains('.') && text.chars().all(|c| c.is_ascii_alphanumeric() || ".-:".contains(c))
}

/// Whether what looks like a login is the host that this device has signed in at before.
fn names_host(stored: &StoredCredentials, login: &Login) -> bool {
    stored.web.as_deref().and_then(|web| web.strip_prefix("https://")) == Some(login.as_str())
}

fn read_authority(env: &Env, path: &Path) -> Result<String> {
    let bytes = read_named_file(&*env.disk, path).map_err(|e| Error::from(e).context(path.display()))?;
    let text = decode_text_file(&bytes).map_err(|_| {
        let file = path.display();
        Error::invalid(format!(
            "{file} is not PEM: convert it with `openssl x509 -inform der -in FILE -out ca.pem`"
        ))
    })?;
    // Whatever else the file holds, a key above all, stays out of the credential file.
    let certificates = text.split("-----BEGIN CERTIFICATE-----").skip(1).filter_map(|rest| {
        let (body, _) = rest.split_once("-----END CERTIFICATE-----")?;
        Some(format!("-----BEGIN CERTIFICATE-----{}-----END CERTIFICATE-----\n", body.replace('\r', "")))
    });
    Ok(certificates.collect())
}

async fn with_approval(entrance: Entrance, device: &str, request: &LoginRequest) -> Result<Approved> {
    let enrolment = Enrolment::at(entrance, device).await?;
    let (url, short_url, code) = (enrolment.url(), enrolment.short_url(), enrolment.code());
    if !request.no_browser && device::system::open(url).is_ok() {
        eprintln!(
            "Approve this device in your browser, if it shows the code {code}. If none has opened, go to\n\n  {url}\n"
        );
    } else {
        eprintln!("In a browser on any machine, open\n\n  {short_url}\n\nand enter the code {code}\n");
    }
    let approved = enrolment.wait().await?;
    let login = approved.login().clone();
    // Whoever sees the code can approve it, and would then receive this device's files.
    let is_wanted = match &request.expected {
        Some(expected) => *expected == login,
        None if std::io::stdin().is_terminal() => {
            !ask(&format!("Approved by {login}. Is that you? [Y/n] "))?.trim().to_lowercase().starts_with('n')
        }
        None => true,
    };
    if is_wanted {
        return Ok(approved);
    }
    approved.refuse().await;
    Err(Error::denied(format!(
        "{login} approved this device, so it was signed out again: sign in to the browser as yourself"
    )))
}

async fn with_password(
    entrance: &Entrance,
    login: &Login,
    device: &str,
    request: &LoginRequest,
) -> Result<SignedIn> {
    let password = read_password(request.password, &format!("Password of {login}: "))?;
    let mut code = request.code.clone();
    loop {
        let (login, password, device) = (login.clone(), password.clone(), device.to_owned());
        let proof = Proof::Password { login, password, code: code.clone(), device };
        match entrance.sign_in(&proof).await {
            Err(e)
                if e.code() == Some(ErrorCode::CodeNeeded)
                    && code.is_none()
                    && !request.password.password_stdin =>
            {
                code = Some(ask("Authenticator code: ")?);
            }
            answer => return answer,
        }
    }
}
