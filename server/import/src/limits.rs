//! Limits that only this crate uses, each with its reason (I-BOUND). Shared limits are in `types::limits`.

use std::time::Duration;

use types::limits::{BATCH_OP_COUNT_MAX, KIB, MIB};

/// The longest line of an export: a file with 100,000 versions or objects.
pub const LINE_SIZE_MAX: usize = 16 * MIB;
/// Bytes that are read from a local file at once.
pub const READ_SIZE: usize = MIB;
/// Bytes that are asked of a bucket at once.
pub const RANGE_SIZE: u64 = 8 * MIB as u64;
/// Items that are looked up at once. With their folders, they fit one request.
pub const LOOKUP_COUNT_MAX: usize = BATCH_OP_COUNT_MAX / 2;
/// Files in progress, so that small ones fill whole commits.
pub const FILES_IN_FLIGHT: usize = 1024;
/// Keys of a bucket in progress, each of which waits for the source.
pub const OBJECTS_IN_FLIGHT: usize = 256;
/// Memory for the content that is being read.
pub const CONTENT_SIZE_MAX: usize = 64 * MIB;
/// What a file counts towards that at least, which also limits the open files to 128.
pub const CONTENT_WEIGHT_MIN: u64 = 512 * KIB as u64;
/// Accounts whose folders or shares are in progress.
pub const HOMES_IN_FLIGHT: usize = 8;
/// Homes that have a group's note, so that it outlasts the erasure of some between two passes.
pub const GROUP_NOTE_COPY_COUNT: usize = 3;
/// Bytes of one commit, well below the limit of a command.
pub const COMMIT_SIZE_MAX: usize = MIB;
/// Commits in progress for one folder.
pub const COMMITS_IN_FLIGHT: usize = 4;
/// A permit is replaced at this age, which is half its life.
pub const PERMIT_AGE_MAX: Duration = Duration::from_secs(1800);
/// The highest number that a name gets if it is taken. Each costs a request.
pub const NAME_NUMBER_MAX: u64 = 100;
/// Findings that a report lists. It counts all.
pub const FINDING_COUNT_MAX: usize = 10_000;
/// A pass stops after this many items have failed for want of an answer, since all others would wait as long.
pub const OUTAGE_COUNT_MAX: u64 = 32;
