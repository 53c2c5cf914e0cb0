//! Limits that only this crate uses, each with its reason (I-BOUND). Shared limits are in `types::limits`.

use std::time::Duration;

use types::limits::{
    DAY_MS, GIB, KIB, LEADER_ATTEMPT_TIMEOUT, MIB, NODE_HEARTBEAT_PERIOD, NODE_REQUEST_COUNT_MAX,
    REVOCATION_LEASE, REVOCATION_LEASE_MARGIN,
};

/// How often the root leader deletes expired tokens and certificates.
pub const EXPIRED_CHECK_PERIOD: Duration = Duration::from_secs(600);
/// How often the leader of the root partition looks for silent nodes.
pub const NODE_WATCH_PERIOD: Duration = Duration::from_millis(200);
/// How often leaders compare their voters with the map's.
pub const VOTERS_CHECK_PERIOD: Duration = Duration::from_millis(500);
/// Maximum number of concurrent membership changes across all partitions; each may need a full snapshot.
pub const MEMBERSHIP_CHANGE_COUNT_MAX: usize = 2;
/// The same limit with regions, where a change spends most of its time waiting for round trips. Each node
/// limits its own snapshot transfers.
pub const REGIONAL_CHANGE_COUNT_MAX: usize = 8;
/// Round trips of extra silence before a node counts as down: it may have to reconnect and try every root voter.
pub const SILENCE_ROUND_TRIP_COUNT: u64 = 10;
/// How often a meta node measures round trips and reports its writers.
pub const TRAFFIC_PERIOD: Duration = Duration::from_millis(500);
/// Timeout for measuring one round trip.
pub const ROUND_TRIP_TIMEOUT: Duration = Duration::from_secs(1);
/// A round-trip time is the minimum of this many recent samples, since load and connection set-up only ever add to it.
pub const ROUND_TRIP_SAMPLE_COUNT: usize = 16;
/// Samples needed for the first value between two regions.
pub const ROUND_TRIP_SAMPLE_COUNT_MIN: usize = 3;
/// A published round-trip time changes only by more than this and more than a quarter, since voters may move with it.
pub const ROUND_TRIP_CHANGE_MS_MIN: u32 = 10;
/// A region's share of a partition's writes, in percent, that attracts its home.
pub const HOME_SHARE_MIN: u64 = 70;
/// Fewer writes in a period say nothing about where the writers are.
pub const HOME_WRITE_COUNT_MIN: u64 = 20;
/// Polling interval during a leadership transfer.
pub const HAND_OVER_POLL_PERIOD: Duration = Duration::from_millis(10);
/// Polls before a transfer tries the next voter. A triggered election takes a few round trips and writes.
pub const HAND_OVER_POLL_COUNT: usize = 20;
/// Timeout for a new cluster's first election.
pub const BOOTSTRAP_TIMEOUT: Duration = Duration::from_secs(20);
/// Scans per day for expired objects and versions.
pub const EXPIRY_SCAN_COUNT: u32 = 24;
/// Objects expired per batch. Concurrent commits wait for the batch.
pub const EXPIRY_BATCH_COUNT: usize = 128;
/// Pause between expiry batches, to let other commands through.
pub const EXPIRY_PAUSE: Duration = Duration::from_millis(20);

/// Maximum number of concurrent backups. Each keeps deleted rows on the metadata disks.
pub const CONCURRENT_BACKUP_COUNT_MAX: usize = 4;
/// A backup waits until the layout has been unchanged for this long, since changes come in bursts.
pub const BACKUP_SETTLE_TIME: Duration = Duration::from_secs(5);
/// How long a layout that keeps changing can delay a backup.
pub const BACKUP_DELAY_MAX: Duration = Duration::from_secs(300);
/// Minimum and maximum backoff after a failed backup. Each attempt pauses writers briefly.
pub const BACKUP_RETRY_RANGE: std::ops::RangeInclusive<Duration> =
    Duration::from_secs(2)..=Duration::from_secs(30);
