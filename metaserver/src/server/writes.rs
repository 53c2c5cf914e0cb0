//! Commits writes to a namespace: authorizes them, checks their receipts, and encrypts inline content.

use std::collections::BTreeSet;
use std::sync::Arc;

use access::{Action, Privilege, authorize};
use chunk::manifest::Manifest;
use env::mutant::Mutant;
use net::Caller;
use proto::command::NamespaceCommand;
use proto::documents::{Checkpoint, SaveDocument, SaveStep};
use proto::drive::WriteTogether;
use proto::import::{IMPORT_AUTHOR, Imported, NoteChange};
use proto::locks::LockOp;
use proto::namespace::{Expect, Mode, Op, WriteNamespace, Written};
use proto::replication::Coverage;
use proto::seal::Receipt;
use proto::seen::{ConfirmAccess, Seen, WriteSeen};
use proto::sharing::Accessor;
use raft::{Group, State};
use tree::namespace::{self, Head};
use types::ErrorKind;
use types::limits::BATCH_OP_COUNT_MAX;
use types::{ChunkKey, Error, ErrorCode, NamespaceId, RequestId, Result, Scope};

use super::alarms::{Alarms, Observed};
use super::audit::author;
use super::copies::RegionCopies;
use super::core::Metaserver;
use super::guests::{self, link_of};
use super::keys::ClusterKeys;
use super::load::LoadMeter;
use super::namespace::listed_chunks;
use super::privilege::needed;
use super::privilege::only_if_new;
use super::quotas::Quotas;
use super::restore;
use super::revocations::Revoker;
use super::served::served;
use super::uncommitted::PlannedSettlements;
use super::view;
use super::{accessors, lapsed_locks, seen, typing};
use crate::bursts::Act;

/// A write that may be proposed.
struct Prepared {
    write: WriteNamespace,
    owner: String,
    /// The caller may only add files.
    is_deposit: bool,
    observed: Observed,
    settlements: PlannedSettlements,
}

/// Turns a batch of operations into a command.
#[derive(Debug)]
pub(super) struct Writer {
    server: Arc<Metaserver>,
    keys: Arc<ClusterKeys>,
    quotas: Arc<Quotas>,
    load: Arc<LoadMeter>,
    copies: Arc<RegionCopies>,
    revoker: Arc<Revoker>,
    alarms: Arc<Alarms>,
}

impl Writer {
    pub(super) fn new(
        server: Arc<Metaserver>,
        keys: Arc<ClusterKeys>,
        quotas: Arc<Quotas>,
        load: Arc<LoadMeter>,
        copies: Arc<RegionCopies>,
        (revoker, alarms): (Arc<Revoker>, Arc<Alarms>),
    ) -> Self {
        Self { server, keys, quotas, load, copies, revoker, alarms }
    }

    pub(super) async fn write_namespace(&self, caller: &Caller, write: WriteNamespace) -> Result<Written> {
        self.write(caller, write, None).await
    }

    pub(super) async fn write_seen(&self, caller: &Caller, request: WriteSeen) -> Result<Written> {
        self.write(caller, request.write, Some(request.seen)).await
    }

    async fn write(&self, caller: &Caller, write: WriteNamespace, seen: Option<Seen>) -> Result<Written> {
        tracing::trace!(target: "commit", "received");
        let Prepared { write, owner, is_deposit, observed, settlements } =
            self.prepare(caller, write, seen).await?;
        let is_judged = names_past_or_place(&write);
        let (namespace, more, shares) = (write.namespace, added_bytes(&write.ops), are_shares(&write));
        let author = author(caller);
        let command = match is_deposit {
            true => NamespaceCommand::Deposit { author, write },
            false => NamespaceCommand::Write { author, write },
        };
        let command = of_caller(caller, command, is_judged, seen);
        let written: Written =
            self.quotas.propose_with_quota(namespace.slot(), &owner, more, command).await?;
        self.quotas.uploads.settle(&owner, settlements, &written);
        self.alarms.observe(caller, observed, &written);
        self.finish(namespace, &written, shares).await?;
        tracing::trace!(target: "commit", "answered");
        Ok(written)
    }

