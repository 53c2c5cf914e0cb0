//! Arguments for `cloudsync extract`.

use std::path::PathBuf;

use clap::Args;

/// The files, and what to derive from them.
#[derive(Debug, Args)]
pub struct ExtractArgs {
    /// Make a thumbnail whose longest side has this many pixels, instead of printing the text
    #[arg(long, value_name = "PIXELS")]
    pub thumbnail: Option<u32>,
    /// Save each result in this directory, as NAME.txt, NAME.jpeg or NAME.png
    #[arg(long, value_name = "DIR")]
    pub save: Option<PathBuf>,
    /// Local files
    #[arg(required = true)]
    pub files: Vec<PathBuf>,
}
