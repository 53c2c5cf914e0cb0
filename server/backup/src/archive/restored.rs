//! The rows that a restored cluster begins with: those of a past state, with later restrictions in force (I-ERASE).

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

use bytes::Bytes;
use env::mutant::Mutant;
use kv::{Order, Overlay, Read};
use proto::audit::AuditEvent;
use proto::map::PartitionKind;
use tree::cut::{self, AccessDifference, BucketNarrowing, Hindsight, Trees};
use tree::restore::{rewrite, rewrites};
use types::{Epoch, PartitionId, Result, Slot};

use super::outlook::Outlook;
use super::recovery::Recovery;
use super::replay::PastState;
use crate::limits::RESTORED_PAGE_COUNT;
use crate::verify::Rows;

/// What a restore adds to the past.
#[derive(Clone, Debug)]
pub struct RestoreTerms {
    /// The epoch of the restored cluster.
    pub epoch: Epoch,
    /// The restore itself, for the audit log.
    pub event: AuditEvent,
    /// The rules for S3's documents.
    pub narrowing: BucketNarrowing,
}

type Partitions<'a> = BTreeMap<PartitionId, Overlay<'a>>;

impl Recovery {
    /// Yields the rows of each tree partition that it is for, in pages and in key order. Returns the differences in access. Blocks.
    pub fn read_trees(
        &self,
        terms: &RestoreTerms,
        mut on_page: impl FnMut(PartitionId, Rows) -> Result<()>,
    ) -> Result<BTreeSet<AccessDifference>> {
        let ((restored, differences), newest) = (self.carried(terms)?, self.newest.trees());
        // A partition from a later split has only its audit log, and one whose split a restore has undone keeps its own.
        for id in BTreeSet::from_iter(
            restored.keys().chain(newest.keys()).copied().filter(|id| self.selection.has(*id)),
        ) {
            let carried = restored.get(&id).map(|rows| rows as &dyn Read);
            let mut log = Overlay::new(newest.get(&id).copied().or(carried).expect("one of them has it"));
            if id == self.then.owners.partition(Slot::default()) {
                let noted = cut::audit(&log, self.newest.level, terms.event.clone())?;
                rewrite(&mut log, noted);
            }
            let (mut start, mut on_page) = (Vec::new(), |rows| on_page(id, rows));
            for prefix in cut::newest_prefixes() {
                carried.iter().try_for_each(|rows| read_range(*rows, &start, &prefix, &mut on_page))?;
                start = kv::prefix_end(&prefix);
                read_range(&log, &prefix, &start, &mut on_page)?;
            }
            carried.iter().try_for_each(|rows| read_range(*rows, &start, b"", &mut on_page))?;
        }
        Ok(differences)
    }

    /// Like [`Recovery::read_trees`], for the root, which is the newest.
    pub fn read_root(&self, mut on_page: impl FnMut(Rows) -> Result<()>) -> Result<()> {
        read_range(self.newest.root(), b"", b"", &mut on_page)
    }

    /// What its own partitions tell the others. Blocks.
    pub(super) fn own_outlook(&self) -> Result<Outlook> {
        let then = self.then.settled()?;
        let then = trees(&self.then, &then);
        let mut outlook = Outlook { unerased: then.unerased(&self.legacy.erased)?, ..Outlook::default() };
        for (at, end) in self.ends.iter().enumerate() {
            if end.progress()? != self.then.progress()? {
                outlook.hindsights.insert(at, Hindsight::of(&then, &trees(end, &end.settled()?))?);
            }
        }
        Ok(outlook)
    }

    fn carried(&self, terms: &RestoreTerms) -> Result<(Partitions<'_>, BTreeSet<AccessDifference>)> {
        let (mut restored, mut differences, now) = (self.then.settled()?, BTreeSet::new(), terms.event.time);
        let ids = Vec::from_iter(restored.keys().copied());
        if Mutant::RevocationsForgotten.is_planted() {
            return Ok((restored, differences));
        }
        let outlook = match &self.outlook {
            Some(told) => Cow::Borrowed(told),
            None => Cow::Owned(self.own_outlook()?),
        };
        for (at, hindsight) in &outlook.hindsights {
            let end = &self.ends[*at];
            let later = end.settled()?;
            for id in &ids {
                // Later rows need their level, and a folder that is closed again needs an id that is new.
                let rows = restored.get_mut(id).expect("it is one of the keys");
                let level = tree::level(rows)?.max(end.level);
                rewrite(rows, rewrites(PartitionKind::Tree, level, terms.epoch));
                let states = (&trees(&self.then, &restored), &trees(end, &later), hindsight);
                let (changes, noted) = cut::carry_forward(*id, states, now, terms.narrowing)?;
                restored.entry(*id).and_modify(|rows| rows.absorb(changes));
                differences.extend(noted);
            }
        }
        let erase =
            |id: &PartitionId| cut::erase_again(*id, &trees(&self.then, &restored), &outlook.unerased, now);
        let erasures = ids.iter().map(erase).collect::<Result<Vec<_>>>()?;
        restored.values_mut().zip(erasures).for_each(|(rows, changes)| rows.absorb(changes));
        if !outlook.hindsights.is_empty() || !self.legacy.erased.is_empty() {
            let (then, last) = (self.then.settled()?, self.newest.settled()?);
            let (then, last) = (trees(&self.then, &then), trees(&self.newest, &last));
            differences.extend(trees(&self.then, &restored).differences(&then, &last, terms.narrowing)?);
        }
        Ok((restored, differences))
    }
}

impl PastState {
    /// The tree partitions, each with only the slots that it owns.
    pub(super) fn settled(&self) -> Result<BTreeMap<PartitionId, Overlay<'_>>> {
        let settle = |(partition, rows)| {
            let mut settled = Overlay::new(rows);
            settled.absorb(cut::settle(rows, partition, &self.owners)?);
            Ok((partition, settled))
        };
        self.trees().into_iter().map(settle).collect()
    }
}

fn trees<'a>(state: &'a PastState, settled: &'a BTreeMap<PartitionId, Overlay<'_>>) -> Trees<'a> {
    Trees {
        owners: &state.owners,
        states: settled.iter().map(|(id, rows)| (*id, rows as &dyn Read)).collect(),
    }
}

fn read_range(
    state: &dyn Read,
    start: &[u8],
    end: &[u8],
    on_page: &mut dyn FnMut(Rows) -> Result<()>,
) -> Result<()> {
    let mut start = start.to_vec();
    loop {
        let mut rows = Rows::new();
        state.scan(&start, end, Order::Forward, &mut |key, value| {
            rows.push((Bytes::copy_from_slice(key), Bytes::copy_from_slice(value)));
            if rows.len() < RESTORED_PAGE_COUNT { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        })?;
        let Some((last, _)) = rows.last() else { return Ok(()) };
        start = [&last[..], &[0]].concat();
        on_page(rows)?;
    }
}
