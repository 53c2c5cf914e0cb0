//! The files of Linux and macOS.

#[cfg(target_os = "linux")]
mod direct;
mod entry;
mod inherit;

use std::ffi::{OsStr, OsString};
use std::fs;
use std::io;
use std::ops::Range;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd};
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::BytesMut;
use types::Nanos;

use super::{Disk, File, Metadata, OpenMode, Space};

/// The file system of this machine.
#[derive(Debug)]
pub struct RealDisk;

#[derive(Debug)]
pub(crate) struct RealFile(pub(crate) fs::File);

impl RealFile {
    /// The kernel refuses a read lease on a file that has a writer. A granted one is returned at once.
    #[cfg(target_os = "linux")]
    pub(crate) fn is_lease_refused(&self) -> bool {
        const F_SETSIG: libc::c_int = 10;
        let control = |command, value: libc::c_int| {
            // SAFETY: the descriptor is open, and these commands take an integer.
            unsafe { libc::fcntl(self.0.as_raw_fd(), command, value) == 0 }
        };
        // A writer that arrives during the lease would send SIGIO, which kills. SIGURG is ignored.
        if !control(F_SETSIG, libc::SIGURG) {
            return false;
        }
        if control(libc::F_SETLEASE, libc::F_RDLCK) {
            control(libc::F_SETLEASE, libc::F_UNLCK);
            return false;
        }
        io::Error::last_os_error().kind() == io::ErrorKind::WouldBlock
    }
}

impl Disk for RealDisk {
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Arc<dyn File>> {
        let mut options = fs::OpenOptions::new();
        options.read(true).mode(0o600);
        match mode {
            OpenMode::Read => {}
            OpenMode::ReadEntry => {
                options.custom_flags(libc::O_NOFOLLOW | libc::O_NONBLOCK | libc::O_NOCTTY);
            }
            OpenMode::ReadWrite => {
                options.write(true);
            }
            OpenMode::Create => {
                options.write(true).create(true);
            }
            OpenMode::CreateNew => {
                options.write(true).create_new(true);
            }
        }
        Ok(Arc::new(RealFile(options.open(path)?)))
    }

    fn metadata(&self, path: &Path) -> io::Result<Metadata> {
        Ok(entry::describe(&fs::symlink_metadata(path)?))
    }

    fn read_dir(&self, path: &Path) -> io::Result<Vec<OsString>> {
        let mut names: Vec<OsString> =
            fs::read_dir(path)?.map(|entry| entry.map(|e| e.file_name())).collect::<io::Result<_>>()?;
        names.sort();
        Ok(names)
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        fs::create_dir_all(path)
    }

    fn rename(&self, source: &Path, target: &Path) -> io::Result<()> {
        fs::rename(source, target)
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        fs::remove_file(path)
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        fs::remove_dir_all(path)
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        let path = if path.as_os_str().is_empty() { Path::new(".") } else { path };
        let dir = fs::File::open(path)?;
        dir.sync_all().or_else(|error| flush_plainly(&dir, error))
    }

    #[cfg(target_os = "linux")]
    fn sync_all(&self, path: &Path) -> io::Result<bool> {
        let dir = fs::File::open(path)?;
        // SAFETY: syncfs has no memory effects.
        if unsafe { libc::syncfs(dir.as_raw_fd()) } == 0 { Ok(true) } else { Err(io::Error::last_os_error()) }
    }

    #[cfg(target_os = "macos")]
    fn write_back_dir(&self, path: &Path) -> io::Result<()> {
        Ok(rustix::fs::fsync(fs::File::open(path)?)?)
    }

    #[cfg(target_os = "macos")]
    fn flush_drive(&self, path: &Path) -> io::Result<()> {
        self.sync_dir(path)
    }

    fn space(&self, path: &Path) -> io::Result<Space> {
        let found = rustix::fs::statvfs(path)?;
        // Exclude blocks reserved for root, or the disk would look full too early.
        let used = found.f_blocks - found.f_bfree;
        let (free, total) = (found.f_bavail, used + found.f_bavail);
        Ok(Space { free: free * found.f_frsize, total: total * found.f_frsize })
    }

    fn remove_dir(&self, path: &Path) -> io::Result<()> {
        fs::remove_dir(path)
    }

