//! Operations on an entry's versions and attributes.

use std::collections::BTreeMap;

use bytes::Bytes;
use proto::command::{LEVEL_KEEP, LEVEL_NEWEST};
use proto::drive::RESTORE_AUTHOR;
use proto::import::Provenance;
use proto::namespace::{Attributes, Change, Done, Expect, Kind, check_link};
use proto::saves::DAV_PROPERTY_PREFIX;
use types::limits::LABEL_SIZE_MAX;
use types::{Error, Nanos, Path, Result, Seq, VersionId};

use super::{Tree, check_expect};
use crate::failure::{Failure, Halt, refuse, split_refusal};
use crate::limits::VERSION_PIN_COUNT_MAX;
use crate::namespace::new::{next_inode, next_version};
use crate::namespace::objects::file_details::{details_at, in_place_of, keep_closed, revise};
use crate::namespace::read::missing_version;
use crate::namespace::retention::key::of_pin;
use crate::namespace::retention::{PinRow, pins};
use crate::namespace::row::{DirentRow, VersionContent, VersionRow};
use crate::namespace::sharing::past;
use crate::namespace::sharing::row::Source;
use crate::namespace::withdrawn;
use crate::namespace::{documents, key};
use crate::row::load;

/// What a new version does with its file's S3 tags.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum FileTags {
    /// Its writer knows nothing of them.
    Keep,
    /// It was written through S3, where each upload states its own.
    Replace,
}

impl Tree<'_, '_> {
    /// Commits a client's content. It keeps the WebDAV properties, which no other writer knows of.
    pub(super) fn upload(
        &mut self,
        path: &Path,
        expect: Expect,
        content: VersionContent,
        mut attributes: Attributes,
    ) -> Result<Done, Failure> {
        self.check_not_withdrawn(path, &content)?;
        if self.state.at.level >= LEVEL_KEEP && expect != Expect::Absent {
            let (at, mut kept) = (self.place(path)?, attributes.clone());
            let old = self.dirent(at.dir, &at.name)?.into_iter().flat_map(|old| old.attributes.xattrs);
            kept.xattrs.extend(old.filter(|(name, _)| {
                name.starts_with(DAV_PROPERTY_PREFIX) && !attributes.xattrs.contains_key(name)
            }));
            attributes = if kept.check().is_ok() { kept } else { attributes };
        }
        self.commit_version(path, expect, content, attributes, FileTags::Keep)
    }

    pub(super) fn check_not_withdrawn(&self, path: &Path, content: &VersionContent) -> Result<(), Failure> {
        self.check_place_not_withdrawn(path)?;
        if let Some(marks) = &self.withdrawn
            && marks.has_content(self.state, content.root(), self.state.at.time)?
            && self.find(path)?.is_none_or(|old| old.content_root != content.root())
        {
            return refuse(withdrawn::refusal(path));
        }
        Ok(())
    }

    /// Covers the folders that would be made on the way.
    pub(super) fn check_place_not_withdrawn(&self, path: &Path) -> Result<(), Failure> {
        let Some(marks) = &self.withdrawn else { return Ok(()) };
        let mut next = (self.author != RESTORE_AUTHOR).then(|| path.clone());
        while let Some(at) = next {
            if self.find(&at)?.is_some() {
                break;
            }
            if marks.has_place(self.state, &at, self.state.at.time)? {
                return refuse(withdrawn::refusal(&at));
            }
            next = at.split_last().map(|(parent, _)| parent);
        }
        Ok(())
    }

    /// Commits stored content again, as the successor of a file's `current` version or as a copy. That opens it to nobody.
    fn commit_again(
        &mut self,
        path: &Path,
        expect: Expect,
        mut old: VersionRow,
        current: Option<&DirentRow>,
    ) -> Result<Done, Failure> {
        if self.state.at.level >= LEVEL_KEEP {
            let details = |file: &DirentRow| {
                self.version(path, file, None).map(|row| details_at(file, file.version, &row))
            };
            keep_closed(&mut old, current.map(details).transpose()?);
        }
        let replaced = current.cloned().or(split_refusal(self.find(path))?.ok().flatten());
        let done = self.commit_version(path, expect, old.content, old.attributes, FileTags::Keep)?;
        if let Some(file) = replaced
            && let Some(deleted) = past::borrowed(self.state, &file, (self.author, self.borrowed_ms))?
        {
            past::arrive(self.state, file.inode, Source::Trash(deleted))?;
        }
        Ok(done)
    }

