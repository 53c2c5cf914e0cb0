//! Estimates how files of log-normal sizes divide into inline content, small chunks and stripes. Pure.
//!
//! Content counts as incompressible.

use types::limits::{COLD_STRIPE_SIZE_MIN, INLINE_SIZE_MAX, LARGE_FILE_SIZE_MIN, STRIPE_SIZE_MIN};

/// The mean chunk of a file below 1 GiB. This and the next three follow from the splitting rule, which cuts with a
/// chance of 2^-20 per byte after 64 KiB, and of 2^-16 after 256 KiB.
const CHUNK_SIZE: f64 = 299_000.0;
/// The share of such a file's chunks that end before they are large enough for a stripe.
const EARLY_CUT_SHARE: f64 = 0.06;
/// The chance that its last chunk is too small for a stripe.
const SMALL_TAIL_SHARE: f64 = 0.43;
/// Larger files have chunks this many times as large, of which hardly any is small.
const LARGE_CHUNK_FACTOR: f64 = 4.0;

/// Steps of the integration per standard deviation.
const STEP_COUNT: i32 = 200;
/// The integration ends this many standard deviations from the median, where neither files nor bytes are left.
const DEVIATION_COUNT: i32 = 10;

/// What one file consists of, on average.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Mix {
    /// Bytes in the metadata.
    pub inline_size: f64,
    pub inline_count: f64,
    /// Bytes in chunks that are stored as copies.
    pub small_size: f64,
    pub small_count: f64,
    /// Those of them that are erasure coded once they are cold.
    pub recoded_size: f64,
    pub recoded_count: f64,
    /// Bytes in chunks that are erasure coded.
    pub striped_size: f64,
    pub striped_count: f64,
}

impl Mix {
    /// `spread` is the standard deviation of the sizes' natural logarithm.
    pub fn log_normal(mean_size: f64, spread: f64) -> Self {
        let mut sum = Self::default();
        for step in -DEVIATION_COUNT * STEP_COUNT..=DEVIATION_COUNT * STEP_COUNT {
            let z = f64::from(step) / f64::from(STEP_COUNT);
            let weight = (-z * z / 2.0).exp() / std::f64::consts::TAU.sqrt() / f64::from(STEP_COUNT);
            let file = Self::of_file(mean_size * (spread * z - spread * spread / 2.0).exp());
            sum.inline_size += weight * file.inline_size;
            sum.inline_count += weight * file.inline_count;
            sum.small_size += weight * file.small_size;
            sum.small_count += weight * file.small_count;
            sum.recoded_size += weight * file.recoded_size;
            sum.recoded_count += weight * file.recoded_count;
            sum.striped_size += weight * file.striped_size;
            sum.striped_count += weight * file.striped_count;
        }
        sum
    }

    fn of_file(size: f64) -> Self {
        let none = Self::default();
        let stripe_size = STRIPE_SIZE_MIN as f64;
        if size <= INLINE_SIZE_MAX as f64 {
            return Self { inline_size: size, inline_count: 1.0, ..none };
        }
        if size < stripe_size {
            let recoded_count = f64::from(size >= COLD_STRIPE_SIZE_MIN as f64);
            return Self {
                small_size: size,
                small_count: 1.0,
                recoded_size: recoded_count * size,
                recoded_count,
                ..none
            };
        }
        if size >= LARGE_FILE_SIZE_MIN as f64 {
            return Self {
                striped_size: size,
                striped_count: size / (LARGE_CHUNK_FACTOR * CHUNK_SIZE),
                ..none
            };
        }
        // A file that is shorter than a chunk is seldom cut at all, and then has no tail.
        let tails = SMALL_TAIL_SHARE * ((size - stripe_size) / (CHUNK_SIZE - stripe_size)).min(1.0);
        let early_cuts = EARLY_CUT_SHARE * size / CHUNK_SIZE;
        let small_size = (0.5 * tails + 0.75 * early_cuts) * stripe_size;
        let striped_count = (size / CHUNK_SIZE - early_cuts).max(1.0);
        let tiny_tails = tails * COLD_STRIPE_SIZE_MIN as f64 / stripe_size;
        Self {
            small_size,
            small_count: tails + early_cuts,
            recoded_size: small_size - 0.5 * tiny_tails * COLD_STRIPE_SIZE_MIN as f64,
            recoded_count: tails + early_cuts - tiny_tails,
            striped_size: size - small_size,
            striped_count,
            ..none
        }
    }

    /// The same file once it is cold.
    pub fn cold(self) -> Self {
        Self {
            small_size: self.small_size - self.recoded_size,
            small_count: self.small_count - self.recoded_count,
            recoded_size: 0.0,
            recoded_count: 0.0,
            striped_size: self.striped_size + self.recoded_size,
            striped_count: self.striped_count + self.recoded_count,
            ..self
        }
    }

    pub fn chunk_count(&self) -> f64 {
        self.small_count + self.striped_count
    }
}
