//! Limits that only this crate uses, each with its reason (I-BOUND). Shared limits are in `types::limits`.

use std::time::Duration;

use types::limits::MIB;

/// Target size of a backup file: small enough for one request, large enough to keep the file count low.
pub const BACKUP_FILE_SIZE_TARGET: usize = 16 * MIB;
/// Largest backup file accepted on read. The last rows may overshoot the target by one message.
pub const BACKUP_FILE_SIZE_MAX: usize = 2 * BACKUP_FILE_SIZE_TARGET;
/// Number of partitions read concurrently.
pub const BACKUP_PARTITIONS_IN_FLIGHT: usize = 4;
/// Maximum number of attempts to pause all partitions; a leader change forces a new attempt.
pub const BACKUP_TRY_COUNT_MAX: usize = 10;
/// Delay between attempts: about one election.
pub const BACKUP_PAUSE: Duration = Duration::from_secs(1);
/// Keep-alive interval for partitions waiting to be read; well below `GC_IDLE_MAX`.
pub const BACKUP_KEEPALIVE_PERIOD: Duration = Duration::from_secs(60);
/// Timeout for one object store upload or download.
pub const BACKUP_REQUEST_TIMEOUT: Duration = Duration::from_secs(120);
/// Lifetime of that request's signature; allows for queueing and clock skew.
pub const BACKUP_SIGNATURE_VALIDITY: Duration = Duration::from_secs(3600);
/// Maximum number of attempts per object store request.
pub const BACKUP_REQUEST_COUNT_MAX: usize = 5;
