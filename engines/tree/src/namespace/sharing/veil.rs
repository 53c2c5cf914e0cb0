//! The state as one person may read it: without the past from before their access (I-READERS).
//!
//! Owns: the only rule for old versions, conflicts, the trash and the journal. Whatever reads through it obeys that rule.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::sync::Mutex;

use bytes::Bytes;
use env::mutant::Mutant;
use kv::{Order, Read, Visit};
use proto::namespace::Record;
use proto::sharing::Accessor;
use types::{FeatureLevel, InodeId, Millis, NamespaceId, Result, Seq, VersionId};

use super::past::{clock, last_seen};
use super::reach::{ReachJudge, ReachPurpose};
use crate::failure::Halt;
use crate::namespace::key;
use crate::namespace::row::{ConflictRow, NamespaceRow, RemovedRow, VersionRow, bad_key};
use crate::namespace::table::Table;
use crate::row::{decode, encode, load, scan_page};

/// A view of a partition for one request.
#[derive(Debug)]
pub struct Veil<R> {
    state: R,
    who: Accessor,
    now: Millis,
    /// The namespace that was asked for.
    hint: NamespaceId,
    /// Since when the person has read each directory that something was deleted from.
    dirs: Mutex<BTreeMap<InodeId, Option<Millis>>>,
    /// The last record of each journal that is hidden.
    floors: Mutex<BTreeMap<NamespaceId, Seq>>,
}

/// Whether anything in a namespace could be hidden from somebody.
pub fn needs_veil(state: &dyn Read, who: &Accessor, id: NamespaceId, owner: &str) -> Result<bool> {
    Ok(who.is_person() && (!who.is(owner) || clock(state, id.slot()).map_err(Halt::into_error)?.has_arrivals))
}

impl<R: Read> Veil<R> {
    /// Wraps a partition's state for a request about a namespace.
    pub fn new(state: R, who: Accessor, hint: NamespaceId, now: Millis) -> Self {
        Self { state, who, now, hint, dirs: Mutex::default(), floors: Mutex::default() }
    }

    fn reach(&self) -> ReachJudge<'_> {
        ReachJudge { state: &self.state, who: &self.who, now: self.now }
    }

    /// Whether the person may know of what was deleted from a namespace at a position. True if that is gone.
    pub fn shows_removal(&self, id: NamespaceId, removed: Seq) -> Result<bool> {
        let key = key::of_removed(id, removed);
        self.state.get(&key)?.map_or(Ok(true), |value| self.shows(&key, &value).map_err(Halt::into_error))
    }

    fn shows(&self, key: &[u8], value: &[u8]) -> Result<bool, Halt> {
        let id = || key::owner_of(key).ok_or_else(bad_key::<RemovedRow>);
        match key::table_of(key) {
            Some(Table::Version) => self.shows_version(key, value),
            Some(Table::Conflict) => {
                let holder = key::file_of(key).ok_or_else(bad_key::<ConflictRow>)?;
                let since =
                    self.reach().since(holder, self.hint, ReachPurpose::History("")).map_err(Halt::new)?;
                Ok(is_later(decode::<ConflictRow>(value)?.created, since))
            }
            Some(Table::Trash) => self.shows_removed(id()?, &decode(value)?),
            Some(Table::TrashPath) => {
                let removed = key::removed_path_of(key).ok_or_else(bad_key::<RemovedRow>)?;
                self.shows_removal(id()?, removed).map_err(Halt::new)
            }
            Some(Table::Journal) => Ok(*key > *key::of_record(id()?, self.floor(id()?)?)),
            _ => Ok(true),
        }
    }

    /// A version is shown if it was the current one at some time since the person has reached its file.
    fn shows_version(&self, key: &[u8], value: &[u8]) -> Result<bool, Halt> {
        let (file, id) = key::file_of(key).zip(key::version_of(key)).ok_or_else(bad_key::<VersionRow>)?;
        let (newest, mut next) = (key::of_version(file, VersionId(u64::MAX)), None);
        scan_page(&self.state, (&newest, key, Order::Backward), 1, |_, value| {
            next = Some(decode::<VersionRow>(value)?);
            Ok(())
        })?;
        let Some(next) = next else { return Ok(true) };
        let row: VersionRow = decode(value)?;
        // Retention may have removed the version that replaced it.
        let current = if next.base == Some(id) { next.committed } else { row.committed };
        let since =
            self.reach().since(file, self.hint, ReachPurpose::History(&row.author)).map_err(Halt::new)?;
        Ok(is_later(current, since))
    }

    /// A trash entry is judged where its former folder is now. The trash's owner could read all that is in it.
    fn shows_removed(&self, id: NamespaceId, row: &RemovedRow) -> Result<bool, Halt> {
        let Some(namespace) = load::<NamespaceRow>(&self.state, &key::of_namespace(id))? else {
            return Ok(false);
        };
        if self.who.is(&namespace.owner) {
            return Ok(true);
        }
        let dir = if Mutant::TrashByNamespace.is_planted() { namespace.root } else { row.dir };
        let mut dirs = self.dirs.lock().expect("lock poisoned");
        let since = match dirs.get(&dir) {
            Some(since) => *since,
            None => self.reach().since(dir, id, ReachPurpose::History("")).map_err(Halt::new)?,
        };
        dirs.insert(dir, since);
        Ok(is_later(last_seen(&self.state, row)?, since))
    }

    fn floor(&self, id: NamespaceId) -> Result<Seq, Halt> {
        let mut floors = self.floors.lock().expect("lock poisoned");
        if let Some(floor) = floors.get(&id) {
            return Ok(*floor);
        }
        let since = self.reach().since_in(id, ReachPurpose::Journal).map_err(Halt::new)?;
        let floor = match (since, load::<NamespaceRow>(&self.state, &key::of_namespace(id))?) {
            (Some(Millis(0)), _) | (_, None) => Seq(0),
            (Some(since), Some(row)) => last_until(&self.state, id, &row, since)?,
            (None, Some(row)) => row.seq,
        };
        floors.insert(id, floor);
        Ok(floor)
    }
}

