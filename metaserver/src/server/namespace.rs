//! Requests that read files, directories and shared folders, by path or by id.

use std::sync::Arc;

use access::{Action, Privilege, authorize};
use bytes::Bytes;
use chunk::manifest::{Content, Manifest};
use net::Caller;
use proto::conflicts::is_conflict;
use proto::export::{ExportFiles, ExportPage, ExportedVersion};
use proto::files::{FileRef, ListFileVersions, OpenFile, StatFile};
use proto::namespace::{
    DirRef, Entry, FetchNamespace, Found, Freshness, InspectVersion, ListDir, ListRemoved, ListTrash,
    ListVersions, Listing, NamespaceStats, OpenVersion, Opened, RenewTickets, Stat, TicketsRenewed, Totals,
    TrashPage, Version, Versions, View,
};
use proto::seal::{Ticket, inspector};
use proto::shares::{ListMounts, ListShared, MountList, SharedPage};
use proto::transfer::{OPEN_FILE_COUNT_MAX, OpenFiles};
use proto::usage::Top;
use raft::State;
use tree::namespace::{self, ReachJudge, VersionBelow};
use types::limits::TICKET_RENEW_COUNT_MAX;
use types::{ChunkId, ChunkKey, Error, ErrorKind, NamespaceId, Result, Scope, Seq};

use super::audit::{AuditLog, name_of};
use super::conflicts::only_author;
use super::core::Metaserver;
use super::guests::{self, link_of};
use super::index::check_count;
use super::keys::ClusterKeys;
use super::view::{Subject, may};

/// Reads namespaces, and issues tickets for their content.
#[derive(Debug)]
pub(super) struct Files {
    server: Arc<Metaserver>,
    audit_log: Arc<AuditLog>,
    keys: Arc<ClusterKeys>,
}

impl Files {
    pub(super) fn new(server: Arc<Metaserver>, audit_log: Arc<AuditLog>, keys: Arc<ClusterKeys>) -> Self {
        Self { server, audit_log, keys }
    }

    pub(super) async fn stat(&self, caller: &Caller, request: Stat) -> Result<Found> {
        let Stat { view, path } = request;
        link_of(caller).map_or(Ok(()), |_| guests::check_path(&path))?;
        // A restore looks up the entry that it takes out of a deleted folder.
        let subject = if path.is_root() { Subject::Present(view) } else { Subject::History(view) };
        let mark = self.closed_marker(caller);
        self.server
            .ask_namespace(caller, Privilege::See, subject, move |state, seq| {
                let (mut entry, contents) = namespace::stat(state, view.namespace, &path)?;
                mark(state, &mut entry)?;
                Ok(Found { seq, entry, contents })
            })
            .await
    }

    pub(super) async fn stat_file(&self, caller: &Caller, request: StatFile) -> Result<Found> {
        let StatFile { view, file } = request;
        authorize_file(caller, &file)?;
        let (view, has_link) = (self.follow_link(caller, view).await?, link_of(caller).is_some());
        let mark = self.closed_marker(caller);
        self.server
            .ask_namespace(caller, Privilege::See, view, move |state, seq| {
                if has_link {
                    guests::check_file(state, view.namespace, &file)?;
                }
                let (mut entry, contents) = namespace::stat_file(state, view.namespace, &file)?;
                mark(state, &mut entry)?;
                Ok(Found { seq, entry, contents })
            })
            .await
    }

    pub(super) async fn list_dir(&self, caller: &Caller, request: ListDir) -> Result<Listing> {
        let has_link = link_of(caller).is_some();
        // The past is listed by id.
        let view = match request.dir {
            DirRef::Path(_) => Subject::Present(request.view),
            DirRef::Inode(_) => Subject::History(request.view),
        };
        let mark = self.closed_marker(caller);
        let list = move |state: &State, _| {
            let list = if has_link {
                guests::list_dir(state, &request)
            } else {
                namespace::list_dir(state, &request)
            };
            let mut page = list?;
            page.entries.iter_mut().try_for_each(|entry| mark(state, entry)).map(|()| page)
        };
        self.server.ask_namespace(caller, Privilege::See, view, list).await
    }

    /// Flags an entry if it is a folder that is closed to the caller.
    fn closed_marker(&self, caller: &Caller) -> impl Fn(&State, &mut Entry) -> Result<()> + use<> {
        let (caller, now) = (caller.clone(), self.server.env.clock.agreed());
        move |state, entry| {
            if let Some(id) = entry.mount()
                && namespace::is_closed_at(state, entry)?
                && !may(state, &caller, id, Privilege::See, now)?
            {
                entry.flags |= Entry::IS_CLOSED;
            }
            Ok(())
        }
    }

