//! The caller's side of the sandbox: a pool of workers, whose replies it does not trust.

use std::sync::{Mutex, MutexGuard, PoisonError};

use async_trait::async_trait;
use env::fork_server::ForkServer;

use crate::job::{ExtractError, Extracted, Extractor, Input, Task, Thumbnail};
use crate::limits::{
    OCR_WALL_TIME_MAX, PREVIEW_SIZE_MAX, REASON_SIZE_MAX, REPLY_SIZE_MAX, SEGMENT_SIZE_MAX, TEXT_SIZE_MAX,
    WALL_TIME_MAX,
};
use crate::worker::{WORKER_COMMAND, encode_request};
use crate::{formats, text, tools};

/// Runs each task in a confined process of its own. There is one worker for each concurrent call, so the caller must
/// bound them.
#[derive(Debug, Default)]
pub struct Sandbox {
    idle: Mutex<Vec<ForkServer>>,
}

impl Sandbox {
    fn idle(&self) -> MutexGuard<'_, Vec<ForkServer>> {
        self.idle.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Prefers the most recently used worker, so that the surplus times out.
    fn take_worker(&self) -> std::io::Result<ForkServer> {
        let alive = std::iter::from_fn(|| self.idle().pop()).find(ForkServer::is_alive);
        alive.map_or_else(|| ForkServer::start(WORKER_COMMAND), Ok)
    }
}

#[async_trait]
impl Extractor for Sandbox {
    async fn extract(&self, task: Task, input: Input) -> Result<Extracted, ExtractError> {
        formats::ranges(task, &input.name, input.size)?;
        if task == Task::Text
            && let Some(text) = text::without_decoder(&input)
        {
            return Ok(Extracted::Text(text));
        }
        let crashed = ExtractError::Crashed;
        let mut worker =
            self.take_worker().map_err(|e| crashed(format!("no worker could be started: {e}")))?;
        let (size, request) = (input.size, encode_request(task, input));
        let time_max = if task == Task::Recognize { OCR_WALL_TIME_MAX } else { WALL_TIME_MAX };
        let (status, reply) = env::time::timeout(time_max, worker.run(&request, REPLY_SIZE_MAX))
            .await
            .map_err(|_| crashed(format!("the decoder took more than {} s", time_max.as_secs())))?
            .map_err(|e| crashed(format!("the worker was lost: {e}")))?;
        self.idle().push(worker);
        if !status.success() {
            return Err(tools::crash("the decoder", status));
        }
        match postcard::from_bytes(&reply) {
            Ok(Ok(extracted)) if is_valid(task, size, &extracted) => Ok(extracted),
            Ok(Err(ExtractError::Refused(reason))) => Err(ExtractError::Refused(one_line(&reason))),
            Ok(Err(ExtractError::MissingTool(reason))) => Err(ExtractError::MissingTool(one_line(&reason))),
            Ok(Err(ExtractError::Crashed(reason))) => Err(crashed(one_line(&reason))),
            _ => Err(crashed("the decoder sent an invalid reply".into())),
        }
    }

    fn can_recognize(&self) -> bool {
        tools::TESSERACT.find().is_ok()
    }
}

/// A subverted decoder must not choose the media type that browsers are sent.
fn is_valid(task: Task, size: u64, extracted: &Extracted) -> bool {
    match (task, extracted) {
        (Task::Text | Task::Recognize, Extracted::Text(found)) => found.text.len() <= TEXT_SIZE_MAX,
        (Task::Preview, Extracted::Preview(pdf)) => {
            pdf.starts_with(b"%PDF-") && pdf.len() <= PREVIEW_SIZE_MAX
        }
        (Task::Thumbnail(_), Extracted::Thumbnail(Thumbnail { media_type, placeholder, .. })) => {
            matches!(media_type.as_str(), "image/jpeg" | "image/png") && placeholder.len() <= REASON_SIZE_MAX
        }
        (Task::Video, Extracted::Video(plan)) => plan.as_ref().is_none_or(|plan| plan.is_valid(size)),
        (Task::Segment(_), Extracted::Segment(stream)) => stream.len() <= SEGMENT_SIZE_MAX,
        _ => false,
    }
}

/// Sanitizes a decoder's error message, which may quote the file.
fn one_line(reason: &str) -> String {
    reason.chars().map(|c| if c.is_control() { ' ' } else { c }).take(REASON_SIZE_MAX).collect()
}
