//! Requests about files and directories.

use std::sync::atomic::Ordering;
use std::time::Duration;

use access::{Action, Privilege, authorize};
use bytes::Bytes;
use chunk::manifest::{Content, Manifest};
use env::mutant::Mutant;
use net::Caller;
use proto::command::NamespaceCommand;
use proto::files::{FileRef, OpenFile};
use proto::namespace::{
    Expect, FetchNamespace, Found, Freshness, InspectVersion, JournalPage, ListDir, ListRemoved, ListTrash,
    ListVersions, Listing, NamespaceStats, Op, OpenVersion, Opened, PullJournal, RenewTickets, Stat,
    TicketsRenewed, Totals, TrashPage, Versions, View, WriteNamespace, Written,
};
use proto::replication::Coverage;
use proto::seal::{Receipt, Ticket, inspector};
use raft::{Group, State};
use tree::namespace::{self, Head};
use types::limits::{JOURNAL_WAIT_MS_MAX, TICKET_RENEW_COUNT_MAX};
use types::{ChunkId, ChunkKey, Error, ErrorCode, ErrorKind, NamespaceId, RequestId, Result, Scope, Seq};

use super::Metaserver;
use super::privilege::needed;
use super::served::served;
use super::sharing::author;
use super::view::permit;

impl Metaserver {
    pub(super) async fn write_namespace(&self, caller: &Caller, write: WriteNamespace) -> Result<Written> {
        tracing::trace!(target: "commit", "received");
        let partition = self.partition_of(write.namespace);
        let group = self.group(partition)?;
        if !group.is_leader() {
            return Err(Error::stale_epoch(format!(
                "node {} does not lead partition {partition}",
                self.node
            )));
        }
        let head = self.permit_write(caller, &group, &write).await?;
        let scope = Scope::of(head.tenant);
        let mut content = Vec::new();
        for op in &write.ops {
            let Some((manifest, receipts)) = op.content() else { continue };
            let coverage =
                self.check_manifest(&group, scope, manifest, receipts).map_err(|error| match op {
                    Op::CommitVersion { path, .. } => error.context(path),
                    Op::Object(op) => error.context(op.key()),
                    _ => error,
                })?;
            content.extend(coverage.map(|coverage| (manifest, coverage)));
        }
        self.ensure_copies(&group, write.namespace, content).await?;
        let mut write = self.mutate(write);
        self.seal_content(&mut write, head.tenant)?;
        let author = author(caller);
        #[cfg(feature = "next-level")]
        let namespace = write.namespace;
        let (slot, more) = (write.namespace.slot(), added_bytes(&write.ops));
        let command = NamespaceCommand::Write { author, write };
        let written: Written = self.propose_with_quota(slot, &head.owner, more, command).await?;
        self.meter().count(self.now_ms(), slot, written.results.len() as u32);
        #[cfg(feature = "next-level")]
        self.mark(partition, namespace).await;
        tracing::trace!(target: "commit", "answered");
        Ok(written)
    }

    /// Authorizes a write and returns the namespace's head.
    async fn permit_write(&self, caller: &Caller, group: &Group, write: &WriteNamespace) -> Result<Head> {
        let (namespace, privilege, now) = (write.namespace, needed(&write.ops), self.env.clock.agreed());
        let query = |state: &State| {
            let state = &served(state);
            let head = namespace::head(state, namespace)?;
            let permit = permit(state, caller, namespace, &head, privilege, now)?;
            permit.allowed.map(|()| (head, permit.is_shared))
        };
        // For an owner, any applied state that includes their latest permission change will do.
        let is_current = group.applied() >= self.rights_index(caller, group.id());
        match group.read(query) {
            Ok((head, false)) if is_current => Ok(head),
            _ => {
                group.linearize().await?;
                group.read_snapshot(|state, _| query(state)).map(|(head, _)| head)
            }
        }
    }

    /// Proposes a next-level command after a write. Its rejection at a lower level does not affect the
    /// writer.
    #[cfg(feature = "next-level")]
    async fn mark(&self, partition: types::PartitionId, namespace: types::NamespaceId) {
        let marked: Result<()> = self.propose(partition, NamespaceCommand::Mark { namespace }).await;
        if let Err(e) = marked {
            tracing::debug!(%partition, "could not mark a write: {e}");
        }
    }

