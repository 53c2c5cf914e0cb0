//! Translates the kernel's requests into calls on the drive, with no logic of its own.
//!
//! Every request that can wait becomes a task, so a slow download holds up nothing else.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, SystemTime};

use fuser::{Errno, FileAttr, FileHandle, FileType, Filesystem, FopenFlags, Generation, INodeNo, Mode};
use fuser::{LockOwner, OpenAccMode, OpenFlags, Owner, RenameFlags, ReplyAttr, ReplyCreate, ReplyData};
use fuser::{
    ReplyDirectory, ReplyEmpty, ReplyEntry, ReplyOpen, ReplyStatfs, ReplyWrite, Request, SecurityContext,
    SetAttr, TimeOrNow, WriteFlags,
};
use proto::namespace::Kind;
use tokio::runtime::Handle;
use types::Nanos;
use types::limits::NAME_SIZE_MAX;

use crate::drive::{AttributeChange, InodeStat, MountedDrive};
use crate::fault::{CallError, CallResult};
use crate::inode::{Dentry, Ino, InodeBody};
use crate::limits::KERNEL_CACHE_TIME;

/// An open file's handle says only whether it can write.
const WRITER: FileHandle = FileHandle(1);
const BLOCK_SIZE: u32 = 4096;
/// The preferred I/O size reported to programs.
const IO_SIZE: u32 = 128 * 1024;

type DirEntries = Arc<Vec<(Ino, Kind, String)>>;

#[derive(Clone, Debug)]
pub(crate) struct FuseShell {
    drive: Arc<MountedDrive>,
    /// The mounted directory.
    root: Ino,
    runtime: Handle,
    /// Open directories. Each is read from a snapshot, so removing entries meanwhile skips none.
    dirs: Arc<Mutex<BTreeMap<u64, DirEntries>>>,
}

/// Runs `$call` as a task, and answers with its error or with `$answer`.
macro_rules! serve {
    ($shell:ident = $self:ident, $reply:ident, $call:expr, $value:pat => $answer:expr) => {{
        let $shell = $self.clone();
        let _runtime_guard = $self.runtime.enter();
        env::task::spawn(async move {
            let result: CallResult<_> = async { $call }.await;
            match result {
                Ok($value) => $answer,
                Err(error) => $reply.error(Errno::from_i32(error.0)),
            }
        });
    }};
}

impl FuseShell {
    pub fn new(drive: Arc<MountedDrive>, root: Ino) -> Self {
        Self { drive, root, runtime: Handle::current(), dirs: Arc::default() }
    }

    pub fn number(&self, ino: Ino) -> INodeNo {
        if ino == self.root { INodeNo::ROOT } else { INodeNo(ino.0) }
    }

    fn ino(&self, number: INodeNo) -> Ino {
        if number == INodeNo::ROOT { self.root } else { Ino(number.0) }
    }

    fn dentry(&self, dir: INodeNo, name: &OsStr) -> CallResult<Dentry> {
        match name.to_str() {
            None => Err(CallError(libc::EILSEQ)),
            Some(name) if name.len() > NAME_SIZE_MAX => Err(CallError(libc::ENAMETOOLONG)),
            Some(name) => Ok(Dentry { dir: self.ino(dir), name: name.to_owned() }),
        }
    }

    fn attr(&self, stat: InodeStat, (uid, gid): (u32, u32)) -> FileAttr {
        let (epoch, distance) =
            (SystemTime::UNIX_EPOCH, Duration::from_nanos(stat.modified.0.unsigned_abs()));
        let time = if stat.modified.0 < 0 { epoch - distance } else { epoch + distance };
        FileAttr {
            ino: self.number(stat.ino),
            size: stat.size,
            blocks: stat.size.div_ceil(512),
            atime: time,
            mtime: time,
            ctime: time,
            crtime: time,
            kind: file_type(stat.kind),
            perm: stat.mode,
            // For a directory, 1 tells `find` that the number of subdirectories is unknown.
            nlink: 1,
            uid,
            gid,
            rdev: 0,
            blksize: IO_SIZE,
            flags: 0,
        }
    }

