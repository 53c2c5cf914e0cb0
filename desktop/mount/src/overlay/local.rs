//! Applies system calls. None waits for the cluster; the caller lists the directories first.

use libc::{EACCES, EEXIST, EINVAL, EISDIR, ENAMETOOLONG, ENOENT, ENOTDIR, ENOTEMPTY, EPERM, ESTALE, EXDEV};
use proto::namespace::{Attributes, Kind, check_link, mounted};
use types::Nanos;
use types::limits::{PATH_DEPTH_MAX, PATH_SIZE_MAX};

use super::Overlay;
use crate::fault::{CallError, CallResult};
use crate::inode::{Authorship, Dentry, Ino, InodeBody, MountInode, SpoolId, StoredVersion, TOP};
use crate::limits::{SETTLE_TIME, TEMPORARY_TIME, VACATE_TIME};
use crate::names::{RESERVED, looks_temporary};

impl Overlay {
    pub fn inode(&self, ino: Ino) -> CallResult<&MountInode> {
        self.get(ino).ok_or(CallError(ESTALE))
    }

    /// Finds an entry and counts the kernel's reference to it.
    pub fn lookup(&mut self, at: &Dentry) -> CallResult<Ino> {
        let ino = self.find_shown(at).ok_or(CallError(ENOENT))?;
        self.update_live(ino, |live| live.lookups += 1);
        Ok(ino)
    }

    pub fn forget(&mut self, ino: Ino, count: u64) {
        self.update_live(ino, |live| live.lookups = live.lookups.saturating_sub(count));
        if self.get(ino).is_some_and(|inode| inode.at.is_none()) {
            self.settle(ino);
        }
    }

    /// Creates an entry and counts the kernel's reference to it.
    pub fn create(&mut self, at: Dentry, body: InodeBody, mode: Option<u16>) -> CallResult<Ino> {
        self.check_name(&at)?;
        match &body {
            _ if self.find_shown(&at).is_some() => return Err(CallError(EEXIST)),
            _ if self.find(&at).is_some_and(|other| self.is_closed(other)) => return Err(CallError(EACCES)),
            InodeBody::Link(target) if check_link(target).is_err() => return Err(CallError(ENAMETOOLONG)),
            InodeBody::Link(target) if mounted(target).is_some() => return Err(CallError(EPERM)),
            _ => {}
        }
        let hidden = self.find(&at);
        hidden.into_iter().for_each(|other| self.relocate(other, None));
        let mut inode = MountInode::new(Some(at.clone()), body, Attributes::at(self.wall));
        mode.into_iter().for_each(|mode| set_mode(&mut inode, mode));
        (inode.live.lookups, inode.live.stamp, inode.live.authorship) = (1, 1, Authorship::Own);
        inode.live.head = (inode.kind() == Kind::File).then(Vec::new);
        let ino = self.insert(inode);
        self.classify(ino);
        self.touch_dir(at.dir);
        self.inherit(&at);
        self.delay(ino);
        hidden.into_iter().for_each(|other| self.vacated(other));
        Ok(ino)
    }

    /// Puts a durable spool file under a name without a system call, as a save of any file there.
    pub fn replace(&mut self, at: Dentry, content: SpoolId, size: u64) -> CallResult<Ino> {
        let old = self.find(&at);
        self.check_name(&at).and(old.map_or(Ok(()), |old| self.check_removable(old, false)))?;
        old.into_iter().for_each(|old| self.relocate(old, None));
        self.invalidate_attributes(at.dir);
        let ino = self.create(at, InodeBody::Spooled(content), None)?;
        self.update_live(ino, |live| (live.lookups, live.size, live.synced) = (0, size, live.stamp));
        old.into_iter().for_each(|old| self.settle(old));
        Ok(ino)
    }