/// How often the root leader checks that its newest backup is still there.
pub const BACKUP_CHECK_PERIOD: Duration = Duration::from_secs(3600);

/// Bytes by which once-referenced garbage may exceed the recorded deletions before an operator must confirm.
pub const GC_EXCESS_SIZE_MAX: u64 = GIB;
/// Maximum number of chunks marked per request.
pub const GC_MARK_COUNT_MAX: usize = 1024;
/// Maximum number of manifest nodes remembered as visited. Versions of a large file share most of their
/// nodes.
pub const GC_NODE_COUNT_MAX: usize = 1 << 20;
/// References that a tree gathers before it marks them, so that a round trip to the farthest index costs little.
pub const GC_GATHERED_COUNT: usize = 64 * 1024;
/// Requests with marks that a tree has open at one index.
pub const GC_MARKS_IN_FLIGHT: usize = 16;
/// One in this many index partitions may sit out a cycle.
pub const GC_ABSENT_DIVISOR: usize = 8;
/// How often the root leader asks after the marks; well below `GC_IDLE_MAX`.
pub const GC_KEEPALIVE_PERIOD: Duration = Duration::from_secs(60);
/// Concurrent manifest node reads.
pub const GC_NODES_IN_FLIGHT: usize = 16;
/// How long a frozen slot waits for its target before the move is aborted. Less than a reader's
/// `LEADER_WAIT_TIMEOUT`.
pub const SLOT_FREEZE_TIMEOUT: Duration = Duration::from_secs(3);
/// The window over which commit rates are measured, and the least time between two moves of the balancer.
pub const SLOT_LOAD_WINDOW: Duration = Duration::from_secs(10);
/// Consecutive windows for which a load must last before the balancer reacts.
pub const BALANCE_SAMPLE_COUNT: usize = 3;
/// The pause between the moves of a split, in which listings of all partitions can finish.
pub const SPLIT_PAUSE: Duration = Duration::from_secs(1);
/// Partitions double by themselves from this many meta nodes in a region, until each node can lead one of each kind.
/// The default partitions keep fewer nodes busy.
pub const GROWTH_NODE_COUNT_MIN: usize = 8;
/// How often growth samples the load.
pub const GROWTH_SAMPLE_PERIOD: Duration = Duration::from_secs(60);
/// Samples in a row that must find the partitions busy. They never merge, so a short import must not split them.
pub const GROWTH_SAMPLE_COUNT: usize = 5;
/// Load adds partitions of each kind up to this many per meta node. With three voters each, a node then applies 24 logs.
pub const GROWTH_PARTITIONS_PER_NODE_MAX: usize = 4;
/// Partitions of a kind double when they average more bytes than this, which a new voter can copy within an hour or so.
pub const PARTITION_SIZE_MAX: u64 = 200_000_000_000;
/// Placement groups double by themselves from this many disks in a region. Smaller clusters keep what they were given.
pub const GROWTH_DISK_COUNT_MIN: usize = 64;
/// They double while a disk has fewer slots than this on average. One slot is then under 2% of a disk's share.
pub const SLOTS_PER_DISK_MIN: usize = 64;
/// The balancer considers this many of the busiest slots, which bounds its computation.
pub const BALANCE_SLOT_COUNT: usize = 128;
/// When no move helps, the balancer looks for a second one after this many. Each costs as much as its first search.
pub const BALANCE_DETOUR_COUNT: usize = 16;
/// After a move, the new nodes must have less work than the old ones had, by this share of the busiest one's.
pub const BALANCE_MARGIN_PERCENT: i64 = 10;
/// A slot with a smaller share of a node's work is not worth a range in the map.
pub const BALANCE_SLOT_PERCENT_MIN: i64 = 2;
/// Interval between cycles while a disk is nearly full.
pub const GC_FULL_PERIOD: Duration = Duration::from_secs(3600);
/// How long a partition works before reporting progress.
pub const GC_STEP_TIME: Duration = Duration::from_secs(1);
/// Timeout for one step.
pub const GC_STEP_TIMEOUT: Duration = Duration::from_secs(30);
/// A partition discards its progress after this long without a step request.
pub const GC_IDLE_MAX: Duration = Duration::from_secs(300);
/// Delay before retrying a failed cycle.
pub const GC_RETRY_PERIOD: Duration = Duration::from_secs(30);

