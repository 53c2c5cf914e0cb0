//! [`Disk`] on Windows, with the error kinds of the other systems.
//!
//! There are no permission bits, and no symbolic links are created: they need a privilege, and their target could name
//! another machine. A file that another program holds gives `ResourceBusy`.

use std::ffi::OsString;
use std::fs;
use std::io::{self, ErrorKind};
use std::ops::Range;
use std::os::windows::fs::{FileExt, MetadataExt, OpenOptionsExt};
use std::os::windows::io::{AsRawHandle, FromRawHandle};
use std::path::{Path, PathBuf};
use std::ptr::null_mut;
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use types::Nanos;
use windows_sys::Win32::Foundation::{
    ERROR_INVALID_FUNCTION, ERROR_LOCK_VIOLATION, ERROR_NOT_SUPPORTED, ERROR_SHARING_VIOLATION,
    ERROR_USER_MAPPED_FILE, GENERIC_WRITE, INVALID_HANDLE_VALUE,
};
use windows_sys::Win32::Storage::FileSystem::{
    BY_HANDLE_FILE_INFORMATION, FILE_ATTRIBUTE_DIRECTORY, FILE_ATTRIBUTE_READONLY,
    FILE_ATTRIBUTE_REPARSE_POINT, FILE_BASIC_INFO, FILE_FLAG_BACKUP_SEMANTICS, FILE_FLAG_OPEN_REPARSE_POINT,
    FILE_READ_ATTRIBUTES, FILE_SHARE_DELETE, FILE_SHARE_READ, FILE_SHARE_WRITE, FILE_WRITE_ATTRIBUTES,
    FileBasicInfo, GetDiskFreeSpaceExW, GetFileInformationByHandle, GetFileInformationByHandleEx,
    LOCKFILE_EXCLUSIVE_LOCK, LOCKFILE_FAIL_IMMEDIATELY, LockFileEx, ReOpenFile,
};
use windows_sys::Win32::System::IO::OVERLAPPED;

use super::{check, inherit, verbatim, wide};
use crate::disk::{Disk, File, FileKind, Metadata, OpenMode, Space};
use crate::limits::HELD_FILE_PAUSES_MS;

/// The Unix epoch in Windows' units, which are 100 ns since 1601.
pub(super) const EPOCH_TICKS: i64 = 116_444_736_000_000_000;

/// The file system of this machine.
#[derive(Debug)]
pub struct RealDisk;

#[derive(Debug)]
pub(super) struct RealFile(fs::File);

impl Disk for RealDisk {
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Arc<dyn File>> {
        let mut options = fs::OpenOptions::new();
        options.read(true).write(!matches!(mode, OpenMode::Read | OpenMode::ReadEntry));
        options.create(mode == OpenMode::Create).create_new(mode == OpenMode::CreateNew);
        match open_file(path, options, mode != OpenMode::ReadEntry) {
            Err(e) if e.kind() == ErrorKind::IsADirectory && mode == OpenMode::CreateNew => {
                Err(ErrorKind::AlreadyExists.into())
            }
            opened => opened,
        }
    }

    fn metadata(&self, path: &Path) -> io::Result<Metadata> {
        let follows = path.as_os_str().as_encoded_bytes().ends_with(br"\.");
        let flags = if follows { 0 } else { FILE_FLAG_OPEN_REPARSE_POINT };
        Ok(describe(&open_entry(path, FILE_READ_ATTRIBUTES, flags)?)?.0)
    }

    fn read_dir(&self, path: &Path) -> io::Result<Vec<OsString>> {
        let mut names: Vec<OsString> =
            entries(path)?.map(|entry| entry.map(|e| e.file_name())).collect::<io::Result<_>>()?;
        names.sort();
        Ok(names)
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        fs::create_dir_all(path)
    }

    fn rename(&self, source: &Path, target: &Path) -> io::Result<()> {
        let is_dir = self.metadata(source)?.is_dir();
        if is_dir && target != source && target.starts_with(source) {
            return Err(ErrorKind::InvalidInput.into());
        }
        match self.metadata(target).map(|old| old.is_dir()) {
            Ok(true) if !is_dir => return Err(ErrorKind::IsADirectory.into()),
            Ok(false) if is_dir => return Err(ErrorKind::NotADirectory.into()),
            Ok(true) if source.canonicalize()? != target.canonicalize()? => fs::remove_dir(target)?,
            _ => {}
        }
        patiently(|| fs::rename(source, target))
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        match fs::symlink_metadata(path)? {
            found if found.is_dir() => Err(ErrorKind::IsADirectory.into()),
            // A link to a directory is removed like one.
            found if found.file_attributes() & FILE_ATTRIBUTE_DIRECTORY != 0 => fs::remove_dir(path),
            _ => patiently(|| fs::remove_file(path)),
        }
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        fs::remove_dir_all(path).map_err(|e| explain(e, path))
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        match open_entry(path, GENERIC_WRITE, 0)?.sync_all() {
            // Network file systems do not flush directories.
            Err(e) if has_code(&e, &[ERROR_INVALID_FUNCTION, ERROR_NOT_SUPPORTED]) => Ok(()),
            synced => synced,
        }
    }

