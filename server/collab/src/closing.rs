//! Why a client's connection ends.

use types::{Error, ErrorKind};

/// The reason in a WebSocket's close frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Closing {
    /// Something has moved or failed, and a new connection may work.
    Again,
    /// The client sent something that is not an edit of plain text.
    Malformed,
    /// The client's access has ended.
    Denied,
    /// The file is in the trash.
    Deleted,
    /// The client has another history of the document.
    OtherGeneration,
    /// The file or the edit is over a limit.
    TooLarge,
    /// The file is binary.
    NotText,
}

impl Closing {
    /// The close code, and what to do.
    pub fn frame(self) -> (u16, &'static str) {
        match self {
            Self::Again => (1012, "connect again, and send what was not acknowledged"),
            Self::Malformed => (4400, "only edits of the plain text `content` are accepted"),
            Self::Denied => (4403, "your access has ended: sign in, or ask the file's owner"),
            Self::Deleted => (4404, "the file was deleted: look for it in the trash"),
            Self::OtherGeneration => (4409, "the file was replaced: start again with an empty document"),
            Self::TooLarge => {
                (4413, "a document is limited to 4 MiB, and an edit to 3 MiB: download the file to edit it")
            }
            Self::NotText => (4415, "the file is not text: download it to edit it"),
        }
    }
}

impl From<Error> for Closing {
    /// From the error of a request about the document.
    fn from(error: Error) -> Self {
        match error.kind() {
            ErrorKind::NotFound => Self::Deleted,
            ErrorKind::Conflict => Self::OtherGeneration,
            ErrorKind::Denied => Self::Denied,
            ErrorKind::Busy | ErrorKind::StaleEpoch | ErrorKind::Unavailable => Self::Again,
            _ => {
                tracing::warn!("a live document cannot be served: {error}");
                Self::Again
            }
        }
    }
}
