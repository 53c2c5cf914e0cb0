//! Assigns the slots of one kind to partitions.
//!
//! Owns: the structure and invariants of that assignment.
//! Knows nothing of: partition hosting, slot moves.

use serde::{Deserialize, Serialize};
use types::{Error, PartitionId, Result, Slot};

use crate::limits::SLOT_RANGE_COUNT_MAX;

/// All slots of a kind, divided among its partitions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SlotMap {
    /// Sorted ranges, each extending to the next or to the last slot. Adjacent ranges have different
    /// partitions, so the encoding is canonical.
    pub ranges: Vec<SlotRange>,
}

/// Consecutive slots of one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SlotRange {
    /// The first slot.
    pub first: Slot,
    /// The owning partition.
    pub partition: PartitionId,
}

/// Consecutive slots that move together.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SlotSpan {
    /// The first slot.
    pub first: Slot,
    /// The last slot, which is included.
    pub last: Slot,
}

impl SlotSpan {
    /// Whether a slot is one of them.
    pub fn contains(self, slot: Slot) -> bool {
        (self.first..=self.last).contains(&slot)
    }

    /// The slots in order.
    pub fn slots(self) -> impl Iterator<Item = Slot> {
        (self.first.number()..=self.last.number()).filter_map(Slot::new)
    }
}

impl From<Slot> for SlotSpan {
    fn from(slot: Slot) -> Self {
        Self { first: slot, last: slot }
    }
}

impl SlotMap {
    /// Divides the slots evenly among `partitions`, in order. Requires at least one partition and no more
    /// than there are slots.
    pub fn shared_out(partitions: &[PartitionId]) -> Self {
        let count = partitions.len();
        assert!(
            (1..=usize::from(Slot::COUNT)).contains(&count),
            "{count} partitions cannot have a slot each"
        );
        let range = |(at, partition): (usize, &PartitionId)| {
            let first = at * usize::from(Slot::COUNT) / count;
            let first = u16::try_from(first).ok().and_then(Slot::new).expect("below the slot count");
            SlotRange { first, partition: *partition }
        };
        Self { ranges: partitions.iter().enumerate().map(range).collect() }
    }

    /// Checks the invariants that the other methods rely on; `Invalid` names the violation.
    pub fn check(&self) -> Result<()> {
        let invalid = |what: String| Err(Error::invalid(what));
        if self.ranges.len() > SLOT_RANGE_COUNT_MAX {
            return invalid(format!("{} ranges of slots", self.ranges.len()));
        }
        match self.ranges.first() {
            Some(range) if range.first == Slot::default() => {}
            Some(range) => return invalid(format!("no partition for the slots before {}", range.first)),
            None => return invalid("no partition for any slot".to_owned()),
        }
        for pair in self.ranges.windows(2) {
            if pair[0].first >= pair[1].first {
                return invalid(format!("slot {} twice or out of order", pair[1].first));
            }
            if pair[0].partition == pair[1].partition {
                return invalid(format!("adjacent slot ranges of one partition at {}", pair[1].first));
            }
        }
        Ok(())
    }

    /// The partition that owns a slot.
    pub fn partition(&self, slot: Slot) -> PartitionId {
        let next = self.ranges.partition_point(|range| range.first <= slot);
        assert!(next > 0, "check() refuses slots without a partition");
        self.ranges[next - 1].partition
    }

    /// Assigns one slot to a partition.
    pub fn assign(&mut self, slot: Slot, partition: PartitionId) {
        let next =
            Slot::new(slot.number() + 1).map(|first| SlotRange { first, partition: self.partition(first) });
        let start = self.ranges.partition_point(|range| range.first < slot);
        let end = self.ranges.partition_point(|range| range.first.number() <= slot.number() + 1);
        self.ranges.splice(start..end, [SlotRange { first: slot, partition }].into_iter().chain(next));
        self.ranges.dedup_by_key(|range| range.partition);
    }

