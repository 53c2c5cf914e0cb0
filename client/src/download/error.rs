//! Classifies download errors by their effect on the rest of the download.

use types::{Error, ErrorKind};

/// An error and its scope.
#[derive(Debug)]
pub(super) enum DownloadError {
    /// Affects only this entry.
    Entry(Error),
    /// Affects every entry that needs disk space.
    NoSpace(Error),
    /// Affects all entries: the cluster is unavailable.
    Cluster(Error),
}

impl DownloadError {
    /// Classifies a local file system error.
    pub(super) fn from_local(error: Error) -> Self {
        if error.kind() == ErrorKind::Busy {
            DownloadError::NoSpace(error)
        } else {
            DownloadError::Entry(error)
        }
    }

    /// Classifies the error of a request whose retries are exhausted.
    pub(super) fn from_remote(error: Error) -> Self {
        if error.is_transient() { DownloadError::Cluster(error) } else { DownloadError::Entry(error) }
    }

    /// The underlying error.
    pub(super) fn into_error(self) -> Error {
        match self {
            DownloadError::Entry(error) | DownloadError::NoSpace(error) | DownloadError::Cluster(error) => {
                error
            }
        }
    }
}
