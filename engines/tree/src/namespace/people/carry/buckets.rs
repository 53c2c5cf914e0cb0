//! What a restore keeps of the settings of buckets, and of the access lists and locks of objects.

use proto::objects::Details;

use super::trees::{Trees, put_if_changed};
use crate::carried::{AccessDifference, BucketNarrowing};
use crate::draft::Draft;
use crate::failure::{Failure, Halt};
use crate::namespace::key::{file_of, owner_of, versions};
use crate::namespace::names::label_of;
use crate::namespace::objects::files::{attributes_of, details_of};
use crate::namespace::objects::key::{object_of, of_body, of_setting, setting_of, versions_of};
use crate::namespace::objects::row::{BodyRow, BucketRow, SettingRow};
use crate::namespace::row::{VersionRow, bad_key};
use crate::namespace::sharing::nesting::position;
use crate::row::{decode, first_key};

pub fn lockable(draft: &mut Draft<'_>, later: &Trees<'_>, key: &[u8], value: &[u8]) -> Result<(), Failure> {
    if let Some(now) = later.load::<BucketRow>(key)?.filter(|now| now.is_lockable) {
        put_if_changed(draft, key, &decode(value)?, now);
    }
    Ok(())
}

pub fn setting(
    draft: &mut Draft<'_>,
    (then, later): (&Trees<'_>, &Trees<'_>),
    key: &[u8],
    narrowing: BucketNarrowing,
) -> Result<(), Failure> {
    let (id, name) = owner_of(key).zip(setting_of(key)).ok_or_else(bad_key::<SettingRow>)?;
    let (old, new) =
        (then.load::<SettingRow>(key)?.map(|row| row.0), later.load::<SettingRow>(key)?.map(|row| row.0));
    if old != new && then.namespace(id)?.is_some() {
        match (narrowing.setting)(name, old.as_deref(), new.as_deref()) {
            Some(kept) => draft.put(key, &SettingRow(kept)),
            None => draft.delete(key),
        }
    }
    Ok(())
}

/// A version that becomes the current one again is also no more open than the one that had replaced it.
pub fn object(
    draft: &mut Draft<'_>,
    later: &Trees<'_>,
    (key, value): (&[u8], &[u8]),
    narrowing: BucketNarrowing,
) -> Result<(), Failure> {
    let (row, same) = (decode::<BodyRow>(value)?, later.load::<BodyRow>(key)?);
    let mut new = row.clone();
    if let Some(same) = &same {
        (new.fields, new.lock) = ((narrowing.fields)(&row.fields, &same.fields), same.lock);
    }
    let current = later.around(key).map(|rows| current_key(rows, key)).transpose()?.flatten();
    if same.is_none() || (current.as_deref() != Some(key) && current_key(draft, key)?.as_deref() == Some(key))
    {
        let successor = current.map(|key| later.load::<BodyRow>(&key)).transpose()?.flatten();
        if same.is_none() || successor.is_some() {
            new.fields = (narrowing.successor)(&new.fields, successor.as_ref().map(|body| &body.fields));
        }
    }
    put_if_changed(draft, key, &row, new);
    Ok(())
}

/// The same for the current version of a file in a folder bucket.
pub fn file(
    draft: &mut Draft<'_>,
    later: &Trees<'_>,
    (key, value): (&[u8], &[u8]),
    narrowing: BucketNarrowing,
) -> Result<(), Failure> {
    let (mut row, file) = (decode::<VersionRow>(value)?, file_of(key).ok_or_else(bad_key::<VersionRow>)?);
    let (about, (start, end)) = (details_of(&row.attributes, row.content.root()), versions(file, None));
    let is_private = (narrowing.successor)(&about.fields, None) == about.fields;
    let Some(rows) = later.around(key).filter(|_| !is_private) else { return Ok(()) };
    if first_key(draft, &start, &end)?.as_deref() != Some(key) || position(draft, file)?.is_none() {
        return Ok(());
    }
    let current =
        position(rows, file)?.and(first_key(rows, &start, &end)?).map(|key| later.load::<VersionRow>(&key));
    let successor =
        current.transpose()?.flatten().map(|now| details_of(&now.attributes, now.content.root()).fields);
    let fields = (narrowing.successor)(&about.fields, successor.as_ref());
    if fields != about.fields {
        row.attributes
            .xattrs
            .extend(attributes_of(Details { fields, ..about }, row.content.root(), draft.at.time).xattrs);
        draft.put(key, &row);
    }
    Ok(())
}

/// Reports an object that is the current one again in a bucket with a policy, which goes by keys.
pub fn returned(
    state: &dyn kv::Read,
    later: &Trees<'_>,
    key: &[u8],
) -> Result<Option<AccessDifference>, Halt> {
    let (id, (name, _)) = owner_of(key).zip(object_of(key)).ok_or_else(bad_key::<BodyRow>)?;
    if state.get(&of_setting(id, "policy")).map_err(Halt::new)?.is_none()
        || current_key(state, key)?.as_deref() != Some(key)
        || later.around(key).map(|rows| current_key(rows, key)).transpose()?.flatten().as_deref() == Some(key)
    {
        return Ok(None);
    }
    Ok(Some(AccessDifference {
        what: format!("the object {name} of {}", label_of(state, id)?),
        how: "was deleted, moved or replaced later, and is back where the bucket's policy may open it"
            .to_owned(),
    }))
}

/// The key that the body of an object's newest version has, unless that is a delete marker.
fn current_key(state: &dyn kv::Read, key: &[u8]) -> Result<Option<Vec<u8>>, Halt> {
    let (id, (name, _)) = owner_of(key).zip(object_of(key)).ok_or_else(bad_key::<BodyRow>)?;
    let (start, end) = versions_of(id, name);
    Ok(first_key(state, &start, &end)?.and_then(|first| Some(of_body(id, name, object_of(&first)?.1))))
}