    /// Applies planted bugs to a write; a no-op without them.
    fn mutate(&self, mut write: WriteNamespace) -> WriteNamespace {
        if Mutant::DuplicateApply.is_planted() {
            write.request = RequestId(self.env.random.bytes());
        }
        if Mutant::WrongBase.is_planted() {
            for op in &mut write.ops {
                if let Op::CommitVersion { expect, .. } = op {
                    *expect = Expect::Any;
                }
            }
        }
        write
    }

    /// Every chunk of a manifest must be stored, as proved by one of our receipts, and as large as the manifest says.
    /// Returns the regions that hold them; `None` for inline content.
    fn check_manifest(
        &self,
        group: &Group,
        scope: Scope,
        manifest: &Manifest,
        receipts: &[Receipt],
    ) -> Result<Option<Coverage>> {
        manifest.check()?;
        let chunks = listed_chunks(manifest);
        if chunks.len() != receipts.len() {
            return Err(Error::invalid(format!("{} receipts for {} chunks", receipts.len(), chunks.len())));
        }
        let mut all: Option<Coverage> = None;
        for ((id, size), receipt) in chunks.into_iter().zip(receipts) {
            let coverage = self.secret.check_receipt(&ChunkKey { id, scope }, receipt)?;
            if receipt.secret != self.receipt_id(group)? {
                let old = "the cluster was restored after its chunks were stored: send the file again";
                return Err(Error::invalid(old).with_code(ErrorCode::ReceiptIsOld));
            }
            all = Some(all.unwrap_or(coverage).and(coverage));
            if receipt.size != size {
                return Err(Error::invalid(format!(
                    "chunk {id} holds {} bytes, the manifest says {size}",
                    receipt.size
                )));
            }
        }
        Ok(all)
    }

    pub(super) async fn stat(&self, caller: &Caller, request: Stat) -> Result<Found> {
        let Stat { view, path } = request;
        self.ask_namespace(caller, Privilege::See, view, move |state, seq| {
            let (entry, contents) = namespace::stat(state, view.namespace, &path)?;
            Ok(Found { seq, entry, contents })
        })
        .await
    }

    pub(super) async fn list_dir(&self, caller: &Caller, request: ListDir) -> Result<Listing> {
        let view = request.view;
        let list = move |state: &State, _| namespace::list_dir(state, &request);
        self.ask_namespace(caller, Privilege::See, view, list).await
    }

    pub(super) async fn list_trash(&self, caller: &Caller, request: ListTrash) -> Result<TrashPage> {
        let ListTrash { view, under, before, limit } = request;
        self.ask_namespace(caller, Privilege::See, view, move |state, _| {
            namespace::list_trash(state, view.namespace, &under, before, limit)
        })
        .await
    }

    pub(super) async fn list_removed(&self, caller: &Caller, request: ListRemoved) -> Result<Listing> {
        let view = request.view;
        let list = move |state: &State, _| namespace::list_removed(state, &request);
        self.ask_namespace(caller, Privilege::See, view, list).await
    }

