//! Closes to other users what an earlier release has left open to them.
//!
//! Knows nothing of: new files, which the umask closes.

use std::io;
use std::path::Path;

use super::{Disk, FileKind, Metadata};

const OWNER_BITS: u16 = 0o700;
const OTHERS_BITS: u16 = 0o077;
/// Sticky, as on `/tmp`, or set-group-id, as on a volume that Kubernetes would open again file by file.
const SHARED_BITS: u16 = 0o3000;

/// Closes the entries of `dir` that `is_part` accepts, with all that they hold. It closes `dir` too, unless that is
/// set up for sharing, or holds a further entry whose name begins with none of `neighbours`.
///
/// It does not enter a directory that is closed already, so only the first call is costly. Symbolic links and what
/// belongs to other users stay as they are.
pub fn close_to_others(
    disk: &dyn Disk,
    dir: &Path,
    is_part: impl Fn(&str) -> bool,
    neighbours: &[&str],
) -> io::Result<()> {
    let mut is_shared = false;
    for name in disk.read_dir(dir)? {
        let text = name.to_string_lossy();
        if is_part(&text) {
            close_tree(disk, &dir.join(&name))?;
        } else {
            is_shared |= text != "lost+found" && !neighbours.iter().any(|start| text.starts_with(*start));
        }
    }
    // The final slash leads through a symbolic link.
    let dir = dir.join("");
    match open_mode(&disk.metadata(&dir)?) {
        Some(mode) if !is_shared && mode & SHARED_BITS == 0 => {
            disk.set_attributes(&dir, Some(mode & OWNER_BITS), None)
        }
        _ => Ok(()),
    }
}

/// A directory comes before its entries, so whatever an interruption leaves open is out of reach.
fn close_tree(disk: &dyn Disk, path: &Path) -> io::Result<()> {
    let found = disk.metadata(path)?;
    let Some(mode) = open_mode(&found) else { return Ok(()) };
    disk.set_attributes(path, Some(mode & OWNER_BITS), None)?;
    // A file system that ignores modes would be walked on every call.
    if found.is_dir() && open_mode(&disk.metadata(path)?).is_none() {
        for name in disk.read_dir(path)? {
            close_tree(disk, &path.join(name))?;
        }
    }
    Ok(())
}

/// The mode of an entry that this user can and should close.
fn open_mode(found: &Metadata) -> Option<u16> {
    found.mode.filter(|mode| found.is_own && found.kind != FileKind::Symlink && mode & OTHERS_BITS != 0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Env;

    /// Closes `/d`, whose part is `meta`. Each entry has its mode before and after; a name with a dot is a file.
    #[track_caller]
    fn check(entries: &[(&str, u16, u16)]) {
        let disk = Env::simulated(1).disk;
        for &(name, before, _) in entries {
            let path = Path::new(name);
            match path.extension() {
                Some(_) => disk.write_atomic(path, b"").unwrap(),
                None => disk.create_dir_all(path).unwrap(),
            }
            disk.set_attributes(path, Some(before), None).unwrap();
        }
        close_to_others(&*disk, Path::new("/d"), |name| name == "meta", &["disk"]).unwrap();
        for &(name, _, after) in entries {
            assert_eq!(disk.metadata(Path::new(name)).unwrap().mode, Some(after), "{name}");
        }
    }

    #[test]
    fn parts_are_closed_throughout() {
        for top in [0o755, 0o700] {
            check(&[
                ("/d", top, 0o700),
                ("/d/disk1", 0o755, 0o755),
                ("/d/lost+found", 0o700, 0o700),
                ("/d/meta", 0o2750, 0o700),
                ("/d/meta/state", 0o755, 0o700),
                ("/d/meta/state/1.sst", 0o644, 0o600),
            ]);
        }
    }

    #[test]
    fn a_shared_directory_stays_open() {
        check(&[("/d", 0o755, 0o755), ("/d/meta", 0o755, 0o700), ("/d/notes.txt", 0o644, 0o644)]);
        check(&[("/d", 0o1777, 0o1777), ("/d/meta", 0o755, 0o700)]);
        check(&[("/d", 0o2775, 0o2775), ("/d/meta", 0o755, 0o700)]);
    }

    #[test]
    fn a_closed_directory_is_not_entered() {
        check(&[("/d", 0o700, 0o700), ("/d/meta", 0o700, 0o700), ("/d/meta/1.sst", 0o644, 0o644)]);
    }
}
