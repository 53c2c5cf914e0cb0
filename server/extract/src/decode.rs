//! Runs a task in the calling process.

use std::panic::{AssertUnwindSafe, catch_unwind};

use crate::job::{ExtractError, Extracted, Input, Task};
use crate::limits::PREVIEW_SIZE_MAX;
use crate::ocr::Ocr;
use crate::{formats, office, picture, text, video};

/// Runs `task` without a sandbox, and blocks. This is what a worker does; call it directly only for trusted files.
pub fn extract_in_process(task: Task, input: &Input) -> Result<Extracted, ExtractError> {
    formats::ranges(task, &input.name, input.size)?;
    let decode = || match task {
        Task::Text => text::extract(input, None).map(Extracted::Text),
        Task::Thumbnail(side) if formats::has_preview(&input.name) => {
            let pdf = Input::whole("a.pdf", preview(input)?.into());
            picture::thumbnail(&pdf, side).map(Extracted::Thumbnail)
        }
        Task::Thumbnail(side) => picture::thumbnail(input, side).map(Extracted::Thumbnail),
        Task::Recognize => text::extract(input, Some(Ocr::new(&input.languages)?)).map(Extracted::Text),
        Task::Preview => preview(input).map(Extracted::Preview),
        Task::Video => video::plan(input).map(Extracted::Video),
        Task::Segment(segment) => video::convert(input, segment).map(Extracted::Segment),
    };
    // libjpeg reports errors by unwinding, and other decoders panic on some damaged files.
    catch_unwind(AssertUnwindSafe(decode)).unwrap_or_else(|panic| {
        let message = panic.downcast_ref::<String>().map(String::as_str);
        let message = message.or(panic.downcast_ref::<&str>().copied());
        Err(ExtractError::unreadable("file", message.unwrap_or("the decoder gave up")))
    })
}

fn preview(input: &Input) -> Result<Vec<u8>, ExtractError> {
    Some(office::to_pdf(input)?).filter(|pdf| pdf.len() <= PREVIEW_SIZE_MAX).ok_or_else(|| {
        ExtractError::Refused(format!("the preview would be larger than {} MiB", PREVIEW_SIZE_MAX >> 20))
    })
}
