//! The unfinished steps in Git repositories, and whose turn it is. Pure.

use std::collections::{BTreeMap, BTreeSet};

use rules::git::Stage;

use crate::item::{Fingerprint, ItemId, Side};

/// A Git directory, the side that a step changes, and its stage.
type Place = (String, Side, Stage);

/// The steps that have been planned and are not over.
#[derive(Debug, Default)]
pub struct GitSteps {
    places: BTreeMap<ItemId, Place>,
    counts: BTreeMap<Place, usize>,
    /// Those that have waited until everything was planned, so that all earlier ones are known.
    released: BTreeSet<ItemId>,
    /// The removals of `HEAD`, each of which stands for that of its repository.
    head_removals: BTreeSet<ItemId>,
    /// The directories whose removal has passed the deletion guard, objects included.
    counted: BTreeSet<String>,
    /// Those that have lost `HEAD` to a deletion that is still going on. Their steps wait for its end.
    pub half_deleted: BTreeSet<String>,
    /// The directories whose refs were sent after their index.
    pub unindexed: BTreeSet<String>,
    /// Those whose index is being sent.
    pub indexing: BTreeSet<String>,
    /// The settings whose author is being looked up.
    pub tracing: BTreeSet<ItemId>,
    /// The last `packed-refs` whose branches were given files.
    pub loosened: Option<Fingerprint>,
}

impl GitSteps {
    /// Records an item's next step.
    pub fn note(&mut self, id: ItemId, dir: &str, side: Side, stage: Stage) {
        let place = (dir.to_owned(), side, stage);
        if stage < Stage::Removals {
            self.counted.remove(dir);
        }
        if self.places.get(&id) != Some(&place) {
            self.forget(id);
            *self.counts.entry(place.clone()).or_default() += 1;
            self.places.insert(id, place);
        }
    }

    /// Records that an item has no step.
    pub fn forget(&mut self, id: ItemId) {
        self.released.remove(&id);
        self.head_removals.remove(&id);
        if let Some(place) = self.places.remove(&id) {
            let left = self.counts.remove(&place).unwrap_or(1) - 1;
            self.counts.extend((left > 0).then_some((place, left)));
        }
    }

    /// Has every step wait for its turn again if a repository is about to be removed. Returns whether one is.
    pub fn reconsider_removals(&mut self) -> bool {
        let due = self.head_removals.intersection(&self.released).map(|id| self.places[id].0.clone());
        let due = Vec::from_iter(due);
        let is_due = !due.is_empty();
        self.counted.extend(due);
        self.released.retain(|_| !is_due);
        is_due
    }

    /// Whether an item has a step.
    pub fn has(&self, id: ItemId) -> bool {
        self.places.contains_key(&id)
    }

    /// Whether an item's step is of this kind.
    pub fn is_at(&self, id: ItemId, side: Side, stage: Stage) -> bool {
        self.places.get(&id).is_some_and(|place| (place.1, place.2) == (side, stage))
    }

    /// Lets a step go if its turn has come.
    pub fn release(&mut self, id: ItemId) -> bool {
        let is_due = !self.has_earlier(id);
        self.released.extend(is_due.then_some(id));
        is_due
    }

    /// Whether a step was released, and no earlier one has come since.
    pub fn may_go(&self, id: ItemId) -> bool {
        self.released.contains(&id) && !self.has_earlier(id)
    }

    /// Records that an item's step removes a `HEAD`.
    pub fn note_head_removal(&mut self, id: ItemId) {
        self.head_removals.insert(id);
    }

    /// Those steps, each with its Git directory and side.
    pub fn head_removals(&self) -> Vec<(ItemId, String, Side)> {
        self.head_removals.iter().map(|id| (*id, self.places[id].0.clone(), self.places[id].1)).collect()
    }

    /// The objects of a repository that are to be removed in the cluster.
    pub fn object_removals(&self, dir: &str) -> Vec<ItemId> {
        let place = (dir.to_owned(), Side::Remote, Stage::ObjectRemovals);
        self.places.iter().filter(|(_, other)| **other == place).map(|(id, _)| *id).collect()
    }

    /// Whether a step removes an object that the guard has counted with its repository's `HEAD`.
    pub fn is_counted(&self, id: ItemId) -> bool {
        self.places
            .get(&id)
            .is_some_and(|place| place.2 == Stage::ObjectRemovals && self.counted.contains(&place.0))
    }

    /// The number of [`Self::object_removals`].
    pub fn object_removal_count(&self, dir: &str) -> usize {
        self.counts.get(&(dir.to_owned(), Side::Remote, Stage::ObjectRemovals)).copied().unwrap_or(0)
    }

    /// Takes the unindexed directories whose refs have all been sent.
    pub fn take_unindexed(&mut self) -> Vec<String> {
        let is_due = |dir: &&String| {
            !self.indexing.contains(*dir) && !self.has_before(dir, Side::Remote, Stage::Removals)
        };
        let due = Vec::from_iter(self.unindexed.iter().filter(is_due).cloned());
        self.unindexed.retain(|dir| !due.contains(dir));
        due
    }

    /// A removal also waits for the other direction, which may bring what needs it.
    fn has_earlier(&self, id: ItemId) -> bool {
        self.places.get(&id).is_some_and(|(dir, side, stage)| {
            self.half_deleted.contains(dir)
                || self.has_before(dir, *side, *stage)
                || *stage >= Stage::Removals && self.has_before(dir, side.other(), *stage)
        })
    }

    fn has_before(&self, dir: &str, side: Side, stage: Stage) -> bool {
        self.counts
            .range((dir.to_owned(), side, Stage::Objects)..(dir.to_owned(), side, stage))
            .next()
            .is_some()
    }
}
