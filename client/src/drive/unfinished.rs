//! The uploads whose parts count against a drive's quota, though no folder lists them.

use std::collections::BTreeMap;

use proto::buckets::{ListParts, ListUploads, ObjectMark, PART_IS_SPARE, RESUMABLE_PREFIX, Upload};
use proto::namespace::{Mode, Op};
use proto::objects::ObjectOp;
use types::limits::OBJECT_PAGE_COUNT_MAX;
use types::{ErrorKind, Millis, NamespaceId, ObjectKey, Path, Result, VersionId};

use super::paths::Drive;
use crate::namespace::Namespace;

/// The field of an upload that names its file.
pub const UPLOAD_NAME: &str = "name";

/// A file of which a browser or an app has sent a part.
#[derive(Clone, Debug)]
pub struct UnfinishedUpload {
    /// The file's name; empty if its sender has not said it yet.
    pub name: String,
    /// The sender's identity in text form.
    pub author: String,
    /// The size of the parts that have arrived.
    pub bytes: u64,
    /// How many of those the quota had no room for.
    pub spare_bytes: u64,
    /// When data last arrived.
    pub changed: Millis,
    volume: NamespaceId,
    key: ObjectKey,
    ids: Vec<VersionId>,
}

impl Drive {
    /// Everybody's uploads to the top and its nested shared folders, oldest first.
    pub async fn unfinished_uploads(&self) -> Result<Vec<UnfinishedUpload>> {
        let mut all = unfinished_in(&self.top).await?;
        for mount in self.nested_below(self.top.id(), &Path::root()).await? {
            all.extend(unfinished_in(&self.handle(mount.target)).await?);
        }
        all.sort_by_key(|upload| upload.changed);
        Ok(all)
    }

    /// Drops an upload's parts, unless it has ended meanwhile.
    pub async fn drop_upload(
        &self,
        UnfinishedUpload { volume, key, ids, .. }: &UnfinishedUpload,
    ) -> Result<()> {
        let abort =
            |id: &VersionId| Op::Object(Box::new(ObjectOp::AbortUpload { key: key.clone(), upload: *id }));
        let results = self.handle(*volume).apply_all(Mode::PerItem, ids.iter().map(abort).collect()).await?;
        results
            .into_iter()
            .filter_map(Result::err)
            .find(|e| e.kind() != ErrorKind::NotFound)
            .map_or(Ok(()), Err)
    }
}

async fn unfinished_in(volume: &Namespace) -> Result<Vec<UnfinishedUpload>> {
    let (mut found, mut after, limit) = (BTreeMap::new(), None, OBJECT_PAGE_COUNT_MAX as u32);
    loop {
        let list =
            |view| ListUploads { view, prefix: RESUMABLE_PREFIX.to_owned(), after: after.clone(), limit };
        let page = volume.read(list).await?;
        after =
            page.uploads.last().map(|last| ObjectMark { key: last.key.to_string(), version: Some(last.id) });
        for Upload { key, id, begun, author, mut fields } in page.uploads {
            let name = fields.remove(UPLOAD_NAME).unwrap_or_default();
            let new = UnfinishedUpload {
                name,
                author,
                bytes: 0,
                spare_bytes: 0,
                changed: begun,
                volume: volume.id(),
                key,
                ids: Vec::new(),
            };
            add_parts(volume, found.entry(new.key.clone()).or_insert(new), id).await?;
        }
        if !page.more {
            return Ok(found.into_values().filter(|upload| upload.bytes > 0).collect());
        }
    }
}

async fn add_parts(volume: &Namespace, all: &mut UnfinishedUpload, upload: VersionId) -> Result<()> {
    all.ids.push(upload);
    let (mut after, limit) = (0, OBJECT_PAGE_COUNT_MAX as u32);
    loop {
        let page =
            match volume.read(|view| ListParts { view, key: all.key.clone(), upload, after, limit }).await {
                Err(e) if e.kind() == ErrorKind::NotFound => return Ok(()),
                page => page?,
            };
        for part in page.parts {
            all.spare_bytes += if part.fields.contains_key(PART_IS_SPARE) { part.size } else { 0 };
            (all.bytes, all.changed, after) =
                (all.bytes + part.size, all.changed.max(part.modified), part.number);
        }
        if !page.more {
            return Ok(());
        }
    }
}