    fn read_link(&self, path: &Path) -> io::Result<PathBuf> {
        fs::read_link(path)
    }

    fn symlink(&self, target: &Path, path: &Path) -> io::Result<()> {
        std::os::unix::fs::symlink(target, path)
    }

    fn hard_link(&self, source: &Path, path: &Path) -> io::Result<()> {
        fs::hard_link(source, path)
    }

    fn set_attributes(&self, path: &Path, mode: Option<u16>, modified: Option<Nanos>) -> io::Result<()> {
        entry::set_attributes(path, mode, modified)
    }

    fn xattrs(&self, path: &Path) -> io::Result<Vec<(OsString, Vec<u8>)>> {
        entry::xattrs(path)
    }

    fn set_xattr(&self, path: &Path, name: &OsStr, value: &[u8]) -> io::Result<()> {
        entry::set_xattr(path, name, value)
    }

    fn inherit(&self, model: &Path, new: &Path) -> io::Result<()> {
        inherit::inherit(model, new)
    }
}

/// On macOS the standard library flushes with `F_FULLFSYNC`, which network file systems lack.
fn flush_plainly(file: &fs::File, error: io::Error) -> io::Result<()> {
    let is_unsupported = matches!(error.raw_os_error(), Some(libc::ENOTSUP | libc::ENOTTY | libc::EINVAL));
    if cfg!(target_os = "macos") && is_unsupported { Ok(rustix::fs::fsync(file)?) } else { Err(error) }
}

impl File for RealFile {
    fn read_at(&self, bytes: &mut [u8], offset: u64) -> io::Result<usize> {
        self.0.read_at(bytes, offset)
    }

    fn read_append(&self, bytes: &mut BytesMut, count: usize, offset: u64) -> io::Result<usize> {
        bytes.reserve(count);
        let spare = &mut bytes.spare_capacity_mut()[..count];
        // SAFETY: pread writes at most `count` bytes into `spare`.
        let read = unsafe {
            libc::pread(self.0.as_raw_fd(), spare.as_mut_ptr().cast(), count, offset as libc::off_t)
        };
        let read = usize::try_from(read).map_err(|_| io::Error::last_os_error())?;
        // SAFETY: pread has filled this many bytes after the old length.
        unsafe { bytes.set_len(bytes.len() + read) };
        Ok(read)
    }

    #[cfg(target_os = "linux")]
    fn read_cached(&self, bytes: &mut Vec<u8>, count: usize, offset: u64) -> bool {
        bytes.reserve(count);
        let part = libc::iovec { iov_base: bytes.spare_capacity_mut().as_mut_ptr().cast(), iov_len: count };
        // SAFETY: preadv2 writes at most `count` bytes into the spare capacity.
        let read =
            unsafe { libc::preadv2(self.0.as_raw_fd(), &part, 1, offset as libc::off_t, libc::RWF_NOWAIT) };
        let is_complete = usize::try_from(read) == Ok(count);
        if is_complete {
            // SAFETY: preadv2 has filled this many bytes after the old length.
            unsafe { bytes.set_len(bytes.len() + count) };
        }
        is_complete
    }

    #[cfg(target_os = "linux")]
    fn read_uncached(&self, count: usize, offset: u64) -> io::Result<bytes::Bytes> {
        let read = |file| direct::read(&Self(file), page_size() as usize, count, offset);
        let bytes = direct::reopen(&self.0).map(read).transpose()?.flatten();
        bytes.map_or_else(|| self.read_bytes(count, offset), Ok)
    }

    #[cfg(target_os = "linux")]
    fn skip_access_times(&self) {
        // Only the file's owner may.
        let _ = rustix::fs::fcntl_setfl(&self.0, rustix::fs::OFlags::NOATIME);
    }

