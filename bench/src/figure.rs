//! A measurement: its samples and their median. Pure.

/// A number with its name and unit.
#[derive(Clone, Debug, PartialEq)]
pub struct Figure {
    /// The measurement's name.
    pub what: String,
    /// The unit of the samples.
    pub unit: &'static str,
    /// One value per run, at least one.
    pub samples: Vec<f64>,
}

impl Figure {
    /// Panics without samples.
    pub fn new(what: impl Into<String>, unit: &'static str, samples: Vec<f64>) -> Self {
        assert!(!samples.is_empty(), "every measurement runs at least once");
        Self { what: what.into(), unit, samples }
    }

    /// Median of the samples.
    pub fn median(&self) -> f64 {
        median(&self.samples)
    }

    /// Smallest and largest sample.
    pub fn spread(&self) -> (f64, f64) {
        self.samples.iter().fold((f64::INFINITY, 0.0), |(low, high), &x| (x.min(low), x.max(high)))
    }
}

/// The middle value, or the mean of the two middle values.
pub fn median(samples: &[f64]) -> f64 {
    let mut sorted = samples.to_vec();
    sorted.sort_by(f64::total_cmp);
    let middle = sorted.len() / 2;
    if sorted.len() % 2 == 1 { sorted[middle] } else { (sorted[middle - 1] + sorted[middle]) / 2.0 }
}

/// The median, and the spread where there is one; empty without samples.
pub fn cell(samples: &[f64]) -> String {
    if samples.is_empty() {
        return String::new();
    }
    let low = samples.iter().copied().fold(f64::INFINITY, f64::min);
    let high = samples.iter().copied().fold(0.0, f64::max);
    match samples.len() {
        1 => number(low),
        _ => format!("{} ({}..{})", number(median(samples)), number(low), number(high)),
    }
}

/// Formats three significant digits, which is already more precision than these measurements have.
pub fn number(value: f64) -> String {
    match value.abs() {
        x if x >= 100.0 => format!("{value:.0}"),
        x if x >= 10.0 => format!("{value:.1}"),
        _ => format!("{value:.2}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn medians() {
        for (samples, want) in [(&[3.0][..], 3.0), (&[9.0, 1.0, 2.0], 2.0), (&[4.0, 1.0, 2.0, 9.0], 3.0)] {
            assert_eq!(median(samples), want);
        }
        assert_eq!(Figure::new("x", "s", vec![2.0, 0.5, 3.0]).spread(), (0.5, 3.0));
    }
}
