//! Which versions of a bucket were imported, and their ids in the source (I-IMPORT).
//!
//! Each has a row under our id and one under the source's. Our ids are never reused, so the rows can outlast a version.

use kv::Read;
use proto::buckets::{ListObjects, Listed};
use proto::imported_objects::{InspectedPage, InspectedVersion, TranslateVersions, Translations, stamps_of};
use serde::{Deserialize, Serialize};
use types::limits::OBJECT_PAGE_COUNT_MAX;
use types::{Error, NamespaceId, ObjectKey, Result, Seq, VersionId};

use super::read::body;
use super::row::Body;
use super::{bucket_of, list_objects};
use crate::draft::Draft;
use crate::failure::{Halt, refuse};
use crate::namespace::key::namespace;
use crate::namespace::read::{client_read, namespace_row};
use crate::namespace::table::Table;
use crate::row::{load, rows};

/// An imported version, and its id in the source.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VersionNameRow(pub VersionId, pub String);

rows! { "names of imported versions" = VersionNameRow; }

pub fn key_by_id(bucket: NamespaceId, version: VersionId) -> Vec<u8> {
    namespace(bucket, Table::VersionName, &[&[0], &version.0.to_be_bytes()])
}

pub fn key_by_name(bucket: NamespaceId, object: &ObjectKey, name: &str) -> Vec<u8> {
    let hash = chunk::chunk_id(&proto::encode_plain(&(object, name)));
    namespace(bucket, Table::VersionName, &[&[1], &hash.0[..20]])
}

pub fn record(draft: &mut Draft<'_>, bucket: NamespaceId, object: &ObjectKey, row: &VersionNameRow) {
    draft.put(key_by_id(bucket, row.0), row);
    draft.put(key_by_name(bucket, object, &row.1), row);
}

/// `None` for a version that was written here.
pub fn name_of(state: &dyn Read, bucket: NamespaceId, version: VersionId) -> Result<Option<String>, Halt> {
    Ok(load::<VersionNameRow>(state, &key_by_id(bucket, version))?.map(|row| row.1))
}

/// See [`TranslateVersions`].
pub fn translate_versions(state: &dyn Read, request: &TranslateVersions) -> Result<Translations> {
    let TranslateVersions { namespace: bucket, names, ids, .. } = request;
    client_read(|| {
        if names.len().max(ids.len()) > OBJECT_PAGE_COUNT_MAX {
            return refuse(Error::invalid(format!("ask for {OBJECT_PAGE_COUNT_MAX} versions at most")));
        }
        namespace_row(state, *bucket)?;
        let mut found = Translations::default();
        for (object, name) in names {
            found
                .ids
                .push(load::<VersionNameRow>(state, &key_by_name(*bucket, object, name))?.map(|row| row.0));
        }
        for version in ids {
            found.names.push(name_of(state, *bucket, *version)?);
        }
        Ok(found)
    })
}

/// See [`proto::imported_objects::InspectObjects`].
pub fn inspect_objects(state: &dyn Read, request: &ListObjects, seq: Seq) -> Result<InspectedPage> {
    let (page, bucket) = (list_objects(state, request, seq)?, request.view.namespace);
    client_read(|| {
        if bucket_of(state, bucket)?.is_none() {
            return refuse(Error::invalid("this is no bucket of objects"));
        }
        let mut all = Vec::new();
        for line in page.lines {
            let Listed::Object(entry) = line else { continue };
            let body =
                (!entry.is_marker).then(|| body(state, bucket, &entry.key, entry.version)).transpose()?;
            let content_root = body.as_ref().and_then(|body| match &body.content {
                Body::Whole(manifest) => Some(chunk::manifest::content_root(manifest)),
                Body::Parts { .. } => None,
            });
            let (fields, lock) = body.map(|body| (body.fields, body.lock)).unwrap_or_default();
            let (name, stamps) = (name_of(state, bucket, entry.version)?, stamps_of(&fields));
            all.push(InspectedVersion { entry, name, content_root, stamps, lock });
        }
        Ok((all, page.next))
    })
}
