//! Limits that only this crate uses, each with its reason (I-BOUND). Shared limits are in `types::limits`.

use std::time::Duration;

use types::limits::{GIB, KIB, MANIFEST_INLINE_COUNT_MAX, MIB, PART_COUNT_MAX};

/// How long a session waits for every partition to say what its account stores there: about one election.
pub const USE_WAIT_MAX: Duration = Duration::from_secs(3);

/// Maximum path length in a link's access log. Longer paths are truncated.
pub const LINK_USE_PATH_SIZE_MAX: usize = 256;

/// Maximum size of a resumable upload. Its parts are inline chunk lists, and most large chunks are at least 1
/// MiB.
pub const RESUMABLE_SIZE_MAX: u64 = 512 * GIB;

/// Maximum number of sessions a node caches, a few kilobytes each. An evicted session is re-established
/// transparently.
pub const WEB_SESSION_COUNT_MAX: usize = 20_000;
/// Maximum number of namespaces that a session keeps open.
pub const WEB_SESSION_SPACE_COUNT_MAX: usize = 64;
/// Maximum size of a JSON request body; fits 500 changes with long paths.
pub const WEB_JSON_SIZE_MAX: usize = 4 * MIB;
/// Maximum number of changes per request: one cluster batch.
pub const WEB_CHANGE_COUNT_MAX: usize = 500;
/// Maximum number of files stored per request: one cluster batch.
pub const WEB_BATCH_FILE_COUNT_MAX: usize = 500;
/// Maximum size of a file in a batch. Larger files gain nothing from batching.
pub const WEB_BATCH_FILE_SIZE_MAX: usize = 256 * KIB;
/// Maximum size of a file that one request stores at an anchor, and holds in memory. The web app sends larger ones in parts.
pub const WEB_ANCHORED_SIZE_MAX: usize = 8 * MIB;
/// Maximum number of files in a batch that are stored concurrently, and thus held in memory.
pub const WEB_BATCH_IN_FLIGHT_MAX: usize = 64;
/// Maximum number of entries per folder page.
pub const WEB_ENTRY_COUNT_MAX: u32 = 1000;
/// Default page size.
pub const WEB_ENTRY_COUNT_DEFAULT: u32 = 500;
/// Default number of search hits: one screen.
pub const WEB_HIT_COUNT_DEFAULT: u32 = 20;
/// How long a listing waits for its image placeholders before omitting them.
pub const WEB_PLACEHOLDER_TIMEOUT: Duration = Duration::from_millis(30);
/// Maximum number of entries in an unpaginated folder listing. At 40 bytes each, any browser can handle it.
pub const WEB_WHOLE_FOLDER_COUNT_MAX: u64 = 200_000;
/// How many numbered copies of a name a photo backup looks at. The web app makes no more.
pub const WEB_NAMESAKE_COUNT_MAX: u64 = 100;
/// Maximum number of chunks listed per response: 1 MiB of JSON.
pub const WEB_PIECE_COUNT_MAX: usize = 10_000;
/// How long an unused browser stays signed in.
pub const WEB_COOKIE_AGE: Duration = Duration::from_secs(60 * 60 * 24 * 90);
/// Maximum number of live connections per node with the default memory budget.
pub const LIVE_CLIENT_COUNT_MAX: usize = 20_000;
/// Maximum number of watches per live connection: open folders, not whole trees.
pub const LIVE_WATCH_COUNT_MAX: usize = 32;
/// Maximum number of invitations per user and period.
pub const INVITATION_COUNT_MAX: usize = 50;
/// Maximum number of password resets and confirmations that are mailed per account and period.
pub const LETTER_COUNT_MAX: usize = 10;
/// Maximum number of emails that one person's mentions cause per period. Notices in the app are not limited.
pub const MENTION_MAIL_COUNT_MAX: usize = 500;
/// The period of these limits.
pub const MAIL_PERIOD: Duration = Duration::from_secs(24 * 3600);
/// How long a mailed link can reset a password.
pub const RESET_LETTER_TIME: Duration = Duration::from_secs(3600);
/// How long a mailed link can confirm an address or an invitation.
pub const CONFIRMATION_LETTER_TIME: Duration = Duration::from_secs(30 * 24 * 3600);
/// Maximum number of people or folders that one request asks about.
pub const WEB_LOOKUP_COUNT_MAX: usize = 200;
/// Number of lookups that one request has in flight.
pub const WEB_LOOKUP_IN_FLIGHT_MAX: usize = 16;
/// Maximum size of the organisation's logo, which is kept in memory.
pub const LOGO_SIZE_MAX: usize = MIB;
/// Timeout for handing an email to the mail server.
pub const MAIL_TIMEOUT: Duration = Duration::from_secs(20);
/// Window in which further reads through a shared link count as the same download.
pub const LINK_READER_TIME: Duration = Duration::from_secs(1800);
/// How many times a file's size one download through a limited link may take, since a resumed one loses what was in flight.
pub const LINK_READER_COPY_COUNT: u64 = 2;
/// How many times more for sound and video. A player drops what was in flight at each seek, which can be all of a short film.
pub const LINK_PLAYER_COPY_COUNT: u64 = 16;
/// The most that this adds: about fifty seeks, each of which drops a chunk and the network's buffers.
pub const LINK_PLAYER_SIZE_MAX: u64 = 512 * MIB as u64;
/// Minimum number of recent link downloads that a node tracks.
pub const LINK_READER_COUNT_MAX: usize = 10_000;
/// Maximum size of a message from a live client.
pub const LIVE_MESSAGE_SIZE_MAX: usize = 64 * KIB;
/// A live client that reads nothing for this long is disconnected and must reconnect.
pub const LIVE_SEND_TIMEOUT: Duration = Duration::from_secs(10);
/// An editor whose rights cannot be confirmed this soon after a revocation is disconnected.
pub const REAUTHORIZE_TIMEOUT: Duration = Duration::from_secs(1);
/// How long a live connection waits after an error.
pub const LIVE_RETRY_PAUSE: Duration = Duration::from_secs(1);
/// Maximum number of entries in an archive, whose listing stays in memory until the end.
pub const ARCHIVE_ENTRY_COUNT_MAX: usize = 200_000;
/// Size of the form that lists an archive's selection: about 20,000 ordinary paths.
pub const ARCHIVE_FORM_SIZE_MAX: usize = 1024 * KIB;
/// Maximum number of archive buffers queued for the client. Each may be a chunk, which a stalled download keeps.
pub const ARCHIVE_QUEUE_COUNT_MAX: usize = 1;
/// Chunks of a file queued for the client. A download reads ahead within the memory budget, and these are outside it.
pub const DOWNLOAD_QUEUE_COUNT_MAX: usize = 1;
/// Number of activity events per page.
pub const ACTIVITY_PAGE_COUNT: usize = 100;
/// Read buffer size of a live connection. Browsers send only short messages.
pub const LIVE_BUFFER_SIZE: usize = 2 * KIB;

