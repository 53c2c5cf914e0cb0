//! Signed-in devices and script tokens.

use client::line::token_line;
use client::line::token_of;
use device::Session;
use proto::accounts::{CreateDevice, DeviceInfo, DeviceKind};
use proto::scopes::CredentialScope;
use proto::session_token::DeviceBounds;
use serde_json::json;
use types::ErrorKind;
use types::{DeviceId, Login, counted};

use super::report;
use crate::args::{DeviceCommand, DeviceSelector, TokenCommand};
use crate::exit;
use crate::output::{Outcome, Table, day, time};

/// Runs a `device` subcommand.
pub async fn device(session: &Session, command: DeviceCommand) -> exit::Result<Outcome> {
    match command {
        DeviceCommand::List { user } => {
            let login = user.map_or_else(|| session.login().cloned(), Ok)?;
            devices(session, &login, DeviceKind::Device).await
        }
        DeviceCommand::Remove { device, with_made, user } => {
            let login = user.map_or_else(|| session.login().cloned(), Ok)?;
            let device: Option<DeviceId> =
                if let DeviceSelector::Device(id) = device { Some(id) } else { None };
            match device {
                Some(id) if with_made => remove_with_made(session, &login, id).await,
                _ => remove(session, &login, device).await,
            }
        }
    }
}

/// Runs a `token` subcommand.
pub async fn token(session: &Session, command: TokenCommand) -> exit::Result<Outcome> {
    let login: Login = session.login()?.clone();
    let (name, role, namespaces, valid, out) = match command {
        TokenCommand::List => return devices(session, &login, DeviceKind::Token).await,
        TokenCommand::Revoke { id } => return remove(session, &login, Some(DeviceId(id))).await,
        TokenCommand::Create { name, role, namespaces, valid, out } => (name, role, namespaces, valid, out),
    };
    let mut ids = Vec::new();
    for namespace in &namespaces {
        ids.push(session.find_existing(namespace).await?);
    }
    let bounds = DeviceBounds { role: role.map(Into::into), namespaces: ids, opened: None };
    let valid_ms = valid.map(|valid| valid.as_millis() as u64);
    let token = session.cluster.create_device(&login, CreateDevice { name, bounds, valid_ms }).await?;
    let (id, token) = (token.id, token_line(&token));
    let Some(out) = out else {
        return Ok(Outcome::ok(token.clone(), json!({ "token": token, "device": id.0 })));
    };
    let file = session.credentials_for(session.credentials.identity.clone(), Some(token));
    file.save(&*session.env.disk, &out)?;
    let shown = out.display().to_string();
    Ok(Outcome::ok(format!("wrote {shown}"), json!({ "credentials": shown, "device": id.0 })))
}

/// Lists a user's devices, tokens or keys.
pub async fn devices(session: &Session, login: &Login, kind: DeviceKind) -> exit::Result<Outcome> {
    let (all, scopes) =
        (session.cluster.list_devices(login).await?, session.cluster.fetch_scopes(login).await?);
    let is_app = |device: &DeviceInfo| scopes.find(device.id).is_some_and(|scope| scope.is_app);
    let maker = |device: &DeviceInfo| scopes.find(device.id)?.makers.last().map(|id| id.0);
    let opens = |device: &DeviceInfo| match (&device.bounds, kind) {
        (bounds, _) if !bounds.namespaces.is_empty() => "chosen folders",
        (_, DeviceKind::Key) => "all buckets",
        (bounds, _) if bounds.role.is_some() || is_app(device) => "files",
        _ => "whole account",
    };
    let devices: Vec<DeviceInfo> = all.into_iter().filter(|device| device.kind == kind).collect();
    let mut table = Table::new(&["id", "name", "since", "last used", "ends", "at most", "opens", "made by"]);
    for device in &devices {
        table.row([
            device.id.to_string(),
            device.name.clone(),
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

/// Revokes one device or all of them, and names what it has made.
pub async fn remove(session: &Session, login: &Login, device: Option<DeviceId>) -> exit::Result<Outcome> {
    // Beforehand, since it may be this device. A link's manager may remove it without seeing its creator's account.
    let scopes = match session.cluster.fetch_scopes(login).await {
        Err(e) if e.kind() == ErrorKind::Denied => Default::default(),
        scopes => scopes?,
    };
    let made = Vec::from_iter(device.into_iter().flat_map(|id| scopes.made_by(id)).cloned());
    let told = session.cluster.remove_device(login, device).await?.told;
    let mut text = format!("signed out; {} closed", counted(told.connections.into(), "connection"));
    if let Some(id) = device.filter(|_| !made.is_empty()) {
        let user = if session.login().is_ok_and(|own| own == login) {
            String::new()
        } else {
            format!(" --user {login}")
        };
        text += &format!(
            "\nwhat it has made still works:{}\nend that too: cloudsync device remove {id} --with-made{user}",
            lines_of(&made)
        );
    }
    let mut json = report::enforcement_json(told);
    json["made_ids"] = made.iter().map(|one| one.id.0).collect();
    Ok(Outcome::ok(text, json))
}

/// The device itself may be gone already.
async fn remove_with_made(session: &Session, login: &Login, id: DeviceId) -> exit::Result<Outcome> {
    let own = session.credentials.token.as_deref().map(token_of).transpose()?.map(|token| token.id);
    let ended = session.cluster.remove_with_made(login, id, own).await?;
    let text = format!("signed out, with all that it has made{}", lines_of(&ended));
    Ok(Outcome::ok(text, json!({ "made_ids": Vec::from_iter(ended.iter().map(|one| one.id.0)) })))
}

fn lines_of(made: &[CredentialScope]) -> String {
    let line = |one: &CredentialScope| {
        format!("\n  {}  {}{}", one.id, if one.is_link { "link " } else { "" }, one.name)
    };
    made.iter().map(line).collect()
}
