//! Requests of nodes about live documents: reading, appending, following, and finding those that are due.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use access::{Action, acting_node, authorize};
use bytes::Bytes;
use chunk::manifest::Manifest;
use env::time::{Instant, now, sleep, timeout_at};
use net::Caller;
use proto::command::NamespaceCommand;
use proto::documents::{
    Append, AppendUpdates, DocumentHead, DocumentNews, DocumentOpened, DocumentTail, DocumentUpdate,
    FollowDocuments, ListDue, OpenDocument, SharePresence,
};
use proto::files::{FileAccess, FileRef, FindFile};
use raft::{Group, State};
use tokio::sync::Notify;
use tree::namespace::{self, StoredDocument};
use types::limits::UPDATE_SIZE_MAX;
use types::{Error, InodeId, PartitionId, Result, Scope, TenantId};

use super::core::Metaserver;
use super::holder::read_file;
use super::keys::ClusterKeys;
use super::load::LoadMeter;
use super::namespace::tickets_for;
use crate::board::{Board, Stamped};
use crate::limits::{
    DOCUMENT_WAIT_TIME_MAX, DUE_CHECK_PAUSE, DUE_CHECK_PERIOD, DUE_PAGE_COUNT_MAX, NEWS_SIZE_MAX,
    PRESENCE_SIZE_MAX,
};

/// Serves live documents to the nodes that hold their editors.
#[derive(Debug)]
pub(super) struct Documents {
    server: Arc<Metaserver>,
    keys: Arc<ClusterKeys>,
    load: Arc<LoadMeter>,
    board: Arc<Board>,
}

impl Documents {
    pub(super) fn new(
        server: Arc<Metaserver>,
        keys: Arc<ClusterKeys>,
        load: Arc<LoadMeter>,
        board: Arc<Board>,
    ) -> Self {
        Self { server, keys, load, board }
    }

    pub(super) async fn open_document(
        &self,
        caller: &Caller,
        request: OpenDocument,
    ) -> Result<DocumentOpened> {
        authorize(caller.who(), Action::ActAsNode)?;
        let OpenDocument { inode, hint } = request;
        let read = move |state: &State, &FileAccess { namespace: id, .. }: &FileAccess| {
            let file = namespace::open_file(state, id, &FileRef::Inode(inode), None)?;
            let (path, tenant) = (namespace::locate(state, id, inode)?.0, namespace::head(state, id)?.tenant);
            Ok((file, path, tenant, namespace::open_document(state, inode)?))
        };
        let (FileAccess { namespace, entry, .. }, ((mut version, file), path, tenant, stored)) =
            read_file(&self.server, caller, FindFile { inode, hint }, read).await?;
        // The next version keeps what was changed since this one.
        version.attributes = entry.attributes;
        let open = |manifest: Manifest| -> Result<_> {
            let tickets =
                tickets_for(&self.server, &caller.reader(), namespace, Scope::of(tenant), &manifest);
            Ok((self.keys.open_content(manifest)?, tickets))
        };
        let mut opened =
            DocumentOpened { namespace, path, version, file: open(file)?, stored: None, updates: Vec::new() };
        if let Some(StoredDocument { head, snapshot, updates }) = stored {
            opened.stored = Some((head, open(snapshot)?));
            for DocumentUpdate { authors, content } in updates {
                opened.updates.push(DocumentUpdate { authors, content: self.keys.open_salted(content)? });
            }
        }
        Ok(opened)
    }

    pub(super) async fn append_updates(
        &self,
        caller: &Caller,
        request: AppendUpdates,
    ) -> Result<Vec<Result<u64>>> {
        authorize(caller.who(), Action::ActAsNode)?;
        let AppendUpdates { partition, appends } = request;
        let ids = BTreeSet::from_iter(appends.iter().map(|append| append.namespace));
        let read = move |state: &State| {
            Ok(BTreeMap::from_iter(
                ids.into_iter().map(|id| (id, namespace::head(state, id).map(|head| head.tenant))),
            ))
        };
        let tenants = self.server.read_newest(&self.server.tree_group(partition)?, read).await?;
        let (mut refusals, mut sealed) = (Vec::new(), Vec::new());
        for append in appends {
            let tenant =
                self.check_partition(append.inode, partition).and(tenants[&append.namespace].clone());
            self.load.count_commits(append.inode.slot(), 1);
            let append = tenant.and_then(|tenant| self.seal(append, tenant));
            refusals.push(append.map(|append| sealed.push(append)).err());
        }
        let answers: Vec<Bytes> = self.server.propose(partition, NamespaceCommand::Append(sealed)).await?;
        let mut answers = answers.iter().map(|answer| tree::decode_answer(answer));
        Ok(refusals.into_iter().filter_map(|refusal| refusal.map(Err).or_else(|| answers.next())).collect())
    }

    fn seal(&self, append: Append<Bytes>, tenant: TenantId) -> Result<Append<Manifest>> {
        let Append { inode, namespace, generation, base, update } = append;
        let seal = |DocumentUpdate { authors, content }: DocumentUpdate<Bytes>| match content.len()
            <= UPDATE_SIZE_MAX
        {
            true => Ok(DocumentUpdate { authors, content: self.keys.seal_salted(&content, tenant)? }),
            false => Err(Error::invalid(format!("an update is limited to {UPDATE_SIZE_MAX} bytes"))),
        };
        Ok(Append { inode, namespace, generation, base, update: update.map(seal).transpose()? })
    }

