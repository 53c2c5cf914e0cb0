//! What a synced folder or a mount asks, so that its work reaches no readers that its author did not see (I-READERS).

use proto::forwards::HasMovedAway;
use proto::seen::{ConfirmAccess, Seen};
use types::{InodeId, Result};

use super::Namespace;

impl Namespace {
    /// Renews `seen`. Fails with `AccessEnded` unless the caller has access, and has had it ever since.
    pub async fn confirm_access(&self, seen: Option<Seen>) -> Result<Seen> {
        self.cluster.ask(self.id.slot(), &ConfirmAccess { namespace: self.id, seen }).await
    }

    /// Makes every later write through this handle one like [`Namespace::apply_all_seen`].
    pub fn write_as_of(&self, seen: Seen) {
        *self.access.lock().expect("lock poisoned") = Some(seen);
    }

    /// Whether an item that has left this namespace was moved to other readers, rather than deleted.
    pub async fn has_moved_away(&self, item: InodeId) -> Result<bool> {
        self.cluster.ask(self.id.slot(), &HasMovedAway { namespace: self.id, item }).await
    }
}
