//! Applies object operations to a bucket.
//!
//! Owns: enforcing preconditions (I-CAS), handling the previous version, and never weakening a lock.

use std::collections::BTreeMap;

use kv::Order;
use proto::command::LEVEL_NEWEST;
use proto::expiry::TAGGING;
use proto::import::Provenance;
use proto::namespace::{Change, Done, ObjectAction, Record};
use proto::objects::{ACL, Fields, INHERITED, WITHHELD};
use proto::objects::{
    CONDITION_FAILED, Condition, Content, Details, Lock, LockChange, NO_OBJECT, NOT_AT_END, OBJECT_IS_LOCKED,
    ObjectOp, Versioning, check_fields,
};
use types::{Error, ErrorCode, Millis, ObjectKey, ObjectVersion, Result, VersionId};

use super::Tree;
use super::sums::ObjectTotals;
use crate::failure::{Failure, Halt, refuse};
use crate::limits::PART_CLEAR_COUNT;
use crate::namespace::new::id_floor;
use crate::namespace::objects::horizon::note_loss;
use crate::namespace::objects::imported::{self, VersionNameRow};
use crate::namespace::objects::key;
use crate::namespace::objects::read::{body, find, newest};
use crate::namespace::objects::row::{Body, BodyRow, BucketRow, ObjectRow};
use crate::namespace::protection::gate::{self, Clearance, Loss};
use crate::namespace::protection::hidden::{self, Hidden};
use crate::namespace::released::release;
use crate::namespace::row::{Pointer, bad_key};
use crate::row::scan_page;

/// How the names begin of the fields that hold an object's checksums.
const CHECKSUM_FIELDS: &str = "x-amz-checksum-";
/// How the names begin of the fields of an object that has a key of its own.
const ENCRYPTION_FIELDS: &str = "x-amz-server-side-encryption";

/// A version with its row.
type Found = (VersionId, ObjectRow);

impl Tree<'_, '_> {
    pub(super) fn change_object(&mut self, bucket: BucketRow, op: ObjectOp) -> Result<Done, Failure> {
        let bucket = self.admit_import(bucket, &op)?;
        match op {
            ObjectOp::Put { key, condition, content, about } => {
                self.put_object(bucket, &key, &condition, content, about)
            }
            ObjectOp::Delete { key, version, condition, bypass } => match version {
                None => self.delete_object(bucket, &key, &condition),
                Some(version) => self.delete_version(&key, version, &condition, bypass),
            },
            ObjectOp::Describe { key, version, fields, lock, bypass } => {
                self.describe(bucket, &key, version, fields, (lock, bypass))
            }
            ObjectOp::BeginUpload { key, about } => self.begin_upload(&key, about),
            ObjectOp::PutPart { key, upload, number, content, about } => {
                self.put_part(&key, (upload, number), content, about)
            }
            ObjectOp::CompleteUpload { key, upload, condition, parts, part_size_min, about } => {
                self.complete_upload(bucket, &key, upload, &condition, (parts, part_size_min), about)
            }
            ObjectOp::AbortUpload { key, upload } => self.abort_upload(&key, upload),
            ObjectOp::Rename { source, condition, target, replace } => {
                self.rename_object(bucket, (&source, &condition), (&target, &replace))
            }
            ObjectOp::Append { key, offset, content, about } => {
                self.append(bucket, &key, offset, content, about)
            }
        }
    }

    fn put_object(
        &mut self,
        bucket: BucketRow,
        key: &ObjectKey,
        condition: &Condition,
        content: Content,
        about: Details,
    ) -> Result<Done, Failure> {
        check_details(bucket, &about)?;
        let found = newest(self.state, self.namespace, key)?;
        check_condition(condition, found.as_ref())?;
        let size = content.manifest.size;
        self.store_object(bucket, key, about, (Body::Whole(content.manifest), size, 0))
    }

    /// Stores an object's latest version. `counted` is how many of its bytes the bucket already accounts for.
    pub(super) fn store_object(
        &mut self,
        bucket: BucketRow,
        key: &ObjectKey,
        about: Details,
        (content, size, counted): (Body, u64, u64),
    ) -> Result<Done, Failure> {
        let replaced = self.replaced(bucket, key)?;
        let gone = replaced.as_ref().map_or(0, |(_, row)| row.size);
        self.check_quota(size, gone.saturating_add(counted))?;
        if let Some(replaced) = replaced {
            self.drop_version(key, replaced, false)?;
        }
        let Details { etag, fields, lock } = about;
        let row = ObjectRow {
            is_null: bucket.versioning != Versioning::On,
            is_marker: false,
            size,
            modified: self.time,
            etag,
        };
        let author = self.provenance.as_ref().map_or(self.author, |it| &it.author).to_owned();
        let body = BodyRow { author, fields, lock, content };
        Ok(self.add_version(key, row, Some(&body), ObjectAction::Stored)?)
    }

