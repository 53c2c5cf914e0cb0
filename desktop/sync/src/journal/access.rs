//! What the followers know about the user's access to their namespaces (I-READERS).

use std::collections::BTreeSet;

use env::mutant::Mutant;
use types::{NamespaceId, Result};

use super::follower::Standing;
use super::{Journal, Pairing};
use crate::item::{ItemId, Side};
use crate::store::Store;
use crate::trees::Trees;

impl Journal {
    /// What is known of the access to a namespace.
    pub fn pairing(&self, namespace: NamespaceId) -> Pairing {
        self.pairings.get(&namespace).copied().unwrap_or_default()
    }

    /// Suspends planning until the cluster has said which access a refusal was about.
    pub fn doubt_access(&mut self) {
        for follower in self.followers.values_mut().filter(|follower| follower.standing == Standing::Open) {
            follower.needs_access = true;
            follower.refresh();
        }
        if Mutant::IdsRenewedOnRetry.is_planted() {
            self.pairings.clear();
        }
    }

    /// Whether a follower has lost its access, and does not read with a new one yet.
    pub fn is_closed(&self, top: ItemId) -> bool {
        self.followers.get(&top).is_some_and(|follower| follower.standing != Standing::Open)
    }

    /// All such followers.
    pub fn closed(&self) -> BTreeSet<ItemId> {
        self.followers.keys().copied().filter(|top| self.is_closed(*top)).collect()
    }

    /// Whether an item is a shared folder whose contents are not known yet.
    pub fn is_awaited(&self, top: ItemId) -> bool {
        self.followers.get(&top).is_some_and(|follower| follower.is_awaited())
    }

    /// Likewise for an item and all that it holds in the cluster.
    pub fn is_awaited_below(&self, store: &Store, dir: ItemId) -> Result<bool> {
        for top in self.followers.keys().filter(|top| self.is_awaited(**top)) {
            if store.lineage(Side::Remote, *top)?.iter().any(|(above, _)| *above == dir) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Continues once an item of [`Journal::ending`] has left the disk.
    pub fn finish_ending(&mut self, top: ItemId) {
        let Some(namespace) = self.ending.remove(&top) else { return };
        let is_followed = self.followers.values().any(|follower| follower.position.namespace == namespace);
        match self.followers.get_mut(&top) {
            // The pairing stays, so that a restart notices the gap too.
            Some(follower) if follower.standing == Standing::Ended => follower.standing = Standing::Closed,
            Some(follower) if follower.standing == Standing::Returning => {
                follower.standing = Standing::Open;
                self.pairings.remove(&namespace);
            }
            _ if !is_followed => _ = self.pairings.remove(&namespace),
            _ => {}
        }
    }
}