    pub(super) async fn list_trash(&self, caller: &Caller, request: ListTrash) -> Result<TrashPage> {
        let ListTrash { view, under, before, limit } = request;
        self.server
            .ask_namespace(caller, Privilege::See, Subject::History(view), move |state, _| {
                namespace::list_trash(state, view.namespace, &under, before, limit)
            })
            .await
    }

    pub(super) async fn list_removed(&self, caller: &Caller, request: ListRemoved) -> Result<Listing> {
        let view = Subject::History(request.view);
        let list = move |state: &State, _| namespace::list_removed(state, &request);
        self.server.ask_namespace(caller, Privilege::See, view, list).await
    }

    pub(super) async fn open_version(&self, caller: &Caller, request: OpenVersion) -> Result<Opened> {
        let OpenVersion { view, path, version } = request;
        let request = OpenFile { view, file: FileRef::Path(path), version };
        let opened = self.look_up_version(caller, Privilege::Read, request, &caller.reader()).await?;
        Ok(Opened { manifest: self.keys.open_content(opened.manifest)?, ..opened })
    }

    pub(super) async fn open_file(&self, caller: &Caller, request: OpenFile) -> Result<Opened> {
        authorize_file(caller, &request.file)?;
        let opened = self.look_up_version(caller, Privilege::Read, request, &caller.reader()).await?;
        Ok(Opened { manifest: self.keys.open_content(opened.manifest)?, ..opened })
    }

    /// Link sessions, which may see only current versions, cannot call this method.
    pub(super) async fn open_files(
        &self,
        caller: &Caller,
        request: OpenFiles,
    ) -> Result<Vec<Option<Opened>>> {
        let OpenFiles { view, files } = request;
        check_count(files.len(), OPEN_FILE_COUNT_MAX)?;
        let open_all = move |state: &State, seq| {
            let scope = Scope::of(namespace::head(state, view.namespace)?.tenant);
            let open = |&(inode, version)| match namespace::open_file(
                state,
                view.namespace,
                &FileRef::Inode(inode),
                Some(version),
            ) {
                Err(e) if matches!(e.kind(), ErrorKind::NotFound | ErrorKind::Invalid) => Ok(None),
                found => found.map(Some),
            };
            Ok((seq, scope, files.iter().map(open).collect::<Result<Vec<_>>>()?))
        };
        let (seq, scope, found) = self.server.ask_namespace(caller, Privilege::Read, view, open_all).await?;
        self.note_reads(caller, view.namespace, found.iter().flatten().map(|(version, _)| version).collect())
            .await?;
        let reader = caller.reader();
        let opened = |(version, manifest)| {
            let tickets = tickets_for(&self.server, &reader, view.namespace, scope, &manifest);
            Some(Opened { seq, version, manifest: self.keys.open_content(manifest).ok()?, tickets })
        };
        Ok(found.into_iter().map(|found| found.and_then(opened)).collect())
    }

    /// Returns a version's manifest without its content.
    pub(super) async fn inspect_version(&self, caller: &Caller, request: InspectVersion) -> Result<Opened> {
        authorize(caller.who(), Action::AdministerCluster)?;
        let InspectVersion { view, path, version } = request;
        let request = OpenFile { view, file: FileRef::Path(path), version };
        let mut opened =
            self.look_up_version(caller, Privilege::See, request, &inspector(&caller.reader())).await?;
        if matches!(opened.manifest.content, Content::Inline(_) | Content::Sealed { .. }) {
            opened.manifest.content = Content::Inline(Bytes::new());
        }
        Ok(opened)
    }

