//! Why a step was not taken, and why the whole engine stops.

use std::io;

use env::disk::Cause;
use env::time::Instant;
use types::{Error, ErrorKind};

use crate::item::ItemId;
use crate::schedule::WaitReason;
use crate::status::Guard;

/// Why one step was not taken. Only `Fatal` affects other items.
#[derive(Debug)]
pub enum StepFailure {
    /// The disk no longer matches the local tree. The entry is scanned again.
    Stale,
    /// The step can be taken at this time.
    Later(Instant),
    /// The step can be taken once this is available.
    Held(WaitReason),
    /// The step can be taken once this item has changed.
    After(ItemId),
    /// Taking the step would endanger data until a program or the user has acted. The text says how.
    Blocked(String),
    /// It has failed, and is retried with growing delays.
    Failed(Error),
    /// The state cannot be read or written.
    Fatal(Error),
}

/// The outcome of a step.
pub type StepResult<T = ()> = Result<T, StepFailure>;

impl From<io::Error> for StepFailure {
    fn from(error: io::Error) -> Self {
        use io::ErrorKind::{AlreadyExists, DirectoryNotEmpty, NotADirectory, NotFound, UnexpectedEof};
        match error.kind() {
            NotFound | AlreadyExists | NotADirectory | DirectoryNotEmpty | UnexpectedEof => {
                StepFailure::Stale
            }
            // A virus scanner lets go soon, so this is reported only if it lasts.
            io::ErrorKind::ResourceBusy => StepFailure::Failed(Error::conflict(error.to_string())),
            _ if Cause::of(&error) == Cause::Space => StepFailure::Failed(disk_is_full()),
            // Not one of the transient kinds, which would pass for a network problem.
            _ => StepFailure::Failed(Error::new(ErrorKind::Invalid, error.to_string())),
        }
    }
}

impl From<Error> for StepFailure {
    fn from(error: Error) -> Self {
        StepFailure::Fatal(error)
    }
}

/// The error for a download that does not fit on the disk.
pub fn disk_is_full() -> Error {
    Error::invalid("the disk is full: free some space, or exclude a folder")
}

/// Why the engine has stopped.
#[derive(Debug)]
pub enum EngineStop {
    /// The user has to decide.
    Guard(Guard),
    /// It is restarted after a delay.
    Error(Error),
}

impl From<Error> for EngineStop {
    fn from(error: Error) -> Self {
        EngineStop::Error(error)
    }
}
