//! State for routing shard writes around unavailable disks.

use std::collections::BTreeMap;
use std::sync::Arc;

use env::time::Instant;
use placement::SpareSelector;
use types::{DiskId, Epoch};

use crate::hedge_timer::HedgeTimer;

/// Cached spare selection for one map, and recently failed disks.
#[derive(Debug, Default)]
pub(crate) struct Detours {
    pub(crate) spare_selector: Option<(Epoch, Arc<SpareSelector>)>,
    /// Recently failed disks and how long to avoid them. Their node may be down before the map shows it.
    pub(crate) suspects: BTreeMap<DiskId, Instant>,
    pub(crate) hedge_timer: HedgeTimer,
}
