//! Versions become files again, and trees of them directories: every chunk is checked against its hash, and a file
//! appears under its name only when it is whole.
//!
//! Owns: what a download offers. `plan` and `layout` decide how a version is read and `flow` reads it; `file` writes it;
//! `target` decides what becomes of what is there, `entry` and `dir` do it; `tree` walks.
//! Knows nothing of: who may read, who holds a chunk.

mod attributes;
mod dir;
mod durable;
mod entry;
mod error;
mod file;
mod flow;
mod hard_links;
mod hole;
mod layout;
mod partial;
mod pieces;
mod plan;
mod remove;
mod rules;
mod target;
mod tree;
mod work_queue;

use std::ops::Range;
use std::sync::Arc;

use env::time::Instant;

use crate::blocks::Blocks;
use layout::FileLayout;

pub use file::download_file;
pub use partial::is_partial;
pub use pieces::Pieces;
pub use tree::Downloader;

/// The content of one version, ready to be read.
#[derive(Debug)]
pub struct Download {
    blocks: Arc<Blocks>,
    layout: FileLayout,
    /// What of it can be read.
    range: Range<u64>,
    /// When the oldest of its tickets was handed out, or later.
    since: Instant,
}

impl Download {
    /// Bytes of the file.
    pub fn size(&self) -> u64 {
        self.layout.size()
    }
}
