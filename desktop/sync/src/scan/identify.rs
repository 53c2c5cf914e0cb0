//! Decides which item each entry on disk is: the same, edited, replaced by a save, moved, or new.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::path::Path;

use env::mutant::Mutant;
use env::volume::FileStatus;
use proto::namespace::{Kind, mounted};
use proto::saves::is_backup;
use rules::database::{SIDE_FILE_IN_USE, SideFile};
use rules::git::{COMMON_DIR, GitPath, REFTABLE, REFTABLE_STAYS, REPOSITORY_DOUBTFUL};
use rules::ignore::{is_provisional, stays_synced_as};
use rules::office::is_owner_file;
use types::{Name, Nanos, Result};

use super::evidence::Arrival;
use super::{Scan, is_file_of};
use crate::database::side_file;
use crate::git::{is_config, locate_on_disk, stays_local};
use crate::item::{Data, Fingerprint, Item, ItemId, Location, Side, TreeNode, local_kind};
use crate::limits::CLOCK_SETBACK_MAX;
use crate::local::STATE_DIR;
use crate::trees::Trees;
use crate::unsent::is_unsent_dir;

impl Scan<'_> {
    /// Compares entries of a directory with the items that the same names referred to.
    pub(super) fn compare(
        &mut self,
        dir: ItemId,
        path: &Path,
        known: Vec<(ItemId, Item)>,
        mut found: Vec<(OsString, FileStatus)>,
        is_deep: bool,
    ) -> Result<()> {
        let rules = self.folder.rules;
        let name_of = |item: &Item| item.local.as_ref().map(|node| rules.key(&node.at.name).into_owned());
        let present = known.into_iter().filter(|(id, _)| !self.missing.contains(id));
        let mut known: BTreeMap<_, _> =
            present.filter_map(|(id, item)| Some((name_of(&item)?, (id, item)))).collect();
        let mut arrivals = Vec::new();
        let prefix = format!("{}/", self.store.path(Side::Local, dir)?).trim_start_matches('/').to_owned();
        let repository = locate_on_disk(self.folder, &format!("{prefix}{COMMON_DIR}"));
        found.sort_unstable_by(|a, b| a.0.cmp(&b.0));
        for (listed, status) in found {
            let at = Location { parent: dir, name: rules.to_cluster(&listed.to_string_lossy()) };
            let is_link = local_kind(&status) == Some(Kind::Symlink);
            if rules.collide(&at.name, STATE_DIR) {
                continue;
            }
            if let Some(repository) = &repository
                && stays_local(self.folder, &format!("{prefix}{}", at.name), is_link)
            {
                let dir = (local_kind(&status) == Some(Kind::Dir)).then(|| path.join(&listed));
                self.note_gits(at, dir.as_deref(), repository);
                continue;
            }
            let is_dir = local_kind(&status) == Some(Kind::Dir);
            self.scanner.owner_files.extend((!is_dir && is_owner_file(&at.name)).then(|| at.clone()));
            // An alias has more bytes than its name.
            let name =
                if listed.to_str().is_some() { Name::parse(&at.name) } else { Name::parse_os(&listed) };
            let kind = match (name, local_kind(&status)) {
                (Ok(_), Some(kind)) => kind,
                (name, _) => {
                    let special = || "pipes, sockets and devices are not synced".to_owned();
                    if !self.is_ignored(&at, false)? {
                        self.scanner
                            .skipped
                            .insert(at, name.err().map_or_else(special, |e| e.message().to_owned()));
                    }
                    continue;
                }
            };
            let old = known.remove(&*rules.key(&at.name));
            // A file system that is mounted over a directory shows the identity of its own root.
            let is_same = self.folder.guarantees.keeps_ids
                && old.as_ref().is_some_and(|(_, item)| is_file_of(item, &status));
            if kind == Kind::Dir && !is_same && self.folder.is_mount_point(&path.join(&listed)) {
                if !self.is_ignored(&at, true)? {
                    self.scanner
                        .skipped
                        .insert(at, "another file system is mounted here, which is not synced".into());
                }
                continue;
            }
            let is_new = old.as_ref().is_none_or(|(_, item)| item.is_unsent());
            if is_new && self.is_left_out(&at, &path.join(&listed), kind, old.is_some())? {
                self.missing.extend(old.map(|(id, _)| id));
                continue;
            }
            match old {
                Some((id, item))
                    if !self.folder.guarantees.keeps_ids && self.keeps_path(id, &item, &status)? =>
                {
                    self.observe_by_path((id, item), at, (path, &listed), &status, is_deep)?;
                }
                Some((id, item)) if is_same => {
                    self.stack.extend((is_deep && kind == Kind::Dir).then_some(id));
                    self.observe(id, item, at, path, &status)?;
                }
                old => {
                    self.missing.extend(old.iter().map(|(id, _)| *id));
                    // An empty directory in place of a shared folder must not delete the members' files.
                    let old = old.filter(|(_, item)| item.kind == kind && item.mount().is_none());
                    let predecessor = old.map(|(id, item)| (id, item.fingerprint.unwrap_or_default()));
                    arrivals.push(Arrival { at, status, kind, predecessor });
                }
            }
        }
        self.missing.extend(known.into_values().map(|(id, _)| id));
        if self.folder.guarantees.keeps_ids {
            return self.identify(path, arrivals);
        }
        for arrival in arrivals {
            let is_wanted = self.is_wanted(&arrival)?;
            if is_wanted || self.may_be_renamed(&arrival) {
                self.evidence.defer(arrival, path, is_wanted);
            }
        }
        Ok(())
    }

    /// Reports an entry that stays on its device for Git's sake, unless that goes without saying.
    fn note_gits(&mut self, at: Location, dir: Option<&Path>, repository: &GitPath) {
        let is_empty = || dir.is_some_and(|dir| self.folder.volume.list(dir).is_ok_and(|all| all.is_empty()));
        if at.name == REFTABLE {
            self.scanner.skipped.insert(at, REFTABLE_STAYS.to_owned());
        } else if !repository.is_certain(|path| is_config(self.folder, path)) && !is_empty() {
            self.scanner.skipped.insert(at, REPOSITORY_DOUBTFUL.to_owned());
        }
    }

    /// Whether an entry that the cluster has not heard of stays out of the tree: work that was set aside, a
    /// database's side file, or one that `is_known` from before the rules that ignore it.
    fn is_left_out(&mut self, at: &Location, path: &Path, kind: Kind, is_known: bool) -> Result<bool> {
        if kind == Kind::Dir && is_unsent_dir(self.folder, at) {
            self.scanner.unsent_dirs.insert(at.clone());
            return Ok(true);
        }
        if let Some(side) = side_file(&*self.folder.volume, path, path) {
            if side == SideFile::Live && !self.is_database_ignored(at)? {
                self.scanner.skipped.insert(at.clone(), SIDE_FILE_IN_USE.to_owned());
            }
            return Ok(true);
        }
        // Under a bad ignore file a directory stays, since synced files may have been moved into it.
        Ok(is_known
            && self.is_ignored(at, kind == Kind::Dir)?
            && (kind != Kind::Dir || matches!(self.rules, Some((_, Ok(_)))))
            && self.store.occupants(Side::Remote, at, self.folder.rules)?.is_empty())
    }

    fn is_database_ignored(&mut self, side: &Location) -> Result<bool> {
        let name = side.name.rsplit_once('-').map_or("", |(database, _)| database).to_owned();
        let at = Location { parent: side.parent, name };
        Ok(self.store.occupants(Side::Local, &at, self.folder.rules)?.is_empty()
            && self.is_ignored(&at, false)?)
    }

    /// A file that replaces another is a save of that file, even if the old one lives on as a backup. Only in a
    /// swap or a chain of renames, where both are known and the old one's name is no backup's, does each keep its
    /// identity. A directory always does.
    fn identify(&mut self, path: &Path, arrivals: Vec<Arrival>) -> Result<()> {
        let renamed = arrivals.iter().filter(|arrival| !is_backup(&arrival.at.name));
        let arrived: BTreeSet<u64> = renamed.map(|arrival| arrival.status.id.inode).collect();
        let mut rest = Vec::new();
        for arrival in arrivals {
            match arrival.predecessor.filter(|_| arrival.kind != Kind::Dir) {
                Some((id, old)) if !arrived.contains(&old.inode) || self.moved_item(&arrival)?.is_none() => {
                    self.claim(id, arrival, path, false)?;
                }
                _ => rest.push(arrival),
            }
        }
        let mut unknown = Vec::new();
        for arrival in rest {
            let is_wanted = arrival.predecessor.is_some() || self.is_wanted(&arrival)?;
            let may_move = is_wanted || self.may_be_renamed(&arrival);
            let moved = if may_move { self.moved_item(&arrival)? } else { None };
            match moved {
                Some(id) if !is_wanted && self.awaits_save(id, &arrival)? => {}
                Some(id) => {
                    self.scanner.skipped.remove(&arrival.at);
                    self.claim(id, arrival, path, true)?;
                }
                None if is_wanted => unknown.push(arrival),
                None => {}
            }
        }
        for arrival in unknown {
            let predecessor = arrival.predecessor.map(|(id, _)| id).filter(|id| self.missing.contains(id));
            let id = predecessor.unwrap_or_else(|| self.store.new_id());
            self.claim(id, arrival, path, false)?;
        }
        Ok(())
    }

    /// The item that was moved here, if any. A hard link leaves the original in place, so it is new.
    fn moved_item(&self, arrival: &Arrival) -> Result<Option<ItemId>> {
        for id in self.store.with_local_inode(arrival.status.id.inode)? {
            let item = self.store.item(id)?;
            if is_file_of(&item, &arrival.status)
                && !self.is_in_place(id, &item)
                && self.store.lineage(Side::Local, arrival.at.parent)?.iter().all(|(above, _)| *above != id)
            {
                return Ok(Some(id));
            }
        }
        Ok(None)
    }

    /// Ignore rules apply only to names that the cluster does not have.
    fn is_wanted(&mut self, arrival: &Arrival) -> Result<bool> {
        let is_ignored = self.is_ignored(&arrival.at, arrival.kind == Kind::Dir)?;
        let is_doubtful = is_ignored || (arrival.kind == Kind::File && is_provisional(&arrival.at.name));
        if !is_doubtful || !self.store.occupants(Side::Remote, &arrival.at, self.folder.rules)?.is_empty() {
            return Ok(true);
        }
        if is_ignored {
            return self.note_abandoned(arrival).map(|()| false);
        }
        Ok(!self.is_resting(arrival)?)
    }

    /// A bad ignore file or a built-in rule holds back what is new, but must not turn a rename into a deletion.
    fn may_be_renamed(&self, arrival: &Arrival) -> bool {
        matches!(self.rules, Some((_, Err(_))))
            || (arrival.kind != Kind::Dir && stays_synced_as(&arrival.at.name))
    }

    /// A bad ignore file excludes everything new, since it may have been meant to keep secrets.
    fn is_ignored(&mut self, at: &Location, is_dir: bool) -> Result<bool> {
        let rules = match self.rules.take() {
            Some((dir, rules)) if dir == at.parent => rules,
            _ => self.scanner.rules(self.folder, self.store, at.parent)?,
        };
        let is_ignored = match &rules {
            Ok((rules, prefix)) => {
                !crate::git::takes(self.folder, rules, &format!("{prefix}{}", at.name), is_dir)
            }
            Err(error) => {
                self.scanner.skipped.insert(at.clone(), error.message().to_owned());
                true
            }
        };
        self.rules = Some((at.parent, rules));
        Ok(is_ignored)
    }

    pub(super) fn claim(&mut self, id: ItemId, arrival: Arrival, path: &Path, is_moved: bool) -> Result<()> {
        let Arrival { at, status, kind, .. } = arrival;
        let item = self.store.find(id)?.map_or_else(|| Item::new(kind), |item| (*item).clone());
        self.missing.remove(&id);
        self.rules.take_if(|_| kind == Kind::Dir && is_moved);
        match kind {
            Kind::Dir if is_moved && item.local.is_some() && self.folder.guarantees.keeps_ids => {
                self.scanner.trees.insert(id);
            }
            Kind::Dir => self.stack.push(id),
            _ => {}
        }
        self.observe(id, item, at, path, &status)
    }

    /// Records an item's place and status. `path` is its directory's path.
    pub(super) fn observe(
        &mut self,
        id: ItemId,
        item: Item,
        at: Location,
        path: &Path,
        status: &FileStatus,
    ) -> Result<()> {
        let (rules, fingerprint, old) = (self.folder.rules, Fingerprint::from(status), item.local.as_ref());
        let is_same = |old: Fingerprint| match self.folder.guarantees.keeps_ids {
            _ if Mutant::SizeOnlyStamp.is_planted() => old.size == fingerprint.size,
            true => old == fingerprint,
            false => old.looks_like(&fingerprint),
        };
        let is_unchanged = item.fingerprint.is_some_and(is_same)
            && !(item.kind == Kind::File && self.may_hide_edit(&at, path, &fingerprint));
        let is_retimed =
            |old: Fingerprint| old.size == fingerprint.size && old.modified != fingerprint.modified;
        if item.kind == Kind::File && item.base.is_some() && item.fingerprint.is_some_and(is_retimed) {
            self.scanner.retimed.push(id);
        }
        if item.kind == Kind::File && old.is_some() && !is_unchanged && self.folder.guarantees.keeps_ids {
            self.note_links(id, fingerprint)?;
        }
        let is_at = |old: &&Location| old.parent == at.parent && rules.is_spelling_of(&at.name, &old.name);
        let place = old.map(|old| &old.at).filter(is_at);
        let is_executable = match self.folder.has_modes {
            true => item.kind == Kind::File && status.mode & 0o100 != 0,
            false => old.or(item.base.as_ref()).is_some_and(|old| old.is_executable),
        };
        let data = match (old.filter(|_| is_unchanged), item.kind) {
            (Some(old), _)
                if place.is_some()
                    && old.is_executable == is_executable
                    && item.fingerprint == Some(fingerprint) =>
            {
                return Ok(());
            }
            (Some(old), _) => old.data.clone(),
            (None, Kind::Dir) => Data::Dir,
            (None, Kind::File) => Data::Unknown,
            (None, Kind::Symlink) => {
                let target = self.folder.volume.read_link(&path.join(&*rules.to_disk(&at.name))).ok();
                let target = target.and_then(|target| target.into_os_string().into_string().ok());
                // The cluster would take such a target for a shared folder.
                let Some(target) = target.filter(|target| mounted(target).is_none()) else {
                    self.scanner
                        .skipped
                        .insert(at, "the link's target is unreadable, reserved or not UTF-8".into());
                    return Ok(());
                };
                Data::Link(target)
            }
        };
        let local = Some(TreeNode { at: place.cloned().unwrap_or(at), data, is_executable });
        self.store.put(id, Item { local, fingerprint: Some(fingerprint), ..item })
    }

    /// Has the other names of a changed file scanned.
    fn note_links(&mut self, id: ItemId, fingerprint: Fingerprint) -> Result<()> {
        for other in self.store.with_local_inode(fingerprint.inode)?.into_iter().filter(|other| *other != id)
        {
            let item = self.store.item(other)?;
            if item.local.is_some()
                && item.fingerprint.is_some_and(|old| old.is_same_file(&fingerprint) && old != fingerprint)
            {
                self.scanner.linked.push(self.folder.path(self.store, other)?);
            }
        }
        Ok(())
    }

    /// Whether a file may have been written although its fingerprint is the same.
    fn may_hide_edit(&self, at: &Location, dir: &Path, fingerprint: &Fingerprint) -> bool {
        let closed = &self.hints.closed;
        if !closed.is_empty() && closed.contains(&dir.join(&*self.folder.rules.to_disk(&at.name))) {
            return true;
        }
        // No file is read within its tick, so the clock has been set back and has reached that time again: now, or
        // while nobody was watching.
        let may_recur = |gap: Nanos| {
            fingerprint.modified.0 >= gap.0.min(self.now.0) - CLOCK_SETBACK_MAX.as_nanos() as i64
        };
        self.folder.is_coarse()
            && (self.folder.is_within_tick(fingerprint.modified, self.now) || self.gap.is_some_and(may_recur))
    }
}
