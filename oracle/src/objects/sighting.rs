//! What was found of objects, and what each may be by what was acknowledged.

use std::sync::Arc;

use client::Bucket;
use futures::StreamExt;
use proto::buckets::{Listed, Span};
use types::limits::OBJECT_PAGE_COUNT_MAX;
use types::{ObjectKey, Result};

use crate::content::Hash;

/// Keys that all clients want to create.
pub const SHARED: &str = "shared/";

/// What an object is: its bytes, or nothing.
pub type ObjectState = Option<Hash>;

/// An object that was looked at, or should have been there.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sighting {
    /// Of which object, and where that was seen.
    pub key: String,
    /// What it could be by what was acknowledged: several after a change that was not answered.
    pub may_be: Vec<ObjectState>,
    /// What it was.
    pub found: ObjectState,
    /// Nobody works any more, and the cluster is whole.
    pub is_last: bool,
}

/// What clients did with objects, and saw.
#[derive(Clone, Debug, Default)]
pub struct Handled {
    /// Objects that were looked at.
    pub sightings: Vec<Sighting>,
    /// Keys that somebody was told they have created where there was nothing: each of them.
    pub created: Vec<(String, Hash)>,
    /// Keys that were tried.
    pub wanted: Vec<String>,
    /// What was refused though nothing stood against it.
    pub refused: Vec<String>,
    /// What each key may be in the end.
    pub(crate) known: Vec<(ObjectKey, Vec<ObjectState>)>,
}

impl Handled {
    /// Looks at every object once all is quiet: those that should be there, and those that are.
    pub async fn look(&mut self, bucket: &Arc<Bucket>) -> Result<()> {
        let mut known = std::mem::take(&mut self.known);
        let mut shared: Vec<String> = self.wanted.clone();
        shared.sort();
        shared.dedup();
        for key in shared {
            let made = self.created.iter().filter(|(created, _)| *created == key);
            let may_be: Vec<ObjectState> = made.map(|(_, hash)| Some(*hash)).collect();
            // Nobody was told: somebody's may be there all the same, and which does not matter.
            if !may_be.is_empty() {
                known.push((ObjectKey::parse(&key)?, may_be));
            }
        }
        let mut there = list(bucket, "").await?;
        for (key, may_be) in known {
            let found = read(bucket, &key).await?;
            let is_listed = there.iter().position(|listed| *listed == key).map(|at| there.swap_remove(at));
            // What is listed can be read, and the other way round.
            let found = if is_listed.is_some() == found.is_some() { found } else { Some(Hash::default()) };
            self.sightings.push(Sighting { key: key.to_string(), may_be, found, is_last: true });
        }
        there.retain(|key| !key.as_str().starts_with(SHARED));
        for key in there {
            let found = Some(Hash::default());
            self.sightings.push(Sighting { key: key.to_string(), may_be: vec![None], found, is_last: true });
        }
        Ok(())
    }
}

/// All keys that begin so.
pub async fn list(bucket: &Arc<Bucket>, prefix: &str) -> Result<Vec<ObjectKey>> {
    let (mut keys, mut after) = (Vec::new(), None);
    loop {
        let page = bucket.list((prefix, ""), after, (false, OBJECT_PAGE_COUNT_MAX as u32)).await?;
        keys.extend(page.lines.into_iter().filter_map(|line| match line {
            Listed::Object(entry) => Some(entry.key),
            Listed::Prefix(_) => None,
        }));
        after = page.next;
        if after.is_none() {
            return Ok(keys);
        }
    }
}

/// What an object is now.
pub async fn read(bucket: &Arc<Bucket>, key: &ObjectKey) -> Result<ObjectState> {
    let opened = match bucket.open(key, None, Span::Range(0, u64::MAX)).await {
        Err(e) if e.kind() == types::ErrorKind::NotFound => return Ok(None),
        opened => opened?,
    };
    let (mut hasher, mut bytes) = (blake3::Hasher::new(), bucket.read(opened, None));
    while let Some(bytes) = bytes.next().await {
        hasher.update(&bytes?);
    }
    Ok(Some(Hash(*hasher.finalize().as_bytes())))
}