    pub(super) fn commit_version(
        &mut self,
        path: &Path,
        expect: Expect,
        content: VersionContent,
        attributes: Attributes,
        tags: FileTags,
    ) -> Result<Done, Failure> {
        attributes.check().map_err(Failure::Refused)?;
        if let VersionContent::Symlink(target) = &content {
            check_link(target).map_err(Failure::Refused)?;
        }
        let at = self.place(path)?;
        let old = self.dirent(at.dir, &at.name)?;
        if let Some(old) = &old {
            check_kind(path, old.kind, content.kind())?;
        }
        check_expect(path, self.after_jumps(expect), old.as_ref())?;
        self.check_unlocked(path, old.as_ref().map_or(at.dir, |old| old.inode))?;
        let bytes = |kind, size| if kind == Kind::File { size } else { 0 };
        let less = old.as_ref().map_or(0, |old| bytes(old.kind, old.size));
        self.check_quota(bytes(content.kind(), content.size()), less)?;
        let inode = match &old {
            Some(row) => row.inode,
            None => next_inode(self.state, self.namespace.slot())?,
        };
        let new_flags = if self.state.at.level < LEVEL_KEEP { 0 } else { DirentRow::HAS_OWN_IDS };
        let base = old.as_ref().map(|row| row.version);
        let version = base.map_or(Ok(VersionId(1)), |base| next_version(self.state, inode, base))?;
        self.jumps.extend(base.map(|base| (inode, version, base.next())).filter(|jump| jump.1 != jump.2));
        let row = DirentRow {
            inode,
            kind: content.kind(),
            size: content.size(),
            changed: self.time,
            version,
            content_root: content.root(),
            target: content.target().to_owned(),
            attributes: attributes.clone(),
            flags: old.as_ref().map_or(new_flags, |row| row.flags),
        };
        let (author, saved) = match self.provenance.take() {
            Some(Provenance { author, saved, .. }) => (author, Some(saved)),
            None => (self.author.to_owned(), None),
        };
        let version_row = VersionRow { base, author, committed: self.time, attributes, content, saved };
        self.state.put(key::of_version(inode, version), &version_row);
        self.keep_tags(&row, old.as_ref().filter(|_| tags == FileTags::Keep))?;
        let (dir, entry) = (at.dir, row.clone().entry(at.name.as_str()));
        let change = match &old {
            Some(old) => {
                self.update(&at, old, &row);
                documents::overtake(self.state, inode)?;
                Change::Versioned { dir, entry, base: old.version }
            }
            None => {
                self.link(&at, &row, None);
                Change::Created { dir, entry }
            }
        };
        self.record(inode, path, change);
        Ok(Done { version: Some(version), ..self.done(&row, self.row.seq) })
    }

    /// Keeps a file as closed as tags have kept the version, or the other file, whose place it has just taken.
    pub(super) fn keep_tags(&mut self, file: &DirentRow, old: Option<&DirentRow>) -> Result<(), Halt> {
        let applies = self.state.at.level >= LEVEL_NEWEST && file.kind == Kind::File;
        let Some(old) = old.filter(|old| applies && old.kind == Kind::File) else { return Ok(()) };
        let at = key::of_version(file.inode, file.version);
        let version = load::<VersionRow>(self.state, &at)?;
        let old_version = load::<VersionRow>(self.state, &key::of_version(old.inode, old.version))?;
        if let Some((mut version, old_version)) = version.zip(old_version)
            && let Some(about) = in_place_of((file, &version), (old, &old_version))
        {
            revise(&mut version, about);
            self.state.put(at, &version);
        }
        Ok(())
    }

    /// A batch that commits twice to a file counts on consecutive version numbers.
    fn after_jumps(&self, expect: Expect) -> Expect {
        let jump = self.jumps.iter().find(|(inode, _, counted)| expect == Expect::Version(*inode, *counted));
        jump.map_or(expect, |(inode, version, _)| Expect::Version(*inode, *version))
    }

    pub(super) fn set_attributes(
        &mut self,
        path: &Path,
        expect: Expect,
        attributes: Attributes,
    ) -> Result<Done, Failure> {
        attributes.check().map_err(Failure::Refused)?;
        let (at, old) = self.expect_entry(path, expect)?;
        if old.attributes == attributes {
            return Ok(self.done(&old, Seq(0)));
        }
        self.check_unlocked(path, old.inode)?;
        let row = DirentRow { attributes, changed: self.time, ..old.clone() };
        self.update(&at, &old, &row);
        self.record(
            row.inode,
            path,
            Change::Attributed { dir: at.dir, entry: row.clone().entry(at.name.as_str()) },
        );
        Ok(self.done(&row, self.row.seq))
    }

