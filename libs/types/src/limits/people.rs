//! Limits for accounts, devices, permissions and revocation.

use std::time::Duration;

/// Milliseconds per day.
pub const DAY_MS: u64 = 24 * 3600 * 1000;

/// How long a gateway caches the bucket and key data that it uses for authorization. A new policy takes up to
/// this long to reach other gateways.
pub const GATEWAY_CACHE_AGE_MAX: Duration = Duration::from_secs(1);

/// Maximum length of a display name or device name.
pub const LABEL_SIZE_MAX: usize = 255;

/// Maximum length of a link's message, in bytes.
pub const LINK_MESSAGE_SIZE_MAX: usize = 1_000;
/// Maximum number of people that a search suggests.
pub const SUGGESTION_COUNT_MAX: usize = 20;
/// Maximum number of favourites. They are one row, and all are looked up for their page.
pub const FAVOURITE_COUNT_MAX: usize = 500;

/// Lifetime of a session token. Hourly renewal is cheap, and revocations cover changes in between.
pub const SESSION_TOKEN_MS_MAX: u64 = 3600 * 1000;
/// Maximum nesting depth of shared folders. Accessing the innermost checks every level.
pub const MOUNT_DEPTH_MAX: usize = 16;
/// Maximum number of access or group changes per request.
pub const ACCESS_CHANGE_COUNT_MAX: usize = 2_000;
/// People whom directories may disable within an hour, unless the tenant's rules say otherwise.
pub const REMOVAL_COUNT_DEFAULT: u32 = 20;

/// Audit events per page.
pub const AUDIT_PAGE_COUNT_MAX: usize = 1_000;

/// A node stops serving users after this long without a revocation update.
pub const REVOCATION_LEASE: Duration = Duration::from_secs(1);
/// How long such a node still serves chunks to ticket holders. Tickets are short-lived anyway.
pub const REVOCATION_CHUNK_GRACE: Duration = Duration::from_secs(3);
/// Allowance for clock drift during a lease. Real clocks drift far less than 1%.
pub const REVOCATION_LEASE_MARGIN: Duration = Duration::from_millis(20);
/// Maximum wait of a revocation long poll.
pub const REVOCATION_WAIT: Duration = Duration::from_millis(300);
/// A node stops polling for revocations after this long without user requests.
pub const REVOCATION_IDLE: Duration = Duration::from_secs(60);
/// Timeout for an account or permission change, which completes once every node has seen it or lost its
/// lease.
pub const RIGHTS_ATTEMPT_TIMEOUT: Duration = Duration::from_secs(10);
/// Maximum number of revocations per message.
pub const REVOCATION_PAGE_COUNT_MAX: usize = 2_000;
