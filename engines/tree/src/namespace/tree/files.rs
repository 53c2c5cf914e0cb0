//! Applies object operations to a file namespace as ordinary file operations, so that S3 and file clients see
//! each other's changes.

use std::collections::BTreeMap;

use proto::command::LEVEL_KEEP;
use proto::namespace::Change;
use proto::namespace::{Attributes, Done, Expect, Kind};
use proto::objects::{Condition, Content, Details, ObjectOp};
use types::ObjectVersion;
use types::Path;
use types::{Error, Nanos, ObjectKey, Result, Seq};

use super::Tree;
use super::content::FileTags;
use super::objects::change_fields;
use super::objects::{check_condition, check_delete_condition};
use crate::failure::{Failure, refuse};
use crate::failure::{Halt, split_refusal};
use crate::namespace::key::{of_dirent, of_version};
use crate::namespace::objects::file_details::{convert_id, details_at, details_of, revise, with_details};
use crate::namespace::objects::files::find_version;
use crate::namespace::objects::files::{entry_of, find_file, is_dir, path_of};
use crate::namespace::objects::row::ObjectRow;
use crate::namespace::row::{DirentRow, VersionContent};

impl Tree<'_, '_> {
    pub(super) fn change_file(&mut self, op: ObjectOp) -> Result<Done, Failure> {
        match op {
            ObjectOp::Put { key, condition, content, about } => {
                self.put_file(&key, &condition, content, about)
            }
            ObjectOp::Delete { key, version: None, condition, .. } => self.delete_file(&key, &condition),
            ObjectOp::Describe { key, version, fields, lock: None, .. } => {
                self.describe_file(&key, version, fields)
            }
            ObjectOp::BeginUpload { key, about } => {
                path_of(&key)?;
                self.begin_upload(&key, about)
            }
            ObjectOp::PutPart { key, upload, number, content, about } => {
                self.put_part(&key, (upload, number), content, about)
            }
            ObjectOp::AbortUpload { key, upload } => self.abort_upload(&key, upload),
            ObjectOp::Rename { source, condition, target, replace } => {
                let found = find_file(self.state, self.row.root, &source)?;
                check_condition(&condition, as_object_row(&source, found).as_ref())?;
                let replaced = find_file(self.state, self.row.root, &target)?;
                check_condition(&replace, as_object_row(&target, replaced).as_ref())?;
                let done = self.rename(&path_of(&source)?, Expect::Any, &path_of(&target)?, Expect::Any)?;
                self.drop_implicit_above(path_of(&source)?)?;
                self.with_s3_id(&target, done)
            }
            ObjectOp::Delete { .. } => refuse(Error::invalid(
                "file versions follow their namespace's retention policy and cannot be deleted individually",
            )),
            ObjectOp::Describe { .. } => refuse(Error::invalid("versions of files cannot be locked")),
            ObjectOp::CompleteUpload { .. } | ObjectOp::Append { .. } => {
                refuse(Error::invalid("a file must be stored as a whole"))
            }
        }
    }

    fn describe_file(
        &mut self,
        key: &ObjectKey,
        version: Option<ObjectVersion>,
        changes: BTreeMap<String, Option<String>>,
    ) -> Result<Done, Failure> {
        let is_old_level = self.state.at.level < LEVEL_KEEP;
        let (file, id, row) =
            find_version(self.state, self.row.root, key, version.filter(|_| !is_old_level))?;
        let (path, row) = (path_of(key)?, row.filter(|_| !is_old_level));
        let mut about = match &row {
            Some(row) => details_at(&file, id, row),
            None => details_of(&file.attributes, file.content_root),
        };
        change_fields(&mut about.fields, changes);
        let Some(mut row) = row else {
            let kept = if is_old_level { Attributes::at(file.attributes.modified) } else { file.attributes };
            return self.set_attributes(&path, Expect::Any, with_details(kept, about, file.content_root));
        };
        // It changes no content, so a lock does not keep a file public.
        revise(&mut row, about);
        row.attributes.check().map_err(Failure::Refused)?;
        let at = self.place(&path)?;
        self.state.put(of_version(file.inode, id), &row);
        self.record(
            file.inode,
            &path,
            Change::Attributed { dir: at.dir, entry: file.clone().entry(at.name.as_str()) },
        );
        Ok(Done { version: Some(convert_id(&file, id)), ..self.done(&file, self.row.seq) })
    }