    fn space(&self, path: &Path) -> io::Result<Space> {
        let path = verbatim(path)?;
        let dir = if fs::metadata(&path)?.is_dir() { &path } else { path.parent().unwrap_or(&path) };
        let mut space = Space { free: 0, total: 0 };
        // SAFETY: the path ends with a zero, and the last result is optional.
        check(unsafe {
            GetDiskFreeSpaceExW(wide(dir.join("")).as_ptr(), &mut space.free, &mut space.total, null_mut())
        })?;
        Ok(space)
    }

    fn remove_dir(&self, path: &Path) -> io::Result<()> {
        // Explorer makes a folder with an icon of its own read-only.
        if fs::symlink_metadata(path).is_ok_and(|found| found.is_dir()) && entries(path)?.next().is_none() {
            inherit::set_flags(path, FILE_ATTRIBUTE_READONLY, 0)?;
        }
        fs::remove_dir(path).map_err(|e| explain(e, path))
    }

    fn inherit(&self, model: &Path, new: &Path) -> io::Result<()> {
        inherit::inherit(model, new)
    }

    fn read_link(&self, path: &Path) -> io::Result<PathBuf> {
        fs::read_link(path)
    }

    fn symlink(&self, _: &Path, _: &Path) -> io::Result<()> {
        Err(io::Error::new(ErrorKind::Unsupported, "symbolic links are not created on Windows"))
    }

    fn hard_link(&self, source: &Path, path: &Path) -> io::Result<()> {
        fs::hard_link(source, path)
    }

    fn set_attributes(&self, path: &Path, _: Option<u16>, modified: Option<Nanos>) -> io::Result<()> {
        let Some(Nanos(time)) = modified else { return self.metadata(path).map(drop) };
        let since = Duration::from_nanos((time.div_euclid(100).unsigned_abs()).saturating_mul(100));
        let entry = open_entry(path, FILE_WRITE_ATTRIBUTES, FILE_FLAG_OPEN_REPARSE_POINT)?;
        entry.set_modified(if time < 0 { UNIX_EPOCH - since } else { UNIX_EPOCH + since })
    }
}

impl File for RealFile {
    fn read_at(&self, bytes: &mut [u8], offset: u64) -> io::Result<usize> {
        self.0.seek_read(bytes, offset).map_err(explain_held)
    }

    fn write_at(&self, parts: &[&[u8]], mut offset: u64) -> io::Result<()> {
        for mut part in parts.iter().copied() {
            while !part.is_empty() {
                let written = self.0.seek_write(part, offset).map_err(explain_held)?;
                if written == 0 {
                    return Err(ErrorKind::WriteZero.into());
                }
                (part, offset) = (&part[written..], offset + written as u64);
            }
        }
        Ok(())
    }

    fn sync_data(&self) -> io::Result<()> {
        match self.0.sync_data() {
            // Only a handle that may write can flush.
            Err(e) if e.kind() == ErrorKind::PermissionDenied => {
                let sharing = FILE_SHARE_READ | FILE_SHARE_WRITE | FILE_SHARE_DELETE;
                // SAFETY: the handle is open.
                match unsafe { ReOpenFile(self.0.as_raw_handle(), GENERIC_WRITE, sharing, 0) } {
                    INVALID_HANDLE_VALUE => Err(explain_held(io::Error::last_os_error())),
                    // SAFETY: nothing else owns the new handle.
                    handle => unsafe { fs::File::from_raw_handle(handle) }.sync_data(),
                }
            }
            synced => synced,
        }
    }

    fn len(&self) -> io::Result<u64> {
        Ok(self.0.metadata()?.len())
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.0.set_len(len)
    }

    /// Reserves nothing. The empty write fails for a reader.
    fn allocate(&self, _: u64) -> io::Result<()> {
        self.0.seek_write(&[], 0).map(drop)
    }

    fn uncache(&self, _: Range<u64>) {}

    fn try_lock(&self) -> io::Result<bool> {
        // A lock keeps other handles from reading its bytes, so it covers one that no file has.
        let mut place = OVERLAPPED::default();
        place.Anonymous.Anonymous.OffsetHigh = 1 << 30;
        let flags = LOCKFILE_EXCLUSIVE_LOCK | LOCKFILE_FAIL_IMMEDIATELY;
        // SAFETY: the handle is open and synchronous, so `place` is not used after the call.
        match check(unsafe { LockFileEx(self.0.as_raw_handle(), flags, 0, 1, 0, &mut place) }) {
            Err(e) if has_code(&e, &[ERROR_LOCK_VIOLATION]) => Ok(false),
            locked => locked.map(|()| true),
        }
    }

    fn metadata(&self) -> io::Result<Metadata> {
        Ok(describe(&self.0)?.0)
    }
}

