//! Signed-in devices and script tokens.

use std::collections::BTreeSet;

use client::line::token_line;
use client::line::token_of;
use device::Session;
use proto::accounts::{CreateDevice, DeviceInfo, DeviceKind};
use proto::handouts::{Handout, NotedHandout};
use proto::scopes::CredentialScope;
use proto::session_token::DeviceBounds;
use serde_json::json;
use types::ErrorKind;
use types::{DeviceId, Error, Login, counted};

use super::report;
use crate::args::{DeviceCommand, DeviceSelector, TokenCommand};
use crate::exit;
use crate::output::{Outcome, Table, day, time};

/// Runs a `device` subcommand.
pub async fn device(session: &Session, command: DeviceCommand) -> exit::Result<Outcome> {
    match command {
        DeviceCommand::List { user } => {
            let login = user.map_or_else(|| session.login().cloned(), Ok)?;
            devices(session, &login, &[DeviceKind::Device, DeviceKind::AppPassword]).await
        }
        DeviceCommand::Waiting => waiting(session).await,
        DeviceCommand::Allow { device, path } => {
            let path = types::Path::parse(&path)?;
            session.cluster.allow_app(session.login()?, DeviceId(device), path.clone()).await?;
            let text = format!("device {device} may now write into {path}");
            Ok(Outcome::ok(text, json!({ "device": device, "path": path.to_string() })))
        }
        DeviceCommand::Remove { device, with_made, keep_made, user } => {
            let login = user.map_or_else(|| session.login().cloned(), Ok)?;
            let device: Option<DeviceId> =
                if let DeviceSelector::Device(id) = device { Some(id) } else { None };
            match device {
                Some(id) if with_made => remove_with_made(session, &login, id).await,
                None if keep_made => Err(Error::invalid("`all` keeps nothing: name one device").into()),
                _ => remove_one_or_all(session, &login, device, keep_made).await,
            }
        }
    }
}

/// Lists the folders for which the user's syncing apps wait.
async fn waiting(session: &Session) -> exit::Result<Outcome> {
    let (mut table, mut rows) = (Table::new(&["id", "name", "folder", "since", "why"]), Vec::new());
    for app in session.cluster.list_waiting_apps(session.login()?).await? {
        let why = match app.has_lapsed {
            true => "it may have changes from before your access ended",
            false => "other people may read it",
        };
        let path = app.path.to_string();
        table.row([app.device.to_string(), app.name.clone(), path.clone(), time(app.since), why.to_owned()]);
        rows.push(json!({
            "device": app.device.0, "name": app.name, "path": path, "since_ms": app.since.0,
            "has_lapsed": app.has_lapsed,
        }));
    }
    Ok(Outcome::ok(table.render(), serde_json::Value::from(rows)))
}

/// Runs a `token` subcommand.
pub async fn token(session: &Session, command: TokenCommand) -> exit::Result<Outcome> {
    let login: Login = session.login()?.clone();
    let (name, account, role, namespaces, valid, out) = match command {
        TokenCommand::List => {
            return devices(session, &login, &[DeviceKind::Token, DeviceKind::AppPassword]).await;
        }
        TokenCommand::Revoke { id } => return remove(session, &login, Some(DeviceId(id))).await,
        TokenCommand::Create { name, account, role, namespaces, valid, out } => {
            (name, account, role, namespaces, valid, out)
        }
    };
    let mut ids = Vec::new();
    for namespace in &namespaces {
        ids.push(session.find_existing(namespace).await?);
    }
    let bounds = DeviceBounds { role: role.map(Into::into), namespaces: ids, opened: None };
    let valid_ms = valid.map(|valid| valid.as_millis() as u64);
    let new = CreateDevice { name, bounds, valid_ms };
    let token = match account {
        true => session.cluster.create_account_token(&login, new).await?,
        false => session.cluster.create_device(&login, new).await?,
    };
    let (id, token) = (token.id, token_line(&token));
    let Some(out) = out else {
        return Ok(Outcome::ok(token.clone(), json!({ "token": token, "device": id.0 })));
    };
    save_token(session, &login, (id, token), &out).await?;
    let shown = out.display().to_string();
    Ok(Outcome::ok(format!("wrote {shown}"), json!({ "credentials": shown, "device": id.0 })))
}

/// Writes a credential file for a new token or link. One that cannot be saved is ended, since nobody has its secret.
pub async fn save_token(
    session: &Session,
    login: &Login,
    (id, token): (DeviceId, String),
    out: &std::path::Path,
) -> types::Result<()> {
    let file = session.credentials_for(session.credentials.identity.clone(), Some(token));
    let Err(error) = file.save(&*session.env.disk, out) else { return Ok(()) };
    Err(match session.cluster.remove_device(login, Some(id)).await {
        Ok(_) => error.context("nothing was created"),
        Err(_) => error.context(format!("{id} was created but not saved, so end it")),
    })
}

