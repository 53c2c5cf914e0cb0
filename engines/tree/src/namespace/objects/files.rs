//! Exposes files as objects. A key is the path without its leading slash; an empty directory is a zero-length
//! object whose key ends in a slash.
//!
//! A path that is too long for a key is left out.

use bytes::Bytes;
use chunk::manifest::Manifest;
use kv::{Order, Read};
use proto::buckets::{
    ListObjects, Listed, ObjectEntry, ObjectMark, ObjectOpened, ObjectPage, OpenObject, Piece,
};
use proto::namespace::Kind;
use proto::objects::{Details, Fields, NO_OBJECT, NO_VERSION};
use types::ErrorKind;
use types::limits::OBJECT_PAGE_COUNT_MAX;
use types::{Error, ErrorCode, InodeId, NamespaceId, ObjectKey, ObjectVersion, Path, Result, Seq, VersionId};

use super::file_details::{convert_id, details_at, details_of};
use super::row::Body;
use crate::failure::{Failure, Halt, refuse};
use crate::limits::OBJECT_SCAN_COUNT_MAX;
use crate::namespace::key;
use crate::namespace::read::{client_read, entry_of_root, namespace_row, page, resolve_below};
use crate::namespace::row::{DirentRow, VersionContent, VersionRow, bad_key};
use crate::row::{damaged, decode, first_key, load, scan_page};

/// Converts a key to a path; `Invalid` for keys such as `a//b`.
pub fn path_of(object: &ObjectKey) -> Result<Path, Failure> {
    let text = object.as_str();
    let path = Path::parse(&format!("/{text}")).map_err(Failure::Refused)?;
    if path.is_root() || path.to_string()[1..] != *text.strip_suffix('/').unwrap_or(text) {
        return refuse(Error::invalid(format!(
            "{text} is not a valid path: in a bucket with folders, a key must be names separated by single \
             slashes"
        )));
    }
    Ok(path)
}

/// True for the key of a directory.
pub fn is_dir(object: &ObjectKey) -> bool {
    object.as_str().ends_with('/')
}

/// A file's entry in an object listing.
pub fn entry_of(object: ObjectKey, row: &DirentRow) -> ObjectEntry {
    let etag = details_of(&row.attributes, row.content_root).etag;
    let (size, modified) = (row.size, row.changed);
    let (is_null, is_newest, is_marker) = (false, true, false);
    ObjectEntry {
        key: object,
        version: convert_id(row, row.version),
        is_null,
        is_newest,
        is_marker,
        size,
        modified,
        etag,
    }
}

/// The file or directory for a key, if one of the matching kind exists.
pub fn find_file(state: &dyn Read, root: InodeId, object: &ObjectKey) -> Result<Option<DirentRow>, Failure> {
    let found = resolve_below(state, entry_of_root(root), &path_of(object)?)?;
    Ok(found.filter(|row| (row.kind == Kind::Dir) == is_dir(object) && row.kind != Kind::Symlink))
}

/// The file or directory for a key, and the number and row of a version. A directory has no such row.
pub fn find_version(
    state: &dyn Read,
    root: InodeId,
    object: &ObjectKey,
    version: Option<ObjectVersion>,
) -> Result<(DirentRow, VersionId, Option<VersionRow>), Failure> {
    let Some(row) = find_file(state, root, object)? else {
        return refuse(Error::not_found(NO_OBJECT).with_code(ErrorCode::NoObject));
    };
    let id = if let Some(ObjectVersion::Id(id)) = version { convert_id(&row, id) } else { row.version };
    let found = load(state, &key::of_version(row.inode, id))?;
    if version == Some(ObjectVersion::Null) || (found.is_none() && row.kind != Kind::Dir) {
        return refuse(Error::not_found(NO_VERSION).with_code(ErrorCode::NoVersion));
    }
    Ok((row, id, found))
}

/// A version's entry in an object listing.
fn entry_at(object: &ObjectKey, file: &DirentRow, id: VersionId, row: &VersionRow) -> ObjectEntry {
    ObjectEntry {
        key: object.clone(),
        version: convert_id(file, id),
        is_null: false,
        is_newest: id == file.version,
        is_marker: false,
        size: row.content.size(),
        modified: row.committed,
        etag: details_at(file, id, row).etag,
    }
}

