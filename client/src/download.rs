//! Downloads files and directory trees. Every chunk is verified against its hash, and a file appears under
//! its name only once complete.
//!
//! Owns: the download API. `plan` and `layout` decide how to read a version, `flow` reads it and `file`
//! writes it. `target` decides what happens to existing entries, `entry` and `dir` carry that out, and `tree`
//! walks the source. `walk` takes entries from another source.
//! Knows nothing of: permissions, chunk locations.

mod attributes;
mod cached;
mod dir;
mod drop_behind;
mod durable;
mod edge;
mod entry;
mod error;
mod file;
mod flow;
mod hard_links;
mod hole;
mod lan;
mod layout;
mod partial;
mod pieces;
mod plan;
mod remove;
mod rules;
mod taken;
mod target;
mod tree;
mod walk;
mod window;
mod work_queue;

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use env::time::Instant;
use proto::edge::EdgeTicket;
use types::ChunkId;

use crate::blocks::Blocks;
use layout::FileLayout;
pub(crate) use layout::ReadStep;

pub use file::download_file;
pub(crate) use hole::{is_zeros, write_piece};
pub use partial::is_partial;
pub use pieces::Pieces;
pub use tree::Downloader;
pub use walk::download_walk;
pub(crate) use window::copy_all;

/// The content of one version, ready to be read.
#[derive(Debug)]
pub struct Download {
    blocks: Arc<Blocks>,
    layout: FileLayout,
    /// The readable byte range.
    range: Range<u64>,
    /// All its tickets were issued at or after this time.
    since: Instant,
    /// The latest page of tickets for the edge, if there is one.
    edge_tickets: tokio::sync::Mutex<BTreeMap<ChunkId, EdgeTicket>>,
}

impl Download {
    /// File size in bytes.
    pub fn size(&self) -> u64 {
        self.layout.size()
    }
}
