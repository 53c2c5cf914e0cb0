//! State for routing writes around unavailable disks and regions.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use env::time::Instant;
use placement::SpareSelector;
use types::{DiskId, Epoch, RegionId};

use crate::hedge_timer::HedgeTimer;

/// Cached spare selection for one map, and recently failed disks.
#[derive(Debug, Default)]
pub(crate) struct Detours {
    pub(crate) spare_selector: Option<(Epoch, Arc<SpareSelector>)>,
    /// Recently failed disks and how long to avoid them. Their node may be down before the map shows it.
    pub(crate) suspects: BTreeMap<DiskId, Instant>,
    pub(crate) hedge_timer: HedgeTimer,
}

/// Regions whose last call failed, and until when to try them last. The map does not show a cut between two regions.
#[derive(Debug, Default)]
pub(crate) struct SuspectRegions(Mutex<BTreeMap<RegionId, Instant>>);

impl SuspectRegions {
    pub(crate) fn current(&self) -> MutexGuard<'_, BTreeMap<RegionId, Instant>> {
        let mut suspects = self.0.lock().expect("lock poisoned");
        suspects.retain(|_, until| *until > env::time::now());
        suspects
    }
}
