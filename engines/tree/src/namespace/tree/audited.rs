//! The changes of objects that are committed with an audit entry (I-AUDIT). All others are only in the journal.

use proto::audit::{Actor, AuditEvent};
use proto::command::LEVEL_KEEP;
use proto::namespace::Done;
use proto::objects::{ACL, LockChange, ObjectOp, Versioning};
use types::{DeviceId, ObjectVersion, Seq};

use super::Tree;
use crate::failure::Failure;
use crate::namespace::people::append_audit_event;

/// Marks what lifecycle rules delete. The author does not tell: in older logs, a node also stands for whoever a
/// bucket's policy admits. No device has this id.
pub const EXPIRY_DEVICE: DeviceId = DeviceId(0);

impl Tree<'_, '_> {
    pub(super) fn change_audited(&mut self, op: ObjectOp) -> Result<Done, Failure> {
        let events = self.events_of(&op);
        let done = match self.bucket {
            Some(bucket) => self.change_object(bucket, op)?,
            None => self.change_file(op)?,
        };
        if done.seq != Seq(0) {
            events.into_iter().try_for_each(|event| append_audit_event(self.state, event))?;
        }
        Ok(done)
    }

    /// Their words are stored, so they are the same in every build of a feature level.
    fn events_of(&self, op: &ObjectOp) -> Vec<AuditEvent> {
        if self.state.at.level < LEVEL_KEEP || self.state.device == Some(EXPIRY_DEVICE) {
            return Vec::new();
        }
        let has_versions = self.bucket.is_some_and(|bucket| bucket.versioning != Versioning::Never);
        let (version, bypass, changes) = match op {
            ObjectOp::Delete { version, bypass, .. } if version.is_some() && has_versions => {
                (version, *bypass, vec![("object.purge", "deleted".to_owned())])
            }
            ObjectOp::Describe { version, fields, lock, bypass, .. } => {
                let acl =
                    fields.get(ACL).map(|acl| ("object.acl", acl.as_deref().unwrap_or("private").to_owned()));
                (version, *bypass, Vec::from_iter(acl.into_iter().chain(lock.map(lock_entry))))
            }
            _ => return Vec::new(),
        };
        // As S3 shows it.
        let version = match version {
            Some(ObjectVersion::Id(id) | ObjectVersion::Upload(id)) => format!("version v{:016x}", id.0),
            Some(ObjectVersion::Null) => "version null".to_owned(),
            None => "current version".to_owned(),
        };
        let bypass = if bypass { ", bypassing governance retention" } else { "" };
        let event = |(action, change): (&str, String)| AuditEvent {
            time: self.time,
            actor: Actor { who: self.author.to_owned(), from: None },
            action: action.to_owned(),
            target: format!("{} (id:{}) {}", self.row.name, self.namespace, op.key()),
            detail: format!("{version}: {change}{bypass}"),
        };
        changes.into_iter().map(event).collect()
    }
}

/// The action, and what has changed.
fn lock_entry(change: LockChange) -> (&'static str, String) {
    match change {
        LockChange::Held(is_held) => ("object.hold", if is_held { "on" } else { "off" }.to_owned()),
        LockChange::Until { time, .. } if time.0 == 0 => ("object.retention", "none".to_owned()),
        LockChange::Until { time, is_soft } => {
            let mode = if is_soft { "governance" } else { "compliance" };
            ("object.retention", format!("{mode} until {time}"))
        }
    }
}