    fn entry(&self, reply: ReplyEntry, stat: InodeStat, user: (u32, u32)) {
        reply.entry(&KERNEL_CACHE_TIME, &self.attr(stat, user), Generation(0));
    }

    fn dirs(&self) -> MutexGuard<'_, BTreeMap<u64, DirEntries>> {
        self.dirs.lock().expect("lock poisoned")
    }

    fn keep_dir(&self, entries: DirEntries) -> FileHandle {
        let mut dirs = self.dirs();
        let handle = dirs.last_key_value().map_or(0, |(last, _)| last + 1);
        dirs.insert(handle, entries);
        FileHandle(handle)
    }

    /// A read from the start takes a new snapshot, as `rewinddir` requires.
    async fn dir_entries(&self, ino: INodeNo, handle: FileHandle, offset: u64) -> CallResult<DirEntries> {
        if let Some(entries) = self.dirs().get(&handle.0).filter(|_| offset > 0) {
            return Ok(entries.clone());
        }
        let entries = Arc::new(self.drive.read_dir(self.ino(ino)).await?);
        self.dirs().insert(handle.0, entries.clone());
        Ok(entries)
    }

    fn fill(&self, mut reply: ReplyDirectory, entries: &DirEntries, offset: u64) {
        for (index, (ino, kind, name)) in entries.iter().enumerate().skip(offset as usize) {
            if reply.add(self.number(*ino), index as u64 + 1, file_type(*kind), name) {
                break;
            }
        }
        reply.ok();
    }
}

#[rustfmt::skip] // One argument per line would triple the length.
impl Filesystem for FuseShell {
    fn lookup(&self, request: &Request, dir: INodeNo, name: &OsStr, reply: ReplyEntry) {
        let (at, user, process) = (self.dentry(dir, name), user(request), request.pid());
        serve!(shell = self, reply, shell.drive.lookup(at?, process).await, stat => shell.entry(reply, stat, user));
    }

    fn forget(&self, _: &Request, ino: INodeNo, count: u64) {
        let _runtime_guard = self.runtime.enter();
        self.drive.with(|overlay| overlay.forget(self.ino(ino), count));
    }

    fn getattr(&self, request: &Request, ino: INodeNo, _: Option<FileHandle>, reply: ReplyAttr) {
        let user = user(request);
        serve!(shell = self, reply, shell.drive.stat(shell.ino(ino)),
            stat => reply.attr(&KERNEL_CACHE_TIME, &shell.attr(stat, user)));
    }

    /// Ownership is not stored, so changes to it are ignored.
    fn setattr(&self, request: &Request, ino: INodeNo, set: SetAttr, _: Option<FileHandle>, _: bool, reply: ReplyAttr) {
        let user = user(request);
        let change = AttributeChange { mode: set.mode.map(|mode| mode.bits()), size: set.size, modified: set.mtime.map(nanos) };
        serve!(shell = self, reply, shell.drive.set_attributes(shell.ino(ino), change).await,
            stat => reply.attr(&KERNEL_CACHE_TIME, &shell.attr(stat, user)));
    }

    fn readlink(&self, _: &Request, ino: INodeNo, reply: ReplyData) {
        serve!(shell = self, reply, shell.drive.read_link(shell.ino(ino)), target => reply.data(target.as_bytes()));
    }