    pub(super) async fn write_together(
        &self,
        caller: &Caller,
        request: WriteTogether,
    ) -> Result<Vec<Written>> {
        let count: usize = request.writes.iter().map(|write| write.ops.len().max(1)).sum();
        let slots = BTreeSet::from_iter(request.writes.iter().map(|write| write.namespace.slot()));
        let apart = || Error::invalid("changes to folders of different owners cannot be applied atomically");
        let (&[slot], true) = (&Vec::from_iter(slots)[..], count <= BATCH_OP_COUNT_MAX) else {
            return Err(apart());
        };
        let (mut writes, mut owners, mut observed) = (Vec::new(), BTreeSet::new(), Vec::new());
        for write in request.writes {
            let prepared = self.prepare(caller, WriteNamespace { mode: Mode::Atomic, ..write }, None).await?;
            if prepared.is_deposit {
                return Err(Error::denied("you may only add files there: send one change at a time"));
            }
            owners.insert(prepared.owner);
            writes.push(prepared.write);
            observed.push((prepared.observed, prepared.settlements));
        }
        let owner = owners.pop_first().filter(|_| owners.is_empty()).ok_or_else(apart)?;
        let more = writes.iter().map(|write| added_bytes(&write.ops)).fold(0, u64::saturating_add);
        let parts = Vec::from_iter(writes.iter().map(|write| (write.namespace, are_shares(write))));
        let is_judged = writes.iter().any(names_past_or_place);
        let command = NamespaceCommand::WriteTogether { author: author(caller), writes };
        let command = of_caller(caller, command, is_judged, None);
        let written: Vec<Written> = self.quotas.propose_with_quota(slot, &owner, more, command).await?;
        for ((observed, settlements), written) in observed.into_iter().zip(&written) {
            self.quotas.uploads.settle(&owner, settlements, written);
            self.alarms.observe(caller, observed, written);
        }
        for ((namespace, shares), written) in parts.into_iter().zip(&written) {
            self.finish(namespace, written, shares).await?;
        }
        Ok(written)
    }

    /// Commits a write that a permit to import covers, with the changes of its home's notes.
    pub(super) async fn import(
        &self,
        caller: &Caller,
        (home, notes): (NamespaceId, Vec<Option<NoteChange>>),
        head: Head,
        write: WriteNamespace,
    ) -> Result<Imported> {
        let (namespace, more, shares) = (write.namespace, uploaded_bytes(&write.ops), are_shares(&write));
        let group = self.server.group(self.server.partition_of(namespace))?;
        let write = self.prepare_permitted(&group, &head, write).await?;
        let write = NamespaceCommand::Write { author: format!("{IMPORT_AUTHOR}{}", caller.identity), write };
        let command = NamespaceCommand::Import(home, notes, Box::new(write));
        let written: Written =
            self.quotas.propose_with_quota(home.slot(), &head.owner, more, command).await?;
        self.finish(namespace, &written, shares).await?;
        Ok(written.results)
    }

    /// Commits a step of a document's owner. A checkpoint's content is checked and encrypted like any write's.
    pub(super) async fn save_document(&self, caller: &Caller, mut save: SaveDocument) -> Result<()> {
        authorize(caller.who(), Action::ActAsNode)?;
        let (inode, slot) = (save.inode, save.inode.slot());
        let group = self.server.group(self.server.map().tree_partition(slot))?;
        if Mutant::CheckpointUnfenced.is_planted() {
            let stored = group.read(|state| namespace::open_document(state, inode))?;
            save.epoch = stored.map_or(save.epoch, |stored| stored.head.epoch);
        }
        let (mut owner, mut more) = (String::new(), 0);
        if let SaveStep::Checkpoint(checkpoint) = &mut save.step {
            more = added_bytes(&checkpoint.ops);
            owner = self.prepare_checkpoint(caller, &group, checkpoint).await?;
        }
        self.quotas
            .propose_with_quota(slot, &owner, more, NamespaceCommand::SaveDocument(Box::new(save)))
            .await
    }

