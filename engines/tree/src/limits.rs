//! Limits that only this crate uses, each with its reason (I-BOUND). Shared limits are in `types::limits`.

use std::time::Duration;

use types::limits::{AUTOSAVE_SPAN, KIB, MIB, NODE_COUNT_MAX, REVOCATION_PAGE_COUNT_MAX};

/// Maximum number of unexpired certificates: usually up to two per node, plus those of users.
pub const CERTIFICATE_COUNT_MAX: usize = 16384;
/// Maximum number of unexpired certificates per holder. More would indicate a renewal loop.
pub const HOLDER_CERTIFICATE_COUNT_MAX: usize = 16;
/// Maximum number of revoked, unexpired certificates. The list is always sent in full.
pub const REVOKED_COUNT_MAX: usize = CERTIFICATE_COUNT_MAX;
/// Maximum number of unexpired join tokens.
pub const TOKEN_COUNT_MAX: usize = 1024;
/// Maximum number of nodes that one join token can admit.
pub const TOKEN_USE_COUNT_MAX: u32 = 1024;

/// Node and disk ids skipped on restore, so that ids assigned after the backup are never reused.
pub const RESTORE_ID_GAP: u64 = 1000;
/// Store numbers skipped per node on restore.
pub const RESTORE_STORE_GAP: u16 = 100;
/// Key ids skipped on restore.
pub const RESTORE_KEY_GAP: u32 = 100;
/// Map versions, revocation ids and certificate serials skipped on restore.
pub const RESTORE_VERSION_GAP: u64 = 1 << 24;
/// Epoch steps per second of wall-clock time; a restore picks one at random. Of two restores from the same
/// backup, the later gets the higher epoch without any coordination.
pub const RESTORE_RANDOM_COUNT: u64 = 64;
/// Inode and other ids reserved per epoch step. A slot would have to assign 65,536 a second to reach the ids of a later
/// restore.
pub const RESTORE_IDS_PER_STEP: u64 = 1 << 10;
/// The highest id that a restore may start from: half of those in a slot, reached in the year 2093.
pub const RESTORE_ID_FLOOR_MAX: u64 = 1 << 47;
/// How far a readmitted node or disk id may be ahead of its counter: the gaps of a thousand restores.
pub const READMIT_ID_LEAD_MAX: u64 = 1000 * RESTORE_ID_GAP;

/// Number of cycles kept in the history: more than fit in the grace period.
pub const GC_CYCLE_COUNT_MAX: usize = 64;

/// Maximum number of keys over a cluster's lifetime: one per tenant and rotation. They share one row.
pub const KEY_COUNT_MAX: usize = 4096;
/// Chunk index rows read per batch when building a Bloom filter. Each batch is added under one lock.
pub const FILTER_PAGE_COUNT: usize = 1024;
/// Chunk index rows per page sent to a node.
pub const CHUNK_PAGE_COUNT: usize = 512;
/// Versions per page of a manifest listing. Each may reference `MANIFEST_INLINE_COUNT_MAX` chunks.
pub const MANIFEST_PAGE_COUNT_MAX: usize = 1000;
/// Maximum number of directory entries scanned for one such page.
pub const MANIFEST_ENTRY_COUNT_MAX: usize = 10_000;
/// Maximum number of write responses a partition caches to deduplicate retries. Covers minutes of peak load;
/// clients retry for seconds.
pub const ANSWER_COUNT_MAX: u64 = 1_000_000;
/// Maximum total size of cached responses, each counted with the longest possible message.
pub const ANSWER_SIZE_MAX: u64 = 256 * MIB as u64;
/// Cached error messages are truncated to this length.
pub const ANSWER_MESSAGE_SIZE_MAX: usize = 256;
/// Rows per page of a moving slot. Other commands of both partitions wait while a page is applied.
pub const TRANSFER_PAGE_COUNT: usize = 2048;
/// Maximum size of such a page, far below the size limit of a command.
pub const TRANSFER_PAGE_SIZE: usize = MIB / 2;
/// Keys visited per page, including the index rows of other slots.
pub const TRANSFER_SCAN_COUNT: usize = 4 * TRANSFER_PAGE_COUNT;
/// Rows that writers may get ahead of a slot's export before they are slowed: about 10,000 commits.
pub const TRANSFER_DEBT_MAX: u64 = 25 * TRANSFER_PAGE_COUNT as u64;
/// Retry delay for a request that waits for a slot move: about the time of one page.
pub const TRANSFER_RETRY_MS: u32 = 50;
/// Largest directory that can be listed by time or size; each page scans all its entries.
pub const SORT_ENTRY_COUNT_MAX: u64 = 1_000_000;
/// Maximum number of entries scanned to find the depth of a directory being moved.
pub const REACH_ENTRY_COUNT_MAX: usize = 10_000;
/// Maximum number of webhooks per namespace.
pub const HOOK_COUNT_MAX: usize = 20;
/// Webhooks read per page of a partition scan.
pub const HOOK_PAGE_COUNT: usize = 500;

