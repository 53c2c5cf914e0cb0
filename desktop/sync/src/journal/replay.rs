//! Applies listings and journal records to the remote tree.

use std::collections::BTreeMap;

use client::{NameRules, loose_key};
use env::mutant::Mutant;
use proto::namespace::{Change, Entry, JournalPage, Kind, Listing, Record};
use types::{Error, InodeId, Name, NamespaceId, Path, Result};

use super::follower::{Follower, Position, Standing};
use super::second_places;
use crate::failure::EngineStop;
use crate::item::{Item, ItemId, Location, ROOT, RemoteEntry, Sent, Side, TreeNode, kind_of};
use crate::local::STATE_DIR;
use crate::remote::RemoteRoot;
use crate::rewrite::remove_tree;
use crate::status::Guard;
use crate::store::Store;
use crate::trees::Trees;

/// Applies one reply to the follower at `top`.
pub(super) struct Replay<'a> {
    pub followers: &'a mut BTreeMap<ItemId, Follower>,
    pub creating: &'a mut BTreeMap<Location, ItemId>,
    pub retimed: &'a mut Vec<ItemId>,
    pub ending: &'a mut BTreeMap<ItemId, NamespaceId>,
    pub store: &'a mut Store,
    pub top: ItemId,
    /// The namespaces from which files on this device were split off, each with the new one.
    pub splits: Vec<(NamespaceId, NamespaceId)>,
}

