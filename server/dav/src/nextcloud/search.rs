//! Finds files for the apps' galleries, favourites and search fields.

use std::ops::Range;

use api::extension::{
    ItemFinder, Problem, Reason, Result, Visitor, WEB_HIT_COUNT_DEFAULT, WEB_LOOKUP_IN_FLIGHT_MAX,
    public_url_of,
};
use axum::Extension;
use axum::body::Body;
use axum::response::Response;
use futures::stream::{self, StreamExt, TryStreamExt};
use http::{HeaderName, HeaderValue};
use net::HttpPeer;
use proto::search::{SEARCH_HIT_COUNT_MAX, SearchQuery};
use serde_json::{Value, json};
use types::{InodeId, Path};

use super::gallery::Gallery;
use super::ocs::{OcsAnswer, OcsForm};
use super::pages::{PAGINATE, PAGINATE_TOKEN, PageToken, page_of};
use super::query::{self, DavQuery};
use crate::address::{self, DavAddress, USER_FILES};
use crate::limits::APP_HIT_COUNT_MAX;
use crate::properties::DavSelection;
use crate::propfind;
use crate::request::{DavRequest, above};
use crate::resource::{DavReader, DavResource};
use crate::xml::XmlElement;

/// Answers a `SEARCH`, from the index unless it asks for favourites or an id.
pub async fn find_files(request: &DavRequest, body: Body) -> Result<Response> {
    let (root, login) = (XmlElement::read(body, "d:searchrequest").await?, &request.visitor.login);
    let search = root.as_ref().and_then(|root| root.find("d:basicsearch"));
    let search = search.ok_or_else(|| Problem::invalid("only basicsearch is possible"))?;
    let scope = search.find("d:from/d:scope/d:href").map_or("", XmlElement::text).trim_start_matches('/');
    let folder = address::of_user(&format!("/{scope}"), "/files", login)?.path;
    let query = search.find("d:where").map_or(Ok(DavQuery::All(Vec::new())), DavQuery::read)?;
    let limit = search
        .find("d:limit/d:nresults")
        .and_then(|count| count.text().parse().ok())
        .filter(|count| *count > 0);
    let mut selection = DavSelection::of(search.find("d:select"))?;
    ["oc:fileid", "nc:has-preview"].into_iter().for_each(|name| selection.add(name));
    let scope = DavAddress { top: address::top_of(USER_FILES, login), path: folder };
    let (page, limit) = (page_of(request), limit.unwrap_or(usize::MAX));
    let Range { start, end } = page.clone().unwrap_or(0..APP_HIT_COUNT_MAX);
    let (found, token) = find(request, scope, &query, start..end.min(limit)).await?;
    let mut response = propfind::list(request, selection, found).await?;
    if page.is_some() {
        response.headers_mut().insert(PAGINATE, HeaderValue::from_static("true"));
        response
            .headers_mut()
            .extend(token.map(|token| (HeaderName::from_static(PAGINATE_TOKEN), token.header())));
    }
    Ok(response)
}

/// Answers a `REPORT`, which is how iOS asks for them.
pub async fn list_favourites(request: &DavRequest, body: Body) -> Result<Response> {
    let report = XmlElement::read(body, "oc:filter-files").await?;
    if report.as_ref().and_then(|report| report.find("oc:filter-rules/oc:favorite")).is_none() {
        return Err(Problem::invalid("only favourites can be filtered"));
    }
    let scope = address::of_file(&request.url_path, &request.visitor.login)?;
    let (found, _) = find(request, scope, &DavQuery::Favourite, 0..APP_HIT_COUNT_MAX).await?;
    propfind::list(request, DavSelection::of(report.as_ref())?, found).await
}