    fn write_at(&self, parts: &[&[u8]], mut offset: u64) -> io::Result<()> {
        /// Maximum number of buffers per system call; Linux accepts 1024.
        const PART_COUNT_MAX: usize = 512;
        let mut slices: Vec<libc::iovec> = parts
            .iter()
            .filter(|p| !p.is_empty())
            .map(|p| libc::iovec { iov_base: p.as_ptr().cast_mut().cast(), iov_len: p.len() })
            .collect();
        let mut rest = &mut slices[..];
        while !rest.is_empty() {
            let count = rest.len().min(PART_COUNT_MAX) as libc::c_int;
            // SAFETY: every iovec points into `parts`, which outlives the call; pwritev only reads them.
            let written =
                unsafe { libc::pwritev(self.0.as_raw_fd(), rest.as_ptr(), count, offset as libc::off_t) };
            if written < 0 {
                match io::Error::last_os_error() {
                    e if e.kind() == io::ErrorKind::Interrupted => continue,
                    e => return Err(e),
                }
            }
            if written == 0 {
                return Err(io::ErrorKind::WriteZero.into());
            }
            offset += written as u64;
            rest = skip_written(rest, written as usize);
        }
        Ok(())
    }

    fn sync_data(&self) -> io::Result<()> {
        self.0.sync_data().or_else(|error| flush_plainly(&self.0, error))
    }

    #[cfg(target_os = "macos")]
    fn write_back(&self) -> io::Result<()> {
        Ok(rustix::fs::fsync(&self.0)?)
    }

    #[cfg(target_os = "linux")]
    fn check_written(&self) -> io::Result<()> {
        // This flag alone starts no writeback; it waits for pending writes and reports their errors.
        let flags = libc::SYNC_FILE_RANGE_WAIT_BEFORE;
        // SAFETY: sync_file_range has no memory effects.
        let done = unsafe { libc::sync_file_range(self.0.as_raw_fd(), 0, 0, flags) };
        if done == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
    }

    fn descriptor(&self) -> Option<BorrowedFd<'_>> {
        Some(self.0.as_fd())
    }

    #[cfg(target_os = "linux")]
    fn start_writeback(&self, range: Range<u64>) {
        let (start, count) = (range.start as libc::off_t, (range.end - range.start) as libc::off_t);
        // SAFETY: sync_file_range has no memory effects. The later sync reports any error.
        unsafe { libc::sync_file_range(self.0.as_raw_fd(), start, count, libc::SYNC_FILE_RANGE_WRITE) };
    }

    fn len(&self) -> io::Result<u64> {
        Ok(self.0.metadata()?.len())
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.0.set_len(len)
    }

    #[cfg(target_os = "linux")]
    fn allocate(&self, len: u64) -> io::Result<()> {
        // SAFETY: fallocate has no memory effects.
        let done =
            unsafe { libc::fallocate(self.0.as_raw_fd(), libc::FALLOC_FL_KEEP_SIZE, 0, len as libc::off_t) };
        match io::Error::last_os_error() {
            _ if done == 0 => Ok(()),
            e if e.raw_os_error() == Some(libc::EOPNOTSUPP) => Ok(()),
            e => Err(e),
        }
    }

    #[cfg(target_os = "linux")]
    fn uncache(&self, range: Range<u64>) {
        // A file's last page is an exception: the system drops it even when it is not full, and the next append must
        // read it from the disk first.
        let end = range.end / page_size() * page_size();
        if end <= range.start {
            return; // A length of 0 would mean the whole file.
        }
        let (offset, len) = (range.start as libc::off_t, (end - range.start) as libc::off_t);
        // SAFETY: posix_fadvise has no memory effects. Its failure only means that the advice was not taken.
        unsafe { libc::posix_fadvise(self.0.as_raw_fd(), offset, len, libc::POSIX_FADV_DONTNEED) };
    }

    #[cfg(target_os = "macos")]
    fn allocate(&self, _: u64) -> io::Result<()> {
        Ok(())
    }

    #[cfg(target_os = "macos")]
    fn uncache(&self, _: Range<u64>) {}

    fn try_lock(&self) -> io::Result<bool> {
        // SAFETY: flock has no memory effects.
        if unsafe { libc::flock(self.0.as_raw_fd(), libc::LOCK_EX | libc::LOCK_NB) } == 0 {
            return Ok(true);
        }
        match io::Error::last_os_error() {
            e if e.kind() == io::ErrorKind::WouldBlock => Ok(false),
            e => Err(e),
        }
    }

    fn metadata(&self) -> io::Result<Metadata> {
        Ok(entry::describe(&self.0.metadata()?))
    }

    fn next_data(&self, offset: u64) -> io::Result<Option<Range<u64>>> {
        let seek = |from: u64, what| {
            // SAFETY: lseek has no memory effects, and no code here uses the file position.
            let found = unsafe { libc::lseek(self.0.as_raw_fd(), from as libc::off_t, what) };
            u64::try_from(found).map_err(|_| io::Error::last_os_error())
        };
        match seek(offset, libc::SEEK_DATA) {
            Ok(start) => Ok(Some(start..seek(start, libc::SEEK_HOLE)?)),
            Err(e) if e.raw_os_error() == Some(libc::ENXIO) => Ok(None),
            // Not every file system knows where its holes are.
            Err(_) => {
                let len = self.len()?;
                Ok((offset < len).then_some(offset..len))
            }
        }
    }
}

