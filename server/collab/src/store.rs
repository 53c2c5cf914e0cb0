//! Reads and stores a document's content with the node's own permissions.

use std::sync::Arc;

use bytes::Bytes;
use chunk::manifest::Manifest;
use client::{Blocks, Cluster, Download, Namespace, Uploader};
use futures::stream::{self, TryStreamExt};
use proto::conflicts::LosingEdit;
use proto::documents::{DocumentOpened, OpenDocument};
use proto::namespace::Mode;
use proto::namespace::{Attributes, Expect, NewContent, Op};
use proto::seal::{Receipt, Ticket};
use types::limits::CONFLICT_AUTHOR_COUNT_MAX;
use types::{Error, InodeId, NamespaceId, Nanos, Result};

use crate::limits::SAVED_SIZE_MAX;
use crate::replica::TextReplica;
use crate::text_file::TextFile;

/// The cluster, as a home of documents.
#[derive(Debug)]
pub struct DocumentStore {
    pub cluster: Arc<Cluster>,
    blocks: Arc<Blocks>,
}

impl DocumentStore {
    pub fn new(cluster: Arc<Cluster>) -> Self {
        Self { blocks: Arc::new(Blocks::new(cluster.clone())), cluster }
    }

    pub async fn open(&self, inode: InodeId, hint: NamespaceId) -> Result<DocumentOpened> {
        self.cluster.ask(inode.slot(), &OpenDocument { inode, hint }).await
    }

    /// The file's bytes; `None` if no document is that large.
    pub async fn read_file(&self, opened: &DocumentOpened) -> Result<Option<Vec<u8>>> {
        if opened.version.size > SAVED_SIZE_MAX {
            return Ok(None);
        }
        self.read(&opened.file).await.map(Some)
    }

    /// The snapshot as an update; `None` if there is no document.
    pub async fn read_snapshot(&self, opened: &DocumentOpened) -> Result<Option<Vec<u8>>> {
        let Some((head, snapshot)) = &opened.stored else { return Ok(None) };
        let bytes = self.read(snapshot).await?;
        if head.epoch > 0 {
            return Ok(Some(bytes));
        }
        let file =
            TextFile::decode(&bytes).ok_or_else(|| Error::corrupt("a document starts from a binary file"))?;
        Ok(Some(TextReplica::first_state(head.generation, &file.text)))
    }

    async fn read(&self, content: &(Manifest, Vec<Ticket>)) -> Result<Vec<u8>> {
        let size = content.0.size;
        let download = Box::pin(Download::of(self.blocks.clone(), content.clone(), 0..size)).await?;
        Ok(Box::pin(download.read(0..size).try_collect::<Vec<Bytes>>()).await?.concat())
    }

    /// Stores bytes for a commit to a namespace.
    pub async fn put(&self, namespace: NamespaceId, bytes: Vec<u8>) -> Result<(Manifest, Vec<Receipt>)> {
        let namespace = Arc::new(Namespace::of(self.cluster.clone(), namespace));
        let uploader = Uploader::new(self.cluster.clone(), namespace, self.blocks.clone(), Arc::default());
        Box::pin(uploader.store_stream(bytes.len() as u64, stream::iter([Ok(bytes.into())]))).await
    }

    /// The attributes of a version that replaces the opened one now.
    pub fn next_attributes(&self, opened: &DocumentOpened) -> Attributes {
        Attributes {
            modified: Nanos::from(self.cluster.env.clock.wall()),
            ..opened.version.attributes.clone()
        }
    }

    /// The operation that replaces the opened version.
    pub fn commit_op(
        opened: &DocumentOpened,
        content: (Manifest, Vec<Receipt>),
        attributes: Attributes,
    ) -> Op {
        let (expect, (manifest, receipts)) =
            (Expect::Version(opened.version.inode, opened.version.id), content);
        Op::CommitVersion {
            path: opened.path.clone(),
            expect,
            content: NewContent::File { manifest, receipts },
            attributes,
        }
    }

    /// Puts an author's bytes in the file's conflict list, where guests may not write themselves.
    pub async fn add_conflict(&self, opened: &DocumentOpened, author: &str, bytes: Vec<u8>) -> Result<()> {
        let ops = self.conflict_ops(opened, (author, &[]), bytes).await?;
        let results =
            Namespace::of(self.cluster.clone(), opened.namespace).apply_all(Mode::Atomic, ops).await?;
        results.into_iter().rev().try_for_each(|done| done.map(drop))
    }

    /// Stores the bytes of an author and of `others`, and returns the operations that put them in the file's conflict list.
    pub async fn conflict_ops(
        &self,
        opened: &DocumentOpened,
        (author, others): (&str, &[&str]),
        bytes: Vec<u8>,
    ) -> Result<Vec<Op>> {
        let (manifest, receipts) = self.put(opened.namespace, bytes).await?;
        let device = author.strip_prefix("user/").unwrap_or("a guest").to_owned();
        let authors = [author].into_iter().chain(others.iter().copied().filter(|other| *other != author));
        let authors = authors.take(CONFLICT_AUTHOR_COUNT_MAX).map(str::to_owned).collect();
        let edit = Box::new(LosingEdit {
            device,
            authors,
            attributes: self.next_attributes(opened),
            manifest,
            receipts,
        });
        Ok(vec![Op::RecordConflict { path: opened.path.clone(), file: opened.version.inode, edit }])
    }
}
