//! Limits for accounts, devices, permissions and revocation.

use std::time::Duration;

/// Milliseconds per day.
pub const DAY_MS: u64 = 24 * 3600 * 1000;

/// Maximum length of a display name or device name.
pub const LABEL_SIZE_MAX: usize = 255;
/// Password length limits. Shorter passwords are guessable; longer ones only waste server time.
pub const PASSWORD_SIZE_MIN: usize = 8;
/// See [`PASSWORD_SIZE_MIN`].
pub const PASSWORD_SIZE_MAX: usize = 1024;
/// Memory that checking a password takes, in KiB: what OWASP advises for argon2id with two passes.
pub const PASSWORD_HASH_KIB: u32 = 19 * 1024;
/// Passes over that memory.
pub const PASSWORD_HASH_PASSES: u32 = 2;
/// Concurrent password checks per node, which bounds their memory use.
pub const PASSWORD_CHECK_COUNT_MAX: usize = 2;
/// Maximum number of queued password checks; further callers are told to retry.
pub const PASSWORD_QUEUE_COUNT_MAX: usize = 256;
/// Retry delay when that queue is full.
pub const PASSWORD_RETRY_MS: u32 = 1_000;
/// Failed attempts allowed without delay, since users mistype.
pub const PASSWORD_FAILURE_COUNT_FREE: u32 = 5;
/// Each further failure doubles the delay, up to this limit.
pub const PASSWORD_WAIT_MS_MAX: u64 = 15 * 60 * 1000;
/// Maximum number of wrong passwords and codes per address within [`GUESS_PERIOD`]. Further attempts are
/// rejected unchecked.
pub const GUESS_COUNT_MAX: u32 = 30;
/// See [`GUESS_COUNT_MAX`].
pub const GUESS_PERIOD: Duration = Duration::from_secs(60);
/// Maximum number of addresses that rate limiter tracks.
pub const GUESSING_COUNT_MAX: usize = 10_000;
/// Number of recovery codes for a lost authenticator.
pub const RECOVERY_CODE_COUNT: usize = 10;

/// Lifetime of a session token. Hourly renewal is cheap, and revocations cover changes in between.
pub const SESSION_TOKEN_MS_MAX: u64 = 3600 * 1000;
/// The CLI discards a cached session token this close to expiry, since the command may outlast it.
pub const SESSION_TOKEN_MARGIN_MS: u64 = 60_000;
/// Maximum number of devices and tokens per account.
pub const DEVICE_COUNT_MAX: usize = 200;
/// Maximum number of shared links per account.
pub const SHARED_LINK_COUNT_MAX: usize = 1_000;
/// Number of accesses recorded per link.
pub const LINK_USE_COUNT_MAX: usize = 50;
/// The path in a recorded link access is truncated to this length.
pub const LINK_USE_PATH_SIZE_MAX: usize = 256;
/// Maximum number of direct and indirect groups per user. Every session token lists them.
pub const MEMBERSHIP_COUNT_MAX: usize = 200;
/// Maximum number of individual grants per namespace; use a group for more.
pub const ACCESS_COUNT_MAX: usize = 10_000;
/// Maximum nesting depth of shared folders. Accessing the innermost checks every level.
pub const MOUNT_DEPTH_MAX: usize = 16;
/// Maximum number of shared folders searched for in a user's home.
pub const MOUNT_COUNT_MAX: usize = 30_000;
/// Maximum number of mount locations a client caches.
pub const MOUNT_MEMORY_COUNT_MAX: usize = 1_000;
/// Maximum number of access or group changes per request.
pub const ACCESS_CHANGE_COUNT_MAX: usize = 2_000;
/// Maximum duration of an administrator's break-glass read access.
pub const BREAK_GLASS_MS_MAX: u64 = DAY_MS;
/// How long a deleted account can be restored.
pub const ACCOUNT_GRACE_MS: u64 = 30 * DAY_MS;

/// Maximum number of quota lease extensions per request; other slots may reclaim the quota in between.
pub const QUOTA_LEASE_TRY_COUNT_MAX: usize = 4;

/// Entries per page of accounts.
pub const ACCOUNT_PAGE_COUNT_MAX: usize = 500;
/// Entries per page of groups, or of members.
pub const GROUP_PAGE_COUNT_MAX: usize = 1_000;
/// Entries per page of a user's accessible namespaces.
pub const REACH_PAGE_COUNT_MAX: usize = 1_000;
/// Maximum number of audit events a partition retains.
pub const AUDIT_EVENT_COUNT_MAX: u64 = 1_000_000;
/// Audit events per page.
pub const AUDIT_PAGE_COUNT_MAX: usize = 1_000;

/// A node stops serving users after this long without a revocation update.
pub const REVOCATION_LEASE: Duration = Duration::from_secs(1);
/// How long such a node still serves chunks to ticket holders. Tickets are short-lived anyway.
pub const REVOCATION_CHUNK_GRACE: Duration = Duration::from_secs(3);
/// Allowance for clock drift during a lease. Real clocks drift far less than 1%.
pub const REVOCATION_LEASE_MARGIN: Duration = Duration::from_millis(20);
/// How long the leader assumes that a node still holds its lease.
pub const REVOCATION_LEASE_HELD: Duration = REVOCATION_LEASE.saturating_add(REVOCATION_LEASE_MARGIN);
/// Maximum wait of a revocation long poll.
pub const REVOCATION_WAIT: Duration = Duration::from_millis(300);
/// A node stops polling for revocations after this long without user requests.
pub const REVOCATION_IDLE: Duration = Duration::from_secs(60);
/// How long a request waits for an idle node to resume polling.
pub const REVOCATION_PATIENCE: Duration = Duration::from_secs(1);
/// Timeout for an account or permission change, which completes once every node has seen it or lost its
/// lease.
pub const RIGHTS_ATTEMPT_TIMEOUT: Duration = Duration::from_secs(10);
/// Delay before retrying a failed revocation poll.
pub const REVOCATION_RETRY: Duration = Duration::from_millis(50);
/// Maximum number of session tokens tried per request; permissions may change again during renewal.
pub const SESSION_TOKEN_ATTEMPT_COUNT: usize = 4;
/// Maximum number of revocations per message.
pub const REVOCATION_PAGE_COUNT_MAX: usize = 2_000;
/// Maximum number of revocations retained. Beyond it, session tokens must be renewed early.
pub const REVOCATION_COUNT_MAX: u64 = 100_000;
/// Maximum number of revocations one command prunes: more than it adds, so the backlog shrinks.
pub const REVOCATION_FORGOTTEN_COUNT_MAX: usize = 2 * REVOCATION_PAGE_COUNT_MAX;