    /// The version that a new one overwrites, if any.
    fn replaced(&self, bucket: BucketRow, key: &ObjectKey) -> Result<Option<Found>, Halt> {
        match bucket.versioning {
            Versioning::On => Ok(None),
            Versioning::Never => newest(self.state, self.namespace, key),
            Versioning::Suspended => find(self.state, self.namespace, key, ObjectVersion::Null),
        }
    }

    /// The id for a new version or upload. It follows the journal position, so ids always increase.
    pub(super) fn next_object_id(&self) -> Result<VersionId, Halt> {
        Ok(VersionId(id_floor(self.state)? + self.row.seq.next().0))
    }

    fn add_version(
        &mut self,
        key: &ObjectKey,
        mut row: ObjectRow,
        body: Option<&BodyRow>,
        action: ObjectAction,
    ) -> Result<Done, Halt> {
        let version = self.next_object_id()?;
        if let Some(Provenance { saved, version_name: Some(name), .. }) = self.provenance.take() {
            row.modified = saved;
            imported::record(self.state, self.namespace, key, &VersionNameRow(version, name));
        }
        Ok(self.put_version(key, (version, row), body, action))
    }

    fn put_version(
        &mut self,
        key: &ObjectKey,
        (version, row): Found,
        body: Option<&BodyRow>,
        action: ObjectAction,
    ) -> Done {
        let at = key::of_object(self.namespace, key.as_str(), version);
        self.sums.count(self.row.root, &ObjectTotals::object(&at, &row));
        self.state.put(at, &row);
        if let Some(body) = body {
            self.state.put(key::of_body(self.namespace, key.as_str(), version), body);
        }
        self.record_object(key, action, version, (row.size, row.etag));
        self.done_object(self.shown(version, row.is_null))
    }

    pub(super) fn shown(&self, version: VersionId, is_null: bool) -> Option<VersionId> {
        self.bucket.and_then(|bucket| bucket.shown(version, is_null))
    }

    /// Deletes a version; its parts are cleaned up later. Can be refused, so call it before changing
    /// anything.
    fn drop_version(&mut self, key: &ObjectKey, (version, row): Found, bypass: bool) -> Result<(), Failure> {
        let found = if row.is_marker { None } else { Some(body(self.state, self.namespace, key, version)?) };
        let lock = found.as_ref().map(|body| body.lock).unwrap_or_default();
        let clearance = self.clear_object(lock, bypass)?;
        self.delete_rows(&clearance, key, version, &row)?;
        match found {
            Some(body) if clearance.hides() => {
                hidden::hide(
                    self.state,
                    self.namespace,
                    row.size,
                    Hidden::Object(key.clone(), version, row, body),
                );
                return Ok(());
            }
            Some(BodyRow { content: Body::Parts { upload, .. }, .. }) => self.orphan_parts(upload),
            _ => {}
        }
        note_loss(self.state, self.namespace, self.time)?;
        Ok(release(self.state, row.size)?)
    }

    pub(super) fn clear_object(&self, lock: Lock, bypass: bool) -> Result<Clearance, Failure> {
        let has_history = self.state.at.level >= LEVEL_NEWEST
            || self.bucket.is_some_and(|bucket| bucket.versioning != Versioning::Never);
        gate::clear(self.state, Loss::Object { bucket: self.namespace, lock, bypass, has_history })
    }

    /// Stores a purged version under its old id. A null version gets that id too, since there may be another by now.
    pub fn put_back(
        &mut self,
        key: &ObjectKey,
        (version, row): Found,
        body: &BodyRow,
    ) -> Result<Done, Failure> {
        self.check_quota(row.size, 0)?;
        let row = ObjectRow { is_null: false, ..row };
        Ok(self.put_version(key, (version, row), Some(body), ObjectAction::Stored))
    }

