//! Sends a change to the volume that it concerns.

use std::collections::BTreeMap;
use std::sync::Arc;

use proto::drive::{Leaving, WriteTogether};
use proto::namespace::{DirRef, Done, Expect, Mode, Op, WriteNamespace};
use types::limits::BATCH_OP_COUNT_MAX;
use types::{Error, Path, RequestId, Result};

use super::paths::{Drive, reword_all};
use crate::namespace::{Namespace, all_or_cause};

/// A change in the terms of its volume.
#[derive(Clone, Debug)]
pub struct Routed {
    /// The volume that applies it.
    pub volume: Arc<Namespace>,
    op: Op,
    /// The volume that its source is in, if that is another and the content has to be copied from there.
    copies_from: Option<Arc<Namespace>>,
    /// Each path in the volume with its path in the drive, for errors.
    paths: Vec<(Path, Path)>,
    /// The id of the trash row that it restores, if no target was named.
    pub(super) returning: Option<u64>,
}

impl Routed {
    pub(super) fn new(volume: Arc<Namespace>, op: Op, paths: Vec<(Path, Path)>) -> Self {
        Self { volume, op, copies_from: None, paths, returning: None }
    }

    /// Whether two changes can be one request.
    pub fn can_join(&self, other: &Self) -> bool {
        self.copies_from.is_none() && other.copies_from.is_none() && self.volume.id() == other.volume.id()
    }

    /// The paths in the drive at which it may put or take away a folder.
    fn rearranges(&self) -> impl Iterator<Item = &Path> {
        let is_move = matches!(
            self.op,
            Op::Rename { .. }
                | Op::MoveFrom { .. }
                | Op::Remove { .. }
                | Op::RestoreRemoved { .. }
                | Op::Undelete { .. }
        );
        self.paths.iter().filter(move |_| is_move).map(|(_, path)| path)
    }

    /// Whether an earlier change could make it belong to another volume.
    pub fn depends_on(&self, earlier: &Self) -> bool {
        let is_below = |top: &Path| self.paths.iter().any(|(_, path)| path.is_within(top));
        earlier.rearranges().any(is_below)
    }
}

impl Drive {
    /// Applies one change whose paths are the drive's.
    pub async fn apply(&self, op: Op) -> Result<Done> {
        self.send_one(self.route(op, self).await?).await
    }

    /// Applies changes in order until one is refused, and neighbours in one volume atomically. No change may alter
    /// which volume a later one belongs to.
    pub async fn apply_in_order(&self, ops: Vec<Op>) -> Result<Vec<Done>> {
        let (mut changes, mut done) = (Vec::new(), Vec::new());
        for op in ops {
            changes.push(self.route(op, self).await?);
        }
        for run in changes.chunk_by(Routed::can_join) {
            done.extend(all_or_cause(self.send(run.to_vec(), Mode::Atomic, None).await?)?);
        }
        Ok(done)
    }

    pub(super) async fn send_one(&self, change: Routed) -> Result<Done> {
        self.send(vec![change], Mode::Atomic, None).await?.remove(0)
    }

    /// Translates a change. The target of a move or a copy is a path of `to`.
    pub async fn route(&self, mut op: Op, to: &Drive) -> Result<Routed> {
        let is_move = matches!(op, Op::Rename { .. });
        let (source, target) = match &mut op {
            Op::Rename { source, target, .. } | Op::Copy { source, target, .. } => (source, target),
            // These must find a directory where a shared folder is, not its mount.
            Op::Mkdir { path, .. }
            | Op::Share { dir: DirRef::Path(path) }
            | Op::RestoreVersion { path, .. }
            | Op::Lock { path, .. }
            | Op::PinVersion { path, .. } => {
                let (volume, inner) = self.resolve(path).await?;
                let paths = vec![(inner.clone(), std::mem::replace(path, inner))];
                return Ok(Routed::new(volume, op, paths));
            }
            Op::CommitVersion { path, .. }
            | Op::SetAttributes { path, .. }
            | Op::PatchAttributes { path, .. }
            | Op::RecordConflict { path, .. }
            | Op::ResolveConflict { path, .. }
            | Op::Remove { path, .. }
            | Op::Undelete { path }
            | Op::MkdirClosed { path, .. }
            | Op::Arrive { path }
            | Op::Split { path, .. } => {
                let (volume, inner) = self.resolve_entry(path).await?;
                let paths = vec![(inner.clone(), std::mem::replace(path, inner))];
                return Ok(Routed::new(volume, op, paths));
            }
            Op::RestoreRemoved { .. }
            | Op::MoveFrom { .. }
            | Op::Object(_)
            | Op::Share { .. }
            | Op::PresentTokens(_) => {
                return Ok(Routed::new(self.top.clone(), op, Vec::new()));
            }
        };
        let (from, inner_source) = self.resolve_entry(source).await?;
        let (volume, inner_target) = match target.below(source) {
            // The source's volume refuses a move into itself, like any other change of a batch.
            Some(rest) if is_move && self.top.id() == to.top.id() => {
                (from.clone(), inner_source.concat(&rest)?)
            }
            _ => to.resolve_entry(target).await?,
        };
        let paths = vec![
            (inner_source.clone(), std::mem::replace(source, inner_source)),
            (inner_target.clone(), std::mem::replace(target, inner_target)),
        ];
        if from.id() == volume.id() {
            return Ok(Routed::new(volume, op, paths));
        }
        match op {
            Op::Rename { source, expect, target, replace } if volume.can_take_from(&from).await? => {
                let op =
                    Op::MoveFrom { from: from.id(), source: Leaving::Entry(source, expect), target, replace };
                Ok(Routed::new(volume, op, paths))
            }
            op => Ok(Routed { copies_from: Some(from), ..Routed::new(volume, op, paths) }),
        }
    }

