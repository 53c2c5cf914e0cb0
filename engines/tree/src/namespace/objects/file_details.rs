//! What S3 knows about a file's version: its id, ETag and fields.
//!
//! They are kept in an extended attribute along with the id of the content that they describe, so other writers can
//! ignore them.

use proto::expiry::TAGGING;
use proto::namespace::Attributes;
use proto::objects::{ACL, Details, Fields, INHERITED, Lock, WITHHELD};
use serde::{Deserialize, Serialize};
use types::{ChunkId, VersionId};

use crate::namespace::row::{DirentRow, VersionRow};

/// The extended attribute.
pub const S3_XATTR: &str = "user.s3";
/// The field that maps to a file's media type.
const MEDIA_TYPE: &str = "content-type";
/// Marks fields that were changed in the version's own row. Before level 16, changes went only to the entry.
const REVISED: &str = "revised";

/// S3 metadata and the content it describes.
#[derive(Serialize, Deserialize)]
struct S3Metadata {
    content: ChunkId,
    etag: String,
    fields: Fields,
}

fn metadata_of(attributes: &Attributes, content: ChunkId) -> Option<S3Metadata> {
    let metadata: S3Metadata = proto::decode(attributes.xattrs.get(S3_XATTR)?).ok()?;
    (metadata.content == content).then_some(metadata)
}

/// Puts object metadata into the attributes of a file with this content.
pub fn with_details(mut attributes: Attributes, about: Details, content: ChunkId) -> Attributes {
    let Details { etag, mut fields, .. } = about;
    attributes.media_type = fields.remove(MEDIA_TYPE).unwrap_or_default();
    attributes.xattrs.insert(S3_XATTR.to_owned(), proto::encode(&S3Metadata { content, etag, fields }));
    attributes
}

/// The attribute's value without its ACL; `None` if it has none.
pub fn without_acl(value: &[u8]) -> Option<bytes::Bytes> {
    let mut metadata: S3Metadata = proto::decode(value).ok()?;
    metadata.fields.remove(ACL).map(|_| proto::encode(&metadata))
}

/// Changes a version's fields, whatever its entry says now or later.
pub fn revise(version: &mut VersionRow, mut about: Details) {
    about.fields.insert(REVISED.to_owned(), String::new());
    version.attributes = with_details(version.attributes.clone(), about, version.content.root());
}

/// A file's ETag and metadata. A file not written through S3 gets an ETag derived from its content.
pub fn details_of(attributes: &Attributes, content: ChunkId) -> Details {
    let (etag, mut fields) = match metadata_of(attributes, content) {
        Some(metadata) => (metadata.etag, metadata.fields),
        None => (format!("{}-1", types::hex(&content.0[..16])), Fields::new()),
    };
    fields.remove(REVISED);
    if !attributes.media_type.is_empty() {
        fields.insert(MEDIA_TYPE.to_owned(), attributes.media_type.clone());
    }
    Details { etag, fields, lock: Lock::default() }
}

/// Those that are in force for a version of a file.
pub fn details_at(file: &DirentRow, id: VersionId, version: &VersionRow) -> Details {
    let content = version.content.root();
    let is_revised =
        metadata_of(&version.attributes, content).is_some_and(|it| it.fields.contains_key(REVISED));
    let is_in_entry = id == file.version && !is_revised && metadata_of(&file.attributes, content).is_some();
    details_of(if is_in_entry { &file.attributes } else { &version.attributes }, content)
}

/// Lets a version that is made from an older one be open only as the `current` one is. A copy has none, and is private. A
/// policy may go by tags, which are therefore kept, but open nothing if they differ.
pub fn keep_closed(version: &mut VersionRow, current: Option<Details>) {
    let (old, now) =
        (details_of(&version.attributes, version.content.root()), current.unwrap_or_default().fields);
    let mut fields = old.fields.clone();
    fields.retain(|name, acl| name != ACL || now.get(ACL) == Some(acl));
    if fields.get(TAGGING) != now.get(TAGGING) {
        fields.insert(WITHHELD.to_owned(), String::new());
    }
    if fields != old.fields {
        revise(version, Details { fields, ..old });
    }
}

/// The details of a file's current version once it has taken another's place; `None` if they stay as they are. What
/// tags have closed stays closed: it inherits them, or is withheld if it brings others.
pub fn in_place_of(
    (file, version): (&DirentRow, &VersionRow),
    (old_file, old_version): (&DirentRow, &VersionRow),
) -> Option<Details> {
    let own = details_at(file, file.version, version);
    let (old, mut fields) = (details_at(old_file, old_file.version, old_version).fields, own.fields.clone());
    // A client that saves the same content sends the entry's attribute back, which knows of no later change.
    if file.inode == old_file.inode
        && file.attributes.xattrs.get(S3_XATTR) == old_file.attributes.xattrs.get(S3_XATTR)
    {
        fields.retain(|name, value| (name != ACL && name != TAGGING) || old.get(name) == Some(value));
    }
    let mut marks = Vec::from_iter([INHERITED, WITHHELD].into_iter().filter(|mark| old.contains_key(*mark)));
    if let Some(tags) = old.get(TAGGING) {
        if !fields.contains_key(TAGGING) {
            fields.insert(TAGGING.to_owned(), tags.clone());
            marks.push(INHERITED);
        } else if fields.get(TAGGING) != Some(tags) {
            marks.push(WITHHELD);
        }
    }
    fields.extend(marks.into_iter().map(|mark| (mark.to_owned(), String::new())));
    (fields != own.fields).then_some(Details { fields, ..own })
}

/// Turns a version's number into its S3 id, and back. Every file counts from 1, but one key can name several in turn.
pub fn convert_id(file: &DirentRow, id: VersionId) -> VersionId {
    match file.flags & DirentRow::HAS_OWN_IDS {
        0 => id,
        _ => VersionId(id.0 ^ (1 << 62 | file.inode.0 << 34 >> 2)),
    }
}
