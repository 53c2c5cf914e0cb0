//! Limits that only this crate uses, each with its reason (I-BOUND). Shared limits are in `types::limits`.

use std::time::Duration;

use types::limits::{
    DISK_ADOPT_TIMEOUT, FRAME_SIZE_MAX, HAND_OVER_TIMEOUT, JOURNAL_WAIT_MS_MAX, KIB, MIB,
    NODE_REQUEST_DEADLINE, STOP_TIMEOUT,
};

/// Maximum number of connections per gateway.
pub const GATEWAY_CONNECTION_COUNT_MAX: usize = 4096;
/// Timeout for receiving the request headers.
pub const GATEWAY_HEAD_TIMEOUT: Duration = Duration::from_secs(30);
/// An HTTP/2 connection is closed once it has carried no request for this long, or at most twice as long.
pub const GATEWAY_IDLE_TIMEOUT: Duration = GATEWAY_HEAD_TIMEOUT;
/// An HTTP connection on which no byte moves for this long is dropped. Players and pipes stop reading for minutes.
pub const GATEWAY_STALL_TIMEOUT: Duration = Duration::from_secs(300);
/// A proxy drops an idle connection before its server does, so that no request is sent on a closing
/// connection.
pub const UPSTREAM_IDLE_TIMEOUT: Duration = Duration::from_secs(20);

/// How long a request waits for an idle node to resume polling.
pub const REVOCATION_WAIT_MAX: Duration = Duration::from_secs(1);

/// Maximum response size. The largest providers' key sets take a few dozen KiB.
pub const WEB_ANSWER_SIZE_MAX: usize = MIB;
/// How long the check of a new URL waits for its name. The request that asks for the check has a deadline too.
pub const WEB_LOOKUP_TIMEOUT: Duration = Duration::from_secs(1);
/// Retry delay when the web client has too many requests in flight.
pub const WEB_RETRY_MS: u32 = 1_000;

/// Maximum number of in-flight requests per connection before the server returns `Busy`.
pub const CONNECTION_REQUEST_COUNT_MAX: u32 = 1024;
/// Maximum total size of the requests in flight on a node.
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
/// Keep-alive interval of an idle connection.
pub const HEARTBEAT_MS: u64 = 600;
/// A peer that is silent for four heartbeats is presumed dead.
pub const PEER_SILENCE_MS_MAX: u64 = 2_500;
/// A client closes a QUIC connection that has carried no request for this long, or at most twice as long, which ends its
/// heartbeats. By then they have cost about as many bytes as a new handshake.
pub const QUIC_UNUSED_TIMEOUT: Duration = Duration::from_secs(15);
/// Number of requests that share a QUIC connection before the next is used, so that a long poll and a few calls need
/// only one.
pub const QUIC_SHARED_REQUEST_COUNT: usize = 4;
/// Retry delay after load shedding. By then some requests have finished, unless the node is overloaded.
pub const REQUEST_RETRY_MS: u32 = 50;
/// QUIC resends a lost first packet after three times this value. The default would use up the connect
/// timeout.
pub const QUIC_INITIAL_RTT: Duration = Duration::from_millis(100);
/// After a failed accept, usually for lack of file descriptors, a server waits this long before trying again.
pub const ACCEPT_PAUSE: Duration = Duration::from_millis(50);
/// Server-side idle timeout. Longer than the client's, so that the client, which can reconnect, notices
/// first.
pub const SERVER_SILENCE_MAX: Duration = Duration::from_millis(PEER_SILENCE_MS_MAX * 4);
/// A peer that reads nothing for this long is disconnected.
pub const PEER_STALL_MAX: Duration = Duration::from_secs(10);
/// How long a new HTTP connection may stay silent while the port is full: enough for a TLS handshake and a request.
pub const SILENT_CONNECTION_GRACE: Duration = Duration::from_millis(750);
/// Capacity of a channel that signals only by closing.
pub const LATCH_COUNT: usize = 1;

const _: () = assert!(HEARTBEAT_MS * 4 <= PEER_SILENCE_MS_MAX);
const _: () = assert!(CONNECTION_CLIENT_COUNT_MAX < CONNECTION_COUNT_MAX);
/// An otherwise idle caller can always send the largest frame.
const _: () = assert!(FRAME_SIZE_MAX <= CONTROL_REQUEST_BYTES_MAX);
const _: () = assert!(FRAME_SIZE_MAX <= CONSENSUS_REQUEST_BYTES_MAX);
const _: () = assert!(ms(NODE_REQUEST_DEADLINE) <= REQUEST_DEADLINE_MS_MAX as u64);
/// A journal long poll returns before its deadline.
const _: () = assert!(JOURNAL_WAIT_MS_MAX < REQUEST_DEADLINE_MS_MAX);
/// The server is the last to notice that a connection is dead.
const _: () = assert!(ms(SERVER_SILENCE_MAX) > PEER_SILENCE_MS_MAX);
const _: () = assert!(ms(DISK_ADOPT_TIMEOUT) < REQUEST_DEADLINE_MS_DEFAULT as u64);

const fn ms(time: Duration) -> u64 {
    time.as_millis() as u64
}

/// A server that stops lets calls in progress finish for this long.
pub const SHUTDOWN_MS_MAX: u64 = 2_000;

/// Time allowed to flush the last packets of a response or of a stopping server.
pub const FINAL_FLUSH_TIMEOUT: Duration = Duration::from_millis(500);

/// A stopping node has time to transfer leadership, drain requests and close its stores.
const _: () = assert!(ms(STOP_TIMEOUT) > ms(HAND_OVER_TIMEOUT) + SHUTDOWN_MS_MAX + ms(FINAL_FLUSH_TIMEOUT));
