//! Limits that only this crate uses, each with its reason (I-BOUND). Shared limits are in `types::limits`.

use std::time::Duration;

use types::limits::{
    DISK_ADOPT_TIMEOUT, FRAME_SIZE_MAX, HAND_OVER_TIMEOUT, JOURNAL_WAIT_MS_MAX, KIB, LEADER_ATTEMPT_TIMEOUT,
    MIB, NODE_REQUEST_COUNT_MAX, NODE_REQUEST_DEADLINE, STOP_TIMEOUT,
};

use crate::fair_queue::Pace;

/// Maximum number of connections per gateway with the default memory budget.
pub const GATEWAY_CONNECTION_COUNT_MAX: usize = 4096;
/// Each HTTP port and each kind of WebSocket may take one in this many of the process's file descriptors. Two ports, tabs,
/// and tunnels with two sockets each then leave three eighths to disks and native clients.
pub const HTTP_DESCRIPTOR_DIVISOR: usize = 8;
/// The limit on open files from which an HTTP port takes all its connections.
pub const HTTP_DESCRIPTOR_COUNT: usize = HTTP_DESCRIPTOR_DIVISOR * GATEWAY_CONNECTION_COUNT_MAX;
/// Timeout for receiving the request headers.
pub const GATEWAY_HEAD_TIMEOUT: Duration = Duration::from_secs(30);
/// An HTTP/2 connection is closed once it has carried no request for this long, or at most twice as long.
pub const GATEWAY_IDLE_TIMEOUT: Duration = GATEWAY_HEAD_TIMEOUT;
/// An HTTP connection on which no byte moves for this long is dropped. Players and pipes stop reading for minutes.
pub const GATEWAY_STALL_TIMEOUT: Duration = Duration::from_secs(300);
/// A pool drops an idle connection before most servers do, so that no request is sent on a closing
/// connection.
pub const UPSTREAM_IDLE_TIMEOUT: Duration = Duration::from_secs(20);

/// How long a request waits for an idle node to resume polling.
pub const REVOCATION_WAIT_MAX: Duration = Duration::from_secs(1);

/// Maximum response size. The largest providers' key sets take a few dozen KiB.
pub const WEB_ANSWER_SIZE_MAX: usize = MIB;
/// Maximum size of a cluster's web address, with the path of a page that may have been pasted along.
pub const WEB_ADDRESS_SIZE_MAX: usize = KIB;
/// A node replaces its own HTTPS certificate at a start that finds less of its life left. Nodes restart more often.
pub const OWN_CERTIFICATE_LIFE_MIN: Duration = Duration::from_secs(365 * 24 * 3600);
/// How long the check of a new URL waits for its name. The request that asks for the check has a deadline too.
pub const WEB_LOOKUP_TIMEOUT: Duration = Duration::from_secs(1);
/// Retry delay when the web client has too many requests in flight.
pub const WEB_RETRY_MS: u32 = 1_000;

