//! Settles two edits of one item, and counts the conflicts that are still open.

use client::{NameRules, StoredFile, conflicts};
use futures::future::FutureExt;
use proto::namespace::{Attributes, Expect};
use rules::merge::{Merge, mark_merged};
use types::{Result, numbered};

use super::push::{commit, expect};
use super::{Engine, Event};
use crate::apply::check_unused;
use crate::commit::BatchPurpose;
use crate::config::Direction;
use crate::failure::{StepFailure, StepResult};
use crate::item::{Data, Item, ItemId, Location, Sent, Side};
use crate::open::FirstSync;
use crate::status::ActivityKind;
use crate::transfer::{self, Divergence, Prepared, Verdict, data_of};
use crate::trees::Trees;

impl Engine {
    /// Settles two edits of one item.
    pub(super) fn reconcile(&mut self, id: ItemId, item: &Item) -> StepResult {
        let (local, remote) = (item.node(Side::Local)?, item.node(Side::Remote)?);
        let Data::File(theirs) = &remote.data else {
            // If a link has two targets, the cluster's wins and the local one goes to the trash.
            return Ok(self.mark_replaceable(id, local.data.clone())?);
        };
        // Each further write would be another conflict.
        check_unused(&self.folder, &self.folder.path(&self.store, id)?)?;
        match self.prepared.remove(&id) {
            Some(Prepared::Verdict(fingerprint, content, verdict))
                if Some(fingerprint) == item.fingerprint && content == *theirs =>
            {
                match *verdict {
                    Verdict::Equal(outline) => {
                        self.store.set_outline(id, theirs, &outline)?;
                        Ok(self.record_content(id, fingerprint, remote.data.clone())?)
                    }
                    Verdict::Outdated => Ok(self.mark_replaceable(id, local.data.clone())?),
                    Verdict::Superseded(theirs) => {
                        self.keep_tip(id, &theirs)?;
                        Ok(self.mark_replaceable(id, local.data.clone())?)
                    }
                    Verdict::Merged(mine, merged) => {
                        self.record_content(id, fingerprint, data_of(&mine))?;
                        self.push_merge(id, item, mine, merged)
                    }
                    Verdict::Conflict(mine) => self.push_conflict(id, item, mine),
                    Verdict::Different => Err(self.wrong_way()),
                }
            }
            _ => {
                let git = self.git_path(id)?.map(|path| path.role);
                let divergence = Divergence {
                    source: self.source(id, item, false)?,
                    mine: local.data.clone(),
                    base: item.base.as_ref().map_or(Data::Unknown, |base| base.data.clone()),
                    theirs: self.download_spec(id, item, theirs)?,
                    merge: Merge::of(&self.store.path(Side::Remote, id)?, git, self.config.merges),
                    may_upload: self.config.direction != Direction::Download,
                };
                let (size, remote) = (divergence.source.fingerprint.size, self.remote.clone());
                self.start(id, Side::Local, size, |_| transfer::reconcile(remote, divergence).boxed())
            }
        }
    }

    /// Commits the local edit and then the merge, so that both sides stay in the history.
    pub(super) fn push_merge(
        &mut self,
        id: ItemId,
        item: &Item,
        mine: StoredFile,
        merged: StoredFile,
    ) -> StepResult {
        let (entry, (namespace, path)) = (item.remote_entry()?, self.locate(&item.node(Side::Remote)?.at)?);
        let attributes = self.attributes(id, item)?;
        self.set_sent(id, Some(Sent::Update(data_of(&mine), item.changed_mode())))?;
        let mut now = Attributes { modified: self.env.clock.wall().into(), ..attributes.clone() };
        mark_merged(&mut now, entry.version.next().next(), &self.config.device);
        let first = commit(path.clone(), expect(item), mine, attributes);
        let second = commit(path, Expect::Version(entry.inode, entry.version.next()), merged, now);
        self.commits.add(namespace, id, BatchPurpose::Merge, vec![first, second], None);
        let is_gits = self.git_path(id)?.is_some();
        Ok(self.note_sending(id, if is_gits { ActivityKind::Uploaded } else { ActivityKind::Merged })?)
    }

