//! Turns noisy samples into the round-trip times worth publishing. Pure.

use std::collections::{BTreeMap, VecDeque};

use env::mutant::Mutant;
use types::RegionId;

use crate::limits::{ROUND_TRIP_CHANGE_MS_MIN, ROUND_TRIP_SAMPLE_COUNT, ROUND_TRIP_SAMPLE_COUNT_MIN};

/// Recent samples from this node to each other region, in milliseconds.
#[derive(Debug, Default)]
pub struct RoundTrips(BTreeMap<RegionId, VecDeque<u32>>);

impl RoundTrips {
    /// Adds a sample. Returns the time that should replace the published one, if any.
    pub fn sample(&mut self, region: RegionId, ms: u32, published: Option<u32>) -> Option<u32> {
        let samples = self.0.entry(region).or_default();
        samples.push_front(ms);
        samples.truncate(ROUND_TRIP_SAMPLE_COUNT);
        let least = *samples.iter().min()?;
        let Some(published) = published else {
            return (samples.len() >= ROUND_TRIP_SAMPLE_COUNT_MIN).then_some(least);
        };
        let is_certain = least < published || samples.len() == ROUND_TRIP_SAMPLE_COUNT;
        let differs = least.abs_diff(published) > ROUND_TRIP_CHANGE_MS_MIN.max(published / 4);
        (is_certain && differs && !Mutant::RoundTripsFrozen.is_planted()).then_some(least)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn published(samples: &[&[u32]]) -> Vec<u32> {
        let (mut round_trips, mut all) = (RoundTrips::default(), Vec::new());
        for ms in samples.concat() {
            all.extend(round_trips.sample(RegionId(1), ms, all.last().copied()));
        }
        all
    }

    #[test]
    fn only_lasting_changes_of_a_round_trip_are_published() {
        assert_eq!(published(&[&[320, 80]]), [0; 0]);
        assert_eq!(published(&[&[320, 80, 85], &[900; 14], &[95; 40]]), [80]);
        assert_eq!(published(&[&[80; 3], &[300; 16], &[81]]), [80, 300, 81]);
        assert_eq!(published(&[&[0; 3], &[9; 40]]), [0]);
    }
}