    pub(super) fn patch_attributes(
        &mut self,
        path: &Path,
        expect: Expect,
        modified: Option<Nanos>,
        xattrs: BTreeMap<String, Option<Bytes>>,
    ) -> Result<Done, Failure> {
        let (_, DirentRow { inode, mut attributes, .. }) = self.expect_entry(path, expect)?;
        // WebDAV refuses even a change that would alter nothing.
        self.check_unlocked(path, inode)?;
        attributes.modified = modified.unwrap_or(attributes.modified);
        for (name, value) in xattrs {
            attributes.xattrs.remove(&name);
            attributes.xattrs.extend(value.map(|value| (name, value)));
        }
        self.set_attributes(path, expect, attributes)
    }

    pub(super) fn copy(
        &mut self,
        source: &Path,
        version: Option<VersionId>,
        target: &Path,
        expect: Expect,
    ) -> Result<Done, Failure> {
        let (_, row) = self.expect_entry(source, Expect::Any)?;
        let mut copied = self.version(source, &row, version)?;
        if self.state.at.level >= LEVEL_NEWEST {
            copied = copied.with_mode_of(version.unwrap_or(row.version), &row);
        }
        self.commit_again(target, expect, copied, None)
    }

    pub(super) fn restore_version(
        &mut self,
        path: &Path,
        expect: Expect,
        version: VersionId,
    ) -> Result<Done, Failure> {
        let (_, row) = self.expect_entry(path, expect)?;
        let mut old = self.version(path, &row, Some(version))?;
        old.attributes.modified = Nanos::from(self.time);
        self.commit_again(path, Expect::Version(row.inode, row.version), old, Some(&row))
    }

    /// Commits a version again with the attributes that it had, or changes only those if it is the newest.
    pub fn revert(
        &mut self,
        path: &Path,
        (inode, newest): (types::InodeId, VersionId),
        version: VersionId,
        attributes: Option<Attributes>,
    ) -> Result<Done, Failure> {
        let expect = Expect::Version(inode, newest);
        let (_, row) = self.expect_entry(path, expect)?;
        let old = self.version(path, &row, Some(version))?;
        let attributes = attributes.unwrap_or(old.attributes);
        match version == newest {
            true => self.set_attributes(path, expect, attributes),
            false => self.commit_again(path, expect, VersionRow { attributes, ..old }, Some(&row)),
        }
    }

    /// Pins do not change the tree and are not journaled.
    pub(super) fn pin_version(
        &mut self,
        path: &Path,
        version: Option<VersionId>,
        pin: Option<String>,
    ) -> Result<Done, Failure> {
        let (_, row) = self.expect_entry(path, Expect::Any)?;
        self.version(path, &row, version)?;
        let version = version.unwrap_or(row.version);
        let at = of_pin(row.inode, version);
        let Some(name) = pin else {
            self.state.delete(at);
            return Ok(Done { version: Some(version), ..self.done(&row, Seq(0)) });
        };
        if name.len() > LABEL_SIZE_MAX {
            return refuse(
                Error::invalid(format!("a pin label must be at most {LABEL_SIZE_MAX} bytes"))
                    .because(types::reason::name_too_long()),
            );
        }
        let others = pins(self.state, row.inode)?;
        if others.len() >= VERSION_PIN_COUNT_MAX && others.iter().all(|pin| pin.version != version) {
            return refuse(
                Error::conflict(format!(
                    "{VERSION_PIN_COUNT_MAX} versions of {path} are pinned: unpin one first"
                ))
                .because(types::reason::too_many_pins()),
            );
        }
        self.state.put(at, &PinRow { name, author: self.author.to_owned(), time: self.time });
        Ok(Done { version: Some(version), ..self.done(&row, Seq(0)) })
    }

    fn version(
        &self,
        path: &Path,
        row: &DirentRow,
        version: Option<VersionId>,
    ) -> Result<VersionRow, Failure> {
        if row.kind == Kind::Dir {
            return refuse(
                Error::invalid(format!("{path} is a directory, which has no versions"))
                    .because(types::reason::is_folder(&path)),
            );
        }
        let version = version.unwrap_or(row.version);
        self.visible(self.namespace, &key::of_version(row.inode, version))?
            .ok_or_else(|| missing_version(path, version))
    }
}

/// A new version must not change the entry's kind.
fn check_kind(path: &Path, old: Kind, new: Kind) -> Result<(), Failure> {
    match (old, new) {
        (Kind::Dir, _) => refuse(
            Error::exists(format!("{path} is a directory; a file cannot replace it"))
                .because(types::reason::is_folder(&path)),
        ),
        (Kind::Symlink, Kind::File) => refuse(Error::exists(format!(
            "{path} is a symbolic link and cannot become a file: remove it first"
        ))),
        (Kind::File, Kind::Symlink) => refuse(Error::exists(format!(
            "{path} is a file and cannot become a symbolic link: remove it first"
        ))),
        _ => Ok(()),
    }
}