/// How often a metaserver checks for missing or full Bloom filters.
pub const FILTER_CHECK_PERIOD: Duration = Duration::from_secs(1);
/// Maximum number of concurrent metadata reads: more than a disk serves at a time.
pub const READ_THREAD_COUNT_MAX: usize = 16;
/// Reads that compute at once on each core. The second fills the gaps between two.
pub const READ_COUNT_PER_CORE: usize = 2;
/// A read that takes longer than this is presumed to be waiting for the disk, and lets another begin.
pub const READ_COMPUTE_TIME: Duration = Duration::from_millis(25);
/// Maximum number of queued reads; matches the node's admission limit.
pub const READ_QUEUE_COUNT_MAX: usize = NODE_REQUEST_COUNT_MAX;
/// Maximum number of journal long polls per node, a few kilobytes each: enough for every device of a large
/// installation.
pub const POLL_COUNT_MAX: usize = 100_000;
/// Maximum number of attempts at a map change that loses a race. Each race requires two leaders.
pub const MAP_CHANGE_TRY_COUNT_MAX: usize = 5;
/// Reports of filled slots are merged into map changes of up to this many, well within the size of a command.
pub const MERGED_SLOT_COUNT_MAX: usize = 16_384;
/// A read on a replica that lags waits this long for it to catch up, then sends the reader to another.
pub const READ_CATCH_UP_MS_MAX: u64 = 50;
/// Maximum length of a webhook URL.
pub const HOOK_URL_SIZE_MAX: usize = 1_000;
/// How often a leader checks for webhooks with undelivered changes.
pub const HOOK_PERIOD: Duration = Duration::from_millis(500);
/// Minimum and maximum backoff for an unresponsive webhook.
pub const HOOK_RETRY_RANGE: std::ops::RangeInclusive<Duration> =
    Duration::from_secs(5)..=Duration::from_secs(3600);
/// Number of recently changed namespaces that each replica keeps for its change feed.
pub const FEED_COUNT_MAX: usize = 20_000;
/// A feed page ends once it has at least this many namespaces.
pub const FEED_PAGE_COUNT_MAX: usize = 1_000;
/// How often a node that serves a waiting feed makes sure that it still leads.
pub const FEED_LEADER_CHECK_PERIOD: Duration = Duration::from_secs(2);
/// Maximum number of users whose groups are looked up in one request.
pub const GROUP_LOOKUP_COUNT_MAX: usize = 256;
/// How long the root leader shows a node's report of whom it is slowing down.
pub const SLOWDOWN_MEMORY_TIME: Duration = Duration::from_millis(3 * types::limits::SLOWDOWN_REPORT_MS);