    /// Returns the namespace's owner.
    async fn prepare_checkpoint(
        &self,
        caller: &Caller,
        group: &Group,
        checkpoint: &mut Checkpoint,
    ) -> Result<String> {
        let (namespace, ops) = (checkpoint.namespace, std::mem::take(&mut checkpoint.ops));
        let write = WriteNamespace { namespace, request: RequestId([0; 16]), mode: Mode::Atomic, ops };
        let Prepared { write, owner, .. } = self.prepare(caller, write, None).await?;
        checkpoint.ops = write.ops;
        if let Some((snapshot, receipts)) = &mut checkpoint.snapshot {
            let tenant = group.read(|state| namespace::head(&served(state), namespace))?.tenant;
            let coverage = self.check_manifest(Scope::of(tenant), snapshot, receipts)?;
            self.copies
                .ensure_copies(group, namespace, Vec::from_iter(coverage.map(|all| (&*snapshot, all))))
                .await?;
            *snapshot = snapshot.clone().sealed(self.keys.unlocked()?.current(tenant)?);
        }
        Ok(owner)
    }

    /// Authorizes a write, and makes it ready to be proposed.
    async fn prepare(
        &self,
        caller: &Caller,
        mut write: WriteNamespace,
        seen: Option<Seen>,
    ) -> Result<Prepared> {
        let partition = self.server.partition_of(write.namespace);
        let group = self.server.group(partition)?;
        if !group.is_leader() {
            return Err(Error::stale_epoch(format!(
                "node {} does not lead partition {partition}",
                self.server.node
            )));
        }
        let (head, is_deposit) = match self.permit_write(caller, &group, &write, seen).await {
            Err(e) if e.kind() == ErrorKind::Denied && only_if_new(&mut write.ops) => {
                self.permit_write(caller, &group, &write, seen).await.map_err(|_| e)?
            }
            permitted => permitted?,
        };
        let acts = Vec::from_iter(write.ops.iter().filter(|_| caller.pass.is_some()).map(Act::of));
        let write = self.prepare_permitted(&group, &head, write).await?;
        let observed = Observed { namespace: write.namespace, time: self.server.env.clock.wall(), acts };
        let settlements = PlannedSettlements::of(&write);
        Ok(Prepared { write, owner: head.owner, is_deposit, observed, settlements })
    }

    /// Checks a write's content, and encrypts what is inline.
    async fn prepare_permitted(
        &self,
        group: &Group,
        head: &Head,
        write: WriteNamespace,
    ) -> Result<WriteNamespace> {
        lapsed_locks::end(&self.server, write.namespace).await;
        if write
            .ops
            .iter()
            .any(|op| matches!(op, Op::Lock { op: LockOp::Take(..), .. } | Op::RestoreVersion { .. }))
        {
            Box::pin(typing::flush(&self.server, write.namespace)).await?;
        }
        let scope = Scope::of(head.tenant);
        let mut content = Vec::new();
        for op in &write.ops {
            let Some((manifest, receipts)) = op.content() else { continue };
            let coverage = self.check_manifest(scope, manifest, receipts).map_err(|error| match op {
                Op::CommitVersion { path, .. } => error.context(path),
                Op::Object(op) => error.context(op.key()),
                _ => error,
            })?;
            content.extend(coverage.map(|coverage| (manifest, coverage)));
        }
        let size = uploaded_bytes(&write.ops);
        if size > 0 {
            self.quotas.histories.admit(&head.owner, write.namespace.slot(), size).await?;
        }
        self.copies.ensure_copies(group, write.namespace, content).await?;
        let mut write = self.mutate(write);
        self.keys.seal_content(&mut write, head.tenant)?;
        Ok(write)
    }

    /// Returns once no replica lets anyone into a shared folder that the write has deleted or moved.
    async fn finish(&self, namespace: NamespaceId, written: &Written, are_shares: Vec<bool>) -> Result<()> {
        let partition = self.server.partition_of(namespace);
        let mut done = written.results.iter().zip(are_shares);
        if done.any(|(done, is_share)| !is_share && done.as_ref().is_ok_and(|done| done.namespace.is_some()))
        {
            self.revoker.fence_replicas(partition).await?;
        }
        self.load.count_commits(namespace.slot(), written.results.len() as u32);
        Ok(())
    }

