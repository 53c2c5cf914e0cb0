//! Identity on file systems whose inode numbers do not last, such as FAT and FUSE drivers.
//!
//! An entry is the item that had its path. It has moved only if its content agrees with that of an item that has
//! vanished, and a file that could be mistaken for another is hashed again.

use std::collections::{BTreeSet, VecDeque};
use std::ffi::OsStr;
use std::path::Path;

use env::volume::FileStatus;
use proto::namespace::Kind;
use types::Result;

use super::evidence::{Arrival, Look, Newcomer};
use super::{Scan, is_file_of};
use crate::item::{Data, Fingerprint, Item, ItemId, Location, Side, local_kind};
use crate::limits::{MOVE_CANDIDATE_COUNT_MAX, MOVE_HASH_SIZE_MAX, MOVE_SAMPLE_COUNT_MAX};
use crate::transfer::Source;
use crate::trees::Trees;

impl Scan<'_> {
    /// Whether the entry at an item's path is that item.
    pub(super) fn keeps_path(&self, id: ItemId, item: &Item, status: &FileStatus) -> Result<bool> {
        // An empty directory in place of a shared folder must not delete the members' files.
        let is_replaced_share = item.mount().is_some()
            && !is_file_of(item, status)
            && !self.store.children(Side::Local, id, 1)?.is_empty()
            && self
                .folder
                .volume
                .list(&self.folder.path(self.store, id)?)
                .is_ok_and(|found| found.is_empty());
        Ok(local_kind(status) == Some(item.kind) && !is_replaced_share)
    }

    /// Records an item that has kept its path.
    pub(super) fn observe_by_path(
        &mut self,
        (id, item): (ItemId, Item),
        at: Location,
        (dir, listed): (&Path, &OsStr),
        status: &FileStatus,
        is_deep: bool,
    ) -> Result<()> {
        let (kind, is_renumbered) = (item.kind, !is_file_of(&item, status));
        let is_distrusted = self.evidence.distrusted.contains(&at.parent)
            || (is_renumbered && self.hints.all.contains(&dir.join(listed)));
        self.observe(id, item, at, dir, status)?;
        match kind {
            Kind::Dir => {
                self.evidence.distrusted.extend(is_distrusted.then_some(id));
                self.stack.extend((is_deep || is_renumbered).then_some(id));
                Ok(())
            }
            _ if is_distrusted => self.store.doubt(id),
            // After a remount, even an equal number means nothing.
            Kind::File if is_renumbered || self.gap.is_some() => {
                self.compare_looks(id, (status.size, status.modified))
            }
            _ => Ok(()),
        }
    }

    /// Doubts a file and any other that looks the same.
    fn compare_looks(&mut self, id: ItemId, look: Look) -> Result<()> {
        let first = *self.evidence.looks.entry(look).or_insert(id);
        if first != id && look.0 > 0 {
            self.store.doubt(first)?;
            self.store.doubt(id)?;
        }
        Ok(())
    }

    /// Identifies the directories at new paths and queues them. Returns whether there were any.
    pub(super) fn place_new_dirs(&mut self) -> Result<bool> {
        let newcomers = std::mem::take(&mut self.evidence.dirs);
        let (mut vanished, has_any) = (BTreeSet::new(), !newcomers.is_empty());
        for id in self.missing.iter().filter(|_| has_any) {
            let item = self.store.item(*id)?;
            vanished.extend(
                item.local.iter().filter(|_| item.kind == Kind::Dir).map(|node| (node.at.name.clone(), *id)),
            );
        }
        for newcomer in newcomers {
            let Arrival { at, status, .. } = &newcomer.arrival;
            let path = newcomer.dir.join(&*self.folder.rules.to_disk(&at.name));
            let from_name =
                vanished.range((at.name.clone(), ItemId(0))..).chain(&vanished).map(|(_, id)| *id);
            let mut origin = None;
            let candidates = self.store.with_local_inode(status.id.inode)?.into_iter().chain(from_name);
            for id in candidates.filter(|id| self.missing.contains(id)).take(MOVE_CANDIDATE_COUNT_MAX) {
                if self.is_moved_dir(id, &path, status)? {
                    origin = Some(id);
                    break;
                }
            }
            if let Some(id) = origin {
                vanished.remove(&(self.store.item(id)?.node(Side::Local)?.at.name.clone(), id));
                self.evidence.distrusted.insert(id);
            }
            self.place(newcomer, origin)?;
        }
        Ok(has_any)
    }

    /// Identifies the files and links at new paths.
    pub(super) fn place_new_files(&mut self) -> Result<()> {
        if self.folder.guarantees.keeps_ids {
            return Ok(());
        }
        let mut vanished = BTreeSet::new();
        for top in &self.missing {
            for id in self.store.subtree(Side::Local, *top)? {
                let item = self.store.item(id)?;
                if let (Kind::File, Some(node), Some(old)) = (item.kind, &item.local, item.fingerprint) {
                    vanished.insert(((old.size, old.modified), node.at.name.clone(), id));
                }
            }
        }
        for newcomer in std::mem::take(&mut self.evidence.files) {
            let Arrival { at, status, .. } = &newcomer.arrival;
            let (path, look) =
                (newcomer.dir.join(&*self.folder.rules.to_disk(&at.name)), (status.size, status.modified));
            let from = |name: &str| {
                vanished.range((look, name.to_owned(), ItemId(0))..).take_while(|old| old.0 == look)
            };
            let mut origin = None;
            for old in from(&at.name).chain(from("")).take(MOVE_CANDIDATE_COUNT_MAX) {
                if self.has_content_of(old.2, &path)? {
                    origin = Some(old.clone());
                    break;
                }
            }
            origin.iter().for_each(|old| _ = vanished.remove(old));
            self.place(newcomer, origin.map(|(_, _, id)| id))?;
        }
        // One of the rest may have been moved over a file that looks the same.
        for (look, ..) in vanished {
            self.evidence.looks.get(&look).map_or(Ok(()), |id| self.store.doubt(*id))?;
        }
        Ok(())
    }

    fn place(
        &mut self,
        Newcomer { arrival, dir, is_wanted }: Newcomer,
        origin: Option<ItemId>,
    ) -> Result<()> {
        match origin {
            Some(id) => {
                self.scanner.skipped.remove(&arrival.at);
                self.claim(id, arrival, &dir, true)?;
                self.store.doubt(id)
            }
            None if is_wanted => {
                let id = self.store.new_id();
                self.claim(id, arrival, &dir, false)
            }
            None => Ok(()),
        }
    }

    /// Whether the directory at `path` has most of a vanished directory's first files. One without files is
    /// recognised only by its number, and only if that has been watched.
    fn is_moved_dir(&self, id: ItemId, path: &Path, status: &FileStatus) -> Result<bool> {
        let item = self.store.item(id)?;
        let (mut dirs, mut tried, mut found) = (VecDeque::from([(id, path.to_owned())]), 0, 0);
        while let Some((dir, path)) = dirs.pop_front().filter(|_| tried < MOVE_SAMPLE_COUNT_MAX) {
            for child in self.store.children(Side::Local, dir, MOVE_SAMPLE_COUNT_MAX)? {
                let item = self.store.item(child)?;
                let path = path.join(&*self.folder.rules.to_disk(&item.node(Side::Local)?.at.name));
                match item.kind {
                    Kind::Dir => dirs.push_back((child, path)),
                    Kind::File => {
                        (tried, found) = (tried + 1, found + usize::from(self.has_content_of(child, &path)?))
                    }
                    Kind::Symlink => {}
                }
            }
        }
        let has_same_number = self.gap.is_none() && is_file_of(&item, status);
        Ok(item.kind == Kind::Dir && if tried == 0 { has_same_number } else { 2 * found >= tried })
    }

    /// Whether the file at `path` holds what an item held, as far as a scan can afford to check.
    fn has_content_of(&self, id: ItemId, path: &Path) -> Result<bool> {
        let (item, volume) = (self.store.item(id)?, self.folder.volume.clone());
        let (Some(old), Ok(status)) = (item.fingerprint, volume.stat(path)) else { return Ok(false) };
        if local_kind(&status) != Some(Kind::File)
            || (status.size, status.modified) != (old.size, old.modified)
        {
            return Ok(false);
        }
        let known = [&item.local, &item.base].into_iter().flatten().find(|node| node.data != Data::Unknown);
        let Some(Data::File(content)) =
            known.map(|node| &node.data).filter(|_| old.size <= MOVE_HASH_SIZE_MAX)
        else {
            return Ok(true);
        };
        let source = Source { volume, path: path.to_owned(), fingerprint: Fingerprint::from(&status) };
        let outline = self.store.outline(id, content)?;
        Ok(source.digest(&[(*content, outline)]).is_ok_and(|root| root == *content))
    }
}