    fn put_file(
        &mut self,
        key: &ObjectKey,
        condition: &Condition,
        content: Content,
        about: Details,
    ) -> Result<Done, Failure> {
        let path = path_of(key)?;
        let found = find_file(self.state, self.row.root, key)?;
        let existing = self.find(&path)?;
        check_condition(condition, as_object_row(key, found.clone()).as_ref())?;
        let now = Attributes::at(Nanos::from(self.time));
        if is_dir(key) {
            if content.manifest.size > 0 {
                return refuse(Error::invalid(format!("{key} is a folder: it cannot have content")));
            }
            self.check_place_not_withdrawn(&path)?;
            let done = self.mkdir(&path, true, now)?;
            self.mark_implicit(&path, false)?;
            return Ok(done);
        }
        if existing.is_some_and(|row| row.kind != Kind::File) {
            return refuse(Error::conflict(format!("{key} is a folder or a link: a file cannot replace it")));
        }
        let content = VersionContent::File(content.manifest);
        let old = found.as_ref().filter(|_| self.state.at.level >= LEVEL_KEEP);
        let kept = old.map_or_else(
            || now.clone(),
            |old| Attributes { modified: now.modified, ..old.attributes.clone() },
        );
        let attributes = with_details(kept, about, content.root());
        self.check_not_withdrawn(&path, &content)?;
        attributes.check().map_err(Failure::Refused)?;
        // This must be the last check: a later refusal would leave newly created folders behind.
        self.check_quota(content.size(), found.map_or(0, |row| row.size))?;
        if let Some((parent, _)) = path.split_last() {
            let before = self.recorded;
            self.mkdir(&parent, true, now)?;
            for dir in dirs_above(&path).take((self.recorded - before) as usize) {
                self.mark_implicit(&dir, true)?;
            }
        }
        let done = self.commit_version(&path, Expect::Any, content, attributes, FileTags::Replace)?;
        self.with_s3_id(key, done)
    }

    fn with_s3_id(&self, key: &ObjectKey, done: Done) -> Result<Done, Failure> {
        let file = self.find(&path_of(key)?)?;
        Ok(Done { version: done.version.zip(file).map(|(id, file)| convert_id(&file, id)), ..done })
    }

    fn mark_implicit(&mut self, dir: &Path, is_implicit: bool) -> Result<(), Failure> {
        if self.state.at.level >= LEVEL_KEEP {
            let (at, row) = self.expect_entry(dir, Expect::Any)?;
            let flags = if is_implicit { DirentRow::IS_IMPLICIT } else { 0 };
            self.state.put(of_dirent(at.dir, at.name.as_str()), &DirentRow { flags, ..row });
        }
        Ok(())
    }

    /// Folders that S3 made implicitly go with their last key, unless they are locked.
    fn drop_implicit_above(&mut self, path: Path) -> Result<(), Halt> {
        for dir in dirs_above(&path) {
            let row = split_refusal(self.find(&dir))?.ok().flatten();
            let is_implicit =
                row.is_some_and(|row| row.kind == Kind::Dir && row.flags & DirentRow::IS_IMPLICIT != 0);
            if !is_implicit || split_refusal(self.remove(&dir, Expect::Any, false))?.is_err() {
                break;
            }
        }
        Ok(())
    }

    /// Moves the file to the trash, where it can be restored.
    fn delete_file(&mut self, key: &ObjectKey, condition: &Condition) -> Result<Done, Failure> {
        let found = find_file(self.state, self.row.root, key)?;
        check_delete_condition(condition, as_object_row(key, found.clone()).as_ref())?;
        match found {
            Some(row) if row.kind == Kind::File || self.is_empty(row.inode)? => {
                let done = self.remove(&path_of(key)?, Expect::Any, false)?;
                self.drop_implicit_above(path_of(key)?)?;
                Ok(Done { version: None, ..done })
            }
            // A folder is deleted only on request, once it is empty.
            _ => Ok(Done { seq: Seq(0), ..self.done_object(None) }),
        }
    }
}

/// Nearest first.
fn dirs_above(path: &Path) -> impl Iterator<Item = Path> + use<> {
    std::iter::successors(Some(path.clone()), |path| Some(path.split_last()?.0)).skip(1)
}

/// A file as an object row, for evaluating preconditions.
fn as_object_row(key: &ObjectKey, row: Option<DirentRow>) -> Option<(types::VersionId, ObjectRow)> {
    let entry = entry_of(key.clone(), &row?);
    let (is_null, is_marker) = (false, false);
    let row = ObjectRow { is_null, is_marker, size: entry.size, modified: entry.modified, etag: entry.etag };
    Some((entry.version, row))
}
