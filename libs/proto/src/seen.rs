//! Keeps a replica from sending what it did under an access that has ended since (I-READERS).

use serde::{Deserialize, Serialize};
use types::{Millis, NamespaceId};

use crate::namespace::WriteNamespace;

/// A moment at which the caller had access to a namespace. A replica stores it, and does not interpret it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Seen(pub Millis);

/// Returns a new [`Seen`]. Fails with `AccessEnded` if the caller has no access now, or only one that began after `seen`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfirmAccess {
    /// The shared folder.
    pub namespace: NamespaceId,
    /// An earlier answer; `None` for a replica that has nothing of the folder yet.
    pub seen: Option<Seen>,
}

/// A replica's write. It is refused like [`ConfirmAccess`], as a whole.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WriteSeen {
    /// What the replica knew when the changes were made, or has confirmed since.
    pub seen: Seen,
    /// Applied only if the access of that moment still lasts.
    pub write: WriteNamespace,
}