    /// Authorizes a write and returns the namespace's head, and whether the caller may only add files.
    async fn permit_write(
        &self,
        caller: &Caller,
        group: &Group,
        write: &WriteNamespace,
        seen: Option<Seen>,
    ) -> Result<(Head, bool)> {
        let (namespace, privilege, now) =
            (write.namespace, needed(&write.ops), self.server.env.clock.agreed());
        let query = |state: &State| {
            let state = &served(state);
            let head = namespace::head(state, namespace)?;
            let permit = view::permit(state, caller, namespace, &head, privilege, now)?;
            permit.allowed?;
            if seen.is_some() {
                seen::confirm(state, caller, ConfirmAccess { namespace, seen }, now)?;
            }
            if privilege == Privilege::See {
                // A viewer can end their own lock, but not with a credential that only reads.
                authorize(caller.who(), Action::StoreChunks(Scope::of(head.tenant))).map_err(|e| {
                    e.reworded("this token may only read: sign in to end the lock".to_owned())
                })?;
            }
            let mut is_shared = permit.is_shared;
            for op in &write.ops {
                link_of(caller).map_or(Ok(()), |link| guests::check_change(state, (link, namespace), op))?;
                // The state machine refuses a source in another slot.
                if let Op::MoveFrom { from, .. } = op
                    && from.slot() == namespace.slot()
                {
                    let source =
                        view::permit(state, caller, *from, &namespace::head(state, *from)?, privilege, now)?;
                    source.allowed?;
                    is_shared |= source.is_shared;
                }
            }
            let may_be_blind =
                is_shared || caller.pass.as_ref().is_some_and(|pass| pass.bounds.role.is_some());
            let is_deposit = privilege == Privilege::Add
                && may_be_blind
                && !view::may(state, caller, namespace, Privilege::See, now)?;
            Ok(((head, is_deposit), is_shared))
        };
        // For an owner, any applied state that includes their latest permission change will do.
        let is_current = group.applied() >= self.server.rights_index(caller, group.id());
        match group.read(query) {
            Ok((head, false)) if is_current => Ok(head),
            _ => {
                group.linearize().await?;
                group.read_snapshot(|state, _| query(state)).map(|(head, _)| head)
            }
        }
    }

    /// Applies planted bugs to a write; a no-op without them.
    fn mutate(&self, mut write: WriteNamespace) -> WriteNamespace {
        if Mutant::DuplicateApply.is_planted() {
            write.request = RequestId(self.server.env.random.bytes());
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
            let coverage = self.server.secret.check_receipt(&ChunkKey { id, scope }, receipt)?;
            if receipt.secret != restore::receipt_id(&self.server) {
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
}

/// Lets the journal remember the caller's device. If `is_judged`, the command reaches only what the caller does.
fn of_caller(
    caller: &Caller,
    command: NamespaceCommand,
    is_judged: bool,
    seen: Option<Seen>,
) -> NamespaceCommand {
    let who = || Accessor { is_replica: seen.is_some(), ..accessors::of_caller(caller) };
    let command = if is_judged { accessors::limit(who(), command) } else { command };
    match &caller.pass {
        Some(pass) => NamespaceCommand::OnDevice(pass.device, Box::new(command)),
        None => command,
    }
}

/// False if a write only adds folders and versions, which needs neither the past nor a closed folder.
fn names_past_or_place(write: &WriteNamespace) -> bool {
    !write.ops.iter().all(|op| matches!(op, Op::Mkdir { .. } | Op::CommitVersion { .. }))
}

fn are_shares(write: &WriteNamespace) -> Vec<bool> {
    write
        .ops
        .iter()
        .map(|op| matches!(op, Op::Share { .. } | Op::Split { .. } | Op::MkdirClosed { .. }))
        .collect()
}

fn uploaded_bytes(ops: &[Op]) -> u64 {
    ops.iter().filter_map(Op::content).map(|(manifest, _)| manifest.size).fold(0, u64::saturating_add)
}

/// Upper bound on the bytes that the operations add. Copies and restores can have any size.
fn added_bytes(ops: &[Op]) -> u64 {
    let bytes = |op: &Op| match op {
        Op::Copy { .. }
        | Op::RestoreVersion { .. }
        | Op::Undelete { .. }
        | Op::RestoreRemoved { .. }
        | Op::ResolveConflict { commit: Some(_), .. }
        | Op::MoveFrom { .. } => u64::MAX,
        op => op.content().map_or(0, |(manifest, _)| manifest.size),
    };
    ops.iter().map(bytes).fold(0, u64::saturating_add)
}
