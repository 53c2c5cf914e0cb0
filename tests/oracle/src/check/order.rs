//! Matches every write in a history to the journal: I-ACK, I-CAS and I-LIN for writes. Pure.
//!
//! A write that returned a position must be there. One acknowledged without a position must match a record,
//! as predicted by the model, within its real-time bounds. One with an unknown outcome matches such a record
//! or none. An unmatched record is a phantom or duplicate write.

use std::collections::{BTreeMap, BTreeSet};

use proto::namespace::Record;
use types::{InodeId, Seq};

use super::realtime::{RealTime, first};
use crate::content::KnownContent;
use crate::entry_change::{EntryChange, FileVersion};
use crate::history::{History, Operation, Outcome, ReplyBody, Step};
use crate::model::{self, Effect};
use crate::replay::Tree;
use crate::survey::Survey;
use crate::verdict::{CheckResult, Invariant};

/// The journal positions of a history's operations.
#[derive(Debug)]
pub struct Order {
    /// Each operation's position; for a write, that of its last record.
    pub seqs: Vec<Option<Seq>>,
    /// The unambiguous positions. Only these constrain other operations.
    pub exact_seqs: Vec<Option<Seq>>,
    /// Positions inside an atomic batch, which must never be visible.
    pub mid_batch_seqs: BTreeSet<Seq>,
    /// The content of each version written by the clients.
    pub contents: BTreeMap<FileVersion, KnownContent>,
    /// The position that created each version.
    pub version_seqs: BTreeMap<FileVersion, Seq>,
    /// The real-time bounds implied by these positions.
    pub real_time: RealTime,
    verdicts: [CheckResult; 3],
}

impl Order {
    /// Locates the writes in the journal as it stood after the clients stopped.
    pub fn of(history: &History, survey: &Survey) -> Self {
        let operations = &history.operations;
        let reported: Vec<Option<Seq>> = operations.iter().map(Operation::seq).collect();
        let mut search = Search {
            operations,
            seqs: reported.clone(),
            real_time: RealTime::new(operations, &reported),
            end: Seq(survey.early.len() as u64),
            claims: BTreeMap::new(),
            waiting: Vec::new(),
            open: Vec::new(),
            lost: Vec::new(),
            ambiguous: BTreeSet::new(),
            contents: BTreeMap::new(),
            version_seqs: versions_of(&survey.early),
            faults: Vec::new(),
        };
        search.claim_reported(history.began);
        let mut tree = Tree::new(survey.root);
        for record in &survey.early {
            if record.seq > history.began {
                search.place(&tree, record);
            }
            let _ = tree.apply(record); // A record that breaks a rule is reported by the checker of I-TREE.
        }
        search.report_unmatched();
        search.finish()
    }

    /// I-ACK, I-CAS, I-LIN.
    pub fn verdicts(&self) -> [CheckResult; 3] {
        self.verdicts.clone()
    }
}

/// A change whose position is not known.
struct UnplacedWrite {
    operation: usize,
    /// Exclusive lower bound.
    after: Seq,
    /// Exclusive upper bound. A write without a response may take effect at any later time.
    before: Seq,
}

struct Search<'a> {
    operations: &'a [Operation],
    seqs: Vec<Option<Seq>>,
    real_time: RealTime,
    /// The last position of the journal.
    end: Seq,
    /// The operation and step expected at each position.
    claims: BTreeMap<Seq, (usize, usize)>,
    /// Writes whose window has not opened, nearest last.
    waiting: Vec<UnplacedWrite>,
    /// Writes that may be at this position.
    open: Vec<UnplacedWrite>,
    /// Writes whose window has closed without a match.
    lost: Vec<UnplacedWrite>,
    /// Operations whose positions are interchangeable.
    ambiguous: BTreeSet<usize>,
    contents: BTreeMap<FileVersion, KnownContent>,
    version_seqs: BTreeMap<FileVersion, Seq>,
    faults: Vec<(Invariant, String)>,
}

