//! Lists what each version of the files and objects in a slot consists of, so that it can be verified.

use std::collections::BTreeMap;

use chunk::manifest::{Content, Manifest};
use kv::{Order, Read};
use proto::block::ChunkKind;
use proto::verify::{StoredCursor, StoredPage, StoredVersion};
use types::{InodeId, NamespaceId, Result, Scope, Slot, VersionId};

use super::content::path_of_row;
use super::key;
use super::moves::TreeRows;
use super::objects::key::{object_of, of_object, part_of, parts, versions_of};
use super::objects::row::{Body, BodyRow, ObjectRow, PartRow};
use super::protection::hidden::{Hidden, HiddenRow};
use super::protection::tops::{namespaces_in, top_of, tops};
use super::read::client_read;
use super::references::scan;
use super::retention::key::{PendingErase, of_pending_erase};
use super::row::{ConflictRow, InodeRow, NamespaceRow, Pointer, VersionContent, VersionRow, bad_key};
use crate::failure::{Failure, Halt};
use crate::limits::CONTENT_PAGE_COUNT;
use crate::moving::custody::must_serve;
use crate::namespace::table::Table;
use crate::row::{decode, first_key, load, scan_page};

/// Tries to read content that is stored with the metadata.
pub type OpenInline<'a> = &'a dyn Fn(Manifest) -> Result<Option<String>>;

/// A page of a slot's versions. `open` returns why inline content cannot be read, if so.
pub fn list_stored(
    state: &dyn Read,
    slot: Slot,
    from: Option<StoredCursor>,
    open: OpenInline<'_>,
) -> Result<StoredPage> {
    client_read(|| {
        must_serve::<TreeRows>(state, slot, slot)?;
        let StoredCursor { row, part } = from.unwrap_or_default();
        let (start, end) = (row.max(slot.to_bytes().to_vec()), kv::prefix_end(&slot.to_bytes()));
        let mut rows = Vec::new();
        let next = scan(state, (&start, &end), CONTENT_PAGE_COUNT, |at, key, value| {
            rows.push((at, key.to_vec(), value.to_vec()));
            Ok(())
        })?;
        let mut page = Page {
            state,
            open,
            namespaces: namespaces(state, slot)?,
            removed: None,
            part_count: 0,
            versions: Vec::new(),
        };
        for (at, key, value) in rows {
            let after = if key == start { part } else { 0 };
            let stopped_at = match at {
                Table::Version => page.add_file(&key, decode(&value)?, false).map(|()| None)?,
                Table::Conflict => page
                    .add_file(&key, decode::<ConflictRow>(&value)?.into_version(), false)
                    .map(|()| None)?,
                Table::Hidden => page.add_hidden(decode(&value)?, after)?,
                Table::Body => page.add_object(&key, decode(&value)?, after)?,
                // Parts are listed with their object.
                _ => None,
            };
            if let Some(part) = stopped_at {
                return Ok(StoredPage {
                    versions: page.versions,
                    next: Some(StoredCursor { row: key, part }),
                });
            }
        }
        Ok(StoredPage { versions: page.versions, next: next.map(|row| StoredCursor { row, part: 0 }) })
    })
}

/// The namespaces of a slot that exist or can be undeleted.
fn namespaces(state: &dyn Read, slot: Slot) -> Result<BTreeMap<NamespaceId, NamespaceRow>, Halt> {
    let mut found = BTreeMap::new();
    for (id, row) in namespaces_in(state, slot)? {
        if load::<Pointer>(state, &of_pending_erase(PendingErase::Namespace(id)))?.is_none() {
            found.insert(id, row);
        }
    }
    Ok(found)
}

/// The path of a file in the trash, from the deleted entry on.
fn removed_path(state: &dyn Read, mut at: InodeId) -> Result<String, Halt> {
    let mut names = Vec::new();
    while let Some(row) = load::<InodeRow>(state, &key::of_inode(at))?.filter(|row| row.parent != at) {
        at = row.parent;
        names.insert(0, row.name);
    }
    Ok(names.join("/"))
}

struct Page<'a> {
    state: &'a dyn Read,
    open: OpenInline<'a>,
    namespaces: BTreeMap<NamespaceId, NamespaceRow>,
    /// The namespace of each entry in the trash, also a purged one, once this page has needed it.
    removed: Option<BTreeMap<InodeId, NamespaceId>>,
    part_count: usize,
    versions: Vec<StoredVersion>,
}

