//! Uploads local files and trees, without the chunks that the caller has lately sent or can read.
//!
//! Owns: the upload API. For a file, `plan` and `store` decide, `flow` executes, `source` and `cut` read, `send` sends.
//! For a tree, `decide` classifies each entry, `tree` executes, `walk` scans the source and `target_listing`
//! the target. `stream` uploads streams, and `quota` checks for space before anything is sent.
//! Knows nothing of: chunk locations, request routing.
//!
//! Servers keep no upload session: an interrupted put is simply rerun, and pinning reveals which chunks it has sent
//! (decision 0005). Clients that cannot chunk and hash, such as browsers, use `resume`.

mod announce;
mod chunks;
mod cut;
mod decide;
mod ends;
mod flow;
mod plan;
mod quota;
mod reserve;
mod resume;
mod send;
mod source;
mod store;
mod stream;
mod target_listing;
mod tree;
mod tree_plan;
mod walk;

use std::path::Path as LocalPath;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use tokio::sync::Semaphore;
use types::limits::UPLOAD_WINDOW_SIZE;
use types::{NamespaceId, Path, Result, printable};

use crate::blocks::Blocks;
use crate::cluster::Cluster;
use crate::limits::SOURCE_FILE_COUNT_MAX;
use crate::namespace::Namespace;
pub(crate) use announce::Announcer;
pub(crate) use cut::{CutChunk, Cutter};
pub use ends::{FileState, Uploaded};
#[cfg(test)]
pub(crate) use flow::tests::fake;
pub use plan::has_bytes;
use plan::{FileOptions, UploadPlan};
use quota::QuotaAccount;
pub(crate) use reserve::quota_exceeded;
pub use resume::{Keeper, Kept, Resumed};
pub(crate) use send::ChunkSender;
pub(crate) use source::{open, unreadable};
pub(crate) use store::StorePlan;
pub use tree::MirrorSurvey;
pub(crate) use walk::is_data_dir;

/// Counters for progress and reports, shared by all transfers of a command.
#[derive(Debug, Default)]
pub struct Progress {
    /// Bytes that are stored, or written to a local file. A file that is read again counts again.
    pub bytes_done: AtomicU64,
    /// Completed files.
    pub files_done: AtomicU64,
    /// Files whose content was unchanged; included in `files_done`.
    pub files_unchanged: AtomicU64,
    /// Bytes discovered so far, when the total is not counted in advance.
    pub bytes_found: AtomicU64,
    /// Files discovered so far, when the total is not counted in advance.
    pub files_found: AtomicU64,
}

/// Uploads files to one namespace. The uploads share a memory window and a batch queue.
#[derive(Debug)]
pub struct Uploader {
    cluster: Arc<Cluster>,
    namespace: Arc<Namespace>,
    blocks: Arc<Blocks>,
    window: Arc<Semaphore>,
    open_files: Arc<Semaphore>,
    quota: Arc<QuotaAccount>,
    progress: Arc<Progress>,
}

impl Uploader {
    /// An uploader that counts into `progress`.
    pub fn new(
        cluster: Arc<Cluster>,
        namespace: Arc<Namespace>,
        blocks: Arc<Blocks>,
        progress: Arc<Progress>,
    ) -> Self {
        let window = Arc::new(Semaphore::new(UPLOAD_WINDOW_SIZE));
        let open_files = Arc::new(Semaphore::new(SOURCE_FILE_COUNT_MAX));
        Self { cluster, namespace, blocks, window, open_files, quota: Arc::default(), progress }
    }

    /// An uploader for another namespace that shares this one's resources.
    fn for_namespace(&self, namespace: NamespaceId) -> Self {
        Self {
            cluster: self.cluster.clone(),
            namespace: Arc::new(self.namespace.for_namespace(namespace)),
            blocks: self.blocks.clone(),
            window: self.window.clone(),
            open_files: self.open_files.clone(),
            quota: Arc::default(),
            progress: self.progress.clone(),
        }
    }

    /// The same uploader, but its chunks travel in another caller's name.
    pub(crate) fn sending_through(&self, blocks: Arc<Blocks>) -> Self {
        Self {
            cluster: self.cluster.clone(),
            namespace: self.namespace.clone(),
            blocks,
            window: self.window.clone(),
            open_files: self.open_files.clone(),
            quota: self.quota.clone(),
            progress: self.progress.clone(),
        }
    }

    /// Stores a local file as the newest version at `target`, whose state was `state` when the caller looked.
    ///
    /// `Conflict` when the target is in another state by now, or when the file keeps changing while it is read;
    /// `Invalid` when it is too large.
    pub async fn upload_file(
        &self,
        source: &LocalPath,
        target: &Path,
        state: &FileState,
    ) -> Result<Uploaded> {
        let plan = UploadPlan::new(target, state, FileOptions::default());
        self.perform(source, plan).await.map_err(|e| e.context(printable(source)))
    }
}
