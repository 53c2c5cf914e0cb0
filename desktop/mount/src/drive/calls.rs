//! File system calls. Each lists the directories it needs, changes the overlay, and logs the change before it returns.

use std::io;
use std::sync::Arc;

use env::{File, OpenMode};
use libc::{EFBIG, EINVAL, EISDIR, ESTALE, EXDEV};
use proto::namespace::Kind;
use types::Nanos;
use types::limits::{CHUNK_SIZE_MAX, FILE_SIZE_MAX};

use super::MountedDrive;
use crate::fault::{CallError, CallResult};
use crate::inode::{Dentry, Ino, InodeBody, SpoolId, StoredVersion, TOP};
use crate::limits::SEQUENTIAL_GAP_MAX;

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
            let is_locked = kind != Kind::Symlink && overlay.looks_read_only(ino);
            let mode = if is_locked { mode & !0o222 } else { mode };
            let modified = inode.live.changed.unwrap_or(attributes.modified);
            Ok(InodeStat { ino, kind, size: inode.size(), mode, modified })
        })
    }

    pub async fn lookup(&self, at: Dentry) -> CallResult<InodeStat> {
        self.enter_dir(at.dir).await?;
        self.stat(self.with(|overlay| overlay.lookup(&at))?)
    }

    pub async fn read_dir(&self, dir: Ino) -> CallResult<Vec<(Ino, Kind, String)>> {
        self.list(dir).await?;
        self.with(|overlay| {
            let parent = overlay.inode(dir)?.at.as_ref().map_or(dir, |at| at.dir);
            let entries = [(".", dir), ("..", parent)].into_iter().chain(overlay.children(dir));
            entries.map(|(name, ino)| Ok((ino, overlay.inode(ino)?.kind(), name.to_owned()))).collect()
        })
    }

    pub fn read_link(&self, ino: Ino) -> CallResult<String> {
        match self.body(ino)? {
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
    ) -> CallResult<InodeStat> {
        self.enter_dir(at.dir).await?;
        self.permit(at.dir, 0).await?;
        let ino = self.change(|overlay| overlay.create(at, body, mode))?;
        self.save(false).await?;
        self.stat(ino)
    }

    /// Creates a file and opens it for writing.
    pub async fn create(self: &Arc<Self>, at: Dentry, mode: u16) -> CallResult<InodeStat> {
        self.enter_dir(at.dir).await?;
        self.permit(at.dir, 0).await?;
        let id = self.with(|overlay| overlay.new_spool_id());
        self.on_disk(move |drive| drive.state.open_spool(id, OpenMode::CreateNew)).await?;
        let created = self.with(|overlay| {
            let ino = overlay.create(at, InodeBody::Spooled(id), Some(mode))?;
            overlay.open(ino, true).map(|()| ino)
        });
        let Ok(ino) = created else {
            self.remove_spool(id).await;
            return self.stat(created?);
        };
        self.save(false).await.inspect_err(|_| self.change(|overlay| overlay.release(ino, true)))?;
        self.stat(ino)
    }

    pub async fn open(&self, ino: Ino, writes: bool) -> CallResult<()> {
        if writes {
            self.permit_edit(ino, 0).await?;
        }
        self.with(|overlay| overlay.open(ino, writes))
    }

    pub async fn unlink(self: &Arc<Self>, at: Dentry, is_dir: bool) -> CallResult<()> {
        self.list_with_entry(&at).await?;
        self.permit(at.dir, 0).await?;
        self.change(|overlay| overlay.unlink(&at, is_dir))?;
        Ok(self.save(false).await?)
    }

    pub async fn rename(self: &Arc<Self>, source: Dentry, target: Dentry, replaces: bool) -> CallResult<()> {
        self.enter_dir(source.dir).await?;
        self.list_with_entry(&target).await?;
        self.permit(source.dir, 0).await?;
        self.permit(target.dir, 0).await?;
        match self.change(|overlay| overlay.rename(&source, target.clone(), replaces)) {
            Err(CallError(EXDEV)) => Box::pin(self.move_across(&source, &target)).await?,
            renamed => renamed?,
        }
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
        self.edit_spool(ino, id, move |file| file.write_at(&[&bytes], offset), |size| size.max(end)).await
    }

    pub async fn set_attributes(
        self: &Arc<Self>,
        ino: Ino,
        change: AttributeChange,
    ) -> CallResult<InodeStat> {
        self.permit_edit(ino, checked_size(change.size.unwrap_or(0))?).await?;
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
        self.edit_spool(ino, id, move |file| file.set_len(size), |_| size).await
    }

    /// Changes a spool file. `resize` maps its old length to the new one.
    async fn edit_spool(
        self: &Arc<Self>,
        ino: Ino,
        id: SpoolId,
        edit: impl FnOnce(&dyn File) -> io::Result<()> + Send + 'static,
        resize: impl FnOnce(u64) -> u64,
    ) -> CallResult<()> {
        // After a lazy unmount, programs can still write, but nothing would upload it.
        if self.is_draining.load(std::sync::atomic::Ordering::Relaxed) {
            return Err(CallError(libc::EIO));
        }
        self.with(|overlay| overlay.update_live(ino, |live| live.writing += 1));
        let edited =
            self.on_disk(move |drive| edit(&*drive.state.open_spool(id, OpenMode::ReadWrite)?)).await;
        self.with(|overlay| {
            overlay.update_live(ino, |live| live.writing -= 1);
            overlay.wrote(ino, |size| if edited.is_ok() { resize(size) } else { size });
        });
        Ok(edited?)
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
