//! Limits that only this crate uses, each with its reason (I-BOUND). Shared limits are in `types::limits`.

use std::time::Duration;

use types::limits::{CHUNK_SIZE_MAX, KIB, MIB, PARTITION_COUNT_MAX, SESSION_TOKEN_MS_MAX};

/// Maximum length of a symlink target: Linux's PATH_MAX.
pub const LINK_TARGET_SIZE_MAX: usize = 4096;
/// Maximum length of a media type.
pub const MEDIA_TYPE_SIZE_MAX: usize = 255;
/// Maximum total size of an entry's extended attributes. Every listing includes them.
pub const XATTRS_SIZE_MAX: usize = 4096;
/// Maximum number of extended attributes per entry.
pub const XATTR_COUNT_MAX: usize = 64;
/// Maximum number of voters per partition. Five survive two failures; more slow down every command.
pub const VOTER_COUNT_MAX: usize = 5;
/// Maximum number of slot ranges per kind. All are in the map, which every node follows.
pub const SLOT_RANGE_COUNT_MAX: usize = 4096;
/// Commits per second at which the balancer offloads a node. Below it, a move costs more than it gains.
pub const BALANCE_RATE_DEFAULT: u32 = 1000;

/// Maximum total size of an object's metadata: headers, tags and ACL.
pub const OBJECT_FIELDS_SIZE_MAX: usize = 32 * KIB;
/// Maximum number of metadata fields per object.
pub const OBJECT_FIELD_COUNT_MAX: usize = 256;

/// All versions younger than this are kept, except autosaves.
pub const EVERY_VERSION_AGE: Duration = Duration::from_secs(DAY);
/// How long the last version of each hour is kept.
pub const HOURLY_VERSION_AGE: Duration = Duration::from_secs(7 * DAY);
/// How long the last version of each day is kept.
pub const DAILY_VERSION_AGE: Duration = Duration::from_secs(90 * DAY);
/// How long the last version of each week is kept.
pub const WEEKLY_VERSION_AGE: Duration = Duration::from_secs(365 * DAY);
/// Number of newest versions kept regardless of age.
pub const NEWEST_VERSION_COUNT: u32 = 10;
/// How long trashed entries and deleted namespaces are kept.
pub const TRASH_AGE: Duration = Duration::from_secs(30 * DAY);
/// Longest retention a policy can specify: effectively forever.
pub const RETENTION_AGE_MAX: Duration = Duration::from_secs(100 * 365 * DAY);

/// How long after expiry a ticket can still be renewed.
pub const TICKET_RENEW_MS_MAX: u64 = DAY_SECONDS * 1000;

const _: () = assert!(SLOT_RANGE_COUNT_MAX > PARTITION_COUNT_MAX as usize);
/// Revocations are retained for at least the lifetime of a session token.
const _: () = assert!(SESSION_TOKEN_MS_MAX <= TICKET_RENEW_MS_MAX);

const DAY: u64 = 24 * 3600;

const DAY_SECONDS: u64 = 24 * 3600;

/// Maximum number of regions over a cluster's lifetime: a receipt has one bit for each.
pub const REGION_COUNT_MAX: u8 = 15;
/// Maximum length of a region, zone or rack name, which appears in every listing of nodes.
pub const DOMAIN_NAME_SIZE_MAX: usize = 63;

/// Assumed round trip between two regions until it is measured: across an ocean and a continent.
pub const ROUND_TRIP_MS_DEFAULT: u32 = 150;
/// The longest round trip that timeouts adapt to. Raft heartbeats time out beyond it.
pub const ROUND_TRIP_MS_MAX: u32 = 500;

/// Maximum number of versions opened per request. With inline content the response is about 1 MiB.
pub const OPEN_FILE_COUNT_MAX: usize = 256;
/// Maximum number of stored chunks that one patch copies from. The server holds them all in memory.
pub const PATCH_BASE_COUNT_MAX: usize = 4;
/// Maximum bytes of one download grant, so that large files take turns with the others.
pub const DOWNLOAD_GRANT_SIZE_MAX: u32 = 16 * MIB as u32;

const _: () = assert!(DOWNLOAD_GRANT_SIZE_MAX as usize >= CHUNK_SIZE_MAX);

/// Maximum length of a search query: four names of maximum length.
pub const SEARCH_TEXT_SIZE_MAX: usize = 1024;

/// Maximum number of hits per search. Each is checked against the metadata before it is returned.
pub const SEARCH_HIT_COUNT_MAX: u32 = 1000;

/// Maximum number of namespaces that one search covers: a home and its shared folders.
pub const SEARCH_NAMESPACE_COUNT_MAX: usize = 5000;

/// Maximum number of files per placeholder request: a page of a listing.
pub const PLACEHOLDER_COUNT_MAX: usize = 1000;

/// Pictures in one request for the timeline or for copies.
pub const PICTURE_COUNT_MAX: usize = 1000;

/// How far back a timeline reaches. A node may have to name that many pictures in one frame.
pub const PICTURE_OFFSET_MAX: u32 = 500_000;

/// Longest sides of thumbnails in pixels: tile, viewer, zoom. Fixed, so that clients cannot multiply the variants.
pub const THUMBNAIL_SIZES: [u32; 3] = [256, 1024, 2048];

/// The protection window of a new cluster: long enough to notice an attack after a holiday weekend.
pub const PROTECTION_WINDOW_DEFAULT: Duration = Duration::from_secs(7 * 24 * 3600);
/// The longest protection window. A rewind needs the journal, which is kept at least this long.
pub const PROTECTION_WINDOW_MAX: Duration = Duration::from_secs(90 * 24 * 3600);
/// How long an alarm keeps its owner's purged history, whatever the window: two weeks of holiday.
pub const ALARM_HOLD_TIME: Duration = Duration::from_secs(14 * 24 * 3600);
/// An archive that is further behind is a problem. A burst of uploads or an election takes less.
pub const ARCHIVE_LAG_MAX: Duration = Duration::from_secs(60);
/// Drills are daily, so one may fail to run before this age is a problem.
pub const DRILL_AGE_MAX: Duration = Duration::from_secs(2 * 24 * 3600);
/// Audit events that a partition keeps whatever their age, so a shorter log that lacks its first has been tampered with.
pub const AUDIT_EVENT_COUNT_MAX: u64 = 1_000_000;
/// It keeps all that are younger than this: a year, and a month to audit it. Older ones go only once an archive has them.
pub const AUDIT_KEEP_TIME: Duration = Duration::from_secs(400 * 24 * 3600);
/// A nearly full metadata disk keeps no more than this many, about 20 GB, so that audited requests cannot stop a meta node.
pub const AUDIT_YOUNG_COUNT_MAX: u64 = 100_000_000;

/// How long a program's lock lasts unless it is refreshed, and so how long a crashed program keeps others out.
pub const PROGRAM_LOCK_MS_MAX: u64 = 3_600_000;
/// How long a person's lock lasts: a week.
pub const MANUAL_LOCK_MS_MAX: u64 = 7 * 24 * PROGRAM_LOCK_MS_MAX;
/// Maximum size of a lock's description of its user. Programs send a name or a URL.
pub const LOCK_OWNER_SIZE_MAX: usize = 1024;

/// Slots in the placement tables of all regions. Each change of the map carries them in one command.
pub const PLACED_SLOT_COUNT_MAX: usize = 1 << 18;
