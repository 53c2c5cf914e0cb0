//! Keeps a local directory from being taken for the shared folder that has its name (I-READERS).
//!
//! Files that the members have already are paired. The others move to where nobody else reads them.

use std::path::PathBuf;
use std::sync::Arc;

use client::Outline;
use env::mutant::Mutant;
use env::task::blocking;
use futures::FutureExt;
use proto::namespace::Kind;
use rules::ignore::IGNORE_FILE;
use rules::names::first_free;
use types::{ChunkId, Result};

use super::{Engine, Event};
use crate::config::Direction;
use crate::failure::{StepFailure, StepResult};
use crate::item::{Data, Fingerprint, Item, ItemId, Location, ROOT, Side};
use crate::limits::{HINT_DELAY, JOB_CHECK_PERIOD};
use crate::open::{FirstSync, KNOWN_SHARES, KnownShares};
use crate::remote::{Remote, VersionRef};
use crate::rewrite::Rewrite;
use crate::schedule::WaitReason;
use crate::status::ActivityKind;
use crate::transfer::Source;
use crate::trees::Trees;
use crate::unsent;

/// How the entries of a local directory relate to those of a shared folder.
#[derive(Debug, Default)]
struct Overlap {
    /// Some file is the same in both.
    has_equal: bool,
    /// One of those is an ignore file.
    has_rules: bool,
    /// The files that may be, each with its namesake.
    alike: Vec<(ItemId, ItemId)>,
    /// The outermost entries that the shared folder does not have.
    own: Vec<ItemId>,
}

impl Engine {
    /// Pairs the shared folder `id` with the new local directory `twin`, once that holds nothing of its own.
    pub(super) fn meet(&mut self, id: ItemId, item: &Item, twin: ItemId) -> StepResult {
        if self.journal.is_awaited_below(&self.store, id)? {
            return Err(StepFailure::Held(WaitReason::Journal));
        }
        if self.scanner.trees.contains(&ROOT) {
            return Err(StepFailure::Later(self.now + HINT_DELAY));
        }
        if self.journal.is_closed(id) {
            return self.keep_apart(twin, &[twin]);
        }
        if !self.may_join(item, twin)? {
            let Overlap { has_equal, has_rules, alike, mut own } = self.overlap(id, twin)?;
            self.compare(twin, &alike)?;
            own.extend(alike.into_iter().map(|(file, _)| file));
            if !own.is_empty() {
                let is_whole = !has_equal || self.is_indivisible(&own, has_rules)?;
                return self.keep_apart(twin, &if is_whole { vec![twin] } else { own });
            }
        }
        self.holds.compared.remove(&twin);
        Ok(Rewrite::Adopt(twin).apply(&mut self.store, id)?)
    }

    /// Whether the user has asked for it, or the directory was that very folder before the trees were forgotten.
    fn may_join(&self, share: &Item, twin: ItemId) -> Result<bool> {
        let (is_first, path) = (self.first_sync != FirstSync::Done, self.store.path(Side::Local, twin)?);
        let may = match self.store.setting::<KnownShares>(KNOWN_SHARES)? {
            _ if self.config.joins && self.config.direction == Direction::Upload => true,
            Some(known) => is_first && share.mount().is_some_and(|id| known.contains(&(path, id))),
            None => is_first && self.config.joins,
        };
        Ok(may || Mutant::FirstSyncJoins.is_planted())
    }

    fn overlap(&self, share: ItemId, twin: ItemId) -> Result<Overlap> {
        let (mut found, mut dirs) = (Overlap::default(), vec![(twin, share)]);
        while let Some((dir, parent)) = dirs.pop() {
            for (id, item) in self.store.local_entries(dir)? {
                let local = item.node(Side::Local)?;
                let at = Location { parent, name: local.at.name.clone() };
                let namesake = self.store.occupants(Side::Remote, &at, self.folder.rules)?.into_iter().next();
                let Some((other, theirs)) = namesake.filter(|(other, theirs)| {
                    let are_new = item.is_unsent() && theirs.local.is_none() && theirs.base.is_none();
                    are_new && theirs.kind == item.kind && !self.journal.is_closed(*other)
                }) else {
                    found.own.push(id);
                    continue;
                };
                let size = item.fingerprint.map(|fingerprint| fingerprint.size);
                if item.kind == Kind::Dir {
                    dirs.push((id, other));
                } else if local.data.is_same(&theirs.node(Side::Remote)?.data) {
                    found.has_equal = true;
                    found.has_rules |= at.name == IGNORE_FILE;
                } else if item.kind == Kind::File && size == Some(theirs.remote_entry()?.size) {
                    found.alike.push((id, other));
                } else {
                    found.own.push(id);
                }
            }
        }
        Ok(found)
    }

