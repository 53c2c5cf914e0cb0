//! Applies object operations to a file namespace as ordinary file operations, so that S3 and file clients see
//! each other's changes.

use proto::namespace::{Attributes, Done, Expect, Kind};
use proto::objects::{Condition, Content, Details, NO_OBJECT, ObjectOp};
use types::{Error, ErrorCode, Nanos, ObjectKey, Result, Seq};

use super::Tree;
use super::objects::{check_condition, check_delete_condition};
use crate::failure::{Failure, refuse};
use crate::namespace::objects::files::{attributes_of, details_of, entry_of, find_file, is_dir, path_of};
use crate::namespace::objects::row::ObjectRow;
use crate::namespace::row::{DirentRow, VersionContent};

impl Tree<'_, '_> {
    pub(super) fn change_file(&mut self, op: ObjectOp) -> Result<Done, Failure> {
        match op {
            ObjectOp::Put { key, condition, content, about } => {
                self.put_file(&key, &condition, content, about)
            }
            ObjectOp::Delete { key, version: None, condition, .. } => self.delete_file(&key, &condition),
            ObjectOp::Describe { key, fields, lock: None, .. } => {
                let Some(row) = find_file(self.state, self.row.root, &key)? else { return Err(missing()) };
                let mut about = details_of(&row.attributes, row.content_root);
                for (name, value) in fields {
                    match value {
                        Some(value) => drop(about.fields.insert(name, value)),
                        None => drop(about.fields.remove(&name)),
                    }
                }
                let attributes = attributes_of(about, row.content_root, self.time);
                let attributes = Attributes { modified: row.attributes.modified, ..attributes };
                self.set_attributes(&path_of(&key)?, Expect::Any, attributes)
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
                self.rename(&path_of(&source)?, Expect::Any, &path_of(&target)?, Expect::Any)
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
            return self.mkdir(&path, true, now);
        }
        if existing.is_some_and(|row| row.kind != Kind::File) {
            return refuse(Error::conflict(format!("{key} is a folder or a link: a file cannot replace it")));
        }
        let content = VersionContent::File(content.manifest);
        let attributes = attributes_of(about, content.root(), self.time);
        attributes.check().map_err(Failure::Refused)?;
        // This must be the last check: a later refusal would leave newly created folders behind.
        self.check_quota(content.size(), found.map_or(0, |row| row.size))?;
        if let Some((parent, _)) = path.split_last() {
            self.mkdir(&parent, true, now)?;
        }
        self.commit_version(&path, Expect::Any, content, attributes)
    }

    /// Moves the file to the trash, where it can be restored.
    fn delete_file(&mut self, key: &ObjectKey, condition: &Condition) -> Result<Done, Failure> {
        let found = find_file(self.state, self.row.root, key)?;
        check_delete_condition(condition, as_object_row(key, found.clone()).as_ref())?;
        match found {
            Some(row) if row.kind == Kind::File || self.is_empty(row.inode)? => {
                let done = self.remove(&path_of(key)?, Expect::Any, false)?;
                Ok(Done { version: None, ..done })
            }
            // A folder is deleted only on request, once it is empty.
            _ => Ok(Done { seq: Seq(0), ..self.done_object(None) }),
        }
    }
}

fn missing() -> Failure {
    Failure::Refused(Error::not_found(NO_OBJECT).with_code(ErrorCode::NoObject))
}

/// A file as an object row, for evaluating preconditions.
fn as_object_row(key: &ObjectKey, row: Option<DirentRow>) -> Option<(types::VersionId, ObjectRow)> {
    let entry = entry_of(key.clone(), &row?);
    let (is_null, is_marker) = (false, false);
    let row = ObjectRow { is_null, is_marker, size: entry.size, modified: entry.modified, etag: entry.etag };
    Some((entry.version, row))
}
