//! Which tree partitions a replay loads, and how they are shared out. Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use proto::map::PartitionKind;
use types::{Error, PartitionId, Result};

use crate::record::BackupRecord;

/// Some partitions, which need not exist. A replay always adds the root.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Selection(Vec<RangeInclusive<u32>>);

/// The bytes that each tree partition takes in a backup.
pub type TreeSizes = BTreeMap<PartitionId, u64>;

pub fn tree_sizes(record: &BackupRecord) -> TreeSizes {
    let trees = record.partitions.iter().filter(|partition| partition.kind == PartitionKind::Tree);
    trees.map(|partition| (partition.id, partition.files.iter().sum())).collect()
}

impl Selection {
    pub fn all() -> Self {
        Self::of(0..=u32::MAX)
    }

    fn of(range: RangeInclusive<u32>) -> Self {
        Self(vec![range])
    }

    pub fn is_all(&self) -> bool {
        self.0.contains(&(0..=u32::MAX))
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn has(&self, partition: PartitionId) -> bool {
        self.0.iter().any(|range| range.contains(&partition.0))
    }

    pub fn add(&mut self, other: Self) {
        self.0.extend(other.0);
    }

    /// Divides all ids into batches of at most `size_max` bytes, or of one tree.
    pub fn batches(sizes: &TreeSizes, size_max: u64) -> Vec<Self> {
        let (mut firsts, mut taken) = (vec![0], None::<u64>);
        for (id, size) in sizes {
            if taken.take_if(|taken| *taken + size > size_max).is_some() {
                firsts.push(id.0);
            }
            *taken.get_or_insert(0) += size;
        }
        let lasts = firsts.iter().skip(1).map(|next| next - 1).chain([u32::MAX]);
        firsts.iter().zip(lasts).map(|(first, last)| Self::of(*first..=last)).collect()
    }
}

impl FromIterator<PartitionId> for Selection {
    fn from_iter<I: IntoIterator<Item = PartitionId>>(ids: I) -> Self {
        Self(ids.into_iter().map(|id| id.0..=id.0).collect())
    }
}

/// Gives each partition to the machine that it leaves emptiest, the largest first. `Invalid` if one does not fit.
pub fn deal(sizes: &TreeSizes, free: &[u64]) -> Result<Vec<BTreeSet<PartitionId>>> {
    let mut shares = vec![(0u64, BTreeSet::new()); free.len()];
    let mut largest_first = Vec::from_iter(sizes);
    largest_first.sort_by_key(|(_, size)| std::cmp::Reverse(**size));
    for (id, size) in largest_first {
        let fullness = |at: &usize| (u128::from(shares[*at].0 + size) << 64) / u128::from(free[*at].max(1));
        let at = (0..free.len()).min_by_key(fullness).filter(|at| shares[*at].0 + size <= free[*at]);
        let (taken, share) = &mut shares[at.ok_or_else(|| no_room(sizes, free))?];
        *taken += size;
        share.insert(*id);
    }
    Ok(shares.into_iter().map(|(_, share)| share).collect())
}

fn no_room(sizes: &TreeSizes, free: &[u64]) -> Error {
    let [all, largest, free] =
        [sizes.values().sum(), sizes.values().copied().max().unwrap_or(0), free.iter().sum()].map(megabytes);
    Error::invalid(format!(
        "the metadata takes {all}, in parts of up to {largest}, and does not fit the {free} that these machines have \
         free: begin again with more or larger machines, and another place to meet"
    ))
}

pub fn megabytes(bytes: u64) -> String {
    format!("{} MB", bytes.div_ceil(1_000_000))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sizes(all: &[u64]) -> TreeSizes {
        (1..).map(PartitionId).zip(all.iter().copied()).collect()
    }

    #[test]
    fn batches_fit_the_budget_and_leave_no_id_out() {
        let batches = |size_max| Selection::batches(&sizes(&[5, 5, 20, 1]), size_max);
        assert_eq!(batches(31), [Selection::all()]);
        assert_eq!(batches(10), [0..=2, 3..=3, 4..=u32::MAX].map(|range| Selection(vec![range])));
        assert_eq!(batches(0).len(), 4);
        assert_eq!(Selection::batches(&sizes(&[]), 0), [Selection::all()]);
    }

    #[test]
    fn a_machine_gets_as_much_with_1_10_and_100_times_the_partitions_and_machines() {
        for count in [1, 10, 100] {
            let shares = deal(&sizes(&vec![7; 3 * count]), &vec![100; count]).unwrap();
            assert!(shares.iter().all(|share| share.len() == 3), "{shares:?}");
        }
    }

    #[test]
    fn a_smaller_machine_gets_less_and_too_little_room_is_refused() {
        let counts = |free: &[u64]| {
            deal(&sizes(&[10; 6]), free).map(|shares| Vec::from_iter(shares.iter().map(BTreeSet::len)))
        };
        assert_eq!(counts(&[40, 20, 5]), Ok(vec![4, 2, 0]));
        assert!(counts(&[39, 29]).unwrap_err().message().contains("more or larger machines"));
    }
}
