//! Limits that only this crate uses, each with its reason (I-BOUND). Shared limits are in `types::limits`.

use std::time::Duration;

const MIB: u64 = 1 << 20;

/// Maximum text kept from one file: about 1,500 pages.
pub const TEXT_SIZE_MAX: usize = 4 << 20;
/// Maximum size of a document or picture. The caller and the worker each hold all of it in memory.
pub const FILE_SIZE_MAX: u64 = 128 * MIB;
/// Maximum number of bytes read from an HTML, XML or RTF file, most of which is not text.
pub const MARKUP_SIZE_MAX: u64 = 16 * MIB;
/// Number of bytes read from the start of a large video: the first keyframes at 400 Mbit/s, or an index and a keyframe.
pub const VIDEO_HEAD_SIZE: u64 = 24 * MIB;
/// Minimum bytes read from the end of a large video, where cameras put the index.
pub const VIDEO_TAIL_SIZE_MIN: u64 = 8 * MIB;
/// Maximum bytes read from the end of a large video: the index of about ten hours.
pub const VIDEO_TAIL_SIZE_MAX: u64 = 64 * MIB;
/// A video's index grows with it. Except at very low bit rates, there are at least this many bytes per index byte.
pub const VIDEO_SIZE_PER_INDEX_BYTE: u64 = 100;

const _: () = assert!(VIDEO_HEAD_SIZE + VIDEO_TAIL_SIZE_MAX <= FILE_SIZE_MAX);

/// A zip container is read until it has inflated to this size, whatever its headers claim.
pub const INFLATED_SIZE_MAX: u64 = 256 * MIB;
/// How deeply forwarded messages are followed.
pub const MAIL_DEPTH_MAX: usize = 8;
/// How deeply files inside files are opened: a document in a mail in a mail.
pub const NESTING_DEPTH_MAX: usize = 3;
/// How deeply RTF groups may nest. Word's own files stay below 30.
pub const RTF_DEPTH_MAX: usize = 1024;
/// Maximum number of PDF pages read. At 2 KiB a page, they fill [`TEXT_SIZE_MAX`].
pub const PDF_PAGE_COUNT_MAX: u32 = 2000;
/// Maximum number of PDF bookmarks read: ten a page.
pub const PDF_BOOKMARK_COUNT_MAX: u32 = 10 * PDF_PAGE_COUNT_MAX;
/// Number of bytes sampled to detect a text's encoding, starting at the first non-ASCII byte.
pub const ENCODING_SAMPLE_SIZE: usize = 64 << 10;
/// How far into a picture its size is looked for. In a JPEG it follows up to 64 KiB of EXIF data.
pub const PICTURE_HEADER_SIZE_MAX: u64 = 80 << 10;
/// How far into a file a signature may be, where a format allows a preamble.
pub const PREAMBLE_SIZE_MAX: usize = 4096;

/// A page with a picture counts as scanned if its text layer has at most this many letters, such as a page number,
pub const SCAN_LETTER_COUNT_MAX: usize = 80;
/// or this many, such as a signature's stamp,
pub const STAMP_LETTER_COUNT_MAX: usize = 600;
/// if the picture has this many square inches: most of a sheet of A4.
pub const SCAN_AREA_MIN: f64 = 70.0;
/// More letters are still a stamp if they stand in at most this many tenths of the page's height.
pub const STAMP_BAND_COUNT_MAX: usize = 3;
/// From this many on, single letters in a row are also read as a word.
pub const SPACED_LETTER_COUNT_MIN: usize = 4;
/// A scanned page has a picture with at least this many pixels a side.
pub const SCAN_SIDE_MIN: u32 = 500;
/// The languages that OCR expects unless it is told others.
pub const OCR_LANGUAGES_DEFAULT: &str = "eng";
/// Maximum number of pages and pictures of one file that OCR reads, in about ten minutes.
pub const OCR_PAGE_COUNT_MAX: usize = 200;
/// The longest side of a page for OCR: A4 at 300 dpi.
pub const OCR_SIDE: u32 = 3508;
/// Smaller pictures are icons, which OCR skips.
pub const OCR_SIDE_MIN: u32 = 129;
/// Thinner pictures are rules and borders.
pub const OCR_THICKNESS_MIN: u32 = 12;
/// Tesseract's confidence, out of 100, at which a word counts as read.
pub const OCR_CONFIDENCE_MIN: f32 = 60.0;
/// OCR skips a photo in which less than this looks like paper.
pub const PAPER_PERCENT_MIN: usize = 15;
/// It still reads one in which this many pixels of a thousand look like ink, on paper of any colour.
pub const INK_PERMILLE_MIN: usize = 4;
/// A page is levelled if it is tilted by this many degrees. Tesseract copes with less, and tries quarter turns itself.
pub const TILT_DEGREES: std::ops::RangeInclusive<f32> = 2.0..=30.0;
/// Wall-clock time limit for OCR, which runs a program for each page.
pub const OCR_WALL_TIME_MAX: Duration = Duration::from_secs(3600);

