//! A node's record of its metadata store. Kept outside the store, to detect one that was deleted, swapped or
//! rolled back.

use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use client::health;
use proto::cluster::ClusterStatus;
use proto::map::{ClusterMap, Partition, PartitionKind};
use raft::{Last, OpenError};
use serde::{Deserialize, Serialize};
use tracing::warn;
use types::limits::COUNTER_MAX;
use types::{Error, Millis, NodeId, PartitionId, ReplicaId, Result, Start, StoreUuid};

use crate::home::Home;
use crate::limits::TIME_NOTE_PERIOD;

/// File in the data directory.
const FILE: &str = "store";
/// File that holds the time when the store was last in use.
pub(crate) const TIME: &str = "time";
/// Each new state directory is a repair, so this many is implausible.
const STATES_MAX: u32 = u32::MAX / 2;

/// Describes a node's store. Each store has its own directory, named by UUID; an abandoned one is left
/// intact.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoreRecord {
    /// The store's UUID.
    pub uuid: StoreUuid,
    /// The store number assigned by the cluster; `None` until registered.
    pub number: Option<u16>,
    /// Number of starts.
    pub starts: u64,
    /// Lower bound on the log's commit count.
    pub mark: u64,
    /// Number of the current state directory. Corrupt ones are never reused.
    pub states: u32,
    /// The current state directory has not served yet and must be rebuilt from the log and from peers.
    pub fresh: bool,
    /// The cluster has been bootstrapped and must not be again.
    pub founded: bool,
}

impl StoreRecord {
    /// A new node's first store, not yet started.
    pub fn first(uuid: StoreUuid) -> Self {
        Self { uuid, number: Some(1), starts: 0, mark: 0, states: 0, fresh: false, founded: false }
    }

    /// An unregistered replacement for this store.
    pub fn replaced_by(&self, uuid: StoreUuid) -> Self {
        Self { uuid, number: None, starts: 0, mark: 0, states: 0, fresh: false, founded: self.founded }
    }

    /// The store's replica id; `None` until registered.
    pub fn replica(&self, node: NodeId) -> Option<ReplicaId> {
        Some(ReplicaId::new(node, self.number?))
    }

    /// Identifies the upcoming start.
    pub fn next_start(&self, nonce: u64) -> Start {
        Start { store: self.uuid, count: self.starts + 1, nonce }
    }

    /// The values that `raft` verifies the store against.
    pub fn last(&self) -> Last {
        Last { count: self.starts, mark: self.mark }
    }

    /// The log directory, below the data directory.
    pub fn log_dir(&self, home: &Home) -> PathBuf {
        home.join(format!("meta/{}/log", self.uuid))
    }

    /// The state directory, below the data directory.
    pub fn state_dir(&self, home: &Home) -> PathBuf {
        home.join(format!("meta/{}/state{}", self.uuid, self.states))
    }

    /// Reads the record. `NotFound` on a node without metadata.
    pub fn load(home: &Home) -> Result<Self> {
        let record: Self = home.load(FILE)?;
        if record.starts > COUNTER_MAX || record.mark > COUNTER_MAX || record.states > STATES_MAX {
            let path = home.join(FILE);
            return Err(Error::corrupt(format!("{} contains invalid values: {record:?}", path.display())));
        }
        Ok(record)
    }

    /// Writes the record durably.
    pub fn save(&self, home: &Home) -> Result<()> {
        home.save(FILE, self)
    }
}

/// The remedy for a store that failed to open.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Remedy {
    /// Try opening it again.
    Reopen,
    /// Rebuild its state from the log and from peers.
    Rebuild,
    /// Ask peers to fill a new store. Until they agree, keep retrying this one, which may only be unmounted.
    Replace,
}

/// Chooses the remedy for a failed open. Without peers, a lost log or a state that the log cannot rebuild is
/// `Corrupt`.
pub fn remedy(record: &StoreRecord, others_vote: bool, e: &OpenError) -> Result<Remedy> {
    match e {
        OpenError::Other(_) => Ok(Remedy::Reopen),
        OpenError::State(_) if others_vote || !record.fresh => Ok(Remedy::Rebuild),
        OpenError::Log(_) if others_vote => Ok(Remedy::Replace),
        OpenError::Log(e) | OpenError::State(e) => Err(lost(record, e)),
    }
}

/// The error for losing the only store.
pub fn lost(record: &StoreRecord, why: &Error) -> Error {
    Error::corrupt(format!(
        "the metadata of this cluster is missing or damaged ({}), and no other node has a copy: put the directory \
         meta/{} back as it was, or restore the newest backup with `cloudsync admin backup restore`",
        why.message(),
        record.uuid
    ))
}

