//! Drops stalled uploads whose parts would keep another file out of a quota, and those whose senders have lost their access or device.

use proto::accounts::login_slot;
use proto::scopes::FetchScopes;
use std::collections::BTreeMap;

use access::{AuditDuty, Privilege};
use env::time::timeout;
use proto::command::NamespaceCommand;
use proto::namespace::{Mode, Op, WriteNamespace, Written};
use proto::objects::ObjectOp;
use raft::State;
use tree::namespace::{self, IdleUpload};
use types::{Login, Millis, NamespaceId, ObjectKey, Principal, RequestId, Result, Slot, VersionId};

use super::core::Metaserver;
use super::{duty, people};
use crate::limits::{SETTLE_TIME_MAX, UPLOAD_IDLE_MS_MAX};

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
            abort(server, namespace, &key, ids).await?;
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

/// Drops the uploads to a namespace that their senders may no longer finish. They stay while that cannot be checked.
pub(super) async fn end_lapsed(server: &Metaserver, id: NamespaceId) {
    let check = async {
        let (group, now) = (server.group(server.partition_of(id))?, server.env.clock.agreed());
        let read = move |state: &State| {
            Ok((namespace::head(state, id)?, namespace::idle_uploads(state, id, Millis(u64::MAX))?))
        };
        let (head, uploads) = server.read(&group, read).await?;
        // Each sender is looked up once.
        let mut by_sender = BTreeMap::<Login, Vec<(String, IdleUpload)>>::new();
        for (key, upload) in uploads {
            if let Ok(Principal::User(login)) = Principal::parse(&upload.author) {
                by_sender.entry(login).or_default().push((key, upload));
            }
        }
        for (login, uploads) in by_sender {
            let sender = Principal::User(login.clone());
            let groups = people::groups_of(server, head.tenant, &sender).await?;
            let scopes = server.ask_slot(login_slot(&login), &FetchScopes(login.clone())).await?;
            let may_add = sender.to_string() == head.owner
                || super::ties::audience(server, id).await?.may(Privilege::Add, &login, &groups, now);
            for (key, IdleUpload { ids, device, .. }) in uploads {
                if !may_add || device.is_some_and(|device| !scopes.is_active || scopes.find(device).is_none())
                {
                    abort(server, id, &key, ids).await?;
                }
            }
        }
        Result::<()>::Ok(())
    };
    let checked = timeout(SETTLE_TIME_MAX, Box::pin(duty::under(AuditDuty::Upkeep, check))).await;
    if !matches!(checked, Ok(Ok(()))) {
        tracing::debug!(namespace = %id, "the senders of uploads could not be checked: {checked:?}");
    }
}

async fn abort(server: &Metaserver, namespace: NamespaceId, key: &str, ids: Vec<VersionId>) -> Result<()> {
    let key = ObjectKey::parse(key)?;
    let abort = |upload| Op::Object(Box::new(ObjectOp::AbortUpload { key: key.clone(), upload }));
    let (request, ops) = (RequestId(server.env.random.bytes()), ids.into_iter().map(abort).collect());
    let write = WriteNamespace { namespace, request, mode: Mode::PerItem, ops };
    let command = NamespaceCommand::Write { author: format!("node/{}", server.node), write };
    let _: Written = server.propose(server.partition_of(namespace), command).await?;
    Ok(())
}
