//! Formats accounts and permissions as text and JSON.

use std::collections::BTreeMap;

use bytes::Bytes;
use device::Session;
use proto::accounts::{AccountInfo, AccountState, DeviceInfo};
use proto::audit::AuditEvent;
use proto::shares::{AccessRole, ReachedNamespace, Told};
use serde_json::{Value, json};
use types::{Error, Login, Principal, Result};

use crate::output::{size, time};

/// The bytes that each of these accounts stores. Accounts are still listed if that is unavailable.
pub async fn used(session: &Session, logins: Vec<Login>) -> BTreeMap<Login, u64> {
    session.cluster.stored_bytes(&logins).await.unwrap_or_default()
}

pub fn state_word(state: AccountState) -> &'static str {
    match state {
        AccountState::Active => "active",
        AccountState::Disabled => "disabled",
        AccountState::Deleted(_) => "deleted",
    }
}

/// `6.0 MB of 10 MB`, omitting an absent quota or unknown usage.
pub fn quota_text(quota: Option<u64>, used: Option<u64>) -> String {
    match (quota.map(size), used.map(size)) {
        (Some(quota), Some(used)) => format!("{used} of {quota}"),
        (Some(quota), None) => quota,
        (None, _) => String::new(),
    }
}

pub fn account_text(account: &AccountInfo, used: Option<u64>) -> String {
    let mut lines = vec![format!("user/{}", account.login)];
    let mut line = |name: &str, value: String| {
        if !value.is_empty() {
            lines.push(format!("  {name:<10} {value}"));
        }
    };
    line("name", account.name.clone());
    line("e-mail", account.email.clone());
    line("state", state_word(account.state).to_owned());
    line("tenant", account.tenant.to_string());
    line("home", format!("id:{}", account.home));
    line("quota", quota_text(account.quota, used));
    line(
        "codes",
        if account.has_codes { format!("yes, {} to recover", account.recovery_count) } else { "no".into() },
    );
    line("created", time(account.created));
    line("signed in", account.signed_in.map(time).unwrap_or_default());
    lines.join("\n")
}

/// `used` is the number of bytes that the account owns, if known.
pub fn account_json(account: &AccountInfo, used: Option<u64>) -> Value {
    json!({
        "identity": format!("user/{}", account.login),
        "login": account.login.as_str(),
        "name": account.name,
        "email": account.email,
        "state": state_word(account.state),
        "tenant": account.tenant.0,
        "home": account.home.0,
        "quota": account.quota,
        "used": used,
        "codes": account.has_codes,
        "recovery_codes": account.recovery_count,
        "created_ms": account.created.0,
        "signed_in_ms": account.signed_in.map(|time| time.0),
    })
}

pub fn device_json(device: &DeviceInfo) -> Value {
    json!({
        "device": device.id.0,
        "kind": device.kind.name(),
        "name": device.name,
        "created_ms": device.created.0,
        "used_ms": device.used.0,
        "expires_ms": device.expires.map(|time| time.0),
        "role": device.bounds.role.map(|role| role.name()),
        "namespaces": device.bounds.namespaces.iter().map(|id| id.0).collect::<Vec<_>>(),
    })
}

pub fn reached_json(namespace: &ReachedNamespace) -> Value {
    let role =
        |(holder, role): &(Principal, AccessRole)| json!({ "who": holder.to_string(), "role": role.name() });
    json!({
        "namespace": namespace.id.0,
        "name": namespace.name,
        "owner": namespace.owner,
        "roles": namespace.roles.iter().map(role).collect::<Vec<_>>(),
    })
}

pub fn audit_event_json(event: &AuditEvent) -> Value {
    json!({
        "time_ms": event.time.0,
        "actor": event.actor.who,
        "from": event.actor.from,
        "action": event.action,
        "target": event.target,
        "detail": event.detail,
    })
}

pub fn enforcement_json(told: Told) -> Value {
    json!({ "nodes": told.nodes, "connections_closed": told.connections })
}

pub fn from_hex(text: &str) -> Result<Bytes> {
    let bad = || Error::invalid("--sealed does not match the printed value: copy all of it");
    if !text.is_ascii() || !text.len().is_multiple_of(2) {
        return Err(bad());
    }
    let byte = |at: usize| u8::from_str_radix(&text[at..at + 2], 16).map_err(|_| bad());
    (0..text.len()).step_by(2).map(byte).collect::<Result<Vec<u8>>>().map(Bytes::from)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quota_says_how_much_of_it_is_used() {
        for (quota, used, want) in [
            (Some(10_000_000), Some(6_000_000), "6.0 MB of 10 MB"),
            (Some(10_000_000), None, "10 MB"),
            (None, Some(5), ""),
        ] {
            assert_eq!(quota_text(quota, used), want);
        }
    }
}
