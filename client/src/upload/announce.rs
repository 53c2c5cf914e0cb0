//! Tells a namespace's replicas which chunks of a large new file have been sent (decision 0060).
//!
//! Owns: never delaying or failing the upload. Whatever is lost here is downloaded after the commit.

use std::sync::Arc;

use env::time::{sleep, timeout};
use proto::seal::Receipt;
use proto::streaming::{ANNOUNCED_CHUNK_COUNT_MAX, AnnounceChunks, RunningUpload};
use tokio::sync::mpsc;
use types::limits::ANNOUNCEMENT_LIFETIME;
use types::{ChunkId, Path};

use crate::cluster::Cluster;
use crate::limits::{ANNOUNCED_FILE_SIZE_MIN, ANNOUNCEMENT_PAUSE};
use crate::namespace::Namespace;

/// Announces a chunk at one offset of a file. The upload counts as ended once all its announcers are dropped.
#[derive(Clone, Debug)]
pub(crate) struct Announcer {
    sent: mpsc::Sender<(u64, ChunkId, Receipt)>,
    offset: u64,
}

impl Announcer {
    /// For the start of a file; `None` if it is too small to gain anything.
    pub(crate) fn start(namespace: &Namespace, path: &Path, size: u64) -> Option<Self> {
        if size < ANNOUNCED_FILE_SIZE_MIN {
            return None;
        }
        let (cluster, namespace) = (namespace.cluster().clone(), namespace.id());
        let upload = RunningUpload { id: cluster.env.random.u64(), path: path.clone(), size };
        let (sent, received) = mpsc::channel(ANNOUNCED_CHUNK_COUNT_MAX);
        let first = AnnounceChunks { namespace, upload, first: 0, chunks: Vec::new(), is_last: false };
        env::task::spawn(announce(cluster, first, received));
        Some(Self { sent, offset: 0 })
    }

    /// The announcer of the file's next chunk.
    pub(crate) fn next_chunk(&mut self, size: usize) -> Self {
        let next = self.clone();
        self.offset += size as u64;
        next
    }

    /// The chunk was new to the cluster, so other devices are unlikely to have it.
    pub(super) fn note_sent(&self, id: ChunkId, receipt: Receipt) {
        let _ = self.sent.try_send((self.offset, id, receipt));
    }
}

async fn announce(
    cluster: Arc<Cluster>,
    mut next: AnnounceChunks,
    mut sent: mpsc::Receiver<(u64, ChunkId, Receipt)>,
) {
    while !next.is_last {
        sleep(ANNOUNCEMENT_PAUSE).await;
        // A slow upload announces nothing in between, to show that it is alive.
        let _ =
            timeout(ANNOUNCEMENT_LIFETIME / 4, sent.recv_many(&mut next.chunks, ANNOUNCED_CHUNK_COUNT_MAX))
                .await;
        next.is_last = sent.is_closed();
        if next.first == 0 && (next.is_last || next.chunks.is_empty()) {
            continue;
        }
        if !cluster.tell_voters(next.namespace.slot(), &next).await {
            return;
        }
        next.first += std::mem::take(&mut next.chunks).len() as u64;
    }
}