/// Password length limits. Shorter passwords are guessable; longer ones only waste server time.
pub const PASSWORD_SIZE_MIN: usize = 8;
/// See [`PASSWORD_SIZE_MIN`].
pub const PASSWORD_SIZE_MAX: usize = 1024;
/// How long a permit to import is valid. A running import asks for the next, which is audited too.
pub const IMPORT_PERMIT_MS: u64 = 3_600_000;
/// An imported version may be dated this far ahead, since the source has another clock.
pub const IMPORT_CLOCK_MARGIN_MS: u64 = 24 * 3_600_000;
/// The highest cost of an imported bcrypt hash, which takes about a second to check. Libraries choose 10 to 12.
pub const BCRYPT_COST_MAX: u32 = 14;
/// The most memory of an imported Argon2 hash, in KiB. Libraries choose up to 100 MiB.
pub const ARGON_KIB_MAX: u32 = 128 * 1024;
/// The most passes of such a hash. Libraries choose up to four.
pub const ARGON_PASS_COUNT_MAX: u32 = 10;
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
/// Maximum number of addresses that the rate limiter tracks.
pub const TRACKED_ADDRESS_COUNT_MAX: usize = 10_000;
/// Number of recovery codes for a lost authenticator.
pub const RECOVERY_CODE_COUNT: usize = 10;
/// Maximum duration of an administrator's break-glass read access.
pub const BREAK_GLASS_MS_MAX: u64 = DAY_MS;
/// How long a deleted account can be restored.
pub const ACCOUNT_GRACE_MS: u64 = 30 * DAY_MS;
/// How often a node looks for partitions that it has begun to lead, to migrate them.
pub const MIGRATION_CHECK_PERIOD: Duration = Duration::from_millis(500);
/// Maximum number of links in one answer: at 2 kB each, they fit a message.
pub const FOUND_LINK_COUNT_MAX: usize = 3_000;
/// Maximum number of quota lease extensions per request; other slots may reclaim the quota in between.
pub const QUOTA_LEASE_TRY_COUNT_MAX: usize = 4;
/// How long the leader assumes that a node still holds its lease.
pub const REVOCATION_LEASE_HELD: Duration = REVOCATION_LEASE.saturating_add(REVOCATION_LEASE_MARGIN);

/// How long a provider's discovery document is cached.
pub const PROVIDER_CACHE_TIME: Duration = Duration::from_secs(3600);
/// Minimum interval between refreshes caused by an unknown signing key, which any caller can trigger.
pub const PROVIDER_REFRESH_PAUSE: Duration = Duration::from_secs(10);
/// Maximum length of a string exchanged with a provider. Some authorization codes take 2 KiB.
pub const PROVIDER_TEXT_SIZE_MAX: usize = 4 * KIB;
/// Maximum number of groups read from a provider; the rest are ignored.
pub const PROVIDER_GROUP_COUNT_MAX: usize = 1_000;
/// Maximum length of a refresh token, which is stored with its account. Those of Entra ID take about 2 KiB.
pub const REFRESH_TOKEN_SIZE_MAX: usize = 16 * KIB;
/// How often within `sign_in.period` a leader looks for accounts that are due, which bounds how late each is asked about.
pub const RECHECK_ROUND_COUNT: u32 = 4;
/// How long a sign-in counts if the provider cannot be asked about its user. Each such person must sign in that often.
pub const UNCONFIRMED_MS_MAX: u64 = 30 * DAY_MS;
/// How long an account stays open for linking to a provider identity.
pub const LINK_OPEN_MS: u64 = 7 * DAY_MS;

/// Maximum length of a subscription URL. Real endpoints have a few hundred bytes.
pub const PUSH_URL_SIZE_MAX: usize = 2_000;
/// Accounts per subscriber lookup, which bounds the size of the response.
pub const PUSH_LOOKUP_COUNT_MAX: usize = 200;
/// How often a partition leader checks for events to announce.
pub const PUSH_PERIOD: Duration = Duration::from_secs(1);
/// A person gets no second email about the same thing within this time, such as for each file of one upload.
pub const MAIL_QUIET_TIME: Duration = Duration::from_secs(600);
/// How many recent emails a node remembers for that.
pub const MAIL_MEMORY_COUNT_MAX: usize = 100_000;
/// Emails that a node hands to the mail server at once.
pub const MAIL_IN_FLIGHT_MAX: usize = 4;
/// Minimum and maximum pause before an email is offered again.
pub const MAIL_RETRY_RANGE: std::ops::RangeInclusive<Duration> =
    Duration::from_secs(2)..=Duration::from_secs(300);
