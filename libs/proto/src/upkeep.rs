//! The cluster's own jobs, and the work that the root leader hands to other meta nodes (decision 0075).

use std::collections::BTreeMap;
use std::ops::Range;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use types::{ChunkKey, Error, FeatureLevel, Millis, NamespaceId, NodeId, PartitionId, Path, Result, Scope};

use crate::archive::{ArchivePlace, ArchiveTaskDone, ReferencePage};
use crate::block::ChunkKind;
use crate::map::PartitionKind;

/// A job that visits all partitions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum JobKind {
    /// A cycle of garbage collection.
    Collection,
    /// A backup of the metadata.
    Backup,
    /// The archive's full copy of the metadata.
    Base,
    /// Copying content between regions after they have changed.
    CopyAudit,
    /// Fetching a restored cluster's content from its archive.
    Refill,
    /// Deleting the content that an archive no longer keeps.
    Pruning,
    /// Extending the Object Locks of an archive.
    Locks,
}

impl JobKind {
    /// Its name in reports.
    pub fn name(self) -> &'static str {
        match self {
            Self::Collection => "garbage collection",
            Self::Backup => "backup",
            Self::Base => "archive base",
            Self::CopyAudit => "region audit",
            Self::Refill => "refill",
            Self::Pruning => "archive pruning",
            Self::Locks => "archive locks",
        }
    }
}

/// Asks the root leader for its running jobs. Administrators only.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListUpkeep;

/// How far a job has come.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct JobProgress {
    /// See [`JobKind::name`].
    pub name: String,
    /// What it is doing.
    pub phase: String,
    /// The tasks of this phase that are done, usually one for each partition.
    pub done_count: u32,
    /// All of them.
    pub task_count: u32,
    /// The job's age.
    pub running_ms: u64,
    /// An estimate for this phase, if there is one.
    pub left_ms: Option<u64>,
    /// Why a task is being tried again.
    pub problem: Option<String>,
}

/// Where the files of a backup go.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum BackupTarget {
    /// The bucket of the automatic backups. A node refuses any other than its own.
    Bucket(String),
    /// The bases of an archive.
    Bases(ArchivePlace),
}

/// One file of a partition in a backup.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupPart {
    /// The backup's name.
    pub name: String,
    /// Its id, as in [`crate::backup::BackUp`].
    pub backup: u64,
    /// Whose rows it has.
    pub partition: PartitionId,
    /// The node that has its snapshot.
    pub holder: NodeId,
    /// How many files come before this one.
    pub number: u32,
    /// The last key in those.
    pub after: Bytes,
}

/// Has a meta node write a file of a backup, and read it back. Meta nodes only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WriteBackupPart(pub BackupTarget, pub BackupPart);

/// Response to [`WriteBackupPart`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartWritten {
    /// The file's size.
    pub size: u64,
    /// Its last key; `None` if no rows remain.
    pub last: Option<Bytes>,
    /// The number of its rows.
    pub row_count: u64,
    /// Their contribution to the partition's digest.
    pub digest: [u8; 32],
}

/// A chunk that an archive is to have.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChunkToArchive {
    /// Its id and scope.
    pub chunk: ChunkKey,
    /// What it holds.
    pub kind: ChunkKind,
    /// The archive's object is damaged, and is written again.
    pub is_damaged: bool,
}

/// Has a meta node copy the chunks that an archive lacks. Meta nodes only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ArchiveChunks(pub ArchivePlace, pub Vec<ChunkToArchive>);

/// Response to [`ArchiveChunks`]: for each chunk, that it is in the archive, or why the cluster could not read it.
pub type ChunksArchived = Vec<Result<()>>;

/// Has a meta node fetch some of the content that a restored partition refers to. Meta nodes only.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RefillPartition {
    /// A tree partition.
    pub partition: PartitionId,
    /// What the last step has left, and where the rows go on.
    pub backlog: ReferencePage,
}

/// Response to [`RefillPartition`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartitionRefilled {
    /// Chunks that were fetched.
    pub fetched_count: u64,
    /// Chunks that the archive lacks.
    pub missing_count: u64,
    /// For the next step; `None` at the end.
    pub backlog: Option<ReferencePage>,
}

/// Asks a meta node about how large its replicas are. Meta nodes only.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MeasurePartitions;

/// Response to [`MeasurePartitions`]: about how many bytes each takes on its disk.
pub type PartitionSizes = BTreeMap<PartitionId, u64>;

/// The chunks of an archive whose tags begin with one of some prefixes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TagRange {
    /// The length of a prefix, in hexadecimal digits.
    pub digit_count: u8,
    /// Their values.
    pub prefixes: Range<u32>,
}

