//! The photo timeline, and the check that lets a backup skip what is stored.

use std::collections::BTreeMap;

use axum::Json;
use futures::{StreamExt, TryStreamExt, stream};
use proto::pictures::{PICTURE_COUNT_MAX, PictureRange, YearMonth};
use proto::search::SearchHit;
use serde::{Deserialize, Serialize};
use types::limits::CHUNK_SIZE_MAX;
use types::{ChunkId, ErrorKind, Name, NamespaceId, Path, numbered};
use utoipa::{IntoParams, ToSchema};

use crate::files::content::pieces::Piece;
use crate::files::entries::Entry;
use crate::limits::{WEB_ENTRY_COUNT_DEFAULT, WEB_LOOKUP_IN_FLIGHT_MAX, WEB_NAMESAKE_COUNT_MAX};
use crate::problem::{Problem, Result};
use crate::request::input::{JsonBody, QueryParams};
use crate::request::place::read_path;
use crate::request::visitor::Visitor;

/// Selects a part of a folder's timeline.
#[derive(Clone, Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct TimelineParameters {
    /// Namespace id. Defaults to `home`, the caller's own files.
    ns: Option<String>,
    /// Absolute path of the folder. Defaults to `/`.
    path: Option<String>,
    /// How many of the newest pictures to skip, up to 500,000.
    offset: Option<u32>,
    /// Maximum number of pictures, up to 1000.
    limit: Option<u32>,
    /// Your minutes east of UTC. It applies to videos, and to pictures that have only a modification time.
    utc_offset: Option<i16>,
}

/// A part of a timeline.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct PhotoPage {
    /// The whole timeline, newest first.
    months: Vec<PhotoMonth>,
    /// Newest first; `null` for one that has just gone.
    photos: Vec<Option<Photo>>,
    /// While pictures may still be added or change their place, the percentage that is done; otherwise `null`.
    #[schema(required = true)]
    indexing: Option<u8>,
}

/// A month that has pictures.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct PhotoMonth {
    /// Such as `2026-07`.
    month: String,
    count: u32,
}

/// A photo or a video.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Photo {
    /// Its path in the request's `ns`.
    path: String,
    /// When it was taken, or else modified: the local time, in milliseconds since 1970 as if it were UTC.
    taken: i64,
    entry: Entry,
}

/// Lists the photos and videos in and below a folder by date. Folders with another owner are left out.
#[utoipa::path(
    get, path = "/photos", tag = "files", params(TimelineParameters),
    responses((status = 200, body = PhotoPage), Problem)
)]
pub async fn list(
    visitor: Visitor,
    QueryParams(params): QueryParams<TimelineParameters>,
) -> Result<Json<PhotoPage>> {
    let range = PictureRange {
        utc_offset: params.utc_offset.unwrap_or(0),
        offset: params.offset.unwrap_or(0),
        limit: params.limit.unwrap_or(WEB_ENTRY_COUNT_DEFAULT),
    };
    let space = visitor.space(visitor.namespace(params.ns.as_deref())?);
    let page = space.namespace.list_pictures(&read_path(params.path.as_deref())?, range).await?;

    let mut photos = vec![None; page.pictures.len()];
    let mut by_namespace = BTreeMap::<NamespaceId, (Vec<_>, Vec<_>)>::new();
    for (at, (seconds, hit)) in page.pictures.into_iter().enumerate() {
        if let Some(SearchHit { namespace, location: Some(path), entry, .. }) = hit {
            by_namespace.entry(namespace).or_default().extend([((at, seconds, path), entry)]);
        }
    }
    for (namespace, (places, rows)) in by_namespace {
        for ((at, seconds, path), entry) in
            places.into_iter().zip(visitor.with_pictures(namespace, rows).await)
        {
            photos[at] = Some(Photo { path: path.to_string(), taken: seconds * 1000, entry });
        }
    }
    let month =
        |(YearMonth { year, month }, count)| PhotoMonth { month: format!("{year:04}-{month:02}"), count };
    let months = page.months.into_iter().map(month).collect();
    Ok(Json(PhotoPage { months, photos, indexing: page.progress.percent() }))
}

