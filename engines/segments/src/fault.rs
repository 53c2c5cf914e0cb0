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
pub(crate) enum Consequence {
    /// The disk's contents are unknown: never write to it again.
    Final(&'static str, Error),
    /// Transient: roll back the batch, return this error, and continue.
    Transient { answer: Error, is_full: bool },
    /// The index is unusable, but the segments are intact.
    IndexLost(Error),
    /// Only return this error.
    Answer(Error),
}

impl Fault {
    pub(crate) fn consequence(self, root: &std::path::Path) -> Consequence {
        let (what, error) = match self {
            Fault::Write(error) => ("a write failed", error),
            Fault::Sync(error) => ("a sync failed", error),
            Fault::Index(error) => return Consequence::IndexLost(error),
            Fault::Refused(error) => return Consequence::Answer(error),
        };
        let root = root.display();
        match Cause::of(&error) {
            Cause::Medium | Cause::Device => Consequence::Final(what, error.into()),
            Cause::Space => {
                let text = format!("disk {root} is full: add a disk or delete files");
                Consequence::Transient { answer: Error::busy(text, DISK_FULL_RETRY_MS), is_full: true }
            }
            Cause::Resource => {
                let text = format!("disk {root}: this machine is temporarily out of resources: {error}");
                Consequence::Transient { answer: Error::busy(text, DISK_RESOURCE_RETRY_MS), is_full: false }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_media_errors_stop_writes() {
        let io = |kind: io::ErrorKind| io::Error::from(kind);
        let kind = |fault: Fault| match fault.consequence(std::path::Path::new("/disk")) {
            Consequence::Final(..) => "final",
            Consequence::Transient { answer, .. } => {
                assert_eq!(answer.kind(), types::ErrorKind::Busy);
                "transient"
            }
            Consequence::IndexLost(_) => "index",
            Consequence::Answer(_) => "answer",
        };
        assert_eq!(kind(Fault::Write(io(io::ErrorKind::StorageFull))), "transient");
        assert_eq!(kind(Fault::Sync(io(io::ErrorKind::OutOfMemory))), "transient");
        assert_eq!(kind(Fault::Write(io(io::ErrorKind::Interrupted))), "transient");
        assert_eq!(kind(Fault::Write(io::Error::other("anything"))), "final");
        assert_eq!(kind(Fault::Sync(io(io::ErrorKind::ReadOnlyFilesystem))), "final");
        assert_eq!(kind(Fault::Index(Error::corrupt("rot"))), "index");
        assert_eq!(kind(Fault::Refused(Error::busy("full", 1))), "answer");
    }
}
