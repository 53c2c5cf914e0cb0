//! Reads how far an account and its credentials reach (I-SCOPE).

use kv::Read;
use proto::accounts::{AccountState, DeviceKind};
use proto::roster::AccountKind;
use proto::scopes::{AccountScopes, CredentialScope};
use proto::session_token::SessionScope;
use types::Millis;
use types::{DeviceId, Login, Result};

use super::account::is_guest;
use super::device::list_devices;
use super::row::{AccountRow, DeviceRow};
use super::shared_link::list_links;
use super::{key, origins, roster};
use crate::failure::Halt;
use crate::namespace::read::client_read;
use crate::row::load;

/// Before level 16, a Nextcloud app was stored like any device, and only its name tells it apart. That is its user agent, or
/// the last of these if it sent none.
const APP_MARKS: [&str; 7] = [
    "mirall/",
    "(Desktop Client - ",
    "Nextcloud-android/",
    " (Android)",
    "Nextcloud-iOS/",
    "(Nextcloud iOS)",
    "Nextcloud app",
];

/// What narrows a session of one of an account's devices.
pub fn session_scope(state: &dyn Read, login: &Login, device: DeviceId) -> Result<SessionScope> {
    client_read(|| {
        Ok(SessionScope {
            is_app: scope_of(state, device)?.opens_only_files,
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
            let mut one = scope_of(state, id)?;
            (one.name, one.is_link) = (name, is_link);
            scopes.credentials.push(one);
        }
        Ok(scopes)
    })
}

/// A token opens only files unless more was asked for. Before level 17 nobody could ask, so of those tokens only a
/// service account's open more: that account has just the powers that an administrator gave it for them.
pub(super) fn scope_of(state: &dyn Read, id: DeviceId) -> Result<CredentialScope, Halt> {
    let (row, mut scope) = (origins::of(state, id)?, CredentialScope::default());
    if let Some(device) = load::<DeviceRow>(state, &key::of_device(id))?
        && !row.is_app
        && row.opens_account.is_none()
    {
        scope.is_narrowed = match device.kind {
            DeviceKind::Token => roster::profile(state, &device.login)?.kind != AccountKind::Service,
            DeviceKind::Device => APP_MARKS.iter().any(|mark| device.name.contains(mark)),
            DeviceKind::Key | DeviceKind::AppPassword => false,
        };
    }
    scope.opens_only_files = row.is_app || row.opens_account == Some(false) || scope.is_narrowed;
    (scope.id, scope.is_app, scope.makers) = (id, row.is_app, row.makers);
    Ok(scope)
}