/// Maximum number of rows scanned per page. A page cut short by this limit carries a continuation marker.
pub const OBJECT_SCAN_COUNT_MAX: usize = 20_000;
/// Maximum size of a bucket setting. S3 documents take up to 20 KiB, lifecycle rules more.
pub const BUCKET_SETTING_SIZE_MAX: usize = 256 * KIB;
/// Maximum number of settings per bucket and per update.
pub const BUCKET_SETTING_COUNT_MAX: usize = 32;
/// Maximum number of parts whose content one response describes.
pub const PIECE_COUNT_MAX: usize = 64;
/// Orphaned part rows that a command deletes per operation: more than an operation leaves on average.
pub const PART_CLEAR_COUNT: usize = 64;

/// Maximum number of devices and tokens per account.
pub const DEVICE_COUNT_MAX: usize = 200;
/// Maximum number of directory entries that one search reads. A longer word narrows it.
pub const DIRECTORY_SCAN_COUNT_MAX: usize = 2_000;
/// Number of recent items that are remembered.
pub const RECENT_COUNT_MAX: usize = 50;
/// Number of removed file requests that stay in an inbox. Each takes under 1 KiB of a row that is often read.
pub const ENDED_REQUEST_COUNT_MAX: usize = 20;
/// Number of lost folders whose places are remembered. Any other team folders return to the top of the home.
pub const LOST_PLACE_COUNT_MAX: usize = 50;
/// Number of folders, and of files, that are remembered as noticed. Any others stay new.
pub const NOTICED_COUNT_MAX: usize = 10_000;
/// Maximum number of links that a partition returns at once: at 2 kB each, they fit a message.
pub const COLLECTED_LINK_COUNT_MAX: usize = 2_000;
/// Numbers up to this are tried in turn for a deposited file whose name is taken.
pub const DEPOSIT_NUMBER_MAX: u64 = 100;
/// Maximum number of shared links per account.
pub const SHARED_LINK_COUNT_MAX: usize = 1_000;
/// Number of accesses recorded per link.
pub const LINK_USE_COUNT_MAX: usize = 50;
/// Maximum number of direct and indirect groups per user. Every session token lists them.
pub const MEMBERSHIP_COUNT_MAX: usize = 200;
/// Maximum number of individual grants per namespace; use a group for more.
pub const ACCESS_COUNT_MAX: usize = 10_000;
/// Maximum number of shared folders searched for in a user's home.
pub const MOUNT_COUNT_MAX: usize = 30_000;
/// Approximate size of a page of a drive's mounts in bytes: about 10,000 with ordinary paths, and well within a frame.
pub const VOLUME_PAGE_SIZE_MAX: usize = 2 << 20;
/// Entries per page of accounts.
pub const ACCOUNT_PAGE_COUNT_MAX: usize = 500;
/// Entries per page of groups, or of members.
pub const GROUP_PAGE_COUNT_MAX: usize = 1_000;
/// Links per page of an administrator's list. Each is checked at the slot of its target.
pub const LINK_PAGE_COUNT_MAX: usize = 200;
/// Accounts that one request looks at to find those of a kind.
pub const PEOPLE_SCAN_COUNT_MAX: usize = 5_000;
/// Accounts of one partition that an administrator's search reads for a word: more than a partition has.
pub const PEOPLE_MATCH_COUNT_MAX: usize = 1_000_000;
/// Audit events that one request looks at.
pub const AUDIT_SCAN_COUNT_MAX: usize = 20_000;
/// Audit events that one command drops.
pub const AUDIT_TRIM_COUNT: u64 = 512;
/// Team folders that are put in one home. Further ones are listed among its shares.
pub const OFFER_COUNT_MAX: usize = 500;
/// Notices in a digest. The inbox has the rest.
pub const DIGEST_COUNT_MAX: usize = 50;
/// Emails that wait for one person. They share a row, and the inbox has all that they tell.
pub const OUTBOX_COUNT_MAX: usize = 100;
/// Urgent ones may wait beyond that, up to this many in all.
pub const URGENT_OUTBOX_COUNT_MAX: usize = 120;
/// The period in which a directory's removals are counted, and how long an administrator's consent to more lasts.
pub const REMOVAL_PERIOD_MS: u64 = 3600 * 1000;
/// Entries per page of a user's accessible namespaces.
pub const REACH_PAGE_COUNT_MAX: usize = 1_000;
/// Maximum number of revocations retained: an hour of 500 a second. Beyond it, session tokens must be renewed early.
pub const REVOCATION_COUNT_MAX: u64 = 2_000_000;
/// The same below level 16.
pub const EARLY_REVOCATION_COUNT_MAX: u64 = 100_000;
/// Maximum number of revocations one command prunes: more than it adds, so the backlog shrinks.
pub const REVOCATION_PRUNE_COUNT_MAX: usize = 2 * REVOCATION_PAGE_COUNT_MAX;

