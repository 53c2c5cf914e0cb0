//! Live documents: a snapshot that equals a version of the file, and a log of the updates since (decision 0052).
//!
//! All requests are for nodes, which authorize their editors themselves. [`DocumentHead`], [`DocumentUpdate`],
//! [`Append`] and [`SaveDocument`] are also persisted.

use bytes::Bytes;
use chunk::manifest::Manifest;
use serde::{Deserialize, Serialize};
use types::{InodeId, Millis, NamespaceId, NodeId, PartitionId, Path, Result, VersionId};

use crate::namespace::{Op, Version};
use crate::seal::{Receipt, Ticket};

/// Where a document stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DocumentHead {
    /// Identifies its history. Updates of different generations must never meet.
    pub generation: u64,
    /// The number of checkpoints. An owner may save only in the epoch that it has read.
    pub epoch: u64,
    /// The number of saves from outside that were merged. They are in the snapshot, but not in the log.
    pub merge_count: u64,
    /// The namespace that the file was last seen in.
    pub namespace: NamespaceId,
    /// The version of the file that has the snapshot's text.
    pub version: VersionId,
    /// The updates up to this number are in the snapshot.
    pub floor: u64,
    /// The number of the newest update.
    pub head: u64,
    /// The size of the updates above the floor, in bytes.
    pub log_size: u64,
    /// Since when the document and the file have differed.
    pub since: Millis,
    /// The time of the newest update.
    pub last: Millis,
    /// The file has a newer version than `version`.
    pub is_overtaken: bool,
    /// The generation is ending, and takes no more updates.
    pub is_closed: bool,
    /// Why the last attempt to save failed.
    pub stall: Option<Stall>,
}

impl DocumentHead {
    /// Whether the file and the document are equal.
    pub fn is_in_file(&self) -> bool {
        self.floor == self.head && !self.is_overtaken && !self.is_closed
    }
}

/// A failed attempt to save.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stall {
    /// When it was made.
    pub time: Millis,
    /// A quota was full.
    pub is_full: bool,
}

/// An entry of a document's log. `T` is the update, sealed while it is stored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DocumentUpdate<T> {
    /// The identities of those who made it.
    pub authors: Vec<String>,
    /// The update in Yjs's first format.
    pub content: T,
}

/// Adds to a document's log. Repeating it is harmless, since updates are idempotent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Append<T> {
    /// The file's id.
    pub inode: InodeId,
    /// The namespace in which the authors were authorized; `StaleEpoch` if the file has left it.
    pub namespace: NamespaceId,
    /// `Conflict` if the document has another.
    pub generation: u64,
    /// The version that the generation starts from, if there may be no document yet.
    pub base: Option<VersionId>,
    /// `None` only starts the document.
    pub update: Option<DocumentUpdate<T>>,
}

/// Appends to several documents in one commit. Each author is a [`Typist`]. The response has the new head of each log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppendUpdates {
    /// The partition of their files.
    pub partition: PartitionId,
    /// Independent of each other.
    pub appends: Vec<Append<Bytes>>,
}

/// The author of an update or a checkpoint. From level 16, a space and the device follow the identity.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Typist<'a> {
    /// As versions record it.
    pub identity: &'a str,
    /// `None` if it is unknown.
    pub device: Option<types::DeviceId>,
}

impl<'a> Typist<'a> {
    /// Reads the stored form.
    pub fn parse(text: &'a str) -> Self {
        match text.rsplit_once(' ').and_then(|(identity, device)| Some((identity, device.parse().ok()?))) {
            Some((identity, device)) => Self { identity, device: Some(types::DeviceId(device)) },
            None => Self { identity: text, device: None },
        }
    }
}

impl std::fmt::Display for Typist<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.identity)?;
        self.device.map_or(Ok(()), |device| write!(f, " {}", device.0))
    }
}

/// Reads a document and its file; `NotFound` if that is in the trash.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenDocument {
    /// The file's id.
    pub inode: InodeId,
    /// The namespace to look in first.
    pub hint: NamespaceId,
}

/// Response to [`OpenDocument`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DocumentOpened {
    /// The namespace that holds the file.
    pub namespace: NamespaceId,
    /// Its path there.
    pub path: Path,
    /// Its newest version.
    pub version: Version,
    /// That version's content.
    pub file: (Manifest, Vec<Ticket>),
    /// The document and its snapshot, which in epoch 0 is a copy of the file; `None` until the first edit.
    pub stored: Option<(DocumentHead, (Manifest, Vec<Ticket>))>,
    /// The log, oldest first.
    pub updates: Vec<DocumentUpdate<Bytes>>,
}

/// What a follower knows of a document.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DocumentCursor {
    /// The file's id.
    pub inode: InodeId,
    /// The namespace that it was in.
    pub namespace: NamespaceId,
    /// The last update that it has.
    pub after: u64,
    /// The merges that it has.
    pub merge_count: u64,
    /// From the last [`DocumentNews`]; 0 asks for news at once.
    pub stamp: u64,
}

/// Waits for news of any of these documents.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FollowDocuments {
    /// The partition of their files.
    pub partition: PartitionId,
    /// One per document.
    pub cursors: Vec<DocumentCursor>,
    /// The longest wait; capped.
    pub wait_ms: u32,
}

/// The present state of a followed document.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DocumentNews {
    /// The file's id.
    pub inode: InodeId,
    /// Identifies this state.
    pub stamp: u64,
    /// `NotFound` if the file is in the trash, and `StaleEpoch` if it is in another namespace or partition.
    pub tail: Result<DocumentTail<Bytes>>,
    /// What other nodes have shared since the cursor's stamp.
    pub presence: Vec<(NodeId, Bytes)>,
}

/// What follows a cursor.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DocumentTail<T> {
    /// The file's newest version.
    pub version: VersionId,
    /// `None` if the file has no document.
    pub head: Option<DocumentHead>,
    /// The updates up to the head; `None` if the follower needs the snapshot.
    pub updates: Option<Vec<T>>,
}

/// Tells the other followers of documents who is at this node. Nothing is stored, and it may be lost.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SharePresence {
    /// The partition of their files.
    pub partition: PartitionId,
    /// Opaque to the leader.
    pub presence: Vec<(InodeId, Bytes)>,
}

/// Waits for documents that should be saved now, in the partitions that the receiver leads.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListDue {
    /// The longest wait; capped.
    pub wait_ms: u32,
}

/// A step of a document's owner. `Conflict` unless the document is as the owner has read it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SaveDocument {
    /// The file's id.
    pub inode: InodeId,
    /// The generation that was read.
    pub generation: u64,
    /// The epoch that was read.
    pub epoch: u64,
    /// What to do.
    pub step: SaveStep,
}

/// A step in saving a document. Variants may only be appended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SaveStep {
    /// Changes the file and the document together.
    Checkpoint(Box<Checkpoint>),
    /// Refuses further updates, so that the generation can end without losing any.
    Close,
    /// Postpones the next attempt.
    Stall {
        /// A quota is full.
        is_full: bool,
    },
}

/// Makes a file and its document equal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Checkpoint {
    /// The namespace that holds the file.
    pub namespace: NamespaceId,
    /// The version of the file that was read.
    pub version: VersionId,
    /// The last update that was read.
    pub covered: u64,
    /// The author of the changes.
    pub author: String,
    /// The new version and any conflict record.
    pub ops: Vec<Op>,
    /// The new snapshot; `None` deletes a closed document.
    pub snapshot: Option<(Manifest, Vec<Receipt>)>,
    /// The snapshot has changes that are not in the log.
    pub is_merge: bool,
}
