//! Finds the unfinished uploads of browsers and apps that have stalled. An S3 upload lasts until it is aborted.

use std::collections::BTreeMap;

use kv::{Order, Read};
use proto::buckets::RESUMABLE_PREFIX;
use types::{DeviceId, Millis, NamespaceId, Result, Seq, VersionId};

use super::bucket::bucket_of;
use super::key;
use super::row::{PartRow, UploadRow};
use crate::limits::IDLE_UPLOAD_COUNT_MAX;
use crate::namespace::new::{UNJOURNALED_UPLOAD_ID_MIN, id_floor};
use crate::namespace::origin::device_at;
use crate::namespace::read::client_read;
use crate::namespace::row::bad_key;
use crate::row::{decode, scan_page};

/// The uploads of one key, which together are one file.
#[derive(Debug, Default)]
pub struct IdleUpload {
    /// Their ids.
    pub ids: Vec<VersionId>,
    /// Their sender's identity in text form.
    pub author: String,
    /// The device that began the newest, if that is known.
    pub device: Option<DeviceId>,
    /// The size of their parts.
    pub bytes: u64,
    /// When data last arrived.
    pub changed: Millis,
}

/// Those that hold data and have had none since a time, by key.
pub fn idle_uploads(
    state: &dyn Read,
    id: NamespaceId,
    since: Millis,
) -> Result<BTreeMap<String, IdleUpload>> {
    client_read(|| {
        let (mut found, (start, end)) =
            (BTreeMap::<String, IdleUpload>::new(), key::uploads(id, RESUMABLE_PREFIX, None));
        scan_page(state, (&start, &end, Order::Forward), IDLE_UPLOAD_COUNT_MAX, |key, value| {
            let ((object, upload), row) =
                (key::upload_of(key).ok_or_else(bad_key::<UploadRow>)?, decode::<UploadRow>(value)?);
            let all = found.entry(object.to_owned()).or_default();
            all.ids.push(upload);
            (all.bytes, all.changed) = (all.bytes + row.bytes, all.changed.max(row.begun));
            all.author = row.author;
            all.device = row.about.fields.get(UploadRow::DEVICE).and_then(|id| id.parse().ok()).map(DeviceId);
            Ok(())
        })?;
        found.retain(|_, all| all.bytes > 0 && all.changed < since);
        let floor = id_floor(state)?;
        for IdleUpload { ids, changed, device, .. } in found.values_mut() {
            // Below level 17 an id follows the journal position, unless it is from before a restore.
            let journaled = ids.iter().max().filter(|newest| newest.0 < UNJOURNALED_UPLOAD_ID_MIN);
            if let Some(seq) = journaled.and_then(|newest| newest.0.checked_sub(floor)) {
                *device = device_at(state, id, Seq(seq))?;
            }
            for (start, end) in ids.iter().map(|upload| key::parts(id, *upload, 0)) {
                scan_page(state, (&start, &end, Order::Forward), usize::MAX, |_, value| {
                    *changed = decode::<PartRow>(value)?.modified.max(*changed);
                    Ok(())
                })?;
            }
        }
        let has_files = bucket_of(state, id)?.is_none();
        found.retain(|_, all| has_files && all.changed < since);
        Ok(found)
    })
}