/// Maximum number of pages in a preview. A large sheet would print as thousands.
pub const PREVIEW_PAGE_COUNT_MAX: u32 = 500;
/// Maximum size of a preview, which travels in one frame.
pub const PREVIEW_SIZE_MAX: usize = 15 << 20;

/// The length of a video's segments: short enough for a quick start, and a whole number of AAC frames.
pub const SEGMENT_MS: u32 = 2048;
/// The shorter sides and the bit rates of converted videos. The first leaves room on a link of 1 Mbit/s.
pub const RENDITIONS: [(u32, u32); 2] = [(360, 600_000), (720, 2_500_000)];
/// The bit rate of their sound. It is the same in both, so that a switch is not heard.
pub const AUDIO_BIT_RATE: u32 = 96_000;
/// Their highest frame rate.
pub const FRAME_RATE_MAX: f64 = 30.0;
/// Their lowest, so that each segment has a frame.
pub const FRAME_RATE_MIN: f64 = 5.0;
/// Maximum size of a segment: four times what the highest rate gives. An edge caches it like a chunk.
pub const SEGMENT_SIZE_MAX: usize = 4 << 20;
/// The same while its sound is not compressed. That starts at the keyframe before it, which may lie four minutes back.
pub const UNIFORM_SEGMENT_SIZE_MAX: u64 = 64 << 20;
/// How far a segment's clock is ahead of the video's, so that none of its times is negative.
pub const CLOCK_LEAD_MS: u32 = 1000;
/// Maximum length of a video that is converted. Its playlist has 21,000 segments.
pub const VIDEO_MS_MAX: u32 = 12 * 3_600_000;
/// A video whose packets end this much earlier than it says is cut off.
pub const VIDEO_CUT_OFF_MS_MAX: u32 = 5000;

/// A tile shows only a part of a picture that is more than this many times as long as it is wide.
pub const TILE_RATIO_MAX: u32 = 3;
/// The longest side of a tile.
pub const TILE_SIDE: u32 = 256;
/// Maximum length of a thumbnail's side, in pixels.
pub const SIDE_MAX: u32 = 2048;
/// Maximum pixel count for a picture decoded at full size, which takes up to 8 bytes a pixel.
pub const PIXEL_COUNT_MAX: u64 = 100_000_000;
/// Maximum pixel count for a JPEG, which is decoded at an eighth of its size. Phones take pictures of 200 megapixels.
pub const JPEG_PIXEL_COUNT_MAX: u64 = 256_000_000;
/// Maximum memory for one decoded picture, or for a converter's output.
pub const DECODED_SIZE_MAX: u64 = 4 * PIXEL_COUNT_MAX;
/// Maximum pixel count for a video frame: 8K, with room for padding.
pub const FRAME_PIXEL_COUNT_MAX: u64 = 36_000_000;
/// Maximum size of an SVG file. Its parsed tree takes about thirty times as much memory.
pub const SVG_SIZE_MAX: usize = 16 << 20;

/// Private memory limit for a job, and for each program that it starts.
pub const MEMORY_SIZE_MAX: u64 = 1024 * MIB;
/// Address space limit for a job or program. It also covers libraries, reservations and shared mappings.
pub const ADDRESS_SPACE_SIZE_MAX: u64 = 4 * MEMORY_SIZE_MAX;
/// CPU time limit for a job or program. 2,000 pages of PDF take about ten seconds.
pub const CPU_TIME_MAX: Duration = Duration::from_secs(30);
/// Wall-clock time limit for a job. It is generous because jobs yield to all other work, and only has to catch one that
/// hangs.
pub const WALL_TIME_MAX: Duration = Duration::from_secs(300);
/// Maximum number of files that a job may have open.
pub const DESCRIPTOR_COUNT_MAX: u64 = 256;
/// Maximum size of a job's reply: an incompressible PNG at the largest thumbnail size.
pub const REPLY_SIZE_MAX: u64 = 20 * MIB;
/// Maximum length of a reason or placeholder in a reply.
pub const REASON_SIZE_MAX: usize = 300;
/// A worker exits after this time without a job.
pub const WORKER_IDLE_MAX: Duration = Duration::from_secs(60);
/// Maximum size of a UTF-8 text that the caller handles itself. It needs no decoder, and takes less time than a fork.
pub const INLINE_TEXT_SIZE_MAX: u64 = 128 << 10;

const _: () = assert!(2 * DECODED_SIZE_MAX + FILE_SIZE_MAX < MEMORY_SIZE_MAX);
const _: () = assert!(4 * (SIDE_MAX as u64).pow(2) + MIB < REPLY_SIZE_MAX);
const _: () = assert!((PREVIEW_SIZE_MAX as u64) < REPLY_SIZE_MAX);
