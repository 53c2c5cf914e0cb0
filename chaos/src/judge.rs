//! Checks a stored history, and describes it for the report. Pure.

use oracle::{CheckResult, ClientRequest, Invariant, Operation, Outcome, Step};
use serde_json::{Value, json};

use crate::record::Recording;

/// The verdicts, and each operation with the text by which violations name it.
pub fn judge(recording: &Recording) -> Value {
    let Recording { started, history, survey, attempts } = recording;
    let mut verdicts = oracle::check(history, survey);
    // Without the survey, all but the deadlines are undecided rather than violated.
    for verdict in verdicts.iter_mut().filter(|it| survey.is_err() && it.invariant != Invariant::Bound) {
        *verdict = CheckResult::new(verdict.invariant, verdict.claim);
    }
    verdicts.extend(attempts.as_deref().into_iter().flat_map(oracle::revoked_in_every_way));
    json!({
        "started_ms": started.0,
        "survey_failures": Vec::from_iter(survey.as_ref().err().map(ToString::to_string)),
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

#[cfg(test)]
mod tests {
    use types::{Error, Millis};

    use super::*;

    #[test]
    fn a_failed_survey_is_one_failure_and_violates_no_claim() {
        let survey = Err(Error::unavailable("no leader"));
        let judged =
            judge(&Recording { started: Millis(0), history: Default::default(), survey, attempts: None });
        assert!(judged["survey_failures"][0].as_str().unwrap().contains("no leader"));
        let verdicts = judged["verdicts"].as_array().unwrap();
        assert!(verdicts.len() > 10);
        assert!(
            verdicts.iter().all(|it| it["exercised"] == 0 && it["violations"] == json!([])),
            "{verdicts:?}"
        );
    }
}
