//! What a file takes over from the one that it replaces, as `ReplaceFile` has it, and the flags of files.

use std::ffi::OsString;
use std::fs;
use std::io;
use std::os::windows::fs::MetadataExt;
use std::path::Path;
use std::ptr::null_mut;

use windows_sys::Win32::Foundation::INVALID_HANDLE_VALUE;
use windows_sys::Win32::Security::{DACL_SECURITY_INFORMATION, GetFileSecurityW, SetFileSecurityW};
use windows_sys::Win32::Storage::FileSystem::{
    EncryptFileW, FILE_ATTRIBUTE_ENCRYPTED, FILE_ATTRIBUTE_HIDDEN, FILE_ATTRIBUTE_NORMAL,
    FILE_ATTRIBUTE_NOT_CONTENT_INDEXED, FILE_ATTRIBUTE_READONLY, FILE_ATTRIBUTE_SYSTEM, FindClose,
    FindFirstStreamW, FindNextStreamW, FindStreamInfoStandard, SetFileAttributesW, WIN32_FIND_STREAM_DATA,
};

use super::{check, narrow, verbatim, wide};

const KEPT_FLAGS: u32 = FILE_ATTRIBUTE_READONLY
    | FILE_ATTRIBUTE_HIDDEN
    | FILE_ATTRIBUTE_SYSTEM
    | FILE_ATTRIBUTE_NOT_CONTENT_INDEXED;

/// See [`crate::Disk::inherit`].
pub(super) fn inherit(model: &Path, new: &Path) -> io::Result<()> {
    let old = fs::symlink_metadata(model)?;
    let (source, target) = (verbatim(model)?, verbatim(new)?);
    // An earlier attempt may have got as far as the flags.
    set_flags(new, FILE_ATTRIBUTE_READONLY, 0)?;
    if old.file_attributes() & FILE_ATTRIBUTE_ENCRYPTED != 0 {
        // SAFETY: the path ends with a zero.
        check(unsafe { EncryptFileW(wide(&target).as_ptr()) })?;
    }
    if !old.is_file() {
        return Ok(());
    }
    for stream in streams(&source) {
        let within = |file: &Path| OsString::from_iter([file.as_os_str(), stream.as_ref()]);
        io::copy(&mut fs::File::open(within(&source))?, &mut fs::File::create(within(&target))?)?;
    }
    set_flags(new, KEPT_FLAGS, old.file_attributes())?;
    copy_access_list(&source, &target)
}

/// Makes the flags in `mask` equal to those in `flags`.
pub(super) fn set_flags(path: &Path, mask: u32, flags: u32) -> io::Result<()> {
    let old = fs::symlink_metadata(path)?.file_attributes();
    let new = old & !mask | flags & mask;
    if new == old {
        return Ok(());
    }
    // SAFETY: the path ends with a zero. `FILE_ATTRIBUTE_NORMAL` counts only where there is no other.
    check(unsafe { SetFileAttributesW(wide(verbatim(path)?).as_ptr(), new | FILE_ATTRIBUTE_NORMAL) })
}

/// The names of a file's further streams, such as `:Zone.Identifier:$DATA`. None where the file system has no streams.
fn streams(path: &Path) -> Vec<String> {
    let (mut found, mut names) = (WIN32_FIND_STREAM_DATA::default(), Vec::new());
    // SAFETY: the path ends with a zero, each call fills the struct of its level, and the handle is closed once.
    unsafe {
        let search =
            FindFirstStreamW(wide(path).as_ptr(), FindStreamInfoStandard, (&raw mut found).cast(), 0);
        if search != INVALID_HANDLE_VALUE {
            names.push(narrow(&found.cStreamName));
            while FindNextStreamW(search, (&raw mut found).cast()) != 0 {
                names.push(narrow(&found.cStreamName));
            }
            FindClose(search);
        }
    }
    names.retain(|name| name != "::$DATA");
    names
}

fn copy_access_list(source: &Path, target: &Path) -> io::Result<()> {
    let (source, target, mut size) = (wide(source), wide(target), 0);
    // SAFETY: the paths end with a zero, and the descriptor has the size that the first call has asked for.
    unsafe {
        GetFileSecurityW(source.as_ptr(), DACL_SECURITY_INFORMATION, null_mut(), 0, &mut size);
        // The file system has no access lists.
        if size == 0 {
            return Ok(());
        }
        let mut buffer = vec![0_u64; (size as usize).div_ceil(size_of::<u64>())];
        let descriptor = buffer.as_mut_ptr().cast();
        check(GetFileSecurityW(source.as_ptr(), DACL_SECURITY_INFORMATION, descriptor, size, &mut size))?;
        check(SetFileSecurityW(target.as_ptr(), DACL_SECURITY_INFORMATION, descriptor))
    }
}
