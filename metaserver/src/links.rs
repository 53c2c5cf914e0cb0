//! A metaserver's dependencies on other nodes, apart from Raft.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use net::{Reply, Request};
use proto::archive::{
    ArchiveLedger, ArchivePlace, ArchiveProgress, ArchiveRetention, ArchiveTask, SetArchive,
};
use proto::backup::BackupList;
use proto::map::ClusterMap;
use proto::seal::Ticket;
use proto::upkeep::{
    ArchiveChunks, ChunksArchived, DelegateTask, PartWritten, PartitionRefilled, PruneArchive, PruneStepDone,
    RefillPartition, TaskOutcome, WriteBackupPart,
};
use types::{ChunkId, ChunkKey, Millis, NodeId, PartitionId, Result, Slot};

/// Access to other metaservers. Accounts, groups and grants live in different slots (by login, tenant and
/// namespace), so serving one request may require another.
#[async_trait]
pub trait Links: Send + Sync + std::fmt::Debug + 'static {
    /// Sends an idempotent request to a partition's leader as this node, with a per-attempt timeout.
    async fn ask(&self, partition: PartitionId, request: Request, attempt: Duration) -> Result<Reply>;

    /// Like [`Links::ask`], to the partition that has a tree slot at the time of each attempt.
    async fn ask_slot(&self, slot: Slot, request: Request, attempt: Duration) -> Result<Reply>;

    /// Sends one request to a node, once.
    async fn call_node(&self, node: NodeId, request: Request, timeout: Duration) -> Result<Reply>;
    /// Reads a manifest node from the block store.
    async fn read_node(&self, id: ChunkId, ticket: Ticket) -> Result<Bytes>;

    /// Reads up to `size` bytes from the start of a chunk of data.
    async fn read_head(&self, id: ChunkId, ticket: Ticket, size: u32) -> Result<Bytes>;
}

/// The services outside the cluster that an organisation has connected.
#[derive(Clone, Debug, Default)]
pub struct Connected {
    /// `None` unless a mail server and the web app's address are configured.
    pub post: Option<Arc<dyn Post>>,
    /// `None` unless an LDAP server is configured.
    pub directory: Option<Arc<dyn Directory>>,
    /// The web app's address, if it is configured.
    pub web_address: Option<String>,
}

/// Sends emails.
#[async_trait]
pub trait Post: Send + Sync + std::fmt::Debug + 'static {
    /// The web app's address, without a slash at the end.
    fn web_address(&self) -> &str;

    /// What the organisation calls the service.
    fn site_name(&self) -> &str;

    /// Returns once the mail server has accepted it. `Invalid` if it never will.
    async fn send(&self, to: &str, subject: &str, text: String) -> Result<()>;
}

/// An LDAP server, which feeds the first tenant.
#[async_trait]
pub trait Directory: Send + Sync + std::fmt::Debug + 'static {
    /// Its address, and how often it is read.
    fn describe(&self) -> (String, Duration);

    /// Whether it accepts this password for the person with this id. The password is never empty.
    async fn check_password(&self, id: &str, password: &str) -> Result<bool>;

    /// Whether it has the person with this id now, and lets them in.
    async fn is_active(&self, id: &str) -> Result<bool>;

    /// Reads all of it and applies the differences. Returns a summary, and the entries that were left out.
    async fn reconcile(&self) -> Result<(String, Vec<String>)>;
}

/// The root leader's destination for metadata backups.
#[async_trait]
pub trait Backups: Send + Sync + std::fmt::Debug + 'static {
    /// The interval between backups.
    fn period(&self) -> Duration;

    /// Creates and verifies a backup, then prunes old ones.
    async fn make(&self) -> Result<()>;

    /// The time and the map of this cluster's newest backup.
    async fn newest(&self) -> Result<Option<(Millis, ClusterMap)>>;

    /// Lists the existing backups.
    async fn list(&self) -> Result<BackupList>;
}

/// A meta node's access to the continuous archive.
#[async_trait]
pub trait Archives: Send + Sync + std::fmt::Debug + 'static {
    /// Creates an archive for this cluster, or checks that the existing one is this cluster's, and gives it its retention.
    /// `present` is the cluster's own for that archive. The inner error has the times of the points that would be dropped.
    async fn prepare(
        &self,
        request: &SetArchive,
        present: Option<ArchiveRetention>,
    ) -> Result<Result<(ArchivePlace, ArchiveRetention), Vec<Millis>>>;

    /// Checks that this node reaches an archive.
    async fn check(&self, place: &ArchivePlace) -> Result<()>;

    /// Does the work that the ledger asks of the root leader, and stops it for `None`. Cheap if nothing has changed.
    fn follow(&self, ledger: Option<&ArchiveLedger>);

    /// Notes where the cluster archives to, if anywhere, outside the metadata. Cheap if nothing has changed.
    async fn remember(&self, target: Option<ArchivePlace>);

    /// The state of that work.
    fn progress(&self) -> ArchiveProgress;

    /// Keeps a recovery going, which would end soon after its command.
    fn note_waiting(&self);

    /// Whether a restore has fetched all that it can, and waits for objects that the archive lacks.
    fn is_restore_stuck(&self) -> bool;

    /// Whether a task has yet to be started. `Busy` during another.
    fn admit(&self, id: u64) -> Result<bool>;

    /// Starts a task, if [`Self::admit`] still lets it.
    fn start(&self, id: u64, task: ArchiveTask) -> Result<()>;

    /// Reads a chunk from an archive.
    async fn fetch_chunk(&self, place: &ArchivePlace, chunk: ChunkKey) -> Result<Bytes>;

    /// Writes a file of a backup or of a base, and reads it back.
    async fn write_part(&self, request: WriteBackupPart) -> Result<PartWritten>;

    /// Copies the chunks that an archive lacks.
    async fn copy_chunks(&self, request: ArchiveChunks) -> Result<ChunksArchived>;

    /// Fetches some of a restored partition's content.
    async fn refill(&self, request: RefillPartition) -> Result<PartitionRefilled>;

    /// Takes a step of finding the chunks that an archive no longer needs.
    async fn prune(&self, request: PruneArchive) -> Result<PruneStepDone>;

    /// Accepts a long task, or waits a while for its outcome.
    async fn take_task(&self, request: DelegateTask) -> Result<Option<Result<TaskOutcome>>>;
}
