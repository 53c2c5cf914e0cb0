//! The operation that records a conflict, and the name of a conflicted copy. Pure.

use chunk::manifest::Manifest;
use proto::conflicts::LosingEdit;
use proto::namespace::{Attributes, Entry, Op};
use proto::seal::Receipt;
use time::OffsetDateTime;
use types::limits::NAME_SIZE_MAX;
use types::{InodeId, Millis, NamespaceId, Path, Result};

/// The directory at the root of a namespace that holds sync's own data. It is never synced.
pub const HIDDEN_DIR: &str = proto::namespace::HIDDEN_DIR;

/// Maximum length of a device name, in bytes; the rest is cut off.
const DEVICE_SIZE_MAX: usize = 64;
/// A longer suffix is part of the name, not an extension.
const EXTENSION_SIZE_MAX: usize = 16;

/// An unresolved conflict. "Mine" is the content that lost; "theirs" is the file as it is now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SyncConflict {
    /// The file's path in the namespace that was listed, through any shared folders.
    pub path: Path,
    /// The device whose edit lost.
    pub device: String,
    /// The losing content. Its name identifies the conflict.
    pub mine: Entry,
    /// The namespace and path at which its version opens.
    pub mine_at: (NamespaceId, Path),
    /// The entry at the file's path now; `None` if the file was removed.
    pub theirs: Option<Entry>,
    /// The file's namespace and path.
    pub theirs_at: (NamespaceId, Path),
}

/// The operations that record a conflict, for one atomic batch in the file's namespace. `inode` and `path`
/// identify the file that won, and the rest describes the content that lost.
pub fn record_ops(
    inode: InodeId,
    path: &Path,
    device: &str,
    manifest: Manifest,
    receipts: Vec<Receipt>,
    attributes: Attributes,
) -> Result<Vec<Op>> {
    attributes.check()?;
    let device = prefix(device, DEVICE_SIZE_MAX).to_owned();
    let edit = Box::new(LosingEdit { device, authors: Vec::new(), attributes, manifest, receipts });
    Ok(vec![Op::RecordConflict { path: path.clone(), file: inode, edit }])
}

/// The name of a conflicted copy, such as `doc (conflict, laptop, 2026-03-04 15-04).txt`. The time is UTC.
pub fn copy_name(name: &str, device: &str, time: Millis) -> String {
    let (stem, extension) = match name.rfind('.') {
        Some(dot) if dot > 0 && name.len() - dot <= EXTENSION_SIZE_MAX => name.split_at(dot),
        _ => (name, ""),
    };
    // The copy must be a valid name on every system that syncs it.
    let device =
        prefix(device, DEVICE_SIZE_MAX).replace(|c: char| c.is_control() || "/\\<>:\"|?*".contains(c), "_");
    let seconds = i64::try_from(time.0 / 1000).unwrap_or(0);
    let at = OffsetDateTime::from_unix_timestamp(seconds).unwrap_or(OffsetDateTime::UNIX_EPOCH);
    let suffix =
        format!(" (conflict, {device}, {} {:02}-{:02}){extension}", at.date(), at.hour(), at.minute());
    format!("{}{suffix}", prefix(stem, NAME_SIZE_MAX - suffix.len()))
}

/// The name of the file that [`copy_name`] has named a copy after. A very long one has lost the end of its stem.
pub fn copied_name(copy: &str) -> Option<String> {
    let (stem, rest) = copy.rsplit_once(" (conflict, ")?;
    Some(format!("{stem}{}", rest.rsplit_once(')')?.1))
}

/// The longest prefix of whole characters within `size` bytes.
fn prefix(text: &str, size: usize) -> &str {
    let end = (0..=size.min(text.len())).rev().find(|end| text.is_char_boundary(*end));
    &text[..end.unwrap_or(0)]
}

#[cfg(test)]
mod tests {
    use types::Name;

    use super::*;

    #[test]
    fn conflicted_copies_have_valid_names() {
        let time = Millis(1_772_636_640_000);
        for (name, device, want) in [
            ("doc.txt", "laptop", "doc (conflict, laptop, 2026-03-04 15-04).txt"),
            (".bashrc", "a/b:\0", ".bashrc (conflict, a_b__, 2026-03-04 15-04)"),
            ("a.tar.gz", "", "a.tar (conflict, , 2026-03-04 15-04).gz"),
        ] {
            assert_eq!(copy_name(name, device, time), want);
        }
        let long = copy_name(&format!("{}.txt", "é".repeat(125)), &"ü".repeat(200), Millis(u64::MAX));
        assert!(Name::parse(&long).is_ok() && long.ends_with(").txt"), "{long}");
    }
}
