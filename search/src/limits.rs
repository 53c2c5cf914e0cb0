//! Limits of search and thumbnails.

use std::time::Duration;

use types::limits::{KIB, MIB};

/// Bytes of thumbnails and extracted text that a node keeps: about 500,000 tiles.
pub const CACHE_SIZE_DEFAULT: u64 = 10 << 30;

/// The minimum size charged for a cached file: one file system block.
pub const CACHE_FILE_SIZE_MIN: u64 = 4 * KIB as u64;

/// A cached file that was used this recently survives a sweep even if no indexed content needs it.
pub const CACHE_GRACE: Duration = Duration::from_secs(60);

/// A cached failure is trusted for this long. Its cause may have been temporary, such as a lack of memory.
pub const FAILURE_LIFETIME: Duration = Duration::from_secs(3600);

/// Indexing pauses while the data directory has less free space, which the metadata needs more.
pub const FREE_SPACE_MIN: u64 = 512 * MIB as u64;

/// Decrypted index data that a node keeps in memory.
pub const PLAINTEXT_MEMORY_SIZE: usize = 512 * MIB;

/// Smaller index files are held in memory, without a descriptor.
pub const RESIDENT_SIZE: usize = 256 * KIB;

/// In larger files, reads of at least this size are cached in memory. Smaller sequential reads read ahead this far.
pub const LARGE_READ_SIZE: usize = 16 * KIB;

/// Memory of one index writer; it writes a segment when that is full.
pub const WRITER_MEMORY_SIZE: usize = 24 * MIB;

/// Segments are merged when there are this many of about the same size, which is also the ratio between sizes.
pub const MERGE_FACTOR: usize = 4;

/// Smaller segments count as this many documents. Tantivy's 10,000 would rewrite that many after every few commits.
pub const SEGMENT_DOCUMENT_COUNT_MIN: u32 = 100;

/// Bytes of stored records that are compressed together. Each hit reads one such block.
pub const STORE_BLOCK_SIZE: usize = 4 * KIB;

/// Share of deleted documents at which a segment is merged.
pub const DELETED_SHARE_MAX: f32 = 0.25;

/// Commits in progress on a node. More would take CPU time from uploads.
pub const COMMIT_COUNT_MAX: usize = 2;

/// Writers that stay open between commits on a node. Each has four threads.
pub const WRITER_COUNT_MAX: usize = 32;

/// An unused writer is closed after this, with its threads.
pub const WRITER_IDLE_TIME: Duration = Duration::from_secs(10);

/// Pause between commits of a bucket. A new name is found after about this long.
pub const COMMIT_PAUSE: Duration = Duration::from_millis(250);

/// New files of one namespace in one commit that count as a bulk upload.
pub const BULK_FILE_COUNT: usize = 64;

/// Pause after a commit of that many names. Fewer, larger segments need less merging.
pub const BULK_COMMIT_PAUSE: Duration = Duration::from_millis(600);

/// Minimum time between commits of text, which cost more than those of names.
pub const TEXT_COMMIT_PERIOD: Duration = Duration::from_secs(1);

/// A batch of names is committed once it has this many updates.
pub const BATCH_UPDATE_COUNT_MAX: usize = 20_000;

/// A batch of names is committed after this long, even if more changes wait.
pub const BATCH_TIME_MAX: Duration = Duration::from_millis(300);

/// Namespaces of a bucket that are followed at a time.
pub const TAIL_COUNT_MAX: usize = 64;

/// A namespace that does not answer for this long is skipped for as long again, so that others can proceed.
pub const TAIL_TIMEOUT: Duration = Duration::from_secs(4);

/// Attempts to download a checkpoint before the index is rebuilt instead.
pub const RESTORE_ATTEMPT_COUNT: u32 = 5;

/// Pause after a bucket's work has failed.
pub const FAILURE_PAUSE: Duration = Duration::from_secs(2);

/// A namespace that is this many records behind is reported as still being indexed.
pub const LAG_REPORTED: u64 = 1000;

/// Jobs held in memory. Files beyond these are found again when the queue has drained.
pub const JOB_COUNT_MAX: usize = 250_000;

/// Further jobs that are reserved for single saved files, which must not wait until a full queue has drained.
pub const RESERVED_JOB_COUNT: usize = 10_000;

/// Attempts at a file that kills its decoder.
pub const CRASH_COUNT_MAX: u32 = 3;

/// KiB of extracted text that may wait for a commit; jobs pause beyond it.
pub const PENDING_TEXT_KIB_MAX: u32 = 64 * 1024;

/// How long a request waits for its thumbnail; less than the client's timeout.
pub const RENDER_TIMEOUT: Duration = Duration::from_secs(45);

/// How long a node waits for another's part of a search.
pub const PEER_TIMEOUT: Duration = Duration::from_secs(3);

/// Failed files that a node lists.
pub const FAILED_LISTED_COUNT: usize = 100;

/// Candidates beyond the limit, which replace those that fail the final check.
pub const SPARE_MATCH_COUNT: u32 = 10;

/// Text matches per node that get a snippet; each may cost a read of the text.
pub const SNIPPET_COUNT_MAX: usize = 100;

/// Bytes of a snippet.
pub const SNIPPET_SIZE: usize = 200;

/// Bytes of a text that the index stores for snippets. The rest comes from the cache.
pub const STORED_TEXT_SIZE: usize = 4 * KIB;

/// Bytes of a text from which its language is detected.
pub const LANGUAGE_SAMPLE_SIZE: usize = 512;

/// Longer words, such as encoded data, are cut to this many bytes.
pub const WORD_SIZE_MAX: usize = 64;

/// Words of one query. Each Chinese or Japanese character is one.
pub const QUERY_WORD_COUNT_MAX: usize = 64;

/// Queries that run on a node at a time, per job that it runs. More would only slow each other down.
pub const QUERY_COUNT_PER_JOB: usize = 2;

/// Pause between refreshes of the keys. A destroyed key stops working here after this long.
pub const KEY_REFRESH_PERIOD: Duration = Duration::from_secs(10);

/// Pause between checkpoints, and so the most work that a bucket's next owner repeats.
pub const CHECKPOINT_PERIOD: Duration = Duration::from_secs(300);

/// A smaller bucket has no checkpoint: it is rebuilt from the files.
pub const CHECKPOINT_SIZE_MIN: u64 = 8 * MIB as u64;

/// Bytes of an index file that are copied or checked at a time.
pub const FILE_READ_SIZE: usize = 4 * MIB;

/// The longest pause between sweeps for unneeded data.
pub const SWEEP_PERIOD_MAX: Duration = Duration::from_secs(3600);