impl Search<'_> {
    /// Assigns the reported positions and queues the writes without one.
    fn claim_reported(&mut self, began: Seq) {
        for (index, operation) in self.operations.iter().enumerate().filter(|(_, o)| o.is_write()) {
            let after = self.real_time.reported_before(operation.start_ms);
            let before = match (&operation.outcome, operation.seq()) {
                (Outcome::Refused(..), _) => continue,
                (Outcome::Done(..), Some(seq)) if seq > self.end || seq <= began => {
                    let end = self.end;
                    let text =
                        format!("{operation} was acknowledged at position {seq}, the journal ends at {end}");
                    self.faults.push((Invariant::Ack, text));
                    self.seqs[index] = None;
                    continue;
                }
                (Outcome::Done(..), Some(seq)) => {
                    self.claim(index, seq);
                    continue;
                }
                (Outcome::Done(..), None) => self.real_time.started_after(operation.end_ms),
                (Outcome::Unknown, _) => Seq(u64::MAX),
            };
            self.waiting.push(UnplacedWrite { operation: index, after, before });
        }
        self.waiting.sort_by_key(|unplaced| std::cmp::Reverse(unplaced.after));
    }

    /// Notes that an operation's last record is at `last`.
    fn claim(&mut self, index: usize, last: Seq) {
        self.seqs[index] = Some(last);
        if last > self.end {
            let (operation, end) = (&self.operations[index], self.end);
            self.faults
                .push((Invariant::Lin, format!("{operation} is half done, the journal ends at {end}")));
        }
        for step in 0..self.operations[index].steps().len() {
            let seq = Seq(first(&self.operations[index], last).0 + step as u64);
            if let Some((other, _)) = self.claims.insert(seq, (index, step)) {
                let (a, b) = (&self.operations[other], &self.operations[index]);
                self.faults.push((Invariant::Lin, format!("{a} and {b} are both at position {seq}")));
            }
        }
    }

    /// Finds the write behind a record. `tree` is the state before it.
    fn place(&mut self, tree: &Tree, record: &Record) {
        if let Some((index, step)) = self.claims.get(&record.seq).copied() {
            let operation = &self.operations[index];
            self.faults.extend(compare(tree, operation, step, record));
            return self.keep_content(&operation.steps()[step], record);
        }
        let seq = record.seq;
        self.open_until(seq);
        let fits =
            |unplaced: &&UnplacedWrite| would_produce(tree, &self.operations[unplaced.operation], 0, record);
        let fitting: Vec<usize> = self.open.iter().filter(fits).map(|unplaced| unplaced.operation).collect();
        if let Some(index) = fitting.first().copied() {
            if fitting.len() > 1 {
                self.ambiguous.extend(fitting);
            }
            self.open.retain(|unplaced| unplaced.operation != index);
            let steps = self.operations[index].steps();
            self.claim(index, Seq(seq.0 + steps.len() as u64 - 1));
            return self.keep_content(&steps[0], record);
        }
        let refused = |operation: &&Operation| matches!(operation.outcome, Outcome::Refused(..));
        let mut refused = self.operations.iter().filter(refused);
        let fault = match refused.find(|operation| would_produce(tree, operation, 0, record)) {
            Some(operation) => {
                let is_commit = matches!(operation.steps(), [Step::Commit { .. }]);
                let invariant = if is_commit { Invariant::Cas } else { Invariant::Lin };
                (invariant, format!("{operation} was refused, but is there at position {seq}"))
            }
            None => {
                (Invariant::Lin, format!("no request explains position {seq}: {}", describe_record(record)))
            }
        };
        self.faults.push(fault);
    }

    fn keep_content(&mut self, step: &Step, record: &Record) {
        let Some(version) = EntryChange::version(record) else { return };
        let content = match step {
            Step::Commit { content, .. } => Some(*content),
            Step::Restore(_, old) => self.contents.get(&(record.inode, *old)).copied(),
            _ => None,
        };
        self.contents.extend(content.map(|content| (version, content)));
    }

    /// Opens the windows that include `seq` and closes expired ones. Orders by earliest deadline, with
    /// acknowledged writes before indeterminate ones.
    fn open_until(&mut self, seq: Seq) {
        while let Some(unplaced) = self.waiting.pop_if(|unplaced| unplaced.after < seq) {
            let at = self.open.partition_point(|open| open.before <= unplaced.before);
            self.open.insert(at, unplaced);
        }
        let passed = self.open.partition_point(|open| open.before <= seq);
        self.lost.extend(self.open.drain(..passed));
    }

    fn report_unmatched(&mut self) {
        let left = self.lost.iter().chain(&self.open).chain(&self.waiting);
        let left = left.map(|unplaced| &self.operations[unplaced.operation]).filter(|o| o.is_done());
        let faults =
            left.map(|o| (Invariant::Ack, format!("{o} was acknowledged and is not in the journal")));
        self.faults.extend(faults);
    }

    /// Checks the positions against real time and builds the result.
    fn finish(mut self) -> Order {
        let is_certain =
            |(index, seq): (usize, &Option<Seq>)| seq.filter(|_| !self.ambiguous.contains(&index));
        let exact_seqs: Vec<Option<Seq>> = self.seqs.iter().enumerate().map(is_certain).collect();
        let real_time = RealTime::new(self.operations, &exact_seqs);
        let placed = |operation: &&Operation| !matches!(operation.outcome, Outcome::Refused(..));
        let writes = self.operations.iter().zip(&exact_seqs).filter(|(o, _)| o.is_write() && placed(o));
        let writes: Vec<_> = writes.filter_map(|(operation, seq)| Some((operation, (*seq)?))).collect();
        let violations =
            writes.iter().filter_map(|(operation, last)| real_time_violation(operation, *last, &real_time));
        self.faults.extend(violations.map(|text| (Invariant::Lin, text)));
        let acknowledged = self.operations.iter().filter(|o| o.is_write() && o.is_done()).count();
        let conditional = self.operations.iter().filter(|operation| is_conditional(operation)).count();
        let mut verdicts = [
            CheckResult::new(Invariant::Ack, "every acknowledged change is in the journal"),
            CheckResult::new(Invariant::Cas, "no silent overwrite"),
            CheckResult::new(Invariant::Lin, "every change is applied once, in real-time order"),
        ];
        for (verdict, exercised) in verdicts.iter_mut().zip([acknowledged, conditional, writes.len()]) {
            verdict.exercised = exercised as u64;
            let own = self.faults.iter().filter(|(invariant, _)| *invariant == verdict.invariant);
            verdict.violations.extend(own.map(|(_, text)| text.clone()));
        }
        let mid_batch_seqs = self.mid_batch_seqs();
        Order {
            seqs: self.seqs,
            exact_seqs,
            mid_batch_seqs,
            contents: self.contents,
            version_seqs: self.version_seqs,
            real_time,
            verdicts,
        }
    }

    fn mid_batch_seqs(&self) -> BTreeSet<Seq> {
        let last = |index: usize| self.operations[index].steps().len() - 1;
        let claims = self.claims.iter().filter(|(_, (index, step))| *step < last(*index));
        claims.map(|(seq, _)| *seq).collect()
    }
}

