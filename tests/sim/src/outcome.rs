//! The result that a child process reports to its parent.

use std::collections::BTreeMap;

use oracle::{CheckResult, Color};
use serde::{Deserialize, Serialize};
use sim::report::Report;
use sim::trace::Trace;

/// One run, as a line of JSON.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Outcome {
    /// The run's seed.
    pub seed: u64,
    /// Whether all invariants held.
    pub is_good: bool,
    /// Every violation, with its invariant id.
    pub problems: Vec<String>,
    /// Number of client operations.
    pub operations: u64,
    /// Number of acknowledged operations.
    pub acknowledged: u64,
    /// How long it took in simulated time.
    pub simulated_seconds: u64,
    /// CPU time in seconds.
    pub cpu_seconds: f64,
    /// Hash of the trace.
    pub trace: String,
    /// Counts of the injected faults.
    pub counts: BTreeMap<String, u64>,
    /// Claims that were not exercised.
    pub grey: Vec<String>,
}

impl Outcome {
    /// The outcome of a run in this process.
    pub fn of(seed: u64, report: &Report, trace: &Trace, cpu_seconds: f64) -> Self {
        let (lines, hash) = trace.digest();
        let is_grey = |verdict: &&CheckResult| verdict.color() == Color::Grey;
        let grey = report.verdicts.iter().filter(is_grey).map(|verdict| verdict.claim.to_owned());
        Self {
            seed,
            is_good: report.is_good(),
            problems: report.problems(),
            operations: report.operations.0,
            acknowledged: report.operations.1,
            simulated_seconds: report.simulated.as_secs(),
            cpu_seconds,
            trace: format!("{hash}:{lines}"),
            counts: report.counts.iter().map(|(name, count)| ((*name).to_owned(), *count)).collect(),
            grey: grey.collect(),
        }
    }

    /// Parses a child process's output.
    pub fn read(seed: u64, output: &str) -> Self {
        let line = output.lines().rev().find_map(|line| serde_json::from_str(line).ok());
        line.unwrap_or_else(|| {
            let last = output.lines().last().unwrap_or("nothing");
            Self {
                seed,
                problems: vec![format!("the run exited early; its last line was: {last}")],
                ..Self::default()
            }
        })
    }

    /// One line.
    pub fn to_json(&self) -> String {
        serde_json::to_string(self).expect("plain values can be serialized")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn is_read_as_it_was_written() {
        let outcome = Outcome { seed: 7, is_good: true, trace: "a:1".to_owned(), ..Outcome::default() };
        let read = Outcome::read(7, &format!("a warning\n{}\n", outcome.to_json()));
        assert_eq!((read.seed, read.is_good, read.trace), (7, true, outcome.trace));
    }

    #[test]
    fn a_process_that_was_cut_short_is_not_good() {
        let read = Outcome::read(3, "thread main panicked\n{\"seed\":3");
        assert!(!read.is_good && read.problems[0].contains("{\"seed\":3"), "{read:?}");
        assert!(!Outcome::read(3, "").is_good);
    }
}
