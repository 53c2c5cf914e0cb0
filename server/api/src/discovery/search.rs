//! Search by name and text.

use crate::limits::{SEARCHED_FILE_COUNT_MAX, WEB_LOOKUP_IN_FLIGHT_MAX};
use axum::Json;
use client::drive::TrashMatch;
use futures::StreamExt;
use proto::search::{FileCategory, SearchFields, SearchFilter, SearchHit, SearchQuery};
use query::{Calendar, TypedSearch};
use serde::{Deserialize, Serialize};
use types::{Millis, Path, TextGap};
use utoipa::{IntoParams, ToSchema};

use crate::files::entries::Entry;
use crate::limits::WEB_HIT_COUNT_DEFAULT;
use crate::problem::{Problem, Result};
use crate::recovery::history::login_of;
use crate::request::input::QueryParams;
use crate::request::place::Place;
use crate::request::visitor::Visitor;

/// Where the words must occur.
#[derive(Clone, Copy, Debug, Default, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum MatchIn {
    /// In the name, the folders or the text.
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
    /// Words that must all match, at most 1024 bytes, with quotes, `OR`, `-word` and operators such as `type:pdf` and
    /// `in:trash`. Without words, the most recently modified files are returned.
    q: Option<String>,
    /// Minutes east of UTC, for dates in `q`. Defaults to 0.
    utc_offset: Option<i16>,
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
#[derive(Clone, Debug, Default, Serialize, ToSchema)]
pub struct Matches {
    /// Best first.
    hits: Vec<FileMatch>,
    /// The best files that have only some of the words, if there are no hits, or only a few that are less relevant.
    partial: Vec<FileMatch>,
    /// With `in:trash`, what matches there instead, most recently deleted first.
    trash: Vec<DeletedMatch>,
    /// Among the files that are shared with you one by one, in a search of everything.
    shared_files: Vec<SharedFileMatch>,
    /// If there are no hits, the number of searched files that could be read only in part or not at all.
    incomplete_files: u64,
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
    #[serde(flatten)]
    coverage: TextCoverage,
}

/// How much of a file search has read.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct TextCoverage {
    /// What is missing: `embedded`, `too_long`, `damaged`, `scanned_pages`, `no_text_layer` or `unreadable`. `null` if
    /// nothing is, or the file has not been read.
    #[schema(required = true)]
    text_gap: Option<&'static str>,
}

impl From<Option<TextGap>> for TextCoverage {
    fn from(gap: Option<TextGap>) -> Self {
        Self { text_gap: gap.map(TextGap::name) }
    }
}

/// A file or folder in the trash that matches. `POST /trash/restore` brings it back.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct DeletedMatch {
    /// Where it was.
    path: String,
    entry: Entry,
    /// When it was deleted.
    time: u64,
}

impl From<TrashMatch> for DeletedMatch {
    fn from(TrashMatch { path, entry, time }: TrashMatch) -> Self {
        Self { path: path.to_string(), entry: entry.into(), time: time.0 }
    }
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
    fn new(hit: SearchHit, start: Option<String>, gap: Option<TextGap>) -> Self {
        let (ns, path) = match hit.location {
            Some(location) => (start, location),
            None => (Some(hit.namespace.to_string()), hit.path),
        };
        let snippet =
            hit.snippet.into_iter().map(|part| TextRun { text: part.text, is_match: part.is_match });
        let (path, owner) = (path.to_string(), login_of(&hit.owner));
        Self { ns, path, entry: hit.entry.into(), owner, snippet: snippet.collect(), coverage: gap.into() }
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
    let utc_offset = i32::from(params.utc_offset.unwrap_or(0)) * 60;
    let calendar = Calendar { now: visitor.cluster.env.clock.wall(), utc_offset };
    let TypedSearch { query, folder, is_in_trash } = TypedSearch::parse(params.query()?, calendar)?;
    let start = visitor.namespace(params.ns.as_deref())?;
    let everywhere = params.ns.is_none() && params.path.is_none() && folder.is_none();
    let folder = folder.map_or_else(|| Path::parse(params.path.as_deref().unwrap_or("/")), Ok)?;
    if is_in_trash {
        let found = visitor.drive(params.ns.as_deref())?.search_trash(&folder, &query).await?;
        let trash = found.matches.into_iter().map(DeletedMatch::from).collect();
        return Ok(Json(Matches { trash, more: found.has_more, ..Matches::default() }));
    }
    let space = visitor.space(start);
    let (shared_files, (results, notes)) = futures::try_join!(
        async { if everywhere { find_in_shared_files(&visitor, &query).await } else { Ok(Vec::new()) } },
        async { Ok(space.namespace.search_with_notes(&folder, query.clone(), everywhere).await?) },
    )?;
    let start = (start != visitor.home).then(|| start.to_string());
    let describe = |hit: &SearchHit| FileMatch::new(hit.clone(), start.clone(), notes.gap_of(hit));
    Ok(Json(Matches {
        hits: results.hits.iter().map(describe).collect(),
        partial: notes.partial.iter().map(describe).collect(),
        trash: Vec::new(),
        shared_files,
        incomplete_files: notes.incomplete_count,
        more: results.has_more,
        indexing: results.progress.percent(),
    }))
}

/// Says what search misses in a file.
#[utoipa::path(
    get, path = "/search/coverage", tag = "files", params(Place), responses((status = 200, body = TextCoverage), Problem)
)]
pub async fn coverage(
    visitor: Visitor,
    QueryParams(place): QueryParams<Place>,
) -> Result<Json<TextCoverage>> {
    let (space, path) = visitor.find(place.ns.as_deref(), place.path.as_deref()).await?;
    let found = visitor.describe_file(&space, path).await?;
    let entry = found.ok_or_else(|| Problem::not_found("the file does not exist"))?.entry;
    Ok(Json(visitor.cluster.fetch_text_gap(space.namespace.id(), entry.inode).await?.into()))
}

/// A file that is shared with you by itself.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct SharedFileMatch {
    /// The file's id.
    item: String,
    name: String,
    /// Who shared it.
    owner: String,
    /// The token of the link that opens it.
    link: String,
}

/// Each file is searched in its own session, which the index shows nothing else.
async fn find_in_shared_files(visitor: &Visitor, query: &SearchQuery) -> Result<Vec<SharedFileMatch>> {
    let one = |link: proto::links::LinkDetails| async move {
        let (session, token) = (visitor.session_of(&link).await.ok()??, link.token?);
        let hit = session
            .cluster
            .search_shared_file(link.info.namespace, link.info.inode, query.clone())
            .await
            .ok()??;
        let (item, owner) = (link.info.inode.to_string(), link.by.to_string());
        Some(SharedFileMatch { item, name: hit.entry.name, owner, link: client::line::to_line("", &token) })
    };
    let links = visitor.shared_files().await?.into_iter().rev().take(SEARCHED_FILE_COUNT_MAX);
    let found = futures::stream::iter(Vec::from_iter(links.map(one)));
    let found: Vec<_> = found.buffered(WEB_LOOKUP_IN_FLIGHT_MAX).collect().await;
    Ok(found.into_iter().flatten().collect())
}