/// Maximum number of in-flight requests per connection before the server returns `Busy`.
pub const CONNECTION_REQUEST_COUNT_MAX: u32 = 1024;
/// Maximum number of a connection's unanswered requests, with long waits and held refusals. It is higher, so that excess
/// requests get `Busy` instead of silence.
pub const CONNECTION_STREAM_COUNT_MAX: u32 = 2 * CONNECTION_REQUEST_COUNT_MAX;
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
/// Number of a listener's connections that clients cannot take. Nodes need two per peer.
pub const CONNECTION_RESERVE_COUNT: usize = 1024;
/// Maximum number of client connections across all TCP listeners with the default memory budget. Idle, they take half of it.
pub const TCP_CLIENT_COUNT_DEFAULT: usize = 48 * 1024;
/// Maximum number of client connections over QUIC with the default memory budget. Even idle, they take most of it.
pub const QUIC_CLIENT_COUNT_DEFAULT: usize = 32 * 1024;
/// The same with any budget. All their packets pass through one task.
pub const QUIC_CLIENT_COUNT_MAX: usize = 64 * 1024;
/// Maximum number of connections to the monitoring endpoint: a scraper or two, and an operator.
pub const PAGE_CONNECTION_COUNT_MAX: usize = 16;
/// Maximum size of a monitoring request.
pub const PAGE_REQUEST_SIZE_MAX: usize = 8 * KIB;
/// Keep-alive interval of an idle connection.
pub const HEARTBEAT_MS: u64 = 600;
/// The same as a duration.
pub const HEARTBEAT: Duration = Duration::from_millis(HEARTBEAT_MS);
/// A peer that is silent for four heartbeats is presumed dead.
pub const PEER_SILENCE_MS_MAX: u64 = 2_500;
/// A client closes a QUIC or roaming connection that has carried no request for this long, or at most twice as long,
/// which ends its heartbeats. By then they have cost about as many bytes as a new handshake.
pub const UNUSED_TIMEOUT: Duration = Duration::from_secs(15);
/// How long a roaming client that only waits for changes stays silent. Most routers forget a UDP flow after 30 s.
pub const IDLE_PING_PERIOD: Duration = Duration::from_secs(25);
/// A server drops a roaming client that has missed three such pings.
pub const IDLE_SILENCE_MAX: Duration = Duration::from_secs(80);
/// A roaming client allows a node this many round trips of silence beyond `PEER_SILENCE_MS_MAX`: mobile links stall.
pub const SILENT_ROUND_TRIP_COUNT: u32 = 16;
/// No link is allowed more silence than this while work is pending.
pub const ROAMING_SILENCE_MAX: Duration = Duration::from_secs(20);
/// The least for TCP, where one lost packet holds up everything behind it.
pub const ROAMING_TCP_SILENCE_MIN: Duration = Duration::from_secs(10);
/// A call that has waited this long in silence gives up its path. A live server is heard twice in that time.
pub const STALL_TIME_MIN: Duration = Duration::from_millis(2 * HEARTBEAT_MS);
/// QUIC sends at most this many packets each time that it misses an acknowledgement (RFC 9002, 6.2.4).
pub const RESENT_PACKET_COUNT_MAX: u64 = 2;
/// How long after a roaming client's bytes a server acknowledges them on TCP.
pub const ECHO_DELAY: Duration = Duration::from_millis(HEARTBEAT_MS / 2);
/// A connection that moves this much per heartbeat is transferring: more than pings, and less than 2G manages.
pub const TRANSFER_SIZE_MIN: u64 = 1200;
/// How long a request or its response may spend on a slow link, on top of its timeout: 4 MiB at 300 kbit/s.
pub const TRANSFER_TIME_MAX: Duration = Duration::from_secs(120);
/// How long a roaming client waits for the first answer of an address.
pub const ROAMING_CONNECT_MS_MAX: u64 = 3_000;
/// How long each later step of its handshake may take, on either side. A satellite link needs two seconds.
pub const SLOW_HANDSHAKE_MS_MAX: u64 = 5_000;
/// The head start of each path over the next.
pub const PATH_HEAD_START: Duration = Duration::from_millis(250);
/// How long a path is tried last after a connection on it has fallen silent.
pub const STALLED_PATH_PENALTY: Duration = Duration::from_secs(600);
/// How long the tunnel may take to open: a name, a proxy, TLS and HTTP.
pub const TUNNEL_OPEN_TIMEOUT: Duration = Duration::from_secs(15);
/// Size of the tunnel's messages. Each is passed on only when it is whole, so slow links need small ones.
pub const TUNNEL_MESSAGE_SIZE: usize = 16 * KIB;
/// How much either end of the tunnel reads at once, and the largest message that it accepts.
pub const TUNNEL_BUFFER_SIZE: usize = 64 * KIB;
/// Number of announced tunnels that a node remembers. Each is needed only until its hello.
pub const ANNOUNCED_TUNNEL_COUNT_MAX: usize = 1024;
/// Number of requests that share a device's connection before the next is used, so that a long poll and a few calls need
/// only one.
pub const SHARED_REQUEST_COUNT: usize = 4;
/// Retry delay after load shedding. By then some requests have finished, unless the node is overloaded.
pub const REQUEST_RETRY_MS: u32 = 50;
/// QUIC resends a lost first packet after three times this value. The default would use up the connect
/// timeout.
pub const QUIC_INITIAL_RTT: Duration = Duration::from_millis(100);
/// A QUIC connection that fails to open is tried again at once this many times in a row.
pub const QUICK_REDIAL_COUNT: usize = 3;
/// After those, calls share each failure for this long. An attempt holds 13 MB of buffers for about a second.
pub const QUIC_REDIAL_PAUSE: Duration = Duration::from_millis(500);
/// After a failed accept, usually for lack of file descriptors, a server waits this long before trying again.
pub const ACCEPT_PAUSE: Duration = Duration::from_millis(50);
/// Server-side idle timeout. Longer than the client's, so that the client, which can reconnect, notices
/// first.
pub const SERVER_SILENCE_MAX: Duration = Duration::from_millis(PEER_SILENCE_MS_MAX * 4);
/// A peer that reads nothing for this long is disconnected.
pub const PEER_STALL_MAX: Duration = Duration::from_secs(10);
/// How long an HTTP connection may stay silent while the port is full: enough for a TLS handshake and a request.
pub const SILENT_CONNECTION_GRACE: Duration = Duration::from_millis(750);
/// Capacity of a channel that signals only by closing.
pub const LATCH_COUNT: usize = 1;
/// Permits of a semaphore that signals only by closing.
pub const LATCH_PERMIT_COUNT: usize = 0;

