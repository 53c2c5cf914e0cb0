//! The hash chain over a partition's audit events, and its verification (I-AUDIT). Level 13.

use serde::{Deserialize, Serialize};
use types::{Error, PartitionId, Result};

use crate::audit::AuditEvent;
pub use crate::limits::{AUDIT_EVENT_COUNT_MAX, AUDIT_KEEP_TIME, AUDIT_YOUNG_COUNT_MAX};

/// The hash of an event and of all before it.
pub type AuditHash = [u8; 32];

/// The hash that an event with this number adds to the chain.
pub fn chained(previous: &AuditHash, number: u64, event: &AuditEvent) -> AuditHash {
    let mut hasher = blake3::Hasher::new_derive_key("cloudsync 1 audit chain");
    hasher.update(previous).update(&number.to_le_bytes()).update(&crate::encode_plain(event));
    *hasher.finalize().as_bytes()
}

/// Both ends of a partition's chain.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChainEnds {
    /// The number of the oldest event in the chain. Older ones were recorded before level 13.
    pub start: u64,
    /// The hash before that event.
    pub base: AuditHash,
    /// The hash after the newest event.
    pub head: AuditHash,
}

/// Reads a page of a partition's events with their hashes. Administrators only.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchAuditChain {
    /// A tree partition.
    pub partition: PartitionId,
    /// The number of the first event to read.
    pub from: u64,
}

/// Response to [`FetchAuditChain`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChainPage {
    /// The numbers of all events, as a half-open range.
    pub range: (u64, u64),
    /// `None` until the first event is chained.
    pub ends: Option<ChainEnds>,
    /// Events with their numbers and stored hashes.
    pub events: Vec<(u64, AuditEvent, Option<AuditHash>)>,
    /// More events follow.
    pub more: bool,
}

/// Verifies one partition's chain, page by page.
#[derive(Clone, Debug)]
pub struct ChainCheck {
    /// The number of the next event.
    pub next: u64,
    /// The hash before it.
    pub hash: AuditHash,
    /// The number of the first event in the chain.
    pub start: u64,
    /// How many events were recorded before the chain began.
    pub unchained: u64,
    /// The end of the chain at an earlier check.
    anchor: Option<(u64, AuditHash)>,
}

impl ChainCheck {
    /// Starts with the first page. `anchor` is the `next` and `hash` of an earlier check.
    pub fn begin(page: &ChainPage, anchor: Option<(u64, AuditHash)>) -> Result<Self> {
        let (first, end) = page.range;
        if first > 0 && end.saturating_sub(first) < AUDIT_EVENT_COUNT_MAX {
            return Err(broken(format!("the entries before {first} were removed")));
        }
        let ChainEnds { start, base, .. } =
            page.ends.unwrap_or(ChainEnds { start: end, ..Default::default() });
        Ok(Self { next: first, hash: base, start, unchained: start.saturating_sub(first), anchor })
    }

    /// Checks the next page. `Corrupt` names the first entry that was altered or removed.
    pub fn add(&mut self, page: &ChainPage) -> Result<()> {
        for (number, event, stored) in &page.events {
            self.check_anchor()?;
            if *number != self.next {
                return Err(broken(format!("entry {} was removed", self.next)));
            }
            if *number >= self.start || stored.is_some() {
                self.hash = chained(&self.hash, *number, event);
                if Some(self.hash) != *stored || *number < self.start {
                    return Err(broken(format!("entry {number} was altered")));
                }
            }
            self.next += 1;
        }
        if page.more {
            return Ok(());
        }
        self.check_anchor()?;
        let is_short = self.next != page.range.1 || self.anchor.is_some_and(|(next, _)| next > self.next);
        if is_short || page.ends.is_some_and(|ends| ends.head != self.hash) {
            return Err(broken(format!("the entries from {} on were removed", self.next)));
        }
        Ok(())
    }

    fn check_anchor(&self) -> Result<()> {
        match self.anchor {
            Some((next, hash)) if next == self.next && hash != self.hash => {
                Err(broken(format!("the entries before {next} are not those of the earlier check")))
            }
            _ => Ok(()),
        }
    }
}

fn broken(what: String) -> Error {
    Error::corrupt(what)
}

#[cfg(test)]
mod tests {
    use types::Millis;

    use super::*;
    use crate::audit::Actor;

    fn log(targets: &[&str]) -> ChainPage {
        let (mut head, mut events) = ([0; 32], Vec::new());
        for (number, target) in (0..).zip(targets) {
            let (actor, target) = (Actor { who: "user/ann".into(), from: None }, (*target).to_owned());
            let event =
                AuditEvent { time: Millis(number), actor, action: "x".into(), target, detail: String::new() };
            head = chained(&head, number, &event);
            events.push((number, event, Some(head)));
        }
        let ends = Some(ChainEnds { start: 0, base: [0; 32], head });
        ChainPage { range: (0, events.len() as u64), ends, events, more: false }
    }

    fn verify(page: &ChainPage, anchor: Option<(u64, AuditHash)>) -> Result<(u64, AuditHash)> {
        let mut check = ChainCheck::begin(page, anchor)?;
        check.add(page).map(|()| (check.next, check.hash))
    }

    #[test]
    fn every_altered_or_removed_entry_is_found() {
        let whole = log(&["a", "b", "c", "d"]);
        verify(&whole, None).unwrap();
        for at in 0..4 {
            let changes: [&dyn Fn(&mut ChainPage); 5] = [
                &|page| page.events[at].1.target.push('!'),
                &|page| page.events[at].2 = None,
                &|page| drop(page.events.remove(at)),
                &|page| {
                    page.events.truncate(at);
                    page.range.1 = at as u64;
                },
                &|page| {
                    page.events.drain(..=at);
                    page.range.0 = at as u64 + 1;
                },
            ];
            for (number, change) in changes.into_iter().enumerate() {
                let mut page = whole.clone();
                change(&mut page);
                assert!(verify(&page, None).is_err(), "change {number} of entry {at}");
            }
        }
    }

    #[test]
    fn an_anchor_finds_a_chain_that_was_computed_again() {
        let anchor = Some(verify(&log(&["a", "b", "c"]), None).unwrap());
        verify(&log(&["a", "b", "c", "d"]), anchor).unwrap();
        let unchained = |mut page: ChainPage| {
            page.events.iter_mut().for_each(|event| event.2 = None);
            ChainPage { ends: None, ..page }
        };
        for forged in [log(&["a", "x", "c", "d"]), log(&["a", "c"]), unchained(log(&["a", "x", "c"]))] {
            verify(&forged, None).unwrap();
            assert!(verify(&forged, anchor).is_err());
        }
    }
}