    /// Puts the local edit into the conflict list, or beside the file.
    pub(super) fn push_conflict(&mut self, id: ItemId, item: &Item, mine: StoredFile) -> StepResult {
        let (at, attributes) = (&item.node(Side::Remote)?.at, self.attributes(id, item)?);
        let (namespace, path) = self.locate(at)?;
        let purpose = BatchPurpose::Conflict(item.node(Side::Local)?.data.clone());
        let Some(name) = self.copy_name(id, item, &attributes)? else {
            let (inode, StoredFile { manifest, receipts, .. }) = (item.remote_entry()?.inode, mine);
            let ops =
                conflicts::record_ops(inode, &path, &self.config.device, manifest, receipts, attributes);
            self.commits.add(namespace, id, purpose, ops.map_err(StepFailure::Failed)?, None);
            return Ok(self.note_sending(id, ActivityKind::Conflict)?);
        };
        let name = self.copies.find(&self.store, at, &data_of(&mine))?.unwrap_or(name);
        let (copy, expect) = self.free_location(Location { parent: at.parent, name }, &data_of(&mine))?;
        let op = commit(self.locate(&copy)?.1, expect, mine, attributes);
        self.commits.add(namespace, id, purpose, vec![op], self.parent_of(&copy)?);
        Ok(self.note_arrival(id, &copy, ActivityKind::KeptBoth)?)
    }

    /// The name under which the losing content stays beside the file, if it does. A retry gets the same name.
    fn copy_name(&self, id: ItemId, item: &Item, attributes: &Attributes) -> Result<Option<String>> {
        let (name, device) = (&item.node(Side::Remote)?.at.name, &self.config.device);
        let is_first = self.first_sync != FirstSync::Done
            && item.base.as_ref().is_none_or(|base| base.data == Data::Unknown);
        // Git would stumble over a copy.
        let has_copy = (is_first || self.config.conflict_copies) && self.git_path(id)?.is_none();
        Ok(has_copy.then(|| conflicts::copy_name(name, device, attributes.modified.millis())))
    }

    /// The location, numbered until it is free in the cluster or already holds `data`.
    fn free_location(&self, wanted: Location, data: &Data) -> Result<(Location, Expect)> {
        let (mut at, mut number) = (wanted.clone(), 1);
        loop {
            match self.store.occupants(Side::Remote, &at, NameRules::default())?.first() {
                None => return Ok((at, Expect::Absent)),
                Some((_, item)) if item.node(Side::Remote)?.data == *data => return Ok((at, expect(item))),
                Some(_) => number += 1,
            }
            at.name = numbered(&wanted.name, number);
        }
    }

    /// Asks for the number of conflicts in each namespace in which it may have changed.
    pub(super) fn count_conflicts(&mut self) {
        self.open_conflicts.retain(|top, _| self.journal.follows(*top));
        for (top, position) in self.journal.take_uncounted(|top| !self.counting.contains(&top)) {
            let remote = self.remote.clone();
            self.counting.insert(top);
            let count = async move {
                let all = remote.list_conflicts(position.namespace).await;
                all.map(|all| all.iter().filter(|conflict| conflict.path.is_within(&position.path)).count())
            };
            self.jobs.push(count.map(move |count| Event::Counted(top, count)).boxed());
        }
    }

    pub(super) fn counted(&mut self, top: ItemId, count: Result<usize>) {
        self.counting.remove(&top);
        match count {
            Ok(count) => _ = self.open_conflicts.insert(top, count as u64),
            Err(error) if error.is_transient() => self.journal.recount(top),
            Err(error) => tracing::warn!(%error, "cannot count the conflicts"),
        }
    }
}
