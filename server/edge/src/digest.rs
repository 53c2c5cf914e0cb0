//! Lets an edge cache what is no file's chunk, such as a video's segment. The origin authorizes each request as usual, and
//! answers with a digest. Only an edge that lacks those bytes asks again, for them.

use std::sync::Arc;

use base64::prelude::{BASE64_STANDARD, Engine};
use bytes::Bytes;
use http::request::Parts;
use http::{HeaderMap, HeaderValue, Request};
use http_body_util::{BodyExt, Limited};
use net::{HttpBody, Upstream};
use types::limits::CHUNK_SIZE_MAX;
use types::{ChunkKey, Error, Result, Scope};

/// In a request, it says that a digest will do. In a response, it replaces the body.
pub const DIGEST_HEADER: &str = "cloudsync-digest";

/// Whether the request comes from an edge. If so, the response's headers now name these bytes, and it must have no body.
pub fn name_by_digest(request: &HeaderMap, scope: Scope, bytes: &[u8], response: &mut HeaderMap) -> bool {
    let is_enough = request.contains_key(DIGEST_HEADER) && bytes.len() <= CHUNK_SIZE_MAX;
    if is_enough {
        let text = BASE64_STANDARD.encode(proto::encode_plain(&chunk::chunk_id(bytes).within(scope)));
        response.insert(DIGEST_HEADER, text.try_into().expect("base64 is ASCII"));
    }
    is_enough
}

pub fn parse(digest: &HeaderValue) -> Result<ChunkKey> {
    proto::decode_plain(&BASE64_STANDARD.decode(digest).map_err(|e| Error::unavailable(e.to_string()))?)
}

/// Repeats a request for its bytes, and verifies them.
pub async fn fetch(upstream: Arc<Upstream>, request: Parts, key: ChunkKey) -> Result<Bytes> {
    let body = upstream.forward(Request::from_parts(request, HttpBody::default())).await?.into_body();
    let bytes = Limited::new(body, CHUNK_SIZE_MAX).collect().await;
    let bytes = bytes.map_err(|e| Error::unavailable(e.to_string()))?.to_bytes();
    match chunk::chunk_id(&bytes) == key.id {
        true => Ok(bytes),
        false => Err(Error::unavailable("the origin has not sent what it had named")),
    }
}