/// Files that are about to be uploaded to a folder.
#[derive(Clone, Debug, Deserialize, ToSchema)]
pub struct PhotoCheck {
    /// Namespace id. Defaults to `home`, the caller's own files.
    ns: Option<String>,
    /// Absolute path of the folder, which need not exist.
    path: String,
    /// Up to 1000.
    files: Vec<LocalPhoto>,
    /// Copies in other folders do not count.
    #[serde(default)]
    only_here: bool,
}

/// A file that is described by its chunks.
#[derive(Clone, Debug, Deserialize, ToSchema)]
pub struct LocalPhoto {
    name: String,
    /// In order, cut as `docs/internals/formats/cut-points.md` says.
    pieces: Vec<Piece>,
}

/// The result of a [`PhotoCheck`].
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct StoredPhotos {
    /// For each file, whether the same content exists now.
    stored: Vec<bool>,
}

/// Says which files are stored already: in the folder under their name or a numbered one, or anywhere in your own files under any name
/// with the same extension. The second needs the search index.
#[utoipa::path(
    post, path = "/photos/stored", tag = "files", request_body = PhotoCheck,
    responses((status = 200, body = StoredPhotos), Problem)
)]
pub async fn check(visitor: Visitor, JsonBody(check): JsonBody<PhotoCheck>) -> Result<Json<StoredPhotos>> {
    if check.files.len() > PICTURE_COUNT_MAX {
        return Err(Problem::invalid(format!("check at most {PICTURE_COUNT_MAX} files at a time")));
    }
    let files = check.files.iter().map(|file| Ok((file.name.clone(), content_of(&file.pieces)?)));
    let files = files.collect::<Result<Vec<_>>>()?;
    let copies = match check.only_here {
        true => Vec::new(),
        // Without the index a photo may be stored twice, which is better than no backup.
        false => visitor.cluster.find_copies(visitor.home, files.clone()).await.unwrap_or_default(),
    };
    let (visitor, check, copies) = (&visitor, &check, &copies);
    let is_stored = |(at, (name, content)): (usize, (String, ChunkId))| async move {
        if copies.get(at).is_some_and(Option::is_some) {
            return Ok(true);
        }
        for name in [name.clone()]
            .into_iter()
            .chain((2..=WEB_NAMESAKE_COUNT_MAX).map(|number| numbered(&name, number)))
        {
            let Ok(name) = Name::parse(&name) else { break };
            match content_at(visitor, check.ns.as_deref(), &Path::parse(&check.path)?.join(name)?).await? {
                Some(found) if found != content => {}
                found => return Ok(found.is_some()),
            }
        }
        Ok::<_, Problem>(false)
    };
    let stored =
        stream::iter(files.into_iter().enumerate()).map(is_stored).buffered(WEB_LOOKUP_IN_FLIGHT_MAX);
    Ok(Json(StoredPhotos { stored: stored.try_collect().await? }))
}

async fn content_at(visitor: &Visitor, ns: Option<&str>, path: &Path) -> Result<Option<ChunkId>> {
    let space = visitor.space(visitor.namespace(ns)?);
    let stat = async {
        let (namespace, path) = space.namespace.follow(path).await?;
        namespace.stat(&path).await
    };
    match stat.await {
        // Somebody who may only add files learns nothing.
        Err(e) if [ErrorKind::NotFound, ErrorKind::Denied].contains(&e.kind()) => Ok(None),
        entry => Ok(entry?.map(|entry| entry.content_root)),
    }
}

fn content_of(pieces: &[Piece]) -> Result<ChunkId> {
    let chunk = |Piece { hash, size }: &Piece| {
        let id =
            blake3::Hash::from_hex(hash).ok().filter(|_| (1..=CHUNK_SIZE_MAX).contains(&(*size as usize)));
        let id = id.ok_or_else(|| {
            Problem::invalid("a piece needs a BLAKE3 hash in hex and a size of up to 4 MiB")
        })?;
        Ok(chunk::manifest::ChunkRef { id: ChunkId(id.into()), size: *size })
    };
    Ok(chunk::manifest::root_of_chunks(&pieces.iter().map(chunk).collect::<Result<Vec<_>>>()?))
}
