//! Counts uploaded chunks from their arrival at a blockserver until their commit (decision 0090).

use std::sync::{Arc, Mutex, MutexGuard};

use access::{Privilege, acting_node};
use net::Caller;
use proto::accounts::login_slot;
use proto::namespace::{Freshness, Op, View, WriteNamespace, Written};
use proto::objects::ObjectOp;
use proto::quotas::{CountChunk, FetchUse, QuotaHolder};
use proto::session_token::Represented;
use raft::State;
use tree::namespace;
use types::{Identity, Login, NamespaceId, Principal, Result};

use super::core::Metaserver;
use super::namespace::listed_chunks;
use super::served::served;
use crate::uncommitted::{Settlement, UncommittedChunks};

/// What a write is about to do with uploaded chunks.
#[derive(Debug)]
pub(super) struct PlannedSettlements {
    namespace: NamespaceId,
    /// One for each operation.
    all: Vec<Option<Settlement>>,
}

impl PlannedSettlements {
    pub(super) fn of(write: &WriteNamespace) -> Self {
        let namespace = write.namespace;
        let settlement = |op: &Op| {
            let listed = op.content().map(|(manifest, _)| listed_chunks(manifest));
            let ids = listed.map(|listed| Vec::from_iter(listed.into_iter().map(|(id, _)| id)));
            let Op::Object(op) = op else { return ids.map(Settlement::Stored) };
            match &**op {
                ObjectOp::PutPart { upload, number, .. } => {
                    ids.map(|ids| Settlement::Part((namespace, *upload, *number), ids))
                }
                ObjectOp::CompleteUpload { upload, parts, .. } => {
                    Some(Settlement::Joined(parts.iter().map(|part| (namespace, *upload, part.0)).collect()))
                }
                _ => ids.map(Settlement::Stored),
            }
        };
        Self { namespace, all: write.ops.iter().map(settlement).collect() }
    }
}

/// Keeps dropped and refused uploads from filling everybody's disks.
#[derive(Debug)]
pub(super) struct UploadCounter {
    server: Arc<Metaserver>,
    chunks: Mutex<UncommittedChunks>,
}

impl UploadCounter {
    pub(super) fn new(server: Arc<Metaserver>) -> Self {
        Self { server, chunks: Mutex::default() }
    }

    pub(super) async fn count_chunk(&self, node: &Caller, request: CountChunk) -> Result<Option<u64>> {
        self.server.require_block_node(acting_node(&node.identity)?)?;
        let CountChunk { holder, sender, represented, chunk } = request;
        let (caller, slot) = (self.caller_of(node, sender, represented)?, holder.slot());
        let group = self.server.group(self.server.map().tree_partition(slot))?;
        let (owner, folder_quota) = match &holder {
            QuotaHolder::Account(login) => {
                group.linearize().await?;
                (Some(login.clone()), None)
            }
            &QuotaHolder::Folder(id) => {
                let view = View { namespace: id, freshness: Freshness::Linearizable };
                let read = move |state: &State, _| {
                    Ok((namespace::head(state, id)?.owner, namespace::own_quota(state, id)?))
                };
                let (owner, quota) = self.server.ask_namespace(&caller, Privilege::Add, view, read).await?;
                (login_of(&owner), quota)
            }
        };
        let sender = name_of(&caller);
        let admit = |account_quota: Option<u64>| {
            let account = owner.clone().map(QuotaHolder::Account).zip(account_quota);
            let folder = folder_quota.map(|quota| (holder.clone(), quota));
            let quotas = Vec::from_iter(account.into_iter().chain(folder));
            self.chunks().admit(&quotas, &sender, &chunk, self.server.now_ms())
        };
        let Some(login) = &owner else { return admit(None) };
        let lease = group.read(|state| namespace::quota_lease(&served(state), slot, login))?;
        let limit = lease.map(|lease| lease.limit);
        if slot == login_slot(login) || limit == Some(u64::MAX) {
            return admit(limit.filter(|limit| *limit < u64::MAX));
        }
        // A lease is only a part of the quota, but nearly always enough, which saves asking for the whole.
        if let Ok(room) = admit(Some(limit.unwrap_or(0))) {
            return Ok(room);
        }
        let partition = self.server.login_partition(login);
        let question = FetchUse { partition, logins: vec![login.clone()] };
        let found = self.server.ask_partition(partition, &question).await?;
        admit(found.iter().find_map(|account| account.quota))
    }

    /// Takes what a write has committed off the count.
    pub(super) fn settle(&self, owner: &str, planned: PlannedSettlements, written: &Written) {
        let PlannedSettlements { namespace, all } = planned;
        let results = all.into_iter().zip(&written.results);
        let settlements = Vec::from_iter(results.filter_map(|(it, done)| it.filter(|_| done.is_ok())));
        if settlements.is_empty() {
            return;
        }
        let mut chunks = self.chunks();
        chunks.settle(&QuotaHolder::Folder(namespace), &settlements);
        if let Some(login) = login_of(owner) {
            chunks.settle(&QuotaHolder::Account(login), &settlements);
        }
    }

    /// The caller as the blockserver has seen it.
    fn caller_of(&self, node: &Caller, identity: Identity, more: Option<Represented>) -> Result<Caller> {
        let mut caller = Caller { identity, pass: None, acts_for: None, ..node.clone() };
        match more {
            Some(Represented::Session(pass)) => {
                caller.pass = Some(Arc::new(self.server.secret.open_session_token(&pass)?));
            }
            Some(Represented::Admitted(actor)) => caller.acts_for = Some(Arc::new(actor)),
            None => {}
        }
        Ok(caller)
    }

    fn chunks(&self) -> MutexGuard<'_, UncommittedChunks> {
        self.chunks.lock().expect("lock poisoned")
    }
}

fn login_of(owner: &str) -> Option<Login> {
    match Principal::parse(owner) {
        Ok(Principal::User(login)) => Some(login),
        _ => None,
    }
}

/// Each person has a count of their own, so that nobody can stop another's uploads. Links are free to make, so all share one.
fn name_of(caller: &Caller) -> String {
    match (&caller.acts_for, caller.pass.as_ref().filter(|pass| pass.bounds.opened.is_some())) {
        (Some(actor), _) => actor.who.clone(),
        (None, Some(link)) => link.recipient.as_ref().map_or("links".to_owned(), |who| format!("user/{who}")),
        (None, None) => caller.identity.to_string(),
    }
}