/// Lists a user's devices, tokens or keys.
pub async fn devices(session: &Session, login: &Login, kinds: &[DeviceKind]) -> exit::Result<Outcome> {
    let (all, scopes) =
        (session.cluster.list_devices(login).await?, session.cluster.fetch_scopes(login).await?);
    let is_app = |device: &DeviceInfo| scopes.find(device.id).is_some_and(|scope| scope.is_app);
    let only_files = |id| scopes.find(id).is_some_and(|scope| scope.opens_only_files);
    let maker = |device: &DeviceInfo| scopes.find(device.id)?.makers.last().map(|id| id.0);
    let opens = |device: &DeviceInfo| match (&device.bounds, device.kind) {
        (bounds, _) if !bounds.namespaces.is_empty() => "chosen folders",
        (_, DeviceKind::Key) => "all buckets",
        (bounds, _) if bounds.role.is_some() || only_files(device.id) => "files",
        _ => "whole account",
    };
    let devices: Vec<DeviceInfo> = all.into_iter().filter(|device| kinds.contains(&device.kind)).collect();
    let mut table =
        Table::new(&["id", "name", "kind", "since", "last used", "ends", "at most", "opens", "made by"]);
    for device in &devices {
        table.row([
            device.id.to_string(),
            device.name.clone(),
            device.kind.name().to_owned(),
            time(device.created),
            day(device.used),
            device.expires.map(time).unwrap_or_default(),
            device.bounds.role.map(|role| role.to_string()).unwrap_or_default(),
            opens(device).to_owned(),
            maker(device).map(|id| id.to_string()).unwrap_or_default(),
        ]);
    }
    let json = |device| {
        let mut json = report::device_json(device);
        (json["is_app_password"], json["made_by"]) = (is_app(device).into(), maker(device).into());
        json
    };
    Ok(Outcome::ok(table.render(), devices.iter().map(json).collect()))
}

/// Revokes one device or all of them, and says what became of the things that it has made.
pub async fn remove(session: &Session, login: &Login, device: Option<DeviceId>) -> exit::Result<Outcome> {
    remove_one_or_all(session, login, device, false).await
}

async fn remove_one_or_all(
    session: &Session,
    login: &Login,
    device: Option<DeviceId>,
    keeps_made: bool,
) -> exit::Result<Outcome> {
    // Beforehand, since it may be this device. A link's manager may remove it without seeing its creator's account.
    let scopes = match session.cluster.fetch_scopes(login).await {
        Err(e) if e.kind() == ErrorKind::Denied => Default::default(),
        scopes => scopes?,
    };
    let mut made = Vec::from_iter(device.into_iter().flat_map(|id| scopes.made_by(id)).cloned());
    if let Some(own) = own_device(session)?.filter(|own| made.iter().any(|one| one.id == *own)) {
        made.retain(|one| one.id != own && !one.makers.contains(&own));
    }
    let given = match session.cluster.list_handouts(login, device.as_slice()).await {
        Err(e) if e.kind() == ErrorKind::Denied => Ok(Vec::new()),
        given => given,
    };
    let told = match keeps_made {
        true => session.cluster.sign_out_device(login, device).await?.told,
        false => session.cluster.remove_device(login, device).await?.told,
    };
    let mut text = format!("signed out; {} closed", counted(told.connections.into(), "connection"));
    // A folder that cannot be reached must not keep a stolen device signed in.
    let given = given.unwrap_or_else(|error| {
        text += &format!("\nits shares could not be listed: {error}");
        Vec::new()
    });
    let (kept, stopped) = made.split_at(if keeps_made { made.len() } else { 0 });
    let (paused, ended): (Vec<_>, Vec<_>) = stopped.iter().cloned().partition(|one| one.is_link);
    if !ended.is_empty() {
        text += &format!("\nended with it:{}", lines_of(&ended, &[]));
    }
    if !paused.is_empty() {
        text += &format!("\npaused until {login} runs `cloudsync link resume ID`:{}", lines_of(&paused, &[]));
    }
    if let Some(id) = device.filter(|_| !kept.is_empty() || !given.is_empty()) {
        let user = if session.login().is_ok_and(|own| own == login) {
            String::new()
        } else {
            format!(" --user {login}")
        };
        text += &format!(
            "\nwhat it has made still works:{}\nend that too: cloudsync device remove {id} --with-made{user}",
            lines_of(kept, &given)
        );
    }
    let mut json = report::enforcement_json(told);
    json["made_ids"] = made.iter().map(|one| one.id.0).collect();
    json["handouts"] = names_of(&given).into();
    Ok(Outcome::ok(text, json))
}

/// The device itself may be gone already.
async fn remove_with_made(session: &Session, login: &Login, id: DeviceId) -> exit::Result<Outcome> {
    let ended = session.cluster.remove_with_made(login, id, own_device(session)?).await?;
    let mut text =
        format!("signed out, with what it has made{}", lines_of(&ended.credentials, &ended.handouts));
    if !ended.remaining.is_empty() {
        text += &format!(
            "\nthese remain:{}\na folder's manager ends a share, and an administrator an account: cloudsync admin user disable LOGIN",
            lines_of(&[], &ended.remaining)
        );
    }
    let ids = Vec::from_iter(ended.credentials.iter().map(|one| one.id.0));
    let (handouts, remaining) = (names_of(&ended.handouts), names_of(&ended.remaining));
    Ok(Outcome::ok(text, json!({ "made_ids": ids, "handouts": handouts, "remaining": remaining })))
}

fn own_device(session: &Session) -> exit::Result<Option<DeviceId>> {
    Ok(session.credentials.token.as_deref().map(token_of).transpose()?.map(|token| token.id))
}

fn lines_of(made: &[CredentialScope], given: &[NotedHandout]) -> String {
    let line =
        |one: &CredentialScope| format!("{}  {}{}", one.id, if one.is_link { "link " } else { "" }, one.name);
    made.iter()
        .map(line)
        .chain(names_of(given))
        .map(|line| format!("\n  {}", line.replace(char::is_control, "?")))
        .collect()
}

fn names_of(given: &[NotedHandout]) -> Vec<String> {
    let name = |noted: &NotedHandout| match noted.handout {
        Handout::Share(..) => format!("share of {}", noted.name()),
        Handout::Membership(..) => format!("member of {}", noted.name()),
        Handout::Invitation(_) => format!("invitation of {}", noted.name()),
        _ => noted.name(),
    };
    // A folder that was moved to another owner has the same share in each copy.
    let mut seen = BTreeSet::new();
    given.iter().filter(|noted| seen.insert((noted.root, noted.name()))).map(name).collect()
}
