//! Reads the state of resumable uploads with the node's permissions, since the sender may be upload-only.

use std::sync::Arc;

use bytes::Bytes;
use chunk::manifest::Content;
use futures::TryStreamExt;
use proto::Call;
use proto::buckets::{
    ListUploads, ObjectMark, ObjectOpened, OpenObject, Piece, RESUMABLE_PREFIX, Span, Upload,
};
use proto::namespace::{Freshness, Mode, Op, View, WriteNamespace, Written};
use proto::objects::{Fields, NO_UPLOAD, ObjectOp};
use types::limits::RESUMABLE_TIME_MAX;
use types::{Error, ErrorKind, Millis, NamespaceId, ObjectKey, ObjectVersion, RequestId, Result, VersionId};

use super::part::Stored;
use crate::blocks::Blocks;
use crate::cluster::Cluster;
use crate::download::Download;
use crate::limits::RESUMABLE_CHECK_COUNT;

/// The field that holds the total length.
pub(super) const LENGTH: &str = "upload-length";
/// Error message for an upload that another sender has taken over.
pub(super) const TURN_IS_OVER: &str = "another request has continued this upload: query its current offset";

/// Looks up uploads regardless of their sender.
#[derive(Debug)]
pub struct Keeper {
    cluster: Arc<Cluster>,
    blocks: Arc<Blocks>,
}

/// The persisted state of a resumable upload.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Kept {
    /// The target namespace.
    pub namespace: NamespaceId,
    /// Metadata supplied when the upload started.
    pub fields: Fields,
    /// File size in bytes.
    pub length: u64,
    /// Time of the last checkpoint.
    pub changed: Millis,
    pub(super) key: ObjectKey,
    /// The multipart upload that holds its parts; `None` once committed.
    pub(super) parts: Option<VersionId>,
    /// The current turn, known only to the latest sender.
    pub(super) turn: VersionId,
}

impl Kept {
    /// Parses the rows of a key: the first holds the parts, the last is the turn.
    fn of(namespace: NamespaceId, rows: &[Upload]) -> Option<Self> {
        let (turn, before) = rows.split_last()?;
        let length = turn.fields.get(LENGTH)?.parse().ok()?;
        Some(Self {
            namespace,
            fields: turn.fields.clone(),
            length,
            changed: turn.begun,
            key: turn.key.clone(),
            parts: before.first().map(|row| row.id),
            turn: turn.id,
        })
    }

    /// Whether the upload has been committed.
    pub fn is_done(&self) -> bool {
        self.parts.is_none()
    }
}

impl Keeper {
    /// `node` is a cluster view with the node's own permissions.
    pub fn new(node: Arc<Cluster>) -> Self {
        Self { blocks: Arc::new(Blocks::new(node.clone())), cluster: node }
    }

    async fn ask<Q: Call>(&self, namespace: NamespaceId, question: &Q) -> Result<Q::Answer> {
        self.cluster.ask(namespace.slot(), question).await
    }

    async fn list(
        &self,
        namespace: NamespaceId,
        prefix: &str,
        after: Option<ObjectMark>,
    ) -> Result<Vec<Upload>> {
        let view = View { namespace, freshness: Freshness::Linearizable };
        let question = ListUploads { view, prefix: prefix.to_owned(), after, limit: RESUMABLE_CHECK_COUNT };
        Ok(self.ask(namespace, &question).await?.uploads)
    }

    /// Looks up an upload by name; `NotFound` if it is unknown or has expired.
    pub async fn find(&self, namespace: NamespaceId, name: &str) -> Result<Kept> {
        let rows = self.list(namespace, &format!("{RESUMABLE_PREFIX}{name}"), None).await?;
        Kept::of(namespace, &rows).ok_or_else(|| Error::not_found(NO_UPLOAD))
    }

    /// The key for an upload's rows, under which they expire.
    pub fn key_of(name: &str) -> Result<ObjectKey> {
        ObjectKey::parse(&format!("{RESUMABLE_PREFIX}{name}"))
    }

    /// The latest of a key's rows, for protocols that keep their own parts.
    pub async fn newest(&self, namespace: NamespaceId, key: &ObjectKey) -> Result<Option<Upload>> {
        Ok(self.list(namespace, key.as_str(), None).await?.pop())
    }

    /// Number of bytes persisted for an upload.
    pub async fn offset(&self, kept: &Kept) -> Result<u64> {
        match kept.is_done() {
            true => Ok(kept.length),
            false => Ok(self.open(kept, Span::Nothing).await?.entry.size),
        }
    }