/// How long an email waits for the mail server, as RFC 5321 suggests.
pub const MAIL_WAIT_MS_MAX: u64 = 5 * DAY_MS;
/// The largest email in an outbox: a digest, or a comment with its link.
pub const MAIL_SIZE_MAX: usize = 64 * KIB;
/// Announcements by email that a node has waiting. Further ones are only in the inbox.
pub const MAIL_WAITING_COUNT_MAX: usize = 10_000;
/// How often digests are looked for, as a part of a day.
pub const DIGEST_CHECK_COUNT: u32 = 24;
/// Numbered names that are tried for a folder that is put in a home.
pub const PLACE_TRY_COUNT_MAX: u64 = 100;
/// Homes in which a node puts folders at once.
pub const PLACING_COUNT_MAX: usize = 16;
/// Folders in one question about lost access, at a few reads each.
pub const LOST_QUESTION_COUNT_MAX: usize = 1000;
/// How long a sign-in waits for that answer. Without one, the folders stay until a later sign-in.
pub const LOST_QUESTION_TIMEOUT: Duration = Duration::from_secs(1);
/// How long a home counts as tidy while its owner's rights are unchanged. An expiry or a purge announces nothing.
pub const TIDY_HOME_TIME: Duration = Duration::from_secs(600);
/// Homes that a node remembers as tidy, at some 100 bytes each. A forgotten one is checked again.
pub const TIDY_HOME_COUNT_MAX: usize = 50_000;
/// Links' creators whose rules are looked up at once.
pub const LINK_MAKER_IN_FLIGHT_MAX: usize = 32;
/// How long after a sign-in its device can set up a required second factor.
pub const ENROLMENT_MS_MAX: u64 = 3600 * 1000;
/// Size of what a directory may store with a person or a group.
pub const DIRECTORY_DETAILS_SIZE_MAX: usize = 16 * 1024;
/// Groups that one rule names.
pub const RULE_GROUP_COUNT_MAX: usize = 100;
/// Minimum time between two change notifications for the same folder.
pub const PUSH_QUIET_PERIOD: Duration = Duration::from_secs(300);
/// How far back to look in the journal of a folder that has been idle. Covers a leader election.
pub const PUSH_LOOKBACK_MS: u64 = 60_000;
/// Journal records to read, from the end, to find out who changed a folder.
pub const PUSH_RECORD_COUNT_MAX: u32 = 200;
/// Unannounced grants, and folders in their quiet period, that a node tracks. Further events are dropped.
pub const PUSH_BACKLOG_COUNT_MAX: usize = 100_000;
/// Events that a node delivers concurrently, including those waiting for a retry.
pub const PUSH_EVENT_COUNT_MAX: usize = 256;
/// The delay before each delivery attempt.
pub const PUSH_ATTEMPT_DELAYS: [Duration; 3] =
    [Duration::ZERO, Duration::from_secs(10), Duration::from_secs(60)];
/// How long a push service keeps a message for a browser that is offline.
pub const PUSH_TTL: Duration = Duration::from_secs(24 * 3600);
/// Lifetime of a VAPID token: half the maximum of RFC 8292, to tolerate clock skew in both directions.
pub const PUSH_TOKEN_LIFETIME: Duration = Duration::from_secs(12 * 3600);

/// Purged rows erased per batch.
pub const ERASE_ROW_COUNT: u32 = 512;

/// Retry delay for a shed read: the time a thread needs for a few reads.
pub const READ_RETRY_MS: u32 = 20;
/// Retry delay for a rejected journal long poll, comparable to a short poll.
pub const POLL_RETRY_MS: u32 = 5_000;
/// For how long a refused hello explains a node's silence. A node that runs tries again within seconds.
pub const OTHER_PROTOCOL_MS_MAX: u64 = 60_000;

/// The failure detector runs at least once per heartbeat.
const _: () = assert!(ms(NODE_WATCH_PERIOD) <= ms(NODE_HEARTBEAT_PERIOD));
// Otherwise a change could be announced again after its quiet period.
const _: () = assert!((PUSH_LOOKBACK_MS as u128) < PUSH_QUIET_PERIOD.as_millis());

const fn ms(time: Duration) -> u64 {
    time.as_millis() as u64
}