    pub(super) async fn open_version(&self, caller: &Caller, request: OpenVersion) -> Result<Opened> {
        let OpenVersion { view, path, version } = request;
        let request = OpenFile { view, file: FileRef::Path(path), version };
        let opened = self.look_up_version(caller, Privilege::Read, request, &caller.reader()).await?;
        Ok(Opened { manifest: self.open_content(opened.manifest)?, ..opened })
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

    pub(super) async fn look_up_version(
        &self,
        caller: &Caller,
        privilege: Privilege,
        request: OpenFile,
        reader: &str,
    ) -> Result<Opened> {
        let OpenFile { view, file, version } = request;
        let has_link = caller.pass.as_ref().is_some_and(|pass| pass.bounds.opened.is_some());
        let open = move |state: &State, seq| {
            let scope = Scope::of(namespace::head(state, view.namespace)?.tenant);
            // Link holders can see only the current version.
            let wanted = version.filter(|_| !has_link);
            let (found, manifest) = namespace::open_file(state, view.namespace, &file, wanted)?;
            if version.is_some_and(|version| version != found.id) {
                return Err(Error::not_found("the file now has another version: reload it"));
            }
            Ok((seq, scope, found, manifest))
        };
        let (seq, scope, version, manifest) = self.ask_namespace(caller, privilege, view, open).await?;
        let tickets = self.tickets_for(reader, view.namespace, scope, &manifest);
        Ok(Opened { seq, version, manifest, tickets })
    }

    /// A ticket for each chunk that a manifest lists directly.
    pub(super) fn tickets_for(
        &self,
        reader: &str,
        namespace: NamespaceId,
        scope: Scope,
        manifest: &Manifest,
    ) -> Vec<Ticket> {
        let now = self.env.clock.agreed();
        let ticket = |(id, _)| self.secret.ticket(reader, namespace, &ChunkKey { id, scope }, now);
        listed_chunks(manifest).into_iter().map(ticket).collect()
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
        self.ask_namespace(caller, Privilege::Read, view, query).await?;
        let now = self.env.clock.agreed();
        // Tickets issued before a permission change still prove that they belong to this user.
        let readers = match &caller.pass {
            Some(pass) => self.revocation_cache.readers(pass),
            None => vec![caller.reader()],
        };
        let renew = |(id, ticket): &(ChunkId, Ticket)| {
            if ticket.namespace != view.namespace {
                return Err(Error::denied("the ticket is for another namespace"));
            }
            let chunk = ChunkKey { id: *id, scope: ticket.scope };
            let renewed = readers.iter().map(|reader| self.secret.renew(reader, &chunk, ticket, now));
            let first =
                renewed.reduce(|found, next| found.or(next)).expect("a caller has at least one reader name");
            first.map(|_| self.secret.ticket(&caller.reader(), view.namespace, &chunk, now))
        };
        Ok(TicketsRenewed { tickets: tickets.iter().map(renew).collect::<Result<_>>()? })
    }

    pub(super) async fn list_versions(&self, caller: &Caller, request: ListVersions) -> Result<Versions> {
        let ListVersions { view, path, before, limit } = request;
        self.ask_namespace(caller, Privilege::See, view, move |state, _| {
            namespace::list_versions(state, view.namespace, &path, before, limit)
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
        match self.ask_namespace(caller, Privilege::See, view, fetch).await {
            // An upload-only caller needs the scope and may see nothing else.
            Err(e) if e.kind() == ErrorKind::Denied => {
                let found = self.ask_namespace(caller, Privilege::Add, view, fetch).await.map_err(|_| e)?;
                Ok(NamespaceStats { seq: Seq(0), floor: Seq(0), totals: Totals::default(), ..found })
            }
            answer => answer,
        }
    }

    /// Returns a journal page, empty only once the capped wait has elapsed.
    pub(super) async fn pull_journal(&self, caller: &Caller, request: PullJournal) -> Result<JournalPage> {
        let PullJournal { namespace, after, limit, wait_ms } = request;
        let wait = Duration::from_millis(u64::from(wait_ms.min(JOURNAL_WAIT_MS_MAX)));
        let deadline = env::time::now() + wait;
        let view = View { namespace, freshness: Freshness::AtLeast(after) };
        let applied = self.group(self.partition_of(namespace))?.watch_applied();
        let mut poll = None;
        loop {
            let pull = move |state: &State, _| namespace::pull_journal(state, namespace, after, limit);
            let mut journal = self.ask_namespace(caller, Privilege::See, view, pull).await?;
            if Mutant::JournalGap.is_planted() && journal.records.len() > 2 {
                journal.records.remove(1);
            }
            let waited = env::time::now() >= deadline;
            if !journal.records.is_empty() || journal.floor > after || waited {
                return Ok(journal);
            }
            if self.retired.load(Ordering::Relaxed) || applied.has_changed().is_err() {
                return Err(self.stopped());
            }
            match &mut poll {
                // The next iteration picks up commits made since the page was read.
                None => poll = Some(self.polls.begin(&caller.identity, namespace)?),
                Some(poll) => {
                    let _ = net::without_permit(env::time::timeout_at(deadline, poll.changed())).await?;
                }
            }
        }
    }
}

/// Upper bound on the bytes that the operations add. Copies and restores can have any size.
fn added_bytes(ops: &[Op]) -> u64 {
    let bytes = |op: &Op| match op {
        Op::Copy { .. } | Op::RestoreVersion { .. } | Op::Undelete { .. } | Op::RestoreRemoved { .. } => {
            u64::MAX
        }
        op => op.content().map_or(0, |(manifest, _)| manifest.size),
    };
    ops.iter().map(bytes).fold(0, u64::saturating_add)
}

/// The chunks listed directly in a version row, with the file bytes that each covers.
pub(super) fn listed_chunks(manifest: &Manifest) -> Vec<(ChunkId, u64)> {
    match &manifest.content {
        Content::Inline(_) | Content::Sealed { .. } => Vec::new(),
        Content::Chunks(chunks) => chunks.iter().map(|chunk| (chunk.id, chunk.size.into())).collect(),
        Content::Tree { root, .. } => vec![(*root, manifest.size)],
    }
}
