//! Limits that only this crate uses, each with its reason (I-BOUND). Shared limits are in `types::limits`.

use std::time::Duration;

use types::limits::{GATEWAY_STOP_TIMEOUT, KIB, NODE_CERTIFICATE_VALIDITY, PG_COUNT_MAX, STOP_TIMEOUT};

/// Default number of placement groups in a new cluster.
pub const PG_COUNT_DEFAULT: u16 = 4096;
/// How long a new node tries to reach the leader of the root partition.
pub const JOIN_TIMEOUT: Duration = Duration::from_secs(30);
/// Timeout for one join attempt at one address.
pub const JOIN_ATTEMPT_TIMEOUT: Duration = Duration::from_secs(5);
/// Delay between rounds of join attempts.
pub const JOIN_PAUSE: Duration = Duration::from_millis(200);
/// Delay between attempts to register new disks.
pub const DISK_REGISTER_PAUSE: Duration = Duration::from_millis(500);
/// How often a node probes its disk directories for presence and identity.
pub const DISK_PROBE_PERIOD: Duration = Duration::from_secs(2);
/// How often a node compares its memory with its budget. A job allocates some tens of megabytes in that time.
pub const MEMORY_WATCH_PERIOD: Duration = Duration::from_millis(250);
/// How long a node waits for one disk probe.
pub const DISK_PROBE_TIMEOUT: Duration = Duration::from_millis(1_000);
/// A disk counts as failed once a probe has hung this long. Some recover after a minute, but that is too long
/// to wait.
pub const DISK_SILENCE_MAX: Duration = Duration::from_secs(10);
/// How long a starting node waits for its disks before serving with those that are open.
pub const DISK_OPEN_WAIT: Duration = Duration::from_secs(5);
/// Initial backoff after a disk fails to open. Doubles with every failure.
pub const DISK_OPEN_PAUSE_MIN: Duration = Duration::from_secs(1);
/// The longest pause: each attempt may read much of the disk.
pub const DISK_OPEN_PAUSE_MAX: Duration = Duration::from_secs(60);
/// Polling interval while an added disk opens.
pub const DISK_ADOPT_POLL_PERIOD: Duration = Duration::from_millis(50);
/// Allowed range for `meta_down_out`. The minimum ensures that the voter has really been down for a moment.
pub const META_DOWN_OUT_RANGE: std::ops::RangeInclusive<u32> = 5..=86_400;
/// Allowed length of a lifecycle-rule "day", in seconds. Short days are for testing rules.
pub const EXPIRY_DAY_RANGE: std::ops::RangeInclusive<u32> = 1..=86_400;
/// Timeout for one request to a development cluster; retried during startup.
pub const DEV_REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a starting development cluster may make no progress. Eight nodes on two busy cores need a tenth of this.
pub const DEV_START_TIMEOUT: Duration = Duration::from_secs(120);
/// Polling interval while a development cluster starts.
pub const DEV_START_PERIOD: Duration = Duration::from_millis(200);
/// How long a command that kills nodes waits until the cluster has noticed.
pub const DEV_NOTICE_TIMEOUT: Duration = Duration::from_secs(6);
/// How long a development cluster node may take to stop on its own.
pub const DEV_STOP_TIMEOUT: Duration = Duration::from_secs(15);
/// How long a development cluster's join token is valid: all nodes join within seconds.
pub const DEV_TOKEN_VALIDITY: Duration = Duration::from_secs(600);

/// Default number of backups that garbage collection keeps. More than one, in case the newest captured bad
/// state.
pub const BACKUP_KEPT_COUNT_DEFAULT: u32 = 3;
/// Allowed range for the number of backups kept.
pub const BACKUP_KEPT_COUNT_RANGE: std::ops::RangeInclusive<u32> = 1..=1000;
/// Longest interval between automatic backups, however rarely garbage is collected: what a restore can cost.
pub const BACKUP_PERIOD_MAX: Duration = Duration::from_secs(24 * 3600);
/// Maximum number of symlinks followed in the path of a disk, as in Linux.
pub const SYMLINK_COUNT_MAX: usize = 40;

/// How long a restored node checks for competing restores before serving. It keeps checking afterwards.
pub const RIVAL_CHECK_TIME: Duration = Duration::from_secs(1);