const _: () = assert!(HEARTBEAT_MS * 4 <= PEER_SILENCE_MS_MAX);
/// An otherwise idle caller can always send the largest frame.
const _: () = assert!(FRAME_SIZE_MAX <= CONTROL_REQUEST_BYTES_MAX);
const _: () = assert!(FRAME_SIZE_MAX <= CONSENSUS_REQUEST_BYTES_MAX);
const _: () = assert!(ms(NODE_REQUEST_DEADLINE) <= REQUEST_DEADLINE_MS_MAX as u64);
/// A journal long poll returns before its deadline.
const _: () = assert!(JOURNAL_WAIT_MS_MAX < REQUEST_DEADLINE_MS_MAX);
const _: () = assert!(ms(IDLE_SILENCE_MAX) > 3 * (ms(IDLE_PING_PERIOD) + HEARTBEAT_MS));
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

/// A larger share of lost bytes is congestion, whatever the round trip.
pub const RANDOM_LOSS_PERCENT_MAX: u64 = 3;
/// Bytes over which that share is taken: so many packets that 1% of random loss does not look like 3%.
pub const RANDOM_LOSS_SAMPLE_SIZE: u64 = 1 << 20;

/// Maximum number of bytes per read of an HTTP/1 connection. Larger reads would not stay in the processor's cache.
pub const GATEWAY_READ_SIZE_MAX: usize = 256 << 10;
/// Number of chunks that a client's connection may be reading at once.
pub const CONNECTION_READ_COUNT_MAX: usize = 64;
/// The same while the node is short of memory.
pub const TIGHT_READ_COUNT_MAX: usize = 2;
/// Maximum number of answers queued for a device on TCP. One that does not read then holds up its own requests.
pub const DEVICE_QUEUE_COUNT_MAX: usize = 8;
/// A device's calls share the TCP connection on which it waits, up to this many. Further ones open their own.
pub const SHARED_WAIT_REQUEST_COUNT: usize = 32;
/// The same for calls that fetch chunks. A large download needs QUIC, which copes with a long and lossy link.
pub const SHARED_WAIT_CHUNK_COUNT: usize = 9;
/// The largest body that does so. A lost packet on TCP holds up everything behind it.
pub const SHARED_WAIT_BODY_SIZE_MAX: usize = 16 * KIB;

/// A node whose shortest round trip is no longer than this is on the local network, where a lost packet costs TCP little.
pub const LOCAL_ROUND_TRIP_MAX: Duration = Duration::from_millis(1);
/// Chunks go to such a node by TCP once QUIC has carried this many bytes, so that a small transfer needs no handshake.
pub const BULK_SIZE_MIN: u64 = 4 * MIB as u64;
/// How long that connection may take to open.
pub const BULK_OPEN_TIMEOUT: Duration = Duration::from_secs(5);

/// Fewer devices than this are served at once: any node gets through their work before it times out.
pub const CROWD_COUNT_MIN: usize = 64;
/// Turns that a pacer gives at once after a pause.
pub const PACER_BURST_COUNT: f64 = 32.0;
/// Turns a second with which it begins. Two slow cores manage that.
pub const PACER_RATE_START: f64 = 50.0;
/// Turns a second on a node that is overloaded by something else.
pub const PACER_RATE_MIN: f64 = 10.0;
/// How often a pacer with a line measures the node's lag.
pub const PACER_TICK: Duration = Duration::from_millis(20);
/// A node on which a due task waits longer than this is overloaded.
pub const PACER_LAG_MAX: Duration = Duration::from_millis(10);
/// A node that has not lagged for this long is far below what it can serve.
pub const PACER_CALM_TIME: Duration = Duration::from_millis(500);
/// The rate then doubles in this time.
pub const PACER_CALM_DOUBLING_TIME: Duration = Duration::from_millis(250);
/// Before that it doubles in this time without overload. The work of a turn arrives a few round trips later.
pub const PACER_DOUBLING_TIME: Duration = Duration::from_secs(1);
/// The rate halves in this time under overload.
pub const PACER_HALVING_TIME: Duration = Duration::from_millis(250);

