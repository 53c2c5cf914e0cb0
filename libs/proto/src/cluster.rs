//! Messages about the cluster itself.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use serde::{Deserialize, Serialize};
use types::{
    ClusterId, DiskId, DiskUuid, Epoch, FeatureLevel, Millis, NodeId, PartitionId, PgId, ReplicaId, Stamp,
    StoreUuid,
};

use crate::certificates::Revoked;
use crate::keys::KeyRing;
use crate::keys::Unlock;
use crate::map::{ClusterMap, DiskState, Role};
use crate::seal::ClusterSecret;

/// Requests the map.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchMap {
    /// The epoch the caller has.
    pub have: Epoch,
}

/// Response to [`FetchMap`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MapFetched {
    /// The responding node's map when it is newer than the caller's.
    pub map: Option<ClusterMap>,
}

/// A disk's error counts since it was opened.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DiskErrors {
    /// Reads that failed with a media error.
    pub media_read: u64,
    /// Writes and syncs that failed with a media error.
    pub media_write: u64,
    /// Shards that could not be read.
    pub unreadable: u64,
    /// Shards that did not match their checksums.
    pub damaged: u64,
    /// Requests that timed out.
    pub timeouts: u64,
}

/// State of one disk, as its node sees it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DiskReport {
    /// Operational state.
    pub state: DiskState,
    /// Description of any problem, or empty. A healthy disk can have one too, such as being full.
    pub problem: String,
    /// Its current or last known path on the node.
    pub path: String,
    /// Payload bytes of its shards and replicas.
    pub used_bytes: u64,
    /// Free bytes in the file system.
    pub free_bytes: u64,
    /// Shards and replicas on it.
    pub records: u64,
    /// Average read latency in microseconds; 0 before the first read.
    pub read_micros: u64,
    /// Average latency of a durable write.
    pub sync_micros: u64,
    /// Error counts.
    pub errors: DiskErrors,
}

/// State of a partition, as seen by one of its replicas.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartitionReport {
    /// The partition reported on.
    pub id: PartitionId,
    /// The reporting node leads it.
    pub leading: bool,
    /// Raft term.
    pub term: u64,
    /// Commands applied by this replica.
    pub applied: u64,
    /// Why the replica has stopped or is waiting for its state; empty while it serves.
    pub problem: String,
    /// Replica restarts since the process started.
    pub restarts: u64,
    /// The replica's feature level.
    pub level: FeatureLevel,
    /// The voters according to this node; the leader's view is authoritative.
    pub voters: BTreeSet<ReplicaId>,
    /// Non-voting replicas that are catching up.
    pub learners: BTreeSet<ReplicaId>,
}

/// Sent by every node to the root leader several times a second.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Heartbeat {
    /// The node that sends it.
    pub node: NodeId,
    /// Its current native protocol address.
    pub native: SocketAddr,
    /// Its current gRPC address.
    pub control: SocketAddr,
    /// Its [`crate::RELEASE`].
    pub release: String,
    /// Epoch of its map.
    pub epoch: Epoch,
    /// State of each of its disks.
    pub disks: BTreeMap<DiskId, DiskReport>,
    /// Other disk problems, such as foreign directories or having no disks.
    pub disk_problems: Vec<String>,
    /// Its metadata store's stamp; `None` while the store is not participating.
    pub stamp: Option<Stamp>,
    /// Description of any problem with its metadata store, or empty.
    pub store_problem: String,
    /// What takes much of that store. It names people, so only those who may see totals get it.
    pub store_notes: Vec<String>,
    /// State of each of its replicas.
    pub partitions: Vec<PartitionReport>,
    /// Version of its certificate revocation list.
    pub revoked_version: u64,
    /// Slots it still has to backfill.
    pub syncing_slots: u32,
    /// Its wall-clock time.
    pub wall: Millis,
    /// Bytes received from clients since it started.
    pub bytes_received: u64,
    /// Bytes sent to clients since it started.
    pub bytes_sent: u64,
}

/// Response to [`Heartbeat`]. A newer map comes as a [`MapFetched`] in its body, where all nodes share one encoding.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeartbeatSeen {
    /// The encrypted key ring, for meta nodes, which may not host a root replica.
    pub keys: Option<KeyRing>,
    /// The revocation list, if the sender's version differs.
    pub revoked: Option<Revoked>,
    /// The leader's wall-clock time, which is the cluster's reference.
    pub wall: Millis,
    /// Why the sender's metadata store must not participate: peers have seen a later state of it than it
    /// reports.
    pub refused: Option<String>,
}

impl HeartbeatSeen {
    /// The map in the body of the response, if there is one.
    pub fn map_in(body: &[u8]) -> types::Result<Option<ClusterMap>> {
        if body.is_empty() { Ok(None) } else { Ok(crate::decode::<MapFetched>(body)?.map) }
    }
}

