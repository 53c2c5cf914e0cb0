//! Host configuration: timing and log retention.

use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use openraft::{Config, SnapshotPolicy};
use types::limits::LOG_TAIL_COUNT_MAX;
use types::{Error, ReplicaId, Result, Start};

use crate::label::Last;
use crate::limits::{LOG_TAILS_SIZE_MAX, WAN_HEARTBEAT_TIMEOUT, WAN_PROMISE, WAN_VOTE_TIMEOUT};
use crate::span::Spans;

use crate::Witness;

/// Configuration of a host.
#[derive(Clone, Debug)]
pub struct HostConfig {
    /// This store's replica id. Ids are never reused: a lost store is replaced under a new one.
    pub replica: ReplicaId,
    /// Identifies this start of the store.
    pub start: Start,
    /// The node's record of the store from when it was last open.
    pub last: Last,
    /// The state store is empty and must be rebuilt from the log and from peers.
    pub fresh_state: bool,
    /// Peers exist that can supply a lost state.
    pub has_others: bool,
    /// Directory of the log.
    pub log_dir: PathBuf,
    /// Leader heartbeat interval.
    pub heartbeat_ms: u64,
    /// Range of the randomized election timeout at a single site.
    pub election_ms: Range<u64>,
    /// How far apart each group's voters are.
    pub spans: Spans,
    /// How much of a group's log to retain once its state is durable.
    pub log_tail: LogTail,
    /// Observes every applied entry.
    pub witness: Option<Arc<dyn Witness>>,
}

/// How much log is kept for nodes that were offline; a node that misses more gets a snapshot. It is also
/// large because openraft must never find that entries it is about to apply have been removed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogTail {
    /// Entries per group.
    pub count: u64,
    /// Bytes per group.
    pub size: u64,
}

impl HostConfig {
    /// Default timing for nodes at a single site.
    pub fn new(replica: ReplicaId, start: Start, last: Last, log_dir: PathBuf) -> Self {
        let log_tail = LogTail { count: LOG_TAIL_COUNT_MAX, size: LOG_TAILS_SIZE_MAX };
        Self {
            replica,
            start,
            last,
            fresh_state: false,
            has_others: true,
            log_dir,
            heartbeat_ms: 100,
            election_ms: 350..700,
            spans: Spans::default(),
            log_tail,
            witness: None,
        }
    }

    /// The leader lease: how recently a majority must have responded to allow a local read. Well below the
    /// election timeout, even with clock drift.
    pub(crate) fn lease(&self) -> Duration {
        Duration::from_millis(self.election_ms.start * 7 / 10)
    }

    /// Converts to openraft's configuration; `Invalid` if the timings are inconsistent.
    pub(crate) fn openraft(&self, is_wan: bool) -> Result<Arc<Config>> {
        let mut config = Config {
            cluster_name: "cloudsync".into(),
            heartbeat_interval: self.heartbeat_ms,
            // `heartbeat.rs` sends heartbeats for all groups together, skipping those that just sent entries.
            // One may come slightly early.
            enable_heartbeat: false,
            enable_tick: false,
            heartbeat_min_interval: Some(self.heartbeat_ms * 3 / 4),
            election_timeout_min: self.election_ms.start,
            election_timeout_max: self.election_ms.end,
            enable_pre_vote: Some(true),
            // `Group::tick` enables elections once the replica is fit to lead.
            enable_elect: false,
            // A restarted leader may have lost applied state: it must be elected again.
            enable_leader_restore: Some(false),
            // Snapshots and purges are triggered by `trim.rs` only.
            snapshot_policy: SnapshotPolicy::Never,
            max_in_snapshot_log_to_keep: u64::MAX,
            install_snapshot_timeout: 10_000,
            // Bounds memory; a proposer has few entries in flight.
            api_channel_size: Some(1024),
            max_payload_entries: 4096,
            ..Config::default()
        };
        if is_wan {
            // With `election.rs` as the timer, these are only request timeouts and the followers' promise.
            config.heartbeat_interval = WAN_HEARTBEAT_TIMEOUT.as_millis() as u64;
            config.election_timeout_min = WAN_VOTE_TIMEOUT.as_millis() as u64;
            config.election_timeout_max = WAN_PROMISE.as_millis() as u64;
        }
        let valid =
            config.validate().map_err(|e| Error::invalid(format!("inconsistent raft settings: {e}")))?;
        Ok(Arc::new(valid))
    }
}