/// A gap this long starts a new editing session, whose first version is also kept.
pub const SESSION_PAUSE: Duration = Duration::from_secs(1800);
/// Minimum retention of journal records, so that a client offline for months can resume from its cursor.
pub const JOURNAL_AGE: Duration = Duration::from_secs(90 * DAY);
/// Number of newest journal records kept regardless of age.
pub const JOURNAL_KEPT_COUNT: u64 = 100_000;
/// Records removed at a time.
pub const JOURNAL_CUT_COUNT: u64 = 1000;
/// Version keys examined per scan. A file with more versions is scanned newest first.
pub const VERSION_SCAN_COUNT: usize = 10_000;
/// Maximum number of pinned versions per file.
pub const VERSION_PIN_COUNT_MAX: usize = 1000;

/// Each node can have its old certificate and its new one.
const _: () = assert!(CERTIFICATE_COUNT_MAX >= 3 * NODE_COUNT_MAX);
const _: () = assert!(PART_CLEAR_COUNT > 1 && PIECE_COUNT_MAX > 1);
const _: () =
    assert!(3600 % AUTOSAVE_SPAN.as_secs() == 0 && SESSION_PAUSE.as_secs() > AUTOSAVE_SPAN.as_secs());

const DAY: u64 = 24 * 3600;

/// Rows or journal records per batch of content copied between regions. A batch costs a few round trips.
pub const CONTENT_PAGE_COUNT: usize = 256;

/// A document is written to its file after this long without an edit.
pub const SAVE_IDLE_TIME: Duration = Duration::from_secs(2);
/// It is also written this often during typing.
pub const SAVE_PERIOD: Duration = Duration::from_secs(10);
/// The longest pause after a failed attempt, such as with a full quota or a file in the trash.
pub const SAVE_RETRY_TIME_MAX: Duration = Duration::from_secs(300);
/// Maximum number of a partition's unsaved documents that are looked at.
pub const UNSAVED_SCAN_COUNT_MAX: usize = 100_000;
/// What an update counts for beyond its bytes, which bounds the number of a log's rows.
pub const UPDATE_OVERHEAD_SIZE: u64 = 128;
/// Maximum number of a file's comments, which are listed together.
pub const COMMENT_COUNT_MAX: usize = 2_000;
/// Maximum size of those comments.
pub const COMMENTS_SIZE_MAX: u64 = 4 << 20;
/// Number of notices that an account keeps.
pub const NOTICE_COUNT_MAX: usize = 100;

/// Alarms about one owner's files in a slot. One is enough for the hold, so further ones are dropped.
pub const ALARM_COUNT_MAX: usize = 64;
/// Hidden rows that one scan reads, and about as many rows as one release deletes.
pub const HIDDEN_PAGE_ROW_COUNT: usize = 512;
/// Comments that one page of an erasure reads.
pub const ERASURE_SCAN_COUNT: usize = 10_000;
/// Versions in a page of an export. Each can have a long path, inline content and attributes.
pub const EXPORT_PAGE_COUNT: usize = 128;
/// Drills whose reports are kept: a month of daily ones.
pub const DRILL_COUNT_MAX: usize = 31;
/// Journal records that one rewind may undo. Its plan takes a few hundred bytes of memory for each.
pub const REWIND_RECORD_COUNT_MAX: u64 = 3_000_000;
/// Records before a rewind's time that are searched for attributes set on an existing version.
pub const REWIND_LOOK_BACK_COUNT: u64 = 20_000;
/// A longer way to the root is a cycle: twice the deepest path, since moves can take an entry beyond that.
pub const REWIND_DEPTH_MAX: usize = 2 * types::limits::PATH_DEPTH_MAX;
/// Entries that a preview lists for each action.
pub const REWIND_ITEM_COUNT: u64 = 100;
/// Skipped entries that a job lists.
pub const REWIND_SKIP_COUNT: usize = 20;
/// Rewinds that a namespace remembers, so that later ones recognise their changes: enough to mend files one by one.
pub const REWIND_KEPT_COUNT: usize = 1000;
/// Changed rows that a preview holds in memory while it tries its steps: about 50 MB.
pub const REWIND_TRIAL_ROW_COUNT: usize = 200_000;
/// Rewinds that a namespace lists, and so can undo.
pub const REWIND_JOB_COUNT: usize = 20;
/// Periods in one chart of changes.
pub const CHANGE_PERIOD_COUNT_MAX: u32 = 240;

