//! File system calls. Each lists the directories it needs, changes the overlay, and logs the change before it returns.

use std::io;
use std::sync::Arc;

use env::{File, OpenMode};
use libc::{EACCES, EFBIG, EINVAL, EISDIR, ESTALE, EXDEV};
use proto::namespace::Kind;
use rules::database::HEAD_SIZE;
use rules::limits::GIT_CONFIG_HEAD_SIZE;
use types::Nanos;
use types::limits::{CHUNK_SIZE_MAX, FILE_SIZE_MAX};

use super::MountedDrive;
use crate::fault::{CallError, CallResult};
use crate::inode::{Dentry, Ino, InodeBody, SpoolId, StoredVersion, TOP};
use crate::limits::SEQUENTIAL_GAP_MAX;
use crate::state::head_of;

/// What `stat` shows.
#[derive(Clone, Copy, Debug)]
pub(crate) struct InodeStat {
    pub ino: Ino,
    pub kind: Kind,
    pub size: u64,
    pub mode: u16,
    pub modified: Nanos,
}

/// The attributes to set.
#[derive(Clone, Copy, Debug)]
pub(crate) struct AttributeChange {
    pub mode: Option<u16>,
    pub size: Option<u64>,
    /// `Some(None)` is the current time.
    pub modified: Option<Option<Nanos>>,
}

impl MountedDrive {
    pub fn stat(&self, ino: Ino) -> CallResult<InodeStat> {
        self.with(|overlay| {
            let inode = overlay.inode(ino)?;
            let (kind, attributes) = (inode.kind(), &inode.attributes);
            let usual = if kind == Kind::Dir || attributes.executable { 0o755 } else { 0o644 };
            let mode = if kind == Kind::Symlink { 0o777 } else { attributes.mode.unwrap_or(usual) };
            let is_locked = kind != Kind::Symlink && overlay.looks_read_only(ino)
                || kind == Kind::File && overlay.obstacle(ino).is_some();
            let mode = if is_locked { mode & !0o222 } else { mode };
            let modified = inode.live.changed.unwrap_or(attributes.modified);
            Ok(InodeStat { ino, kind, size: inode.size(), mode, modified })
        })
    }

    pub async fn lookup(self: &Arc<Self>, at: Dentry, process: u32) -> CallResult<InodeStat> {
        self.enter_dir(at.dir).await?;
        // That also notes which commit a copied index is for.
        let prepared = self.before_lookup(&at, process).await;
        if self.with(|overlay| overlay.awaits_index(&at, process)) {
            return Err(CallError(libc::ENOENT));
        }
        prepared?;
        if let Some((ino, version)) = self.with(|overlay| overlay.unseen_side_file(&at)) {
            let head = Box::pin(self.reader.read(version, 0..HEAD_SIZE as u64, false)).await?;
            self.change(|overlay| overlay.note_head(ino, head));
            // SQLite ignores an empty one.
            if self.with(|overlay| overlay.is_foreign_side_file(ino)) {
                Box::pin(self.put_file(at.clone(), Vec::new())).await?;
            }
        }
        self.stat(self.with(|overlay| overlay.lookup(&at))?)
    }

    pub async fn read_dir(&self, dir: Ino) -> CallResult<Vec<(Ino, Kind, String)>> {
        self.sign_in_again().await;
        self.list(dir).await?;
        self.with(|overlay| {
            let parent = overlay.inode(dir)?.at.as_ref().map_or(dir, |at| at.dir);
            let mut entries = vec![(dir, Kind::Dir, ".".to_owned()), (parent, Kind::Dir, "..".to_owned())];
            entries.extend(overlay.list_shown(dir));
            Ok(entries)
        })
    }

    pub fn read_link(&self, ino: Ino) -> CallResult<String> {
        match self.body(ino)? {
            _ if self.with(|overlay| overlay.is_hidden(ino)) => Err(CallError(ESTALE)),
            InodeBody::Link(target) => Ok(target),
            _ => Err(CallError(EINVAL)),
        }
    }

    /// Creates a directory or a link.
    pub async fn create_entry(
        self: &Arc<Self>,
        at: Dentry,
        body: InodeBody,
        mode: Option<u16>,
        process: u32,
    ) -> CallResult<InodeStat> {
        self.enter_dir(at.dir).await?;
        self.permit(at.dir, 0).await?;
        self.check_unlocked([Some(at.dir)])?;
        let ino = self.change(|overlay| overlay.create(at, body, mode))?;
        self.with(|overlay| overlay.update_live(ino, |live| live.maker = Some(process)));
        self.save(false).await?;
        self.stat(ino)
    }

