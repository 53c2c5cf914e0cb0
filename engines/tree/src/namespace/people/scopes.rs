//! Reads how far an account and its credentials reach (I-SCOPE).

use kv::Read;
use proto::accounts::AccountState;
use proto::scopes::{AccountScopes, CredentialScope};
use proto::session_token::SessionScope;
use types::Millis;
use types::{DeviceId, Login, Result};

use super::account::is_guest;
use super::device::list_devices;
use super::origins;
use super::row::{AccountRow, CredentialRow};
use super::shared_link::list_links;
use crate::namespace::read::client_read;

/// What narrows a session of one of an account's devices.
pub fn session_scope(state: &dyn Read, login: &Login, device: DeviceId) -> Result<SessionScope> {
    client_read(|| {
        Ok(SessionScope {
            is_app: origins::of(state, device)?.is_app,
            is_guest: is_guest(state, login)?,
            needs_codes: false,
        })
    })
}

/// `NotFound` if there is no such account. Devices that have expired are left out.
pub fn account_scopes(state: &dyn Read, login: &Login, now: Millis) -> Result<AccountScopes> {
    let devices = list_devices(state, login)?
        .devices
        .into_iter()
        .filter(|device| device.expires.is_none_or(|end| now <= end))
        .map(|device| (device.id, device.name, false));
    let links = list_links(state, login)?.into_iter().map(|link| (link.id, link.name, true));
    client_read(|| {
        let mut scopes = AccountScopes::default();
        let account = AccountRow::find(state, login)?;
        (scopes.is_active, scopes.home) = (account.state == AccountState::Active, Some(account.home));
        scopes.is_guest = is_guest(state, login)?;
        for (id, name, is_link) in devices.chain(links) {
            let (mut one, CredentialRow { is_app, makers }) =
                (CredentialScope::default(), origins::of(state, id)?);
            (one.id, one.name, one.is_link, one.is_app, one.makers) = (id, name, is_link, is_app, makers);
            scopes.credentials.push(one);
        }
        Ok(scopes)
    })
}
