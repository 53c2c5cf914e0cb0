//! Limits that only this crate uses, each with its reason (I-BOUND). Shared limits are in `types::limits`.

use std::time::Duration;

use types::limits::{KIB, MIB};

/// Maximum size of a WebDAV request's XML, or of an OCS form. Clients send a few kilobytes.
pub const DAV_XML_SIZE_MAX: usize = 64 * KIB;
/// Maximum number of elements in it.
pub const DAV_ELEMENT_COUNT_MAX: usize = 1000;
/// Maximum nesting of those. The apps' searches have eight levels.
pub const DAV_XML_DEPTH_MAX: usize = 32;
/// Maximum size of a name or namespace in it.
pub const DAV_XML_NAME_SIZE_MAX: usize = 255;
/// Maximum size of the extended attribute's name for a property, which is what Linux allows.
pub const DAV_STORED_NAME_SIZE_MAX: usize = 255;
/// Maximum number of unknown properties that a request asks for. Nextcloud's apps name about 40.
pub const DAV_PROPERTY_COUNT_MAX: usize = 200;
/// Maximum number of lists, and of tokens, in an `If` header. Each list takes lookups.
pub const DAV_CONDITION_COUNT_MAX: usize = 100;
/// A listing is sent in pieces of about this size.
pub const DAV_WRITE_SIZE: usize = 64 * KIB;
/// A body up to this size costs less to receive than to check in advance.
pub const DAV_SMALL_BODY_SIZE: u64 = MIB as u64;
/// A body of unknown size is checked against the quota whenever it has doubled, or grown by this much.
pub const DAV_QUOTA_CHECK_SIZE: u64 = 16 * MIB as u64;
/// How often an upload's conditions are evaluated if other writers keep coming first.
pub const DAV_ATTEMPT_COUNT: u32 = 4;
/// A new file continues one that the same device cleared away this recently. davfs2 delays uploads by ten seconds.
pub const SAFE_SAVE_MS_MAX: u64 = 30_000;
/// Number of a journal's latest records that are searched for that.
pub const SAFE_SAVE_RECORD_COUNT: u32 = 64;
/// Maximum number of characters in the name that an app gives itself.
pub const APP_NAME_LENGTH_MAX: usize = 60;
/// Maximum number of trash rows that an app is shown, newest first. It cannot ask for pages.
pub const APP_TRASH_COUNT_MAX: usize = 10_000;
/// How often an app's push connection looks for changes that no journal announces.
pub const APP_PUSH_CHECK_PERIOD: Duration = Duration::from_secs(45);
/// Maximum size of a checksum with the name of its algorithm.
pub const DAV_CHECKSUM_SIZE_MAX: usize = 160;
/// Maximum number of entries below a folder that is listed with `Depth: infinity`.
pub const DAV_TREE_COUNT_MAX: u64 = 100_000;
/// How long a media player's address for a file works, as in Nextcloud.
pub const DIRECT_MS_MAX: u64 = 8 * 3_600_000;

/// Maximum number of files in one answer to a search, newest first. Each takes lookups.
pub const APP_HIT_COUNT_MAX: usize = 10_000;
/// The number of files on a page unless the app says otherwise, as in Nextcloud.
pub const APP_PAGE_COUNT_DEFAULT: usize = 100;
/// How often an app's search asks an index that lags.
pub const INDEX_ATTEMPT_COUNT: u32 = 25;
/// The pause between those attempts. An index commits names several times a second.
pub const INDEX_RETRY_PAUSE: Duration = Duration::from_millis(200);

/// How many bytes of paths are stored for a syncing app before its ordinary folders are left out: some 1,000 folders. Each
/// of its listings and changes reads them all. One that was left out needs an approval once it is shared.
pub const APP_KNOWN_SIZE: usize = 48 * KIB;
/// Folders up to this depth are the likeliest to be shared, so they may fill twice as much.
pub const APP_KNOWN_DEPTH: usize = 3;
