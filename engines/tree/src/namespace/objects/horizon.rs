//! How far back a bucket without versioning can be rewound.
//!
//! Its journal does not tell an overwrite from a new key; only the hidden object does. Where that is gone, a rewind would
//! take the key for new and delete it, so the bucket remembers when it last lost one.

use kv::Read;
use proto::command::LEVEL_NEWEST;
use proto::objects::Versioning;
use types::{Millis, NamespaceId};

use super::key::of_bucket;
use super::row::BucketRow;
use crate::draft::Draft;
use crate::failure::Halt;
use crate::namespace::key::namespace;
use crate::namespace::table::Table;
use crate::row::load;

/// Whether a namespace is a bucket of objects that has never had versioning.
pub fn is_unversioned(state: &dyn Read, id: NamespaceId) -> Result<bool, Halt> {
    Ok(load::<BucketRow>(state, &of_bucket(id))?.is_some_and(|bucket| bucket.versioning == Versioning::Never))
}

/// The earliest time whose objects are all still stored or hidden.
pub fn horizon(state: &dyn Read, id: NamespaceId) -> Result<Millis, Halt> {
    Ok(Millis(load(state, &key_of(id))?.unwrap_or(0)))
}

/// Notes that an object which was overwritten or deleted at this time is gone for good.
pub fn note_loss(draft: &mut Draft<'_>, id: NamespaceId, time: Millis) -> Result<(), Halt> {
    if draft.at.level >= LEVEL_NEWEST && is_unversioned(draft, id)? && time > horizon(draft, id)? {
        draft.put(key_of(id), &time.0);
    }
    Ok(())
}

fn key_of(id: NamespaceId) -> Vec<u8> {
    namespace(id, Table::Horizon, &[])
}
