//! I-ACK and I-READ for file contents. Pure.

use std::collections::BTreeMap;

use types::{ErrorKind, Seq};

use super::order::Order;
use crate::entry_change::FileVersion;
use crate::history::{ClientRequest, History, Operation, Outcome, ReplyBody, Step};
use crate::survey::{FoundVersion, Survey};
use crate::verdict::{CheckResult, Invariant};

/// I-ACK: every acknowledged version reads back correctly from every node that can serve it, was never
/// reported gone, and can be restored after removal.
pub fn durable(history: &History, survey: &Survey, order: &Order) -> CheckResult {
    let mut verdict =
        CheckResult::new(Invariant::Ack, "every acknowledged version can be read, from every node");
    let kept: BTreeMap<FileVersion, &FoundVersion> =
        survey.kept.iter().map(|kept| ((kept.inode, kept.version), kept)).collect();
    let made: BTreeMap<Seq, FileVersion> =
        order.version_seqs.iter().map(|(version, seq)| (*seq, *version)).collect();
    for (operation, seq) in history.operations.iter().zip(&order.seqs) {
        match (operation.steps(), &operation.outcome, seq) {
            ([Step::Commit { .. } | Step::Restore(..)], Outcome::Done(..), Some(seq)) => {
                // The I-LIN checker reports a missing version record.
                if let Some(version) = made.get(seq) {
                    verdict.judge(check_retained(operation, *version, kept.get(version).copied(), order));
                }
            }
            (_, Outcome::Done(ReplyBody::File(version, Err(e)), _), _) if is_loss(e.kind()) => {
                verdict.judge(Err(format!("{operation}: version {} is lost: {e}", version.id)));
            }
            _ => {}
        }
    }
    for served in &survey.served {
        let lost = |e| format!("node {} cannot serve chunk {}: {e}", served.node, served.chunk);
        verdict.judge(served.outcome.clone().map_err(lost));
    }
    verdict.violations.extend(survey.bad_restores.iter().cloned());
    verdict
}

fn check_retained(
    operation: &Operation,
    made: FileVersion,
    kept: Option<&FoundVersion>,
    order: &Order,
) -> Result<(), String> {
    let (inode, version) = made;
    let version = format!("{version} of {inode}");
    let found = match kept.map(|kept| &kept.hash) {
        None => return Err(format!("{operation} became version {version}, which is gone")),
        Some(Err(e)) => {
            return Err(format!("{operation} became version {version}, which cannot be read: {e}"));
        }
        Some(Ok(hash)) => *hash,
    };
    match order.contents.get(&made) {
        Some(content) if content.hash != found => {
            Err(format!("{operation} became version {version}, which is {found:?}, not {:?}", content.hash))
        }
        _ => Ok(()),
    }
}

/// Whether the error means permanent loss.
fn is_loss(kind: ErrorKind) -> bool {
    matches!(kind, ErrorKind::NotFound | ErrorKind::Corrupt)
}

/// I-READ: no read returned bytes that were not written as the version it named.
pub fn correct_bytes(history: &History, survey: &Survey, order: &Order) -> CheckResult {
    let mut verdict = CheckResult::new(Invariant::Read, "right bytes or an error");
    let is_judged = |made: FileVersion| order.version_seqs.get(&made).is_none_or(|seq| *seq > history.began);
    for operation in &history.operations {
        let (ClientRequest::Read(_, _, range), Outcome::Done(ReplyBody::File(version, Ok(hash)), _)) =
            (&operation.request, &operation.outcome)
        else {
            continue;
        };
        let made = (version.inode, version.id);
        if is_judged(made) {
            let content = order.contents.get(&made);
            let want =
                content.map(|content| range.as_ref().map_or(content.hash, |range| content.hash_of(range)));
            verdict.judge(check_equal(format_args!("{operation}: version {}", version.id), *hash, want));
        }
    }
    for kept in survey.kept.iter().filter(|kept| is_judged((kept.inode, kept.version))) {
        if let Ok(hash) = kept.hash {
            let want = order.contents.get(&(kept.inode, kept.version)).map(|content| content.hash);
            verdict.judge(check_equal(
                format_args!("version {} of {}", kept.version, kept.inode),
                hash,
                want,
            ));
        }
    }
    verdict
}

fn check_equal<T: PartialEq + std::fmt::Debug>(
    what: std::fmt::Arguments<'_>,
    found: T,
    want: Option<T>,
) -> Result<(), String> {
    match want {
        Some(want) if want == found => Ok(()),
        Some(want) => Err(format!("{what} was read as {found:?}, but was written as {want:?}")),
        None => Err(format!("{what} was read as {found:?}, which no client wrote")),
    }
}