/// Opens a file for reading, without tickets.
pub fn open_file(state: &dyn Read, request: &OpenObject, seq: Seq) -> Result<ObjectOpened> {
    client_read(|| {
        let OpenObject { view, key: object, version, span } = request;
        path_of(object)?;
        let (file, id, found) =
            match find_version(state, namespace_row(state, view.namespace)?.root, object, *version) {
                // The key leads through a file or a closed folder, whose name a stranger must not learn.
                Err(Failure::Refused(e)) if e.kind() == ErrorKind::Invalid => {
                    return refuse(Error::not_found(NO_OBJECT).with_code(ErrorCode::NoObject));
                }
                found => found?,
            };
        let (entry, Details { fields, lock, .. }) = match &found {
            Some(row) => (entry_at(object, &file, id, row), details_at(&file, id, row)),
            None => (entry_of(object.clone(), &file), details_of(&file.attributes, file.content_root)),
        };
        let (manifest, author) = match found {
            Some(VersionRow { content: VersionContent::File(manifest), author, .. }) => (manifest, author),
            Some(_) => return Err(damaged::<VersionRow>("a file's version is a symlink").into()),
            None => (Manifest::inline(Bytes::new()), String::new()),
        };
        let range = Body::Whole(manifest.clone()).range(entry.size, *span)?;
        let piece = || Piece {
            offset: 0,
            manifest,
            tickets: Vec::new(),
            etag: entry.etag.clone(),
            fields: Fields::new(),
        };
        let pieces = if range.0 == range.1 { Vec::new() } else { vec![piece()] };
        Ok(ObjectOpened {
            seq,
            shown: Some(entry.version),
            entry,
            author,
            fields,
            lock,
            part_count: 0,
            range,
            pieces,
        })
    })
}

/// One directory on the listing's stack.
struct Level {
    dir: InodeId,
    /// The directory's key prefix.
    prefix: String,
    /// The last name visited, with a trailing slash for a directory.
    after: String,
    /// That name has not been visited yet and comes next if it exists.
    is_next: bool,
}

impl Level {
    fn new(dir: InodeId, prefix: String) -> Self {
        Self { dir, prefix, after: String::new(), is_next: true }
    }

    fn advance_past(&mut self, name: &str) {
        name.clone_into(&mut self.after);
        self.is_next = false;
    }
}

/// Lists a page of files in key order. This differs from name order, because a slash sorts after `-` and `.`.
pub fn list_files(state: &dyn Read, request: &ListObjects, seq: Seq) -> Result<ObjectPage> {
    client_read(|| {
        let ListObjects { view, prefix, delimiter, after, versions, limit, .. } = request;
        if !delimiter.is_empty() && delimiter != "/" {
            return refuse(Error::invalid("this bucket has folders: `/` is the only delimiter it supports"));
        }
        let (id, limit) = (view.namespace, page(*limit, OBJECT_PAGE_COUNT_MAX));
        let (mut levels, mut lines) = (levels(state, id, request)?, Vec::new());
        match after.as_ref().filter(|mark| mark.key >= *prefix) {
            // Finish the versions left over from the previous page.
            Some(ObjectMark { key: object, version: Some(version) })
                if *versions
                    && object.starts_with(&prefix[..])
                    && returned_prefix(request, object).is_none() =>
            {
                if let Some(key) = ObjectKey::parse(object).ok().filter(|key| path_of(key).is_ok())
                    && let Some(file) = find_file(state, namespace_row(state, id)?.root, &key)?
                {
                    add_versions(state, (&key, &file), Some(convert_id(&file, *version)), limit, &mut lines)?;
                }
            }
            Some(_) => {}
            // An empty folder requested by name.
            None => lines.extend(empty_dir(state, id, prefix)?),
        }
        for _ in 0..OBJECT_SCAN_COUNT_MAX {
            let Some(level) = levels.last_mut().filter(|_| lines.len() <= limit) else { break };
            let Some((name, row)) = next_entry(state, level)? else {
                levels.pop();
                continue;
            };
            level.advance_past(&name);
            let object = format!("{}{name}", level.prefix);
            if !object.starts_with(&prefix[..]) {
                // Names are sorted, so no later one matches the prefix.
                levels.pop();
                continue;
            }
            let Ok(key) = ObjectKey::parse(&object) else { continue };
            match row.kind {
                Kind::Dir if !delimiter.is_empty() => lines.push(Listed::Prefix(object)),
                Kind::Dir => {
                    if is_empty(state, row.inode)? {
                        lines.push(Listed::Object(entry_of(key, &row)));
                    }
                    levels.push(Level::new(row.inode, object));
                }
                Kind::File if *versions => add_versions(state, (&key, &row), None, limit, &mut lines)?,
                Kind::File => lines.push(Listed::Object(entry_of(key, &row))),
                Kind::Symlink => {}
            }
        }
        if levels.is_empty() && lines.len() <= limit {
            return Ok(ObjectPage { seq, lines, next: None, checksums: Vec::new() });
        }
        lines.truncate(limit);
        let next = match lines.last() {
            Some(Listed::Prefix(prefix)) => ObjectMark { key: prefix.clone(), version: None },
            Some(Listed::Object(entry)) => {
                ObjectMark { key: entry.key.to_string(), version: versions.then_some(entry.version) }
            }
            None => {
                let level = levels.last().expect("a page that is not the last has a level left");
                // Skip the contents of a visited folder by appending the greatest character.
                let end = if level.after.ends_with('/') { "\u{10FFFF}" } else { "" };
                ObjectMark { key: format!("{}{}{end}", level.prefix, level.after), version: None }
            }
        };
        Ok(ObjectPage { seq, lines, next: Some(next), checksums: Vec::new() })
    })
}

