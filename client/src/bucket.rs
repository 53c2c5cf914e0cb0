//! Buckets of objects: storing, reading, listing.
//!
//! Reads are linearizable: each sees every write acknowledged before it began. Applications that share a
//! bucket rely on this.

mod direct;
mod join;
mod nested;

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use chunk::manifest::{Content as ManifestContent, Manifest};
use futures::stream::{self, BoxStream, Stream, StreamExt};
use proto::Call;
use proto::buckets::{
    BucketInfo, ChangeBucket, CreateBucket, FetchBucket, ListObjects, ListParts, ListUploads, ObjectEntry,
    ObjectMark, ObjectOpened, ObjectPage, OpenObject, PartPage, Piece, Span, UploadPage,
};
use proto::catalog::name_slot;
use proto::namespace::{Done, Freshness, Mode, Op, View};
use proto::objects::{BucketChange, Content, Fields, ObjectOp};
use proto::seal::Receipt;
use tokio::sync::mpsc;
use types::{
    ChunkId, Error, ErrorKind, NamespaceId, NamespaceName, ObjectKey, ObjectVersion, Result, VersionId,
};

use crate::blocks::Blocks;
use crate::cluster::Cluster;
use crate::download::Download;
use crate::limits::OBJECT_QUEUE_COUNT;
use crate::namespace::Namespace;
use crate::upload::{Progress, Uploader, quota_exceeded};
use chunk::cipher::{Cipher, NONCE};

/// The bytes of an object, in order.
pub type ObjectStream = BoxStream<'static, Result<Bytes>>;

/// Estimated size of an operation, excluding its payload.
const OP_SIZE: usize = 512;

impl Cluster {
    /// Creates a bucket owned by the caller. An `Exists` error tells whether the caller already owns it.
    pub async fn create_bucket(
        &self,
        name: &NamespaceName,
        changes: Vec<BucketChange>,
    ) -> Result<NamespaceId> {
        let question = CreateBucket { name: name.clone(), changes };
        Ok(self.ask(name_slot(name), &question).await?.namespace)
    }

    /// Looks up a bucket by name; `NotFound` if it does not exist.
    pub async fn fetch_bucket(&self, name: &NamespaceName) -> Result<BucketInfo> {
        self.ask(name_slot(name), &FetchBucket { name: name.clone() }).await
    }

    /// Updates a bucket's settings.
    pub async fn change_bucket(&self, namespace: NamespaceId, changes: Vec<BucketChange>) -> Result<()> {
        self.ask(namespace.slot(), &ChangeBucket { namespace, changes }).await
    }
}

/// A handle to a bucket. Concurrent operations are batched.
#[derive(Debug)]
pub struct Bucket {
    cluster: Arc<Cluster>,
    pub(crate) blocks: Arc<Blocks>,
    namespace: Arc<Namespace>,
    uploader: Arc<Uploader>,
    /// It acts for those whom the bucket's policy admits, not for its own caller.
    is_for_others: bool,
}

impl Bucket {
    /// Creates a handle without checking that the bucket exists.
    pub fn of(cluster: Arc<Cluster>, blocks: Arc<Blocks>, id: NamespaceId) -> Self {
        let namespace = Arc::new(Namespace::of(cluster.clone(), id));
        let progress = Arc::new(Progress::default());
        let uploader = Arc::new(Uploader::new(cluster.clone(), namespace.clone(), blocks.clone(), progress));
        Self { cluster, blocks, namespace, uploader, is_for_others: false }
    }

    /// A handle that changes nothing in closed shared folders, whatever its caller may do.
    pub fn for_others(self) -> Self {
        Self { is_for_others: true, ..self }
    }