/// Requests for metadata. The target is above a commit between regions, and far below a client's patience.
pub(crate) const METADATA_PACE: Pace =
    Pace { target: Duration::from_millis(300), running_count_max: 1024, waiting_count_max: 1536 };
/// Requests for content. The target is above a write to hard disks in two regions.
pub(crate) const CONTENT_PACE: Pace =
    Pace { target: Duration::from_secs(2), running_count_max: 512, waiting_count_max: 768 };
/// Requests of each kind that run at once by default, however slowly they finish.
pub const RUNNING_COUNT_MIN: usize = 32;
/// Number of those who had nothing waiting that may go ahead of a round.
pub const FAST_PARTY_COUNT_MAX: usize = 4;
/// No request counts as quicker than this.
pub const REQUEST_TIME_MIN: Duration = Duration::from_micros(100);
/// A namespace for which this many people are waiting has one share for them all.
pub const CROWDED_PEOPLE_COUNT_MIN: usize = 8;
/// Retry delay for a request whose turn did not come.
pub const OVERLOAD_RETRY_MS: u32 = 700;
/// An overloaded node holds a refusal back for up to this long, which slows down a client that ignores delays.
pub const REFUSAL_HOLD_MAX: Duration = Duration::from_millis(1200);
/// A connection counts as refused until the node has had no line for this long: two of its client's attempts.
pub const REFUSED_TIME: Duration = Duration::from_secs(3);
/// Streams of a refused connection, beside its long waits. Over QUIC, its other requests wait in the client.
pub const REFUSED_STREAM_COUNT: usize = 32;
/// How often the limit of such a connection is reconsidered.
pub const THROTTLE_PERIOD: Duration = Duration::from_millis(250);
/// One that uses this many of them has more requests waiting. QUIC returns free streams in batches.
pub const BACKLOG_STREAM_COUNT: usize = REFUSED_STREAM_COUNT * 3 / 4;
/// Its backlog has ended when it has used fewer for this long.
pub const BACKLOG_GAP_MAX: Duration = Duration::from_secs(1);
/// A connection is paused when its backlog has lasted this long.
pub const BACKLOG_TIME: Duration = Duration::from_secs(2);
/// The length of that pause.
pub const BACKLOG_PAUSE: Duration = Duration::from_secs(4);
/// Maximum number of refusals that are held back. Each takes about a kilobyte.
pub const HELD_REFUSAL_COUNT_MAX: usize = 16 * 1024;
/// How long a new connection waits for its handshake before it is dropped. Its client gives up soon afterwards.
pub const HANDSHAKE_LINE_TIME_MAX: Duration = Duration::from_secs(2);
/// Maximum number of connections that wait for it. They leave the rest of the reserve to nodes.
pub const HANDSHAKE_LINE_COUNT_MAX: usize = CONNECTION_RESERVE_COUNT / 2;
/// A refusal is recent for one or two such periods.
pub const SLOWED_PERIOD: Duration = Duration::from_secs(5);
/// Maximum number of parties whose refusals are counted separately in a period.
pub const SLOWED_PARTY_COUNT_MAX: usize = 1024;
/// Number of them that are named for each reason.
pub const SLOWED_NAME_COUNT: usize = 3;

/// A place becomes free before a waiting request gives up.
const _: () = assert!(4 * ms(METADATA_PACE.target) < ms(LEADER_ATTEMPT_TIMEOUT));
/// The queues refuse fairly before their lane refuses everybody.
const _: () = assert!(
    METADATA_PACE.running_count_max
        + METADATA_PACE.waiting_count_max
        + CONTENT_PACE.running_count_max
        + CONTENT_PACE.waiting_count_max
        < NODE_REQUEST_COUNT_MAX
);
/// A pause outlasts the held refusals, the client's next look at its connection, and then its attempts.
const _: () = assert!(ms(REFUSAL_HOLD_MAX) + HEARTBEAT_MS + ms(LEADER_ATTEMPT_TIMEOUT) < ms(BACKLOG_PAUSE));
const _: () = assert!(ms(HANDSHAKE_LINE_TIME_MAX) < ROAMING_CONNECT_MS_MAX);

/// How long an LDAP server may be silent while an answer is due.
pub const LDAP_ANSWER_TIMEOUT: Duration = Duration::from_secs(30);
/// Entries per page of an LDAP search. OpenLDAP allows 500 by default, and Active Directory 1,000.
pub const LDAP_PAGE_ENTRY_COUNT: i32 = 500;
/// The values of one LDAP search, which are held in memory: some million memberships.
pub const LDAP_SEARCH_SIZE_MAX: usize = 512 << 20;
