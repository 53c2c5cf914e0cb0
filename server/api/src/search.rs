//! Search by name and text.

use axum::Json;
use proto::search::{FileCategory, SearchFields, SearchFilter, SearchHit, SearchQuery};
use serde::{Deserialize, Serialize};
use types::{Millis, Path};
use utoipa::{IntoParams, ToSchema};

use crate::entries::Entry;
use crate::history::login_of;
use crate::input::QueryParams;
use crate::limits::WEB_HIT_COUNT_DEFAULT;
use crate::problem::{Problem, Result};
use crate::visitor::Visitor;

/// Where the words must occur.
#[derive(Clone, Copy, Debug, Default, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum MatchIn {
    /// In the name or the text.
    #[default]
    Both,
    /// In the name.
    Names,
    /// In the text.
    Text,
}

/// Words and filters.
#[derive(Clone, Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct SearchParameters {
    /// Words that must all match, at most 1024 bytes. Words in double quotes must be adjacent in the text. Without
    /// words, the most recently modified files are returned.
    q: Option<String>,
    /// Namespace id of the folder to search. Without `ns` and `path`, everything you can read is searched.
    ns: Option<String>,
    /// Absolute path of the folder to search.
    path: Option<String>,
    /// Where the words must occur.
    #[serde(default)]
    #[param(inline)]
    fields: MatchIn,
    /// Comma-separated kinds: `folder`, `document`, `spreadsheet`, `presentation`, `pdf`, `image`, `video`, `audio`,
    /// `archive`, `code`, `other`.
    kind: Option<String>,
    /// The login of the user who owns the home or shared folder.
    owner: Option<String>,
    /// `true` for files that others can access too, `false` for private ones.
    shared: Option<bool>,
    /// Modified at or after this time, in milliseconds since 1970.
    after: Option<u64>,
    /// Modified before this time.
    before: Option<u64>,
    /// At least this many bytes.
    size_min: Option<u64>,
    /// At most this many bytes.
    size_max: Option<u64>,
    /// Maximum number of hits, from 1 to 1000. Defaults to 20.
    limit: Option<u32>,
}

impl SearchParameters {
    fn query(&self) -> Result<SearchQuery> {
        let kinds = self.kind.iter().flat_map(|kinds| kinds.split(',')).filter(|kind| !kind.is_empty());
        let filter = SearchFilter {
            categories: kinds.map(FileCategory::parse).collect::<Result<_, _>>()?,
            owner: self.owner.clone().filter(|owner| !owner.is_empty()),
            is_shared: self.shared,
            modified_after: self.after.map(Millis),
            modified_before: self.before.map(Millis),
            size_min: self.size_min,
            size_max: self.size_max,
        };
        let fields = match self.fields {
            MatchIn::Both => SearchFields::Both,
            MatchIn::Names => SearchFields::Names,
            MatchIn::Text => SearchFields::Text,
        };
        let (text, limit) = (self.q.clone().unwrap_or_default(), self.limit.unwrap_or(WEB_HIT_COUNT_DEFAULT));
        Ok(SearchQuery { text, fields, filter, limit })
    }
}

/// The result of a search.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Matches {
    /// Best first.
    hits: Vec<FileMatch>,
    /// A higher `limit` may find more.
    more: bool,
    /// While files are still being indexed, the percentage that is done; otherwise `null`.
    #[schema(required = true)]
    indexing: Option<u8>,
}

/// A file or folder that matches.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct FileMatch {
    /// The `ns` to use with `path` in other requests. Absent for the caller's own files.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    ns: Option<String>,
    path: String,
    entry: Entry,
    /// The owner of the home or shared folder.
    owner: String,
    /// The passage that matches; empty if only the name does.
    snippet: Vec<TextRun>,
}

/// A run of text in a snippet.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct TextRun {
    /// Plain text from the file. Never treat it as markup.
    text: String,
    /// Whether the query matched it.
    is_match: bool,
}

impl FileMatch {
    /// `start` is the namespace where the search started; `None` for the caller's home.
    fn new(hit: SearchHit, start: Option<String>) -> Self {
        let (ns, path) = match hit.location {
            Some(location) => (start, location),
            None => (Some(hit.namespace.to_string()), hit.path),
        };
        let snippet =
            hit.snippet.into_iter().map(|part| TextRun { text: part.text, is_match: part.is_match });
        let (path, owner) = (path.to_string(), login_of(&hit.owner));
        Self { ns, path, entry: hit.entry.into(), owner, snippet: snippet.collect() }
    }
}

/// Searches the names and text of the files you can read.
#[utoipa::path(
    get, path = "/search", tag = "files", params(SearchParameters), responses((status = 200, body = Matches), Problem)
)]
pub async fn find(
    visitor: Visitor,
    QueryParams(params): QueryParams<SearchParameters>,
) -> Result<Json<Matches>> {
    let start = visitor.namespace(params.ns.as_deref())?;
    let folder = Path::parse(params.path.as_deref().unwrap_or("/"))?;
    let everywhere = params.ns.is_none() && params.path.is_none();
    let results = visitor.space(start).namespace.search(&folder, params.query()?, everywhere).await?;
    let start = (start != visitor.home).then(|| start.to_string());
    Ok(Json(Matches {
        hits: results.hits.into_iter().map(|hit| FileMatch::new(hit, start.clone())).collect(),
        more: results.has_more,
        indexing: results.progress.percent(),
    }))
}