    fn delete_rows(
        &mut self,
        clearance: &Clearance,
        key: &ObjectKey,
        version: VersionId,
        row: &ObjectRow,
    ) -> Result<(), Halt> {
        let at = key::of_object(self.namespace, key.as_str(), version);
        self.sums.discount(self.row.root, &ObjectTotals::object(&at, row));
        clearance.delete(self.state, at)?;
        clearance.delete(self.state, key::of_body(self.namespace, key.as_str(), version))
    }

    fn delete_object(
        &mut self,
        bucket: BucketRow,
        key: &ObjectKey,
        condition: &Condition,
    ) -> Result<Done, Failure> {
        let found = newest(self.state, self.namespace, key)?;
        check_delete_condition(condition, found.as_ref())?;
        if found.is_none() && *condition != Condition::default() {
            return Ok(self.nothing());
        }
        if bucket.versioning == Versioning::Never {
            let Some((version, row)) = found else { return Ok(self.nothing()) };
            let what = (row.size, row.etag.clone());
            self.drop_version(key, (version, row), false)?;
            self.record_object(key, ObjectAction::Removed, version, what);
            return Ok(self.done_object(None));
        }
        if let Some(replaced) = self.replaced(bucket, key)? {
            self.drop_version(key, replaced, false)?;
        }
        let is_null = bucket.versioning != Versioning::On;
        let marker =
            ObjectRow { is_null, is_marker: true, size: 0, modified: self.time, etag: String::new() };
        Ok(self.add_version(key, marker, None, ObjectAction::Marked)?)
    }

    /// The response names the deleted version if it was a delete marker.
    fn delete_version(
        &mut self,
        key: &ObjectKey,
        version: ObjectVersion,
        condition: &Condition,
        bypass: bool,
    ) -> Result<Done, Failure> {
        let found = find(self.state, self.namespace, key, version)?;
        check_delete_condition(condition, found.as_ref())?;
        let Some((version, row)) = found else { return Ok(self.nothing()) };
        let (marker, what) =
            (row.is_marker.then(|| self.shown(version, row.is_null)), (row.size, row.etag.clone()));
        self.drop_version(key, (version, row), bypass)?;
        self.record_object(key, ObjectAction::Removed, version, what);
        Ok(self.done_object(marker.flatten()))
    }

    fn describe(
        &mut self,
        bucket: BucketRow,
        key: &ObjectKey,
        version: Option<ObjectVersion>,
        fields: BTreeMap<String, Option<String>>,
        (lock, bypass): (Option<LockChange>, bool),
    ) -> Result<Done, Failure> {
        let found = match version {
            Some(version) => find(self.state, self.namespace, key, version)?,
            None => newest(self.state, self.namespace, key)?,
        };
        let Some((version, row)) = found.filter(|(_, row)| !row.is_marker) else { return Err(missing()) };
        let mut body = body(self.state, self.namespace, key, version)?;
        change_fields(&mut body.fields, fields);
        check_fields(&body.fields).map_err(Failure::Refused)?;
        if let Some(change) = lock {
            if !bucket.is_lockable {
                return refuse(Error::invalid("versions of this bucket cannot be locked"));
            }
            let lock = body.lock.changed(change);
            check_relock(body.lock, lock, self.time, bypass)?;
            body.lock = lock;
        }
        self.state.put(key::of_body(self.namespace, key.as_str(), version), &body);
        self.record_object(key, ObjectAction::Described, version, (row.size, row.etag));
        Ok(self.done_object(self.shown(version, row.is_null)))
    }

    fn rename_object(
        &mut self,
        bucket: BucketRow,
        (source, condition): (&ObjectKey, &Condition),
        (target, replace): (&ObjectKey, &Condition),
    ) -> Result<Done, Failure> {
        require_unversioned(bucket)?;
        let found = newest(self.state, self.namespace, source)?;
        check_condition(condition, found.as_ref())?;
        let Some((version, row)) = found else { return Err(missing()) };
        let replaced = newest(self.state, self.namespace, target)?;
        check_condition(replace, replaced.as_ref())?;
        if source == target {
            return Ok(self.done_object(self.shown(version, row.is_null)));
        }
        let clearance = gate::clear(self.state, Loss::Altered(self.namespace))?;
        if let Some(replaced) = replaced {
            self.drop_version(target, replaced, false)?;
        }
        let mut body = body(self.state, self.namespace, source, version)?;
        if self.state.at.level < LEVEL_NEWEST {
            self.delete_rows(&clearance, source, version, &row)?;
        } else {
            // To a rewind, this is a deletion and a copy.
            self.drop_version(source, (version, row.clone()), false)?;
            self.record_object(source, ObjectAction::Removed, version, (row.size, row.etag.clone()));
            self.copy_parts(&mut body.content)?;
        }
        Ok(self.add_version(target, row, Some(&body), ObjectAction::Renamed)?)
    }