    /// A handle that opens, lists, uploads and commits through another view with the same rights. Chunks are still read
    /// through this one, and uploads stay within its limits.
    pub fn through(&self, cluster: Arc<Cluster>) -> Self {
        let namespace = Arc::new(Namespace::of(cluster.clone(), self.namespace.id()));
        let uploader = Arc::new(self.uploader.sending_through(Arc::new(Blocks::new(cluster.clone()))));
        Self { cluster, blocks: self.blocks.clone(), namespace, uploader, is_for_others: self.is_for_others }
    }

    /// Checks that the bucket exists before any data is uploaded.
    pub async fn ready(self: &Arc<Self>) -> Result<Arc<Self>> {
        self.namespace.scope().await?;
        Ok(self.clone())
    }

    /// Checks that `size` bytes fit the quota before they are sent, allowing for the object they replace.
    pub async fn check_quota(&self, key: &ObjectKey, size: u64) -> Result<()> {
        let Some(quota) = self.uploader.quota_left(size).await?.filter(|quota| *quota < size) else {
            return Ok(());
        };
        let replaced_size = match self.open(key, None, Span::Nothing).await {
            Ok(opened) => opened.entry.size,
            Err(e) if e.kind() == ErrorKind::NotFound => 0,
            // A write-only caller gets the quota error at commit time.
            Err(e) if e.kind() == ErrorKind::Denied => return Ok(()),
            Err(e) => return Err(e),
        };
        if quota.saturating_add(replaced_size) < size { Err(quota_exceeded(size, quota)) } else { Ok(()) }
    }

    /// Quota check for a multipart part that replaces one of `before` bytes. Earlier parts are already
    /// counted.
    pub async fn check_part_quota(&self, before: u64, size: u64) -> Result<()> {
        match self.uploader.quota_left(size).await? {
            Some(quota) if quota.saturating_add(before) < size => Err(quota_exceeded(size, quota)),
            _ => Ok(()),
        }
    }

    /// Uploads a stream of about `size` bytes without committing it.
    pub async fn store(
        &self,
        size: u64,
        source: impl Stream<Item = Result<Bytes>> + Send + Unpin,
    ) -> Result<Content> {
        let (manifest, receipts) = self.uploader.store_stream(size, source).await?;
        Ok(Content { manifest, receipts })
    }

    /// Applies one change.
    pub async fn apply(&self, op: ObjectOp) -> Result<Done> {
        let size = OP_SIZE + op.content().map_or(0, weight);
        let done = self.namespace.apply(Op::Object(Box::new(op.clone())), size).await;
        self.or_nested(done, op).await
    }

    /// Applies up to `BATCH_OP_COUNT_MAX` independent operations in one request.
    pub async fn apply_all(&self, ops: Vec<ObjectOp>) -> Result<Vec<Result<Done>>> {
        let changes = ops.iter().map(|op| Op::Object(Box::new(op.clone()))).collect();
        let mut results = Vec::new();
        for (done, op) in self.namespace.apply_all(Mode::PerItem, changes).await?.into_iter().zip(ops) {
            results.push(self.or_nested(done, op).await);
        }
        Ok(results)
    }

    /// Atomically ends an upload and stores an object in its place, so the two never count against the quota
    /// together.
    pub async fn store_uploaded(&self, upload: VersionId, put: ObjectOp) -> Result<Done> {
        let abort = ObjectOp::AbortUpload { key: put.key().clone(), upload };
        let ops = [abort.clone(), put.clone()].map(|op| Op::Object(Box::new(op))).into();
        let [aborted, stored] = <[_; 2]>::try_from(self.namespace.apply_all(Mode::Atomic, ops).await?)
            .map_err(|_| Error::internal("expected two results for two operations"))?;
        // If the upload is missing, the second operation did not run.
        aborted.err().filter(|e| e.kind() == ErrorKind::NotFound).map_or(Ok(()), Err)?;
        if stored.is_ok() {
            return stored;
        }
        // Uploads stay in the bucket's own namespace, wherever their key leads.
        let done = self.or_nested(stored, put).await?;
        self.apply(abort).await.map(|_| done)
    }