    async fn look_up_version(
        &self,
        caller: &Caller,
        privilege: Privilege,
        request: OpenFile,
        reader: &str,
    ) -> Result<Opened> {
        let OpenFile { view, file, version } = request;
        let (view, has_link) = (self.follow_link(caller, view).await?, link_of(caller).is_some());
        let (conflict, only) = (version.filter(|version| is_conflict(*version)), only_author(caller));
        let needed = if has_link && conflict.is_some() { Privilege::Edit } else { privilege };
        let open = move |state: &State, seq| {
            if has_link {
                guests::check_file(state, view.namespace, &file)?;
            }
            let scope = Scope::of(namespace::head(state, view.namespace)?.tenant);
            // Link holders can see only the current version.
            let wanted = version.filter(|_| !has_link);
            let (found, manifest) = match conflict {
                Some(number) => {
                    namespace::open_conflict(state, view.namespace, (&file, number), only.as_deref())?
                }
                None => namespace::open_file(state, view.namespace, &file, wanted)?,
            };
            if version.is_some_and(|version| version != found.id) {
                return Err(Error::not_found("the file now has another version: reload it"));
            }
            Ok((seq, scope, found, manifest))
        };
        let (seq, scope, version, manifest) = self.server.ask_namespace(caller, needed, view, open).await?;
        if privilege == Privilege::Read {
            self.note_reads(caller, view.namespace, vec![&version]).await?;
        }
        let tickets = tickets_for(&self.server, reader, view.namespace, scope, &manifest);
        Ok(Opened { seq, version, manifest, tickets })
    }

    async fn note_reads(&self, caller: &Caller, id: NamespaceId, versions: Vec<&Version>) -> Result<()> {
        let describe = |state: &State, version: &Version| {
            (name_of(state, id, version.inode), format!("version {}", version.id))
        };
        let reads = |state: &State| versions.iter().map(|version| describe(state, version)).collect();
        self.audit_log.note_reads(caller, (id, "file.read"), reads).await
    }

    /// Opens a page of all versions in a folder, or in a trash entry. That is for those who could restore it, and for
    /// an administrator who may read it.
    pub(super) async fn export_files(
        &self,
        caller: &Caller,
        ExportFiles(request): ExportFiles,
    ) -> Result<ExportPage> {
        let (view, top) = (request.view, request.top.clone());
        let list = move |state: &State, seq| {
            let scope = Scope::of(namespace::head(state, view.namespace)?.tenant);
            Ok((seq, scope, namespace::list_versions_below(state, &request)?))
        };
        let is_administrator = authorize(caller.who(), Action::AdministerCluster).is_ok();
        let privilege = if is_administrator { Privilege::Read } else { Privilege::Edit };
        let (seq, scope, (found, next)) = self.server.ask_namespace(caller, privilege, view, list).await?;
        let top = match top {
            Top::Path(path) if path.is_root() => String::new(),
            Top::Path(path) => path.to_string(),
            Top::Removed(seq) => format!("trash entry {seq}: "),
        };
        let describe =
            |found: &VersionBelow| (format!("{top}{}", found.path), format!("version {}", found.version.id));
        self.audit_log
            .note_reads(caller, (view.namespace, "file.export"), |_| found.iter().map(describe).collect())
            .await?;
        let open = |VersionBelow { path, version, is_newest, manifest }| {
            let tickets = tickets_for(&self.server, &caller.reader(), view.namespace, scope, &manifest);
            let opened = Opened { seq, version, manifest: self.keys.open_content(manifest)?, tickets };
            Ok(ExportedVersion { path, is_newest, opened })
        };
        Ok(ExportPage { versions: found.into_iter().map(open).collect::<Result<_>>()?, next })
    }

    /// For a file link, the namespace that its file is in now.
    async fn follow_link(&self, caller: &Caller, view: View) -> Result<View> {
        let Some(link) = link_of(caller).filter(|link| link.is_file) else { return Ok(view) };
        if link.inode.slot() != view.namespace.slot() {
            return Ok(view);
        }
        let group = self.server.group(self.server.partition_of(view.namespace))?;
        let holder =
            self.server.read_newest(&group, move |state| namespace::holder_of(state, link.inode)).await?;
        Ok(View { namespace: holder.unwrap_or(view.namespace), freshness: Freshness::Linearizable })
    }

    /// Renews tickets if the caller can still read the namespace.
    pub(super) async fn renew_tickets(
        &self,
        caller: &Caller,
        request: RenewTickets,
    ) -> Result<TicketsRenewed> {
        let RenewTickets { view, tickets } = request;
        if tickets.len() > TICKET_RENEW_COUNT_MAX {
            return Err(Error::invalid(format!(
                "{} tickets in one request, at most {TICKET_RENEW_COUNT_MAX} are allowed",
                tickets.len()
            )));
        }
        let query = move |state: &State, _| namespace::head(state, view.namespace).map(drop);
        self.server.ask_namespace(caller, Privilege::Read, view, query).await?;
        let now = self.server.env.clock.agreed();
        // Tickets issued before a permission change still prove that they belong to this user.
        let readers = match &caller.pass {
            Some(pass) => self.server.revocation_cache.readers(pass),
            None => vec![caller.reader()],
        };
        let renew = |(id, ticket): &(ChunkId, Ticket)| {
            if ticket.namespace != view.namespace {
                return Err(Error::denied("the ticket is for another namespace"));
            }
            let chunk = ChunkKey { id: *id, scope: ticket.scope };
            let renewed = readers.iter().map(|reader| self.server.secret.renew(reader, &chunk, ticket, now));
            let first =
                renewed.reduce(|found, next| found.or(next)).expect("a caller has at least one reader name");
            first.map(|_| self.server.secret.ticket(&caller.reader(), view.namespace, &chunk, now))
        };
        Ok(TicketsRenewed { tickets: tickets.iter().map(renew).collect::<Result<_>>()? })
    }

