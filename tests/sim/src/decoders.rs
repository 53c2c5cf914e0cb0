//! Decoders for simulated nodes, which cannot start processes.

use std::sync::atomic::{AtomicU64, Ordering};

use async_trait::async_trait;
use env::time::sleep;
use extract::{ExtractError, Extracted, Extractor, FileText, Input, Task, Thumbnail};

use types::TextGap;

use crate::limits::SIM_DECODE_TIME;

/// Uses a file's bytes as both its text and its thumbnail. A file that starts with `poison` crashes the
/// decoder, and one that starts with `scan` has text only for OCR.
#[derive(Debug, Default)]
pub struct SimDecoders {
    runs: AtomicU64,
}

impl SimDecoders {
    /// How often a decoder has run.
    pub fn run_count(&self) -> u64 {
        self.runs.load(Ordering::Relaxed)
    }
}

#[async_trait]
impl Extractor for SimDecoders {
    async fn extract(&self, task: Task, input: Input) -> Result<Extracted, ExtractError> {
        self.runs.fetch_add(1, Ordering::Relaxed);
        sleep(SIM_DECODE_TIME).await;
        let bytes: Vec<u8> = input.extents.iter().flat_map(|(_, bytes)| bytes.iter().copied()).collect();
        if bytes.starts_with(b"poison") {
            return Err(ExtractError::Crashed("the decoder ran out of memory".to_owned()));
        }
        Ok(match task {
            Task::Text if bytes.starts_with(b"scan") => {
                Extracted::Text(FileText { text: String::new(), gap: Some(TextGap::NoTextLayer) })
            }
            Task::Text | Task::Recognize => {
                Extracted::Text(FileText { text: String::from_utf8_lossy(&bytes).into_owned(), gap: None })
            }
            Task::Preview => Extracted::Preview(bytes),
            Task::Video | Task::Segment(_) => {
                return Err(ExtractError::MissingTool("ffmpeg is missing".to_owned()));
            }
            Task::Thumbnail(size) => Extracted::Thumbnail(Thumbnail {
                media_type: "image/jpeg".to_owned(),
                placeholder: bytes.iter().copied().take(8).collect(),
                bytes,
                width: size,
                height: size,
                taken: None,
            }),
        })
    }

    fn can_recognize(&self) -> bool {
        true
    }
}
