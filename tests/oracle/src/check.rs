//! The checkers: client history and final survey in, verdicts out. Pure.
//!
//! Owns: the definition of an invariant violation.
//! Knows nothing of: history generation.

mod answers;
mod blobs;
mod journal;
mod limits;
mod objects;
mod order;
mod realtime;
mod replicas;
mod revokes;
mod sessions;
mod shares;
mod tree;

#[cfg(test)]
mod tests;

use types::Result;

use crate::history::History;
use crate::survey::Survey;
use crate::verdict::CheckResult;

pub use limits::{Inventory, leaks};
pub use objects::objects;
pub use revokes::{revoked, revoked_in_every_way};
pub use shares::shared;

/// Runs all checkers. If the survey failed, no invariant that depends on it counts as upheld.
pub fn check(history: &History, survey: &Result<Survey>) -> Vec<CheckResult> {
    let (seen, problem) = match survey {
        Ok(survey) => (survey, None),
        Err(e) => (&Survey::default(), Some(e)),
    };
    let mut verdicts = judge(history, seen);
    if let Some(e) = problem {
        for verdict in &mut verdicts {
            *verdict = CheckResult::new(verdict.invariant, verdict.claim);
            verdict.judge(Err(format!("the survey failed: {e}")));
        }
    }
    verdicts.push(limits::answered(history));
    verdicts
}

fn judge(history: &History, survey: &Survey) -> Vec<CheckResult> {
    let order = order::Order::of(history, survey);
    let min_seqs = sessions::min_seqs(&history.operations, &order.exact_seqs);
    let mut verdicts = order.verdicts().to_vec();
    verdicts.extend(answers::verdicts(history, survey, &order, &min_seqs));
    verdicts.push(sessions::check_monotonic_reads(history, &min_seqs));
    verdicts.push(blobs::durable(history, survey, &order));
    verdicts.push(blobs::correct_bytes(history, survey, &order));
    verdicts.push(journal::completeness(survey));
    verdicts.push(journal::followers(history, survey));
    verdicts.push(journal::mirrors(history, survey));
    verdicts.push(tree::always_a_tree(survey));
    verdicts.push(replicas::equal(survey));
    verdicts.push(replicas::complete(survey));
    verdicts.sort_by_key(|verdict| verdict.invariant);
    verdicts
}