    async fn ask<Q: Call>(&self, question: impl FnOnce(View) -> Q) -> Result<Q::Answer> {
        let view = View { namespace: self.namespace.id(), freshness: Freshness::Linearizable };
        self.cluster.ask(view.namespace.slot(), &question(view)).await
    }

    /// Opens a version, by default the newest.
    pub async fn open(
        &self,
        key: &ObjectKey,
        version: Option<ObjectVersion>,
        span: Span,
    ) -> Result<ObjectOpened> {
        self.ask(|view| OpenObject { view, key: key.clone(), version, span }).await
    }

    /// A page of objects, or of all their versions.
    pub async fn list(
        &self,
        (prefix, delimiter): (&str, &str),
        after: Option<ObjectMark>,
        (versions, limit): (bool, u32),
    ) -> Result<ObjectPage> {
        let (prefix, delimiter) = (prefix.to_owned(), delimiter.to_owned());
        self.ask(|view| ListObjects {
            view,
            prefix,
            delimiter,
            after,
            versions,
            limit,
            with_checksums: false,
        })
        .await
    }

    /// Like [`Bucket::list`], with the kind of each object's checksum.
    pub async fn list_checksums(
        &self,
        (prefix, delimiter): (&str, &str),
        after: Option<ObjectMark>,
        (versions, limit): (bool, u32),
    ) -> Result<ObjectPage> {
        let (prefix, delimiter) = (prefix.to_owned(), delimiter.to_owned());
        self.ask(|view| ListObjects { view, prefix, delimiter, after, versions, limit, with_checksums: true })
            .await
    }

    /// Lists a page of incomplete multipart uploads.
    pub async fn list_uploads(
        &self,
        prefix: &str,
        after: Option<ObjectMark>,
        limit: u32,
    ) -> Result<UploadPage> {
        self.ask(|view| ListUploads { view, prefix: prefix.to_owned(), after, limit }).await
    }

    /// Lists a page of an upload's parts.
    pub async fn list_parts(
        &self,
        key: &ObjectKey,
        upload: VersionId,
        after: u32,
        limit: u32,
    ) -> Result<PartPage> {
        self.ask(|view| ListParts { view, key: key.clone(), upload, after, limit }).await
    }

    /// Streams the bytes of an opened object, with the same read-ahead as a download. `cipher` removes the
    /// additional encryption layer.
    pub fn read(self: &Arc<Self>, opened: ObjectOpened, cipher: Option<Cipher>) -> ObjectStream {
        let (start, end) = opened.range;
        if let [
            Piece {
                offset: 0,
                manifest: Manifest { content: ManifestContent::Inline(bytes), .. },
                fields,
                ..
            },
        ] = &opened.pieces[..]
            && end <= bytes.len() as u64
        {
            let bytes = bytes.slice(start as usize..end as usize);
            let bytes =
                cipher.map_or(bytes.clone(), |cipher| cipher.stream(nonce_of(fields, &opened), start)(bytes));
            return stream::iter([Ok(bytes)]).boxed();
        }
        // The download reads ahead by itself.
        let (sender, mut receiver) = mpsc::channel(OBJECT_QUEUE_COUNT);
        let bucket = self.clone();
        env::task::spawn(async move {
            if let Err(e) = bucket.send(opened, cipher, &sender).await {
                let _ = sender.send(Err(e)).await; // The receiver may be gone.
            }
        });
        stream::poll_fn(move |context| receiver.poll_recv(context)).boxed()
    }

    /// Sends the bytes of an opened object until the receiver is dropped.
    async fn send(
        &self,
        mut opened: ObjectOpened,
        cipher: Option<Cipher>,
        sender: &mpsc::Sender<Result<Bytes>>,
    ) -> Result<()> {
        let (mut at, end) = opened.range;
        let nonce = nonce_of(&Fields::new(), &opened).to_owned();
        while at < end {
            let pieces = std::mem::take(&mut opened.pieces);
            let Some(next) = self.read_pieces(pieces, at..end, (cipher.as_ref(), &nonce, sender)).await?
            else {
                return Ok(());
            };
            if next == at {
                return Err(Error::corrupt("part of the object is missing"));
            }
            at = next;
            if at < end {
                opened = self.reopen(&opened, at..end).await?;
            }
        }
        Ok(())
    }