    /// Creates a file and opens it for writing.
    pub async fn create(self: &Arc<Self>, at: Dentry, mode: u16, process: u32) -> CallResult<InodeStat> {
        self.enter_dir(at.dir).await?;
        self.permit(at.dir, 0).await?;
        self.check_unlocked([Some(at.dir)])?;
        let id = self.with(|overlay| overlay.new_spool_id());
        self.on_disk(move |drive| drive.state.open_spool(id, OpenMode::CreateNew)).await?;
        let created = self.with(|overlay| {
            let ino = overlay.create_for(&at, InodeBody::Spooled(id), mode, process)?;
            overlay.open(ino, true).map(|()| ino)
        });
        let Ok(ino) = created else {
            self.remove_spool(id).await;
            return self.stat(created?);
        };
        self.save(false).await.inspect_err(|_| self.change(|overlay| overlay.release(ino, true)))?;
        self.stat(ino)
    }

    pub async fn open(self: &Arc<Self>, ino: Ino, writes: bool, process: u32) -> CallResult<()> {
        self.before_open(ino, process).await?;
        if writes {
            self.check_unlocked([Some(ino)])?;
            self.permit_edit(ino, 0).await?;
        }
        self.with(|overlay| overlay.open(ino, writes))
    }

    pub async fn unlink(self: &Arc<Self>, at: Dentry, is_dir: bool) -> CallResult<()> {
        self.list_with_entry(&at).await?;
        self.permit(at.dir, 0).await?;
        self.check_unlocked([self.with(|overlay| overlay.find(&at))])?;
        if self.is_pruning(&at).await {
            return Ok(());
        }
        self.change(|overlay| overlay.unlink(&at, is_dir))?;
        Ok(self.save(false).await?)
    }

    pub async fn rename(
        self: &Arc<Self>,
        [source, target]: [Dentry; 2],
        replaces: bool,
        process: u32,
    ) -> CallResult<()> {
        self.enter_dir(source.dir).await?;
        self.list_with_entry(&target).await?;
        self.permit(source.dir, 0).await?;
        self.permit(target.dir, 0).await?;
        self.check_unlocked(self.with(|overlay| [overlay.find(&source), overlay.find(&target)]))?;
        self.check_unlocked([Some(target.dir)])?;
        let rename = || self.change(|overlay| overlay.rename(&source, target.clone(), replaces));
        match self.rename_in_git(&target, process, rename).await {
            Err(CallError(EXDEV)) => Box::pin(self.move_across(&source, &target)).await?,
            renamed => renamed?,
        }
        self.with(|overlay| overlay.note_index(&target));
        Ok(self.save(false).await?)
    }

    pub async fn read(self: &Arc<Self>, ino: Ino, offset: u64, count: u32) -> CallResult<Vec<u8>> {
        let end = offset.saturating_add(count.into());
        let mut is_sequential = false;
        self.with(|overlay| {
            overlay.update_live(ino, |live| {
                // Programs that only look at a file's header should not fetch more.
                is_sequential = offset > 0 && offset.abs_diff(live.read_end) <= SEQUENTIAL_GAP_MAX;
                live.read_end = end;
            });
        });
        loop {
            let body = self.body(ino)?;
            let id = match body {
                InodeBody::Stored(version) => {
                    return Ok(self.reader.read(version, offset..end, is_sequential).await?);
                }
                InodeBody::Spooled(id) => id,
                _ => return Err(CallError(EISDIR)),
            };
            match self.on_disk(move |drive| read_spool(drive, id, offset, end)).await {
                // It has just been uploaded.
                Err(_) if self.body(ino)? != body => {}
                read => return Ok(read?),
            }
        }
    }

    pub async fn write(self: &Arc<Self>, ino: Ino, offset: u64, bytes: Vec<u8>) -> CallResult<()> {
        let end = checked_size(offset.saturating_add(bytes.len() as u64))?;
        self.permit_edit(ino, end).await?;
        let id = self.spool(ino, u64::MAX).await?;
        let write = move |file: &dyn File| file.write_at(&[&bytes], offset);
        self.edit_spool((ino, id), offset, write, |size| size.max(end)).await
    }