async fn find(
    request: &DavRequest,
    scope: DavAddress,
    query: &DavQuery,
    mut page: Range<usize>,
) -> Result<(Vec<DavResource>, Option<PageToken>)> {
    let (visitor, required) = (&request.visitor, query.required());
    let wants_favourites = required.contains(&&DavQuery::Favourite);
    let favourites = if wants_favourites {
        visitor.cluster.fetch_marks(&visitor.login).await?.favourites
    } else {
        Vec::new()
    };
    let id = required.iter().find_map(|query| if let DavQuery::Id(id) = query { Some(*id) } else { None });
    let mut token = None;
    let paths = match id {
        Some(id) => paths_of(visitor, vec![id]).await?,
        None if wants_favourites => paths_of(visitor, favourites.clone()).await?,
        None => {
            let after = request
                .header(PAGINATE_TOKEN)
                .and_then(PageToken::parse)
                .filter(|token| token.offset == page.start);
            let skipped = if after.is_some() { 0 } else { page.start };
            let newest = Gallery { request, folder: &scope.path, query, after: after.as_ref() }
                .newest(skipped.saturating_add(page.len()))
                .await?;
            token = newest.last().map(|(_, last)| PageToken::after(last, page.end));
            page = 0..page.len();
            newest.into_iter().skip(skipped).map(|(path, _)| path).collect()
        }
    };
    let paths = Vec::from_iter(paths.into_iter().filter(|path| path.is_within(&scope.path)));
    let addresses =
        stream::iter(paths).map(|path| describe(request, DavAddress { top: scope.top.clone(), path }));
    let found: Vec<_> = addresses.buffered(WEB_LOOKUP_IN_FLIGHT_MAX).try_collect().await?;
    let mut found =
        Vec::from_iter(found.into_iter().flatten().filter(|resource| query.matches(resource, &favourites)));
    found.sort_by(query::order);
    Ok((found.into_iter().take(page.end).skip(page.start).collect(), token))
}

async fn paths_of(visitor: &Visitor, ids: Vec<InodeId>) -> Result<Vec<Path>> {
    Ok(ItemFinder::new(visitor).paths_in_home(ids).await?.into_iter().flatten().collect())
}

async fn describe(request: &DavRequest, address: DavAddress) -> Result<Option<DavResource>> {
    match async { DavReader::open(request, &request.target(address).await?, false).await }.await {
        Err(problem) if [Reason::NotFound, Reason::Denied].contains(&problem.code()) => Ok(None),
        reader => Ok(Some(reader?.resource)),
    }
}

pub async fn providers(_: Visitor) -> OcsAnswer {
    json!([{ "id": "files", "name": "Files", "order": 0 }]).into()
}

/// The search field of the apps, which finds names and text.
pub async fn find_words(
    request: DavRequest,
    Extension(peer): Extension<HttpPeer>,
    form: OcsForm,
) -> Result<OcsAnswer> {
    let start = form.number("cursor").unwrap_or(0u32);
    let end = start
        .saturating_add(form.number("limit").unwrap_or(WEB_HIT_COUNT_DEFAULT))
        .clamp(1, SEARCH_HIT_COUNT_MAX);
    let query = SearchQuery::new(form.get("term").unwrap_or_default(), end);
    let results = request.drive.top().search(&Path::root(), query, false).await?;
    let site = public_url_of(request.app.config.address.as_deref(), peer, &request.headers);
    let mut hits = Vec::new();
    for hit in results.hits.into_iter().skip(start as usize) {
        let is_closed = match (&hit.location, hit.entry.mount()) {
            (Some(path), Some(_)) => {
                request.look_up(path).await?.is_some_and(|found| found.stored().is_closed())
            }
            _ => false,
        };
        hits.extend((!is_closed).then_some(hit));
    }
    let entries = hits.into_iter().filter_map(|hit| {
        let (path, id) = (hit.location?, hit.entry.inode.to_string());
        Some(json!({
            "title": hit.entry.name, "subline": above(&path, 1).to_string(), "rounded": false,
            "icon": if hit.entry.is_folder() { "icon-folder" } else { "icon-file" },
            "thumbnailUrl": format!("{site}/index.php/core/preview?fileId={id}"), "resourceUrl": format!("{site}/item/{id}"),
            "attributes": { "fileId": id, "path": path.to_string() },
        }))
    });
    let cursor = (results.has_more && end < SEARCH_HIT_COUNT_MAX).then_some(end);
    Ok(json!({ "name": "Files", "isPaginated": cursor.is_some(), "cursor": cursor, "entries": Value::from_iter(entries) }).into())
}