const _: () = assert!(proto::protection::PROTECTION_WINDOW_MAX.as_secs() <= JOURNAL_AGE.as_secs());

/// Maximum number of locked entries in one drive: every file that a large team has open.
pub const LOCKED_COUNT_MAX: usize = 10_000;
/// Maximum number of shared locks on one entry.
pub const SHARED_LOCK_COUNT_MAX: usize = 64;
/// Number of a drive's locked entries that each new lock checks for expiry.
pub const LOCK_SWEEP_COUNT: usize = 16;
/// Maximum number of locks that are listed for a folder's entries. They fit one response.
pub const LOCK_LIST_COUNT_MAX: usize = 1000;
/// With this many tree and index partitions each, the voters of the two kinds are spread separately. The default has fewer.
pub const SEPARATE_SPREAD_COUNT_MIN: usize = 8;

/// Legal holds on one namespace, all of which each purge reads.
pub const HOLD_COUNT_MAX: usize = 100;
/// Versions whose locks one command checks before their bucket goes. The partition waits meanwhile.
pub const LOCK_SCAN_COUNT_MAX: usize = 100_000;
/// Obstacles that a partition names in a preview. One is enough to refuse.
pub const OBSTACLE_COUNT_MAX: usize = 10;

/// The number above which a cluster restored at `epoch` assigns ids.
pub fn id_floor(epoch: types::Epoch) -> u64 {
    epoch.history().saturating_mul(RESTORE_IDS_PER_STEP)
}

/// How long a restore keeps moved content out of a shared folder. A device that was away for longer can upload it.
pub const WITHDRAWN_MS_MAX: u64 = 90 * 86_400_000;
/// Maximum number of times that one shared folder goes to another owner. It must return from the trash in between.
pub const FOLDER_COPY_COUNT_MAX: usize = 100;
/// Maximum number of journal records that one answer examines for the changes of an accused device.
pub const SUSPECT_RECORD_COUNT_MAX: u64 = 10_000;

/// Maximum number of a namespace's uploads that are examined to make room. A finished one keeps a row for a week.
pub const IDLE_UPLOAD_COUNT_MAX: usize = 10_000;

/// Handouts in one page of an account's list.
pub const HANDOUT_PAGE_COUNT_MAX: usize = 200;
/// Sets of names that have an ACME certificate at once: one for each region, and those from before a change.
pub const ACME_SUBJECT_COUNT_MAX: usize = 32;
/// Bytes of one such certificate with its state. A chain of three takes about 6,000.
pub const ACME_STATE_SIZE_MAX: usize = 24 << 10;

/// The places that an entry remembers having come from. Older ones hide its past from everybody but its owner.
pub const ARRIVAL_COUNT_MAX: usize = 16;

/// How many moves of shared folders are followed back to find since when somebody has reached an entry. Two folders can
/// each have come from the other.
pub const ARRIVAL_HOP_COUNT_MAX: usize = 2;

/// Maximum size of the paths that are stored for one app that syncs by path: some 20,000 shared folders. They are one
/// row, and one command may carry them all, so this is well below `COMMAND_SIZE_MAX`.
pub const KNOWN_SIZE_MAX: usize = types::limits::MIB;

/// What its restorer deletes again or turns back within this time was restored only on the way to something else, which
/// takes a few requests.
pub const BORROWED_MS_MAX: u64 = 10_000;

/// The same for a rewind, which restores all its entries before it turns any back.
pub const REWIND_BORROWED_MS_MAX: u64 = 6 * 60 * 60 * 1000;

/// Usage to which a layout may not take a disk unforced. From here on, a disk's store takes no data that could go
/// elsewhere (its `DISK_BACKFILL_FULL_PERCENT`), so a drain might never end.
pub const LAYOUT_FULL_PERCENT: u64 = 90;
