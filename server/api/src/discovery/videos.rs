//! Videos as HTTP Live Streaming (RFC 8216), for browsers and links that cannot play the original.

use std::fmt::Write;

use axum::Json;
use axum::extract::RawQuery;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use http::{HeaderMap, Method, header};
use proto::video::{VideoInfo, VideoSize};
use serde::{Deserialize, Serialize};
use types::Scope;
use utoipa::{IntoParams, ToSchema};

use crate::files::entries::etag;
use crate::problem::{Problem, Reason, Result};
use crate::request::input::QueryParams;
use crate::request::visitor::Visitor;

/// Selects a video, or a part of it.
#[derive(Clone, Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct VideoParameters {
    /// Namespace id. Defaults to `home`, the caller's own files.
    ns: Option<String>,
    /// Absolute path of the file.
    path: String,
    /// The entry's `etag`. If the file has other content by now, the request fails with `changed`.
    etag: Option<String>,
    /// One of the video's `sides`.
    side: Option<u32>,
    /// A segment's number, from 0.
    number: Option<u32>,
}

/// What a player needs to choose between the original and a conversion.
#[derive(Serialize, ToSchema)]
pub struct Video {
    /// The original's, with its codecs, as `canPlayType` takes it.
    media_type: String,
    duration_ms: u32,
    /// The sizes of the conversion, smallest first, each by the shorter side that it has at most.
    sides: Vec<u32>,
}

/// Describes a video's newest version. `not_found` says why it cannot be converted.
#[utoipa::path(get, path = "/video", tag = "files", params(VideoParameters), responses((status = 200, body = Video), Problem))]
pub async fn show(
    visitor: Visitor,
    QueryParams(params): QueryParams<VideoParameters>,
) -> Result<Json<Video>> {
    let VideoInfo { media_type, duration_ms, sizes, .. } = fetch(&visitor, &params, None, false).await?.0;
    Ok(Json(Video { media_type, duration_ms, sides: sizes.iter().map(|size| size.side).collect() }))
}

/// Returns the HLS playlist of all sizes, or with `side` that of one size's segments.
#[utoipa::path(
    get, path = "/video/playlist.m3u8", tag = "files", params(VideoParameters),
    responses((status = 200, description = "The playlist", content((String = "application/vnd.apple.mpegurl"))), Problem)
)]
pub async fn playlist(
    visitor: Visitor,
    QueryParams(params): QueryParams<VideoParameters>,
    RawQuery(query): RawQuery,
) -> Result<Response> {
    let (info, mut query) = (fetch(&visitor, &params, None, false).await?.0, query.unwrap_or_default());
    if params.etag.is_none() {
        query += &format!("&etag={}", etag(&info.content_root));
    }
    let text = match params.side {
        None => list_sizes(&info, &query),
        Some(side) if info.sizes.iter().any(|size| size.side == side) => list_segments(&info, &query),
        Some(_) => return Err(Problem::not_found("the video has no such size")),
    };
    Ok(([(header::CONTENT_TYPE, "application/vnd.apple.mpegurl")], text).into_response())
}

/// Returns about two seconds of a video, converting them first if necessary. Through a link, a visitor's segments count as one
/// download.
#[utoipa::path(
    get, path = "/video/segment.ts", tag = "files", params(VideoParameters),
    responses((status = 200, description = "H.264 and AAC", content((Vec<u8> = "video/mp2t"))), Problem)
)]
pub async fn segment(
    visitor: Visitor,
    QueryParams(params): QueryParams<VideoParameters>,
    method: Method,
    headers: HeaderMap,
) -> Result<Response> {
    let part =
        params.side.zip(params.number).ok_or_else(|| Problem::invalid("give a `side` and a `number`"))?;
    let is_sent = method != Method::HEAD;
    let (info, bytes) = fetch(&visitor, &params, Some(part), is_sent).await?;
    visitor.reader.admit(front::Payload::Whole(bytes.len())).await?;
    let mut response = ([(header::CONTENT_TYPE, "video/mp2t")], bytes.clone()).into_response();
    if is_sent && edge::name_by_digest(&headers, Scope::of(info.tenant), &bytes, response.headers_mut()) {
        *response.body_mut() = Default::default();
    }
    Ok(response)
}

async fn fetch(
    visitor: &Visitor,
    params: &VideoParameters,
    part: Option<(u32, u32)>,
    is_counted: bool,
) -> Result<(VideoInfo, Bytes)> {
    let (space, path) = visitor.find(params.ns.as_deref(), Some(&params.path)).await?;
    let found = visitor.describe_file(&space, path.clone()).await?;
    let entry = found.ok_or_else(|| Problem::not_found("the file does not exist"))?.entry;
    let counted = is_counted.then(|| visitor.logged_path(&path, &entry.name));
    let fetch = async {
        match visitor.cluster.fetch_video(space.namespace.id(), entry.inode, part).await {
            Ok((info, _)) if params.etag.as_ref().is_some_and(|tag| *tag != etag(&info.content_root)) => {
                Err(Problem::new(Reason::Changed, format!("{} has changed: reload it", entry.name)))
            }
            fetched => Ok(fetched?),
        }
    };
    visitor.view(counted.as_deref(), fetch, |(info, _): &(VideoInfo, _)| info.content_root).await
}

fn list_sizes(info: &VideoInfo, query: &str) -> String {
    let mut text = "#EXTM3U\n#EXT-X-INDEPENDENT-SEGMENTS\n".to_owned();
    for VideoSize { side, width, height, bit_rate, .. } in &info.sizes {
        // The transport stream adds about a tenth.
        let rate = bit_rate / 10 * 11;
        let _ = writeln!(
            text,
            "#EXT-X-STREAM-INF:BANDWIDTH={rate},RESOLUTION={width}x{height}\nplaylist.m3u8?{query}&side={side}"
        );
    }
    text
}

fn list_segments(
    &VideoInfo { duration_ms, segment_ms, segment_count, .. }: &VideoInfo,
    query: &str,
) -> String {
    let target = segment_ms.div_ceil(1000);
    let mut text =
        format!("#EXTM3U\n#EXT-X-VERSION:3\n#EXT-X-TARGETDURATION:{target}\n#EXT-X-PLAYLIST-TYPE:VOD\n");
    for number in 0..segment_count {
        let ms = if number + 1 == segment_count { duration_ms - number * segment_ms } else { segment_ms };
        let _ = writeln!(text, "#EXTINF:{}.{:03},\nsegment.ts?{query}&number={number}", ms / 1000, ms % 1000);
    }
    text + "#EXT-X-ENDLIST\n"
}
