//! A meta node's part in pruning: it holds the names of some archived chunks, and notes which of them are needed.

use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard};

use client::Cluster;
use env::task::boxed;
use proto::upkeep::{PruneArchive, PruneStep, PruneStepDone, TagRange};
use types::{Error, Result, Scope};

use super::deleter::Deleter;
use super::inventory::Inventory;
use super::objects::Archive;
use super::scan::{Followed, Scan};
use crate::limits::{OBJECTS_IN_FLIGHT, PRUNE_BATCH_COUNT_MAX, PRUNE_STEP_TIME};

/// What a node keeps between the steps of pruning.
#[derive(Debug)]
pub struct PruneWorker {
    list: Mutex<Option<MarkedList>>,
    followed: Followed,
    deleter: Deleter,
}

#[derive(Debug)]
struct MarkedList {
    /// This node draws it, so that no repeated message can pass an unmarked list off as this one.
    token: u64,
    inventory: Inventory,
    /// By position in the inventory.
    is_marked: Vec<bool>,
}

impl PruneWorker {
    /// It notes its unfinished deletions in `dir`, which is its alone and outlasts the process.
    pub fn start(cluster: Arc<Cluster>, dir: PathBuf) -> Self {
        Self { list: Mutex::default(), followed: Followed::default(), deleter: Deleter::start(cluster, dir) }
    }

    /// Takes a step for the root leader. `Conflict` if the list that it names is gone.
    #[boxed]
    pub async fn take(
        &self,
        cluster: &Cluster,
        archive: &Archive,
        request: PruneArchive,
    ) -> Result<PruneStepDone> {
        let PruneArchive(place, step) = request;
        match step {
            PruneStep::List(token, range) => self.list(cluster, archive, token, range).await,
            PruneStep::Scan(holders, source) => {
                Scan::new(&self.followed, cluster, (archive, &place), holders).read(source).await
            }
            PruneStep::Mark(token, marks) => self.with(token, |list| list.mark(&marks)),
            PruneStep::Collect(token, from) => self.with(token, |list| list.collect(from as usize)),
            PruneStep::Release(token) => {
                self.held().take_if(|list| list.token == token);
                *self.followed.lock().expect("lock poisoned") = Default::default();
                Ok(PruneStepDone::default())
            }
            PruneStep::Delete(names, until) => {
                self.deleter.delete(archive, names, until).await?;
                Ok(PruneStepDone::default())
            }
        }
    }

    async fn list(
        &self,
        cluster: &Cluster,
        archive: &Archive,
        token: Option<u64>,
        range: TagRange,
    ) -> Result<PruneStepDone> {
        let (began, TagRange { digit_count, prefixes }) = (env::time::now(), range);
        let (mut names, mut next, mut count) = (Vec::new(), prefixes.start, 2 * OBJECTS_IN_FLIGHT as u32);
        while next < prefixes.end && began.elapsed() < PRUNE_STEP_TIME {
            let part = next..prefixes.end.min(next.saturating_add(count));
            (next, count) = (part.end, count.saturating_mul(2));
            names.extend(Inventory::list(archive, TagRange { digit_count, prefixes: part }).await?.names);
        }
        let token = token.unwrap_or_else(|| {
            let range = TagRange { digit_count, prefixes: prefixes.start..prefixes.start };
            let (token, inventory) = (cluster.env.random.u64(), Inventory { range, names: Vec::new() });
            self.held().insert(MarkedList { token, inventory, is_marked: Vec::new() }).token
        });
        let end = self.with(token, |MarkedList { inventory, is_marked, .. }| {
            if inventory.range.prefixes.end == prefixes.start {
                inventory.range.prefixes.end = next;
                inventory.names.extend(names);
                is_marked.resize(inventory.names.len(), false);
            }
            inventory.range.prefixes.end
        })?;
        let rest = TagRange { digit_count, prefixes: end..prefixes.end };
        let next = (end < prefixes.end).then_some(PruneStep::List(Some(token), rest));
        Ok(PruneStepDone { token, next, ..PruneStepDone::default() })
    }

    fn with<T>(&self, token: u64, work: impl FnOnce(&mut MarkedList) -> T) -> Result<T> {
        let lost = || Error::conflict("this node has lost its list of archived chunks");
        self.held().as_mut().filter(|list| list.token == token).map(work).ok_or_else(lost)
    }

    fn held(&self) -> MutexGuard<'_, Option<MarkedList>> {
        self.list.lock().expect("lock poisoned")
    }
}

impl MarkedList {
    fn mark(&mut self, marks: &[(u128, Option<Scope>)]) -> PruneStepDone {
        for (tag, scope) in marks {
            for at in self.inventory.positions_of(*tag) {
                self.is_marked[at] |= scope.is_none_or(|scope| scope == self.inventory.names[at].scope);
            }
        }
        PruneStepDone::default()
    }

    fn collect(&self, from: usize) -> PruneStepDone {
        let mut unmarked = (from..self.is_marked.len()).filter(|at| !self.is_marked[*at]);
        let names = unmarked.by_ref().take(PRUNE_BATCH_COUNT_MAX).map(|at| self.inventory.names[at]);
        let garbage = names.map(|name| (name.tag, name.scope)).collect();
        let next = unmarked.next().map(|at| PruneStep::Collect(self.token, at as u64));
        PruneStepDone { garbage, next, ..PruneStepDone::default() }
    }
}
