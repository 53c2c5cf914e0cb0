//! User requests for search by name and text, for thumbnails, and for the status of the background jobs.
//!
//! Any node answers these. It checks the caller's access and asks the nodes that own the index
//! ([`crate::indexing`]).

use serde::{Deserialize, Serialize};
use types::{ChunkId, Error, InodeId, Millis, NamespaceId, Nanos, NodeId, Path, Result, TextGap};

use crate::entry::Entry;
pub use crate::limits::{
    PLACEHOLDER_COUNT_MAX, SEARCH_HIT_COUNT_MAX, SEARCH_NAMESPACE_COUNT_MAX, SEARCH_TEXT_SIZE_MAX,
    THUMBNAIL_SIZES,
};
pub use types::FileCategory;

/// Where the words of a query must occur.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum SearchFields {
    /// Each in the name, the folders or the text.
    #[default]
    Both,
    /// In the name.
    Names,
    /// In the text.
    Text,
}

/// Conditions that every hit meets.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SearchFilter {
    /// Any of these; empty for all.
    pub categories: Vec<FileCategory>,
    /// The owner of the home or shared folder, as a login or an identity in text form.
    pub owner: Option<String>,
    /// Only files that others can access too, or only private ones.
    pub is_shared: Option<bool>,
    /// Modified at or after this time.
    pub modified_after: Option<Millis>,
    /// Modified before this time.
    pub modified_before: Option<Millis>,
    /// At least this many bytes.
    pub size_min: Option<u64>,
    /// At most this many bytes.
    pub size_max: Option<u64>,
}

/// What to search for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SearchQuery {
    /// Words, all of which must match, with quotes, `OR`, `-`, `name:` and `in:` as in the guide. Without words, the
    /// most recently modified files that pass the filter are found.
    pub text: String,
    /// Names, text or both.
    pub fields: SearchFields,
    /// Further conditions.
    pub filter: SearchFilter,
    /// The most hits to return, 1 to [`SEARCH_HIT_COUNT_MAX`].
    pub limit: u32,
}

impl SearchQuery {
    /// A query for words in names and text, without a filter.
    pub fn new(text: impl Into<String>, limit: u32) -> Self {
        Self { text: text.into(), fields: SearchFields::Both, filter: SearchFilter::default(), limit }
    }

    /// Whether it lists files, newest first, instead of ranking them. Any lag then makes the results partial.
    pub fn is_listing(&self) -> bool {
        self.text.is_empty() && self.fields == SearchFields::Names
    }

    /// `Invalid` names the limit that the query exceeds.
    pub fn check(&self) -> Result<()> {
        if self.text.len() > SEARCH_TEXT_SIZE_MAX {
            return Err(Error::invalid(format!("a query must be at most {SEARCH_TEXT_SIZE_MAX} bytes")));
        }
        if !(1..=SEARCH_HIT_COUNT_MAX).contains(&self.limit) {
            return Err(Error::invalid(format!("a search returns 1 to {SEARCH_HIT_COUNT_MAX} results")));
        }
        Ok(())
    }
}

/// Searches a namespace and the shared folders mounted in it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Search {
    /// The words and filters.
    pub query: SearchQuery,
    /// Where the search starts. `Denied` unless the caller may see it.
    pub namespace: NamespaceId,
    /// Restricts the search to this directory; `None` for the whole namespace.
    pub folder: Option<InodeId>,
    /// Further namespaces to search, with the caller's names for them. Those that the caller may not see are skipped.
    pub others: Vec<(NamespaceId, String)>,
}

/// Response to [`Search`]. It has no total, which could count files that the caller may no longer see.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SearchResults {
    /// Best first.
    pub hits: Vec<SearchHit>,
    /// A higher limit may find more.
    pub has_more: bool,
    /// How completely the searched namespaces are indexed.
    pub progress: IndexProgress,
}

/// What a search has to say besides its hits.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SearchNotes {
    /// The best files that have only some of the words, if there are no hits, or only a few that are less relevant.
    pub partial: Vec<SearchHit>,
    /// The hits and partial matches whose text is incomplete.
    pub gaps: Vec<(NamespaceId, InodeId, TextGap)>,
    /// If there are no hits, the number of searched contents whose text is incomplete.
    pub incomplete_count: u64,
}

impl SearchNotes {
    /// What is missing from the text of a hit or a partial match.
    pub fn gap_of(&self, hit: &SearchHit) -> Option<TextGap> {
        self.gaps.iter().find(|gap| (gap.0, gap.1) == (hit.namespace, hit.entry.inode)).map(|gap| gap.2)
    }
}

/// A file or folder that matches, as it is now.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SearchHit {
    /// The namespace that holds it.
    pub namespace: NamespaceId,
    /// Its path in that namespace.
    pub path: Path,
    /// Its path from the root of the namespace where the search started, through mounts. `None` in a shared folder
    /// that is not mounted there.
    pub location: Option<Path>,
    /// Its current metadata.
    pub entry: Entry,
    /// The identity that owns the namespace.
    pub owner: String,
    /// The passage that matches; empty if only the name does.
    pub snippet: Vec<SnippetPart>,
}

