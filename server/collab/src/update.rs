//! Checks a client's update before the library sees it, which trusts its input. Pure.

use std::collections::BTreeMap;
use std::collections::BTreeSet;
use std::ops::Range;

use crate::wire::Reader;

/// The name of the one shared type.
pub const ROOT: &str = "content";

const GC: u8 = 0;
const DELETED: u8 = 1;
const STRING: u8 = 4;
const KIND_BITS: u8 = 0x1f;
const HAS_RIGHT_ORIGIN: u8 = 0x40;
const HAS_ORIGIN: u8 = 0x80;

/// The next clock of each client.
pub type Clocks = BTreeMap<u64, u32>;

/// The first and the last of a client's consecutive letters, each by that client and its clock.
pub type Letters = [(u64, u32); 2];

/// What a well-formed update of plain text holds and needs.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct UpdateOutline {
    /// The clocks that follow its items.
    pub ends: Clocks,
    /// The clocks that a document must have reached, with or without this update.
    needs: Clocks,
    /// The clocks at which its items start.
    starts: Clocks,
    /// The letters beside which its items were inserted, and the ranges that it deletes.
    origins: BTreeSet<(u64, u32)>,
    deleted: Vec<Range<(u64, u32)>>,
}

impl UpdateOutline {
    /// `None` for anything but insertions and deletions in [`ROOT`].
    pub fn read(update: &[u8]) -> Option<Self> {
        let (mut reader, mut outline) = (Reader(update), Self::default());
        for _ in 0..reader.number()? {
            let (count, client, mut clock) = (reader.number()?, reader.number()?, reader.clock()?);
            if count == 0 || outline.starts.insert(client, clock).is_some() {
                return None;
            }
            for _ in 0..count {
                clock = outline.read_item(&mut reader, client, clock)?;
            }
            outline.ends.insert(client, clock);
        }
        for _ in 0..reader.number()? {
            let client = reader.number()?;
            for _ in 0..reader.number()? {
                let (start, length) = (reader.clock()?, reader.clock().filter(|length| *length > 0)?);
                outline.need(client, start.checked_add(length)?);
                outline.deleted.push((client, start)..(client, start + length));
            }
        }
        reader.0.is_empty().then_some(outline)
    }

    /// Returns the clock that follows the item.
    fn read_item(&mut self, reader: &mut Reader<'_>, client: u64, clock: u32) -> Option<u32> {
        let info = reader.byte()?;
        let origins = info & (HAS_ORIGIN | HAS_RIGHT_ORIGIN);
        if info != GC && ![DELETED, STRING].contains(&(info - origins)) {
            return None;
        }
        for _ in 0..origins.count_ones() {
            let (other, at) = (reader.number()?, reader.clock()?);
            if other == client && at >= clock {
                return None;
            }
            self.need(other, at.checked_add(1)?);
            self.origins.insert((other, at));
        }
        if info != GC && origins == 0 && (reader.number()? != 1 || reader.text()? != ROOT) {
            return None;
        }
        let is_text = info & KIND_BITS == STRING;
        let length =
            if is_text { reader.text()?.encode_utf16().count().try_into().ok()? } else { reader.clock()? };
        clock.checked_add(length).filter(|end| *end > clock && *end <= i32::MAX as u32)
    }

    fn need(&mut self, client: u64, clock: u32) {
        let needed = self.needs.entry(client).or_default();
        *needed = clock.max(*needed);
    }

    /// Whether a document with these clocks has everything that the update builds on.
    pub fn follows(&self, clock_of: impl Fn(u64) -> u32) -> bool {
        let reached = |client: &u64| clock_of(*client).max(self.ends.get(client).copied().unwrap_or(0));
        self.starts.iter().all(|(client, start)| *start <= clock_of(*client))
            && self.needs.iter().all(|(client, needed)| *needed <= reached(client))
    }

    /// Whether it inserts beside deleted text. A generation's first letter is always deleted, and does not count.
    pub fn replaces_text(&self, generation: u64) -> bool {
        self.deleted
            .iter()
            .flat_map(|range| self.origins.range(range.clone()))
            .any(|origin| *origin != (generation, 0))
    }

    pub fn has_deletions(&self) -> bool {
        !self.deleted.is_empty()
    }

    /// What it deletes, and the letters beside which it inserts.
    pub fn places(&self) -> impl Iterator<Item = Letters> {
        let deleted = self.deleted.iter().map(|range| [range.start, (range.end.0, range.end.1 - 1)]);
        deleted.chain(self.origins.iter().map(|origin| [*origin; 2]))
    }

    /// Whether it has items that such a document lacks.
    pub fn has_new_items(&self, clock_of: impl Fn(u64) -> u32) -> bool {
        self.ends.iter().any(|(client, end)| *end > clock_of(*client))
    }
}

/// Reads a state vector.
pub fn read_clocks(bytes: &[u8]) -> Option<Clocks> {
    let mut reader = Reader(bytes);
    (0..reader.number()?).map(|_| Some((reader.number()?, reader.clock()?))).collect()
}