/// Opens a file's content. Unless it `follows` links, a link is an error.
pub(super) fn open_file(path: &Path, options: fs::OpenOptions, follows: bool) -> io::Result<Arc<dyn File>> {
    let open = |flags| {
        options.clone().custom_flags(flags).open(path).map_err(|e| match e.kind() {
            ErrorKind::PermissionDenied if path.is_dir() => ErrorKind::IsADirectory.into(),
            _ => explain(e, path),
        })
    };
    if !follows {
        let file = open(FILE_FLAG_OPEN_REPARSE_POINT)?;
        match file.metadata()? {
            found if found.is_symlink() => return Err(io::Error::other("it is a symbolic link")),
            // The content of a deduplicated or compressed file is behind its reparse point.
            found if found.file_attributes() & FILE_ATTRIBUTE_REPARSE_POINT != 0 => {}
            _ => return Ok(Arc::new(RealFile(file))),
        }
    }
    Ok(Arc::new(RealFile(open(0)?)))
}

/// Opens a file or directory. Access to attributes alone conflicts with no other program.
pub(super) fn open_entry(path: &Path, access: u32, flags: u32) -> io::Result<fs::File> {
    let mut options = fs::OpenOptions::new();
    options.access_mode(access).custom_flags(FILE_FLAG_BACKUP_SEMANTICS | flags);
    options.open(verbatim(path)?).map_err(|e| explain(e, path))
}

/// The entries of a directory, with verbatim paths.
pub(super) fn entries(dir: &Path) -> io::Result<fs::ReadDir> {
    fs::read_dir(verbatim(dir)?).map_err(|e| if dir.is_file() { ErrorKind::NotADirectory.into() } else { e })
}

/// An open entry's metadata, when anything about it last changed, and whether it is read-only.
pub(super) fn describe(entry: &fs::File) -> io::Result<(Metadata, Nanos, bool)> {
    let (mut found, mut times) = (BY_HANDLE_FILE_INFORMATION::default(), FILE_BASIC_INFO::default());
    let (handle, size) = (entry.as_raw_handle(), size_of_val(&times) as u32);
    // SAFETY: the handle is open, and each call fills the struct of its kind.
    unsafe {
        check(GetFileInformationByHandle(handle, &mut found))?;
        check(GetFileInformationByHandleEx(handle, FileBasicInfo, (&raw mut times).cast(), size))?;
    }
    let has = |attribute| found.dwFileAttributes & attribute != 0;
    let kind = match () {
        () if has(FILE_ATTRIBUTE_REPARSE_POINT) && entry.metadata()?.is_symlink() => FileKind::Symlink,
        () if has(FILE_ATTRIBUTE_DIRECTORY) => FileKind::Dir,
        () => FileKind::File,
    };
    let (join, modified) = (|high, low| u64::from(high) << 32 | u64::from(low), nanos(times.LastWriteTime));
    let metadata = Metadata {
        kind,
        size: join(found.nFileSizeHigh, found.nFileSizeLow),
        modified,
        changed: if times.ChangeTime == 0 { Nanos(0) } else { nanos(times.ChangeTime) },
        mode: None,
        stamp: (modified.0 as u64, join(found.nFileIndexHigh, found.nFileIndexLow)),
        device: found.dwVolumeSerialNumber.into(),
        links: found.nNumberOfLinks.into(),
        // Unknown. This way, a refusal to set a directory's time is no failure.
        is_own: false,
    };
    Ok((metadata, nanos(times.ChangeTime), has(FILE_ATTRIBUTE_READONLY)))
}

/// Converts a time of Windows.
pub(super) fn nanos(ticks: i64) -> Nanos {
    Nanos(ticks.saturating_sub(EPOCH_TICKS).saturating_mul(100))
}

/// Tells a file in the way from a missing directory, and names a sharing violation.
pub(super) fn explain(error: io::Error, path: &Path) -> io::Error {
    match error.kind() {
        ErrorKind::NotFound
            if path.ancestors().skip(1).find(|dir| dir.exists()).is_some_and(Path::is_file) =>
        {
            ErrorKind::NotADirectory.into()
        }
        _ => explain_held(error),
    }
}

fn explain_held(error: io::Error) -> io::Error {
    match has_code(&error, &[ERROR_SHARING_VIOLATION, ERROR_LOCK_VIOLATION, ERROR_USER_MAPPED_FILE]) {
        true => io::Error::new(ErrorKind::ResourceBusy, "another program has it open: close it to continue"),
        false => error,
    }
}

fn has_code(error: &io::Error, codes: &[u32]) -> bool {
    error.raw_os_error().is_some_and(|code| codes.contains(&(code as u32)))
}

/// Outwaits a virus scanner or an indexer, which opens a new file for a moment. Replacing an open file is "denied".
fn patiently(change: impl Fn() -> io::Result<()>) -> io::Result<()> {
    for pause in HELD_FILE_PAUSES_MS {
        match change().map_err(explain_held) {
            Err(e) if matches!(e.kind(), ErrorKind::ResourceBusy | ErrorKind::PermissionDenied) => {
                std::thread::sleep(Duration::from_millis(pause));
            }
            done => return done,
        }
    }
    change().map_err(explain_held)
}
