//! How far apart a group's voters are (decision 0043).
//!
//! A host with spans is a *WAN host*: its followers give the longer promise that leases across regions need.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use types::{NodeId, PartitionId};

/// How far apart one group's voters are.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct VoterSpan {
    /// The longest round trip between its voters; `None` for a group that stays at one site.
    pub round_trip: Option<Duration>,
    /// Its voters, in the order in which they should stand for election.
    pub voters: Vec<NodeId>,
}

/// The spans of all groups; empty in a cluster without regions. Clones share state.
#[derive(Clone, Debug, Default)]
pub struct Spans(Arc<Mutex<BTreeMap<PartitionId, VoterSpan>>>);

impl Spans {
    /// Replaces the spans. Once a store has had spans, it must have them at every later start, or it could
    /// break a promise that it gave before a crash.
    pub fn set(&self, spans: BTreeMap<PartitionId, VoterSpan>) {
        *self.lock() = spans;
    }

    pub(crate) fn is_wan(&self) -> bool {
        !self.lock().is_empty()
    }

    pub(crate) fn of(&self, group: PartitionId) -> GroupSpan {
        GroupSpan { spans: self.clone(), group }
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<PartitionId, VoterSpan>> {
        self.0.lock().expect("lock poisoned")
    }
}

/// One group's current span.
#[derive(Clone, Debug)]
pub(crate) struct GroupSpan {
    spans: Spans,
    group: PartitionId,
}

impl GroupSpan {
    pub fn get(&self) -> VoterSpan {
        self.spans.lock().get(&self.group).cloned().unwrap_or_default()
    }

    pub fn round_trip(&self) -> Option<Duration> {
        self.spans.lock().get(&self.group)?.round_trip
    }
}