    /// Existing single-part content becomes the first part.
    fn append(
        &mut self,
        bucket: BucketRow,
        key: &ObjectKey,
        offset: u64,
        content: Content,
        about: Details,
    ) -> Result<Done, Failure> {
        require_unversioned(bucket)?;
        check_details(bucket, &about)?;
        let found = newest(self.state, self.namespace, key)?;
        let size = found.as_ref().map_or(0, |(_, row)| row.size);
        if size != offset {
            return refuse(Error::conflict(NOT_AT_END).with_code(ErrorCode::NotAtEnd));
        }
        let more = content.manifest.size;
        let Some((version, row)) = found else {
            return self.store_object(bucket, key, about, (Body::Whole(content.manifest), more, 0));
        };
        let clearance = gate::clear(self.state, Loss::Altered(self.namespace))?;
        let mut earlier = body(self.state, self.namespace, key, version)?;
        let Details { etag, mut fields, lock } = about;
        if self.state.at.level >= LEVEL_NEWEST {
            fields = fields_after_append(earlier.fields.clone(), fields).map_err(Failure::Refused)?;
        }
        let parts = self.check_append(&earlier.content)?;
        self.check_quota(more, 0)?;
        let content = self.add_part(earlier.content.clone(), parts, content.manifest);
        self.delete_rows(&clearance, key, version, &row)?;
        if clearance.hides() {
            // Its content lives on in the successor, so its release frees neither parts nor bytes.
            if let Body::Parts { parts, .. } = &mut earlier.content {
                parts.clear();
            }
            hidden::hide(
                self.state,
                self.namespace,
                0,
                Hidden::Object(key.clone(), version, row.clone(), earlier),
            );
        } else {
            note_loss(self.state, self.namespace, self.time)?;
        }
        let row = ObjectRow { size: size + more, modified: self.time, etag, ..row };
        let body = BodyRow { author: self.author.to_owned(), fields, lock, content };
        Ok(self.add_version(key, row, Some(&body), ObjectAction::Stored)?)
    }

    pub(super) fn record_object(
        &mut self,
        key: &ObjectKey,
        action: ObjectAction,
        version: VersionId,
        (size, etag): (u64, String),
    ) {
        self.row.seq = self.row.seq.next();
        self.recorded += 1;
        let record = Record {
            seq: self.row.seq,
            time: self.time,
            author: self.author.to_owned(),
            inode: self.row.root,
            path: key.to_string(),
            change: Change::Object { deed: action, version, size, etag },
        };
        self.state.put(super::key::of_record(self.namespace, self.row.seq), &record);
    }

    pub(super) fn done_object(&self, version: Option<VersionId>) -> Done {
        Done { inode: self.row.root, version, seq: self.row.seq, namespace: None }
    }

    fn nothing(&self) -> Done {
        Done { seq: types::Seq(0), ..self.done_object(None) }
    }

    /// Marks an upload's parts as orphaned.
    pub(super) fn orphan_parts(&mut self, upload: VersionId) {
        self.state.put(key::of_gone(self.namespace, upload), &Pointer);
        self.clean.remove(self.namespace);
    }

    /// Deletes orphaned part rows within the batch's budget, so that no operation deletes thousands.
    pub(super) fn clear_orphaned_parts(&mut self) -> Result<(), Halt> {
        if self.clean.has(self.namespace) {
            return Ok(());
        }
        let mut budget = PART_CLEAR_COUNT * (self.recorded + self.unrecorded) as usize;
        while budget > 0 {
            let (start, end) = key::gone(self.namespace);
            let mut gone = None;
            scan_page(self.state, (&start, &end, Order::Forward), 1, |key, _| {
                gone = Some(key::gone_of(key).ok_or_else(bad_key::<Pointer>)?);
                Ok(())
            })?;
            let Some(upload) = gone else {
                self.clean.add(self.namespace);
                return Ok(());
            };
            let (start, end) = key::parts(self.namespace, upload, 0);
            let mut rows = Vec::new();
            let more = scan_page(self.state, (&start, &end, Order::Forward), budget, |key, _| {
                rows.push(key.to_vec());
                Ok(())
            })?;
            budget -= rows.len();
            rows.into_iter().for_each(|key| self.state.delete(key));
            if !more {
                self.state.delete(key::of_gone(self.namespace, upload));
                budget = budget.saturating_sub(1);
            }
        }
        Ok(())
    }
}

