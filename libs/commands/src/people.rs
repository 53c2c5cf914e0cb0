//! Sign-in, sign-out and self-service account commands.
//!
//! Owns: saved credentials and password prompts.
//! Knows nothing of: authorization.

mod access;
mod accounts;
mod ask;
mod browser;
mod device;
mod export;
mod group;
mod key;
mod link;
mod report;
mod share;
mod table;
mod webhook;

use std::net::SocketAddr;
use std::sync::Arc;

use client::line::token_line;
use client::{
    Cluster, ClusterLine, CredentialFile, Endpoints, HostName, SessionTokenFile, StoredCredentials,
    entry_points,
};
use env::Env;
use net::{Client, ClientConfig, ClientIdentity, Transport};
use proto::accounts::{AccountChange, Proof, SignedIn};
use serde_json::json;
use types::limits::LEADER_ATTEMPT_TIMEOUT;
use types::{Error, ErrorCode, Login, Result, decode_text_file, hex};

use ask::{ask, prompt_hidden, read_password};

pub use accounts::{audit, break_glass, tenant, user};

use crate::args::{CodesCommand, Command, Global, LoginRequest, PasswordArgs};
use crate::credentials;
use crate::exit::{self, Failure};
use crate::output::Outcome;
use crate::session::Session;

/// Runs an account, group or sharing command.
pub async fn run(session: &Session, command: Command) -> exit::Result<Outcome> {
    match command {
        Command::Logout => logout(session).await,
        Command::Whoami => whoami(session).await,
        Command::Export { dir, user } => export::export(session, &dir, user).await,
        Command::Passwd(password) => passwd(session, password).await,
        Command::Codes(command) => codes(session, command).await,
        Command::Device(command) => device::device(session, command).await,
        Command::Token(command) => device::token(session, command).await,
        Command::Key(command) => key::key(session, command).await,
        Command::Group(command) => group::group(session, command).await,
        Command::Access(command) => access::access(session, command).await,
        Command::Share(request) => share::share(session, request).await,
        Command::Unshare(request) => share::unshare(session, request).await,
        Command::Shared { command } => share::shared(session, command).await,
        Command::Link(command) => link::link(session, command).await,
        Command::Webhook(command) => webhook::webhook(session, command).await,
        other => unreachable!("{other:?} is not an account command"),
    }
}