    /// The cluster stores no pipes, sockets or devices.
    fn mknod(
        &self, _: &Request, _: INodeNo, _: &OsStr, _: FileType, _: Mode, _: Mode, _: u32, _: Owner,
        _: &[SecurityContext<'_>], reply: ReplyEntry,
    ) {
        reply.error(Errno::EPERM);
    }

    fn mkdir(
        &self, request: &Request, dir: INodeNo, name: &OsStr, mode: Mode, _: Mode, _: Owner, _: &[SecurityContext<'_>],
        reply: ReplyEntry,
    ) {
        let (at, user, process) = (self.dentry(dir, name), user(request), request.pid());
        serve!(shell = self, reply, shell.drive.create_entry(at?, InodeBody::Dir, Some(mode.bits()), process).await,
            stat => shell.entry(reply, stat, user));
    }

    fn symlink(
        &self, request: &Request, dir: INodeNo, name: &OsStr, target: &Path, _: Owner, _: &[SecurityContext<'_>],
        reply: ReplyEntry,
    ) {
        let (at, user, process) = (self.dentry(dir, name), user(request), request.pid());
        let body = target.to_str().map(|target| InodeBody::Link(target.to_owned())).ok_or(CallError(libc::EILSEQ));
        serve!(shell = self, reply, shell.drive.create_entry(at?, body?, None, process).await,
            stat => shell.entry(reply, stat, user));
    }

    /// Programs fall back to a rename or a copy.
    fn link(&self, _: &Request, _: INodeNo, _: INodeNo, _: &OsStr, reply: ReplyEntry) {
        reply.error(Errno::EPERM);
    }

    fn unlink(&self, _: &Request, dir: INodeNo, name: &OsStr, reply: ReplyEmpty) {
        let at = self.dentry(dir, name);
        serve!(shell = self, reply, shell.drive.unlink(at?, false).await, () => reply.ok());
    }

    fn rmdir(&self, _: &Request, dir: INodeNo, name: &OsStr, reply: ReplyEmpty) {
        let at = self.dentry(dir, name);
        serve!(shell = self, reply, shell.drive.unlink(at?, true).await, () => reply.ok());
    }

    fn rename(
        &self, request: &Request, dir: INodeNo, name: &OsStr, new_dir: INodeNo, new_name: &OsStr, flags: RenameFlags,
        _: Option<Owner>, reply: ReplyEmpty,
    ) {
        if !RenameFlags::RENAME_NOREPLACE.contains(flags) {
            return reply.error(Errno::EINVAL);
        }
        let (source, target, process) = (self.dentry(dir, name), self.dentry(new_dir, new_name), request.pid());
        serve!(shell = self, reply, shell.drive.rename([source?, target?], flags.is_empty(), process).await,
            () => reply.ok());
    }

    fn create(
        &self, request: &Request, dir: INodeNo, name: &OsStr, mode: Mode, _: Mode, _: OpenFlags, _: bool, _: Owner,
        _: &[SecurityContext<'_>], reply: ReplyCreate,
    ) {
        let (at, user, flags) = (self.dentry(dir, name), user(request), FopenFlags::FOPEN_KEEP_CACHE);
        let process = request.pid();
        serve!(shell = self, reply, shell.drive.create(at?, mode.bits(), process).await,
            stat => reply.created(&KERNEL_CACHE_TIME, &shell.attr(stat, user), Generation(0), WRITER, flags));
    }

    /// Cached pages stay valid, because a version from elsewhere is a new inode.
    fn open(&self, request: &Request, ino: INodeNo, flags: OpenFlags, _: bool, reply: ReplyOpen) {
        let (writes, process) = (flags.acc_mode() != OpenAccMode::O_RDONLY, request.pid());
        serve!(shell = self, reply, shell.drive.open(shell.ino(ino), writes, process).await,
            () => reply.opened(FileHandle(writes.into()), FopenFlags::FOPEN_KEEP_CACHE));
    }

    fn read(
        &self, _: &Request, ino: INodeNo, _: FileHandle, offset: u64, size: u32, _: OpenFlags, _: Option<LockOwner>,
        reply: ReplyData,
    ) {
        serve!(shell = self, reply, shell.drive.read(shell.ino(ino), offset, size).await, bytes => reply.data(&bytes));
    }

    fn write(
        &self, _: &Request, ino: INodeNo, _: FileHandle, offset: u64, bytes: &[u8], _: WriteFlags, _: OpenFlags,
        _: Option<LockOwner>, reply: ReplyWrite,
    ) {
        let (size, bytes) = (bytes.len() as u32, bytes.to_vec());
        serve!(shell = self, reply, shell.drive.write(shell.ino(ino), offset, bytes).await, () => reply.written(size));
    }

    fn flush(&self, request: &Request, ino: INodeNo, handle: FileHandle, _: LockOwner, reply: ReplyEmpty) {
        if handle == WRITER { self.fsync(request, ino, handle, false, reply) } else { reply.ok() }
    }

    fn release(
        &self, _: &Request, ino: INodeNo, handle: FileHandle, _: OpenFlags, _: Option<LockOwner>, _: bool,
        reply: ReplyEmpty,
    ) {
        let _runtime_guard = self.runtime.enter();
        self.drive.change(|overlay| overlay.close(self.ino(ino), handle == WRITER));
        reply.ok();
    }

    fn fsync(&self, _: &Request, ino: INodeNo, _: FileHandle, _: bool, reply: ReplyEmpty) {
        serve!(shell = self, reply, shell.drive.sync(shell.ino(ino)).await, () => reply.ok());
    }

    fn opendir(&self, _: &Request, ino: INodeNo, _: OpenFlags, reply: ReplyOpen) {
        let _runtime_guard = self.runtime.enter();
        if let Err(error) = self.drive.check_dir(self.ino(ino)) {
            return reply.error(Errno::from_i32(error.0));
        }
        let handle = self.keep_dir(Arc::default());
        self.drive.with(|overlay| overlay.open_dir(handle.0, self.ino(ino)));
        reply.opened(handle, FopenFlags::empty());
    }

    fn readdir(&self, _: &Request, ino: INodeNo, handle: FileHandle, offset: u64, reply: ReplyDirectory) {
        serve!(shell = self, reply, shell.dir_entries(ino, handle, offset).await,
            entries => shell.fill(reply, &entries, offset));
    }

    fn releasedir(&self, _: &Request, _: INodeNo, handle: FileHandle, _: OpenFlags, reply: ReplyEmpty) {
        let _runtime_guard = self.runtime.enter();
        if self.drive.with(|overlay| overlay.close_dir(handle.0)) {
            self.drive.change(|_| ());
        }
        self.dirs().remove(&handle.0);
        reply.ok();
    }

    fn fsyncdir(&self, request: &Request, ino: INodeNo, handle: FileHandle, is_data: bool, reply: ReplyEmpty) {
        self.fsync(request, ino, handle, is_data, reply);
    }

    fn statfs(&self, _: &Request, ino: INodeNo, reply: ReplyStatfs) {
        serve!(shell = self, reply, shell.drive.space(shell.ino(ino)).await, space => {
            let [total, free] = [space.total, space.free].map(|size| size / u64::from(BLOCK_SIZE));
            reply.statfs(total, free, free, 0, 0, BLOCK_SIZE, NAME_SIZE_MAX as u32, BLOCK_SIZE);
        });
    }
}

/// Only the user who mounted can make requests, and that user owns everything.
fn user(request: &Request) -> (u32, u32) {
    (request.uid().unwrap_or(0), request.gid().unwrap_or(0))
}

fn file_type(kind: Kind) -> FileType {
    match kind {
        Kind::Dir => FileType::Directory,
        Kind::File => FileType::RegularFile,
        Kind::Symlink => FileType::Symlink,
    }
}

/// `None` for the current time.
fn nanos(time: TimeOrNow) -> Option<Nanos> {
    let TimeOrNow::SpecificTime(time) = time else { return None };
    let count = |distance: Duration| i64::try_from(distance.as_nanos()).unwrap_or(i64::MAX);
    Some(Nanos(time.duration_since(SystemTime::UNIX_EPOCH).map_or_else(|e| -count(e.duration()), count)))
}
