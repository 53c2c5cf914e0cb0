//! I-BOUND: no operation exceeds its deadline, and no resource leaks. Pure.

use types::ErrorKind;

use crate::history::{History, Operation, Outcome, ReplyBody};
use crate::verdict::{CheckResult, Invariant};

/// Resources that must be released, as counted by the harness.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Inventory {
    /// Number of permits held on semaphores and budgets.
    pub permits: u64,
    /// Number of running tasks.
    pub tasks: u64,
    /// Number of requests in flight.
    pub requests: u64,
}

/// I-BOUND: every operation ends on time, and never with an error that implies a bug.
pub fn answered(history: &History) -> CheckResult {
    let claim = "every operation is answered in time, and never with an error that implies a bug";
    let mut verdict = CheckResult::new(Invariant::Bound, claim);
    for operation in &history.operations {
        let took_ms = operation.end_ms - operation.start_ms;
        let unexpected = error(operation).filter(|e| implies_bug(e.kind(), operation));
        verdict.judge(match unexpected {
            _ if took_ms > operation.allowed_ms => {
                Err(format!("{operation} took {took_ms} ms, at most {} are allowed", operation.allowed_ms))
            }
            Some(e) => Err(format!("{operation}: {e}")),
            None => Ok(()),
        });
    }
    verdict
}

fn error(operation: &Operation) -> Option<&types::Error> {
    match &operation.outcome {
        Outcome::Refused(e, _) | Outcome::Done(ReplyBody::File(_, Err(e)), _) => Some(e),
        _ => None,
    }
}

/// Errors that this workload should never cause. The tree model checks the others.
fn implies_bug(kind: ErrorKind, operation: &Operation) -> bool {
    let is_reading = operation.is_done();
    match kind {
        ErrorKind::Denied | ErrorKind::Corrupt | ErrorKind::Internal => true,
        ErrorKind::Invalid | ErrorKind::Exists | ErrorKind::Conflict => is_reading,
        _ => false,
    }
}

/// I-BOUND: once the cluster is idle after a run, it holds no more resources than before.
pub fn leaks(before: Inventory, after: Inventory) -> CheckResult {
    let mut verdict = CheckResult::new(Invariant::Bound, "all resources are released");
    let counted = [
        ("permits", before.permits, after.permits),
        ("tasks", before.tasks, after.tasks),
        ("open requests", before.requests, after.requests),
    ];
    for (what, before, after) in counted {
        let leak = || format!("{before} {what} before and {after} after");
        verdict.judge(if after <= before { Ok(()) } else { Err(leak()) });
    }
    verdict
}
