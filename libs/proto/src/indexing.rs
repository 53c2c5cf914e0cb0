//! Messages between nodes about the search index: leases, access checks, and requests to a bucket's owner.

use serde::{Deserialize, Serialize};
use types::{ChunkId, Identity, InodeId, NamespaceId, NodeId, PartitionId, Path, Seq, TenantId, TextGap};

use crate::entry::Entry;
use crate::search::{IndexProgress, SearchQuery, SnippetPart};
use crate::session_token::SessionToken;
use crate::shares::LinkTarget;

/// Asks the root leader which nodes share the work on derived data, and renews the caller's lease.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RenewWorkerLease {
    /// If false, only reads the list without taking a lease.
    pub is_worker: bool,
    /// The previous response. A new leader keeps these for one lease, so that an election moves no work.
    pub known: Vec<NodeId>,
}

/// Lists the journal heads of a partition's namespaces.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListHeads {
    /// A tree partition.
    pub partition: PartitionId,
    /// Exclusive start of the page.
    pub after: Option<NamespaceId>,
}

/// Response to [`ListHeads`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeadPage {
    /// In id order.
    pub heads: Vec<(NamespaceId, Seq)>,
    /// Continuation cursor.
    pub next: Option<NamespaceId>,
}

/// Finds or creates the namespace that holds the index checkpoints. Sent to the slot of [`CHECKPOINTS`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenCheckpoints {
    /// Creates the namespace if it is missing; if false, a missing one yields `None`.
    pub create: bool,
}

/// The name of the namespace that holds the index checkpoints.
pub const CHECKPOINTS: &str = "cloudsync.search-index";

/// The caller for whom a node checks access.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Requestor {
    identity: Identity,
    pass: Option<SessionToken>,
    /// A serialized session token omits it.
    opened: Option<LinkTarget>,
}

impl Requestor {
    /// Captures an authenticated caller.
    pub fn new((identity, pass): (&Identity, Option<&SessionToken>)) -> Self {
        let opened = pass.and_then(|pass| pass.bounds.opened);
        Self { identity: identity.clone(), pass: pass.cloned(), opened }
    }

    /// The caller's identity and claims, as they were captured.
    pub fn into_parts(self) -> (Identity, Option<SessionToken>) {
        let Self { identity, mut pass, opened } = self;
        pass.iter_mut().for_each(|pass| pass.bounds.opened = opened);
        (identity, pass)
    }
}

/// Asks which of these namespaces the requestor may see now. The response is in request order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CheckNamespaces {
    /// The partition of all the namespaces.
    pub partition: PartitionId,
    /// Whose access is checked.
    pub requestor: Requestor,
    /// At most `SEARCH_NAMESPACE_COUNT_MAX`.
    pub namespaces: Vec<NamespaceId>,
    /// Also looks for links and files' shares, which takes a question to every partition.
    pub with_links: bool,
}

/// A namespace that the requestor may see.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VisibleNamespace {
    /// The tenant whose key encrypts the index.
    pub tenant: TenantId,
    /// The owner's identity in text form.
    pub owner: String,
    /// Newest position of its journal.
    pub head: Seq,
    /// The requestor may also read content.
    pub may_read: bool,
    /// Others reach all of it too. A link to it, or to a folder around it, counts only `with_links`.
    pub is_shared: bool,
    /// Each mounted namespace with its path.
    pub mounts: Vec<(NamespaceId, Path)>,
    /// Unless it is shared as a whole, its files that have a link or a share. Only `with_links`.
    pub shared_files: Vec<InodeId>,
}

/// Asks which of these files the requestor may see now, and where they are. The response is in request order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CheckFiles {
    /// The partition of all the namespaces.
    pub partition: PartitionId,
    /// Whose access is checked.
    pub requestor: Requestor,
    /// At most `SEARCH_NAMESPACE_COUNT_MAX`.
    pub files: Vec<(NamespaceId, InodeId)>,
}