/// Signs in and saves the credentials for later commands.
pub async fn login(env: &Env, global: &Global, request: LoginRequest) -> exit::Result<Outcome> {
    let (hosts, line) = match &request.cluster {
        Some(text) => cluster_of_string(env, text).await?,
        None => cluster_of_file(env, &credentials::path(env, global, true)).await.map_err(|e| {
            e.context("no cluster is known: add --cluster with the connection string you were given")
        })?,
    };
    let device = request.device.clone().unwrap_or_else(env::process::host_name);
    let client = Client::anonymous(env, &line.trust()?, ClientConfig::default())?;
    let signed = match &request.login {
        Some(login) => with_password(&client, &line, login, &device, &request).await?,
        None => browser::sign_in(env, &client, &line, &device, request.paste).await?,
    };
    // The connection string may be old, and the next command far off.
    let endpoints = current_nodes(env, &line, &signed).await.unwrap_or(line.endpoints);
    let token = signed.token.ok_or_else(|| Error::internal("the cluster did not register a device"))?;
    let path = match (global.credentials.clone(), credentials::login_path()) {
        (Some(path), _) | (None, Some(path)) => path,
        (None, None) => {
            return Err(Failure::usage(Error::invalid(
                "no home directory: choose a credential file with --credentials",
            )));
        }
    };
    let token = Some(token_line(&token));
    let file =
        StoredCredentials { hosts, file: CredentialFile { endpoints, identity: line.authority, token } };
    if let Some(parent) = path.parent() {
        env.disk.create_dir_all(parent).map_err(|e| Error::from(e).context(parent.display()))?;
    }
    file.save(&*env.disk, &path)?;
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

/// The host names in a connection string, and the cluster with their addresses.
async fn cluster_of_string(env: &Env, given: &str) -> Result<(Vec<HostName>, ClusterLine)> {
    let (ClusterLine { endpoints, authority }, hosts) =
        ClusterLine::parse_with_hosts(&read_connection_string(env, given)?)?;
    let stored =
        StoredCredentials { hosts, file: CredentialFile { endpoints, identity: authority, token: None } };
    let CredentialFile { endpoints, identity: authority, .. } = stored.resolve(None).await?;
    Ok((stored.hosts, ClusterLine { endpoints, authority }))
}

/// The same for a credential file, with the nodes remembered for it.
async fn cluster_of_file(env: &Env, path: &std::path::Path) -> Result<(Vec<HostName>, ClusterLine)> {
    let stored = StoredCredentials::load(&*env.disk, path)?;
    let line = stored.resolve(Some(&credentials::known_nodes(env, &stored, path))).await?.cluster_line()?;
    Ok((stored.hosts, line))
}

async fn current_nodes(env: &Env, line: &ClusterLine, signed: &SignedIn) -> Result<Vec<SocketAddr>> {
    let identity = ClientIdentity::anonymous(&line.trust()?);
    identity.show_pass(signed.pass.clone());
    let dial = Arc::new(Client::new(env, &identity, ClientConfig::default())?);
    let endpoints = Endpoints { addresses: line.endpoints.clone(), transport: Transport::Quic };
    Ok(entry_points(&Cluster::connect(env.clone(), dial, endpoints, LEADER_ATTEMPT_TIMEOUT).await?.map()))
}

/// Returns the connection string, given directly or in a file.
fn read_connection_string(env: &Env, given: &str) -> Result<String> {
    let path = std::path::Path::new(given);
    if !env.disk.metadata(path).is_ok_and(|found| found.is_file()) {
        return Ok(given.to_owned());
    }
    let bytes = env.disk.read(path).map_err(Error::from);
    bytes.and_then(|bytes| decode_text_file(&bytes)).map_err(|e| e.context(path.display()))
}

async fn with_password(
    client: &Client,
    line: &ClusterLine,
    login: &Login,
    device: &str,
    request: &LoginRequest,
) -> Result<SignedIn> {
    let password = read_password(request.password, &format!("Password of {login}: "))?;
    let mut code = request.code.clone();
    loop {
        let (login, password, device) = (login.clone(), password.clone(), device.to_owned());
        let proof = Proof::Password { login, password, code: code.clone(), device };
        match client::sign_in(client, &line.endpoints, Transport::Quic, &proof).await {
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

/// Revokes this device and deletes its local credentials.
async fn logout(session: &Session) -> exit::Result<Outcome> {
    let login = session.login()?.clone();
    let device = session.device();
    session.cluster.remove_device(&login, device).await?;
    let path = session.path.clone();
    session.env.disk.remove_file(&path).map_err(|e| Error::from(e).context(path.display()))?;
    device.iter().for_each(|device| SessionTokenFile::for_credentials(&session.env, &path, *device).forget());
    session.known_nodes.forget();
    Ok(Outcome::ok(format!("signed out {login}"), json!({ "login": login.as_str() })))
}

/// Shows the current identity.
async fn whoami(session: &Session) -> exit::Result<Outcome> {
    let Ok(login) = session.login() else {
        let identity = session.credentials.credentials()?.identity().to_string();
        return Ok(Outcome::ok(identity.clone(), json!({ "identity": identity })));
    };
    let account = session.cluster.fetch_account(login).await?;
    let used = accounts::used(session).await.get(login).copied();
    Ok(Outcome::ok(report::account_text(&account, used), report::account_json(&account, used)))
}

/// Changes the current user's password.
async fn passwd(session: &Session, args: PasswordArgs) -> exit::Result<Outcome> {
    let login = session.login()?.clone();
    let mut lines = std::io::stdin().lines();
    let mut read = |prompt: &str| match args.password_stdin {
        true => lines
            .next()
            .transpose()
            .map_err(Error::from)?
            .ok_or_else(|| Error::invalid("two lines are needed")),
        false => prompt_hidden(prompt),
    };
    let (old, new) = (read("Old password: ")?, read("New password: ")?);
    if !args.password_stdin && read("Once more: ")? != new {
        return Err(Failure::usage(Error::invalid("the new passwords do not match")));
    }
    let changed = session.cluster.change_account(&login, AccountChange::ChangePassword { old, new }).await?;
    let text = format!("changed the password of {login} and revoked all other devices, keys and tokens");
    Ok(Outcome::ok(text, report::enforcement_json(changed.told)))
}

/// Turns two-factor authentication on or off.
async fn codes(session: &Session, command: CodesCommand) -> exit::Result<Outcome> {
    let login = session.login()?.clone();
    let (code, sealed) = match command {
        CodesCommand::Off { code } => {
            session.cluster.change_account(&login, AccountChange::DropCodes { code }).await?;
            return Ok(Outcome::ok("two-factor authentication is off", json!({ "codes": false })));
        }
        CodesCommand::On { code: Some(code), sealed: Some(sealed) } => (code, report::from_hex(&sealed)?),
        CodesCommand::On { .. } => {
            let prepared = session.cluster.prepare_codes(&login).await?;
            let sealed = hex(&prepared.sealed);
            let uri = format!("otpauth://totp/CloudSync:{login}?secret={}&issuer=CloudSync", prepared.secret);
            if !std::io::IsTerminal::is_terminal(&std::io::stdin()) {
                let text = format!(
                    "secret {}\n{uri}\nnow: cloudsync codes on --code CODE --sealed {sealed}",
                    prepared.secret
                );
                return Ok(Outcome::ok(
                    text,
                    json!({ "secret": prepared.secret, "uri": uri, "sealed": sealed }),
                ));
            }
            let code = ask(&format!("Enter this secret in your authenticator: {}\nCode: ", prepared.secret))?;
            (code, prepared.sealed)
        }
    };
    let changed = session.cluster.change_account(&login, AccountChange::UseCodes { code, sealed }).await?;
    let text = format!(
        "two-factor authentication is on. If you lose the authenticator, each of these recovery codes works once:\n{}",
        changed.secrets.join("\n")
    );
    Ok(Outcome::ok(text, json!({ "codes": true, "recovery": changed.secrets })))
}