/// The versions in a journal, with their positions.
fn versions_of(journal: &[Record]) -> BTreeMap<FileVersion, Seq> {
    journal.iter().filter_map(|record| Some((EntryChange::version(record)?, record.seq))).collect()
}

/// Reports a position that violates real-time order.
fn real_time_violation(operation: &Operation, last: Seq, real_time: &RealTime) -> Option<String> {
    let first = first(operation, last);
    let (reported, future) =
        (real_time.reported_before(operation.start_ms), real_time.started_after(operation.end_ms));
    if reported >= first {
        return Some(format!(
            "{operation} is at position {first}, but {reported} had been reported before it began"
        ));
    }
    let is_too_late = operation.is_done() && future <= last;
    is_too_late
        .then(|| format!("{operation} is at position {last}, but {future} began after it had finished"))
}

/// Whether this is a conditional commit with a definite outcome.
fn is_conditional(operation: &Operation) -> bool {
    let is_commit = |step: &Step| matches!(step, Step::Commit { .. });
    operation.steps().iter().any(is_commit) && !matches!(operation.outcome, Outcome::Unknown)
}

/// Whether a step of an operation would produce this record.
fn would_produce(tree: &Tree, operation: &Operation, step: usize, record: &Record) -> bool {
    let Some(requested) = operation.steps().get(step) else { return false };
    let is_effect = model::effect(tree, requested).is_ok_and(|effect| effect.is(record));
    is_effect && shown_inode(operation, step).is_none_or(|inode| inode == record.inode)
}

/// The changed entry, as reported to the client.
fn shown_inode(operation: &Operation, step: usize) -> Option<InodeId> {
    match &operation.outcome {
        Outcome::Done(ReplyBody::Changed(inodes), _) => inodes.get(step).copied(),
        _ => None,
    }
}

/// Explains how the record at an operation's reported position differs from the operation.
fn compare(tree: &Tree, operation: &Operation, step: usize, record: &Record) -> Option<(Invariant, String)> {
    if would_produce(tree, operation, step, record) {
        return None;
    }
    let (requested, seq) = (&operation.steps()[step], record.seq);
    let effect = model::effect(tree, requested);
    let invariant = match (requested, EntryChange::of(record)) {
        (Step::Commit { base, .. }, EntryChange::Versioned { base: found, .. })
            if found.map(|found| (record.inode, found)) != *base =>
        {
            Invariant::Cas
        }
        _ => Invariant::Ack,
    };
    let should = match &effect {
        Ok(Effect { inode, change }) if *change == EntryChange::of(record) => {
            format!("of {inode:?}, the client was told {:?}", shown_inode(operation, step))
        }
        Ok(Effect { change, .. }) => format!("it should be {change:?}"),
        Err(kind) => format!("it should have been refused: {kind}"),
    };
    let was = if operation.is_done() { "was acknowledged" } else { "was started, and should end" };
    Some((
        invariant,
        format!("{operation} {was} at position {seq}, which is {}; {should}", describe_record(record)),
    ))
}

fn describe_record(record: &Record) -> String {
    format!("{:?} of {}", EntryChange::of(record), record.inode)
}