    /// `ESTALE` makes the kernel look the name up again, if a newer version has replaced this inode or it is hidden now.
    pub fn open(&mut self, ino: Ino, writes: bool) -> CallResult<()> {
        let inode = self.inode(ino)?;
        let is_replaced = inode.at.is_none() && (inode.live.opens == 0 || writes && inode.live.writers == 0);
        if is_replaced || self.is_hidden(ino) {
            return Err(CallError(ESTALE));
        }
        self.update_live(ino, |live| {
            (live.opens, live.writers) = (live.opens + 1, live.writers + u32::from(writes))
        });
        Ok(())
    }

    /// Ends a program's use of a file.
    pub fn close(&mut self, ino: Ino, writes: bool) {
        if writes {
            self.update_live(ino, |live| live.closed = Some(live.stamp));
        }
        self.release(ino, writes);
    }

    /// Undoes [`Self::open`] without counting the content as saved.
    pub fn release(&mut self, ino: Ino, writes: bool) {
        self.update_live(ino, |live| {
            live.opens = live.opens.saturating_sub(1);
            live.writers = live.writers.saturating_sub(writes.into());
        });
        if writes {
            self.delay(ino);
        }
        self.settle(ino);
    }

    /// Closes what programs still had open at unmount.
    pub fn release_all(&mut self) {
        for ino in self.pending.clone() {
            self.update_live(ino, |live| (live.opens, live.writers) = (0, 0));
            self.settle(ino);
        }
    }

    /// Switches a file to a writable copy of `source`. Returns false if its content is no longer `source`.
    pub fn spool(&mut self, ino: Ino, source: StoredVersion, copy: SpoolId, size: u64) -> bool {
        let is_current = self.get(ino).is_some_and(|inode| inode.root() == Some(source.root));
        if !is_current || !matches!(self.inodes[&ino].body, InodeBody::Stored(_)) {
            self.dropped.spools.push(copy);
            return false;
        }
        self.edit(ino, |inode| (inode.body, inode.live.size) = (InodeBody::Spooled(copy), size));
        self.classify(ino);
        true
    }

    /// Records a change to spooled content. `size` maps the old length to the new one.
    pub fn wrote(&mut self, ino: Ino, size: impl FnOnce(u64) -> u64) {
        let Some(inode) = self.inodes.get_mut(&ino) else { return };
        inode.attributes.modified = self.wall;
        inode.live.size = size(inode.live.size);
        inode.live.stamp += 1;
        inode.live.prepared = None;
        self.unsaved.insert(ino);
        self.observe_content(ino);
    }

    pub fn set_attributes(&mut self, ino: Ino, mode: Option<u16>, modified: Option<Nanos>) -> CallResult<()> {
        let inode = self.inode(ino)?;
        if ino != TOP && inode.at.is_none() && inode.live.opens == 0 {
            return Err(CallError(ESTALE));
        }
        self.edit(ino, |inode| {
            mode.into_iter().for_each(|mode| set_mode(inode, mode));
            if let Some(modified) = modified {
                (inode.attributes.modified, inode.live.changed) = (modified, None);
            }
        });
        self.classify(ino);
        self.delay(ino);
        Ok(())
    }

    /// Removes a file or link, or an empty directory.
    pub fn unlink(&mut self, at: &Dentry, is_dir: bool) -> CallResult<()> {
        let ino = self.find(at).ok_or(CallError(ENOENT))?;
        if is_dir {
            self.hidden_entries(ino).iter().try_for_each(|entry| self.unlink(entry, false))?;
        }
        self.check_removable(ino, is_dir)?;
        self.classify(ino);
        self.edit(ino, |inode| inode.at = None);
        self.touch_dir(at.dir);
        self.name_vacated(at);
        self.vacated(ino);
        Ok(())
    }