/// `Unavailable` unless every partition that `node` votes in has a leader, which proves that peers hold all
/// its data and can continue without it. `Corrupt` if it had the only copy of a region's index.
pub fn check_others(status: &ClusterStatus, node: NodeId) -> Result<()> {
    let map = &status.map;
    if holds_only_index(map, node) {
        let region = map.regions.name(map.region_of(node));
        return Err(Error::corrupt(format!(
            "node {node} has lost its metadata, with the only copy of the chunk index of region {region}: put its \
             directory `meta` back, or restore a backup. Or leave the node stopped, and give up the content that \
             only {region} holds with `cloudsync admin region evacuate {region}`"
        )));
    }
    let voted_in = map.partitions.iter().filter(|partition| partition.voters.contains(&node));
    let led = |id: PartitionId| health::leader(status, id).is_some_and(|leader| leader != node);
    match voted_in.map(|partition| partition.id).find(|id| !led(*id)) {
        None => Ok(()),
        Some(id) => Err(Error::unavailable(format!("partition {id} has no leader without this node"))),
    }
}

/// Whether `node` is the only voter of its region's index.
pub fn holds_only_index(map: &ClusterMap, node: NodeId) -> bool {
    map.partitions.iter().any(|partition| is_regional(map, partition) && partition.voters == [node])
}

/// Whether a partition is a part of one region's index, in a cluster with regions.
pub fn is_regional(map: &ClusterMap, partition: &Partition) -> bool {
    map.has_regions() && partition.kind == PartitionKind::Index
}

/// Periodically persists the time, to detect a wrong clock at the next start.
#[derive(Debug, Default)]
pub struct TimeNote(AtomicU64);

impl TimeNote {
    /// The time when the store was last in use, if known.
    pub fn load(home: &Home) -> Option<Millis> {
        if home.has(TIME) { home.load(TIME).ok() } else { None }
    }

    /// Persists the time, unless that was done recently.
    pub fn note(&self, home: &Home, now: Millis) {
        if u128::from(now.0.abs_diff(self.0.load(Relaxed))) < TIME_NOTE_PERIOD.as_millis() {
            return;
        }
        match home.save(TIME, &now) {
            Ok(()) => self.0.store(now.0, Relaxed),
            Err(e) => warn!("could not save the current time: {e}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use env::Env;
    use types::ErrorKind;

    use super::*;

    #[test]
    fn peers_fill_a_store_only_if_they_hold_all_its_data() {
        let mut status = client::testing::status(3);
        status
            .map
            .partitions
            .iter_mut()
            .for_each(|partition| partition.voters = [1, 2, 3].map(NodeId).to_vec());
        // Node 1 leads everything.
        assert_eq!(check_others(&status, NodeId(2)), Ok(()));
        let error = check_others(&status, NodeId(1)).unwrap_err();
        assert!(error.is_transient() && error.message().contains("partition 0 has no leader"), "{error}");
        let last = status.nodes.get_mut(&NodeId(1)).unwrap().last.as_mut().unwrap();
        last.partitions[1].leading = false;
        assert!(check_others(&status, NodeId(2)).unwrap_err().message().contains("partition 1"));
        status.map.partitions[1].voters = vec![NodeId(1), NodeId(3)];
        assert_eq!(check_others(&status, NodeId(2)), Ok(()), "it was not a voter");
    }

    #[test]
    fn the_time_is_persisted_periodically() {
        let env = Env::simulated(1);
        let home = Home::lock(&env, std::path::Path::new("/data")).unwrap();
        let (note, period) = (TimeNote::default(), TIME_NOTE_PERIOD.as_millis() as u64);
        assert_eq!(TimeNote::load(&home), None);
        let start = Millis(100 * period);
        for (after, want) in
            [(0, 0), (period - 1, 0), (period, period), (period + 5, period), (2 * period, 2 * period)]
        {
            note.note(&home, start.plus(after));
            assert_eq!(TimeNote::load(&home), Some(start.plus(want)));
        }
    }

    #[test]
    fn a_store_is_abandoned_only_if_peers_can_fill_a_new_one() {
        let kept = StoreRecord { starts: 4, mark: 9, ..StoreRecord::first(StoreUuid([7; 16])) };
        let rebuilding = StoreRecord { fresh: true, states: 1, ..kept };
        let gone = || Error::corrupt("is gone");
        for (record, others_vote, error, want) in [
            (&kept, true, OpenError::Log(gone()), Some(Remedy::Replace)),
            (&kept, true, OpenError::State(gone()), Some(Remedy::Rebuild)),
            (&rebuilding, true, OpenError::State(gone()), Some(Remedy::Rebuild)),
            (&kept, false, OpenError::State(gone()), Some(Remedy::Rebuild)),
            (&kept, false, OpenError::Other(gone()), Some(Remedy::Reopen)),
            (&kept, false, OpenError::Log(gone()), None),
            (&rebuilding, false, OpenError::State(gone()), None),
        ] {
            let found = remedy(record, others_vote, &error);
            assert_eq!(found.as_ref().ok().copied(), want, "{record:?} {others_vote} {error:?}");
            let Err(e) = found else { continue };
            assert_eq!(e.kind(), ErrorKind::Corrupt);
            for words in [&format!("put the directory meta/{} back", record.uuid), "admin backup restore"] {
                assert!(e.message().contains(words), "{e}");
            }
            assert!(!e.message().contains("empty"), "the directory still holds disks and keys: {e}");
        }
    }
}
