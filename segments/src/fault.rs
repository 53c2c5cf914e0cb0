//! Classifies a batch failure: medium, machine resources, disk space or index.
//!
//! Owns: the rule that only a media error stops writes. Knows nothing of: rollback.

use std::io;

use env::disk::Cause;
use types::Error;
use types::limits::DISK_FULL_RETRY_MS;

use crate::limits::DISK_RESOURCE_RETRY_MS;

/// The step that failed.
#[derive(Debug)]
pub(crate) enum Fault {
    /// Appending, or creating a segment.
    Write(io::Error),
    /// Syncing the appended data.
    Sync(io::Error),
    /// Reading or changing the index.
    Index(Error),
    /// The batch was not attempted.
    Refused(Error),
}

/// The consequence of a failure.
#[derive(Debug)]
pub(crate) enum Meaning {
    /// The disk's contents are unknown: never write to it again.
    Final(&'static str, Error),
    /// Transient: roll back the batch, return this error, and continue.
    Passing { answer: Error, is_full: bool },
    /// The index is unusable, but the segments are intact.
    IndexLost(Error),
    /// Only return this error.
    Answer(Error),
}

impl Fault {
    pub(crate) fn meaning(self, root: &std::path::Path) -> Meaning {
        let (what, error) = match self {
            Fault::Write(error) => ("a write failed", error),
            Fault::Sync(error) => ("a sync failed", error),
            Fault::Index(error) => return Meaning::IndexLost(error),
            Fault::Refused(error) => return Meaning::Answer(error),
        };
        let root = root.display();
        match Cause::of(&error) {
            Cause::Medium | Cause::Device => Meaning::Final(what, error.into()),
            Cause::Space => {
                let text = format!("disk {root} is full: add a disk or delete files");
                Meaning::Passing { answer: Error::busy(text, DISK_FULL_RETRY_MS), is_full: true }
            }
            Cause::Resource => {
                let text = format!("disk {root}: this machine is temporarily out of resources: {error}");
                Meaning::Passing { answer: Error::busy(text, DISK_RESOURCE_RETRY_MS), is_full: false }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_medium_ends_writing() {
        let io = |kind: io::ErrorKind| io::Error::from(kind);
        let kind = |fault: Fault| match fault.meaning(std::path::Path::new("/disk")) {
            Meaning::Final(..) => "final",
            Meaning::Passing { answer, .. } => {
                assert_eq!(answer.kind(), types::ErrorKind::Busy);
                "passing"
            }
            Meaning::IndexLost(_) => "index",
            Meaning::Answer(_) => "answer",
        };
        assert_eq!(kind(Fault::Write(io(io::ErrorKind::StorageFull))), "passing");
        assert_eq!(kind(Fault::Sync(io(io::ErrorKind::OutOfMemory))), "passing");
        assert_eq!(kind(Fault::Write(io(io::ErrorKind::Interrupted))), "passing");
        assert_eq!(kind(Fault::Write(io::Error::other("anything"))), "final");
        assert_eq!(kind(Fault::Sync(io(io::ErrorKind::ReadOnlyFilesystem))), "final");
        assert_eq!(kind(Fault::Index(Error::corrupt("rot"))), "index");
        assert_eq!(kind(Fault::Refused(Error::busy("full", 1))), "answer");
    }
}