    pub async fn set_attributes(
        self: &Arc<Self>,
        ino: Ino,
        change: AttributeChange,
    ) -> CallResult<InodeStat> {
        self.permit_edit(ino, checked_size(change.size.unwrap_or(0))?).await?;
        // A program that had it open before the lock may finish its work.
        self.check_unlocked(
            [self.with(|o| o.get(ino).filter(|inode| inode.live.writers == 0).map(|_| ino))],
        )?;
        if let Some(size) = change.size {
            self.with(|overlay| overlay.open(ino, true))?;
            let truncated = self.truncate(ino, size).await;
            self.change(|overlay| overlay.release(ino, true));
            truncated?;
        }
        let modified = change.modified.map(|time| time.unwrap_or_else(|| self.env.clock.wall().into()));
        if change.mode.is_some() || modified.is_some() {
            self.change(|overlay| overlay.set_attributes(ino, change.mode, modified))?;
        }
        self.save(false).await?;
        self.stat(ino)
    }

    /// Makes a file's content and all directory entries durable.
    pub async fn sync(self: &Arc<Self>, ino: Ino) -> CallResult<()> {
        let unsynced = self.with(|overlay| match overlay.get(ino).map(|inode| (&inode.body, &inode.live)) {
            Some((InodeBody::Spooled(id), live)) if live.synced < live.stamp => Some((*id, live.stamp)),
            _ => None,
        });
        if let Some((id, stamp)) = unsynced {
            match self.on_disk(move |drive| drive.state.sync_spool(id)).await {
                // It has just been uploaded.
                Err(_) if self.body(ino)? != InodeBody::Spooled(id) => {}
                synced => synced?,
            }
            self.with(|overlay| overlay.update_live(ino, |live| live.synced = live.synced.max(stamp)));
        }
        Ok(self.save(true).await?)
    }

    /// Returns a file's spool file. If it has none, makes one from the first `keep` bytes of its content.
    pub(super) async fn spool(self: &Arc<Self>, ino: Ino, keep: u64) -> CallResult<SpoolId> {
        loop {
            let source = match self.body(ino)? {
                InodeBody::Spooled(id) => return Ok(id),
                InodeBody::Stored(source) => source,
                _ => return Err(CallError(EISDIR)),
            };
            let (id, size) = (self.with(|overlay| overlay.new_spool_id()), source.size.min(keep));
            if let Err(error) = self.copy_to_spool(source, id, size).await {
                self.remove_spool(id).await;
                return Err(error);
            }
            if self.with(|overlay| overlay.spool(ino, source, id, size)) {
                self.save(false).await?;
            }
        }
    }

    async fn copy_to_spool(
        self: &Arc<Self>,
        source: StoredVersion,
        id: SpoolId,
        size: u64,
    ) -> CallResult<()> {
        let file = self.on_disk(move |drive| drive.state.open_spool(id, OpenMode::CreateNew)).await?;
        for offset in (0..size).step_by(CHUNK_SIZE_MAX) {
            let bytes =
                self.reader.read(source, offset..size.min(offset + CHUNK_SIZE_MAX as u64), true).await?;
            let file = file.clone();
            self.on_disk(move |_| file.write_at(&[&bytes], offset)).await?;
        }
        // Otherwise a power cut could leave a damaged copy that passes for an edit.
        if size > 0 {
            self.on_disk(move |drive| drive.state.sync_spool(id)).await?;
        }
        Ok(())
    }

    async fn truncate(self: &Arc<Self>, ino: Ino, size: u64) -> CallResult<()> {
        let id = self.spool(ino, size).await?;
        self.edit_spool((ino, id), size, move |file| file.set_len(size), |_| size).await
    }

