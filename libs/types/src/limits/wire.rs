//! Messages, connections and certificates.

use std::time::Duration;

use super::units::MIB;

// ---- wire --------------------------------------------------------------------------------------------------------

/// One frame holds the largest chunk or a full batch, and its header.
pub const FRAME_SIZE_MAX: usize = 16 * MIB;
/// The structured part of a request or reply.
pub const FRAME_HEADER_SIZE_MAX: usize = 8 * MIB;
/// Maximum number of in-flight client requests per node. Requests from other nodes have a separate, equal
/// limit.
pub const NODE_REQUEST_COUNT_MAX: usize = 4096;

/// Timeout for first contact with another process: one round trip anywhere on earth, and one lost packet.
pub const CONNECT_MS_MAX: u64 = 1_000;
/// Timeout for the handshake after first contact: two round trips plus the cryptography on a busy machine.
pub const HANDSHAKE_MS_MAX: u64 = 2_000;

// ---- times: certificates -----------------------------------------------------------------------------------------

/// An authority outlives its cluster's hardware; renewing it means touching every credential file.
pub const AUTHORITY_VALIDITY: Duration = Duration::from_secs(30 * 365 * 24 * 3600);
/// Lifetime of a node certificate. Limits the use of a stolen one, yet lets a node rejoin after weeks
/// offline.
pub const NODE_CERTIFICATE_VALIDITY: Duration = Duration::from_secs(90 * DAY_SECONDS);
/// Default lifetime of a user's credentials.
pub const PERSON_CERTIFICATE_VALIDITY: Duration = Duration::from_secs(365 * DAY_SECONDS);
/// Maximum lifetime of a user's credentials.
pub const PERSON_CERTIFICATE_VALIDITY_MAX: Duration = Duration::from_secs(5 * 365 * DAY_SECONDS);
/// Lifetime of a certificate signed offline by a stopped meta node: just long enough for the running cluster
/// to issue one that it can list and revoke.
pub const LOCAL_CERTIFICATE_VALIDITY: Duration = Duration::from_secs(DAY_SECONDS);
const DAY_SECONDS: u64 = 24 * 3600;
/// Allowance for clock skew: a new certificate is valid from this long before it was issued.
pub const CLOCK_SKEW_MAX: Duration = Duration::from_secs(3600);
/// Clock skew that triggers a warning, because tickets expire early or late.
pub const CLOCK_SKEW_WARNING_MS: i64 = 10_000;
/// Maximum lifetime of a read ticket, counted from the start of the step in which it is issued.
pub const TICKET_MS_MAX: u64 = 60 * 1000;
/// Tickets issued in the same step are equal, so that they can be cached.
pub const TICKET_STEP_MS: u64 = 15 * 1000;
/// Maximum number of tickets renewed per request.
pub const TICKET_RENEW_COUNT_MAX: usize = 256;
/// Age at which a reader renews a ticket, well before it expires.
pub const TICKET_RENEW_AFTER: Duration = Duration::from_secs(30);
/// Maximum number of devices that wait at one node, with any amount of memory.
pub const NODE_DEVICE_COUNT_MAX: usize = 500_000;
/// Maximum number of folders in one wait. A device with more waits several times, on the same connection.
pub const WATCHED_FOLDER_COUNT_MAX: usize = 256;
/// How long a node may take to check those folders, on top of the wait.
pub const FOLDER_CHECK_MS_MAX: u64 = 5_000;
/// How often a node that is slowing clients down reports it.
pub const SLOWDOWN_REPORT_MS: u64 = 2_000;
