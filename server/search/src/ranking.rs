//! One scale for all matches, so that those of different buckets and nodes can be merged. Pure.
//!
//! The figures were chosen with `bench/relevance/tuning.tsv` (decision 0065).

use std::cmp::Reverse;
use std::collections::BinaryHeap;

/// How close a word is to the one that was typed.
pub mod closeness {
    pub const EXACT: f32 = 1.0;
    /// The same stem in the text's own language.
    pub const STEM: f32 = 0.9;
    /// Another form in a name, or other separators.
    pub const FORM: f32 = 0.85;
    /// The parts of `2024-03-07` in another order.
    pub const UNORDERED: f32 = 0.7;
    /// The same stem in any language.
    pub const ANY_FORM: f32 = 0.7;
    pub const START: f32 = 0.65;
    pub const TYPO: f32 = 0.6;
    pub const INSIDE: f32 = 0.45;
}

/// What a word is worth in each place. A text that is full of it comes close to 1.
pub mod worth {
    pub const NAME: f32 = 0.8;
    pub const FOLDER: f32 = 0.6;
    /// The query is the whole name.
    pub const WHOLE_NAME: f32 = 1.0;
    /// The query's words make up the name.
    pub const NAME_SHARE: f32 = 0.3;
    /// The name has it with other accents. This is taken off, and only breaks ties.
    pub const OTHER_ACCENTS: f32 = 0.02;
    /// It opens the text, as a title does.
    pub const LEAD: f32 = 0.6;
    /// It follows the query's previous word.
    pub const NEARNESS: f32 = 0.4;
}

/// The length at which a text is neither long nor short, in words. A constant keeps other people's files out of a score.
pub const TEXT_LENGTH: u64 = 1500;
/// A word this far into a text earns half of [`worth::LEAD`].
const LEAD_LENGTH: f32 = 20.0;
/// A partial match has at least this share of the query's weight.
pub const PARTIAL_SHARE_MIN: f32 = 0.3;

/// The weight of a word that `count` of `total` files have: BM25's inverse document frequency.
pub fn rarity(count: usize, total: u64) -> f32 {
    let count = (count as f32).clamp(1.0, total.max(1) as f32);
    (1.0 + (total as f32 - count + 0.5) / (count + 0.5)).ln().max(0.05)
}

/// The bonus for where a text has the query's words. Each has its weight and its positions, in ascending order.
pub fn placement(words: &[(f32, Vec<u32>)]) -> f32 {
    let lead = |(weight, at): &(f32, Vec<u32>)| Some(weight / (1.0 + *at.first()? as f32 / LEAD_LENGTH));
    let present = Vec::from_iter(words.iter().filter(|(_, at)| !at.is_empty()));
    let nearness = |pair: &[&(f32, Vec<u32>)]| {
        let (before, after) = (&pair[0].1, &pair[1].1);
        let distance = |at: &u32| {
            let next = after.partition_point(|other| other <= at);
            // The typed order counts for more.
            let behind = after[..next].iter().rfind(|other| *other < at).map(|other| at - other + 1);
            after.get(next).map(|other| other - at).into_iter().chain(behind).min()
        };
        Some((pair[0].0 + pair[1].0) / 2.0 / (before.iter().filter_map(distance).min()? as f32).sqrt())
    };
    worth::LEAD * words.iter().filter_map(lead).sum::<f32>()
        + worth::NEARNESS * present.windows(2).filter_map(nearness).sum::<f32>()
}

/// Orders by relevance, and then newest first. It fits a float exactly.
pub fn score(relevance: f32, modified_ms: u64) -> u64 {
    const TIME_BITS: u32 = 42;
    const STEPS: f32 = 256.0;
    ((relevance * STEPS) as u64).min(2047) << TIME_BITS | modified_ms.min((1 << TIME_BITS) - 1)
}

/// Keeps the items with the highest scores. Of equal ones the first wins, so a higher limit only adds to the end.
pub struct Best<T> {
    limit: usize,
    taken_count: usize,
    heap: BinaryHeap<(Reverse<u64>, usize, T)>,
}

impl<T: Ord> Best<T> {
    pub fn new(limit: usize) -> Self {
        Self { limit, taken_count: 0, heap: BinaryHeap::new() }
    }

    /// Whether an item with this score would be kept.
    pub fn takes(&self, score: u64) -> bool {
        self.heap.len() < self.limit || self.heap.peek().is_some_and(|(Reverse(worst), ..)| *worst < score)
    }

    pub fn offer(&mut self, (score, item): (u64, T)) {
        if self.takes(score) {
            self.heap.push((Reverse(score), self.taken_count, item));
            self.taken_count += 1;
        }
        if self.heap.len() > self.limit {
            self.heap.pop();
        }
    }

    /// Best first.
    pub fn into_sorted(self) -> Vec<T> {
        self.heap.into_sorted_vec().into_iter().map(|(.., item)| item).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_count_more_early_together_and_in_order() {
        let bonus = |a: u32, b: u32| placement(&[(0.5, vec![a]), (0.5, vec![b])]);
        let descending = [bonus(0, 1), bonus(900, 901), bonus(901, 900), bonus(900, 950)];
        assert!(descending.is_sorted_by(|a, b| a > b), "{descending:?}");
        assert_eq!(placement(&[(1.0, Vec::new())]), 0.0);
    }

    #[test]
    fn time_only_breaks_ties() {
        assert!(score(0.51, 0) > score(0.5, u64::MAX) && score(0.5, 2) > score(0.5, 1));
        assert_eq!(score(f32::MAX, u64::MAX) as f64 as u64, score(f32::MAX, u64::MAX));
    }
}