    /// Returns `EXDEV` across namespaces, where only the cluster can move an entry, and for a move out of the cluster
    /// into an ignored directory or among Git's local files.
    pub fn rename(&mut self, source: &Dentry, target: Dentry, replaces: bool) -> CallResult<()> {
        let ino = self.find(source).ok_or(CallError(ENOENT))?;
        self.check_name(&target)?;
        let replaced = self.find(&target);
        match replaced {
            Some(other) if !replaces && !self.is_hidden(other) => return Err(CallError(EEXIST)),
            Some(same) if same == ino => return Ok(()),
            Some(other) => self.check_removable(other, self.inodes[&ino].kind() == Kind::Dir)?,
            None => {}
        }
        if self.ancestors(target.dir).any(|above| above == ino) {
            return Err(CallError(EINVAL));
        }
        let becomes_local = self.inodes[&target.dir].stays_local()
            || !self.inodes[&ino].stays_local() && self.is_gits_local_place(&target);
        if self.volume_of(source.dir) != self.volume_of(target.dir)
            || becomes_local && self.needs_cluster(ino)
        {
            return Err(CallError(EXDEV));
        }
        let is_blind = self.overwrites_unseen((source, ino), &target);
        replaced.into_iter().for_each(|other| self.edit(other, |inode| inode.at = None));
        self.edit(ino, |inode| inode.at = Some(target.clone()));
        [source.dir, target.dir].into_iter().for_each(|dir| self.touch_dir(dir));
        self.classify_tree(ino);
        self.name_vacated(source);
        self.inherit(&target);
        if is_blind {
            self.edit(ino, |inode| inode.binding.base = None);
        }
        self.delay(ino);
        replaced.into_iter().for_each(|other| self.vacated(other));
        Ok(())
    }

    /// Whether an entry is, or holds, one that the cluster has or is being sent.
    fn needs_cluster(&self, top: Ino) -> bool {
        let mut next = vec![top];
        while let Some(ino) = next.pop() {
            if self.remote(ino).is_some() || self.inodes[&ino].binding.sent.is_some() {
                return true;
            }
            next.extend(self.children(ino).map(|(_, child)| child));
        }
        false
    }

    fn vacated(&mut self, ino: Ino) {
        self.delay(ino);
        self.observe_deletion(ino);
        if let Some(at) = self.remote(ino).map(|remote| remote.at.clone()) {
            self.inherit(&at);
        }
        self.settle(ino);
    }

    fn check_removable(&self, ino: Ino, is_dir: bool) -> CallResult<()> {
        let inode = &self.inodes[&ino];
        match (is_dir, inode.kind() == Kind::Dir) {
            (true, false) => Err(CallError(ENOTDIR)),
            (false, true) => Err(CallError(EISDIR)),
            (true, true) if !inode.is_listed || self.children(ino).next().is_some() => {
                Err(CallError(ENOTEMPTY))
            }
            _ => Ok(()),
        }
    }

    /// Rejects a name early if the cluster would reject it later.
    fn check_name(&self, at: &Dentry) -> CallResult<()> {
        let dir = self.inode(at.dir)?;
        if at.dir != TOP && dir.at.is_none() {
            return Err(CallError(ENOENT));
        }
        if dir.volume.is_some() && at.name == RESERVED {
            return Err(CallError(EPERM));
        }
        let above = self.ancestors(at.dir).take_while(|ino| self.volume(*ino).is_none());
        let names = above.filter_map(|ino| self.inodes[&ino].at.as_ref()).chain([at]);
        let (depth, size) = names.fold((0, 0), |(depth, size), at| (depth + 1, size + at.name.len() + 1));
        if depth > PATH_DEPTH_MAX || size > PATH_SIZE_MAX {
            return Err(CallError(ENAMETOOLONG));
        }
        Ok(())
    }

    /// Postpones an entry's changes until the program that makes them has probably finished.
    fn delay(&mut self, ino: Ino) {
        let Some(inode) = self.get(ino) else { return };
        let wait = match (&inode.at, inode.remote()) {
            (Some(at), Some(remote)) if *at == remote.at => SETTLE_TIME,
            (Some(at), _) if inode.kind() == Kind::File && looks_temporary(&at.name) => TEMPORARY_TIME,
            (Some(_), None) => SETTLE_TIME,
            _ => VACATE_TIME,
        };
        let due = self.now + wait;
        self.update_live(ino, |live| live.due = due);
    }
}

fn set_mode(inode: &mut MountInode, mode: u16) {
    inode.attributes.mode = Some(mode & 0o7777);
    inode.attributes.executable = inode.kind() == Kind::File && mode & 0o100 != 0;
}