/// Allowed range for the garbage collection interval, in seconds.
pub const GC_PERIOD_RANGE: std::ops::RangeInclusive<u32> = 1..=31_536_000;
/// Default budget for background downloads, in megabits per second: most of a 10 Gbit/s link.
pub const DOWNLOAD_MBPS_DEFAULT: u32 = 8_000;
/// Default grace period before unreferenced chunks are deleted. Covers the time a ticket stays renewable.
pub const GC_GRACE_DEFAULT: Duration = Duration::from_secs(24 * 3600);
/// Allowed range for the grace period, in seconds.
pub const GC_GRACE_RANGE: std::ops::RangeInclusive<u32> = 0..=31_536_000;

/// Memory cost, in KiB, of deriving a key from a new passphrase. With the pass count, each derivation or
/// guess takes about 0.2 s.
pub const PASSPHRASE_MEMORY_KIB: u32 = 64 * KIB as u32;
/// See [`PASSPHRASE_MEMORY_KIB`].
pub const PASSPHRASE_PASS_COUNT: u32 = 3;
/// Highest memory cost that a starting node accepts.
pub const PASSPHRASE_MEMORY_KIB_MAX: u32 = 1024 * KIB as u32;
/// See [`PASSPHRASE_MEMORY_KIB_MAX`].
pub const PASSPHRASE_PASS_COUNT_MAX: u32 = 64;
/// Minimum passphrase length. Shorter ones are guessable at any derivation cost.
pub const PASSPHRASE_SIZE_MIN: usize = 12;
/// How often a node records its metadata store's log position.
pub const STORE_MARK_PERIOD: Duration = Duration::from_secs(1);
/// Delay before reopening a failed metadata store.
pub const STORE_REOPEN_PAUSE: Duration = Duration::from_millis(500);
/// How often a node persists the current time.
pub const TIME_NOTE_PERIOD: Duration = Duration::from_secs(60);

/// Allowed range for the access log flush interval, in seconds.
pub const ACCESS_LOG_PERIOD_RANGE: std::ops::RangeInclusive<u32> = 1..=3600;
/// Default flush interval of access logs.
pub const ACCESS_LOG_PERIOD_DEFAULT: Duration = Duration::from_secs(60);
/// How often a node checks its HTTPS certificate files for changes.
pub const WEB_CERTIFICATE_CHECK_PERIOD: Duration = Duration::from_secs(60);

/// With regions, the timeout for one heartbeat or revocation poll.
pub const DISTANT_ATTEMPT_TIMEOUT: Duration = Duration::from_secs(1);
/// With regions, how long a heartbeat or revocation poll looks for the root leader: enough to try five
/// distant voters, two of them silent.
pub const DISTANT_LEADER_TIMEOUT: Duration = Duration::from_secs(3);
/// Delay before retrying a failed revocation poll.
pub const REVOCATION_RETRY: Duration = Duration::from_millis(50);

/// A node renews its certificate after this many thirds of its lifetime.
pub const CERTIFICATE_RENEW_THIRDS: u64 = 2;
/// Renewal jitter, as 1/N of the lifetime, so that nodes that joined together do not renew together.
pub const CERTIFICATE_JITTER_PART: u64 = 20;
/// Maximum interval between renewal checks, since clocks get adjusted and machines sleep.
pub const CERTIFICATE_CHECK_PERIOD: Duration = Duration::from_secs(3600);
/// Maximum backoff between renewal attempts.
pub const CERTIFICATE_RETRY_PAUSE_MAX: Duration = Duration::from_secs(600);
/// Minimum backoff between renewal attempts.
pub const CERTIFICATE_RETRY_PAUSE_MIN: Duration = Duration::from_secs(1);

const _: () = assert!(PG_COUNT_DEFAULT.is_power_of_two() && PG_COUNT_MAX.is_power_of_two());
const _: () = assert!(ms(DEV_STOP_TIMEOUT) > ms(GATEWAY_STOP_TIMEOUT) + ms(STOP_TIMEOUT));
/// The renewal window leaves time for thousands of attempts.
const _: () = assert!(CERTIFICATE_RENEW_THIRDS < 3 && CERTIFICATE_JITTER_PART > 3);
const _: () = assert!(ms(NODE_CERTIFICATE_VALIDITY) > 100 * ms(CERTIFICATE_CHECK_PERIOD));
const _: () = assert!(ms(JOIN_ATTEMPT_TIMEOUT) < ms(JOIN_TIMEOUT));
/// A responsive disk never counts as failed, and a request to add a disk gets its response in time.
const _: () = assert!(ms(DISK_SILENCE_MAX) > ms(DISK_PROBE_PERIOD) + ms(DISK_PROBE_TIMEOUT));

