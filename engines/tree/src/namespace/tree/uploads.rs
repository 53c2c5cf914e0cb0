//! Multipart uploads.

use std::collections::BTreeMap;

use chunk::manifest::Manifest;
use kv::Order;
use proto::buckets::{PART_IS_SPARE, RESUMABLE_PREFIX};
use proto::command::{LEVEL_KEEP, LEVEL_NEWEST};
use proto::namespace::{Done, ObjectAction};
use proto::objects::{Condition, Content, Details, NO_PART, NO_UPLOAD, PART_IS_SMALL};
use types::limits::{FILE_SIZE_MAX, PART_COUNT_MAX};
use types::{Error, ErrorCode, ObjectKey, Result, VersionId};

use super::Tree;
use super::objects::check_condition;
use crate::failure::{Failure, Halt, refuse};
use crate::namespace::new::next_upload;
use crate::namespace::objects::key;
use crate::namespace::objects::read::{body, newest};
use crate::namespace::objects::row::{Body, BucketRow, PartRow, UploadRow};
use crate::namespace::objects::upload_row;
use crate::namespace::released::release;
use crate::namespace::row::bad_key;
use crate::row::{decode, load, scan_page};

/// Number and size of each part, in order.
type Sizes = Vec<(u32, u64)>;

impl Tree<'_, '_> {
    /// An unfinished upload is an event of a bucket, but no change to a tree of files.
    fn journals_uploads(&self) -> bool {
        self.bucket.is_some() || self.state.at.level < LEVEL_NEWEST
    }

    fn record_upload(
        &mut self,
        key: &ObjectKey,
        action: ObjectAction,
        upload: VersionId,
        what: (u64, String),
    ) {
        match self.journals_uploads() {
            true => self.record_object(key, action, upload, what),
            false => self.unrecorded += 1,
        }
    }

    pub(super) fn begin_upload(&mut self, key: &ObjectKey, mut about: Details) -> Result<Done, Failure> {
        about.check().map_err(Failure::Refused)?;
        if !self.journals_uploads() && key.as_str().starts_with(RESUMABLE_PREFIX) {
            let device = self.state.device.map(|device| device.0.to_string());
            about.fields.insert(UploadRow::DEVICE.to_owned(), device.unwrap_or_default());
        }
        let upload = match self.journals_uploads() {
            true => self.next_object_id()?,
            false => next_upload(self.state, self.namespace.slot())?,
        };
        let row = UploadRow { begun: self.time, author: self.author.to_owned(), about, bytes: 0 };
        self.state.put(key::of_upload(self.namespace, key.as_str(), upload), &row);
        self.record_upload(key, ObjectAction::UploadBegun, upload, Default::default());
        Ok(self.done_object(Some(upload)))
    }

    pub(super) fn put_part(
        &mut self,
        key: &ObjectKey,
        (upload, number): (VersionId, u32),
        content: Content,
        about: Details,
    ) -> Result<Done, Failure> {
        about.check().map_err(Failure::Refused)?;
        if !(1..=PART_COUNT_MAX).contains(&(number as usize)) {
            return refuse(Error::invalid(format!("part numbers must be from 1 to {PART_COUNT_MAX}")));
        }
        let row = upload_row(self.state, self.namespace, key, upload)?;
        let (manifest, at) = (content.manifest, key::of_part(self.namespace, upload, number));
        let before = load::<PartRow>(self.state, &at)?.map_or(0, |part| part.manifest.size);
        let is_spare = about.fields.contains_key(PART_IS_SPARE) && self.author.starts_with("node/");
        if !is_spare || self.state.at.level < LEVEL_KEEP {
            self.check_quota(manifest.size, before)?;
        }
        let size = manifest.size;
        self.sums.count_bytes(self.row.root, size.wrapping_sub(before));
        release(self.state, before)?;
        let bytes = row.bytes - before + size;
        self.state.put(key::of_upload(self.namespace, key.as_str(), upload), &UploadRow { bytes, ..row });
        let Details { etag, fields, .. } = about;
        self.state.put(at, &PartRow { etag: etag.clone(), modified: self.time, fields, manifest });
        self.record_upload(key, ObjectAction::PartStored, upload, (size, etag));
        Ok(self.done_object(Some(upload)))
    }

