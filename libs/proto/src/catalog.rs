//! Namespace catalog messages. Names are hashed across slots, so no partition holds them all.

use serde::{Deserialize, Serialize};
use types::{Millis, NamespaceId, NamespaceName, PartitionId, Slot};

/// The slot where a namespace with this name is created and looked up.
pub fn name_slot(name: &NamespaceName) -> Slot {
    Slot::of_hash(blake3::hash(name.as_str().as_bytes()).as_bytes())
}

/// Creates a namespace, or returns the existing one if the owner matches. Administrators only. `Exists` if
/// another owner has the name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CreateNamespace {
    /// Its name, unique in the cluster.
    pub name: NamespaceName,
    /// The owner's identity in text form; `None` for the caller.
    pub owner: Option<String>,
}

/// Looks up a namespace by name; `NotFound` when there is none.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FindNamespace {
    /// The name it was created with.
    pub name: NamespaceName,
}

/// Response to [`CreateNamespace`] and [`FindNamespace`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NamespaceFound {
    /// The namespace's id.
    pub namespace: NamespaceId,
}

/// Transfers ownership of a namespace. Administrators only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetOwner {
    /// The target namespace.
    pub namespace: NamespaceId,
    /// The new owner's identity in text form.
    pub owner: String,
}

/// Deletes a namespace, freeing its name and making its content inaccessible. Administrators only.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeleteNamespace {
    /// The target namespace.
    pub namespace: NamespaceId,
    /// Delete even if it is not empty, instead of returning `Conflict`.
    pub force: bool,
}

/// Lists a partition's namespaces. Administrators see all; other callers see their own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListNamespaces {
    /// The target partition.
    pub partition: PartitionId,
    /// Exclusive start of the page; `None` for the first page.
    pub after: Option<NamespaceId>,
    /// Namespaces to scan for this page; clamped between 1 and `NAMESPACE_PAGE_COUNT_MAX`.
    pub limit: u32,
}

/// One entry in a namespace listing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NamespaceInfo {
    /// The namespace's id.
    pub id: NamespaceId,
    /// Its name; empty if it was converted from a directory.
    pub name: String,
    /// The owner's identity.
    pub owner: String,
    /// Creation time.
    pub created: Millis,
    /// Number of files and links in it.
    pub files: u64,
    /// Number of directories in it, excluding its root.
    pub dirs: u64,
    /// Total size of its files in bytes.
    pub bytes: u64,
}

/// Response to [`ListNamespaces`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NamespacePage {
    /// In id order.
    pub namespaces: Vec<NamespaceInfo>,
    /// Continuation cursor; `None` on the last page.
    pub next: Option<NamespaceId>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn name_slots_are_frozen() {
        let slot = |name| name_slot(&NamespaceName::parse(name).unwrap()).number();
        assert_eq!([slot("home"), slot("team")], [1220, 9371]);
    }
}
