//! I-LIN for reads and rejections: every response matches the tree at its position. Pure.
//!
//! A response without a position must match some state after the client's last known one (for a leader read,
//! any acknowledged one) and before writes that started later.

use types::{ErrorKind, Seq};

use super::order::Order;
use crate::history::{ClientRequest, History, Operation, Outcome, ReplyBody, Via};
use crate::model;
use crate::replay::Tree;
use crate::survey::Survey;
use crate::verdict::{CheckResult, Invariant};

/// A response waiting to be matched to a tree state.
struct Pending<'a> {
    operation: &'a Operation,
    first: Seq,
    last: Seq,
}

/// Checks all responses: I-LIN, I-CAS for rejected commits, and I-TREE for partially visible changes.
pub fn verdicts(history: &History, survey: &Survey, order: &Order, known: &[Seq]) -> [CheckResult; 3] {
    let mut verdicts = [
        CheckResult::new(Invariant::Lin, "every answer is the tree at the position it names"),
        CheckResult::new(Invariant::Cas, "every rejected commit lost a race"),
        CheckResult::new(Invariant::Tree, "no read sees a partial change"),
    ];
    let end = Seq(survey.early.len() as u64);
    let mut pending: Vec<Pending<'_>> = Vec::new();
    for (operation, known) in history.operations.iter().zip(known).filter(|(o, _)| is_judged(o)) {
        let (reported, future) = (
            order.real_time.reported_before(operation.start_ms),
            order.real_time.started_after(operation.end_ms),
        );
        let is_newest = operation.via == Via::Leader || operation.is_write();
        let oldest = if is_newest { reported.max(*known) } else { *known };
        let newest = Seq(future.0.saturating_sub(1)).min(end);
        match operation.seq() {
            Some(seq) => {
                verdicts[0].violations.extend(real_time_violation(
                    operation,
                    seq,
                    is_newest.then_some(reported),
                    future,
                    end,
                ));
                pending.push(Pending { operation, first: seq.min(end), last: seq.min(end) });
            }
            None => pending.push(Pending { operation, first: oldest.min(newest), last: newest }),
        }
        // Only an explicit position can fall inside a batch.
        verdicts[2].exercised += u64::from(operation.seq().is_some() && !order.mid_batch_seqs.is_empty());
    }
    let commits =
        pending.iter().filter(|pending| pending.operation.is_write() && is_commit(pending.operation));
    verdicts[1].exercised = commits.count() as u64;
    verdicts[0].exercised = pending.len() as u64 - verdicts[1].exercised;
    sweep(survey, order, pending, &mut verdicts);
    verdicts
}

/// Replays the journal and compares each state with the responses that may come from it.
fn sweep(survey: &Survey, order: &Order, mut pending: Vec<Pending<'_>>, verdicts: &mut [CheckResult; 3]) {
    pending.sort_by_key(|pending| std::cmp::Reverse(pending.first));
    let mut open: Vec<Pending<'_>> = Vec::new();
    let mut tree = Tree::new(survey.root);
    let mut records = survey.early.iter();
    for seq in (0..=survey.early.len() as u64).map(Seq) {
        while pending.last().is_some_and(|next| next.first == seq) {
            open.extend(pending.pop());
        }
        let is_mid_batch = order.mid_batch_seqs.contains(&seq);
        open.retain(|Pending { operation, last, .. }| {
            if is_mid_batch && operation.seq() == Some(seq) {
                verdicts[2]
                    .violations
                    .push(format!("{operation} was answered from position {seq}, half a change"));
                return false;
            }
            let wrong = if is_mid_batch {
                Err("the position is inside an atomic batch".to_owned())
            } else {
                check_response(&mut tree, operation)
            };
            if let Err(why) = &wrong
                && *last == seq
            {
                let at = usize::from(operation.is_write() && is_commit(operation));
                verdicts[at].violations.push(format!("{operation}, at position {seq}: {why}"));
            }
            wrong.is_err() && *last > seq
        });
        if let Some(record) = records.next() {
            let _ = tree.apply(record); // A record that breaks a rule is reported by the checker of I-TREE.
        }
    }
}

/// Selects reads and rejected writes, excluding failures unrelated to the tree.
fn is_judged(operation: &Operation) -> bool {
    match (&operation.outcome, &operation.request) {
        (_, ClientRequest::Pull(_)) | (Outcome::Unknown, _) => false,
        (Outcome::Refused(e, _), _) => {
            !matches!(e.kind(), ErrorKind::Denied | ErrorKind::Corrupt | ErrorKind::Internal)
        }
        (Outcome::Done(..), _) => !operation.is_write(),
    }
}

