//! Observed object states and the states allowed by acknowledged writes.

use std::sync::Arc;

use client::Bucket;
use futures::StreamExt;
use proto::buckets::{Listed, Span};
use types::limits::OBJECT_PAGE_COUNT_MAX;
use types::{ObjectKey, Result};

use crate::content::Hash;

/// Keys that all clients race to create.
pub const SHARED: &str = "shared/";

/// An object's content hash, or absent.
pub type ObjectState = Option<Hash>;

/// One observation of an object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sighting {
    /// The object and the context of the observation.
    pub key: String,
    /// The allowed states; several after a write with an unknown outcome.
    pub allowed_states: Vec<ObjectState>,
    /// The observed state.
    pub found: ObjectState,
    /// Taken after the workload ended and the cluster recovered.
    pub is_last: bool,
}

/// The object workload's history.
#[derive(Clone, Debug, Default)]
pub struct ObjectHistory {
    /// The observations of objects.
    pub sightings: Vec<Sighting>,
    /// Every acknowledged create-if-absent.
    pub created: Vec<(String, Hash)>,
    /// Keys that were tried.
    pub attempted_keys: Vec<String>,
    /// Operations rejected without cause.
    pub refused: Vec<String>,
    /// The allowed final states of each key.
    pub(crate) known: Vec<(ObjectKey, Vec<ObjectState>)>,
}

impl ObjectHistory {
    /// Reads all expected and all listed objects once the cluster is idle.
    pub async fn observe(&mut self, bucket: &Arc<Bucket>) -> Result<()> {
        let mut known = std::mem::take(&mut self.known);
        let mut shared: Vec<String> = self.attempted_keys.clone();
        shared.sort();
        shared.dedup();
        for key in shared {
            let made = self.created.iter().filter(|(created, _)| *created == key);
            let allowed_states: Vec<ObjectState> = made.map(|(_, hash)| Some(*hash)).collect();
            // If no create was acknowledged, any client's object may be there.
            if !allowed_states.is_empty() {
                known.push((ObjectKey::parse(&key)?, allowed_states));
            }
        }
        let mut there = list(bucket, "").await?;
        for (key, allowed_states) in known {
            let found = read(bucket, &key).await?;
            let is_listed = there.iter().position(|listed| *listed == key).map(|at| there.swap_remove(at));
            // Listed objects must be readable, and vice versa.
            let found = if is_listed.is_some() == found.is_some() { found } else { Some(Hash::default()) };
            self.sightings.push(Sighting { key: key.to_string(), allowed_states, found, is_last: true });
        }
        there.retain(|key| !key.as_str().starts_with(SHARED));
        for key in there {
            let found = Some(Hash::default());
            self.sightings.push(Sighting {
                key: key.to_string(),
                allowed_states: vec![None],
                found,
                is_last: true,
            });
        }
        Ok(())
    }
}

/// All keys with this prefix.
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

/// Reads an object's current state.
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
