//! Messages, connections and certificates.

use std::time::Duration;

use super::units::{KIB, MIB};

// ---- wire --------------------------------------------------------------------------------------------------------

/// One frame holds the largest chunk or a full batch, and its header.
pub const FRAME_SIZE_MAX: usize = 16 * MIB;
/// The structured part of a request or reply.
pub const FRAME_HEADER_SIZE_MAX: usize = 8 * MIB;
/// Maximum number of in-flight requests per connection before the server returns `Busy`.
pub const CONNECTION_REQUEST_COUNT_MAX: u32 = 1024;
/// Maximum number of in-flight client requests per node. Requests from other nodes have a separate, equal
/// limit.
pub const NODE_REQUEST_COUNT_MAX: usize = 4096;
/// Maximum total size of those requests.
pub const NODE_REQUEST_BYTES_MAX: usize = 512 * MIB;
/// Maximum number of in-flight Raft messages and heartbeats per node: several per group and peer.
pub const CONSENSUS_REQUEST_COUNT_MAX: usize = 8192;
/// Maximum total size of those messages: a full message per peer of a small cluster, plus one.
pub const CONSENSUS_REQUEST_BYTES_MAX: usize = 128 * MIB;
/// Maximum number of in-flight administration and status requests, which are few and small.
pub const CONTROL_REQUEST_COUNT_MAX: usize = 512;
/// Maximum total size of those requests.
pub const CONTROL_REQUEST_BYTES_MAX: usize = 64 * MIB;
/// The default request deadline.
pub const REQUEST_DEADLINE_MS_DEFAULT: u32 = 10_000;
/// The longest deadline that a request may set.
pub const REQUEST_DEADLINE_MS_MAX: u32 = 120_000;

/// Maximum number of connections per listener. Each peer or client needs only a few.
pub const CONNECTION_COUNT_MAX: usize = 8192;
/// Maximum number of client connections across all listeners. The rest is reserved for nodes, two per peer.
pub const CONNECTION_CLIENT_COUNT_MAX: usize = CONNECTION_COUNT_MAX - 1024;
/// Maximum number of connections to the monitoring endpoint: a scraper or two, and an operator.
pub const PAGE_CONNECTION_COUNT_MAX: usize = 16;
/// Maximum size of a monitoring request.
pub const PAGE_REQUEST_SIZE_MAX: usize = 8 * KIB;
/// First contact with another process: one round trip anywhere on earth, and one lost packet.
pub const CONNECT_MS_MAX: u64 = 1_000;
/// Certificates and hello after the first contact: two round trips and some arithmetic on a busy machine.
pub const HANDSHAKE_MS_MAX: u64 = 2_000;
/// Keep-alive interval of an idle connection.
pub const HEARTBEAT_MS: u64 = 600;
/// A peer that is silent for four heartbeats is presumed dead.
pub const PEER_SILENCE_MS_MAX: u64 = 2_500;

// ---- times: connections ------------------------------------------------------------------------------------------

/// Retry delay after load shedding. By then some requests have finished, unless the node is overloaded.
pub const REQUEST_RETRY_MS: u32 = 50;
/// Retry delay for a shed read: the time a thread needs for a few reads.
pub const READ_RETRY_MS: u32 = 20;
/// Retry delay for a rejected journal long poll, comparable to a short poll.
pub const POLL_RETRY_MS: u32 = 5_000;
/// A lost first packet of QUIC is sent again after three times this; the default would use up the time to connect.
pub const QUIC_INITIAL_RTT: Duration = Duration::from_millis(100);
/// After a failed accept, usually for lack of file descriptors, a server waits this long before the next.
pub const ACCEPT_PAUSE: Duration = Duration::from_millis(50);
/// Time allowed to flush the last packets of a response or of a stopping server.
pub const FAREWELL_TIMEOUT: Duration = Duration::from_millis(500);
/// Server-side idle timeout. Longer than the client's, so that the client, which can reconnect, notices
/// first.
pub const SERVER_SILENCE_MAX: Duration = Duration::from_millis(PEER_SILENCE_MS_MAX * 4);
/// A peer that reads nothing for this long is disconnected.
pub const PEER_STALL_MAX: Duration = Duration::from_secs(10);
/// Timeout for a complete monitoring request and response.
pub const PAGE_TIMEOUT: Duration = Duration::from_secs(5);
/// Capacity of a channel that signals only by closing.
pub const LATCH_COUNT: usize = 1;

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
/// A node renews its certificate after this many thirds of its lifetime.
pub const CERTIFICATE_RENEW_THIRDS: u64 = 2;
/// Renewal jitter, as 1/N of the lifetime, so that nodes that joined together do not renew together.
pub const CERTIFICATE_JITTER_PART: u64 = 20;
/// Maximum interval between renewal checks, since clocks get adjusted and machines sleep.
pub const CERTIFICATE_LOOK_PERIOD: Duration = Duration::from_secs(3600);
/// Maximum backoff between renewal attempts.
pub const CERTIFICATE_RETRY_PAUSE_MAX: Duration = Duration::from_secs(600);
/// Minimum backoff between renewal attempts.
pub const CERTIFICATE_RETRY_PAUSE_MIN: Duration = Duration::from_secs(1);
/// How long before credentials expire the CLI starts warning.
pub const CREDENTIALS_WARN_BEFORE: Duration = Duration::from_secs(30 * DAY_SECONDS);
const DAY_SECONDS: u64 = 24 * 3600;
/// Clocks of machines differ: a new certificate is valid from this long before now.
pub const CLOCK_SKEW_MAX: Duration = Duration::from_secs(3600);
/// Clock skew that triggers a warning, because tickets expire early or late.
pub const CLOCK_APART_MS_MAX: i64 = 10_000;
/// `doctor` warns about a node directory with less free space than this.
pub const FREE_SIZE_WARN: u64 = 256 * MIB as u64;
/// Bytes of each log's tail included in a support bundle.
pub const SUPPORT_LOG_SIZE_MAX: u64 = MIB as u64;
/// How often a node refreshes its data keys. For up to this long, a destroyed key still decrypts and a
/// rotated key still encrypts.
pub const KEYS_REFRESH_PERIOD: Duration = Duration::from_secs(30);
/// How long a read ticket lives at most, from the start of the step it is issued in.
pub const TICKET_MS_MAX: u64 = 60 * 1000;
/// Tickets issued in the same step are equal, so that they can be cached.
pub const TICKET_STEP_MS: u64 = 15 * 1000;
/// Maximum number of renewals after a ticket is rejected.
pub const TICKET_ATTEMPT_COUNT: usize = 4;
/// Maximum number of tickets renewed per request.
pub const TICKET_RENEW_COUNT_MAX: usize = 256;
/// How long after expiry a ticket can still be renewed.
pub const TICKET_RENEW_MS_MAX: u64 = DAY_SECONDS * 1000;
/// Age at which a reader renews a ticket, well before it expires.
pub const TICKET_RENEW_AFTER: Duration = Duration::from_secs(30);
