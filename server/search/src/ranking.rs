//! One scale for all matches, so that those of different buckets and nodes can be merged. Pure.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

/// How a file matched, weakest first. A better tier always wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Tier {
    /// The name matches if typos are allowed.
    Similar,
    /// Each word occurs in the text.
    Text,
    /// Each word occurs somewhere in the name.
    Inside,
    /// Each word starts a word of the name.
    Prefix,
    /// Each word is a word of the name.
    Words,
    /// The query is the name, with or without its extension.
    Whole,
}

/// Large enough for any time in milliseconds. Six tiers still fit a float exactly.
const TIER_SIZE: u64 = 1 << 48;

impl Tier {
    /// Within a tier, names are ordered by `modified` in milliseconds, and texts by relevance.
    pub fn score(self, within: u64) -> u64 {
        self as u64 * TIER_SIZE + within.min(TIER_SIZE - 1)
    }
}

/// Keeps the items with the highest scores.
pub struct Best<T> {
    limit: usize,
    heap: BinaryHeap<Reverse<(u64, T)>>,
}

impl<T: Ord> Best<T> {
    pub fn new(limit: usize) -> Self {
        Self { limit, heap: BinaryHeap::new() }
    }

    pub fn offer(&mut self, score: u64, item: T) {
        if self.heap.len() < self.limit {
            self.heap.push(Reverse((score, item)));
        } else if let Some(mut worst) = self.heap.peek_mut().filter(|worst| worst.0.0 < score) {
            *worst = Reverse((score, item));
        }
    }

    /// Best first.
    pub fn into_sorted(self) -> Vec<(u64, T)> {
        self.heap.into_sorted_vec().into_iter().map(|Reverse(item)| item).collect()
    }
}
