//! `key`: S3 access keys.

use std::time::Duration;

use device::Session;
use proto::accounts::{CreateDevice, CreateKey, DeviceKind, ExpireDevice, KeyCreated, secret_text};
use proto::imported_objects::{KeyAlias, SetKeyAlias};
use proto::session_token::DeviceBounds;
use serde_json::json;
use types::{DeviceId, Error, ErrorKind, Login, NamespaceName};

use super::ask::read_password;
use super::devices::{devices, remove};
use super::report;
use crate::args::{KeyCommand, PasswordArgs};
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
            let outcome = key_outcome(&created);
            let remedy = format!("key {id} is still valid, so run `cloudsync key expire {id}`");
            Ok(match expire(session, &login, old.id, after).await {
                Ok(expiry) => Outcome { warnings: vec![expiry.text], ..outcome },
                Err(failure) => outcome.leaving([failure.error.context(remedy)]),
            })
        }
    }
}

/// Formats a key as the standard AWS shell variables.
pub fn key_outcome(created: &KeyCreated) -> Outcome {
    variables(&created.key.to_string(), &secret_text(&created.secret), created.key.device)
}

/// Creates a service account's key with a chosen id and secret, or a prefix. Its own secret is never shown, since that
/// would have no prefix.
pub async fn create_aliased(
    session: &Session,
    (login, name): (&Login, String),
    chosen: Option<(String, PasswordArgs)>,
    prefix: Option<String>,
) -> exit::Result<Outcome> {
    let (cluster, random, is_chosen) = (&session.cluster, &session.env.random, chosen.is_some());
    let (id, secret) = match chosen {
        Some((id, password)) => (id, read_password(password, "Secret access key: ")?),
        None => (types::hex(random.bytes::<10>()).to_uppercase(), secret_text(&random.bytes())),
    };
    KeyAlias::check(&id, &secret)?;
    let prefix = prefix.map(|text| bucket_and_prefix(&text)).transpose()?.unwrap_or_default();
    let name =
        if prefix.is_empty() { format!("{name} ({id})") } else { format!("{name} ({id}, only {prefix})") };
    let new = CreateDevice { name, bounds: Default::default(), valid_ms: None };
    let KeyCreated { key, secret: proof } = cluster.create_service_key(login, new, false).await?;
    let alias =
        KeyAlias { key, login: login.clone(), secret: secret.clone(), prefix, reserved: Default::default() };
    let former = cluster.ask_root(&SetKeyAlias(id.clone(), alias, proof)).await;
    if former.is_err() {
        cluster.remove_device(login, Some(key.device)).await?;
    }
    let former = former?;
    let mut outcome = match is_chosen {
        true => Outcome::ok(
            format!("{id} is now key {} of {login}", key.device),
            json!({ "access_key": id, "device": key.device.0 }),
        ),
        false => variables(&id, &secret, key.device),
    };
    if let Some((holder, device)) = former {
        match cluster.remove_device(&holder, Some(device)).await {
            Ok(_) => outcome.warnings.push(format!("key {device} of {holder} had this id, and has ended")),
            Err(e) if e.kind() == ErrorKind::NotFound => {}
            Err(e) => outcome
                .left
                .push(e.context(format!("key {device} of {holder} had this id: remove it")).into()),
        }
    }
    Ok(outcome)
}

fn bucket_and_prefix(text: &str) -> types::Result<String> {
    let text = text.strip_prefix("s3://").unwrap_or(text);
    let (bucket, prefix) = text.split_once('/').unwrap_or((text, ""));
    Ok(format!("{}/{prefix}", NamespaceName::parse(bucket)?))
}

fn variables(key: &str, secret: &str, device: DeviceId) -> Outcome {
    Outcome::ok(
        format!("export AWS_ACCESS_KEY_ID={key}\nexport AWS_SECRET_ACCESS_KEY={secret}"),
        json!({ "access_key": key, "secret_key": secret, "device": device.0 }),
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
