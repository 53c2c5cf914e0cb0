//! Brings earlier versions of objects back for a rewind, without deleting a version or admitting a reader (I-REWIND).

use kv::Order;
use proto::expiry::TAGGING;
use proto::namespace::Done;
use proto::objects::{ACL, Condition, Details, Fields, Lock, ObjectOp, POLICY, TAG_CONDITION, Versioning};
use types::limits::PART_COUNT_MAX;
use types::{Error, ObjectKey, VersionId};

use super::Tree;
use crate::failure::{Failure, Halt, refuse};
use crate::namespace::objects::key;
use crate::namespace::objects::read::{body, newest};
use crate::namespace::objects::row::{Body, BodyRow, ObjectRow, PartRow, SettingRow};
use crate::namespace::protection::hidden::{self, Hidden, HiddenRow};
use crate::namespace::row::bad_key;
use crate::row::{decode, load, scan_page};

impl Tree<'_, '_> {
    /// Adds a copy of a version, with its lock, or else a delete marker. In a bucket without versioning, the version is a
    /// hidden one, and the present object is hidden in turn. After a refusal, the draft must be dropped.
    pub fn revert_object(
        &mut self,
        object: &ObjectKey,
        seen: VersionId,
        version: Option<VersionId>,
    ) -> Result<Done, Failure> {
        if newest(self.state, self.namespace, object)?.is_some_and(|(found, _)| found > seen) {
            return refuse(Error::conflict("it was changed during the rewind"));
        }
        let mut bucket = self.bucket.unwrap_or_default();
        if bucket.versioning != Versioning::Never {
            // While versioning is suspended, an ordinary write would replace the null version.
            bucket.versioning = Versioning::On;
        } else if !self.clear_object(Lock::default(), false)?.hides() {
            return refuse(Error::conflict("no protection window would keep what this replaces"));
        }
        let Some(version) = version else {
            let (key, condition) = (object.clone(), Condition::default());
            return self
                .change_object(bucket, ObjectOp::Delete { key, version: None, condition, bypass: false });
        };
        let gone = || Error::not_found("its earlier version was deleted: rewind again");
        let Some((ObjectRow { size, etag, .. }, source)) = self.earlier(object, version)? else {
            return refuse(gone());
        };
        let BodyRow { mut fields, lock, mut content, .. } = source;
        if bucket.versioning == Versioning::Never {
            let Some((_, latest)) = self.earlier(object, seen)? else { return refuse(gone()) };
            self.close_like(object, &mut fields, &latest.fields)?;
        }
        self.keep_closed(object, &mut fields)?;
        if content.is_prefix()
            && let Body::Parts { upload, parts } = &mut content
        {
            *parts = self.first_parts(*upload, size)?.ok_or_else(|| Failure::Refused(gone()))?;
        }
        self.copy_parts(&mut content)?;
        self.store_object(bucket, object, Details { etag, fields, lock }, (content, size, 0))
    }

    /// The rows of a version that is no delete marker. Only a bucket without versioning shows its hidden ones.
    fn earlier(&self, object: &ObjectKey, version: VersionId) -> Result<Option<(ObjectRow, BodyRow)>, Halt> {
        let row = load::<ObjectRow>(self.state, &key::of_object(self.namespace, object.as_str(), version))?;
        if let Some(row) = row.filter(|row| !row.is_marker) {
            return Ok(Some((row, body(self.state, self.namespace, object, version)?)));
        }
        let is_unversioned = self.bucket.is_some_and(|bucket| bucket.versioning == Versioning::Never);
        let found = load::<HiddenRow>(self.state, &hidden::of_object(self.namespace, version))?;
        Ok(match found.map(|found| found.item) {
            Some(Hidden::Object(name, _, row, body)) if is_unversioned && name == *object => {
                Some((row, body))
            }
            _ => None,
        })
    }

    /// Makes a version that returns private, unless the key's latest version has the same ACL. Either ACL could admit
    /// somebody whom the other keeps out. The same goes for tags that a policy looks at, but no set of tags is private.
    pub fn keep_closed(&self, object: &ObjectKey, fields: &mut Fields) -> Result<(), Failure> {
        let at = |version| key::of_body(self.namespace, object.as_str(), VersionId(version));
        let mut latest = None::<Fields>;
        scan_page(self.state, (&at(u64::MAX), &at(0), Order::Forward), 1, |_, value| {
            latest = Some(decode::<BodyRow>(value)?.fields);
            Ok(())
        })?;
        latest.map_or(Ok(()), |latest| self.close_like(object, fields, &latest))
    }

    fn close_like(&self, object: &ObjectKey, fields: &mut Fields, latest: &Fields) -> Result<(), Failure> {
        if fields.get(ACL) != latest.get(ACL) {
            fields.remove(ACL);
        }
        if fields.get(TAGGING) != latest.get(TAGGING)
            && let Some(SettingRow(policy)) = load(self.state, &key::of_setting(self.namespace, POLICY))?
            && String::from_utf8_lossy(&policy).to_ascii_lowercase().contains(TAG_CONDITION)
        {
            return refuse(Error::conflict(format!(
                "the tags of {object} have changed, and the bucket's policy admits readers by tags: remove that \
                 condition, or give the object its earlier tags, and rewind again"
            )));
        }
        Ok(())
    }

    /// The number and size of the parts that make up the first `size` bytes of an upload; `None` if they are gone.
    fn first_parts(&self, upload: VersionId, size: u64) -> Result<Option<Vec<(u32, u64)>>, Halt> {
        let (mut parts, mut sum) = (Vec::new(), 0);
        for (number, part) in self.part_rows(upload, PART_COUNT_MAX)? {
            parts.push((number, part.manifest.size));
            sum += part.manifest.size;
            if sum == size {
                return Ok(Some(parts));
            }
        }
        Ok(None)
    }

    /// Deleting a version deletes its parts, so the next version needs rows of its own for this content.
    pub(super) fn copy_parts(&mut self, content: &mut Body) -> Result<(), Halt> {
        let Body::Parts { upload, parts } = content else { return Ok(()) };
        let target = self.next_object_id()?;
        for (number, part) in self.part_rows(*upload, parts.len())? {
            self.state.put(key::of_part(self.namespace, target, number), &part);
        }
        *upload = target;
        Ok(())
    }

    fn part_rows(&self, upload: VersionId, count: usize) -> Result<Vec<(u32, PartRow)>, Halt> {
        let ((start, end), mut parts) = (key::parts(self.namespace, upload, 0), Vec::new());
        scan_page(self.state, (&start, &end, Order::Forward), count, |at, value| {
            parts.push((key::part_of(at).ok_or_else(bad_key::<PartRow>)?, decode::<PartRow>(value)?));
            Ok(())
        })?;
        Ok(parts)
    }
}
