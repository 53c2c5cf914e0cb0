//! What a restore keeps of the settings of buckets, and of the access lists and locks of objects.

use proto::objects::Details;
use proto::objects::Versioning;
use proto::objects::{Fields, WITHHELD};
use types::{InodeId, NamespaceId};

use super::trees::{Trees, put_if_changed};
use crate::carried::{AccessDifference, BucketNarrowing};
use crate::draft::Draft;
use crate::failure::{Failure, Halt};
use crate::namespace::key::{file_of, owner_of};
use crate::namespace::key::{of_dirent, of_inode, of_version, version_of};
use crate::namespace::locks::folders_above;
use crate::namespace::names::label_of;
use crate::namespace::names::namespace_at;
use crate::namespace::objects::bucket_of;
use crate::namespace::objects::file_details::{details_at, revise};
use crate::namespace::objects::key::{object_of, of_body, of_setting, setting_of, versions_of};
use crate::namespace::objects::row::{BodyRow, BucketRow, SettingRow};
use crate::namespace::row::{DirentRow, InodeRow};
use crate::namespace::row::{VersionRow, bad_key};
use crate::namespace::sharing::nesting::position;
use crate::row::load;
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
        let successor = later_body(later, key)?;
        new.fields = (narrowing.successor)(&new.fields, successor.as_ref().map(|body| &body.fields));
    }
    let is_back = match (&same, later_body(later, key)?) {
        (Some(same), _) if same.fields.contains_key(WITHHELD) => true,
        (same, None) => same.is_none() || current_key(draft, key)?.as_deref() == Some(key),
        // Only a bucket without versions loses one by an overwrite.
        (None, Some(_)) => owner_of(key)
            .map(|id| bucket_of(draft, id))
            .transpose()?
            .flatten()
            .is_some_and(|bucket| bucket.versioning != Versioning::Never),
        _ => false,
    };
    if is_back {
        withhold(draft, owner_of(key), &mut new.fields)?;
    }
    put_if_changed(draft, key, &row, new);
    Ok(())
}

/// The current version of an object, unless that was deleted.
fn later_body(later: &Trees<'_>, key: &[u8]) -> Result<Option<BodyRow>, Halt> {
    let current = later.around(key).map(|rows| current_key(rows, key)).transpose()?.flatten();
    Ok(current.map(|key| later.load(&key)).transpose()?.flatten())
}

/// Keeps a bucket's policy from opening an object that is back. In S3, a move out of its reach is a deletion too.
fn withhold(draft: &mut Draft<'_>, bucket: Option<NamespaceId>, fields: &mut Fields) -> Result<(), Halt> {
    if let Some(id) = bucket
        && load::<SettingRow>(draft, &of_setting(id, "policy"))?.is_some()
    {
        draft.put(of_setting(id, WITHHELD), &SettingRow(Vec::new()));
        fields.insert(WITHHELD.to_owned(), String::new());
    }
    Ok(())
}

/// The same as [`object`] for a version of a file in a folder bucket.
pub fn file(
    draft: &mut Draft<'_>,
    later: &Trees<'_>,
    (key, value): (&[u8], &[u8]),
    narrowing: BucketNarrowing,
) -> Result<(), Failure> {
    let (mut row, (file, id)) =
        (decode::<VersionRow>(value)?, file_of(key).zip(version_of(key)).ok_or_else(bad_key::<VersionRow>)?);
    let Some((rows, entry)) = later.around(key).zip(live_entry(draft, file)?) else { return Ok(()) };
    let (about, now) = (details_at(&entry, id, &row), live_entry(rows, file)?);
    let later_fields = |id| {
        let version = load::<VersionRow>(rows, &of_version(file, id))?;
        Ok::<_, Halt>(now.as_ref().zip(version).map(|(now, version)| details_at(now, id, &version).fields))
    };
    let same = later_fields(id)?;
    let mut fields =
        same.as_ref().map_or_else(|| about.fields.clone(), |same| (narrowing.fields)(&about.fields, same));
    if same.is_none() || id == entry.version {
        let successor = now.as_ref().map(|now| later_fields(now.version)).transpose()?.flatten();
        fields = (narrowing.successor)(&fields, successor.as_ref());
    }
    if now.is_none() || same.is_some_and(|same| same.contains_key(WITHHELD)) {
        let top =
            folders_above(draft, file)?.pop().map(|root| namespace_at(draft, root)).transpose()?.flatten();
        withhold(draft, top, &mut fields)?;
    }
    if fields != about.fields {
        revise(&mut row, Details { fields, ..about });
        draft.put(key, &row);
    }
    Ok(())
}

/// `None` for a file that is purged or in the trash.
fn live_entry(state: &dyn kv::Read, file: InodeId) -> Result<Option<DirentRow>, Halt> {
    let inode = position(state, file)?.and(load::<InodeRow>(state, &of_inode(file))?);
    Ok(inode.map(|inode| load(state, &of_dirent(inode.parent, &inode.name))).transpose()?.flatten())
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
        how: match later_body(later, key)? {
Some(_) => "was replaced later, and is back where the bucket's policy may open it",
None => "was deleted or moved later. It is back, and the bucket's policy opens it once it is stored again",
}.to_owned(),
    }))
}

/// The key that the body of an object's newest version has, unless that is a delete marker.
fn current_key(state: &dyn kv::Read, key: &[u8]) -> Result<Option<Vec<u8>>, Halt> {
    let (id, (name, _)) = owner_of(key).zip(object_of(key)).ok_or_else(bad_key::<BodyRow>)?;
    let (start, end) = versions_of(id, name);
    Ok(first_key(state, &start, &end)?.and_then(|first| Some(of_body(id, name, object_of(&first)?.1))))
}
