//! Checks a stored history, and describes it for the report. Pure.

use oracle::{CheckResult, ClientRequest, Operation, Outcome, Step};
use serde_json::{Value, json};

use crate::record::Recording;

/// The verdicts, and each operation with the text by which violations name it.
pub fn judge(recording: &Recording) -> Value {
    let Recording { started, history, survey, attempts } = recording;
    let mut verdicts = oracle::check(history, survey);
    verdicts.extend(attempts.as_deref().into_iter().flat_map(oracle::revoked));
    json!({
        "started_ms": started.0,
        "verdicts": Vec::from_iter(verdicts.into_iter().map(verdict_json)),
        "operations": Vec::from_iter(history.operations.iter().map(operation_json)),
    })
}

fn verdict_json(CheckResult { invariant, claim, exercised, violations }: CheckResult) -> Value {
    json!({ "invariant": invariant.to_string(), "claim": claim, "exercised": exercised, "violations": violations })
}

fn operation_json(operation: &Operation) -> Value {
    let action = match (&operation.request, operation.steps()) {
        (_, [Step::Commit { .. }]) => "write",
        (ClientRequest::Write(_), _) => "change",
        (ClientRequest::Read(..), _) => "read",
        (ClientRequest::Pull(_), _) => "poll",
        _ => "look",
    };
    let (outcome, note) = match &operation.outcome {
        Outcome::Done(_, seq) => ("ok", seq.map(|seq| format!("at position {seq}")).unwrap_or_default()),
        Outcome::Refused(error, _) => ("refused", error.to_string()),
        Outcome::Unknown => ("unknown", String::new()),
    };
    json!({
        "key": operation.to_string(),
        "action": action,
        "start_ms": operation.start_ms,
        "end_ms": operation.end_ms,
        "outcome": outcome,
        "note": note,
    })
}
