//! The folders that an app which syncs by path has known: one row per credential, deleted together with it.

use kv::Read;
use proto::accounts::DeviceKind;
use proto::known::{KnownChange, KnownEdit, KnownFolder, KnownFolders, SyncingApp, WaitingApp, known_size};
use types::{DeviceId, Error, Login, NamespaceId, Result};

use super::row::{AccountRow, DeviceRow};
use super::{device, key, scopes};
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse};
use crate::limits::KNOWN_SIZE_MAX;
use crate::namespace::read::{client_read, each_in_table};
use crate::namespace::row::{Pointer, bad_key};
use crate::namespace::table::Table;
use crate::row::{decode, load};

fn row_of(state: &dyn Read, device: DeviceId) -> Result<KnownFolders, Halt> {
    Ok(load(state, &key::of_known(device))?.unwrap_or_default())
}

/// Empty for a credential that no such app has used.
pub fn known_folders(state: &dyn Read, device: DeviceId) -> Result<KnownFolders> {
    row_of(state, device).map_err(Halt::into_error)
}

/// The folders for which an account's apps wait.
pub fn waiting_apps(state: &dyn Read, login: &Login) -> Result<Vec<WaitingApp>> {
    let mut waiting = Vec::new();
    for app in device::list_devices(state, login)?.devices {
        for (path, folder) in known_folders(state, app.id)?.folders {
            if let KnownFolder::Waiting { since, has_lapsed, .. } = folder {
                waiting.push(WaitingApp { device: app.id, name: app.name.clone(), path, since, has_lapsed });
            }
        }
    }
    Ok(waiting)
}

/// The partition's credentials whose folders have yet to be approved, each with the top of its drive.
pub fn unmigrated_apps(state: &dyn Read) -> Result<Vec<(SyncingApp, NamespaceId)>> {
    let mut ids = Vec::new();
    let scanned = each_in_table(state, Table::Known, |key, value| {
        if decode::<KnownFolders>(value)?.awaits_migration {
            ids.push(key::device_of(key).ok_or_else(bad_key::<KnownFolders>)?);
        }
        Ok(())
    });
    scanned.map_err(Halt::into_error)?;
    client_read(|| {
        let mut apps = Vec::new();
        for &device in &ids {
            let Some(row) = load::<DeviceRow>(state, &key::of_device(device))? else { continue };
            let top = match row.bounds.namespaces[..] {
                [only] if scopes::scope_of(state, device)?.opens_only_files => only,
                _ => AccountRow::find(state, &row.login)?.home,
            };
            apps.push((SyncingApp { login: row.login, device }, top));
        }
        Ok(apps)
    })
}

/// The partition's credentials that such an app may be using.
pub(in crate::namespace) fn possible_apps(state: &dyn Read) -> Result<Vec<DeviceId>, Halt> {
    let (mut ids, mut apps) = (Vec::new(), Vec::new());
    each_in_table(state, Table::DeviceOf, |key, _| {
        ids.push(key::device_of(key).ok_or_else(bad_key::<Pointer>)?);
        Ok(())
    })?;
    for id in ids {
        let row = load::<DeviceRow>(state, &key::of_device(id))?;
        if row.is_some_and(|row| row.kind != DeviceKind::Key) && scopes::scope_of(state, id)?.opens_only_files
        {
            apps.push(id);
        }
    }
    Ok(apps)
}

/// Leaves a credential to a leader, which can look into the folders of other partitions.
pub(in crate::namespace) fn await_migration(draft: &mut Draft<'_>, id: DeviceId) {
    draft.put(key::of_known(id), &KnownFolders { awaits_migration: true, ..KnownFolders::default() });
}

pub(super) fn change(draft: &mut Draft<'_>, app: &SyncingApp, change: KnownChange) -> Result<(), Failure> {
    device::owned_device(draft, &app.login, app.device)?;
    let mut known = row_of(draft, app.device)?;
    match change {
        KnownChange::Note(edits) => {
            for KnownEdit { path, old, new } in edits {
                if known.folders.get(&path).copied() == old {
                    known.folders.remove(&path);
                    known.folders.extend(new.map(|new| (path, new)));
                }
            }
            if known.folders.keys().map(known_size).sum::<usize>() > KNOWN_SIZE_MAX {
                return refuse(Error::denied(
                    "this app has known too many shared folders: sign it in again, and sync fewer of them",
                ));
            }
        }
        KnownChange::Migrate(pairs) if known.awaits_migration => {
            known.awaits_migration = false;
            let mut size = 0;
            let fitting = pairs.into_iter().take_while(|(path, _)| {
                size += known_size(path);
                size <= KNOWN_SIZE_MAX / 2
            });
            known.folders.extend(fitting.map(|(path, pairing)| (path, KnownFolder::Approved(pairing))));
        }
        KnownChange::Migrate(_) => {}
        KnownChange::Allow(path) => match known.folders.get(&path).copied() {
            Some(KnownFolder::Waiting { pairing, .. } | KnownFolder::Approved(pairing)) => {
                known.folders.insert(path, KnownFolder::Approved(pairing));
            }
            _ => {
                return refuse(Error::not_found(format!(
                    "device {} does not wait for {path}: see `cloudsync device waiting`",
                    app.device
                )));
            }
        },
    }
    draft.put(key::of_known(app.device), &known);
    Ok(())
}

/// Approves a folder, and returns the audit action, target and detail.
pub(super) fn allow(
    draft: &mut Draft<'_>,
    app: &SyncingApp,
    path: types::Path,
) -> Result<(String, String, String), Failure> {
    let detail = format!("{} {path}", app.device);
    change(draft, app, KnownChange::Allow(path))?;
    Ok(("device.allow".to_owned(), app.login.to_string(), detail))
}