/// A run of plain text in a snippet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SnippetPart {
    /// Untrusted text from the file.
    pub text: String,
    /// Whether the query matched it.
    pub is_match: bool,
}

/// The state of the index for the namespaces that were searched.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct IndexProgress {
    /// Names may be missing: a namespace is still being listed, or its node is unreachable.
    pub is_partial: bool,
    /// Files whose content has been read.
    pub done: u64,
    /// Files whose content is still to be read.
    pub waiting: u64,
}

impl IndexProgress {
    /// Includes the progress of other namespaces.
    pub fn add(&mut self, other: Self) {
        self.is_partial |= other.is_partial;
        self.done += other.done;
        self.waiting += other.waiting;
    }

    /// The share of the work that is done, in percent; `None` when nothing is left.
    pub fn percent(self) -> Option<u8> {
        let percent = self.done.saturating_mul(100) / self.done.saturating_add(self.waiting).max(1);
        (self.is_partial || self.waiting > 0).then_some(percent.min(99) as u8)
    }
}

/// Requests a thumbnail of a file's newest version, and waits if it has to be made first. The response body is the
/// image. `NotFound` says why the file has none.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchThumbnail {
    /// The namespace that holds the file.
    pub namespace: NamespaceId,
    /// The caller needs read access.
    pub inode: InodeId,
    /// The longest side in pixels, one of [`THUMBNAIL_SIZES`].
    pub size: u32,
}

/// Response to [`FetchThumbnail`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ThumbnailInfo {
    /// `image/jpeg` or `image/png`.
    pub media_type: String,
    /// The content that the image shows.
    pub content_root: ChunkId,
}

/// Requests an Office document's newest version as a PDF, and waits if it has to be converted first. The response is
/// the content that was converted, and its body the PDF. `NotFound` says why the file has none.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchPreview {
    /// The namespace that holds the file.
    pub namespace: NamespaceId,
    /// The caller needs read access.
    pub inode: InodeId,
}

/// Asks what is missing from a file's indexed text. The response is `None` also if it has not been read yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchTextGap {
    /// The namespace that holds the file.
    pub namespace: NamespaceId,
    /// The caller needs read access.
    pub inode: InodeId,
}

/// Requests the placeholders of listed files. It never waits for one to be made.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchPlaceholders {
    /// The caller needs read access.
    pub namespace: NamespaceId,
    /// Each file's name and content. At most [`PLACEHOLDER_COUNT_MAX`].
    pub files: Vec<(String, ChunkId)>,
}

/// A blurred stand-in that is shown until a thumbnail has loaded.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Placeholder {
    /// A ThumbHash of about 25 bytes.
    #[serde(with = "serde_bytes")]
    pub hash: Vec<u8>,
    /// Width of the upright original in pixels.
    pub width: u32,
    /// Height of the upright original in pixels.
    pub height: u32,
}

/// Reports the background work of all nodes. Administrators only.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ControlJobs {
    /// Requeues failed jobs before reporting.
    pub retry: bool,
}

/// Response to [`ControlJobs`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterJobs {
    /// Every node that holds a lease, with its report or the reason why it gave none.
    pub nodes: Vec<(NodeId, Result<NodeJobs>)>,
}

/// One node's share of indexing and thumbnail work.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeJobs {
    /// Index buckets that it owns.
    pub buckets: u32,
    /// Files and folders in its index.
    pub names: u64,
    /// Namespaces with changes that it has not indexed yet.
    pub namespaces_behind: u64,
    /// Waiting jobs per lane: viewed, new, backfill.
    pub waiting: [u64; 3],
    /// Jobs in progress.
    pub running: u32,
    /// Jobs finished since the node started.
    pub done: u64,
    /// Age of the oldest pending change or job.
    pub oldest_ms: u64,
    /// Files that could not be read.
    pub failed_count: u64,
    /// The first few failed files.
    pub failed: Vec<FailedJob>,
    /// Size of its index on disk.
    pub index_bytes: u64,
    /// Size of its thumbnails and extracted text on disk.
    pub cache_bytes: u64,
    /// Why its work is stalled, such as a full disk; empty if it is not.
    pub problem: String,
}

/// A file whose text or thumbnail could not be made.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailedJob {
    /// The namespace that holds it.
    pub namespace: NamespaceId,
    /// Its name when it was read.
    pub name: String,
    /// Why it failed.
    pub reason: String,
}

/// The time by which searches filter and order an entry.
pub fn indexed_time(entry: &Entry) -> Millis {
    match entry.attributes.modified {
        Nanos(0) => entry.changed,
        modified => modified.millis(),
    }
}
