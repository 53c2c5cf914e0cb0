//! Why something was not fetched, as far as it matters for what comes next.

use types::{Error, ErrorKind};

/// An error, and whom else it concerns.
#[derive(Debug)]
pub(super) enum DownloadError {
    /// Nobody else.
    Entry(Error),
    /// Everything that takes more room.
    NoRoom(Error),
    /// Everything: the cluster does not answer, and will not for the next file either.
    Cluster(Error),
}

impl DownloadError {
    /// An error of this machine's files.
    pub(super) fn here(error: Error) -> Self {
        if error.kind() == ErrorKind::Busy {
            DownloadError::NoRoom(error)
        } else {
            DownloadError::Entry(error)
        }
    }

    /// An error of a request, which was repeated for as long as that was worth it.
    pub(super) fn there(error: Error) -> Self {
        if error.is_transient() { DownloadError::Cluster(error) } else { DownloadError::Entry(error) }
    }

    /// The error alone.
    pub(super) fn into_error(self) -> Error {
        match self {
            DownloadError::Entry(error) | DownloadError::NoRoom(error) | DownloadError::Cluster(error) => {
                error
            }
        }
    }
}
