//! Lets whatever names an item by its id follow it to another owner.

use std::collections::{BTreeMap, BTreeSet};

use access::{Action, Privilege, authorize};
use net::Caller;
use proto::command::NamespaceCommand;
use proto::forwards::{FetchForwards, ForwardItems, HasMovedAway, KeepOut, TraceFolder};
use proto::namespace::{Freshness, View};
use raft::State;
use tree::namespace;
use types::limits::BATCH_OP_COUNT_MAX;
use types::{Error, InodeId, NamespaceId, Result};

use super::core::Metaserver;
use super::index::check_count;
use crate::limits::{FORWARD_HOP_COUNT_MAX, TRACED_COPY_COUNT_MAX};

/// The present ids of items that have moved.
pub(super) struct Forwards(BTreeMap<InodeId, InodeId>);

impl Forwards {
    pub(super) async fn of(server: &Metaserver, items: Vec<InodeId>) -> Self {
        Self::after(server, items, 0).await
    }

    /// An item whose partition does not answer counts as not moved, so that the others can still be shown.
    async fn after(server: &Metaserver, items: Vec<InodeId>, hop_count: u32) -> Self {
        let (items, mut asked) = (Vec::from_iter(BTreeSet::from_iter(items)), Vec::new());
        for items in
            items.chunk_by(|a, b| a.slot() == b.slot()).flat_map(|run| run.chunks(BATCH_OP_COUNT_MAX))
        {
            let question = FetchForwards { items: items.to_vec(), hop_count };
            asked.push(async move { server.ask_slot(question.items[0].slot(), &question).await });
        }
        Self(futures::future::join_all(asked).await.into_iter().flatten().flatten().collect())
    }

    pub(super) fn present(&self, item: InodeId) -> InodeId {
        self.0.get(&item).copied().unwrap_or(item)
    }

    /// Some items' present ids, after their earlier ones.
    pub(super) fn aliases(&self, items: &[InodeId]) -> Vec<InodeId> {
        self.0
            .iter()
            .filter(|(_, now)| items.contains(now))
            .map(|(then, _)| then)
            .chain(items)
            .copied()
            .collect()
    }
}

pub(super) async fn add(server: &Metaserver, caller: &Caller, request: ForwardItems) -> Result<()> {
    let ForwardItems { namespace, pairs, .. } = request;
    check_count(pairs.len(), BATCH_OP_COUNT_MAX)?;
    server.authorize_newest(caller, namespace, Privilege::Edit).await?;
    let partition = server.partition_of(namespace);
    server.propose(partition, NamespaceCommand::Forward(namespace, pairs)).await
}

pub(super) async fn fetch(
    server: &Metaserver,
    caller: &Caller,
    request: FetchForwards,
) -> Result<Vec<(InodeId, InodeId)>> {
    authorize(caller.who(), Action::ActAsNode)?;
    let FetchForwards { items, hop_count, .. } = request;
    check_count(items.len(), BATCH_OP_COUNT_MAX)?;
    let Some(first) = items.first().filter(|_| hop_count < FORWARD_HOP_COUNT_MAX) else {
        return Ok(Vec::new());
    };
    let group = server.group(server.map().tree_partition(first.slot()))?;
    let read = move |state: &State| {
        let mut pairs = Vec::new();
        for item in items {
            pairs.extend(namespace::forward_of(state, item)?.map(|copy| (item, copy)));
        }
        Ok(pairs)
    };
    let pairs = server.read_newest(&group, read).await?;
    let copies = Vec::from_iter(pairs.iter().map(|(_, copy)| *copy));
    let further = Forwards::after(server, copies, hop_count + 1).await;
    Ok(pairs.into_iter().map(|(item, copy)| (item, further.present(copy))).collect())
}

pub(super) async fn has_moved_away(
    server: &Metaserver,
    caller: &Caller,
    HasMovedAway { namespace: id, item }: HasMovedAway,
) -> Result<bool> {
    let view = View { namespace: id, freshness: Freshness::Linearizable };
    let check = move |state: &State, _| -> Result<bool> {
        Ok(item.slot() == id.slot()
            && (namespace::forward_of(state, item)?.is_some()
                || namespace::holder_of(state, item)?.is_some_and(|holder| holder != id)))
    };
    server.ask_namespace(caller, Privilege::See, view, check).await
}

pub(super) async fn trace(
    server: &Metaserver,
    caller: &Caller,
    TraceFolder(root): TraceFolder,
) -> Result<(Option<NamespaceId>, Vec<InodeId>)> {
    authorize(caller.who(), Action::ActAsNode)?;
    let group = server.group(server.map().tree_partition(root.slot()))?;
    server.read_newest(&group, move |state: &State| namespace::trace_folder(state, root)).await
}

/// The shared folders that moves to other owners have made of the one with this root.
pub(super) async fn copies_of(server: &Metaserver, root: InodeId) -> Result<Vec<NamespaceId>> {
    let (mut seen, mut next, mut copies) = (BTreeSet::from([root]), vec![root], Vec::new());
    while let Some(at) = next.pop() {
        if seen.len() > TRACED_COPY_COUNT_MAX {
            return Err(Error::unavailable("the folder has too many copies to find them all"));
        }
        let (folder, further) = server.ask_slot(at.slot(), &TraceFolder(at)).await?;
        copies.extend(folder.filter(|_| at != root));
        next.extend(further.into_iter().filter(|copy| seen.insert(*copy)));
    }
    Ok(copies)
}

/// Has the copy of a shared folder refuse what a restore or a closed subfolder has left the original to keep out.
pub(super) async fn pass_marks_on(server: &Metaserver, old: NamespaceId, new: NamespaceId) -> Result<()> {
    let (group, mut after) = (server.group(server.partition_of(old))?, None::<Vec<u8>>);
    loop {
        let read = move |state: &State| namespace::list_marks(state, old, after.as_deref());
        let marks = server.read_newest(&group, read).await?;
        let Some((last, _)) = marks.last() else { return Ok(()) };
        after = Some(last.clone());
        server.ask_slot(new.slot(), &KeepOut { namespace: new, marks }).await?;
    }
}

pub(super) async fn keep_out(server: &Metaserver, caller: &Caller, request: KeepOut) -> Result<()> {
    authorize(caller.who(), Action::ActAsNode)?;
    let KeepOut { namespace, marks, .. } = request;
    check_count(marks.len(), BATCH_OP_COUNT_MAX)?;
    server.propose(server.partition_of(namespace), NamespaceCommand::KeepOut(namespace, marks)).await
}
