//! Finds the files that an upload may be a copy of, among those that its sender can read (decision 0022).

use serde::{Deserialize, Serialize};
use types::{Millis, NamespaceId};

use crate::indexing::SearchScope;

/// Files in one request.
pub const LOOKALIKE_QUESTION_COUNT_MAX: usize = 256;
/// Lookalikes of one file. The sender opens each, and few files have the same size by chance.
pub const LOOKALIKE_COUNT_MAX: usize = 4;

/// What is known of a file before it is read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileLook {
    /// Its length in bytes.
    pub size: u64,
    /// Chooses among many files of that size.
    pub modified: Millis,
}

/// Searches two namespaces and the folders that are mounted in them. The response is in request order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FindLookalikes {
    /// Where the files are going.
    pub namespace: NamespaceId,
    /// The caller's home, if it has one.
    pub home: Option<NamespaceId>,
    /// At most [`LOOKALIKE_QUESTION_COUNT_MAX`].
    pub files: Vec<FileLook>,
}

/// Asks one node for its part of [`FindLookalikes`]. The response has each lookalike with the position of its request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct QueryLookalikes {
    /// Readable namespaces.
    pub scopes: Vec<SearchScope>,
    /// As in the user's request.
    pub files: Vec<FileLook>,
}