/// Number of chunks per batch that are copied between regions at once: 16 MiB in flight at the average chunk size.
pub const COPIES_IN_FLIGHT: usize = 64;
/// Maximum number of namespaces whose content a node copies at once.
pub const COPY_NAMESPACE_COUNT_MAX: usize = 32;
/// How often a leader looks for home-first content to copy.
pub const COPY_PERIOD: Duration = Duration::from_millis(100);
/// Pause after copying between regions has failed.
pub const COPY_RETRY_PAUSE: Duration = Duration::from_millis(500);
/// Maximum number of copy jobs that requests on one node can wait for.
pub const COPY_JOB_COUNT_MAX: usize = 4096;
/// How long a finished copy job stays available for its caller's retry, which tries the other voters first.
pub const COPY_RESULT_KEEP: Duration = Duration::from_secs(2);
/// How long a pin waits for other regions before it asks for an upload. Shorter than a client's attempt
/// timeout.
pub const REMOTE_PIN_TIMEOUT: Duration = Duration::from_secs(1);
/// Time for a map or policy to reach every leader and for commits authorized under its predecessor to be applied or time out.
pub const AUDIT_SETTLE_TIME: Duration = Duration::from_secs(15);
/// While chunks are missing, the pause between audits as a multiple of their duration, which bounds their load.
pub const AUDIT_PAUSE_FACTOR: u32 = 10;

/// How long a node keeps its share of indexing without renewing. A killed node's buckets move after this.
pub const WORKER_LEASE: Duration = Duration::from_secs(5);

/// The longest wait of a poll for news of documents, or for due ones.
pub const DOCUMENT_WAIT_TIME_MAX: Duration = Duration::from_secs(30);
/// A document that nobody has followed for this long is forgotten. Longer than a poll.
pub const BOARD_MEMORY_TIME: Duration = Duration::from_secs(60);
/// News of further documents wait for the next poll once a response has this size.
pub const NEWS_SIZE_MAX: u64 = 1024 * KIB as u64;
/// Maximum size of what one node shares about a document's visitors.
pub const PRESENCE_SIZE_MAX: usize = 256 * KIB;
/// Maximum number of due documents per response.
pub const DUE_PAGE_COUNT_MAX: usize = 256;
/// How soon a node finds the unsaved documents of a partition that it has begun to lead.
pub const DUE_CHECK_PERIOD: Duration = Duration::from_secs(2);
/// The shortest pause between two searches for due documents.
pub const DUE_CHECK_PAUSE: Duration = Duration::from_millis(50);

/// How often a leader compares its partitions' protection rules with the root's settings. A change is pushed at once.
pub const PROTECTION_CHECK_PERIOD: Duration = Duration::from_secs(30);
/// How long a meta node may take to reach a new archive.
pub const ARCHIVE_CHECK_TIMEOUT: Duration = Duration::from_secs(20);
/// Rewinds that a node plans at once, since a plan holds all its changes in memory.
pub const REWIND_PLAN_COUNT_MAX: usize = 2;
/// A device that harms no file for this long has ended its burst.
pub const BURST_GAP_MS: u64 = 30_000;
/// Bursts that a node follows. Each holds its samples, so this is at most about 200 MB.
pub const BURST_COUNT_MAX: usize = 10_000;
/// Files that a burst must harm before its content is looked at: more than anybody edits by hand without a pause.
pub const BURST_VICTIM_COUNT: u64 = 50;
/// Files that a burst must remove before it can be an alarm, however few are left.
pub const BURST_REMOVAL_COUNT: i64 = 1_000;
/// The latest writes of a burst that are looked at.
pub const BURST_SAMPLE_COUNT: usize = 32;
/// The most writes between two looks. A smaller attack that follows busy work may fall between them.
pub const BURST_SAMPLE_SPACING_MAX: usize = 128;
/// Bytes of a file that are looked at.
pub const SAMPLE_SIZE: usize = 512;
/// A person's previews and checks of one file are audited once in this time. Every read of its content is.
pub const AUDIT_LOOK_PERIOD: Duration = Duration::from_secs(600);
/// Looks that a node remembers. Beyond that it forgets them all, and audits them again.
pub const AUDIT_LOOK_COUNT_MAX: usize = 100_000;

