//! Gathers changes into commit requests, and tracks them until they appear in the journal.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound::{Excluded, Unbounded};

use client::premises::{Premises, write_if};
use env::mutant::Mutant;
use proto::namespace::{Done, Mode, Op};
use proto::seen::Seen;
use types::limits::KIB;
use types::{InodeId, NamespaceId, Path, Result, Seq};

use crate::item::{Data, ItemId};
use crate::limits::{COMMIT_COUNT_MAX, COMMIT_OP_COUNT_MAX, COMMIT_SIZE_MAX};
use crate::remote::Remote;

/// By namespace, the entries that have moved to another owner, each with its copy.
pub type ItemForwards = BTreeMap<NamespaceId, Vec<(InodeId, InodeId)>>;

/// The purpose of a commit request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BatchPurpose {
    /// One independent operation per item.
    Changes,
    /// One item's move from another namespace.
    Crossing,
    /// The removal of a Git repository's `HEAD` and refs, atomically.
    Repository,
    /// One file's local version and the merge, atomically.
    Merge,
    /// A conflict record for one file's local content, which lost the conflict.
    Conflict(Data),
}

/// A request that is ready to be sent.
#[derive(Debug)]
pub struct Request {
    /// The namespace that it changes.
    pub namespace: NamespaceId,
    mode: Mode,
    parents: Premises,
    ops: Vec<Op>,
    forwards: ItemForwards,
}

/// One commit request.
#[derive(Debug)]
pub struct Batch {
    /// The namespace that it changes.
    pub namespace: NamespaceId,
    /// What it is for.
    pub purpose: BatchPurpose,
    /// The items that it changes, in order.
    pub items: Vec<ItemId>,
    /// The journal position that includes it, once the cluster has answered.
    pub seq: Option<Seq>,
    /// Empty once it has been sent.
    ops: Vec<Op>,
    /// The paths that its operations name.
    paths: BTreeSet<Path>,
    /// The directories that it puts entries into.
    parents: Premises,
    size: usize,
    /// Recorded before it deletes those entries.
    forwards: ItemForwards,
}

/// The requests that are being built, are in flight, or wait for the journal.
#[derive(Debug, Default)]
pub struct Commits {
    batches: BTreeMap<u64, Batch>,
    count: u64,
    busy: BTreeSet<ItemId>,
}

impl Commits {
    /// Whether an item is part of a request. It must not be planned until that is over.
    pub fn is_busy(&self, id: ItemId) -> bool {
        self.busy.contains(&id)
    }

    /// The number of busy items.
    pub fn len(&self) -> usize {
        self.busy.len()
    }

    /// Whether [`Commits::add`] may be called for this namespace.
    pub fn has_capacity(&self, namespace: NamespaceId) -> bool {
        self.batches.len() < COMMIT_COUNT_MAX || self.batches.values().any(|batch| batch.takes(namespace))
    }

    /// Whether an unanswered request names a path below `dir`. Requests can overtake each other, so it would land in
    /// any other directory that got this name now.
    pub fn is_using(&self, namespace: NamespaceId, dir: &Path) -> bool {
        let is_below = |batch: &Batch| {
            batch.paths.range((Excluded(dir), Unbounded)).next().is_some_and(|path| path.is_within(dir))
        };
        self.batches
            .values()
            .any(|batch| batch.namespace == namespace && batch.seq.is_none() && is_below(batch))
    }

    /// Adds an item's operations. `parent` is the directory that gets a new entry, if one does.
    pub fn add(
        &mut self,
        namespace: NamespaceId,
        id: ItemId,
        purpose: BatchPurpose,
        ops: Vec<Op>,
        parent: Option<(Path, InodeId)>,
    ) {
        let open =
            self.batches.iter().find(|(_, batch)| purpose == BatchPurpose::Changes && batch.takes(namespace));
        let number = open.map_or(self.count + 1, |(number, _)| *number);
        self.count = self.count.max(number);
        let (items, paths, parents, forwards) = Default::default();
        let new = Batch {
            namespace,
            purpose,
            items,
            seq: None,
            ops: Vec::new(),
            paths,
            parents,
            size: 0,
            forwards,
        };
        let batch = self.batches.entry(number).or_insert(new);
        batch.size += ops.iter().map(size_of_op).sum::<usize>();
        batch.paths.extend(ops.iter().flat_map(paths_of).cloned());
        batch.parents.extend(parent);
        batch.ops.extend(ops);
        batch.items.push(id);
        self.busy.insert(id);
    }

