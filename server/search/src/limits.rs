//! Limits for search and thumbnails.

use std::time::Duration;

use types::limits::{KIB, MIB};

/// Default capacity in bytes of a node's thumbnail and text cache: about 500,000 tiles.
pub const CACHE_SIZE_DEFAULT: u64 = 10 << 30;

/// The minimum size charged for a cached file: one file system block.
pub const CACHE_FILE_SIZE_MIN: u64 = 4 * KIB as u64;

/// A cached file that was used this recently survives a sweep even if no indexed content needs it.
pub const CACHE_GRACE: Duration = Duration::from_secs(60);

/// A cached failure is trusted for this long. Its cause may have been temporary, such as a lack of memory.
pub const FAILURE_LIFETIME: Duration = Duration::from_secs(3600);

/// Indexing pauses while the data directory has less free space, which the metadata needs more.
pub const FREE_SPACE_MIN: u64 = 512 * MIB as u64;

/// A growing index file checks the free space after this many bytes, a small part of [`FREE_SPACE_MIN`].
pub const SPACE_CHECK_SIZE: u64 = 4 * MIB as u64;

/// Maximum size of the decrypted index data that a node keeps in memory.
pub const PLAINTEXT_MEMORY_SIZE: usize = 512 * MIB;

/// Smaller index files are held in memory, without a descriptor.
pub const RESIDENT_SIZE: usize = 256 * KIB;

/// In larger files, reads of at least this size are cached in memory. Smaller sequential reads read ahead this far.
pub const LARGE_READ_SIZE: usize = 16 * KIB;

/// Memory budget for one index writer, which writes a segment when the budget is used up.
pub const WRITER_MEMORY_SIZE: usize = 24 * MIB;

/// Segments are merged when there are this many of about the same size, which is also the ratio between sizes.
pub const MERGE_FACTOR: usize = 4;

/// Smaller segments count as this many documents. Tantivy's 10,000 would rewrite that many after every few commits.
pub const SEGMENT_DOCUMENT_COUNT_MIN: u32 = 100;

/// Size in bytes of a compressed block of stored records. Each hit reads one such block.
pub const STORE_BLOCK_SIZE: usize = 4 * KIB;

/// Share of deleted documents at which a segment is merged.
pub const DELETED_SHARE_MAX: f32 = 0.25;

/// Maximum number of concurrent commits on a node. More would take CPU time from uploads.
pub const COMMIT_COUNT_MAX: usize = 2;

/// Maximum number of writers that stay open between commits on a node. Each has four threads.
pub const WRITER_COUNT_MAX: usize = 32;

/// An idle writer and its threads are shut down after this long.
pub const WRITER_IDLE_TIME: Duration = Duration::from_secs(10);

/// Pause between a bucket's commits. A new name becomes searchable after about this long.
pub const COMMIT_PAUSE: Duration = Duration::from_millis(250);

/// A commit with this many new files in one namespace counts as a bulk upload.
pub const BULK_FILE_COUNT: usize = 64;

/// Pause after a commit of that many names. Fewer, larger segments need less merging.
pub const BULK_COMMIT_PAUSE: Duration = Duration::from_millis(600);

/// A namespace that gains this many records while a batch of its names is indexed is being filled at full speed.
pub const UPLOAD_YIELD_RECORD_COUNT: u64 = 500;

/// It then waits this many times as long as the batch took, so that the upload keeps most of the processor,
pub const UPLOAD_YIELD_FACTOR: u32 = 15;

/// but no longer than this, since the upload may end meanwhile.
pub const UPLOAD_YIELD_TIME_MAX: Duration = Duration::from_secs(3);

/// Minimum time between text commits, which cost more than name commits.
pub const TEXT_COMMIT_PERIOD: Duration = Duration::from_secs(1);

/// A batch of names is committed once it has this many updates.
pub const BATCH_UPDATE_COUNT_MAX: usize = 20_000;

/// A batch of names is committed after this long, even if more changes wait.
pub const BATCH_TIME_MAX: Duration = Duration::from_millis(300);

/// Maximum number of namespaces followed concurrently per bucket.
pub const TAIL_COUNT_MAX: usize = 64;

/// A namespace that does not answer for this long is skipped for as long again, so that others can proceed.
pub const TAIL_TIMEOUT: Duration = Duration::from_secs(4);

/// Number of attempts to download a checkpoint before the index is rebuilt instead.
pub const RESTORE_ATTEMPT_COUNT: u32 = 5;

/// Pause after a bucket's work has failed.
pub const FAILURE_PAUSE: Duration = Duration::from_secs(2);