/// Sets or removes fields. A new access list is the owner's word on what a restore has withheld, and new tags
/// are meant for this content.
pub(super) fn change_fields(fields: &mut Fields, changes: BTreeMap<String, Option<String>>) {
    if changes.contains_key(ACL) {
        fields.remove(WITHHELD);
    }
    if changes.contains_key(TAGGING) {
        fields.remove(INHERITED);
    }
    for (name, value) in changes {
        fields.remove(&name);
        fields.extend(value.map(|value| (name, value)));
    }
}

/// An object keeps its fields, except the checksums. Its tags close the longer content, but open it only if the append
/// states them again.
fn fields_after_append(mut fields: Fields, stated: Fields) -> Result<Fields> {
    if fields.keys().any(|name| name.starts_with(ENCRYPTION_FIELDS)) {
        return Err(Error::invalid("an object with a separate encryption key cannot be appended to"));
    }
    if let Some(tags) = stated.get(TAGGING) {
        if fields.get(TAGGING) != Some(tags) {
            return Err(Error::invalid(
                "an append keeps the object's tags: change them with PutObjectTagging",
            ));
        }
        fields.remove(INHERITED);
    } else if fields.contains_key(TAGGING) {
        fields.insert(INHERITED.to_owned(), String::new());
    }
    fields.retain(|name, _| !name.starts_with(CHECKSUM_FIELDS));
    fields.extend(stated.into_iter().filter(|(name, _)| name.starts_with(CHECKSUM_FIELDS)));
    check_fields(&fields)?;
    Ok(fields)
}

fn missing() -> Failure {
    Failure::Refused(Error::not_found(NO_OBJECT).with_code(ErrorCode::NoObject))
}

fn require_unversioned(bucket: BucketRow) -> Result<(), Failure> {
    if bucket.versioning == Versioning::Never {
        return Ok(());
    }
    refuse(Error::invalid("this bucket keeps versions: objects cannot be changed, only replaced"))
}

pub(super) fn check_details(bucket: BucketRow, about: &Details) -> Result<(), Failure> {
    about.check().map_err(Failure::Refused)?;
    if about.lock != Lock::default() && !bucket.is_lockable {
        return refuse(Error::invalid("versions of this bucket cannot be locked"));
    }
    Ok(())
}

/// Evaluates a precondition. A delete marker counts as no object.
pub(super) fn check_condition(condition: &Condition, found: Option<&Found>) -> Result<(), Failure> {
    let Condition { matches, size, modified, .. } = condition;
    match found.filter(|(_, row)| !row.is_marker) {
        None if matches.is_some() || size.is_some() || modified.is_some() => Err(missing()),
        Some((_, row)) if !satisfies(condition, row) => {
            refuse(Error::conflict(CONDITION_FAILED).with_code(ErrorCode::ConditionFailed))
        }
        _ => Ok(()),
    }
}

fn satisfies(condition: &Condition, row: &ObjectRow) -> bool {
    let Condition { matches, none_matches, size, modified } = condition;
    let has = |tag: &str| tag == "*" || tag == row.etag;
    matches.as_ref().is_none_or(|tag| has(tag))
        && none_matches.as_ref().is_none_or(|tag| !has(tag))
        && size.is_none_or(|size| size == row.size)
        && modified.is_none_or(|time| time.0 / 1000 == row.modified.0 / 1000)
}

/// Evaluates a delete's precondition. A missing object passes, and a delete marker has no ETag.
pub(super) fn check_delete_condition(condition: &Condition, found: Option<&Found>) -> Result<(), Failure> {
    match found {
        Some((_, row)) if !satisfies(condition, row) => {
            refuse(Error::conflict(CONDITION_FAILED).with_code(ErrorCode::ConditionFailed))
        }
        _ => Ok(()),
    }
}

/// A lock can always be extended. Other changes require governance mode and permission to bypass it.
fn check_relock(before: Lock, after: Lock, now: Millis, bypass: bool) -> Result<(), Failure> {
    let is_weaker = after.until < before.until || after.is_soft != before.is_soft;
    if before.until > now && is_weaker && !(before.is_soft && bypass) {
        return refuse(Error::conflict(OBJECT_IS_LOCKED).with_code(ErrorCode::ObjectIsLocked));
    }
    Ok(())
}
