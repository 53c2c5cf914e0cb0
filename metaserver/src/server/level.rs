//! The cluster's feature level, which rises once all meta nodes support it and never falls.

use std::sync::{Mutex, MutexGuard};

use proto::command::LEVEL_PEOPLE;
use types::FeatureLevel;

/// The feature level of the root partition, as last reported to this node.
#[derive(Debug)]
pub(super) struct ClusterLevel {
    reported: Mutex<FeatureLevel>,
}

impl ClusterLevel {
    pub(super) fn new() -> Self {
        Self { reported: Mutex::new(FeatureLevel::FIRST) }
    }

    /// Records the root's level on a node without a root replica. Levels only increase.
    pub(super) fn observe_level(&self, level: FeatureLevel) {
        let mut current = self.lock_level();
        *current = level.max(*current);
    }

    /// Whether the cluster's level supports user sign-in.
    pub(super) fn has_people(&self) -> bool {
        self.has_reached(LEVEL_PEOPLE)
    }

    /// Whether the whole cluster supports a level.
    pub(super) fn has_reached(&self, level: FeatureLevel) -> bool {
        self.current() >= level
    }

    pub(super) fn current(&self) -> FeatureLevel {
        *self.lock_level()
    }

    fn lock_level(&self) -> MutexGuard<'_, FeatureLevel> {
        self.reported.lock().expect("lock poisoned")
    }
}
