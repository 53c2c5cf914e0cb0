//! What a synced folder reports about itself.

use std::fmt;

use rules::notices::{ShownAlarm, ShownLock};
use serde::{Deserialize, Serialize};
use types::Millis;

/// A snapshot of one folder.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FolderStatus {
    /// Never `Synced` while anything is pending or has a problem.
    pub state: FolderState,
    /// Number of entries that differ from the cluster, including those in transfer.
    pub pending: u64,
    /// The largest running transfers.
    pub transfers: Vec<ActiveTransfer>,
    /// Number of large transfers waiting for [`crate::SyncedFolder::hold_large_transfers`] to be lifted, or for their
    /// turn.
    pub held: u64,
    /// Number of conflicts that this device has recorded since it started.
    pub conflicts: u64,
    /// Number of unresolved conflicts in the folder, from any device.
    #[serde(default)]
    pub open_conflicts: u64,
    /// Number of text files that this device has merged since it started.
    pub merged: u64,
    /// The first few entries that cannot be synced.
    pub problems: Vec<SyncProblem>,
    /// The number of all such entries.
    pub problem_count: u64,
    /// How many of them are work that was set aside in `Unsent`.
    #[serde(default)]
    pub unsent_count: u64,
    /// The question that sync is waiting on.
    pub guard: Option<Guard>,
    /// The open alarms. What their devices have changed is not applied here until they are dismissed.
    #[serde(default)]
    pub alarms: Vec<ShownAlarm>,
    /// The first locks in the folder.
    #[serde(default)]
    pub locks: Vec<ShownLock>,
    /// Why the whole folder is offline or has failed. It is retried.
    pub error: Option<String>,
    /// That error is a refusal: the device was signed out, or has lost access to the folder.
    #[serde(default)]
    pub is_denied: bool,
    /// An upload is waiting because a quota is used up.
    #[serde(default)]
    pub is_over_quota: bool,
    /// Directories that this device leaves out, relative to the folder.
    pub excluded: Vec<String>,
    /// The latest changes that this device has made on either side, newest first.
    #[serde(default)]
    pub recent: Vec<RecentChange>,
}

/// The summary of a folder's status.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FolderState {
    /// The first scan is running.
    #[default]
    Starting,
    /// Changes are being transferred.
    Syncing,
    /// Everything matches the cluster.
    Synced,
    /// The user has paused it.
    Paused,
    /// The cluster does not respond.
    Offline,
    /// A guard, an alarm, a problem or an error needs the user.
    Attention,
}

/// A running upload or download.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ActiveTransfer {
    /// Relative to the folder.
    pub path: String,
    /// The file's size in bytes. Fewer bytes may be sent.
    pub size: u64,
    /// False for a download.
    pub is_upload: bool,
    /// How many of its bytes the other side has.
    #[serde(default)]
    pub done: u64,
    /// An estimate from the speed so far.
    #[serde(default)]
    pub seconds_left: Option<u64>,
}

/// A change that sync has made.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecentChange {
    /// When it was done, by this device's clock.
    pub time: Millis,
    /// Relative to the folder.
    pub path: String,
    /// What was done.
    pub kind: ActivityKind,
}

/// What sync has done to an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ActivityKind {
    /// It was created or changed in the cluster.
    Uploaded,
    /// It was created or changed on this device.
    Downloaded,
    /// It was moved to this path, on either side.
    Moved,
    /// It was deleted on this device.
    DeletedHere,
    /// It was deleted in the cluster.
    DeletedInCluster,
    /// Two edits were merged.
    Merged,
    /// This device's edit went to the conflict list.
    Conflict,
    /// This device's content was saved under this path, beside the cluster's.
    KeptBoth,
    /// It went to another owner, and not all of its links and members could follow.
    SharingEnded,
    /// Likewise, if it had any: only the managers of its old folder could see them.
    SharingUnknown,
    /// It is a hook or setting of Git's that somebody else has written, and was given this name so that Git ignores it.
    SetAside,
    /// The user has lost access to this shared folder, so its synced files were removed.
    AccessEnded,
    /// Work that could not be sent to its own readers was moved to this path, which is not synced.
    Unsent,
    /// A shared folder has the name of a local one, whose own files were moved to this path.
    KeptApart,
}

