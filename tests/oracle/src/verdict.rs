//! The verdict on an invariant after a run.

use std::fmt;

/// A checkable invariant. All but the last are defined in `docs/internals/invariants.md`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Invariant {
    /// I-ACK.
    Ack,
    /// I-READ.
    Read,
    /// I-CAS.
    Cas,
    /// I-LIN.
    Lin,
    /// I-JRN.
    Jrn,
    /// I-TREE.
    Tree,
    /// I-ACL.
    Acl,
    /// I-DET.
    Det,
    /// I-LOG.
    Log,
    /// I-HEAL.
    Heal,
    /// I-BOUND.
    Bound,
    /// I-REGION.
    Region,
    /// No process ends or panics unless it was told to.
    Processes,
}

impl fmt::Display for Invariant {
    /// The invariant's id.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Invariant::Ack => "I-ACK",
            Invariant::Read => "I-READ",
            Invariant::Cas => "I-CAS",
            Invariant::Lin => "I-LIN",
            Invariant::Jrn => "I-JRN",
            Invariant::Tree => "I-TREE",
            Invariant::Acl => "I-ACL",
            Invariant::Det => "I-DET",
            Invariant::Log => "I-LOG",
            Invariant::Heal => "I-HEAL",
            Invariant::Bound => "I-BOUND",
            Invariant::Region => "I-REGION",
            Invariant::Processes => "processes",
        })
    }
}

/// An invariant's status.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Color {
    /// Exercised and never violated.
    Green,
    /// Violated at least once.
    Red,
    /// Never exercised: nothing is known.
    Grey,
}

/// One checker's result for one invariant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CheckResult {
    /// The invariant checked.
    pub invariant: Invariant,
    /// The claim checked, which holds if there are no violations.
    pub claim: &'static str,
    /// Number of opportunities that the run had to violate it.
    pub exercised: u64,
    /// The violations, in discovery order.
    pub violations: Vec<String>,
}

impl CheckResult {
    /// Creates a verdict with no observations.
    pub fn new(invariant: Invariant, claim: &'static str) -> Self {
        Self { invariant, claim, exercised: 0, violations: Vec::new() }
    }

    /// Red if violated, regardless of how often it was exercised.
    pub fn color(&self) -> Color {
        match self {
            CheckResult { violations, .. } if !violations.is_empty() => Color::Red,
            CheckResult { exercised: 0, .. } => Color::Grey,
            _ => Color::Green,
        }
    }

    /// Records one check and any violation.
    pub fn judge(&mut self, outcome: Result<(), String>) {
        self.exercised += 1;
        self.violations.extend(outcome.err());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn red_before_grey_before_green() {
        let mut verdict = CheckResult::new(Invariant::Ack, "all is well");
        assert_eq!(verdict.color(), Color::Grey);
        verdict.judge(Ok(()));
        assert_eq!((verdict.exercised, verdict.color()), (1, Color::Green));
        verdict.judge(Err("lost".to_owned()));
        assert_eq!((verdict.exercised, verdict.color()), (2, Color::Red));
        let unexercised = CheckResult { exercised: 0, ..verdict };
        assert_eq!(unexercised.color(), Color::Red);
        assert_eq!(format!("{:<8}|", Invariant::Read), "I-READ  |");
    }
}
