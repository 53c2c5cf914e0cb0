//! Remembers where a shared folder was left out because the device has it elsewhere, so that sync can say so.

use std::collections::BTreeMap;

use types::{InodeId, NamespaceId, Result};

use crate::item::Location;
use crate::store::Store;

const SETTING: &str = "second places";

type SecondPlaces = BTreeMap<InodeId, (Location, NamespaceId)>;

/// Records where a mount is left out, or with `None` that it is not.
pub fn note(store: &mut Store, mount: InodeId, place: Option<(Location, NamespaceId)>) -> Result<()> {
    let mut all: SecondPlaces = store.setting(SETTING)?.unwrap_or_default();
    if all.remove(&mount) == place {
        return Ok(());
    }
    all.extend(place.map(|place| (mount, place)));
    store.set_setting(SETTING, &all)
}

/// The shared folder that is left out at a location.
pub fn find(store: &Store, at: &Location) -> Result<Option<NamespaceId>> {
    let all: SecondPlaces = store.setting(SETTING)?.unwrap_or_default();
    Ok(all.into_values().find(|(place, _)| place == at).map(|(_, id)| id))
}

/// The mounts of a shared folder that are left out.
pub fn of(store: &Store, folder: NamespaceId) -> Result<Vec<(InodeId, Location)>> {
    let all: SecondPlaces = store.setting(SETTING)?.unwrap_or_default();
    Ok(all.into_iter().filter(|(_, (_, id))| *id == folder).map(|(mount, (at, _))| (mount, at)).collect())
}
