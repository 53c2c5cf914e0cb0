//! Drops stalled uploads whose parts would keep another file out of a quota.

use proto::command::NamespaceCommand;
use proto::namespace::{Mode, Op, WriteNamespace, Written};
use proto::objects::ObjectOp;
use raft::State;
use tree::namespace::{self, IdleUpload};
use types::{Login, Millis, NamespaceId, ObjectKey, RequestId, Result, Slot};

use super::core::Metaserver;
use crate::limits::UPLOAD_IDLE_MS_MAX;

/// An account's stalled uploads in a slot, oldest first.
pub(super) struct IdleUploads(Vec<(NamespaceId, String, IdleUpload)>);

impl IdleUploads {
    /// Leaves out the uploads that `ops` continue.
    pub(super) async fn find(server: &Metaserver, slot: Slot, login: &Login, ops: &[Op]) -> Result<Self> {
        let (login, since) =
            (login.clone(), Millis(server.env.clock.wall().0.saturating_sub(UPLOAD_IDLE_MS_MAX)));
        let read = move |state: &State| {
            let mut all = Vec::new();
            for id in namespace::charged_namespaces(state, slot, &login)? {
                all.extend(
                    namespace::idle_uploads(state, id, since)?
                        .into_iter()
                        .map(|(key, upload)| (id, key, upload)),
                );
            }
            Ok(all)
        };
        let mut all = server.read(&server.group(server.map().tree_partition(slot))?, read).await?;
        all.retain(|(_, key, _)| {
            !ops.iter().any(|op| matches!(op, Op::Object(op) if op.key().as_str() == key))
        });
        all.sort_by_key(|(_, _, upload)| upload.changed);
        Ok(Self(all))
    }

    pub(super) fn bytes(&self) -> u64 {
        self.0.iter().map(|(_, _, upload)| upload.bytes).sum()
    }

    /// Drops as many as it takes, and none if all would not be enough.
    pub(super) async fn free(self, server: &Metaserver, mut missing: u64) -> Result<()> {
        let is_enough = missing <= self.bytes();
        for (namespace, key, IdleUpload { ids, bytes, .. }) in self.0 {
            if missing == 0 || !is_enough {
                break;
            }
            let key = ObjectKey::parse(&key)?;
            let abort = |upload| Op::Object(Box::new(ObjectOp::AbortUpload { key: key.clone(), upload }));
            let (request, ops) = (RequestId(server.env.random.bytes()), ids.into_iter().map(abort).collect());
            let write = WriteNamespace { namespace, request, mode: Mode::PerItem, ops };
            let command = NamespaceCommand::Write { author: format!("node/{}", server.node), write };
            let _: Written = server.propose(server.partition_of(namespace), command).await?;
            missing = missing.saturating_sub(bytes);
        }
        Ok(())
    }
}

/// Whether a write turns an upload's parts into a file, which takes no further room.
pub(super) fn ends_upload(ops: &[Op]) -> bool {
    ops.iter().any(|op| matches!(op, Op::Object(op) if matches!(**op, ObjectOp::AbortUpload { .. })))
        && ops.iter().any(|op| matches!(op, Op::CommitVersion { .. }))
}
