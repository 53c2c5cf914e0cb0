//! Records and resolves conflicts.

use chunk::manifest::content_root;
use proto::conflicts::LosingEdit;
use proto::namespace::{Change, Done, Expect, Kind};
use types::limits::{CONFLICT_AUTHOR_COUNT_MAX, LABEL_SIZE_MAX};
use types::{Error, InodeId, Path, VersionId};

use super::{Tree, check_expect};
use crate::failure::{Failure, refuse};
use crate::namespace::key;
use crate::namespace::new::next_inode;
use crate::namespace::protection::gate;
use crate::namespace::read::root_above;
use crate::namespace::row::{ConflictRow, DirentRow, VersionContent};
use crate::row::load;

impl Tree<'_, '_> {
    /// Like an old version, a conflict counts as history, so neither a full quota nor a lock keeps an edit from being saved.
    pub(super) fn record_conflict(
        &mut self,
        path: &Path,
        file: InodeId,
        edit: LosingEdit,
    ) -> Result<Done, Failure> {
        let LosingEdit { device, authors, attributes, manifest, receipts: _ } = edit;
        attributes.check().map_err(Failure::Refused)?;
        if authors.len() > CONFLICT_AUTHOR_COUNT_MAX
            || authors.iter().chain([&device]).any(|name| name.len() > LABEL_SIZE_MAX)
        {
            return refuse(Error::invalid(format!(
                "a conflict names up to {CONFLICT_AUTHOR_COUNT_MAX} authors, and no name is over {LABEL_SIZE_MAX} bytes"
            )));
        }
        let (_, winner) = self.expect_entry(path, Expect::Inode(file))?;
        if winner.kind != Kind::File {
            return refuse(Error::invalid(format!("{path} is not a file, so it has no conflicts")));
        }
        self.check_not_withdrawn(path, &VersionContent::File(manifest.clone()))?;
        let authors = if authors.is_empty() { vec![self.author.to_owned()] } else { authors };
        let row = ConflictRow {
            created: self.time,
            file,
            below: Path::root(),
            device,
            authors,
            attributes,
            manifest,
        };
        let (number, content) = (row.number(), content_root(&row.manifest));
        let at = key::of_conflict(file, number);
        if load::<ConflictRow>(self.state, &at)?.is_some_and(|old| content_root(&old.manifest) != content) {
            return refuse(Error::exists(format!(
                "{path} has another conflict with this id: resolve it first"
            )));
        }
        self.state.put(at, &row);
        self.note_conflict(path, (file, number));
        Ok(self.done(&winner, self.row.seq))
    }

    pub(super) fn resolve_conflict(
        &mut self,
        (holder, number): (InodeId, VersionId),
        path: &Path,
        commit: Option<Expect>,
    ) -> Result<Done, Failure> {
        if holder.slot() != self.namespace.slot() || root_above(self.state, holder)? != Some(self.row.root) {
            return refuse(Error::conflict("the file was removed or moved: list the conflicts again"));
        }
        let row = self.visible::<ConflictRow>(self.namespace, &key::of_conflict(holder, number))?;
        let Some(row) = row else {
            return refuse(Error::conflict(
                "this conflict was resolved or has moved: list the conflicts again",
            ));
        };
        let done = match commit {
            Some(expect) => self.upload(path, expect, VersionContent::File(row.manifest), row.attributes)?,
            None => self.discard_conflict(path, row)?,
        };
        let version = key::of_version(done.inode, done.version.unwrap_or_default());
        gate::delete_moved(self.state, &key::of_conflict(holder, number), &version)?;
        self.note_conflict(path, (holder, number));
        Ok(Done { seq: self.row.seq, ..done })
    }

    /// Makes a trash entry, at the next journal position, of a file that no listing ever had.
    fn discard_conflict(&mut self, path: &Path, row: ConflictRow) -> Result<Done, Failure> {
        let at = self.place(path)?;
        check_expect(path, Expect::Absent, self.dirent(at.dir, &at.name)?.as_ref())?;
        let mut version = row.into_version();
        if version.author.is_empty() {
            version.author = self.author.to_owned();
        }
        let file = DirentRow {
            inode: next_inode(self.state, self.namespace.slot())?,
            kind: Kind::File,
            size: version.content.size(),
            changed: version.committed,
            version: VersionId(1),
            content_root: version.content.root(),
            target: String::new(),
            attributes: version.attributes.clone(),
            flags: DirentRow::HAS_OWN_IDS | DirentRow::IS_DISCARDED,
        };
        self.state.put(key::of_version(file.inode, file.version), &version);
        self.link(&at, &file, None);
        self.discard(&at, path, &file)?;
        Ok(self.done(&file, self.row.seq))
    }

    pub(super) fn note_conflict(&mut self, path: &Path, (holder, conflict): (InodeId, VersionId)) {
        self.record(self.row.root, path, Change::Conflicted { holder, conflict });
    }
}