    /// Changes a spool file from an offset on. `resize` maps its old length to the new one.
    async fn edit_spool(
        self: &Arc<Self>,
        (ino, id): (Ino, SpoolId),
        offset: u64,
        edit: impl FnOnce(&dyn File) -> io::Result<()> + Send + 'static,
        resize: impl FnOnce(u64) -> u64,
    ) -> CallResult<()> {
        // After a lazy unmount, programs can still write, but nothing would upload it.
        if self.is_draining.load(std::sync::atomic::Ordering::Relaxed) {
            return Err(CallError(libc::EIO));
        }
        self.with(|overlay| overlay.update_live(ino, |live| live.writing += 1));
        let has_head = self.with(|overlay| overlay.get(ino).is_some_and(|inode| inode.live.head.is_some()));
        let work = move |drive: &Self| {
            let file = drive.state.open_spool(id, OpenMode::ReadWrite)?;
            edit(&*file)?;
            (!has_head || offset < GIT_CONFIG_HEAD_SIZE as u64).then(|| head_of(&*file)).transpose()
        };
        let mut edited = self.on_disk(work).await;
        self.with(|overlay| {
            if let Some(head) = edited.as_mut().ok().and_then(Option::take) {
                overlay.note_head(ino, head);
            }
            overlay.update_live(ino, |live| live.writing -= 1);
            overlay.wrote(ino, |size| if edited.is_ok() { resize(size) } else { size });
        });
        Ok(edited.map(drop)?)
    }

    /// Saves a file as the mount's own doing.
    pub(super) async fn put_file(self: &Arc<Self>, at: Dentry, bytes: Vec<u8>) -> CallResult<()> {
        let (id, size) = (self.with(|overlay| overlay.new_spool_id()), bytes.len() as u64);
        let is_git_config = rules::git::is_configuration(&bytes);
        let write = move |drive: &Self| {
            drive.state.open_spool(id, OpenMode::CreateNew)?.write_at(&[&bytes], 0)?;
            drive.state.sync_spool(id)
        };
        let written = self.on_disk(write).await.map_err(CallError::from);
        match written.and_then(|()| self.change(|overlay| overlay.replace(at, id, size))) {
            Ok(ino) => self.with(|o| o.update_live(ino, |live| live.is_git_config = is_git_config)),
            Err(error) => {
                self.remove_spool(id).await;
                return Err(error);
            }
        }
        Ok(self.save(true).await?)
    }

    /// Refuses a change to entries that somebody else has locked. The mode alone would not stop root, or a removal.
    fn check_unlocked<const N: usize>(&self, entries: [Option<Ino>; N]) -> CallResult<()> {
        let is_locked =
            self.with(|overlay| entries.into_iter().flatten().any(|ino| overlay.obstacle(ino).is_some()));
        if is_locked { Err(CallError(EACCES)) } else { Ok(()) }
    }

    async fn remove_spool(self: &Arc<Self>, id: SpoolId) {
        let remove = move |drive: &Self| {
            drive.state.remove_spool(id);
            Ok(())
        };
        let _ = self.on_disk(remove).await; // The next start clears any leftover file.
    }

    /// `ESTALE` for a directory that has left its place makes the kernel look its path up again.
    pub fn check_dir(&self, dir: Ino) -> CallResult<()> {
        let is_placed = self.with(|overlay| overlay.get(dir).is_some_and(|inode| inode.at.is_some()));
        if is_placed || dir == TOP { Ok(()) } else { Err(CallError(ESTALE)) }
    }

    async fn enter_dir(&self, dir: Ino) -> CallResult<()> {
        self.check_dir(dir)?;
        self.sign_in_again().await;
        Ok(self.list(dir).await?)
    }

    /// Lists a directory, and the entry too if it is one, to know whether that is empty.
    async fn list_with_entry(&self, at: &Dentry) -> CallResult<()> {
        self.enter_dir(at.dir).await?;
        let is_dir = |ino: &Ino| self.body(*ino) == Ok(InodeBody::Dir);
        if let Some(dir) = self.with(|overlay| overlay.find(at)).filter(is_dir) {
            self.list(dir).await?;
        }
        Ok(())
    }

    fn body(&self, ino: Ino) -> CallResult<InodeBody> {
        self.with(|overlay| Ok(overlay.inode(ino)?.body.clone()))
    }
}

fn read_spool(drive: &MountedDrive, id: SpoolId, offset: u64, end: u64) -> io::Result<Vec<u8>> {
    let file = drive.state.open_spool(id, OpenMode::Read)?;
    let mut bytes = vec![0; end.min(file.len()?).saturating_sub(offset) as usize];
    let mut done = 0;
    while done < bytes.len() {
        match file.read_at(&mut bytes[done..], offset + done as u64)? {
            0 => bytes.truncate(done),
            count => done += count,
        }
    }
    Ok(bytes)
}

fn checked_size(size: u64) -> CallResult<u64> {
    if size > FILE_SIZE_MAX { Err(CallError(EFBIG)) } else { Ok(size) }
}
