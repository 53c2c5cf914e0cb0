//! Tries each external program on a small file, for `doctor`.

use bytes::Bytes;

use crate::job::{ExtractError, Extracted, Extractor, Input, Task};
use crate::tools::{
    ExternalTool, FFMPEG, HEIF_CONVERT, LIBREOFFICE, PDFTOPPM, PDFTOTEXT, TESSERACT, TIFF2RGBA,
};

/// The word in the samples that have text.
const WORD: &str = "sample";
const TILE: Task = Task::Thumbnail(256);

macro_rules! sample {
    ($tool:expr, $task:expr, $name:literal) => {
        ToolSample {
            tool: $tool,
            task: $task,
            name: $name,
            bytes: include_bytes!(concat!("../samples/", $name)),
        }
    };
}

/// A file that only a working tool converts.
#[derive(Clone, Copy, Debug)]
pub struct ToolSample {
    /// What it tries.
    pub tool: ExternalTool,
    task: Task,
    name: &'static str,
    bytes: &'static [u8],
}

/// One for each tool.
pub const TOOL_SAMPLES: [ToolSample; 7] = [
    sample!(PDFTOTEXT, Task::Text, "page.pdf"),
    sample!(PDFTOPPM, TILE, "page.pdf"),
    sample!(HEIF_CONVERT, TILE, "photo.heic"),
    sample!(FFMPEG, TILE, "video.mp4"),
    sample!(TIFF2RGBA, TILE, "palette.tif"),
    sample!(TESSERACT, Task::Recognize, "scan.png"),
    sample!(LIBREOFFICE, Task::Preview, "letter.rtf"),
];

impl ToolSample {
    /// Converts it, with OCR in these languages.
    pub async fn convert(&self, extractor: &dyn Extractor, languages: &str) -> Result<(), ExtractError> {
        self.tool.find()?;
        let input = Input::whole(self.name, Bytes::from_static(self.bytes));
        match extractor.extract(self.task, Input { languages: languages.to_owned(), ..input }).await? {
            // A language in another script cannot read the sample.
            Extracted::Text(found) if !found.text.contains(WORD) && languages.contains("eng") => {
                Err(ExtractError::refused("the sample's text was not found"))
            }
            _ => Ok(()),
        }
    }
}
