//! Backup messages. A backup is a consistent snapshot of all partitions, read from their leaders
//! (decision 0036).

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use types::{FeatureLevel, Millis, PartitionId};

use crate::keys::Derivation;

/// Runs one backup step in one partition. All steps are idempotent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackUp {
    /// The target partition.
    pub partition: PartitionId,
    /// A unique backup id.
    pub backup: u64,
    /// The step; steps run in declaration order.
    pub step: BackupStep,
}

/// The steps of a backup, in order. Each completes in all partitions before the next begins.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum BackupStep {
    /// Pauses commands for at most `COMMAND_PAUSE_MAX`.
    Hold,
    /// Takes a snapshot and resumes commands. `Conflict` if they have already resumed.
    Capture,
    /// Reads the rows after this key; empty to start.
    Read(Bytes),
    /// Releases the snapshot.
    Release,
}

/// Response to [`BackUp`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupStepDone {
    /// For [`BackupStep::Capture`]: a description of the snapshot.
    pub captured: Captured,
    /// For [`BackupStep::Read`]: rows in key order, in snapshot encoding.
    pub rows: Bytes,
    /// Key of the last row.
    pub last: Bytes,
    /// Number of rows.
    pub row_count: u64,
    /// The rows' contribution to the partition digest.
    pub digest: [u8; 32],
    /// No rows remain.
    pub is_done: bool,
}

/// A partition's state at backup time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Captured {
    /// Commands it has applied.
    pub commands: u64,
    /// Its feature level.
    pub level: FeatureLevel,
    /// Parameters for deriving the unlock key from a passphrase, if one is used.
    pub derivation: Option<Derivation>,
}

/// Lists a meta node's automatic backups. Administrators only.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListBackups {}

/// Response to [`ListBackups`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupList {
    /// The backup location: a path on that node, or a URL.
    pub place: String,
    /// Sorted oldest first.
    pub backups: Vec<BackupInfo>,
}

/// Summary of a backup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupInfo {
    /// Its name at that location.
    pub name: String,
    /// Snapshot time, by the creator's clock.
    pub made: Millis,
    /// Total row count across partitions; 0 when it is damaged.
    pub row_count: u64,
    /// Size in bytes.
    pub size: u64,
}

/// Asks the root leader about its automatic backups.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchBackupStatus {}

/// Response to [`FetchBackupStatus`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupStatus {
    /// Age of the newest backup at the leader's destination; `None` if it knows of none.
    pub age_ms: Option<u64>,
    /// The layout has changed since that backup.
    pub is_outdated: bool,
    /// How long the next backup has been due; 0 if it is not.
    pub overdue_ms: u64,
    /// Attempts that have failed since the last success.
    pub failure_count: u32,
    /// Why the last of them failed.
    pub problem: Option<String>,
}