impl ActivityKind {
    /// Whether it is something that nobody asked for.
    pub fn is_notable(self) -> bool {
        matches!(
            self,
            Self::Merged
                | Self::Conflict
                | Self::KeptBoth
                | Self::SharingEnded
                | Self::SharingUnknown
                | Self::SetAside
                | Self::AccessEnded
                | Self::Unsent
                | Self::KeptApart
        )
    }
}

/// An entry that cannot be synced at the moment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SyncProblem {
    /// Relative to the folder.
    pub path: String,
    /// What went wrong and, if known, what to do.
    pub message: String,
}

/// A situation in which further syncing could destroy data, so sync asks first.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Guard {
    /// The folder's `.cloudsync` directory is missing. Sync resumes by itself when it returns.
    FolderMissing,
    /// The folder is a copy or was restored from a backup.
    FolderRestored,
    /// The folder was last synced by another machine.
    MachineCloned,
    /// The folder was last synced with another account, or another of its directories.
    OtherRemote,
    /// The folder's remote directory was removed or replaced.
    RemoteMissing,
    /// The cluster was restored from a backup.
    ClusterRestored,
    /// Many files have vanished locally. Only their deletion is held back.
    MassDeletion {
        /// The number of vanished files.
        count: u64,
    },
    /// Many files have lost all their content locally, or one did before the machine last started. Only these changes
    /// and deletions are held back.
    MassEmptying {
        /// The number of emptied and vanished files.
        count: u64,
    },
    /// A symbolic link has taken the place of a directory. Only deletions and the link are held back.
    ReplacedByLink {
        /// Relative to the folder.
        path: String,
    },
}

impl Guard {
    /// Whether [`GuardAnswer::Delete`] answers it.
    pub fn takes_delete(&self) -> bool {
        matches!(self, Guard::MassDeletion { .. } | Guard::MassEmptying { .. } | Guard::ReplacedByLink { .. })
    }
}

/// The user's answer to a [`Guard`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum GuardAnswer {
    /// Combine the folder and the cluster: nothing is deleted in the cluster, and missing files return.
    Restore,
    /// Delete or empty the files in the cluster too. See [`Guard::takes_delete`].
    Delete,
}

impl fmt::Display for Guard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Guard::FolderMissing => f.write_str("the folder is missing, or its disk is not mounted"),
            Guard::FolderRestored => f.write_str("the folder was copied or restored from a backup"),
            Guard::MachineCloned => f.write_str("the folder was last synced by another machine"),
            Guard::OtherRemote => {
                f.write_str("the folder was last synced with another account or remote directory")
            }
            Guard::RemoteMissing => f.write_str("the folder was removed or replaced in the cluster"),
            Guard::ClusterRestored => f.write_str("the cluster was restored from a backup"),
            Guard::MassDeletion { count } => write!(f, "{count} files have vanished from the folder"),
            Guard::MassEmptying { count: 1 } => {
                f.write_str("a file has lost all its content, perhaps in a crash")
            }
            Guard::MassEmptying { count } => write!(f, "{count} files have lost all their content"),
            Guard::ReplacedByLink { path } => {
                write!(f, "the directory {path} was replaced by a link, and sync does not follow links")
            }
        }
    }
}

/// The answer to "why is this path not synced?".
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Explanation {
    /// The path exists and matches the cluster.
    pub is_synced: bool,
    /// One sentence.
    pub reason: String,
}

impl Explanation {
    pub(crate) fn not_synced(reason: impl Into<String>) -> Self {
        Self { is_synced: false, reason: reason.into() }
    }
}
