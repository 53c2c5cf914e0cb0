//! A room's latest changes, which tell live typing from typing that is late. Pure.
//!
//! A connection can stall for any time without closing. So a client names the state that it typed on by a stamp: the number
//! of the first change that it may lack. No clock takes part.

use std::cell::LazyCell;
use std::collections::VecDeque;
use std::ops::Range;

use crate::limits::{MISSED_PLACE_COUNT_MAX, RECENT_CHANGE_COUNT_MAX, WORD_LENGTH_MAX};
use crate::replica::{TextReplica, is_merger};
use crate::seat::SeatId;
use crate::update::{Letters, UpdateOutline};

/// The changes that a room has applied, numbered from 1. So the stamp 0 names a state from before the room.
#[derive(Debug, Default)]
pub struct RecentChanges {
    changes: VecDeque<Change>,
    /// The number of the newest change, and of the newest save from outside.
    last: u64,
    last_save: Option<u64>,
}

#[derive(Debug)]
struct Change {
    /// `None` if it came through another node.
    seat: Option<SeatId>,
    /// `None` if there are too many.
    places: Option<Vec<Letters>>,
}

impl RecentChanges {
    /// The stamp of a state that has every change so far.
    pub fn stamp(&self) -> u64 {
        self.last + 1
    }

    /// Notes what was new in an update.
    pub fn push(&mut self, seat: Option<SeatId>, update: &[u8]) {
        let outline = UpdateOutline::read(update);
        self.last += 1;
        if outline.as_ref().is_some_and(|outline| outline.ends.keys().copied().any(is_merger)) {
            self.last_save = Some(self.last);
        }
        if self.changes.len() == RECENT_CHANGE_COUNT_MAX {
            self.changes.pop_front();
        }
        self.changes.push_back(Change { seat, places: outline.as_ref().and_then(places_of) });
    }

    /// Whether an edit must be judged like one that was made offline: it has missed a save from outside, or it replaces
    /// text in a word that another typist has changed since `stamp`. `is_overtaken` if the replica lacks a save.
    pub fn is_late(
        &self,
        replica: &TextReplica,
        (seat, stamp): (SeatId, u64),
        (edit, generation): (&UpdateOutline, u64),
        is_overtaken: bool,
    ) -> bool {
        if self.last_save.is_some_and(|save| stamp <= save) {
            return true;
        }
        let missed = self.missed(seat, stamp).filter(|_| !is_overtaken);
        if missed.as_ref().is_some_and(Vec::is_empty) {
            return false;
        }
        let Some(own) = places_of(edit) else { return true };
        let is_deleted = |letters: &Letters| {
            letters[0] != (generation, 0) && replica.span(*letters).is_some_and(|span| span.is_empty())
        };
        if !edit.has_deletions() && !own.iter().any(is_deleted) {
            return false;
        }
        let Some(missed) = missed else { return true };
        let spans =
            |places: Vec<Letters>| Vec::from_iter(places.into_iter().filter_map(|it| replica.span(it)));
        let (own, missed, text) = (spans(own), spans(missed), LazyCell::new(|| replica.text()));
        let is_in_word = |gap: Range<u32>| {
            let is_space = |unit: u16| char::from_u32(unit.into()).is_some_and(char::is_whitespace);
            gap.is_empty()
                || (gap.len() <= WORD_LENGTH_MAX
                    && !text.encode_utf16().skip(gap.start as usize).take(gap.len()).any(is_space))
        };
        own.iter().any(|own| {
            missed.iter().any(|other| is_in_word(own.end.min(other.end)..own.start.max(other.start)))
        })
    }

    /// Where others have made changes since a stamp; `None` if that may be anywhere.
    fn missed(&self, seat: SeatId, stamp: u64) -> Option<Vec<Letters>> {
        let count = usize::try_from(self.stamp().saturating_sub(stamp)).ok()?;
        let mut missed = Vec::new();
        for change in self.changes.range(self.changes.len().checked_sub(count)?..) {
            if change.seat != Some(seat) {
                missed.extend_from_slice(change.places.as_ref()?);
            }
            if missed.len() > MISSED_PLACE_COUNT_MAX {
                return None;
            }
        }
        Some(missed)
    }
}

fn places_of(outline: &UpdateOutline) -> Option<Vec<Letters>> {
    let places = Vec::from_iter(outline.places().take(MISSED_PLACE_COUNT_MAX + 1));
    (places.len() <= MISSED_PLACE_COUNT_MAX).then_some(places)
}

#[cfg(test)]
mod tests {
    use super::*;

    const GENERATION: u64 = 7;
    const TEXT: &str = "The price is 100 euros";

    fn started(mut replica: TextReplica) -> TextReplica {
        replica.apply(&TextReplica::first_state(GENERATION, TEXT)).unwrap();
        replica
    }

    /// The update that turns `TEXT` into `wanted`, as a browser sends it: without earlier deletions.
    fn edit(typist: TextReplica, wanted: &str) -> Vec<u8> {
        let mut typist = started(typist);
        let before = typist.all_clocks();
        typist.rewrite(wanted);
        started(TextReplica::new(9)).apply(&typist.state_since(&before)).unwrap().unwrap()
    }

    /// Whether seat 2 is late with `mine`, after this seat has made the change with the number 1.
    fn is_late((seat, theirs): (Option<SeatId>, Vec<u8>), mine: &str, stamp: u64) -> bool {
        let (mut room, mut recent) = (started(TextReplica::new(0)), RecentChanges::default());
        recent.push(seat, &room.apply(&theirs).unwrap().unwrap());
        let mine = UpdateOutline::read(&edit(TextReplica::new(2), mine)).unwrap();
        recent.is_late(&room, (2, stamp), (&mine, GENERATION), false)
    }

    #[test]
    fn only_a_replacement_in_a_word_that_was_changed_unseen_is_late() {
        for (seat, theirs, mine, stamp, want) in [
            (1, "The price is 900 euros", "The price is 250 euros", 1, true),
            (1, "The price is 900 euros", "The price is 105 euros", 1, true),
            (1, "The price is 900 euros", "The price is 250 euros", 2, false),
            (2, "The price is 900 euros", "The price is 250 euros", 1, false),
            (1, "The price is 900 euros", "The prize is 100 euros", 1, false),
            (1, "The price is 900 euros", "The prize is 100 euros", 0, true),
            (1, "The price is 100 euros!", "The price is 100 euros?", 1, false),
            (1, "The price is 100 euros!", "The price is 100 euros?", 0, false),
        ] {
            let change = (Some(seat), edit(TextReplica::new(1), theirs));
            assert_eq!(is_late(change, mine, stamp), want, "{theirs:?} of {seat}, {mine:?} at {stamp}");
        }
    }

    #[test]
    fn whatever_has_missed_a_save_is_late() {
        let save = || (None, edit(TextReplica::for_merge(1), "The price is 375 euros"));
        assert!(is_late(save(), "The price is 100 euros!", 1));
        assert!(!is_late(save(), "The price is 100 euros!", 2));
    }
}
