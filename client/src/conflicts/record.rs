//! The stored form of a conflict, and the name of a conflicted copy. Pure.

use bytes::Bytes;
use chunk::manifest::{Manifest, content_root};
use proto::namespace::{Attributes, Entry, Expect, Kind, NewContent, Op};
use proto::seal::Receipt;
use time::OffsetDateTime;
use types::limits::NAME_SIZE_MAX;
use types::{Error, InodeId, Millis, Name, NamespaceId, Path, Result};

/// The directory at the root of a namespace that holds sync's own data. It is never synced.
pub const HIDDEN_DIR: &str = proto::namespace::HIDDEN_DIR;

const PATH_ATTRIBUTE: &str = "cloudsync.conflict.path";
const DEVICE_ATTRIBUTE: &str = "cloudsync.conflict.device";
/// Number of hexadecimal digits from the content root in a record's name.
const ROOT_DIGIT_COUNT: usize = 16;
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
    /// The record, which holds the losing content. Its name identifies the conflict.
    pub mine: Entry,
    /// The record's namespace and path.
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
    let name = format!("{inode}-{}", &content_root(&manifest).to_string()[..ROOT_DIGIT_COUNT]);
    let mkdir =
        Op::Mkdir { path: records_dir(), parents: true, attributes: Attributes::at(attributes.modified) };
    let commit = Op::CommitVersion {
        path: records_dir().join(Name::parse(&name)?)?,
        expect: Expect::Any,
        content: NewContent::File { manifest, receipts },
        attributes: labelled(attributes, path, device)?,
    };
    Ok(vec![mkdir, commit])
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

/// The conflict details stored in a record.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct RecordLabel {
    pub inode: InodeId,
    /// The file's path when the conflict was recorded.
    pub path: Path,
    pub device: String,
}

impl RecordLabel {
    /// Reads a record; `None` for any other entry, since anyone with write access can put files there.
    pub(super) fn of(record: &Entry) -> Option<Self> {
        let text = |name| std::str::from_utf8(record.attributes.xattrs.get(name)?).ok();
        let inode = InodeId(record.name.split_once('-')?.0.parse().ok()?);
        let path = Path::parse(text(PATH_ATTRIBUTE)?).ok().filter(|path| !path.is_root())?;
        let device = text(DEVICE_ATTRIBUTE)?.to_owned();
        (record.kind == Kind::File).then_some(Self { inode, path, device })
    }
}

pub(super) fn records_dir() -> Path {
    Path::parse(&format!("/{HIDDEN_DIR}/conflicts")).expect("a constant path is valid")
}

/// The attributes that the losing file had.
pub(super) fn unlabelled(mut attributes: Attributes) -> Attributes {
    attributes.xattrs.retain(|name, _| name != PATH_ATTRIBUTE && name != DEVICE_ATTRIBUTE);
    attributes
}

/// Adds the path and the device. Saving the content matters most, so if they do not fit, the file's own
/// extended attributes are dropped, and then the directories of the path.
fn labelled(mut attributes: Attributes, path: &Path, device: &str) -> Result<Attributes> {
    let (_, name) = path.split_last().ok_or_else(|| Error::invalid("the root cannot be in conflict"))?;
    for path in [path.to_string(), path.to_string(), format!("/{name}")] {
        let device = Bytes::from(prefix(device, DEVICE_SIZE_MAX).to_owned());
        attributes.xattrs.insert(PATH_ATTRIBUTE.to_owned(), path.into());
        attributes.xattrs.insert(DEVICE_ATTRIBUTE.to_owned(), device);
        if attributes.check().is_ok() {
            return Ok(attributes);
        }
        attributes.xattrs.clear();
    }
    attributes.check().map(|()| attributes)
}

/// The longest prefix of whole characters within `size` bytes.
fn prefix(text: &str, size: usize) -> &str {
    let end = (0..=size.min(text.len())).rev().find(|end| text.is_char_boundary(*end));
    &text[..end.unwrap_or(0)]
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(path: &str, attributes: Attributes) -> (String, Entry) {
        let manifest = Manifest::inline(Bytes::new());
        let ops =
            record_ops(InodeId(7), &Path::parse(path).unwrap(), "laptop", manifest, Vec::new(), attributes);
        let Some(Op::CommitVersion { path, attributes, .. }) = ops.unwrap().pop() else {
            panic!("no commit")
        };
        let entry = Entry::new(path.split_last().unwrap().1.as_str(), InodeId(9), Kind::File);
        (path.to_string(), Entry { attributes, ..entry })
    }

    #[test]
    fn conflict_records_are_frozen() {
        let own = Attributes { executable: true, ..Attributes::default() };
        let (path, entry) = record("/a/doc.txt", own.clone());
        assert_eq!(path, "/.cloudsync/conflicts/7-af1349b9f5f9a1a6");
        let want = [("cloudsync.conflict.device", "laptop"), ("cloudsync.conflict.path", "/a/doc.txt")];
        assert_eq!(entry.attributes.xattrs, want.map(|(name, value)| (name.into(), value.into())).into());
        let label = RecordLabel::of(&entry).unwrap();
        assert_eq!((label.inode, label.path.to_string()), (InodeId(7), "/a/doc.txt".to_owned()));
        assert_eq!(unlabelled(entry.attributes), own);
    }

    #[test]
    fn a_conflict_is_recorded_even_if_its_path_does_not_fit() {
        let path = format!("{}/doc", format!("/{}", "d".repeat(254)).repeat(16));
        let (_, entry) = record(&path, Attributes::default());
        assert_eq!(RecordLabel::of(&entry).unwrap().path.to_string(), "/doc");
    }

    #[test]
    fn other_entries_are_not_conflict_records() {
        let (_, good) = record("/doc", Attributes::default());
        let mut rooted = good.clone();
        rooted.attributes.xattrs.insert(PATH_ATTRIBUTE.to_owned(), "/".into());
        for entry in [
            Entry { name: "notes".to_owned(), ..good.clone() },
            Entry { kind: Kind::Dir, ..good.clone() },
            Entry { attributes: Attributes::default(), ..good },
            rooted,
        ] {
            assert_eq!(RecordLabel::of(&entry), None, "{entry:?}");
        }
    }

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
