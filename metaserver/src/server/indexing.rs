//! Serves the nodes that index files: leases, journal heads, and access checks for their users.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use access::{Action, Privilege, acting_node, authorize};
use env::time::Instant;
use kv::RowCache;
use net::Caller;
use proto::indexing::{
    CHECKPOINTS, CheckFiles, CheckNamespaces, HeadPage, ListHeads, OpenCheckpoints, RenewWorkerLease,
    Requestor, VisibleFile, VisibleNamespace,
};
use proto::links::LinkScope;
use proto::map::ROOT;
use proto::search::SEARCH_NAMESPACE_COUNT_MAX;
use raft::State;
use tree::namespace::{self, Head};
use types::limits::MIB;
use types::{
    Error, ErrorKind, Identity, InodeId, Millis, NamespaceId, NamespaceName, NodeId, PartitionId, Result,
};

use super::audit::AuditLog;
use super::catalog::Catalog;
use super::core::Metaserver;
use super::guests::{self, link_of};
use super::link_rows::{collect_everywhere, judge, refuse_lapsed};
use super::tenure::holder;
use super::view::permit;
use crate::limits::WORKER_LEASE;

/// Serves the requests of [`proto::indexing`].
#[derive(Debug)]
pub(super) struct Indexing {
    server: Arc<Metaserver>,
    audit_log: Arc<AuditLog>,
    catalog: Arc<Catalog>,
    leases: Mutex<Leases>,
}

impl Indexing {
    pub(super) fn new(server: Arc<Metaserver>, audit_log: Arc<AuditLog>, catalog: Arc<Catalog>) -> Self {
        Self { server, audit_log, catalog, leases: Mutex::default() }
    }

    pub(super) async fn renew_worker_lease(
        &self,
        caller: &Caller,
        request: RenewWorkerLease,
    ) -> Result<Vec<NodeId>> {
        let node = acting_node(&caller.identity)?;
        self.server.group(ROOT)?.linearize().await?;
        let mut leases = self.leases.lock().expect("lock poisoned");
        Ok(leases.renew(request.is_worker.then_some(node), &request.known, env::time::now()))
    }

    pub(super) async fn list_heads(&self, caller: &Caller, request: ListHeads) -> Result<HeadPage> {
        authorize(caller.who(), Action::ActAsNode)?;
        let group = self.server.tree_group(request.partition)?;
        self.server.read_newest(&group, move |state| namespace::list_heads(state, request.after)).await
    }

    pub(super) async fn open_checkpoints(
        &self,
        caller: &Caller,
        request: OpenCheckpoints,
    ) -> Result<Option<NamespaceId>> {
        authorize(caller.who(), Action::ActAsNode)?;
        // No node has this id, and no user can act as it.
        let (name, owner) = (NamespaceName::parse(CHECKPOINTS)?, Identity::Node(NodeId(0)).to_string());
        if request.create {
            return self.catalog.put_namespace(name, owner).await.map(Some);
        }
        let group = self.server.group(self.server.name_partition(&name))?;
        let find = move |state: &State| {
            let Some(id) = found(namespace::find_namespace(state, &name))? else { return Ok(None) };
            Ok(found(namespace::head(state, id))?.filter(|head| head.owner == owner).map(|_| id))
        };
        self.server.read_newest(&group, find).await
    }

    pub(super) async fn check_namespaces(
        &self,
        caller: &Caller,
        request: CheckNamespaces,
    ) -> Result<Vec<Option<VisibleNamespace>>> {
        let CheckNamespaces { partition, requestor, namespaces, with_links } = request;
        let (check, ids) = (self.check(caller, requestor, namespaces.len()).await?, namespaces.clone());
        let read = move |state: &State| check.namespaces(state, &ids);
        let found = self.server.read_newest(&self.server.tree_group(partition)?, read).await?;
        match with_links {
            true => self.add_links(partition, namespaces.into_iter().zip(found).collect()).await,
            false => Ok(found),
        }
    }

