//! Decides how to handle an existing entry at the destination, and which attributes to apply.
//!
//! Owns: the rules that only files replace files and that nothing is written through a symlink; which
//! permissions are restored.
//! Knows nothing of: disks, servers.
//! Pure: plain values in, plain values out.

#[cfg(test)]
mod tests;

use env::{FileKind, Metadata};
use proto::namespace::{Attributes, Entry, Kind};
use types::{Error, Nanos, Result};

use crate::transfer::looks_equal;

/// Owner read, write and search bits, needed to fill a directory.
const OWNER_BITS: u16 = 0o700;

/// What to do for a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum FileStep {
    /// The file is up to date.
    Keep,
    /// The file may be up to date; compare the contents.
    Compare,
    /// The file is missing or different.
    Fetch,
}

/// Chooses the action for a file given its destination; `Exists` if the destination is unusable. `is_known` says that
/// the destination is known to have the wanted content.
pub(super) fn file_step(wanted: &Entry, found: Option<&Metadata>, is_known: bool) -> Result<FileStep> {
    check_destination(Kind::File, found)?;
    let Some(found) = found else { return Ok(FileStep::Fetch) };
    let there = Attributes { modified: found.modified, ..Attributes::default() };
    Ok(match () {
        () if wanted.size != found.size => FileStep::Fetch,
        () if is_known && looks_equal((wanted.size, &wanted.attributes), (found.size, &there)) => {
            FileStep::Keep
        }
        () => FileStep::Compare,
    })
}

/// Returns `Exists` if an entry of this kind can neither merge into nor replace the existing one.
pub(super) fn check_destination(wanted: Kind, found: Option<&Metadata>) -> Result<()> {
    let Some(found) = found else { return Ok(()) };
    let fits = match wanted {
        Kind::File => FileKind::File,
        Kind::Dir => FileKind::Dir,
        Kind::Symlink => FileKind::Symlink,
    };
    if found.kind == fits {
        return Ok(());
    }
    let what = match found.kind {
        FileKind::File => "a file",
        FileKind::Dir => "a directory",
        FileKind::Symlink => "a symbolic link",
        FileKind::Pipe => "a named pipe",
        FileKind::Socket => "a socket",
        FileKind::Device => "a device",
    };
    let advice = match (wanted, found.kind) {
        (Kind::File, FileKind::Pipe | FileKind::Device | FileKind::Symlink) => {
            "it is not replaced; `cloudsync cat` writes into it"
        }
        (Kind::Dir, FileKind::Symlink) => {
            "nothing is written through it; remove it, or name what it points to"
        }
        _ => "move it away first",
    };
    Err(Error::exists(format!("{what} is there: {advice}")))
}

/// Whether mirroring must remove the existing entry: a file where a directory belongs, or vice versa.
/// Symlinks and special files are kept.
pub(super) fn is_replaced(wanted: Kind, found: Option<&Metadata>) -> bool {
    match found.map(|found| found.kind) {
        Some(FileKind::File) => wanted != Kind::File,
        Some(FileKind::Dir) => wanted != Kind::Dir,
        _ => false,
    }
}

/// A file's permissions: those of the file it replaces, the stored ones, or the local default.
///
/// Never setuid or setgid: ownership is not restored, so the program would run as the downloading user.
pub(super) fn file_mode(wanted: &Attributes, replaced: Option<u16>, umask: u16) -> u16 {
    let usual = if wanted.executable { 0o777 } else { 0o666 };
    replaced.or(wanted.mode).unwrap_or(usual & !umask) & 0o777
}

/// Permissions of a new directory while it is filled; `None` for the local default.
pub(super) fn filling_mode(wanted: &Attributes) -> Option<u16> {
    wanted.mode.map(|mode| mode | OWNER_BITS)
}

/// Permissions needed to modify a directory we own; `None` if it already has them.
pub(super) fn opened_mode(found: u16) -> Option<u16> {
    (found & OWNER_BITS != OWNER_BITS).then_some(found | OWNER_BITS)
}

/// Permissions for an existing directory during and after filling. One that still has the temporary
/// permissions was left by a killed process.
pub(super) fn refill_modes(wanted: &Attributes, found: Option<u16>) -> (Option<u16>, Option<u16>) {
    let Some(found) = found else { return (None, None) };
    let before = opened_mode(found);
    let was_left = filling_mode(wanted) == Some(found);
    let after = if was_left { wanted.mode.filter(|mode| *mode != found) } else { before.map(|_| found) };
    (before, after)
}

/// The entry's modification time; `None` if the uploader gave none.
pub(super) fn modified(wanted: &Attributes) -> Option<Nanos> {
    (wanted.mode.is_some() || wanted.modified != Nanos(0)).then_some(wanted.modified)
}
