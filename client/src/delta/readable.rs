//! The stored files from which an upload may take chunks, since its sender can read them (decision 0022).
//!
//! These only save bytes. Whatever fails here, the chunk is sent instead.

use std::sync::Arc;
use std::time::Duration;

use futures::future::{BoxFuture, FutureExt, Shared, join_all, ready};
use proto::files::FileRef;
use proto::lookalikes::FileLook;
use proto::seal::Receipt;
use types::{ChunkId, InodeId, Result};

use super::remote::RemoteContent;
use crate::blocks::Blocks;
use crate::limits::{LOOKALIKE_SIZE_MIN, LOOKALIKE_WAIT_MAX, LOOKALIKE_WAIT_MIN, LOOKALIKE_WAIT_SIZE};
use crate::namespace::Namespace;

/// The files, once they have been opened.
#[derive(Clone, Debug)]
pub(crate) struct ReadableFiles(Shared<BoxFuture<'static, Arc<[Arc<RemoteContent>]>>>);

impl ReadableFiles {
    /// The version that an upload replaces.
    pub(super) fn of(previous: Arc<RemoteContent>) -> Self {
        Self(ready(Arc::from([previous])).boxed().shared())
    }

    /// Starts to open the file that an upload replaces.
    pub(crate) fn replaced(blocks: &Arc<Blocks>, namespace: &Arc<Namespace>, inode: InodeId) -> Option<Self> {
        let (blocks, namespace) = (blocks.clone(), namespace.clone());
        (!blocks.is_in_node())
            .then(|| Self::start(async move { vec![open(blocks, &namespace, inode).await] }))
    }

    /// Starts to look for files that a new one may be a copy of, unless it is cheaper to send.
    pub(crate) fn like(blocks: &Arc<Blocks>, namespace: &Arc<Namespace>, file: FileLook) -> Option<Self> {
        let is_worthwhile = file.size >= LOOKALIKE_SIZE_MIN && !blocks.is_in_node();
        let (blocks, namespace) = (blocks.clone(), namespace.clone());
        let wait = Duration::from_secs(file.size / LOOKALIKE_WAIT_SIZE)
            .clamp(LOOKALIKE_WAIT_MIN, LOOKALIKE_WAIT_MAX);
        let find = async move {
            let found = env::time::timeout(wait, blocks.find_lookalikes(namespace.id(), file)).await;
            let opens = found.into_iter().flatten().flatten().map(|(id, inode)| {
                let (blocks, namespace) = (blocks.clone(), namespace.for_namespace(id));
                async move { open(blocks, &namespace, inode).await }
            });
            join_all(Vec::from_iter(opens)).await
        };
        is_worthwhile.then(|| Self::start(find))
    }

    fn start(opens: impl Future<Output = Vec<Result<RemoteContent>>> + Send + 'static) -> Self {
        let opened =
            env::task::spawn(opens).map(|all| all.into_iter().flatten().flatten().map(Arc::new).collect());
        Self(opened.boxed().shared())
    }

    /// A receipt for a chunk that one of the files has.
    pub(crate) async fn refer(&self, blocks: &Blocks, id: ChunkId) -> Option<Receipt> {
        let files = self.0.clone().await;
        let file = files.iter().find(|file| file.map.find(id, 0).is_some())?;
        file.with_ticket(id, |chunk| blocks.refer_nearby(chunk)).await.ok()?
    }
}

async fn open(blocks: Arc<Blocks>, namespace: &Namespace, inode: InodeId) -> Result<RemoteContent> {
    RemoteContent::open(blocks, namespace.open_file(&FileRef::Inode(inode), None).await?, &[]).await
}