fn is_later(time: Millis, since: Option<Millis>) -> bool {
    since.is_some_and(|since| since == Millis(0) || time > since)
}

impl<R: Read> Read for Veil<R> {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>> {
        if key::table_of(key) == Some(Table::Journal)
            && let Some(id) = key::owner_of(key).filter(|id| key == key::of_hidden_floor(*id))
        {
            return Ok(Some(encode(&self.floor(id).map_err(Halt::into_error)?.0, FeatureLevel::FIRST)));
        }
        let Some(value) = self.state.get(key)? else { return Ok(None) };
        Ok(self.shows(key, &value).map_err(Halt::into_error)?.then_some(value))
    }

    fn scan(&self, start: &[u8], end: &[u8], order: Order, visit: &mut Visit<'_>) -> Result<()> {
        let mut start = start.to_vec();
        match (key::table_of(&start), key::owner_of(&start)) {
            (Some(Table::Journal), Some(id)) => {
                start = start.max(key::of_record(id, self.floor(id).map_err(Halt::into_error)?.next()));
                if !end.is_empty() && *start >= *end {
                    return Ok(());
                }
            }
            // A listing pays nothing.
            (Some(Table::Dirent), _) if end.starts_with(&start[..key::HEAD]) => {
                return self.state.scan(&start, end, order, visit);
            }
            _ => {}
        }
        let mut outcome = Ok(());
        self.state.scan(&start, end, order, &mut |key, value| match self.shows(key, value) {
            Ok(true) => visit(key, value),
            Ok(false) => ControlFlow::Continue(()),
            Err(halt) => {
                outcome = Err(halt.into_error());
                ControlFlow::Break(())
            }
        })?;
        outcome
    }
}

/// The last record at or before a time, or else the floor.
pub fn last_until(state: &dyn Read, id: NamespaceId, row: &NamespaceRow, time: Millis) -> Result<Seq, Halt> {
    let is_later = |seq| {
        let record = load::<Record>(state, &key::of_record(id, Seq(seq)))?;
        Ok::<_, Halt>(record.is_some_and(|found| found.time > time))
    };
    let (mut low, mut high) = (row.floor.0, row.seq.0);
    // Most periods of a chart are empty.
    if low == high || is_later(low + 1)? {
        return Ok(row.floor);
    }
    while low < high {
        let middle = low + (high - low).div_ceil(2);
        if is_later(middle)? { high = middle - 1 } else { low = middle }
    }
    Ok(Seq(low))
}
