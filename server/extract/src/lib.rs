//! Turns a file's bytes into text, a thumbnail, a preview or a playable video, in sandboxed processes.
//!
//! Owns: the supported formats, their decoders and their limits.
//! Knows nothing of: the cluster, permissions, result storage.

mod confinement;
mod decode;
mod formats;
pub mod fuzz;
mod job;
mod limits;
mod ocr;
mod office;
mod picture;
mod samples;
mod sandbox;
#[cfg(test)]
mod tests;
mod text;
mod tools;
mod video;
mod worker;

pub use confinement::{can_confine_files, landlock_abi};
pub use decode::extract_in_process;
pub use formats::{
    can_have_print, has_preview, has_text, has_thumbnail, is_slow, is_video, needs_probe, ranges,
};
pub use job::{ExtractError, Extracted, Extractor, FileText, Input, Taken, Task, Thumbnail};
pub use limits::{FILE_SIZE_MAX, OCR_LANGUAGES_DEFAULT, PREAMBLE_SIZE_MAX, SEGMENT_MS};
pub use picture::date_in_name;
pub use samples::{TOOL_SAMPLES, ToolSample};
pub use sandbox::Sandbox;
pub use text::is_text;
pub use tools::ExternalTool;
pub use video::{Rendition, VideoPlan, VideoSegment};
pub use worker::{NO_LANDLOCK, WORKER_COMMAND, run_worker};
