//! Turns a file's bytes into text or a thumbnail, in sandboxed processes.
//!
//! Owns: the supported formats, their decoders and their limits.
//! Knows nothing of: the cluster, permissions, result storage.

mod confinement;
mod decode;
mod formats;
mod job;
mod limits;
mod picture;
mod sandbox;
#[cfg(test)]
mod tests;
mod text;
mod tools;
mod worker;

pub use confinement::{can_confine_files, landlock_abi};
pub use decode::extract_in_process;
pub use formats::{has_text, has_thumbnail, is_slow, ranges};
pub use job::{ExtractError, Extracted, Extractor, Input, Taken, Task, Thumbnail};
pub use picture::date_in_name;
pub use sandbox::Sandbox;
pub use tools::{EXTERNAL_TOOLS, ExternalTool};
pub use worker::{WORKER_COMMAND, run_worker};
