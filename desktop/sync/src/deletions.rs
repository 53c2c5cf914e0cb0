//! Delays deletions on their way to the cluster, so that they can be counted first. Pure.

use std::collections::BTreeSet;

use env::time::Instant;
use rules::limits::{DELETION_DELAY, DELETION_DELAY_MAX};

use crate::item::ItemId;
use crate::status::Guard;

/// The state of deletions on their way to the cluster.
#[derive(Debug)]
pub struct Deletions {
    /// The items that may be deleted or emptied.
    pub approved: BTreeSet<ItemId>,
    /// What the user has been asked.
    pub guard: Option<Guard>,
    /// Number of held items that were not counted when the guard was raised, such as directories.
    pub uncounted: usize,
    /// When the user last confirmed a mass deletion.
    pub confirmed: Option<Instant>,
    /// When the first and the latest of the held items vanished.
    times: (Option<Instant>, Instant),
}

impl Deletions {
    /// Treats startup as a deletion, since the first scan may find some.
    pub fn new(now: Instant) -> Self {
        Self { approved: BTreeSet::new(), guard: None, uncounted: 0, confirmed: None, times: (None, now) }
    }

    /// Notes that something has vanished.
    pub fn observe(&mut self, now: Instant) {
        self.times = (self.times.0.or(Some(now)), now);
    }

    /// When whatever is deleting counts as finished.
    pub fn end(&self) -> Instant {
        self.times.1 + DELETION_DELAY
    }

    /// When the held deletions have waited long enough.
    pub fn due(&self) -> Instant {
        let (first, latest) = self.times;
        self.end().min(first.unwrap_or(latest) + DELETION_DELAY_MAX)
    }

    /// Notes that no deletion is held any more.
    pub fn reset(&mut self) {
        (self.guard, self.times.0) = (None, None);
    }
}