/// A namespace that is this many records behind is reported as still being indexed.
pub const LAG_REPORTED: u64 = 1000;

/// Maximum number of jobs held in memory. Files beyond these are found again when the queue has drained.
pub const JOB_COUNT_MAX: usize = 250_000;

/// Number of extra queue slots reserved for single saved files, which must not wait until a full queue has drained.
pub const RESERVED_JOB_COUNT: usize = 10_000;

/// Maximum number of attempts for a file that crashes its decoder.
pub const CRASH_COUNT_MAX: u32 = 3;

/// Maximum amount of extracted text awaiting a commit, in KiB. Jobs pause above it.
pub const PENDING_TEXT_KIB_MAX: u32 = 64 * 1024;

/// How long a request waits for its thumbnail; less than the client's timeout.
pub const RENDER_TIMEOUT: Duration = Duration::from_secs(45);

/// How long a node waits for another's part of a search.
pub const PEER_TIMEOUT: Duration = Duration::from_secs(3);

/// Maximum number of failed files that a node lists.
pub const FAILED_LISTED_COUNT: usize = 100;

/// Number of extra candidates fetched by a second query, if some of the first one's fail the final check.
pub const SPARE_MATCH_COUNT: u32 = 10;

/// Maximum number of text matches per node that get a snippet; each may cost a read of the text.
pub const SNIPPET_COUNT_MAX: usize = 100;

/// Snippet size in bytes.
pub const SNIPPET_SIZE: usize = 200;

/// Number of bytes of each text that the index stores for snippets. The rest comes from the cache.
pub const STORED_TEXT_SIZE: usize = 4 * KIB;

/// Number of bytes sampled to detect a text's language.
pub const LANGUAGE_SAMPLE_SIZE: usize = 512;

/// A word that this many documents have is not also looked for inside longer words, unless nothing is found.
pub const MATCH_COUNT_PLENTY: usize = 200;

/// If nothing is found, a word that fewer documents have may be a typo that they share.
pub const MATCH_COUNT_RARE: usize = 3;

/// With fewer matches, files that lack a word are shown too if they are more relevant.
pub const MATCH_COUNT_FEW: usize = 5;

/// Looking up one content by its key costs about as much as reading the keys of this many.
pub const LOOKUP_COST: usize = 300;

/// Number of best matches whose words are located for a closer ranking.
pub const RERANKED_COUNT: usize = 60;

/// Maximum number of words that one is taken for in each way: as their start, as a part, or as a typo.
pub const VARIANT_COUNT_MAX: usize = 200;

/// Maximum number of words per segment from which those are chosen.
pub const SCANNED_WORD_COUNT_MAX: usize = 2000;

/// Number of a word's variants that are located in the best matches.
pub const LOCATED_VARIANT_COUNT_MAX: usize = 8;

/// Shorter words are not taken for the start of a word in a text or a folder's name.
pub const START_LETTER_COUNT_MIN: usize = 3;

/// Shorter words are not taken for a part of a compound.
pub const PART_LETTER_COUNT_MIN: usize = 4;

/// Shorter words are not taken for compounds.
pub const COMPOUND_LETTER_COUNT_MIN: usize = 7;

/// Maximum size of a segment's list of compounds in memory: more than a million words.
pub const COMPOUND_LIST_SIZE_MAX: usize = 16 * MIB;

/// Number of a bucket's scans that wait for OCR in memory. A new scan waits for at most these.
pub const SCAN_BATCH_COUNT: usize = 8;

/// Number of documents that may be converted to a preview at once, if their ids differ in the right bits.
pub const CONVERSION_LOCK_COUNT: usize = 16;

/// Number of concurrent queries per job slot on a node. More would only slow each other down.
pub const QUERY_COUNT_PER_JOB: usize = 2;

/// Pause between key refreshes. A destroyed key stops working here after this long.
pub const KEY_REFRESH_PERIOD: Duration = Duration::from_secs(10);

/// Pause between checkpoints, and so the most work that a bucket's next owner repeats.
pub const CHECKPOINT_PERIOD: Duration = Duration::from_secs(300);

/// Buckets smaller than this have no checkpoint and are rebuilt from the files.
pub const CHECKPOINT_SIZE_MIN: u64 = 8 * MIB as u64;

/// Buffer size for copying or checking an index file.
pub const FILE_READ_SIZE: usize = 4 * MIB;

/// The longest pause between sweeps for unneeded data.
pub const SWEEP_PERIOD_MAX: Duration = Duration::from_secs(3600);

/// How many segments of a video are converted before its player asks for them.
pub const SEGMENT_AHEAD_COUNT: u32 = 3;