    /// Opens the persisted data, as much as one response covers.
    pub(super) async fn open(&self, kept: &Kept, span: Span) -> Result<ObjectOpened> {
        let Some(parts) = kept.parts else { return Err(Error::conflict(TURN_IS_OVER)) };
        let view = View { namespace: kept.namespace, freshness: Freshness::Linearizable };
        let (key, version) = (kept.key.clone(), Some(ObjectVersion::Upload(parts)));
        let opened = self.ask(kept.namespace, &OpenObject { view, key, version, span }).await;
        opened.map_err(|e| match e.kind() {
            ErrorKind::NotFound => Error::conflict(TURN_IS_OVER),
            _ => e,
        })
    }

    /// The chunks in these parts, each with a new receipt.
    pub(super) async fn chunks(&self, parts: &[Piece]) -> Result<Vec<Stored>> {
        let manifests: Vec<_> = parts.iter().map(|part| (&part.manifest, &part.tickets[..])).collect();
        let receipts = self.blocks.refer(&manifests).await?;
        let mut chunks = Vec::new();
        for (part, receipts) in parts.iter().zip(receipts) {
            let Content::Chunks(listed) = &part.manifest.content else {
                return Err(Error::corrupt("an upload part is not a chunk list"));
            };
            chunks.extend(listed.iter().copied().zip(receipts));
        }
        Ok(chunks)
    }

    /// The last `size` bytes of a part.
    pub(super) async fn read_end(&self, part: &Piece, size: u64) -> Result<Bytes> {
        let range = part.manifest.size - size..part.manifest.size;
        let content = (part.manifest.clone(), part.tickets.clone());
        let download = Download::of(self.blocks.clone(), content, range.clone()).await?;
        let bytes: Vec<Bytes> = download.read(range).try_collect().await?;
        Ok(bytes.concat().into())
    }

    /// Removes abandoned uploads of a namespace, sampling from a random key and from the start.
    pub async fn forget_old(&self, namespace: NamespaceId, name: &str) -> Result<()> {
        let behind = ObjectMark { key: format!("{RESUMABLE_PREFIX}{name}"), version: None };
        let mut rows = self.list(namespace, RESUMABLE_PREFIX, Some(behind)).await?;
        rows.extend(self.list(namespace, RESUMABLE_PREFIX, None).await?);
        rows.sort_by(|a, b| (&a.key, a.id).cmp(&(&b.key, b.id)));
        rows.dedup_by_key(|row| row.id);
        let ops = expiry_ops(&rows, self.cluster.env.clock.wall());
        if ops.is_empty() {
            return Ok(());
        }
        let request = RequestId(self.cluster.env.random.bytes());
        let write = WriteNamespace { namespace, request, mode: Mode::PerItem, ops };
        let _: Written = self.ask(namespace, &write).await?;
        Ok(())
    }
}

/// Operations that remove the expired uploads.
fn expiry_ops(rows: &[Upload], now: Millis) -> Vec<Op> {
    let time_max = RESUMABLE_TIME_MAX.as_millis() as u64;
    let uploads = rows.chunk_by(|a, b| a.key == b.key);
    let expired = uploads.filter(|rows| rows.iter().all(|row| now.since(row.begun) > time_max));
    let abort = |row: &Upload| ObjectOp::AbortUpload { key: row.key.clone(), upload: row.id };
    expired.flatten().map(|row| Op::Object(Box::new(abort(row)))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(key: &str, id: u64, begun: u64) -> Upload {
        let fields = Fields::from([(LENGTH.to_owned(), "9".to_owned())]);
        let key = ObjectKey::parse(key).unwrap();
        Upload { key, id: VersionId(id), begun: Millis(begun), author: String::new(), fields }
    }

    #[test]
    fn an_upload_without_parts_is_a_file() {
        let namespace = NamespaceId(1);
        assert_eq!(Kept::of(namespace, &[]), None);
        let kept = Kept::of(namespace, &[row("a", 4, 1), row("a", 7, 2)]).unwrap();
        assert_eq!((kept.parts, kept.turn, kept.length), (Some(VersionId(4)), VersionId(7), 9));
        assert!(Kept::of(namespace, &[row("a", 8, 2)]).unwrap().is_done());
    }

    #[test]
    fn an_idle_upload_expires() {
        let time_max = RESUMABLE_TIME_MAX.as_millis() as u64;
        let rows = [row("a", 1, 0), row("a", 9, 5), row("b", 2, 0), row("b", 3, 1), row("c", 4, 0)];
        let expired = |now| {
            let id = |op: Op| match op {
                Op::Object(op) => match *op {
                    ObjectOp::AbortUpload { upload, .. } => upload.0,
                    _ => 0,
                },
                _ => 0,
            };
            expiry_ops(&rows, Millis(now)).into_iter().map(id).collect::<Vec<_>>()
        };
        assert!(expired(time_max).is_empty());
        assert_eq!(expired(time_max + 2), [2, 3, 4]);
        assert_eq!(expired(time_max + 6), [1, 9, 2, 3, 4]);
    }
}
