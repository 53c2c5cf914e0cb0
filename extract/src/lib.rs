//! Turns a file's bytes into text or a thumbnail, in sandboxed processes.
//!
//! Owns: the supported formats, their decoders and their limits.
//! Knows nothing of: the cluster, permissions, or where results are stored.

mod formats;
mod job;
mod limits;

use async_trait::async_trait;
use env::Env;

pub use formats::{has_text, has_thumbnail, is_slow, ranges};
pub use job::{ExtractError, Extracted, Extractor, Input, Task, Thumbnail};

/// Runs `task` without a sandbox. So far it reads UTF-8 text only.
pub fn extract_in_process(task: Task, input: &Input) -> Result<Extracted, ExtractError> {
    let bytes: Vec<u8> = input.extents.iter().flat_map(|(_, bytes)| bytes.iter().copied()).collect();
    match (task, formats::family(&input.name)) {
        (Task::Text, Some(formats::Family::Plain)) => {
            Ok(Extracted::Text(String::from_utf8_lossy(&bytes).into()))
        }
        _ => Err(ExtractError::Refused("this format has no decoder".into())),
    }
}

/// Runs tasks. So far it does so in this process.
#[derive(Debug)]
pub struct Sandbox;

impl Sandbox {
    /// Starts nothing.
    pub fn new(_env: &Env) -> Self {
        Self
    }
}

#[async_trait]
impl Extractor for Sandbox {
    async fn extract(&self, task: Task, input: Input) -> Result<Extracted, ExtractError> {
        extract_in_process(task, &input)
    }
}