impl TagRange {
    /// The digits of a tag that count.
    pub fn prefix_of(&self, tag: u128) -> u32 {
        ((tag >> 96) as u32).checked_shr(32u32.saturating_sub(4 * u32::from(self.digit_count))).unwrap_or(0)
    }

    /// Whether a tag is in it.
    pub fn contains(&self, tag: u128) -> bool {
        self.prefixes.contains(&self.prefix_of(tag))
    }
}

/// A node that holds the names of some archived chunks, and which of them are needed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MarkHolder {
    /// Where they are.
    pub node: NodeId,
    /// Identifies that list, which a restart loses.
    pub token: u64,
    /// What it covers.
    pub range: TagRange,
}

/// Something that needs archived chunks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MarkSource {
    /// Segments of the log.
    Log(Range<u64>),
    /// The files of a partition in a base.
    Base {
        /// The base's name.
        name: String,
        /// Whose rows they have.
        partition: (PartitionId, PartitionKind, FeatureLevel),
        /// The numbers of the files.
        files: Range<u32>,
        /// How many manifest nodes of the first have been followed.
        followed_count: u32,
        /// No later base exists, so a manifest node that cannot be read is an error.
        is_newest: bool,
    },
    /// The rows of a running tree partition, from a key on.
    Rows(PartitionId, Bytes),
}

/// A step of finding and deleting what an archive no longer needs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PruneStep {
    /// Lists the start of a range, and adds it to the list with this token, or else begins a new list.
    List(Option<u64>, TagRange),
    /// Reads the start of a source, and tells the holders what it needs.
    Scan(Vec<MarkHolder>, MarkSource),
    /// Marks tags in a list, each in one scope or in all.
    Mark(u64, Vec<(u128, Option<Scope>)>),
    /// Returns the unmarked names of a list, from a position on.
    Collect(u64, u64),
    /// Forgets a list.
    Release(u64),
    /// Deletes chunks, all at once and not after a time.
    Delete(Vec<(u128, Scope)>, Millis),
}

/// Has a meta node take a step of pruning. Meta nodes only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PruneArchive(pub ArchivePlace, pub PruneStep);

/// Response to [`PruneArchive`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PruneStepDone {
    /// The step that goes on where this one has stopped.
    pub next: Option<PruneStep>,
    /// The token of the list that a [`PruneStep::List`] has added to.
    pub token: u64,
    /// The holders that may have missed a mark of a [`PruneStep::Scan`].
    pub missed: Vec<NodeId>,
    /// The result of a [`PruneStep::Collect`].
    pub garbage: Vec<(u128, Scope)>,
}

/// Some of the chunks that one file of a base's index lists.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct IndexStripe {
    /// The base's name.
    pub base: String,
    /// The partition, its level, and the number of its file.
    pub file: (PartitionId, FeatureLevel, u32),
    /// The position of the first chunk in the file.
    pub first: u32,
    /// From one chunk to the next.
    pub stride: u32,
}

/// Some objects of an archive.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ArchiveObjects {
    /// The chunks in a range.
    Content(TagRange),
    /// All below a folder, whose name ends in `/`.
    Folder(String),
}

/// The digest of each partition after some number of commands.
pub type PartitionDigests = BTreeMap<PartitionId, (u64, [u8; 32])>;

/// Work with an archive that can take hours.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LongTask {
    /// Copies the chunks that the archive lacks, and those whose objects are named as damaged.
    Fill(IndexStripe, Vec<(u128, Scope)>),
    /// Locks objects at least until a time.
    ExtendLocks(ArchiveObjects, Millis),
    /// Restores a random second, and checks it.
    Drill {
        /// Reads every object instead of a sample.
        is_full: bool,
        /// Those of the running cluster, at a state that the log has reached.
        digests: PartitionDigests,
    },
    /// See [`crate::archive::ArchiveTask::Recover`].
    Recover(NamespaceId, Path, Millis),
}

/// Hands a meta node a task, or waits a while for its outcome. Meta nodes only.
///
/// The task begins at the first wait, and is dropped soon after the last.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DelegateTask {
    /// The caller's choice.
    pub id: u64,
    /// `None` to wait.
    pub task: Option<(ArchivePlace, LongTask)>,
}

/// What has come of a [`LongTask`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TaskOutcome {
    /// Why a fill could not read some chunks: one error for those that are lost, and one for the others.
    pub unread: Vec<Error>,
    /// The result of a drill or a recovery. A drill's problem is the damage that it has found.
    pub done: Option<ArchiveTaskDone>,
    /// Chunks that a drill has found not to decrypt.
    pub altered: Vec<(u128, Scope)>,
}