    /// A partition takes a slot that it has never heard of for an empty one of its own.
    fn check_partition(&self, file: InodeId, partition: PartitionId) -> Result<()> {
        match self.server.map().tree_partition(file.slot()) == partition {
            true => Ok(()),
            false => Err(Error::stale_epoch(format!(
                "file {file} is not in partition {partition}: refresh the map"
            ))),
        }
    }

    pub(super) async fn follow_documents(
        &self,
        caller: &Caller,
        request: FollowDocuments,
    ) -> Result<Vec<DocumentNews>> {
        let node = acting_node(&caller.identity)?;
        let FollowDocuments { partition, cursors, wait_ms } = request;
        let (group, bell, deadline) =
            (self.server.tree_group(partition)?, Arc::new(Notify::new()), deadline(wait_ms));
        loop {
            self.server.require_leader(partition)?;
            let changed = self.board.follow(node, &cursors, &bell);
            if !changed.is_empty() {
                return self.read_news(&group, changed).await;
            }
            if self.server.is_retired() {
                return Err(self.server.stopped());
            }
            if net::without_permit(timeout_at(deadline, bell.notified())).await?.is_err() {
                // A leader that was cut off has no news either.
                return group.linearize().await.map(|_| Vec::new());
            }
        }
    }

    /// Reads a state that is no older than the stamps.
    async fn read_news(&self, group: &Arc<Group>, changed: Vec<Stamped>) -> Result<Vec<DocumentNews>> {
        let read = move |state: &State| {
            let (mut found, mut size) = (Vec::new(), 0);
            for stamped in changed {
                let tail = namespace::document_tail(state, &stamped.cursor);
                let updates = tail.iter().flat_map(|tail| tail.updates.iter().flatten());
                size += updates.map(|update| update.size).sum::<u64>();
                size += stamped.presence.iter().map(|(_, bytes)| bytes.len() as u64).sum::<u64>();
                found.push((stamped, tail));
                if size >= NEWS_SIZE_MAX {
                    break;
                }
            }
            Ok(found)
        };
        let open = |DocumentTail { version, head, updates }: DocumentTail<Manifest>| {
            let open_all =
                |updates: Vec<_>| updates.into_iter().map(|update| self.keys.open_salted(update)).collect();
            Ok(DocumentTail { version, head, updates: updates.map(open_all).transpose()? })
        };
        let news = |(Stamped { cursor, stamp, presence }, tail)| {
            let tail = self.check_partition(cursor.inode, group.id()).and(tail).and_then(open);
            DocumentNews { inode: cursor.inode, stamp, tail, presence }
        };
        Ok(self.server.read_newest(group, read).await?.into_iter().map(news).collect())
    }

    pub(super) async fn share_presence(&self, caller: &Caller, request: SharePresence) -> Result<()> {
        let node = acting_node(&caller.identity)?;
        self.server.require_leader(request.partition)?;
        let presence = request.presence.into_iter().filter(|(_, bytes)| bytes.len() <= PRESENCE_SIZE_MAX);
        presence.for_each(|(file, bytes)| self.board.share(node, file, bytes));
        Ok(())
    }

    /// Returns the documents that have waited longest first.
    pub(super) async fn list_due(
        &self,
        caller: &Caller,
        request: ListDue,
    ) -> Result<Vec<(InodeId, DocumentHead)>> {
        authorize(caller.who(), Action::ActAsNode)?;
        let deadline = deadline(request.wait_ms);
        while !self.server.is_retired() {
            let (mut unsaved, urgent) = (Vec::new(), self.board.take_urgent());
            for group in self.server.led_trees() {
                // The list fails while a slot is handed over, and is read again soon.
                unsaved.extend(
                    self.server
                        .read(&group, |state| namespace::list_unsaved(state))
                        .await
                        .unwrap_or_default(),
                );
            }
            let wall = self.server.env.clock.wall();
            let soonest = unsaved.iter().map(|(_, head)| namespace::due_in(head, wall)).min();
            unsaved.retain(|(file, head)| urgent.contains(file) || namespace::due_in(head, wall).is_zero());
            if !unsaved.is_empty() || now() >= deadline {
                unsaved.sort_by_key(|(_, head)| head.since);
                unsaved.truncate(DUE_PAGE_COUNT_MAX);
                return Ok(unsaved);
            }
            let next =
                deadline.min(now() + soonest.map_or(DUE_CHECK_PERIOD, |time| time.min(DUE_CHECK_PERIOD)));
            let wait =
                async { futures::join!(sleep(DUE_CHECK_PAUSE), timeout_at(next, self.board.due.notified())) };
            let _ = net::without_permit(wait).await?;
        }
        Err(self.server.stopped())
    }
}

fn deadline(wait_ms: u32) -> Instant {
    now() + Duration::from_millis(wait_ms.into()).min(DOCUMENT_WAIT_TIME_MAX)
}