impl Replay<'_> {
    pub(super) fn follower(&mut self) -> &mut Follower {
        self.followers.get_mut(&self.top).expect("a follower removes only nested followers, never itself")
    }

    pub(super) fn opened(&mut self, root: Option<RemoteRoot>) -> Result<(), EngineStop> {
        let (top, follower) = (self.top, self.follower());
        let old = &follower.position;
        let Some(root) = root.filter(|root| old.inode.is_none_or(|inode| inode == root.inode)) else {
            return Err(EngineStop::Guard(Guard::RemoteMissing));
        };
        if root.namespace == old.namespace && root.seq < old.cursor {
            return Err(EngineStop::Guard(Guard::ClusterRestored));
        }
        let split = (old.inode.is_some() && old.namespace != root.namespace)
            .then_some((old.namespace, root.namespace));
        let position = Position::new(root.namespace, root.path);
        *follower = Follower::new(Position { inode: Some(root.inode), cursor: root.seq, ..position });
        follower.needs_open = false;
        follower.list(top);
        self.splits.extend(split);
        Ok(())
    }

    pub(super) fn listed(&mut self, dir: ItemId, page: Listing) -> Result<()> {
        let follower = self.follower();
        follower.head = follower.head.max(page.seq);
        let Some(mut listing) = follower.listing.remove(&dir) else { return Ok(()) };
        if dir != self.top && !self.owns(dir)? {
            return Ok(());
        }
        let is_shallow = self.follower().shallow.contains(&dir);
        for entry in &page.entries {
            let is_current = is_shallow && self.own_item(entry.inode)?.is_some();
            self.recheck_other_holder(entry.inode)?;
            let Some(id) = self.put(dir, entry)? else { continue };
            listing.seen.insert(id);
            if entry.is_dir() && !is_current {
                self.follower().list(id);
            }
        }
        listing.next = page.next;
        if listing.next.is_some() {
            self.follower().listing.insert(dir, listing);
            return Ok(());
        }
        let children = self.store.children(Side::Remote, dir, usize::MAX)?;
        children.into_iter().filter(|id| !listing.seen.contains(id)).try_for_each(|id| self.depart(id))
    }

    pub(super) fn pulled(&mut self, page: JournalPage, refresh: Option<u64>) -> Result<(), EngineStop> {
        let follower = self.follower();
        if page.floor > follower.position.cursor {
            follower.reopen();
            return Ok(());
        }
        if page.floor == follower.position.cursor {
            follower.position.time = None; // That record cannot be asked for any more.
        }
        follower.head = follower.head.max(page.head);
        follower.refreshes.1 = refresh.unwrap_or(follower.refreshes.1);
        let mut records = page.records.iter().peekable();
        while let Some(record) = records.next() {
            let Position { cursor, time, .. } = self.follower().position;
            if record.seq == cursor {
                if time.is_some_and(|time| time != record.time) {
                    return Err(EngineStop::Guard(Guard::ClusterRestored));
                }
                // A listing has given only its position.
                self.follower().position.time = Some(record.time);
                continue;
            }
            if record.seq != cursor.next() {
                return Err(Error::corrupt(format!(
                    "record {} of the journal came after {cursor}",
                    record.seq
                ))
                .into());
            }
            // Sharing a folder takes two records, which must be applied together.
            let next = records.peek().copied();
            if matches!(record.change, Change::Split { .. }) && next.is_none() && record.seq < page.head {
                break;
            }
            if !self.track_top(record)? {
                break;
            }
            self.apply(record, next)?;
            // Conflicts also come and go with their files.
            self.follower().needs_count |= !matches!(
                record.change,
                Change::Created { .. } | Change::Versioned { .. } | Change::Attributed { .. }
            );
            let position = &mut self.follower().position;
            (position.cursor, position.time) = (record.seq, Some(record.time));
        }
        Ok(())
    }

    /// Follows the top directory through changes of its own path. Returns false if it has left the namespace.
    fn track_top(&mut self, record: &Record) -> Result<bool, EngineStop> {
        let follower = self.follower();
        let top = follower.position.path.clone();
        let above = |path: &str| Path::parse(path).ok().filter(|path| top.is_within(path));
        match &record.change {
            _ if top.is_root() => {}
            Change::Removed { .. } if above(&record.path).is_some() => {
                return Err(EngineStop::Guard(Guard::RemoteMissing));
            }
            Change::Split { .. } if above(&record.path).is_some() => {
                follower.reopen();
                return Ok(false);
            }
            Change::Moved { source_path, .. } => {
                if let Some(source) = above(source_path) {
                    let names =
                        [Path::parse(&record.path)?.names(), &top.names()[source.names().len()..]].concat();
                    follower.position.path = Path::try_from(names)?;
                }
            }
            _ => {}
        }
        Ok(true)
    }

    fn apply(&mut self, record: &Record, next: Option<&Record>) -> Result<()> {
        match &record.change {
            // Any children have later records of their own.
            Change::Created { dir, entry } => self.change(*dir, entry, false),
            Change::Versioned { dir, entry, .. }
            | Change::Attributed { dir, entry }
            | Change::Returned { dir, entry, .. } => self.change(*dir, entry, true),
            Change::Moved { dir, entry, replaced, .. } => {
                replaced.iter().try_for_each(|replaced| self.remove_inode(*replaced))?;
                self.change(*dir, entry, true)
            }
            Change::Split { entry, namespace, .. } => {
                match (next.map(|next| &next.change), self.own_item(entry.inode)?) {
                    // The directory becomes the mount that the next record creates, so nothing changes on disk.
                    (Some(Change::Created { entry: mount, .. }), Some(id))
                        if mount.mount() == Some(*namespace)
                            && self.store.with_remote_inode(mount.inode)?.is_none() =>
                    {
                        let outer = self.follower().position.namespace;
                        self.splits.push((outer, *namespace));
                        self.store.edit(id, |item| item.entry = Some(RemoteEntry::from(mount)))
                    }
                    _ => self.remove_inode(entry.inode),
                }
            }
            Change::Removed { entry, .. } => {
                if entry.mount().is_some() {
                    second_places::note(self.store, entry.inode, None)?;
                }
                self.remove_inode(entry.inode)
            }
            Change::Base { .. } | Change::Object { .. } | Change::Conflicted { .. } => Ok(()),
        }
    }

    /// Applies a record about an entry. A directory that is new to the tree is listed if it `may_have_contents`.
    fn change(&mut self, dir: InodeId, entry: &Entry, may_have_contents: bool) -> Result<()> {
        let is_top = self.follower().position.inode == Some(dir);
        let Some(dir) = (if is_top { Some(self.top) } else { self.own_item(dir)? }) else {
            return self.remove_inode(entry.inode); // It is outside the synced folder.
        };
        let known = self.store.with_remote_inode(entry.inode)?;
        let was_there =
            known.map_or(Ok(false), |id| Ok::<_, Error>(self.store.item(id)?.remote.is_some()))?;
        if was_there && self.own_item(entry.inode)?.is_none() {
            // Another follower has it, and either journal may be the older news. A listing decides.
            self.follower().recheck(dir);
            return Ok(());
        }
        if let Some(id) = self.put(dir, entry)?.filter(|_| entry.is_dir() && may_have_contents && !was_there)
        {
            self.follower().list(id);
        }
        Ok(())
    }

    /// Before a listing takes an entry from another follower, which may have seen it arrive since, makes that one look
    /// again.
    fn recheck_other_holder(&mut self, inode: InodeId) -> Result<()> {
        if self.followers.len() > 1
            && let Some(id) = self.store.with_remote_inode(inode)?
            && let Some(dir) = self.store.item(id)?.remote.as_ref().map(|node| node.at.parent)
        {
            let holder = self.store.enclosing_mount(dir)?;
            if let Some(follower) = self.followers.get_mut(&holder).filter(|_| holder != self.top) {
                follower.recheck(dir);
            }
        }
        Ok(())
    }

    /// Puts an entry into a directory, displacing any other of its name. `None` if it is not synced.
    fn put(&mut self, dir: ItemId, entry: &Entry) -> Result<Option<ItemId>> {
        let node = TreeNode::of(dir, entry);
        let mut known = self.store.with_remote_inode(entry.inode)?;
        if let Some(id) = known
            && self.store.item(id)?.mount() != entry.mount()
        {
            self.remove(id)?;
            if self.store.find(id)?.is_some() {
                self.store.edit(id, |item| item.entry = None)?;
            }
            known = None;
        }
        for (other, _) in self.store.occupants(Side::Remote, &node.at, NameRules::default())? {
            if Some(other) != known {
                self.remove(other)?;
            }
        }
        if Name::parse(&entry.name).is_err()
            || loose_key(&entry.name) == STATE_DIR
            || !self.claim_place(&node.at, entry, &mut known)?
        {
            return known.map_or(Ok(()), |id| self.remove(id)).map(|()| None);
        }
        let id = match known {
            Some(id) => id,
            None => self.own_creation(&node)?.or(self.remnant(entry)?).unwrap_or_else(|| self.store.new_id()),
        };
        let mut item = self.store.find(id)?.map_or_else(|| Item::new(kind_of(entry)), |item| (*item).clone());
        let is_moved_dir =
            item.kind == Kind::Dir && item.remote.as_ref().is_some_and(|old| old.at.parent != dir);
        let has_same_content = item.remote.as_ref().is_some_and(|old| old.data == node.data);
        let old = item.entry.replace(RemoteEntry::from(entry));
        let is_retimed = old.is_some_and(|old| old.attributes.modified != entry.attributes.modified);
        self.retimed.extend((item.kind == Kind::File && has_same_content && is_retimed).then_some(id));
        item.is_excluded |= self.store.take_exclusion(entry.inode)?;
        item.sent.take_if(|_| Mutant::OwnCommitForgotten.is_planted());
        item.observe_remote(node);
        self.store.put(id, item)?;
        if is_moved_dir && self.store.has_exclusions() {
            self.store.touch(self.store.subtree(Side::Remote, id)?);
        }
        if let Some(namespace) = entry.mount() {
            self.followers.entry(id).or_insert_with(|| Follower::new(Position::new(namespace, Path::root())));
        }
        Ok(Some(id))
    }

    /// A shared folder appears only once: inside the one around it, or else where it was seen first. False if an entry is
    /// another place. If it is a better one, `known` becomes the folder's item, which then moves with all that it holds.
    fn claim_place(&mut self, at: &Location, entry: &Entry, known: &mut Option<ItemId>) -> Result<bool> {
        let Some(target) = entry.mount() else { return Ok(true) };
        let other = self
            .followers
            .iter()
            .find(|(top, follower)| follower.position.namespace == target && Some(**top) != *known);
        if let Some(top) = other.map(|(top, _)| *top) {
            let old = self
                .store
                .find(top)?
                .and_then(|item| Some((item.entry.as_ref()?.inode, item.remote.as_ref()?.at.clone())));
            // A nested folder is in the slot of its mount.
            let is_better = known.is_none()
                && entry.inode.slot() == target.slot()
                && !self.store.is_excluded(at.parent)?;
            let Some((mount, place)) = old.filter(|(mount, _)| is_better && mount.slot() != target.slot())
            else {
                return second_places::note(self.store, entry.inode, Some((at.clone(), target)))
                    .map(|()| false);
            };
            second_places::note(self.store, mount, Some((place, target)))?;
            *known = Some(top);
        }
        second_places::note(self.store, entry.inode, None).map(|()| true)
    }

    /// A shared folder that returns before it has been cleared from the disk.
    fn remnant(&self, entry: &Entry) -> Result<Option<ItemId>> {
        let Some(target) = entry.mount() else { return Ok(None) };
        for id in self.ending.keys() {
            if self.store.find(*id)?.is_some_and(|item| item.has_departed() && item.mount() == Some(target)) {
                return Ok(Some(*id));
            }
        }
        Ok(None)
    }

    /// The item that this device asked the cluster to create as `node`.
    fn own_creation(&mut self, node: &TreeNode) -> Result<Option<ItemId>> {
        let Some(id) = self.creating.remove(&node.at) else { return Ok(None) };
        let is_sent = |item: &Item| {
            item.remote.is_none() && matches!(&item.sent, Some(Sent::Create(sent)) if sent == node)
        };
        Ok(self.store.find(id)?.filter(|item| is_sent(item)).map(|_| id))
    }

    /// The item with this inode, if it is in this follower's part of the tree.
    fn own_item(&self, inode: InodeId) -> Result<Option<ItemId>> {
        let Some(id) = self.store.with_remote_inode(inode)? else { return Ok(None) };
        Ok(self.owns(id)?.then_some(id))
    }

    fn owns(&self, id: ItemId) -> Result<bool> {
        let Some(parent) = self.store.find(id)?.and_then(|item| Some(item.remote.as_ref()?.at.parent)) else {
            return Ok(false);
        };
        Ok(self.followers.len() == 1 || self.store.enclosing_mount(parent)? == self.top)
    }

    fn remove_inode(&mut self, inode: InodeId) -> Result<()> {
        self.own_item(inode)?.map_or(Ok(()), |id| self.depart(id))
    }

    /// Removes an item that has left the cluster. The shared folders in it move to their second places, with any unsent work.
    fn depart(&mut self, top: ItemId) -> Result<()> {
        if self.followers.len() > 1
            && self.store.find(top)?.is_some_and(|item| item.kind == Kind::Dir && item.remote.is_some())
        {
            for id in self.store.subtree(Side::Remote, top)? {
                if self.take_second_place(id, top)? && id == top {
                    return Ok(());
                }
            }
        }
        self.remove(top)
    }

    /// This follower has lost access. The shared folders in it go on in their second places, until a listing finds them here.
    pub(super) fn shut_out(&mut self) -> Result<()> {
        let nested =
            Vec::from_iter(self.followers.keys().copied().filter(|id| ![ROOT, self.top].contains(id)));
        for id in nested {
            if self.owns(id)? {
                let parent = self.store.item(id)?.node(Side::Remote)?.at.parent;
                if self.take_second_place(id, self.top)? {
                    self.follower().recheck(parent);
                }
            }
        }
        Ok(())
    }

    /// Empties this follower's part of the tree, which drops the pending deletions in it, and has the engine clear the disk.
    pub(super) fn end(&mut self, standing: Standing) -> Result<()> {
        let (top, follower) = (self.top, self.follower());
        follower.end(standing);
        let namespace = follower.position.namespace;
        self.ending.insert(top, namespace);
        self.store.children(Side::Remote, top, usize::MAX)?.into_iter().try_for_each(|id| self.remove(id))
    }

    /// False unless an item is a shared folder in `gone` that has a free place outside it.
    fn take_second_place(&mut self, id: ItemId, gone: ItemId) -> Result<bool> {
        let Some(follower) = self.followers.get(&id) else { return Ok(false) };
        let stays = |store: &Store, id| -> Result<bool> {
            let is_there = id == ROOT || store.find(id)?.is_some_and(|item| item.remote.is_some());
            Ok(is_there && store.lineage(Side::Remote, id)?.iter().all(|(above, _)| *above != gone))
        };
        for (mount, at) in second_places::of(self.store, follower.position.namespace)? {
            if stays(self.store, id)?
                || !stays(self.store, at.parent)?
                || !self.store.occupants(Side::Remote, &at, NameRules::default())?.is_empty()
            {
                continue;
            }
            // A listing confirms the place, and brings the mount's attributes.
            if let Some(holder) = self.followers.get_mut(&self.store.enclosing_mount(at.parent)?) {
                holder.recheck(at.parent);
            }
            second_places::note(self.store, mount, None)?;
            let mut item = (*self.store.item(id)?).clone();
            item.entry.iter_mut().for_each(|entry| entry.inode = mount);
            item.observe_remote(TreeNode { at, ..item.node(Side::Remote)?.clone() });
            self.store.put(id, item)?;
            self.store.touch(self.store.subtree(Side::Remote, id)?);
            return Ok(true);
        }
        Ok(false)
    }

    fn remove(&mut self, top: ItemId) -> Result<()> {
        if self.store.find(top)?.is_none_or(|item| item.remote.is_none()) {
            return Ok(());
        }
        let count = self.followers.len();
        if self.followers.len() > 1 {
            for id in
                self.store.subtree(Side::Remote, top)?.into_iter().filter(|id| ![ROOT, self.top].contains(id))
            {
                self.ending.extend(self.followers.remove(&id).map(|gone| (id, gone.position.namespace)));
            }
        }
        // A shared folder that has gone may have a second place, which was left out.
        if self.followers.len() < count {
            self.followers
                .iter_mut()
                .filter(|(_, other)| !other.needs_open)
                .for_each(|(top, other)| other.list(*top));
        }
        remove_tree(self.store, Side::Remote, top)
    }
}
