//! The calls to Windows that the standard library lacks.
//!
//! Owns: files, processes, the private named pipe, the registry, the credential store, the shell and the tray icon.
//! Knows nothing of: the product.

pub(crate) mod files;
mod inherit;
pub mod pipe;
pub(crate) mod process;
pub mod shell;
pub mod stores;
pub mod tray;
mod volume;

use std::ffi::{OsStr, OsString};
use std::io;
use std::os::windows::ffi::OsStrExt;
use std::path::{Component, Path, PathBuf, Prefix};

pub(crate) use process::is_wine;

/// Text as Windows takes it: UTF-16 with a final zero.
fn wide(text: impl AsRef<OsStr>) -> Vec<u16> {
    text.as_ref().encode_wide().chain([0]).collect()
}

/// The text before the first zero.
fn narrow(text: &[u16]) -> String {
    String::from_utf16_lossy(text.split(|unit| *unit == 0).next().unwrap_or_default())
}

/// The outcome of a call that returns zero on failure.
fn check(done: i32) -> io::Result<()> {
    if done == 0 { Err(io::Error::last_os_error()) } else { Ok(()) }
}

/// The outcome of a call that returns its error code.
fn check_code(code: u32) -> io::Result<()> {
    if code == 0 { Ok(()) } else { Err(io::Error::from_raw_os_error(code as i32)) }
}

/// The `\\?\` form of a path, which may be longer than 260 characters.
fn verbatim(path: &Path) -> io::Result<PathBuf> {
    let path = std::path::absolute(if path.as_os_str().is_empty() { Path::new(".") } else { path })?;
    let mut parts = path.components();
    let mut long = OsString::from(r"\\?\");
    match parts.next() {
        Some(Component::Prefix(prefix)) => match prefix.kind() {
            Prefix::Disk(_) => long.push(prefix.as_os_str()),
            Prefix::UNC(server, share) => long.push(Path::new("UNC").join(server).join(share)),
            _ => return Ok(path),
        },
        _ => return Ok(path),
    }
    long.push(r"\");
    Ok(parts
        .filter(|part| *part != Component::RootDir)
        .fold(long.into(), |long: PathBuf, part| long.join(part)))
}