    /// Iterates over the ranges from a slot on, yielding each one's partition and last slot.
    pub fn from(&self, slot: Slot) -> impl Iterator<Item = (PartitionId, Slot)> + '_ {
        let ends = self.ranges.iter().skip(1).map(|next| next.first.number()).chain([Slot::COUNT]);
        let last = |end: u16| Slot::new(end - 1).expect("a range ends at a slot or after the last one");
        let ranges = self.ranges.iter().zip(ends).map(move |(range, end)| (range.partition, last(end)));
        ranges.skip_while(move |(_, last)| *last < slot)
    }

    /// The partitions that have a partition's slots in another map, some of them more than once.
    pub fn heirs<'a>(
        &self,
        partition: PartitionId,
        later: &'a Self,
    ) -> impl Iterator<Item = PartitionId> + use<'a> {
        self.of(partition).into_iter().flat_map(|(first, last)| {
            let inside = later.ranges.iter().filter(move |range| (first..=last).contains(&range.first));
            inside.map(|range| range.partition).chain([later.partition(first)])
        })
    }

    /// A partition's slots as inclusive ranges.
    pub fn of(&self, partition: PartitionId) -> Vec<(Slot, Slot)> {
        let ends = self.ranges.iter().skip(1).map(|next| next.first.number()).chain([Slot::COUNT]);
        let ranges = self.ranges.iter().zip(ends).filter(|(range, _)| range.partition == partition);
        let last = |end: u16| Slot::new(end - 1).expect("a range ends at a slot or after the last one");
        ranges.map(|(range, end)| (range.first, last(end))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn slot(number: u16) -> Slot {
        Slot::new(number).unwrap()
    }

    fn map(ranges: &[(u16, u32)]) -> SlotMap {
        let range = |(first, partition): &(u16, u32)| SlotRange {
            first: slot(*first),
            partition: PartitionId(*partition),
        };
        SlotMap { ranges: ranges.iter().map(range).collect() }
    }

    #[test]
    fn shares_are_equal_and_in_order() {
        let ids = |count: u32| (1..=count).map(PartitionId).collect::<Vec<_>>();
        assert_eq!(SlotMap::shared_out(&ids(1)), map(&[(0, 1)]));
        assert_eq!(SlotMap::shared_out(&ids(4)), map(&[(0, 1), (4096, 2), (8192, 3), (12288, 4)]));
        for count in [1, 2, 3, 5, 100, 256] {
            let shares = SlotMap::shared_out(&ids(count));
            shares.check().unwrap();
            let sizes: Vec<u16> = ids(count)
                .iter()
                .map(|id| shares.of(*id).iter().map(|(first, last)| last.number() - first.number() + 1).sum())
                .collect();
            assert_eq!(sizes.iter().sum::<u16>(), Slot::COUNT);
            assert!(sizes.iter().max().unwrap() - sizes.iter().min().unwrap() <= 1, "{count}: {sizes:?}");
        }
    }

    #[test]
    fn every_slot_has_one_partition() {
        let slots = map(&[(0, 1), (5, 2), (6, 1), (16383, 3)]);
        slots.check().unwrap();
        for (number, want) in [(0, 1), (4, 1), (5, 2), (6, 1), (16382, 1), (16383, 3)] {
            assert_eq!(slots.partition(slot(number)), PartitionId(want), "{number}");
        }
        let of =
            |id| slots.of(PartitionId(id)).iter().map(|(a, b)| (a.number(), b.number())).collect::<Vec<_>>();
        assert_eq!(
            [of(1), of(2), of(3), of(4)],
            [vec![(0, 4), (6, 16382)], vec![(5, 5)], vec![(16383, 16383)], vec![]]
        );
    }

    #[test]
    fn ranges_must_cover_all_slots_exactly() {
        for (ranges, want) in [
            (&[][..], "no partition for any"),
            (&[(1, 1)], "no partition for the slots before 1"),
            (&[(0, 1), (7, 2), (7, 1)], "slot 7 twice"),
            (&[(0, 1), (7, 2), (5, 1)], "slot 5 twice or out of order"),
            (&[(0, 1), (7, 1)], "adjacent slot ranges of one partition at 7"),
        ] {
            assert!(map(ranges).check().unwrap_err().message().contains(want), "{ranges:?}");
        }
        let too_many = SLOT_RANGE_COUNT_MAX as u16 + 1;
        let ranges: Vec<_> = (0..too_many).map(|at| (at, u32::from(at % 2))).collect();
        assert!(map(&ranges).check().unwrap_err().message().contains("ranges of slots"));
    }

    #[test]
    fn assigning_a_slot_splits_and_merges_ranges() {
        let before = map(&[(0, 1), (5, 2)]);
        for (number, partition, want) in [
            (0, 2, &[(0, 2), (1, 1), (5, 2)][..]),
            (2, 1, &[(0, 1), (5, 2)]),
            (2, 3, &[(0, 1), (2, 3), (3, 1), (5, 2)]),
            (4, 2, &[(0, 1), (4, 2)]),
            (5, 1, &[(0, 1), (6, 2)]),
            (16383, 1, &[(0, 1), (5, 2), (16383, 1)]),
        ] {
            let mut slots = before.clone();
            slots.assign(slot(number), PartitionId(partition));
            assert_eq!(slots, map(want));
            slots.assign(slot(number), before.partition(slot(number)));
            assert_eq!(slots, before);
        }
    }

    /// A range takes only a few bytes, so the map stays cheap to distribute.
    #[test]
    fn a_slot_map_is_small() {
        let ids: Vec<_> = (1..=256).map(PartitionId).collect();
        assert!(crate::encode(&SlotMap::shared_out(&ids)).len() < 256 * 5);
    }
}