    /// Notes what links and files' shares open. As among an item's routes, one that is only paused or stopped counts.
    async fn add_links(
        &self,
        partition: PartitionId,
        found: Vec<(NamespaceId, Option<VisibleNamespace>)>,
    ) -> Result<Vec<Option<VisibleNamespace>>> {
        let (server, group) = (&*self.server, self.server.tree_group(partition)?);
        let private = found.iter().filter(|(_, visible)| visible.as_ref().is_some_and(|it| !it.is_shared));
        let private = Vec::from_iter(private.map(|(id, _)| *id));
        // A file's link is indexed under the namespace that it was made in, which may be any of its drive.
        let drives = move |state: &State| {
            let mut all = BTreeSet::new();
            for id in private {
                if !all.contains(&id) {
                    all.extend(namespace::link_origins(state, id)?);
                }
            }
            Ok(Vec::from_iter(all.into_iter().map(LinkScope::Namespace)))
        };
        let scopes = server.read(&group, drives).await?;
        let mut links =
            if scopes.is_empty() { Vec::new() } else { collect_everywhere(server, scopes).await? };
        judge(server, &mut links).await?;
        let now = server.env.clock.agreed();
        links.retain(|link| !link.is_lapsed && link.info.expires.is_none_or(|end| now <= end));
        let mark = move |state: &State| {
            let (mut folders, mut files) = (BTreeSet::new(), BTreeMap::<NamespaceId, Vec<InodeId>>::new());
            for link in links {
                if link.info.is_file {
                    files.entry(holder(state, link.info.target())?).or_default().push(link.info.inode);
                } else {
                    folders.insert(link.info.namespace);
                }
            }
            let mut marked = Vec::new();
            for (id, mut visible) in found {
                if let Some(visible) = visible.as_mut().filter(|visible| !visible.is_shared) {
                    let above = namespace::namespaces_above(state, id)?;
                    visible.is_shared = above.iter().chain([&id]).any(|id| folders.contains(id));
                    if !visible.is_shared {
                        visible.shared_files = files.get(&id).cloned().unwrap_or_default();
                    }
                }
                marked.push(visible);
            }
            Ok(marked)
        };
        server.read(&group, mark).await
    }

    pub(super) async fn check_files(
        &self,
        caller: &Caller,
        request: CheckFiles,
    ) -> Result<Vec<Option<VisibleFile>>> {
        let CheckFiles { partition, requestor, files } = request;
        let check = self.check(caller, requestor, files.len()).await?;
        let (reader, ids) = (check.caller.clone(), Vec::from_iter(files.iter().map(|(id, _)| *id)));
        let read = move |state: &State| check.files(state, &files);
        let found: Vec<Option<VisibleFile>> =
            self.server.read_newest(&self.server.tree_group(partition)?, read).await?;
        // What follows is a thumbnail, or a search result with a snippet.
        let mut shown = BTreeMap::<NamespaceId, Vec<String>>::new();
        for (id, file) in ids.into_iter().zip(&found) {
            let file = file.as_ref().filter(|file| file.may_read && !file.entry.is_folder());
            shown.entry(id).or_default().extend(file.map(|file| file.path.to_string()));
        }
        for (id, names) in shown {
            self.audit_log.note_looks(&reader, (id, "file.preview"), names).await?;
        }
        Ok(found)
    }

    async fn check(&self, node: &Caller, requestor: Requestor, count: usize) -> Result<Check> {
        authorize(node.who(), Action::ActAsNode)?;
        if count > SEARCH_NAMESPACE_COUNT_MAX {
            return Err(Error::invalid(format!(
                "check at most {SEARCH_NAMESPACE_COUNT_MAX} items at a time"
            )));
        }
        let (identity, pass) = requestor.into_parts();
        let caller = Caller { identity, pass: pass.map(Arc::new), ..node.clone() };
        refuse_lapsed(&self.server, &caller).await?;
        Ok(Check { caller, now: self.server.env.clock.agreed() })
    }
}

/// Authorizes one user, as for a request of their own.
struct Check {
    caller: Caller,
    now: Millis,
}

