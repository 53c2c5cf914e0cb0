//! Limits for metadata backup and restore.

use std::time::Duration;

use super::units::MIB;

/// Target size of a backup file: small enough for one request, large enough to keep the file count low.
pub const BACKUP_FILE_SIZE_TARGET: usize = 16 * MIB;
/// Largest backup file accepted on read. The last rows may overshoot the target by one message.
pub const BACKUP_FILE_SIZE_MAX: usize = 2 * BACKUP_FILE_SIZE_TARGET;
/// Partitions read at a time.
pub const BACKUP_PARTITIONS_IN_FLIGHT: usize = 4;
/// Default number of backups that garbage collection keeps. More than one, in case the newest captured bad
/// state.
pub const BACKUP_KEPT_COUNT_DEFAULT: u32 = 3;
/// Allowed range for the number of backups kept.
pub const BACKUP_KEPT_COUNT_RANGE: std::ops::RangeInclusive<u32> = 1..=1000;
/// Maximum number of attempts to pause all partitions; a leader change forces a new attempt.
pub const BACKUP_TRY_COUNT_MAX: usize = 10;
/// Maximum number of concurrent backups. Each keeps deleted rows on the metadata disks.
pub const BACKUP_AT_ONCE_MAX: usize = 4;
/// Delay between attempts: about one election.
pub const BACKUP_PAUSE: Duration = Duration::from_secs(1);
/// Keep-alive interval for partitions waiting to be read; well below `GC_IDLE_MAX`.
pub const BACKUP_KEEP_PERIOD: Duration = Duration::from_secs(60);
/// Timeout for one backup step in one partition.
pub const BACKUP_STEP_TIMEOUT: Duration = Duration::from_secs(30);
/// Timeout for one object store upload or download.
pub const BACKUP_REQUEST_TIMEOUT: Duration = Duration::from_secs(120);
/// Lifetime of that request's signature; allows for queueing and clock skew.
pub const BACKUP_SIGNED_TIME: Duration = Duration::from_secs(3600);
/// Maximum number of attempts per object store request.
pub const BACKUP_REQUEST_COUNT_MAX: usize = 5;

/// Node and disk ids skipped on restore, so that ids assigned after the backup are never reused.
pub const RESTORE_ID_GAP: u64 = 1000;
/// Store numbers skipped per node on restore.
pub const RESTORE_STORE_GAP: u16 = 100;
/// Key ids skipped on restore.
pub const RESTORE_KEY_GAP: u32 = 100;
/// Map versions, revocation ids and certificate serials skipped on restore.
pub const RESTORE_VERSION_GAP: u64 = 1 << 24;
/// How long a restored node checks for competing restores before serving. It keeps checking afterwards.
pub const RIVAL_PATIENCE: Duration = Duration::from_secs(1);
/// A restored cluster starts at a multiple of this many epochs: more than it normally uses in years.
pub const RESTORE_EPOCH_STEP: u64 = 1 << 18;
/// Epoch steps per second of wall-clock time; a restore picks one at random. Of two restores from the same
/// backup, the later gets the higher epoch without any coordination.
pub const RESTORE_CHANCE_COUNT: u64 = 64;
