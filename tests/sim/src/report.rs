//! The result of a run: verdicts and coverage.

use std::collections::BTreeMap;

use env::time::Duration;
use oracle::{CheckResult, Color, History, Invariant};

/// The result of a run.
#[derive(Debug, Default)]
pub struct Report {
    /// The verdict on each invariant.
    pub verdicts: Vec<CheckResult>,
    /// The error that ended the run before it could be checked.
    pub failure: Option<String>,
    /// Number of client operations, and how many were acknowledged.
    pub operations: (u64, u64),
    /// Coverage counts.
    pub counts: BTreeMap<&'static str, u64>,
    /// Simulated time it took.
    pub simulated: Duration,
}

impl Report {
    /// Whether no invariant was violated.
    pub fn is_good(&self) -> bool {
        self.failure.is_none() && self.verdicts.iter().all(|verdict| verdict.color() != Color::Red)
    }

    /// Every panic is a bug, even if it was caught.
    pub fn judge_panics(&mut self, panics: &[String]) {
        let mut verdict = CheckResult::new(Invariant::Processes, "nothing panics");
        verdict.exercised = 1;
        verdict.violations = panics.to_vec();
        self.verdicts.push(verdict);
    }

    /// Adds verdicts, merging those on the same claim.
    pub(crate) fn add(&mut self, verdicts: impl IntoIterator<Item = CheckResult>) {
        for verdict in verdicts {
            match self.verdicts.iter_mut().find(|known| known.claim == verdict.claim) {
                Some(known) => {
                    known.exercised += verdict.exercised;
                    known.violations.extend(verdict.violations);
                }
                None => self.verdicts.push(verdict),
            }
        }
    }

    /// Adds the operations of a history.
    pub(crate) fn count(&mut self, history: &History) {
        self.operations.0 += history.operations.len() as u64;
        self.operations.1 += history.operations.iter().filter(|operation| operation.is_done()).count() as u64;
    }

    /// Every violation as a line.
    pub fn problems(&self) -> Vec<String> {
        let broken = self.verdicts.iter().flat_map(|verdict| {
            verdict.violations.iter().map(move |violation| format!("{}: {violation}", verdict.invariant))
        });
        self.failure.iter().cloned().chain(broken).collect()
    }
}