impl Check {
    /// The namespace's head and whether its content may be read; `None` if it may not be seen.
    fn access(&self, state: &State, id: NamespaceId) -> Result<Option<(Head, bool)>> {
        let Some(head) = found(namespace::head(state, id))? else { return Ok(None) };
        if namespace::trashed(state, id)?.is_some() {
            return Ok(None);
        }
        let may = |privilege| {
            permit(state, &self.caller, id, &head, privilege, self.now).map(|p| p.allowed.is_ok())
        };
        let may_read = may(Privilege::Read)?;
        Ok((may_read || may(Privilege::See)?).then_some((head, may_read)))
    }

    fn namespaces(&self, state: &State, ids: &[NamespaceId]) -> Result<Vec<Option<VisibleNamespace>>> {
        let access = ids.iter().map(|id| self.access(state, *id)).collect::<Result<Vec<_>>>()?;
        let visible =
            Vec::from_iter(ids.iter().zip(&access).filter(|(_, access)| access.is_some()).map(|(id, _)| *id));
        let mut mounts = namespace::direct_mounts(state, &visible)?;
        let describe = |(id, access): (&NamespaceId, Option<(Head, bool)>)| {
            let Some((Head { owner, tenant, seq, .. }, may_read)) = access else { return Ok(None) };
            let (is_shared, mounts) =
                (namespace::is_shared(state, *id)?, mounts.remove(id).unwrap_or_default());
            Ok(Some(VisibleNamespace {
                tenant,
                owner,
                head: seq,
                may_read,
                is_shared,
                mounts,
                shared_files: Vec::new(),
            }))
        };
        ids.iter().zip(access).map(describe).collect()
    }

    /// The files share most of their namespaces and folders, which are read once.
    fn files(&self, state: &State, files: &[(NamespaceId, InodeId)]) -> Result<Vec<Option<VisibleFile>>> {
        let (link, rows, mut known) = (link_of(&self.caller), RowCache::new(MIB), BTreeMap::new());
        let check = |&(id, inode): &(NamespaceId, InodeId)| {
            let is_nameable = authorize(self.caller.who(), Action::NameFile(Some(inode))).is_ok();
            let is_followed = link.is_some_and(|link| link.is_file) && inode.slot() == id.slot();
            let id = if is_followed { namespace::holder_of(state, inode)?.unwrap_or(id) } else { id };
            let access = match known.entry(id) {
                Entry::Occupied(access) => *access.get(),
                Entry::Vacant(new) => {
                    *new.insert(self.access(state, id)?.map(|(head, may_read)| (head.tenant, may_read)))
                }
            };
            let Some((tenant, may_read)) = access.filter(|_| is_nameable) else { return Ok(None) };
            let file = found(namespace::locate(&rows.over(state), id, inode))?;
            let file = file.filter(|(path, _)| link.is_none() || guests::check_path(path).is_ok());
            Ok(file.map(|(path, entry)| VisibleFile { path, entry, tenant, may_read }))
        };
        files.iter().map(check).collect()
    }
}

fn found<T>(result: Result<T>) -> Result<Option<T>> {
    match result {
        Err(e) if e.kind() == ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}

/// When each worker's lease ends. Only the root leader's memory holds them.
#[derive(Debug, Default)]
struct Leases(BTreeMap<NodeId, Instant>);

impl Leases {
    fn renew(&mut self, worker: Option<NodeId>, known: &[NodeId], now: Instant) -> Vec<NodeId> {
        self.0.retain(|_, end| *end > now);
        // A new leader trusts the first worker's list for one lease.
        let inherited = if self.0.is_empty() && worker.is_some() { known } else { &[] };
        self.0.extend(inherited.iter().chain(&worker).map(|node| (*node, now + WORKER_LEASE)));
        self.0.keys().copied().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_leader_keeps_the_workers_and_drops_a_silent_one_after_a_lease() {
        let (mut leases, now) = (Leases::default(), env::time::now());
        let [one, two] = [NodeId(1), NodeId(2)];
        assert_eq!(leases.renew(None, &[one, two], now), []);
        assert_eq!(leases.renew(Some(one), &[one, two], now), [one, two]);
        assert_eq!(leases.renew(Some(one), &[one, two], now + WORKER_LEASE / 2), [one, two]);
        assert_eq!(leases.renew(Some(one), &[one, two], now + WORKER_LEASE), [one]);
    }
}