    /// Whether moving only these entries would split a repository, or part ignored files from their rules.
    fn is_indivisible(&self, own: &[ItemId], has_rules: bool) -> Result<bool> {
        for id in own {
            let item = self.store.item(*id)?;
            if item.node(Side::Local)?.at.name == IGNORE_FILE
                || (has_rules && item.kind == Kind::Dir)
                || self.git_path(*id)?.is_some()
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Fails until the files that are alike have been compared in the background.
    fn compare(&mut self, twin: ItemId, alike: &[(ItemId, ItemId)]) -> StepResult {
        match self.holds.compared.get(&twin) {
            Some(false) => return Err(StepFailure::Later(self.now + JOB_CHECK_PERIOD)),
            None if !alike.is_empty() => {}
            _ => return Ok(()),
        }
        let mut pairs = Vec::new();
        for &(id, other) in alike {
            let (item, theirs) = (self.store.item(id)?, self.store.item(other)?);
            let Some(root) = theirs.node(Side::Remote)?.data.root() else { continue };
            match self.source(id, &item, false) {
                Ok(source) => {
                    pairs.push((id, source, self.download_spec(other, &theirs, &root)?.version, root))
                }
                Err(StepFailure::Blocked(_)) => {}
                Err(failure) => return Err(failure),
            }
        }
        self.holds.compared.insert(twin, false);
        self.jobs.push(
            find_equal(self.remote.clone(), pairs).map(move |equal| Event::Compared(twin, equal)).boxed(),
        );
        Err(StepFailure::Later(self.now + JOB_CHECK_PERIOD))
    }

    pub(super) fn compared(
        &mut self,
        twin: ItemId,
        equal: Result<Vec<(ItemId, Fingerprint, Data)>>,
    ) -> Result<()> {
        let Ok(equal) = equal else {
            self.holds.compared.remove(&twin);
            self.journal.refresh();
            return Ok(());
        };
        self.holds.compared.insert(twin, true);
        self.schedule.retry_now();
        equal.into_iter().try_for_each(|(id, fingerprint, data)| self.record_content(id, fingerprint, data))
    }

    /// Moves entries of a directory, or itself, to a numbered one. If others would read that, they are set aside instead.
    fn keep_apart(&mut self, twin: ItemId, own: &[ItemId]) -> StepResult {
        if self.config.direction == Direction::Upload {
            let text = "a shared folder has this name, and its members would get your files: rename yours, or add the \
                folder again with --join";
            return Err(StepFailure::Blocked(text.to_owned()));
        }
        let is_private = self.is_private_at(twin)?;
        let (item, top) = (self.store.item(twin)?, self.folder.path(&self.store, twin)?);
        let at = &item.node(Side::Local)?.at;
        let target = match is_private {
            true => self.free_sibling(at)?,
            false => unsent::place(&self.folder, &self.store, &self.folder.rules.to_disk(&at.name))?,
        };
        self.holds.compared.remove(&twin);
        self.scanner.trees.insert(ROOT);
        for id in own {
            let path = self.folder.path(&self.store, *id)?;
            let mut to = target.clone();
            to.extend(path.strip_prefix(&top).into_iter().flatten());
            unsent::move_durably(&self.folder, &path, &to)?;
            if !is_private {
                self.forget_local(*id)?;
            }
        }
        self.note_place(&target, if is_private { ActivityKind::KeptApart } else { ActivityKind::Unsent });
        Err(StepFailure::Later(self.now + HINT_DELAY))
    }

    /// A numbered path that is free on both sides.
    fn free_sibling(&self, at: &Location) -> Result<PathBuf> {
        let dir = self.folder.path(&self.store, at.parent)?;
        let path = |name: &str| dir.join(&*self.folder.rules.to_disk(name));
        Ok(path(&first_free(&at.name, |name| {
            let at = Location { parent: at.parent, name: name.to_owned() };
            let is_taken = self.store.similar(Side::Remote, &at).is_ok_and(|found| !found.is_empty());
            !is_taken && !self.folder.volume.exists(&path(name))
        })))
    }
}

/// The files that hold what their versions do. Fails only if the cluster does not answer.
async fn find_equal(
    remote: Arc<dyn Remote>,
    pairs: Vec<(ItemId, Source, VersionRef, ChunkId)>,
) -> Result<Vec<(ItemId, Fingerprint, Data)>> {
    let mut equal = Vec::new();
    for (id, source, version, root) in pairs {
        let fingerprint = source.fingerprint;
        let read = blocking(move || Ok(source.digest(&[]).ok().zip(source.open().ok()))).await?;
        let Some((found, file)) = read else { continue };
        // The same bytes have another root if they were chunked differently.
        let answer =
            if found == root { Ok(Some(Outline::default())) } else { remote.compare(version, file).await };
        match answer {
            Ok(Some(_)) => equal.push((id, fingerprint, Data::File(root))),
            Err(error) if error.is_transient() => return Err(error),
            _ => {}
        }
    }
    Ok(equal)
}
