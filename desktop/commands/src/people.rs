//! Sign-in, sign-out and self-service account commands.
//!
//! Owns: saved credentials and password prompts.
//! Knows nothing of: authorization.

mod access;
mod accounts;
mod ask;
mod browser;
mod devices;
mod export;
mod group;
mod import;
mod key;
mod link;
mod login;
mod organisation;
mod report;
mod routes;
mod rules;
mod share;
mod webhook;

use device::Session;
use proto::accounts::AccountChange;
use serde_json::json;
use types::{Error, hex};

use ask::{ask, prompt_hidden};

pub use self::rules::rules;
pub use accounts::{audit, audit_listing, break_glass, tenant, user};
pub use login::login;
pub use organisation::{directory, links, service, team};

use crate::args::{CodesCommand, Command, PasswordArgs};
use crate::exit::{self, Failure};
use crate::output::Outcome;

/// Runs an account, group or sharing command.
pub async fn run(session: &Session, command: Command) -> exit::Result<Outcome> {
    match command {
        Command::Logout => logout(session).await,
        Command::Whoami => whoami(session).await,
        Command::Export { dir, user } => export::export(session, &dir, user).await,
        Command::Passwd(password) => passwd(session, password).await,
        Command::Codes(command) => codes(session, command).await,
        Command::Device(command) => devices::device(session, command).await,
        Command::Token(command) => devices::token(session, command).await,
        Command::Key(command) => key::key(session, command).await,
        Command::Group(command) => group::group(session, command).await,
        Command::Access(command) => access::access(session, command).await,
        Command::Share(request) => share::share(session, request).await,
        Command::Unshare(request) => routes::unshare(session, request).await,
        Command::Shared { command } => share::shared(session, command).await,
        Command::Link(command) => link::link(session, command).await,
        Command::Webhook(command) => webhook::webhook(session, command).await,
        other => unreachable!("{other:?} is not an account command"),
    }
}

/// Revokes this device and deletes its local credentials.
async fn logout(session: &Session) -> exit::Result<Outcome> {
    let login = session.login()?.clone();
    session.sign_out().await?;
    Ok(Outcome::ok(format!("signed out {login}"), json!({ "login": login.as_str() })))
}

/// Shows the current identity.
async fn whoami(session: &Session) -> exit::Result<Outcome> {
    let Ok(login) = session.login() else {
        let identity = session.credentials.credentials()?.identity().to_string();
        return Ok(Outcome::ok(identity.clone(), json!({ "identity": identity })));
    };
    let account = session.cluster.fetch_account(login).await?;
    let used = session.cluster.stored_by(login).await.ok();
    let (text, json) = accounts::describe(session, &account, used).await;
    Ok(Outcome::ok(text, json))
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
    let since = match session.has_temporary_password() {
        true => " that the temporary one had let in",
        false => "",
    };
    let text =
        format!("changed the password of {login} and revoked all other devices, keys and tokens{since}");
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