fn is_commit(operation: &Operation) -> bool {
    matches!(operation.steps(), [crate::history::Step::Commit { .. }])
}

/// Reports a position that violates real-time order.
fn real_time_violation(
    operation: &Operation,
    seq: Seq,
    reported: Option<Seq>,
    future: Seq,
    end: Seq,
) -> Option<String> {
    if seq > end {
        return Some(format!("{operation} was answered from position {seq}, the journal ends at {end}"));
    }
    if future <= seq {
        return Some(format!(
            "{operation} was answered from position {seq}, but {future} began after it had finished"
        ));
    }
    let reported = reported.filter(|reported| seq < *reported)?;
    Some(format!(
        "{operation} was answered from position {seq}, but {reported} had been reported before it began"
    ))
}

/// Checks a response against this tree.
fn check_response(tree: &mut Tree, operation: &Operation) -> Result<(), String> {
    let shown = match &operation.outcome {
        Outcome::Done(shown, _) => shown,
        Outcome::Refused(e, _) => {
            let want = refusal(tree, operation);
            return if want == Some(e.kind()) {
                Ok(())
            } else {
                Err(format!("refused ({e}), expected {want:?}"))
            };
        }
        Outcome::Unknown => return Ok(()),
    };
    let missing = |kind: ErrorKind| format!("it was returned, but the model says: {kind}");
    match (&operation.request, shown) {
        (ClientRequest::Stat(path), ReplyBody::Entry(entry)) => {
            let (id, inode) = model::found(tree, path).map_err(missing)?;
            let name = path.names().last().map_or("", |name| name.as_str());
            let is_match = model::is_entry(entry, name, id, inode);
            is_match.then_some(()).ok_or_else(|| format!("{entry:?} was shown, there is {id} as {inode:?}"))
        }
        (ClientRequest::List(path, after), ReplyBody::Entries(entries, more)) => {
            let mut want = model::list(tree, path, after.as_ref()).map_err(missing)?;
            for entry in entries {
                let found =
                    want.next().filter(|(name, id, inode)| model::is_entry(entry, name.as_str(), *id, inode));
                found.ok_or_else(|| format!("the listing shows {entry:?}, the tree does not"))?;
            }
            match want.next() {
                next if next.is_some() == *more => Ok(()),
                next => Err(format!("the listing ends ({more}) before {:?}", next.map(|(name, ..)| name))),
            }
        }
        (ClientRequest::Versions(path, before), ReplyBody::Versions(versions, more)) => {
            let inode = model::file(tree, path).map_err(missing)?;
            let older = |id: &types::VersionId| before.is_none_or(|before| *id < before);
            let mut want = inode.versions.iter().rev().filter(|(id, _)| older(id));
            for version in versions {
                let found = want.next().filter(|(id, revision)| model::is_version(version, **id, revision));
                found.ok_or_else(|| format!("the history shows {version:?}, the tree does not"))?;
            }
            (want.next().is_some() == *more)
                .then_some(())
                .ok_or_else(|| "the history ends in the wrong place".to_owned())
        }
        (ClientRequest::Read(path, version, _), ReplyBody::File(opened, _)) => {
            let inode = model::file(tree, path).map_err(missing)?;
            let id = version.unwrap_or(inode.version());
            let found = inode.versions.get(&id).filter(|revision| model::is_version(opened, id, revision));
            let newest = inode.version();
            let (read, wanted) = (opened.id, version.unwrap_or(newest));
            found
                .map(|_| ())
                .ok_or_else(|| format!("version {read} was read as {opened:?}, it should be {wanted}"))
        }
        _ => Ok(()),
    }
}

/// The error that this tree gives for the request, if any.
fn refusal(tree: &mut Tree, operation: &Operation) -> Option<ErrorKind> {
    match &operation.request {
        ClientRequest::Write(steps) => model::refusal(tree, steps),
        ClientRequest::Stat(path) => model::found(tree, path).err(),
        ClientRequest::List(path, _) => model::list(tree, path, None).err(),
        ClientRequest::Versions(path, _) => model::file(tree, path).err(),
        ClientRequest::Read(path, version, _) => match (model::file(tree, path), version) {
            (Ok(inode), Some(version)) if !inode.versions.contains_key(version) => Some(ErrorKind::NotFound),
            (file, _) => file.err(),
        },
        ClientRequest::Head | ClientRequest::Pull(_) => None,
    }
}