/// Joins a new node; `Denied` without a valid token. Idempotent, since the response may be lost. Like renewal
/// by token, it needs no certificate.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Join {
    /// From the join token.
    #[serde(with = "serde_bytes")]
    pub secret: [u8; 32],
    /// Certificate signing request, PEM.
    pub request: String,
    /// Its failure domain.
    pub zone: String,
    /// The node's roles.
    pub roles: Vec<Role>,
    /// Its native protocol address.
    pub native: SocketAddr,
    /// Its gRPC address.
    pub control: SocketAddr,
    /// Its metadata store, on a meta node.
    pub store: Option<StoreUuid>,
}

/// Response to [`Join`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Joined {
    /// Its permanent id.
    pub node: NodeId,
    /// Id of the cluster it joined.
    pub cluster: ClusterId,
    /// Its certificate, PEM.
    pub certificate: String,
    /// The cluster's secret.
    pub secret: ClusterSecret,
    /// For a meta node, how to obtain the unlock key.
    pub unlock: Option<Unlock>,
    /// The map, for finding the other nodes.
    pub map: ClusterMap,
}

/// Confirms that a node has received its id. A node that never confirms, because its [`Join`] response was
/// lost, is removed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfirmJoin {
    /// The node, which must be the caller.
    pub node: NodeId,
}

/// Registers a replacement for a lost or rejected metadata store. `Conflict` while another store of that node
/// is participating.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RegisterStore {
    /// The node, which must be the caller.
    pub node: NodeId,
    /// Its new store.
    pub store: StoreUuid,
}

/// Response to [`RegisterStore`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoreRegistered {
    /// How many stores the node has had, this one included.
    pub number: u16,
    /// The map, for finding the other nodes.
    pub map: ClusterMap,
}

/// Permanently removes a down node and its disks. Administrators only. `Conflict` if the node is up or data
/// would lose redundancy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RemoveNode {
    /// The node to remove.
    pub node: NodeId,
    /// Remove it even if stored data still relies on its disks for redundancy.
    pub force: bool,
    /// Report the effect without removing anything.
    pub dry_run: bool,
}

/// Response to [`RemoveNode`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeRemoved {
    /// Disks removed with the node.
    pub disks: Vec<DiskId>,
    /// Placement groups that have a slot on them.
    pub group_count: u32,
    /// Whether the node is a voter in any partition.
    pub is_voter: bool,
}

/// Registers a node's disks and assigns ids to new ones. A disk physically moved from another node changes
/// owner if that node is down or removed; otherwise the request is `Invalid`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RegisterDisks {
    /// The node that found them, which must be the caller.
    pub node: NodeId,
    /// Disk and capacity in bytes.
    pub disks: Vec<(DiskUuid, u64)>,
}

/// Response to [`RegisterDisks`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DisksRegistered {
    /// In request order.
    pub ids: Vec<DiskId>,
    /// An epoch whose map includes these disks. If a later map lacks one, it was removed deliberately.
    pub epoch: Epoch,
}

/// Reports that a node has backfilled slots that were `Syncing`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FinishSync {
    /// The slots whose backfill is complete.
    pub slots: Vec<FilledSlot>,
}

/// A slot whose backfill is complete.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FilledSlot {
    /// Its placement group.
    pub pg: PgId,
    /// Its position there.
    pub slot: u8,
    /// The disk that is complete.
    pub disk: DiskId,
    /// The epoch in which the backfill began. If the slot has been reassigned to the disk since then, the
    /// disk may lack writes from in between.
    pub since: Epoch,
}

/// Requests the state of the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchStatus {}

/// State of one node as the root leader sees it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeStatus {
    /// Milliseconds since its last heartbeat; `None` if this leader has received none.
    pub silent_ms: Option<u64>,
    /// Its last heartbeat.
    pub last: Option<Heartbeat>,
    /// Its clock offset from the responding node, in milliseconds; positive if ahead.
    pub ahead_ms: i64,
    /// Lag of each replica in milliseconds: how long it has failed to reach an earlier position of the newest
    /// replica.
    pub behind_ms: BTreeMap<PartitionId, u64>,
    /// It runs, but is refused because it speaks another protocol.
    pub has_other_protocol: bool,
}

/// Response to [`FetchStatus`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterStatus {
    /// The current map.
    pub map: ClusterMap,
    /// All nodes in the map.
    pub nodes: BTreeMap<NodeId, NodeStatus>,
    /// Milliseconds left before each missing disk is marked out. A mass outage extends the wait.
    pub waits_ms: BTreeMap<DiskId, u64>,
}

/// Requests the digest of a replica of a partition. For administrators; served by any node that has one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchDigest {
    /// The target partition.
    pub partition: PartitionId,
}

/// Response to [`FetchDigest`]: equal for equal `applied`, on every node and every build (I-DET).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartitionDigest {
    /// Commands applied to the digested state.
    pub applied: u64,
    /// Digest of all rows.
    #[serde(with = "serde_bytes")]
    pub digest: [u8; 32],
}
