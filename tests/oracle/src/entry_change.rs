//! The effect of a journal record, without author and timestamps.

use proto::namespace::{Change, Entry, Kind, Place, Record};
use types::{ChunkId, InodeId, Name, VersionId};

/// Identifies a file version globally.
pub type FileVersion = (InodeId, VersionId);

/// An effect on an entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EntryChange {
    /// A directory was created, or an entry came back from the trash.
    Added {
        /// The entry's location afterwards.
        at: Place,
        /// The entry's type.
        kind: Kind,
    },
    /// A file or link has a new version.
    Versioned {
        /// The entry's location afterwards.
        at: Place,
        /// The new version.
        version: VersionId,
        /// The one it replaced; `None` for a new file.
        base: Option<VersionId>,
        /// Length in bytes.
        size: u64,
        /// Identifies the content.
        content_root: ChunkId,
    },
    /// Its attributes changed.
    Attributed {
        /// The entry's location afterwards.
        at: Place,
    },
    /// It moved, with its descendants.
    Moved {
        /// The previous location.
        source: Place,
        /// The entry's location afterwards.
        target: Place,
        /// The entry that it replaced.
        replaced: Option<InodeId>,
    },
    /// It went to the trash.
    Removed {
        /// Its former location.
        at: Place,
    },
    /// It became a namespace of its own.
    Split {
        /// Its former location.
        at: Place,
    },
    /// It became the root of a new namespace.
    Begun,
}

impl EntryChange {
    /// A record's effect. Panics on an invalid name.
    pub fn of(record: &Record) -> Self {
        let at = |dir: &InodeId, entry: &Entry| Place {
            dir: *dir,
            name: Name::parse(&entry.name).expect("a name was checked when it was written"),
        };
        let version = |dir, entry: &Entry, base| Self::Versioned {
            at: at(dir, entry),
            version: entry.version,
            base,
            size: entry.size,
            content_root: entry.content_root,
        };
        match &record.change {
            Change::Created { dir, entry } if entry.kind == Kind::Dir => {
                Self::Added { at: at(dir, entry), kind: entry.kind }
            }
            Change::Created { dir, entry } => version(dir, entry, None),
            Change::Versioned { dir, entry, base } => version(dir, entry, Some(*base)),
            Change::Attributed { dir, entry } => Self::Attributed { at: at(dir, entry) },
            Change::Moved { source, dir, entry, replaced, .. } => {
                Self::Moved { source: source.clone(), target: at(dir, entry), replaced: *replaced }
            }
            Change::Removed { dir, entry } => Self::Removed { at: at(dir, entry) },
            Change::Returned { dir, entry, .. } => Self::Added { at: at(dir, entry), kind: entry.kind },
            Change::Split { dir, entry, .. } => Self::Split { at: at(dir, entry) },
            Change::Base { .. } => Self::Begun,
            Change::Object { .. } => panic!("a file namespace has no objects"),
            Change::Conflicted { .. } => panic!("the workload records no conflicts"),
        }
    }

    /// The version that a record created, if any.
    pub fn version(record: &Record) -> Option<FileVersion> {
        match Self::of(record) {
            Self::Versioned { version, .. } => Some((record.inode, version)),
            _ => None,
        }
    }
}
