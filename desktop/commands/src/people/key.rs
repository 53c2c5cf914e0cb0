//! `key`: S3 access keys.

use std::time::Duration;

use device::Session;
use proto::accounts::{CreateKey, DeviceKind, ExpireDevice, KeyCreated, secret_text};
use proto::session_token::DeviceBounds;
use serde_json::json;
use types::{DeviceId, Error, Login};

use super::devices::{devices, remove};
use super::report;
use crate::args::KeyCommand;
use crate::exit;
use crate::output::{Outcome, time};

/// Runs a `key` subcommand for the current user.
pub async fn key(session: &Session, command: KeyCommand) -> exit::Result<Outcome> {
    let login: Login = session.login()?.clone();
    match command {
        KeyCommand::Create { name, role, buckets, valid } => {
            let mut namespaces = Vec::new();
            for bucket in &buckets {
                namespaces.push(session.find_existing(bucket).await?);
            }
            let bounds = DeviceBounds { role: role.map(Into::into), namespaces, opened: None };
            let valid_ms = valid.map(|valid| valid.as_millis() as u64);
            let created = session.cluster.create_key(&login, CreateKey { name, bounds, valid_ms }).await?;
            Ok(key_outcome(&created))
        }
        KeyCommand::List => devices(session, &login, &[DeviceKind::Key]).await,
        KeyCommand::Expire { id, after: None } => remove(session, &login, Some(DeviceId(id))).await,
        KeyCommand::Expire { id, after: Some(after) } => expire(session, &login, DeviceId(id), after).await,
        KeyCommand::Rotate { id, after } => {
            let known = session.cluster.list_devices(&login).await?;
            let old = known.into_iter().find(|device| device.id.0 == id && device.kind == DeviceKind::Key);
            let old = old.ok_or_else(|| Error::not_found(format!("{login} has no key {id}")))?;
            let valid_ms = old.expires.map(|end| end.0.saturating_sub(old.created.0));
            let new = CreateKey { name: old.name, bounds: old.bounds, valid_ms };
            let created = session.cluster.create_key(&login, new).await?;
            let expiry = expire(session, &login, old.id, after).await?;
            let mut outcome = key_outcome(&created);
            outcome.warnings.push(expiry.text);
            Ok(outcome)
        }
    }
}

/// Formats a key as the standard AWS shell variables.
pub fn key_outcome(created: &KeyCreated) -> Outcome {
    let (key, secret) = (created.key.to_string(), secret_text(&created.secret));
    Outcome::ok(
        format!("export AWS_ACCESS_KEY_ID={key}\nexport AWS_SECRET_ACCESS_KEY={secret}"),
        json!({ "access_key": key, "secret_key": secret, "device": created.key.device.0 }),
    )
}

async fn expire(
    session: &Session,
    login: &Login,
    device: DeviceId,
    after: Duration,
) -> exit::Result<Outcome> {
    let valid_ms = after.as_millis() as u64;
    let changed = session.cluster.expire_device(login, ExpireDevice { device, valid_ms }).await?;
    let expires = session.env.clock.wall().plus(valid_ms);
    let mut json = report::enforcement_json(changed.told);
    json["expires"] = expires.0.into();
    Ok(Outcome::ok(format!("key {device} expires at {} at the latest", time(expires)), json))
}