/// A file or folder that the requestor may see.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VisibleFile {
    /// Its path in its namespace.
    pub path: Path,
    /// Its current metadata.
    pub entry: Entry,
    /// The tenant of its namespace.
    pub tenant: TenantId,
    /// The requestor may also read content.
    pub may_read: bool,
}

/// A namespace to search.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SearchScope {
    /// The namespace; its slot determines the index bucket.
    pub namespace: NamespaceId,
    /// The namespace's tenant; each has its own index buckets.
    pub tenant: TenantId,
    /// Newest position of its journal.
    pub head: Seq,
    /// If false, only names are searched.
    pub may_read: bool,
    /// Only below this directory.
    pub folder: Option<InodeId>,
}

/// Searches the buckets of one node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct QueryIndex {
    /// The query; its limit applies to candidates, before access checks.
    pub query: SearchQuery,
    /// The namespaces to search.
    pub scopes: Vec<SearchScope>,
    /// The path or name of each shared folder among them.
    pub folder_names: Vec<(NamespaceId, String)>,
    /// For the filter's `is_shared`: the namespaces in which only some files are shared, each with those.
    pub shared_files: Vec<(NamespaceId, Vec<InodeId>)>,
}

/// Response to [`QueryIndex`].
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct IndexMatches {
    /// Best first.
    pub matches: Vec<IndexMatch>,
    /// Indexing progress for the searched scopes.
    pub progress: IndexProgress,
    /// What else the search has found.
    pub notes: IndexNotes,
}

/// One node's part of [`crate::search::SearchNotes`].
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct IndexNotes {
    /// Best first.
    pub partial: Vec<IndexMatch>,
    /// The matches whose text is incomplete.
    pub gaps: Vec<(NamespaceId, InodeId, TextGap)>,
    /// 0 if there are matches.
    pub incomplete_count: u64,
}

/// A match as the index knows it, which may be out of date.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct IndexMatch {
    /// The file's namespace when it was indexed.
    pub namespace: NamespaceId,
    /// The file or folder.
    pub inode: InodeId,
    /// Its name when it was indexed.
    pub name: String,
    /// The content whose text matched; `None` if the name did.
    pub content_root: Option<ChunkId>,
    /// Higher is better. Comparable between nodes.
    pub score: f64,
    /// The passage that matched.
    pub snippet: Vec<SnippetPart>,
}

/// Asks a bucket's owner for a thumbnail. The response is its media type, and the body is the image.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RenderThumbnail {
    /// The file's namespace.
    pub namespace: NamespaceId,
    /// The tenant whose key encrypts the cached image.
    pub tenant: TenantId,
    /// The version to show.
    pub entry: Entry,
    /// The longest side in pixels.
    pub size: u32,
}

/// Asks a bucket's owner for a preview, which is the response's body.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RenderPreview {
    /// The file's namespace.
    pub namespace: NamespaceId,
    /// The tenant whose key encrypts the cached PDF.
    pub tenant: TenantId,
    /// The version to show.
    pub entry: Entry,
}

/// Asks a bucket's owner for its answer to [`crate::search::FetchTextGap`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReadTextGap {
    /// The file's namespace.
    pub namespace: NamespaceId,
    /// The namespace's tenant; each has its own index buckets.
    pub tenant: TenantId,
    /// The version that is asked about.
    pub entry: Entry,
}

/// Asks a bucket's owner for placeholders. The response is in request order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReadPlaceholders {
    /// The files' namespace.
    pub namespace: NamespaceId,
    /// The namespace's tenant; each has its own index buckets.
    pub tenant: TenantId,
    /// Each file's name and content.
    pub files: Vec<(String, ChunkId)>,
}

/// Asks one node for its part of [`crate::search::ControlJobs`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReportJobs {
    /// Requeues failed jobs before reporting.
    pub retry: bool,
}