    pub(super) async fn list_versions(&self, caller: &Caller, request: ListVersions) -> Result<Versions> {
        let ListVersions { view, path, before, limit } = request;
        self.server
            .ask_namespace(caller, Privilege::See, view, move |state, _| {
                namespace::list_versions(state, view.namespace, &path, before, limit)
            })
            .await
    }

    pub(super) async fn list_file_versions(
        &self,
        caller: &Caller,
        request: ListFileVersions,
    ) -> Result<Versions> {
        let ListFileVersions { view, file, before, limit } = request;
        self.server
            .ask_namespace(caller, Privilege::See, Subject::History(view), move |state, _| {
                namespace::list_file_versions(state, view.namespace, &file, before, limit)
            })
            .await
    }

    pub(super) async fn fetch_namespace(
        &self,
        caller: &Caller,
        request: FetchNamespace,
    ) -> Result<NamespaceStats> {
        let view = request.view;
        let fetch = move |state: &State, _| namespace::fetch_namespace(state, view.namespace);
        match self.server.ask_namespace(caller, Privilege::See, view, fetch).await {
            // An upload-only caller needs the scope and may see nothing else.
            Err(e) if e.kind() == ErrorKind::Denied => {
                let found =
                    self.server.ask_namespace(caller, Privilege::Add, view, fetch).await.map_err(|_| e)?;
                Ok(NamespaceStats { seq: Seq(0), floor: Seq(0), totals: Totals::default(), ..found })
            }
            answer => answer,
        }
    }

    pub(super) async fn list_mounts(&self, caller: &Caller, request: ListMounts) -> Result<MountList> {
        let (view, viewer, now) = (request.view, caller.clone(), self.server.env.clock.agreed());
        self.server
            .ask_namespace(caller, Privilege::See, view, move |state, _| {
                let may_see = |id| may(state, &viewer, id, Privilege::See, now);
                Ok(MountList { mounts: namespace::list_mounts(state, view.namespace, may_see)? })
            })
            .await
    }

    /// Lists the folders shared by or with the caller.
    pub(super) async fn list_shared(&self, caller: &Caller, request: ListShared) -> Result<SharedPage> {
        let ListShared { partition, after } = request;
        let (group, who) = (self.server.tree_group(partition)?, super::accessors::of_caller(caller));
        let now = self.server.env.clock.agreed();
        let list = move |state: &State| namespace::list_shared(&ReachJudge { state, who: &who, now }, after);
        self.server.read_newest(&group, list).await
    }
}

/// A ticket for each chunk that a manifest lists directly.
pub(super) fn tickets_for(
    server: &Metaserver,
    reader: &str,
    namespace: NamespaceId,
    scope: Scope,
    manifest: &Manifest,
) -> Vec<Ticket> {
    let now = server.env.clock.agreed();
    let ticket = |(id, _)| server.secret.ticket(reader, namespace, &ChunkKey { id, scope }, now);
    listed_chunks(manifest).into_iter().map(ticket).collect()
}

/// The chunks listed directly in a version row, with the file bytes that each covers.
pub(super) fn listed_chunks(manifest: &Manifest) -> Vec<(ChunkId, u64)> {
    match &manifest.content {
        Content::Inline(_) | Content::Sealed { .. } => Vec::new(),
        Content::Chunks(chunks) => chunks.iter().map(|chunk| (chunk.id, chunk.size.into())).collect(),
        Content::Tree { root, .. } => vec![(*root, manifest.size)],
    }
}

/// Returns `Denied` for a file outside the link's scope.
fn authorize_file(caller: &Caller, file: &FileRef) -> Result<()> {
    let inode = if let FileRef::Inode(inode) = file { Some(*inode) } else { None };
    authorize(caller.who(), Action::NameFile(inode))
}