    /// Names the other items that are changed by the operations that were just added.
    pub fn add_companions(&mut self, id: ItemId, others: &[ItemId]) {
        if let Some(batch) = self.batches.values_mut().find(|batch| batch.items == [id]) {
            batch.items.extend(others);
            self.busy.extend(others);
        }
    }

    /// Names the copies of what goes with the deletion that was just added.
    pub fn add_forwards(&mut self, id: ItemId, forwards: ItemForwards) {
        if let Some(batch) = self.batches.values_mut().find(|batch| batch.items.last() == Some(&id)) {
            forwards
                .into_iter()
                .for_each(|(namespace, pairs)| batch.forwards.entry(namespace).or_default().extend(pairs));
        }
    }

    /// Removes and returns the operations that have not been sent, with their request's number.
    pub fn take_unsent(&mut self) -> Vec<(u64, Request)> {
        let unsent = self.batches.iter_mut().filter(|(_, batch)| !batch.ops.is_empty());
        let request = |batch: &mut Batch| Request {
            namespace: batch.namespace,
            mode: if batch.purpose == BatchPurpose::Changes { Mode::PerItem } else { Mode::Atomic },
            parents: std::mem::take(&mut batch.parents),
            ops: std::mem::take(&mut batch.ops),
            forwards: std::mem::take(&mut batch.forwards),
        };
        unsent.map(|(number, batch)| (*number, request(batch))).collect()
    }

    /// The request with this number.
    pub fn batch(&mut self, number: u64) -> Option<&mut Batch> {
        self.batches.get_mut(&number)
    }

    /// The numbers of the answered requests that `has_reached` says are in the tree.
    pub fn landed(&self, has_reached: impl Fn(NamespaceId, Seq) -> bool) -> Vec<u64> {
        let has_landed = |batch: &Batch| batch.seq.is_some_and(|seq| has_reached(batch.namespace, seq));
        self.batches.iter().filter(|(_, batch)| has_landed(batch)).map(|(number, _)| *number).collect()
    }

    /// Ends a request and returns its items.
    pub fn finish(&mut self, number: u64) -> Vec<ItemId> {
        let items = self.batches.remove(&number).map(|batch| batch.items).unwrap_or_default();
        items.iter().for_each(|id| _ = self.busy.remove(id));
        items
    }
}

impl Batch {
    fn takes(&self, namespace: NamespaceId) -> bool {
        // The next operation may bring a parent, whose check is an operation too.
        let count = self.ops.len() + self.parents.len();
        let has_capacity = (1..COMMIT_OP_COUNT_MAX - 1).contains(&count) && self.size < COMMIT_SIZE_MAX;
        has_capacity && self.namespace == namespace && self.purpose == BatchPurpose::Changes
    }
}

impl Request {
    /// Sends the operations, if their directories are the expected ones and access has lasted since `seen`. Returns a
    /// result for each.
    pub async fn send(self, remote: &dyn Remote, seen: Seen) -> Result<Vec<Result<Done>>> {
        let Self { namespace, mode, parents, ops, forwards } = self;
        for (holder, pairs) in forwards {
            remote.forward(holder, pairs).await?;
        }
        let parents = if Mutant::WriteByName.is_planted() { Premises::new() } else { parents };
        write_if(parents, mode, ops, |mode, ops| remote.write_seen((namespace, seen), mode, ops)).await
    }
}

fn paths_of(op: &Op) -> Vec<&Path> {
    match op {
        Op::Rename { source, target, .. } => vec![source, target],
        Op::MoveFrom { target: path, .. }
        | Op::Mkdir { path, .. }
        | Op::CommitVersion { path, .. }
        | Op::SetAttributes { path, .. }
        | Op::RecordConflict { path, .. }
        | Op::Remove { path, .. } => vec![path],
        _ => Vec::new(),
    }
}

/// An estimate of the encoded size.
fn size_of_op(op: &Op) -> usize {
    match (op, op.content()) {
        (_, Some((manifest, []))) => KIB + manifest.size as usize,
        (_, Some((_, receipts))) => KIB + 2 * size_of_val(receipts),
        (Op::SetAttributes { attributes, .. }, None) => {
            KIB + attributes.xattrs.values().map(|value| value.len()).sum::<usize>()
        }
        _ => KIB,
    }
}
