//! I-LIN: reads are monotonic. Pure.

use std::collections::BTreeMap;

use types::Seq;

use crate::history::{ClientRequest, History, Operation, Via};
use crate::verdict::{CheckResult, Invariant};

/// The oldest state that each operation may observe, given what its client had seen or been shown. `exact_seqs`
/// holds the operations' positions.
pub fn min_seqs(operations: &[Operation], exact_seqs: &[Option<Seq>]) -> Vec<Seq> {
    let mut answers: BTreeMap<usize, Vec<(u64, Seq)>> = BTreeMap::new();
    for (operation, seq) in operations.iter().zip(exact_seqs) {
        let Some(seq) = seq.filter(|_| is_remembered(operation)) else { continue };
        answers.entry(operation.client).or_default().push((operation.end_ms, seq));
    }
    for answers in answers.values_mut() {
        answers.sort_unstable();
        let mut newest = Seq(0);
        for (_, seq) in answers {
            newest = newest.max(*seq);
            *seq = newest;
        }
    }
    let known = |operation: &Operation| match operation.via {
        Via::Node { shown, .. } => shown,
        Via::Session => {
            let answers = answers.get(&operation.client).map_or(&[][..], Vec::as_slice);
            // Events in one millisecond are unordered.
            let count = answers.partition_point(|(end, _)| *end < operation.start_ms);
            count.checked_sub(1).map_or(Seq(0), |last| answers[last].1)
        }
        Via::Leader => Seq(0),
    };
    operations.iter().map(known).collect()
}

/// A session tracks only its own responses. Journal pulls have a separate cursor.
fn is_remembered(operation: &Operation) -> bool {
    operation.via == Via::Session
        && operation.is_done()
        && !matches!(operation.request, ClientRequest::Pull(_))
}

/// I-LIN: once a session has seen a position, or a node was sent one, reads return that state or a newer one.
pub fn check_monotonic_reads(history: &History, known: &[Seq]) -> CheckResult {
    let mut verdict = CheckResult::new(Invariant::Lin, "reads never go back in time");
    for (operation, known) in history.operations.iter().zip(known) {
        let Some(seq) = operation.seq().filter(|_| !operation.is_write() && *known > Seq(0)) else {
            continue;
        };
        verdict.judge(if seq >= *known {
            Ok(())
        } else {
            Err(format!("{operation} was answered from position {seq} to a client that knew {known}"))
        });
    }
    verdict
}
