//! The uncommitted changes of one command.

use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use kv::{Changes, Order, Overlay, Read, Visit};
use proto::sharing::Accessor;
use types::{DeviceId, Error, FeatureLevel, Millis, Result};

use crate::namespace::DeletePermit;
use crate::namespace::key::split;
use crate::row::{self, Row};

/// A command's inputs apart from the state. They come from the log, so they are equal on every replica
/// (I-DET).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct At {
    /// The command's index in the partition.
    pub index: u64,
    /// The proposer's timestamp.
    pub time: Millis,
    /// The feature level that the partition has reached.
    pub level: FeatureLevel,
}

/// Partition state overlaid with one command's changes. Dropping it discards them.
pub struct Draft<'a> {
    rows: Overlay<'a>,
    /// These are a tree's rows, so only the gate deletes those of kept tables.
    is_guarded: bool,
    /// The first deletion that lacked its clearance. Nested drafts share it, so that no rollback hides it.
    breach: Arc<OnceLock<Error>>,
    /// The command's context.
    pub at: At,
    /// The device that the command came from, if it says so.
    pub device: Option<DeviceId>,
    /// The person whose reach limits the command, if it says so.
    pub accessor: Option<Arc<Accessor>>,
}

impl<'a> Draft<'a> {
    /// Creates a draft without changes.
    pub fn new(state: &'a dyn Read, at: At) -> Self {
        let (rows, breach) = (Overlay::new(state), Arc::default());
        Self { rows, is_guarded: false, breach, at, device: None, accessor: None }
    }

    /// Starts a nested draft, for work that may be rolled back.
    pub fn attempt(&self) -> Draft<'_> {
        let (breach, accessor) = (self.breach.clone(), self.accessor.clone());
        let Self { is_guarded, at, device, .. } = *self;
        Draft { rows: Overlay::new(self), is_guarded, breach, at, device, accessor }
    }

    /// Makes this draft and its nested ones keep what needs the gate's permit. It cannot be undone.
    pub(crate) fn guard(&mut self) {
        self.is_guarded = true;
    }

    /// Notes that code tried to destroy a row without its clearance, which makes all changes void (I-HOLD).
    pub(crate) fn note_breach(&self, key: &[u8]) {
        self.breach.get_or_init(|| {
            Error::internal(format!(
                "nothing was changed, because row {} would have been deleted without a clearance: report this bug",
                key.escape_ascii()
            ))
        });
    }

    /// Why the changes must be dropped, if they must.
    pub(crate) fn breach(&self) -> Option<Error> {
        self.breach.get().cloned()
    }

    /// Merges the changes of a nested draft.
    pub fn absorb(&mut self, changes: Changes) {
        self.rows.absorb(changes);
    }

    /// Consumes the draft and returns its changes.
    pub fn into_changes(self) -> Changes {
        self.rows.into_changes()
    }

    /// Sets a row.
    pub fn put<T: Row>(&mut self, key: impl AsRef<[u8]>, row: &T) {
        self.rows.put(key, row::encode(row, self.at.level));
    }

    /// Sets a row that another partition has encoded.
    pub fn put_encoded(&mut self, key: &[u8], value: Bytes) {
        self.rows.put(key, value);
    }

    /// The changed keys in order.
    pub fn changed_keys(&self) -> impl Iterator<Item = &[u8]> {
        self.rows.changed_keys()
    }

    /// Removes a row. One of a kept table stays, and makes the command fail (I-HOLD).
    pub fn delete(&mut self, key: impl AsRef<[u8]>) {
        let is_kept = self.is_guarded && split(key.as_ref()).is_some_and(|(_, table, _)| table.is_kept());
        if is_kept {
            self.note_breach(key.as_ref());
        } else {
            self.rows.delete(key);
        }
    }

    /// Removes any row.
    pub(crate) fn delete_kept(&mut self, key: &[u8], _: DeletePermit) {
        self.rows.delete(key);
    }

    /// Prepares for many reads of absent keys in a range; see [`Overlay::survey`].
    pub fn survey(&mut self, first: &[u8], last: &[u8], limit: usize) -> Result<()> {
        self.rows.survey(first, last, limit)
    }

    /// Discards all changes.
    pub fn clear(&mut self) {
        self.rows.clear();
    }

    /// Number of changed rows.
    pub fn change_count(&self) -> usize {
        self.rows.len()
    }
}

impl Read for Draft<'_> {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>> {
        self.rows.get(key)
    }

    fn scan(&self, start: &[u8], end: &[u8], order: Order, visit: &mut Visit<'_>) -> Result<()> {
        self.rows.scan(start, end, order, visit)
    }
}
