//! The ten error kinds, each of which calls for a different reaction.

use std::fmt;

use serde::{Deserialize, Serialize};

/// What a caller can do about an error. A kind exists only where callers act differently.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ErrorKind {
    /// The named resource does not exist.
    NotFound,
    /// The resource to create already exists.
    Exists,
    /// A concurrent change won: re-read before retrying.
    Conflict,
    /// The caller is unauthorized or unauthenticated.
    Denied,
    /// The request can never succeed as it stands.
    Invalid,
    /// The caller's view of the cluster is old: refresh the map (or the leader) and try again at once.
    StaleEpoch,
    /// A limit is reached for now: try again after `retry_after_ms`.
    Busy,
    /// A required component is unreachable or has no quorum.
    Unavailable,
    /// Bytes do not match their checksum and could not be repaired.
    Corrupt,
    /// A bug in CloudSync.
    Internal,
}

impl ErrorKind {
    /// All kinds in wire order.
    pub const ALL: [ErrorKind; 10] = [
        ErrorKind::NotFound,
        ErrorKind::Exists,
        ErrorKind::Conflict,
        ErrorKind::Denied,
        ErrorKind::Invalid,
        ErrorKind::StaleEpoch,
        ErrorKind::Busy,
        ErrorKind::Unavailable,
        ErrorKind::Corrupt,
        ErrorKind::Internal,
    ];
}

impl fmt::Display for ErrorKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            ErrorKind::NotFound => "not found",
            ErrorKind::Exists => "already exists",
            ErrorKind::Conflict => "conflict",
            ErrorKind::Denied => "denied",
            ErrorKind::Invalid => "invalid",
            ErrorKind::StaleEpoch => "stale epoch",
            ErrorKind::Busy => "busy",
            ErrorKind::Unavailable => "unavailable",
            ErrorKind::Corrupt => "corrupt",
            ErrorKind::Internal => "internal error",
        })
    }
}
