//! Tells a program's working file from a person's file of such a name, by whether it has rested.

use std::time::Duration;

use client::IgnoreFiles;
use proto::namespace::Kind;
use proto::saves::is_backup;
use rules::ignore::is_unfinished;
use rules::office::is_owner_file;
use types::limits::KIB;
use types::{Nanos, Result};

use super::evidence::Arrival;
use super::{Scan, Scanner};
use crate::item::ItemId;
use crate::limits::{ABANDONED_TIME, OPEN_REST_TIME, WRITE_QUIET_TIME};

const ABANDONED: &str =
    "it has the name of a program's working file, so this is the only copy: rename, delete or ignore it";

impl Scan<'_> {
    /// Whether a file was written or renamed a moment ago. If so, it is scanned again.
    pub(super) fn is_resting(&mut self, arrival: &Arrival) -> Result<bool> {
        let (path, age) = (self.folder.path_at(self.store, &arrival.at)?, self.age(arrival.status.changed));
        let is_resting =
            age < WRITE_QUIET_TIME || (age < OPEN_REST_TIME && self.folder.volume.has_writer(&path));
        self.scanner.resting.extend(is_resting.then_some(path));
        Ok(is_resting)
    }

    /// Whether an item has just got a backup's name. It then keeps its place, where a program is about to save it.
    pub(super) fn awaits_save(&mut self, id: ItemId, arrival: &Arrival) -> Result<bool> {
        if arrival.kind != Kind::File || !is_backup(&arrival.at.name) || !self.missing.contains(&id) {
            return Ok(false);
        }
        let old = self.folder.path(self.store, id)?;
        if self.folder.volume.stat(&old).is_ok() || !self.is_resting(arrival)? {
            return Ok(false);
        }
        self.missing.remove(&id);
        self.scanner.resting.push(old);
        Ok(true)
    }

    /// Reports a working file that was left behind, unless it is a mere lock or the user ignores it too.
    pub(super) fn note_abandoned(&mut self, Arrival { at, status, kind, .. }: &Arrival) -> Result<()> {
        let is_lock = is_owner_file(&at.name) && status.size < KIB as u64;
        if *kind != Kind::File
            || is_lock
            || self.age(status.modified) < ABANDONED_TIME
            || !is_unfinished(&at.name)
        {
            return Ok(());
        }
        let own = Scanner::rules_above(IgnoreFiles::default(), (self.folder, &*self.store), at.parent, None)?;
        if own.is_ok_and(|(rules, prefix)| rules.takes(&format!("{prefix}{}", at.name), false))
            && !self.folder.volume.has_writer(&self.folder.path_at(self.store, at)?)
        {
            self.scanner.skipped.insert(at.clone(), ABANDONED.to_owned());
        }
        Ok(())
    }

    /// A time in the future counts too, or a wrong clock would keep a file waiting.
    fn age(&self, time: Nanos) -> Duration {
        Duration::from_nanos(self.now.0.abs_diff(time.0))
    }
}