    /// Applies changes that [`Routed::can_join`]. A retry with the same `request` gets the first response.
    pub async fn send(
        &self,
        changes: Vec<Routed>,
        mode: Mode,
        request: Option<RequestId>,
    ) -> Result<Vec<Result<Done>>> {
        let Some(first) = changes.first() else { return Ok(Vec::new()) };
        assert!(changes[1..].iter().all(|change| change.can_join(first)), "one request goes to one volume");
        let results = match (&first.copies_from, &first.op) {
            (Some(from), Op::Rename { source, target, replace, .. }) => {
                vec![first.volume.move_by_copy(&self.blocks, (from, source), (target, *replace)).await]
            }
            (Some(from), Op::Copy { source, version, target, expect }) => {
                vec![first.volume.copy_from(&self.blocks, (from, source, *version), (target, *expect)).await]
            }
            _ => {
                first
                    .volume
                    .apply_all_as(request, mode, changes.iter().map(|change| change.op.clone()).collect())
                    .await?
            }
        };
        Ok(self.answer(&changes, results).await)
    }

    /// Makes later reads reflect the changes, and words their errors in the drive's terms.
    async fn answer(&self, changes: &[Routed], results: Vec<Result<Done>>) -> Vec<Result<Done>> {
        let mut sources = BTreeMap::new();
        for change in changes {
            if let Op::MoveFrom { from, .. } = change.op {
                sources.insert(from, self.handle(from));
            }
        }
        for source in sources.values() {
            source.catch_up().await;
        }
        changes
            .iter()
            .zip(results)
            .map(|(change, done)| done.map_err(|e| reword_all(e, &change.paths)))
            .collect()
    }

    /// Applies changes to any of one owner's volumes, all or none.
    pub async fn send_together(
        &self,
        changes: Vec<Routed>,
        request: Option<RequestId>,
    ) -> Result<Vec<Result<Done>>> {
        let runs = Vec::from_iter(changes.chunk_by(Routed::can_join));
        if runs.len() <= 1 {
            return self.send(changes, Mode::Atomic, request).await;
        }
        if changes.iter().any(|change| change.copies_from.is_some()) {
            return Err(Error::invalid(
                "copies between shared folders, and moves to other owners, cannot be applied atomically",
            ));
        }
        let cluster = self.top.cluster();
        let first =
            u128::from_le_bytes(request.map_or_else(|| cluster.env.random.bytes(), |request| request.0));
        let write = |(number, run): (u128, &&[Routed])| WriteNamespace {
            namespace: run[0].volume.id(),
            request: RequestId((first ^ number).to_le_bytes()),
            mode: Mode::Atomic,
            ops: run.iter().map(|change| change.op.clone()).collect(),
        };
        let writes = (0..).zip(&runs).map(write).collect();
        let written = cluster.ask(runs[0][0].volume.id().slot(), &WriteTogether { writes }).await?;
        if written.iter().flat_map(|written| &written.results).all(Result::is_ok) {
            runs.iter().zip(&written).for_each(|(run, written)| run[0].volume.see(written.seq));
            return Ok(self
                .answer(&changes, written.into_iter().flat_map(|written| written.results).collect())
                .await);
        }
        let undone = || Err(Error::conflict("not done, because another change of the batch was refused"));
        let results =
            written.into_iter().flat_map(|written| written.results).map(|done| done.and_then(|_| undone()));
        Ok(self
            .answer(&changes, results.chain(std::iter::repeat_with(undone)).take(changes.len()).collect())
            .await)
    }

    /// Applies independent changes in order, in few requests.
    pub(super) async fn send_all(&self, mut changes: Vec<Routed>) -> Result<Vec<Result<Done>>> {
        let mut results = Vec::with_capacity(changes.len());
        changes.reverse();
        while let Some(first) = changes.pop() {
            let mut batch = vec![first];
            while batch.len() < BATCH_OP_COUNT_MAX
                && let Some(next) = changes.pop_if(|next| next.can_join(&batch[0]))
            {
                batch.push(next);
            }
            results.extend(self.send(batch, Mode::PerItem, None).await?);
        }
        Ok(results)
    }

    /// Moves an entry. A file keeps its versions and comments, and its pins and links where the caller may make those.
    pub async fn rename(&self, source: &Path, target: &Path, replace: Expect) -> Result<Done> {
        self.apply(Op::Rename {
            source: source.clone(),
            expect: Expect::Any,
            target: target.clone(),
            replace,
        })
        .await
    }
}