/// Maximum number of devices that wait for approval at once.
pub const APPROVAL_COUNT_MAX: usize = 10_000;
/// The same for one address, behind which there may be a whole office.
pub const APPROVAL_PER_ADDRESS_COUNT_MAX: usize = 200;
/// A waiting device that has not asked for this long has given up.
pub const APPROVAL_SILENCE_MS_MAX: u64 = 30_000;
/// How long an app that need not keep asking waits, which is what Nextcloud's apps expect.
pub const APP_APPROVAL_MS_MAX: u64 = 20 * 60_000;

/// Maximum number of announced uploads that a node remembers. Each takes up to 100 KiB.
pub const ANNOUNCED_UPLOAD_COUNT_MAX: usize = 256;
/// Maximum number of those in one namespace. Every answer to a long poll lists them.
pub const NAMESPACE_UPLOAD_COUNT_MAX: usize = 8;

/// How long a change to the root waits for its entry to show in the audit log. Its client must not try again meanwhile.
pub const AUDIT_WAIT: Duration = Duration::from_millis(500);
/// How long the reply to an audited change is kept for a retry: far longer than a client tries by default.
pub const KEPT_REPLY_TIME: Duration = Duration::from_secs(600);
/// Maximum size of those replies together. The oldest go first.
pub const KEPT_REPLIES_SIZE_MAX: usize = 4 * MIB;
/// What each counts besides its message, so that a search among them stays short.
pub const KEPT_REPLY_OVERHEAD: usize = KIB;
/// Attempts to update the root's list of held people, while other partitions do so too.
pub const HOLD_RELAY_TRY_COUNT_MAX: u32 = 5;
/// Time for another partition to read all its namespaces, or all versions of a slot.
pub const SURVEY_TIMEOUT: Duration = Duration::from_secs(60);
/// One sender's uncommitted chunks may take this many quotas: replacing all files must work after a failed attempt.
pub const UNCOMMITTED_QUOTA_COUNT: u64 = 2;
/// They may take this much more, so that some uploads that fail on a small quota do not stop the next.
pub const UNCOMMITTED_ALLOWANCE: u64 = 64 * MIB as u64;
/// How long a chunk counts without a commit. The collector takes a few times as long by default.
pub const UNCOMMITTED_MS: u64 = DAY_MS;
/// How often older chunks are taken off the count.
pub const UNCOMMITTED_SWEEP_MS: u64 = 600_000;
/// The least that a chunk counts, for its rows and records.
pub const UNCOMMITTED_CHUNK_SIZE_MIN: u64 = 4096;
/// One sender's uncommitted chunks under one quota: terabytes of large files, and 400 MB of the leader's memory.
pub const UNCOMMITTED_CHUNK_COUNT_MAX: usize = 1 << 22;
/// A person's history may take this many quotas: replacing all files once must not stop their work.
pub const HISTORY_QUOTA_COUNT: u64 = 2;
/// The least bound on a person's history. Less fills no disk.
pub const HISTORY_BOUND_MIN: u64 = MIB as u64;
/// History is measured this often while its bound's worth of bytes is uploaded, which limits the overshoot.
pub const HISTORY_CHECK_COUNT: u64 = 8;
/// How long a write waits for that. Then it goes by the last result.
pub const HISTORY_WAIT: Duration = Duration::from_millis(700);
/// While a person's uploads wait, the pause between two measurements is this many times as long as one.
pub const HISTORY_REST_FACTOR: u32 = 3;
/// Measurements that a node runs at once, each on a thread.
pub const HISTORY_SCAN_COUNT_MAX: usize = 2;
/// People whose uploads a node counts. Beyond that, it forgets those who are below their bound.
pub const HISTORY_PERSON_COUNT_MAX: usize = 100_000;
/// A person's metadata may take this many quotas beyond the least bound. Small files are stored in it, and so are their
/// old versions.
pub const METADATA_QUOTA_COUNT: u64 = 2;
/// The bound on the metadata of somebody with no quota to speak of: about 60,000 ordinary entries.
pub const METADATA_BOUND_MIN: u64 = 32 * MIB as u64;
/// Restoring and deleting add rows too. They go on until a person's metadata takes its bound this many times.
pub const METADATA_MENDING_FACTOR: u64 = 2;
/// What one operation can add: an entry with the longest path, target and attributes, in its folder, its version and the
/// journal; or an object with all its fields.
pub const OP_METADATA_SIZE_MAX: u64 = 48 * KIB as u64;
/// What a folder's or a part's rows take, beyond their path or content.
pub const ROW_OVERHEAD_SIZE: u64 = 512;
/// When to repeat a write that has outrun the measurement of its owner's metadata.
pub const METADATA_RETRY_MS: u32 = 200;
/// From this many events on, the status says that an audit log may lose its oldest.
pub const AUDIT_NOTE_COUNT_MIN: u64 = proto::audit_chain::AUDIT_YOUNG_COUNT_MAX / 2;
/// How long the status names somebody after their metadata has stopped a write.
pub const METADATA_NOTE_MS: u64 = 3600 * 1000;
/// People whom a node names for that. Each heartbeat carries them.
pub const METADATA_NOTE_COUNT_MAX: usize = 10;

