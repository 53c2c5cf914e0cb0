//! Arguments for `cloudsync extract`.

use std::path::PathBuf;

use clap::Args;

/// The files, and what to derive from them.
#[derive(Debug, Args)]
pub struct ExtractArgs {
    /// Make a thumbnail whose longest side has this many pixels, instead of printing the text
    #[arg(long, value_name = "PIXELS")]
    pub thumbnail: Option<u32>,
    /// Also read scans and pictures with OCR, in these languages, such as --ocr=eng+deu
    #[arg(long, value_name = "LANGUAGES", num_args = 0..=1, require_equals = true, default_missing_value = "eng", conflicts_with = "thumbnail")]
    pub ocr: Option<String>,
    /// Convert an Office document to a PDF, instead of printing the text
    #[arg(long, conflicts_with_all = ["thumbnail", "ocr"])]
    pub preview: bool,
    /// Save each result in this directory, as NAME.txt, NAME.jpeg, NAME.png or NAME.pdf
    #[arg(long, value_name = "DIR")]
    pub save: Option<PathBuf>,
    /// Local files
    #[arg(required = true)]
    pub files: Vec<PathBuf>,
}