const fn ms(time: Duration) -> u64 {
    time.as_millis() as u64
}

/// Maximum number of regions in a development cluster; each runs several processes.
pub const DEV_REGION_COUNT_MAX: usize = 5;
/// Maximum number of packets in flight on one link between development regions: 24 MB, more than a gigabit at 150 ms.
/// Further ones are dropped.
pub const DEV_LINK_PACKET_COUNT_MAX: usize = 16_384;

/// GC cycles for which a small chunk stays copies: a week, in which most of its owner's devices have fetched it.
pub const STRIPE_AFTER_DEFAULT: u32 = 7;

/// Number of clients that a node takes on each transport, however little memory it has.
pub const CLIENT_COUNT_MIN: usize = 7168;
/// Clients on TCP leave a node one in this many of its file descriptors.
pub const DESCRIPTOR_RESERVE_DIVISOR: usize = 5;
/// Clients' requests of each kind that run at once on a core, however slowly they finish. With more, requests that take
/// over 50 ms of a core would begin faster than they end.
pub const RUNNING_COUNT_PER_CORE: usize = 8;
/// Names of archived chunks that a node holds for each MiB of its memory, while it prunes or drills: an eighth of it.
pub const ARCHIVED_NAME_COUNT_PER_MIB: u64 = 4096;

/// How often the identity provider is asked about each person. Some end a refresh token after 90 minutes without use.
pub const SIGN_IN_PERIOD_DEFAULT: Duration = Duration::from_secs(3600);
/// The seconds that key `sign_in.period` accepts.
pub const SIGN_IN_PERIOD_RANGE: std::ops::RangeInclusive<u32> = 1..=86_400;
/// How often an LDAP directory is read, and so how long a leaver may keep access.
pub const LDAP_PERIOD_DEFAULT: Duration = Duration::from_secs(300);
/// The seconds that key `ldap.period` accepts.
pub const LDAP_PERIOD_RANGE: std::ops::RangeInclusive<u32> = 1..=86_400;
/// One read of a directory. It ends a server's endless pages.
pub const LDAP_READ_TIMEOUT: Duration = Duration::from_secs(600);
/// Checking a password there, while somebody waits.
pub const LDAP_SIGN_IN_TIMEOUT: Duration = Duration::from_secs(5);
/// Problems that the status of a directory lists. All of them might not fit into a reply.
pub const LDAP_PROBLEM_COUNT_MAX: usize = 100;

/// From 1601, where Active Directory starts to count its tenths of microseconds, to 1970.
pub const WINDOWS_EPOCH_MS: u64 = 11_644_473_600_000;
/// Host names of an ACME certificate. More than a cluster needs, and fewer than authorities take.
pub const ACME_NAME_COUNT_MAX: usize = 20;
/// How often a node looks at an order in progress.
pub const ACME_CHECK_PERIOD_MIN: Duration = Duration::from_secs(1);
/// How often it looks at a certificate that is not due, which a restore may have replaced.
pub const ACME_CHECK_PERIOD_MAX: Duration = Duration::from_secs(3600);
/// How long a node without a copy of the certificate asks for one before it opens its ports. An order waits as
/// long after a start, since the authority may turn to another node that is starting too.
pub const ACME_START_TIMEOUT: Duration = Duration::from_secs(5);
/// The time between two lookups of challenges, which anybody can cause.
pub const ACME_CHALLENGE_PAUSE: Duration = Duration::from_millis(200);
/// How long an order stays with a node that gives no sign of life. It covers the few requests between two.
pub const ACME_TURN_MS: u64 = 60_000;
/// How often a node asks for the authority's verdict, and then for the certificate.
pub const ACME_POLL_COUNT_MAX: u32 = 180;
/// The pause after a failed order, which doubles. Let's Encrypt blocks a name after 1,152 failures in a row, which
/// takes over nine months with the longest.
pub const ACME_BACKOFF_MS: std::ops::RangeInclusive<u64> = 60_000..=6 * 3_600_000;
/// The longest pause that an authority can ask for.
pub const ACME_RETRY_AFTER_MAX_MS: u64 = 86_400_000;
/// Characters that are kept of its reason.
pub const ACME_PROBLEM_LENGTH_MAX: usize = 1000;