impl Page<'_> {
    fn add_file(&mut self, key: &[u8], row: VersionRow, is_purged: bool) -> Result<(), Failure> {
        let VersionContent::File(manifest) = row.content else { return Ok(()) };
        let (file, version) =
            key::file_of(key).zip(key::version_of(key)).ok_or_else(bad_key::<VersionRow>)?;
        let Some(id) = self.namespace_of(top_of(self.state, file)?)? else { return Ok(()) };
        let path = path_of_row(self.state, key).map_err(Failure::Refused)?;
        let is_removed = is_purged || path.is_none();
        let path = path.map_or_else(|| removed_path(self.state, file), Ok)?;
        let (start, end) = key::versions(file, None);
        let is_newest = first_key(self.state, &start, &end)?.is_some_and(|first| first == key);
        self.begin(id, path, (version, is_newest, is_removed), manifest.size);
        self.add_content(manifest)
    }

    /// `None` for what can no longer be brought back.
    fn namespace_of(&mut self, top: InodeId) -> Result<Option<NamespaceId>, Halt> {
        if let Some((id, _)) = self.namespaces.iter().find(|(_, row)| row.root == top) {
            return Ok(Some(*id));
        }
        if self.removed.is_none() {
            let mut removed = BTreeMap::new();
            for (id, row) in &self.namespaces {
                removed.extend(tops(self.state, *id, row)?.into_keys().map(|top| (top, *id)));
            }
            self.removed = Some(removed);
        }
        Ok(self.removed.as_ref().and_then(|removed| removed.get(&top)).copied())
    }

    /// Adds what the protection window keeps. The files of a trash entry are listed from their own rows, and what an
    /// object was before an append is part of its successor.
    fn add_hidden(&mut self, row: HiddenRow, after: u32) -> Result<Option<u32>, Failure> {
        let id = row.namespace;
        match row.item {
            Hidden::Version(file, version, found) => {
                self.add_file(&key::of_version(file, version), found, true).map(|()| None)
            }
            Hidden::Object(name, version, object, body)
                if self.namespaces.contains_key(&id) && !body.content.is_prefix() =>
            {
                self.begin(id, name.as_str().to_owned(), (version, false, true), object.size);
                self.add_body(id, body.content, after)
            }
            Hidden::Object(..) | Hidden::Removed(..) => Ok(None),
        }
    }

    fn add_object(&mut self, key: &[u8], row: BodyRow, after: u32) -> Result<Option<u32>, Failure> {
        let (id, (name, version)) = key::owner_of(key).zip(object_of(key)).ok_or_else(bad_key::<BodyRow>)?;
        let at = of_object(id, name, version);
        let object = load::<ObjectRow>(self.state, &at)?.filter(|_| self.namespaces.contains_key(&id));
        let Some(ObjectRow { size, .. }) = object else { return Ok(None) };
        let (start, end) = versions_of(id, name);
        let is_newest = first_key(self.state, &start, &end)? == Some(at);
        self.begin(id, name.to_owned(), (version, is_newest, false), size);
        self.add_body(id, row.content, after)
    }

    /// Adds an object's content, or its parts after the given one. Returns the last part added if the page is full.
    fn add_body(&mut self, id: NamespaceId, body: Body, after: u32) -> Result<Option<u32>, Failure> {
        let upload = match body {
            Body::Whole(manifest) => return self.add_content(manifest).map(|()| None),
            Body::Parts { upload, .. } => upload,
        };
        let ((start, end), mut found) = (parts(id, upload, after), Vec::new());
        let limit = CONTENT_PAGE_COUNT.saturating_sub(self.part_count).max(1);
        let more = scan_page(self.state, (&start, &end, Order::Forward), limit, |key, value| {
            found.push((part_of(key).ok_or_else(bad_key::<PartRow>)?, decode::<PartRow>(value)?.manifest));
            Ok(())
        })?;
        self.part_count += found.len();
        let last = found.last().map(|(number, _)| *number).filter(|_| more);
        found.into_iter().try_for_each(|(_, manifest)| self.add_content(manifest))?;
        Ok(last)
    }

    fn begin(
        &mut self,
        namespace: NamespaceId,
        path: String,
        (version, is_newest, is_removed): (VersionId, bool, bool),
        size: u64,
    ) {
        let row = &self.namespaces[&namespace];
        let (scope, chunks) = (Scope::of(row.tenant), Vec::new());
        let is_removed = is_removed || row.deleted.is_some();
        self.versions.push(StoredVersion {
            namespace,
            path,
            version,
            is_newest,
            is_removed,
            size,
            scope,
            chunks,
            problem: None,
        });
    }

    /// Adds content to the last version.
    fn add_content(&mut self, manifest: Manifest) -> Result<(), Failure> {
        let last = self.versions.last_mut().expect("a version is begun first");
        match &manifest.content {
            Content::Chunks(chunks) => {
                last.chunks.extend(chunks.iter().map(|chunk| (chunk.id, ChunkKind::Data)))
            }
            Content::Tree { root, .. } => last.chunks.push((*root, ChunkKind::ManifestNode)),
            Content::Inline(_) | Content::Sealed { .. } => {
                last.problem = (self.open)(manifest).map_err(Failure::Refused)?.or(last.problem.take());
            }
        }
        Ok(())
    }
}
