//! `PROPFIND`, and the streamed listing that other requests answer with too.

use api::extension::{Problem, Result};
use axum::body::Body;
use axum::response::{IntoResponse, Response};
use futures::stream::{self, Stream, StreamExt, TryStreamExt};
use http::StatusCode;
use proto::quotas::FetchQuota;
use types::{Error, ErrorKind, NamespaceId};
use types::{Name, Path};

use crate::known;
use crate::limits::DAV_TREE_COUNT_MAX;
use crate::limits::DAV_WRITE_SIZE;
use crate::properties::{DavContext, DavSelection};
use crate::request::{DavRequest, DavTarget};
use crate::resource::{DavReader, DavResource};
use crate::xml::{self, XmlElement};

/// How Nextcloud says that there is no quota.
pub const UNLIMITED: i64 = -3;

pub async fn find(request: DavRequest, target: DavTarget, body: Body) -> Result<Response> {
    let selection = read_selection(body).await?;
    let is_deep = target.is_folder()
        && request.header("depth").is_some_and(|depth| depth.eq_ignore_ascii_case("infinity"));
    if is_deep
        && request
            .drive
            .contents(&target.path)
            .await?
            .is_some_and(|all| all.totals.files + all.totals.dirs > DAV_TREE_COUNT_MAX)
    {
        return Ok(
            (StatusCode::FORBIDDEN, xml::document("d:error", "<d:propfind-finite-depth/>")).into_response()
        );
    }
    let has_entries = is_deep || (target.is_folder() && wants_entries(&request)?);
    let mut reader = DavReader::open(&request, &target, selection.has("d:lockdiscovery")).await?;
    let mut context = context(&request, &selection).await?;
    if selection.has("d:quota-available-bytes") && target.is_folder() {
        let bytes = room(&request, reader.volume.id()).await?.or(request.is_nextcloud().then_some(UNLIMITED));
        context.room = bytes.map(|bytes| (reader.resource.own_standing().owner.clone(), bytes));
    }
    let mut first = vec![reader.resource.clone()];
    if !has_entries {
        return Ok(respond(selection, context, stream::iter([Ok(first)])));
    }
    if is_deep {
        let rest = tree_below(request, target, reader, selection.has("d:lockdiscovery"));
        return Ok(respond(selection, context, stream::iter([Ok(first)]).chain(rest)));
    }
    if request.is_syncing() {
        while let Some(page) = reader.next_page().await? {
            first.extend(page);
        }
        known::note_listing(&request, &target, &mut first).await?;
    }
    first.extend(reader.next_page().await?.into_iter().flatten());
    // The request counts as being in progress until its last page.
    let rest = stream::try_unfold((reader, request), |(mut reader, request)| async move {
        Ok(reader.next_page().await?.map(|page| (page, (reader, request))))
    });
    Ok(respond(selection, context, stream::iter([Ok(first)]).chain(rest)))
}

/// All that is below a folder. The shared folders that others own are counted only on the way.
fn tree_below(
    request: DavRequest,
    top: DavTarget,
    reader: DavReader,
    with_locks: bool,
) -> impl Stream<Item = Result<Vec<DavResource>>> {
    let start = (request, top, reader, Vec::<(String, Path)>::new(), 0);
    stream::try_unfold(start, move |(request, mut at, mut reader, mut folders, count)| async move {
        let page = loop {
            if let Some(page) = reader.next_page().await? {
                break page;
            }
            let Some((href, path)) = folders.pop() else { return Ok(None) };
            at = DavTarget { href, found: request.look_up(&path).await?, path, ..at };
            reader = DavReader::open(&request, &at, with_locks).await?;
        };
        for folder in page.iter().filter(|resource| resource.entry.is_folder()) {
            folders.push((folder.href.clone(), at.path.join(Name::parse(&folder.entry.name)?)?));
        }
        match count + page.len() as u64 {
            count if count > DAV_TREE_COUNT_MAX => {
                Err(Problem::invalid("there are too many entries for one listing"))
            }
            count => Ok(Some((page, (request, at, reader, folders, count)))),
        }
    })
}

pub async fn read_selection(body: Body) -> Result<DavSelection> {
    DavSelection::of(XmlElement::read(body, "d:propfind").await?.as_ref())
}

/// A request without a depth gets one level, as from most servers.
pub fn wants_entries(request: &DavRequest) -> Result<bool> {
    match request.header("depth") {
        Some("0") => Ok(false),
        None | Some("1") => Ok(true),
        Some(_) => Err(Problem::invalid("the depth must be 0 or 1")),
    }
}

/// The bytes that a namespace can still take from the caller; `None` without a quota.
pub async fn room(request: &DavRequest, namespace: NamespaceId) -> Result<Option<i64>> {
    match request.visitor.cluster.ask(namespace.slot(), &FetchQuota { namespace, wanted: 0 }).await {
        Err(e) if e.kind() == ErrorKind::Denied => Ok(Some(0)),
        left => Ok(left?.bytes.map(|bytes| i64::try_from(bytes).unwrap_or(i64::MAX))),
    }
}

async fn context(request: &DavRequest, selection: &DavSelection) -> Result<DavContext> {
    let cluster = &request.visitor.cluster;
    let (now, history) = (cluster.env.clock.wall(), cluster.map().epoch.history());
    let mut context = DavContext {
        author: request.author(),
        now,
        history,
        is_nextcloud: request.is_nextcloud(),
        ..DavContext::default()
    };
    if selection.has("oc:favorite") {
        match cluster.fetch_marks(&request.visitor.login).await {
            // A limited token sees nothing of its account.
            Err(e) if e.kind() == ErrorKind::Denied => {}
            marks => context.favourites.extend(marks?.favourites),
        }
    }
    Ok(context)
}

/// Lists resources that are all at hand.
pub async fn list(
    request: &DavRequest,
    selection: DavSelection,
    resources: Vec<DavResource>,
) -> Result<Response> {
    let context = context(request, &selection).await?;
    Ok(respond(selection, context, stream::iter([Ok(resources)])))
}

/// A page that fails breaks the connection, since a client would take a short listing for deletions.
fn respond(
    selection: DavSelection,
    context: DavContext,
    pages: impl Stream<Item = Result<Vec<DavResource>>> + Send + 'static,
) -> Response {
    let resources = pages.map_ok(|page| stream::iter(page).map(Ok::<_, Problem>)).try_flatten().boxed();
    let start = Some((resources, selection, context, xml::opening("d:multistatus")));
    let pieces = stream::try_unfold(start, |state| async move {
        let Some((mut resources, selection, context, mut out)) = state else { return Ok::<_, Problem>(None) };
        while let Some(resource) = resources.try_next().await? {
            selection.write(&resource, &context, &mut out);
            if out.len() >= DAV_WRITE_SIZE {
                let next = String::with_capacity(2 * DAV_WRITE_SIZE);
                return Ok(Some((out, Some((resources, selection, context, next)))));
            }
        }
        Ok(Some((out + "</d:multistatus>", None)))
    });
    let body = Body::from_stream(pieces.map_err(|problem| Error::unavailable(problem.detail())));
    (StatusCode::MULTI_STATUS, xml::respond(body)).into_response()
}
