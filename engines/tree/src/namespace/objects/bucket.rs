//! Bucket creation and settings.

use std::collections::BTreeMap;

use bytes::Bytes;
use kv::{Order, Read};
use proto::buckets::{BUCKET_IS_YOURS, BucketInfo, ObjectBucket};
use proto::catalog::name_slot;
use proto::objects::{BucketChange, Versioning};
use types::{Error, ErrorCode, NamespaceId, NamespaceName, Result, Scope, TenantId};

use super::key;
use super::row::{BucketRow, SettingRow};
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse};
use crate::limits::{BUCKET_SETTING_COUNT_MAX, BUCKET_SETTING_SIZE_MAX};
use crate::namespace::key::of_name;
use crate::namespace::read::{client_read, namespace_row};
use crate::namespace::row::bad_key;
use crate::namespace::{catalog, find_namespace};
use crate::row::{decode, load, scan_page};

/// A namespace's bucket row; `None` for a file namespace.
pub fn bucket_of(state: &dyn Read, id: NamespaceId) -> Result<Option<BucketRow>, Halt> {
    load(state, &key::of_bucket(id))
}

/// Looks up a bucket by name; `NotFound` if it does not exist.
pub fn fetch_bucket(state: &dyn Read, name: &NamespaceName) -> Result<BucketInfo> {
    describe(state, find_namespace(state, name)?)
}

/// A namespace as a bucket, with its name; `None` if it has no name that S3 could use.
pub fn find_bucket(state: &dyn Read, id: NamespaceId) -> Result<Option<(NamespaceName, BucketInfo)>> {
    match NamespaceName::parse(&client_read(|| namespace_row(state, id))?.name) {
        Ok(name) => Ok(Some((name, describe(state, id)?))),
        Err(_) => Ok(None),
    }
}

fn describe(state: &dyn Read, id: NamespaceId) -> Result<BucketInfo> {
    client_read(|| {
        let row = namespace_row(state, id)?;
        let bucket = bucket_of(state, id)?;
        let has_files = bucket.is_none();
        // Files are always versioned.
        let files = BucketRow { versioning: Versioning::On, is_lockable: false };
        let BucketRow { versioning, is_lockable } = bucket.unwrap_or(files);
        let objects = ObjectBucket { versioning, is_lockable, has_files, settings: settings(state, id)? };
        let scope = Scope::of(row.tenant);
        Ok(BucketInfo { id, owner: row.owner, created: row.created, scope, objects })
    })
}

/// Whether a bucket has a setting of this name.
pub fn has_setting(state: &dyn Read, id: NamespaceId, name: &str) -> Result<bool> {
    client_read(|| Ok(load::<SettingRow>(state, &key::of_setting(id, name))?.is_some()))
}

fn settings(state: &dyn Read, id: NamespaceId) -> Result<BTreeMap<String, Bytes>, Halt> {
    let (start, mut settings) = (key::of_setting(id, ""), BTreeMap::new());
    let range = (&start[..], &kv::prefix_end(&start)[..], Order::Forward);
    scan_page(state, range, BUCKET_SETTING_COUNT_MAX, |key, value| {
        let name = key::setting_of(key).ok_or_else(bad_key::<SettingRow>)?;
        settings.insert(name.to_owned(), decode::<SettingRow>(value)?.0.into());
        Ok(())
    })?;
    Ok(settings)
}

/// Creates a bucket in the slot of its name. `Exists` says whether the same owner already has it.
pub fn create_bucket(
    draft: &mut Draft<'_>,
    name: &NamespaceName,
    owner: String,
    tenant: TenantId,
    changes: Vec<BucketChange>,
) -> Result<NamespaceId, Failure> {
    let row = changed(BucketRow::default(), &changes)?;
    if let Some(id) = load::<NamespaceId>(draft, &of_name(name_slot(name), name))? {
        return refuse(match namespace_row(draft, id)?.owner == owner {
            true => Error::exists(BUCKET_IS_YOURS).with_code(ErrorCode::BucketIsYours),
            false => Error::exists(format!("another user owns bucket {name}: choose another name")),
        });
    }
    let id = catalog::create(draft, name, owner, tenant)?;
    draft.put(key::of_bucket(id), &row);
    set(draft, id, changes);
    Ok(id)
}

/// Updates a bucket's settings.
pub fn change_bucket(
    draft: &mut Draft<'_>,
    id: NamespaceId,
    changes: Vec<BucketChange>,
) -> Result<(), Failure> {
    namespace_row(draft, id)?;
    let bucket = bucket_of(draft, id)?;
    let row = match bucket {
        Some(row) => Some(changed(row, &changes)?),
        None if changes.iter().all(|change| {
            matches!(change, BucketChange::Set(..) | BucketChange::Versioning(Versioning::On))
        }) =>
        {
            changed(BucketRow::default(), &changes)?;
            None
        }
        None => {
            return refuse(Error::invalid(
                "this bucket has folders: its files have versions, and cannot be locked",
            ));
        }
    };
    let known = settings(draft, id)?;
    let is_new = |change: &&BucketChange| matches!(change, BucketChange::Set(name, Some(_)) if !known.contains_key(name));
    if known.len() + changes.iter().filter(is_new).count() > BUCKET_SETTING_COUNT_MAX {
        return refuse(Error::invalid(format!("a bucket has at most {BUCKET_SETTING_COUNT_MAX} settings")));
    }
    if let Some(row) = row {
        draft.put(key::of_bucket(id), &row);
    }
    set(draft, id, changes);
    Ok(())
}

/// Validates changes and returns the updated bucket row.
fn changed(mut row: BucketRow, changes: &[BucketChange]) -> Result<BucketRow, Failure> {
    let is_large = |change: &BucketChange| match change {
        BucketChange::Set(name, value) => {
            name.len() + value.as_ref().map_or(0, Bytes::len) > BUCKET_SETTING_SIZE_MAX
        }
        _ => false,
    };
    if changes.len() > BUCKET_SETTING_COUNT_MAX || changes.iter().any(is_large) {
        return refuse(Error::invalid(format!(
            "more than {BUCKET_SETTING_COUNT_MAX} settings at once, or one of more than {BUCKET_SETTING_SIZE_MAX} bytes"
        )));
    }
    for change in changes {
        match change {
            BucketChange::Versioning(Versioning::Never) => {
                return refuse(Error::invalid("once enabled, bucket versioning can only be suspended"));
            }
            BucketChange::Versioning(versioning) => row.versioning = *versioning,
            BucketChange::Lockable => row = BucketRow { versioning: Versioning::On, is_lockable: true },
            BucketChange::Set(..) => {}
        }
    }
    if row.is_lockable && row.versioning != Versioning::On {
        return refuse(Error::conflict("this bucket has object lock enabled: versioning must stay on"));
    }
    Ok(row)
}

fn set(draft: &mut Draft<'_>, id: NamespaceId, changes: Vec<BucketChange>) {
    for change in changes {
        match change {
            BucketChange::Set(name, Some(value)) => {
                draft.put(key::of_setting(id, &name), &SettingRow(value.into()));
            }
            BucketChange::Set(name, None) => draft.delete(key::of_setting(id, &name)),
            BucketChange::Versioning(_) | BucketChange::Lockable => {}
        }
    }
}
