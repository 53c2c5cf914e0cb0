//! Runs a task in the calling process.

use std::panic::{AssertUnwindSafe, catch_unwind};

use crate::job::{ExtractError, Extracted, Input, Task};
use crate::{formats, picture, text};

/// Runs `task` without a sandbox, and blocks. This is what a worker does; call it directly only for trusted files.
pub fn extract_in_process(task: Task, input: &Input) -> Result<Extracted, ExtractError> {
    formats::ranges(task, &input.name, input.size)?;
    let decode = || match task {
        Task::Text => text::extract(input).map(Extracted::Text),
        Task::Thumbnail(side) => picture::thumbnail(input, side).map(Extracted::Thumbnail),
    };
    // libjpeg reports errors by unwinding, and other decoders panic on some damaged files.
    catch_unwind(AssertUnwindSafe(decode)).unwrap_or_else(|panic| {
        let message = panic.downcast_ref::<String>().map(String::as_str);
        let message = message.or(panic.downcast_ref::<&str>().copied());
        Err(ExtractError::unreadable("file", message.unwrap_or("the decoder gave up")))
    })
}
