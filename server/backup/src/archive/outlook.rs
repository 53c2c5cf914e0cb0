//! What the restore of a partition needs to know about all others. Pure.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use tree::cut::{Erased, Hindsight};
use types::TenantId;

/// What some partitions tell, or all.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Outlook {
    /// For each end that is later than the restored state, by its position.
    pub hindsights: BTreeMap<usize, Hindsight>,
    pub unerased: BTreeMap<Erased, TenantId>,
}

impl Outlook {
    pub fn merge(&mut self, other: Self) {
        other
            .hindsights
            .into_iter()
            .for_each(|(at, more)| self.hindsights.entry(at).or_default().merge(more));
        self.unerased.extend(other.unerased);
    }
}