/// The largest ordinary batch fits every bound.
const _: () = assert!(types::limits::BATCH_OP_COUNT_MAX as u64 * OP_METADATA_SIZE_MAX < METADATA_BOUND_MIN);
const _: () = assert!(AUDIT_WAIT.as_millis() * 2 < LEADER_ATTEMPT_TIMEOUT.as_millis());
const _: () = assert!(HISTORY_WAIT.as_millis() * 2 < LEADER_ATTEMPT_TIMEOUT.as_millis());
/// How long a node may take to read its next unlock key, which it may have to derive from a passphrase.
pub const UNLOCK_CHECK_TIMEOUT: Duration = Duration::from_secs(10);

/// Number of namespaces for which a node remembers when it checked the locks.
pub const LOCK_CHECK_COUNT_MAX: usize = 10_000;
/// Access also expires without a revocation, so locks are checked again after this time.
pub const LOCK_CHECK_PERIOD: Duration = Duration::from_secs(30);
/// How soon a check that failed is repeated. Writes wait for each attempt.
pub const LOCK_CHECK_RETRY_PAUSE: Duration = Duration::from_secs(5);
/// How long a request waits for that check, or for typing to reach its files.
pub const SETTLE_TIME_MAX: Duration = Duration::from_secs(1);

/// Maximum number of moves between owners through which an item's id is followed. Each takes a request.
pub const FORWARD_HOP_COUNT_MAX: u32 = 32;
/// Maximum number of copies that are found of one shared folder. Each takes a request.
pub const TRACED_COPY_COUNT_MAX: usize = 1000;

/// Maximum number of members' mounts, or of shares, that a request follows to another owner at once.
pub const FOLLOW_COUNT_MAX: usize = 32;
/// An unfinished upload gives way to other files after this long without data. A part takes a few seconds.
pub const UPLOAD_IDLE_MS_MAX: u64 = 60_000;

/// The accounts whose quotas one node can move between slots at once.
pub const LEASE_TRANSFER_COUNT_MAX: usize = 32;

/// How long such a transfer waits for its turn. It is half of an attempt, or the queue would fill with abandoned ones.
pub const LEASE_TRANSFER_WAIT_MAX: Duration = Duration::from_millis(750);

/// How long the link in a welcome can set a password.
pub const WELCOME_LETTER_TIME: Duration = Duration::from_secs(30 * 24 * 3600);