/// Chunks of large files average at least 1 MiB.
const _: () = assert!(RESUMABLE_SIZE_MAX < (PART_COUNT_MAX * MANIFEST_INLINE_COUNT_MAX * MIB) as u64);

/// Minimum size of the secret with which a device waits for approval.
pub const APPROVAL_SECRET_SIZE_MIN: usize = 32;
/// Maximum number of tunnels per node with the default memory budget. Each takes two file descriptors and about 200 KiB.
pub const TUNNEL_COUNT_MAX: usize = 4096;
/// Maximum number of desktop packages that are offered.
pub const PACKAGE_COUNT_MAX: usize = 100;
/// A package is read in pieces of this size.
pub const PACKAGE_PIECE_SIZE: usize = 256 * 1024;
/// How long a new tunnel waits for its turn when there are many.
pub const TUNNEL_LINE_TIME_MAX: Duration = Duration::from_secs(2);
/// Accounts per page of the organisation's list. Each needs a lookup for its size.
pub const PEOPLE_PAGE_COUNT: u32 = 50;
/// Links per page of the organisation's list.
pub const LINK_PAGE_COUNT: usize = 200;
/// People in a list that is imported with one request, which takes about a minute for each thousand.
pub const WEB_IMPORT_COUNT_MAX: usize = 5_000;
/// How long an administrator may read somebody's files for an export.
pub const EXPORT_OPEN_TIME: Duration = Duration::from_secs(3600);
/// Items in an inbox.
pub const INBOX_COUNT_MAX: usize = 100;
/// The newest files that were shared one by one, of which a search looks through each.
pub const SEARCHED_FILE_COUNT_MAX: usize = 100;
/// Resources per page of a SCIM list, and accounts that it fetches at once: at 16 KiB each, they fit into one frame.
pub const SCIM_PAGE_COUNT_MAX: usize = 500;
/// A SCIM filter or path, which is tried on every resource.
pub const SCIM_FILTER_SIZE_MAX: usize = 4096;
/// Brackets within brackets there. The parser recurses.
pub const SCIM_FILTER_DEPTH_MAX: usize = 16;
/// Changes in one PATCH. Entra sends one for each member.
pub const SCIM_OPERATION_COUNT_MAX: usize = 10_000;
/// Values of an attribute other than members, and attributes that a request selects.
pub const SCIM_VALUE_COUNT_MAX: usize = 100;
/// The locks among which SCIM resources are spread. Two resources that share one are changed in turn.
pub const SCIM_LOCK_COUNT: usize = 256;
