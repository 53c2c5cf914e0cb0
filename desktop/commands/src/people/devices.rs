//! Signed-in devices and script tokens.

use client::line::token_line;
use device::Session;
use proto::accounts::{CreateDevice, DeviceInfo, DeviceKind};
use proto::session_token::DeviceBounds;
use serde_json::json;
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
            Ok(devices(session.cluster.list_devices(&login).await?, DeviceKind::Device))
        }
        DeviceCommand::Remove { device, user } => {
            let login = user.map_or_else(|| session.login().cloned(), Ok)?;
            let device: Option<DeviceId> =
                if let DeviceSelector::Device(id) = device { Some(id) } else { None };
            remove(session, &login, device).await
        }
    }
}

/// Runs a `token` subcommand.
pub async fn token(session: &Session, command: TokenCommand) -> exit::Result<Outcome> {
    let login: Login = session.login()?.clone();
    let (name, role, namespaces, valid, out) = match command {
        TokenCommand::List => {
            return Ok(devices(session.cluster.list_devices(&login).await?, DeviceKind::Token));
        }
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
pub fn devices(all: Vec<DeviceInfo>, kind: DeviceKind) -> Outcome {
    let devices: Vec<DeviceInfo> = all.into_iter().filter(|device| device.kind == kind).collect();
    let mut table = Table::new(&["id", "name", "since", "last used", "ends", "at most"]);
    for device in &devices {
        table.row([
            device.id.to_string(),
            device.name.clone(),
            time(device.created),
            day(device.used),
            device.expires.map(time).unwrap_or_default(),
            device.bounds.role.map(|role| role.to_string()).unwrap_or_default(),
        ]);
    }
    Outcome::ok(table.render(), devices.iter().map(report::device_json).collect())
}

/// Revokes one device or all of them.
pub async fn remove(session: &Session, login: &Login, device: Option<DeviceId>) -> exit::Result<Outcome> {
    let told = session.cluster.remove_device(login, device).await?.told;
    let text = format!("signed out; {} closed", counted(told.connections.into(), "connection"));
    Ok(Outcome::ok(text, report::enforcement_json(told)))
}