    pub(super) fn complete_upload(
        &mut self,
        bucket: BucketRow,
        key: &ObjectKey,
        upload: VersionId,
        condition: &Condition,
        (wanted, part_size_min): (Vec<(u32, String)>, u64),
        about: Details,
    ) -> Result<Done, Failure> {
        let found = newest(self.state, self.namespace, key)?;
        let row = match upload_row(self.state, self.namespace, key, upload) {
            Err(Failure::Refused(missing)) => {
                // This may be a retry after a lost response.
                return match found {
                    Some((version, row)) if !row.is_marker && self.is_made_of(key, version, upload)? => {
                        Ok(self.done_object(self.shown(version, row.is_null)))
                    }
                    _ => refuse(missing),
                };
            }
            row => row?,
        };
        let (parts, unused) = self.choose(upload, wanted, part_size_min)?;
        check_condition(condition, found.as_ref())?;
        let size = parts.iter().fold(0u64, |sum, (_, size)| sum.saturating_add(*size));
        if size > FILE_SIZE_MAX {
            return refuse(Error::invalid("the combined parts exceed the maximum object size"));
        }
        let mut fields = row.about.fields;
        fields.extend(about.fields);
        let about = Details { etag: about.etag, fields, lock: row.about.lock };
        super::objects::check_details(bucket, &about)?;
        let done = self.store_object(bucket, key, about, (Body::Parts { upload, parts }, size, row.bytes))?;
        self.sums.count_bytes(self.row.root, 0u64.wrapping_sub(row.bytes));
        release(self.state, row.bytes.saturating_sub(size))?;
        self.state.delete(key::of_upload(self.namespace, key.as_str(), upload));
        unused.into_iter().for_each(|number| {
            self.state.delete(key::of_part(self.namespace, upload, number));
        });
        Ok(done)
    }

    fn is_made_of(&self, key: &ObjectKey, version: VersionId, upload: VersionId) -> Result<bool, Halt> {
        let content = body(self.state, self.namespace, key, version)?.content;
        Ok(matches!(content, Body::Parts { upload: of, .. } if of == upload))
    }

    /// Splits the uploaded parts into those selected and the numbers of the rest.
    fn choose(
        &self,
        upload: VersionId,
        wanted: Vec<(u32, String)>,
        size_min: u64,
    ) -> Result<(Sizes, Vec<u32>), Failure> {
        let mut uploaded: BTreeMap<u32, (String, u64)> = BTreeMap::new();
        let (start, end) = key::parts(self.namespace, upload, 0);
        scan_page(self.state, (&start, &end, Order::Forward), PART_COUNT_MAX, |key, value| {
            let number = key::part_of(key).ok_or_else(bad_key::<PartRow>)?;
            let part: PartRow = decode(value)?;
            uploaded.insert(number, (part.etag, part.manifest.size));
            Ok(())
        })?;
        if wanted.is_empty() || !wanted.is_sorted_by(|a, b| a.0 < b.0) {
            return refuse(Error::invalid(NO_PART).with_code(ErrorCode::NoPart));
        }
        let (last, mut parts) = (wanted.len() - 1, Vec::with_capacity(wanted.len()));
        for (at, (number, etag)) in wanted.into_iter().enumerate() {
            match uploaded.remove(&number) {
                Some((found, size)) if found == etag => {
                    if size < size_min && at < last {
                        return refuse(Error::invalid(PART_IS_SMALL).with_code(ErrorCode::PartIsSmall));
                    }
                    parts.push((number, size));
                }
                _ => return refuse(Error::invalid(NO_PART).with_code(ErrorCode::NoPart)),
            }
        }
        Ok((parts, uploaded.into_keys().collect()))
    }

    pub(super) fn abort_upload(&mut self, key: &ObjectKey, upload: VersionId) -> Result<Done, Failure> {
        let at = key::of_upload(self.namespace, key.as_str(), upload);
        let Some(row) = load::<UploadRow>(self.state, &at)? else {
            return refuse(Error::not_found(NO_UPLOAD).with_code(ErrorCode::NoUpload));
        };
        self.sums.count_bytes(self.row.root, 0u64.wrapping_sub(row.bytes));
        release(self.state, row.bytes)?;
        self.state.delete(at);
        self.orphan_parts(upload);
        self.record_upload(key, ObjectAction::UploadAborted, upload, Default::default());
        Ok(self.done_object(None))
    }

    /// The existing parts of an append's target. A single-part object counts as one.
    pub(super) fn check_append(&self, before: &Body) -> Result<(VersionId, Sizes), Failure> {
        match before {
            Body::Whole(manifest) => Ok((self.next_object_id()?, vec![(1, manifest.size)])),
            Body::Parts { parts, .. } if parts.len() >= PART_COUNT_MAX => refuse(Error::invalid(format!(
                "the object has reached the limit of {PART_COUNT_MAX} appends: upload it again"
            ))),
            Body::Parts { upload, parts } => Ok((*upload, parts.clone())),
        }
    }

    /// Appends a part.
    pub(super) fn add_part(
        &mut self,
        before: Body,
        (upload, mut parts): (VersionId, Sizes),
        manifest: Manifest,
    ) -> Body {
        let part = |manifest| PartRow {
            etag: String::new(),
            modified: self.time,
            fields: Default::default(),
            manifest,
        };
        let number = parts.last().map_or(0, |(number, _)| *number) + 1;
        parts.push((number, manifest.size));
        let last = part(manifest);
        if let Body::Whole(manifest) = before {
            let first = part(manifest);
            self.state.put(key::of_part(self.namespace, upload, 1), &first);
        }
        self.state.put(key::of_part(self.namespace, upload, number), &last);
        Body::Parts { upload, parts }
    }
}
