//! Errors returned by file system calls.

use std::io;

use types::{Error, ErrorKind};

/// An `errno` value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct CallError(pub i32);

/// The result of a file system call.
pub(crate) type CallResult<T> = Result<T, CallError>;

impl From<Error> for CallError {
    /// Logs the message, which the calling program never sees.
    fn from(error: Error) -> Self {
        tracing::warn!("a file system call failed: {error}");
        Self(match error.kind() {
            ErrorKind::Denied => libc::EACCES,
            ErrorKind::NotFound => libc::ESTALE,
            _ => libc::EIO,
        })
    }
}

impl From<io::Error> for CallError {
    /// Passes on errors of the local disk, such as a lack of space.
    fn from(error: io::Error) -> Self {
        Self(error.raw_os_error().unwrap_or(libc::EIO))
    }
}

impl From<CallError> for Error {
    /// For work that the mount does by itself. Its cause has been logged.
    fn from(CallError(errno): CallError) -> Self {
        Error::unavailable(io::Error::from_raw_os_error(errno).to_string())
    }
}