/// Size of a page of memory in bytes.
#[cfg(target_os = "linux")]
fn page_size() -> u64 {
    // SAFETY: sysconf has no memory effects.
    u64::try_from(unsafe { libc::sysconf(libc::_SC_PAGESIZE) }).expect("every system has pages")
}

/// The parts that remain after `written` bytes.
fn skip_written(mut parts: &mut [libc::iovec], mut written: usize) -> &mut [libc::iovec] {
    while let Some(first) = parts.first_mut() {
        if written < first.iov_len {
            // SAFETY: the new base stays inside the same part.
            first.iov_base = unsafe { first.iov_base.cast::<u8>().add(written).cast() };
            first.iov_len -= written;
            break;
        }
        written -= first.iov_len;
        parts = &mut parts[1..];
    }
    parts
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use super::*;
    use crate::testing::temp_dir;

    /// Whether the byte at `offset` can be read without the disk; `None` where the file system cannot tell.
    fn is_cached(file: &fs::File, offset: u64) -> Option<bool> {
        let mut byte = 0_u8;
        let part = libc::iovec { iov_base: (&raw mut byte).cast(), iov_len: 1 };
        // SAFETY: the one part is the byte above.
        let read =
            unsafe { libc::preadv2(file.as_raw_fd(), &part, 1, offset as libc::off_t, libc::RWF_NOWAIT) };
        match io::Error::last_os_error() {
            _ if read == 1 => Some(true),
            e if e.kind() == io::ErrorKind::WouldBlock => Some(false),
            _ => None,
        }
    }

    #[test]
    fn any_range_is_read_directly_despite_its_alignment() {
        let (dir, random) = (temp_dir(), crate::Random::seeded(1));
        let (path, content) = (dir.path().join("f"), Vec::from_iter((0..50_001).map(|_| random.u64() as u8)));
        fs::write(&path, &content).unwrap();
        let file = fs::File::open(&path).unwrap();
        // A file system without direct reads still tests the arithmetic.
        let (file, page) = (RealFile(direct::reopen(&file).unwrap_or(file)), page_size() as usize);
        let drawn = (0..100).map(|_| [0, 25_000].map(|from| from + random.below(25_000) as usize));
        for [start, end] in drawn.chain([[0, 4096], [4095, 4097], [0, content.len()], [50_000, 50_001]]) {
            let read = direct::read(&file, page, end - start, start as u64).unwrap();
            assert_eq!(read.as_deref(), Some(&content[start..end]), "{start}..{end}");
        }
        assert_eq!(direct::read(&file, page, 2, 50_000).unwrap(), None);
    }

    #[test]
    fn a_last_page_that_is_not_full_stays_cached() {
        let dir = temp_dir();
        let path = dir.path().join("f");
        let file = RealDisk.open(&path, OpenMode::Create).unwrap();
        let (pages, probe) = (4 * page_size(), fs::File::open(&path).unwrap());
        // Eviction of full pages cannot be tested: it is only advice, and in-memory file systems ignore it.
        file.write_at(&[&vec![1; pages as usize + 100]], 0).unwrap();
        file.sync_data().unwrap();
        file.uncache(0..pages + 100);
        assert_ne!(is_cached(&probe, pages), Some(false), "the page that the next append goes to");
        file.uncache(pages..pages + 100);
        assert_ne!(is_cached(&probe, pages), Some(false), "the range covers only part of a page");
    }
}