    /// Reopens the same version for the bytes that the previous response did not cover. Returns `Conflict` if
    /// the null version was overwritten meanwhile.
    pub(crate) async fn reopen(&self, opened: &ObjectOpened, range: Range<u64>) -> Result<ObjectOpened> {
        let ObjectEntry { key, version, is_newest, .. } = &opened.entry;
        let which = match opened.shown {
            // Without versioning, only an upload can be non-current.
            None if !is_newest => ObjectVersion::Upload(*version),
            _ => opened.entry.which(),
        };
        let more = self.open(key, Some(which), Span::Range(range.start, range.end)).await?;
        match more.entry.version == *version {
            true => Ok(more),
            false => Err(Error::conflict("the object was replaced while it was read: try again")),
        }
    }

    /// Sends the requested bytes of the parts and returns the end offset, or `None` if the receiver is gone.
    async fn read_pieces(
        &self,
        pieces: Vec<Piece>,
        wanted: Range<u64>,
        (cipher, object_nonce, sender): (Option<&Cipher>, &str, &mpsc::Sender<Result<Bytes>>),
    ) -> Result<Option<u64>> {
        let mut at = wanted.start;
        for Piece { offset, manifest, tickets, fields, .. } in pieces {
            let piece_end = (offset + manifest.size).min(wanted.end);
            if piece_end <= at {
                continue;
            }
            let range = at - offset.min(at)..piece_end - offset;
            let download = Download::of(self.blocks.clone(), (manifest, tickets), range.clone()).await?;
            let nonce = fields.get(NONCE).map_or(object_nonce, |nonce| &nonce[..]);
            let mut open = cipher.map(|cipher| cipher.stream(nonce, range.start));
            let mut bytes = std::pin::pin!(download.read(range));
            loop {
                // Read only what can be passed on at once, while it is in the processor's cache.
                let Ok(room) = sender.reserve().await else { return Ok(None) };
                let Some(bytes) = bytes.next().await else { break };
                room.send(match &mut open {
                    Some(open) => bytes.map(open),
                    None => bytes,
                });
            }
            at = piece_end;
        }
        Ok(Some(at))
    }

    /// The content of a fully opened object, one item per uploaded part, for a copy that moves no data.
    pub async fn contents(&self, mut opened: ObjectOpened) -> Result<Vec<Content>> {
        let (mut contents, size) = (Vec::new(), opened.entry.size);
        loop {
            let pieces = std::mem::take(&mut opened.pieces);
            let end = pieces.last().map_or(size, |last| last.offset + last.manifest.size);
            let manifests: Vec<_> =
                pieces.iter().map(|piece| (&piece.manifest, &piece.tickets[..])).collect();
            let receipts = self.blocks.refer(&manifests).await?;
            let content = |(piece, receipts): (Piece, _)| Content { manifest: piece.manifest, receipts };
            contents.extend(pieces.into_iter().zip(receipts).map(content));
            if end >= size {
                return Ok(contents);
            }
            opened = self.reopen(&opened, end..size).await?;
        }
    }
}

/// A part's encryption nonce. A single-part object keeps it in its own metadata.
fn nonce_of<'a>(fields: &'a Fields, opened: &'a ObjectOpened) -> &'a str {
    fields.get(NONCE).or(opened.fields.get(NONCE)).map_or("", |nonce| &nonce[..])
}

fn weight(content: &Content) -> usize {
    let inline = match &content.manifest.content {
        ManifestContent::Inline(bytes) => bytes.len(),
        _ => 0,
    };
    inline + content.receipts.len() * (size_of::<ChunkId>() + size_of::<Receipt>())
}