fn is_empty(state: &dyn Read, dir: InodeId) -> Result<bool, Halt> {
    let (start, end) = key::dirents(dir, None);
    Ok(first_key(state, &start, &end)?.is_none())
}

fn empty_dir(state: &dyn Read, id: NamespaceId, prefix: &str) -> Result<Option<Listed>, Failure> {
    let Some(object) =
        ObjectKey::parse(prefix).ok().filter(|object| is_dir(object) && path_of(object).is_ok())
    else {
        return Ok(None);
    };
    match find_file(state, namespace_row(state, id)?.root, &object)? {
        Some(row) if is_empty(state, row.inode)? => Ok(Some(Listed::Object(entry_of(object, &row)))),
        _ => Ok(None),
    }
}

/// The common prefix that contains this marker and has already been returned.
fn returned_prefix<'m>(request: &ListObjects, mark: &'m str) -> Option<&'m str> {
    let ListObjects { prefix, delimiter, .. } = request;
    let at = mark.strip_prefix(&prefix[..]).filter(|_| !delimiter.is_empty())?.find('/')?;
    Some(&mark[..=prefix.len() + at])
}

/// Builds the directory stack for the start of a listing: after its untrusted marker, or at its prefix.
fn levels(state: &dyn Read, id: NamespaceId, request: &ListObjects) -> Result<Vec<Level>, Failure> {
    let ListObjects { prefix, after, .. } = request;
    let mark = after.as_ref().map(|mark| &mark.key[..]).filter(|mark| *mark >= &prefix[..]);
    let line = mark.and_then(|mark| returned_prefix(request, mark));
    let mut rest = line.or(mark).unwrap_or(prefix);
    let mut levels = vec![Level::new(namespace_row(state, id)?.root, String::new())];
    loop {
        let level = levels.last_mut().expect("the stack holds the root");
        let Some((name, below)) = rest.split_once('/') else {
            rest.clone_into(&mut level.after);
            level.is_next = mark.is_none() || rest.is_empty();
            return Ok(levels);
        };
        level.advance_past(&format!("{name}/"));
        let found: Option<DirentRow> = load(state, &key::of_dirent(level.dir, name))?;
        // A folder returned as a common prefix is skipped with its contents.
        let is_returned = line.is_some() && below.is_empty();
        let Some(row) = found.filter(|row| row.kind == Kind::Dir && !is_returned) else { return Ok(levels) };
        let prefix = format!("{}{name}/", level.prefix);
        levels.push(Level::new(row.inode, prefix));
        rest = below;
    }
}

/// A directory's next entry in key order, where subdirectories have a trailing slash.
fn next_entry(state: &dyn Read, level: &Level) -> Result<Option<(String, DirentRow)>, Halt> {
    let Level { dir, after, is_next, .. } = level;
    let mut best: Option<(String, DirentRow)> = None;
    let mut consider = |name: &str, row: DirentRow| {
        let name = if row.kind == Kind::Dir { format!("{name}/") } else { name.to_owned() };
        if best.as_ref().is_none_or(|(known, _)| name < *known) {
            best = Some((name, row));
        }
        best.as_ref().map(|(known, _)| known.clone()).unwrap_or_default()
    };
    // A directory whose name is a prefix of the last name can sort after it: `a/` after `a-b`.
    for (at, _) in after.char_indices().skip(1).filter(|(_, letter)| *letter < '/') {
        let row: Option<DirentRow> = load(state, &key::of_dirent(*dir, &after[..at]))?;
        row.filter(|row| row.kind == Kind::Dir).map(|row| consider(&after[..at], row));
    }
    let end = kv::prefix_end(&key::of_dirent(*dir, ""));
    let (mut start, mut bound) = (key::of_dirent(*dir, after), None);
    while let Some(found) = first_key(state, &start, &end)? {
        let name = key::dirent_name(&found).ok_or_else(bad_key::<DirentRow>)?;
        if bound.as_ref().is_some_and(|bound: &String| name >= &bound[..]) {
            break;
        }
        let row: DirentRow =
            load(state, &found)?.ok_or_else(|| damaged::<DirentRow>("it vanished during the scan"))?;
        // Because of its slash, a directory sorts after its bare name.
        if *is_next || name != after || row.kind == Kind::Dir {
            bound = Some(consider(name, row));
        }
        start = [&found[..], &[0]].concat();
    }
    Ok(best)
}

/// Appends a file's versions after a given one, newest first. One beyond the `limit` shows that there is a further page.
fn add_versions(
    state: &dyn Read,
    (object, file): (&ObjectKey, &DirentRow),
    after: Option<VersionId>,
    limit: usize,
    lines: &mut Vec<Listed>,
) -> Result<(), Halt> {
    let (start, end) = key::versions(file.inode, after);
    scan_page(state, (&start, &end, Order::Forward), limit + 1 - lines.len(), |key, value| {
        let id = key::version_of(key).ok_or_else(bad_key::<VersionRow>)?;
        lines.push(Listed::Object(entry_at(object, file, id, &decode(value)?)));
        Ok(())
    })
    .map(drop)
}
