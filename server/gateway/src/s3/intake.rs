//! Guards for request bodies.
//!
//! Owns: idle timeouts, bounding signed chunk sizes, rejecting truncated streams, and draining unread bodies.

use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use env::time::{sleep, timeout};
use futures::future::{BoxFuture, FutureExt};
use http::Version;
use http::request::Parts;
use http_body::{Body as HttpBody, Frame, SizeHint};
use http_body_util::BodyExt;
use hyper::body::Incoming;
use s3s::{Body, s3_error};
use types::limits::{GATEWAY_BODY_TIMEOUT, GATEWAY_HEAD_SIZE_MAX};

use super::chunked;
use crate::limits::SIGNED_CHUNK_SIZE_MAX;

/// Wraps a request body with these checks. Any remainder is left in `unread`.
pub fn watch(head: &Parts, body: Incoming, unread: &Unread) -> Body {
    let kind = head.headers.get("x-amz-content-sha256").and_then(|value| value.to_str().ok());
    let is_signed = kind.is_some_and(|kind| kind.starts_with("STREAMING-") && kind != chunked::UNSIGNED);
    let chunks = is_signed.then(ChunkSizes::default);
    let (body, unread) = (Some(body), unread.clone());
    Body::http_body_unsync(Watched { body, is_started: false, chunks, idle_timeout: None, unread })
}

/// Maximum bytes drained after a rejection.
const REFUSED_SIZE_MAX: u64 = 64 << 20;

/// The unread remainder of a body. Clones share state.
#[derive(Clone, Debug, Default)]
pub struct Unread(Arc<Mutex<Option<Remainder>>>);

#[derive(Debug)]
struct Remainder {
    body: Incoming,
    /// Reading has started.
    is_started: bool,
}

impl Unread {
    /// Drains a small remainder. Otherwise returns false, so that the connection closes, and drains while the
    /// response is sent, since many clients read only after sending everything.
    pub async fn skip(&self, head: &Parts) -> bool {
        let Some(Remainder { body, is_started }) =
            self.lock().take().filter(|rest| !rest.body.is_end_stream())
        else {
            return true;
        };
        // A client waiting for 100 Continue gets the final response instead and sends no body.
        if !is_started && head.headers.contains_key(http::header::EXPECT) {
            return false;
        }
        if body.size_hint().upper().is_some_and(|size| size <= GATEWAY_HEAD_SIZE_MAX as u64) {
            return drain(body).await;
        }
        // HTTP/2 can reset a single stream.
        if head.version <= Version::HTTP_11 {
            env::task::spawn(drain(body));
        }
        false
    }

    fn lock(&self) -> MutexGuard<'_, Option<Remainder>> {
        self.0.lock().expect("lock poisoned")
    }
}

/// Discards a body, up to the limits. Returns true if it reached the end.
async fn drain(mut body: Incoming) -> bool {
    let read = async {
        let mut size = 0;
        while let Some(frame) = body.frame().await {
            size += frame.ok()?.data_ref().map_or(0, Bytes::len) as u64;
            if size > REFUSED_SIZE_MAX {
                return None;
            }
        }
        Some(())
    };
    matches!(timeout(GATEWAY_BODY_TIMEOUT, read).await, Ok(Some(())))
}

struct Watched {
    /// `None` after the end.
    body: Option<Incoming>,
    is_started: bool,
    chunks: Option<ChunkSizes>,
    /// The idle timeout.
    idle_timeout: Option<BoxFuture<'static, ()>>,
    unread: Unread,
}

impl HttpBody for Watched {
    type Data = Bytes;
    type Error = Box<dyn std::error::Error + Send + Sync>;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Self::Error>>> {
        let this = &mut *self;
        this.is_started = true;
        let frame = match &mut this.body {
            None => None,
            Some(body) => {
                let Poll::Ready(frame) = Pin::new(body).poll_frame(context) else {
                    let idle_timeout =
                        this.idle_timeout.get_or_insert_with(|| sleep(GATEWAY_BODY_TIMEOUT).boxed());
                    ready!(idle_timeout.poll_unpin(context));
                    let error = s3_error!(RequestTimeout, "no data was received for a minute");
                    return Poll::Ready(Some(Err(error.into())));
                };
                frame
            }
        };
        this.idle_timeout = None;
        if !matches!(frame, Some(Ok(_))) || this.body.as_ref().is_some_and(HttpBody::is_end_stream) {
            this.body = None;
        }
        let Some(frame) = frame else {
            // Report this only once; nothing follows an error.
            let is_whole = this.chunks.take().is_none_or(|chunks| chunks.is_finished());
            return Poll::Ready(
                (!is_whole).then(|| Err(s3_error!(IncompleteBody, "the final chunk is missing").into())),
            );
        };
        if let (Some(chunks), Ok(frame)) = (&mut this.chunks, &frame)
            && let Some(bytes) = frame.data_ref()
            && !chunks.within_limit(bytes)
        {
            let error =
                s3_error!(InvalidRequest, "a signed chunk can have at most {SIGNED_CHUNK_SIZE_MAX} bytes");
            return Poll::Ready(Some(Err(error.into())));
        }
        Poll::Ready(Some(frame.map_err(Into::into)))
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_none() && self.chunks.is_none()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.as_ref().map_or_else(|| SizeHint::with_exact(0), HttpBody::size_hint)
    }
}

impl Drop for Watched {
    fn drop(&mut self) {
        let is_started = self.is_started;
        *self.unread.lock() = self.body.take().map(|body| Remainder { body, is_started });
    }
}

/// Tracks the chunks of a signed stream: `size;chunk-signature=…`, CRLF, data, CRLF.
#[derive(Debug, Default)]
pub struct ChunkSizes {
    /// The size parsed so far; `None` after its digits.
    digits: Option<u64>,
    is_past_digits: bool,
    /// Bytes left in the chunk, including its CRLF.
    left: u64,
    /// The final chunk has been seen.
    is_finished: bool,
}

impl ChunkSizes {
    /// Returns false if a chunk declares a size over the limit.
    pub fn within_limit(&mut self, mut bytes: &[u8]) -> bool {
        while let Some((&byte, rest)) = bytes.split_first() {
            if self.left > 0 {
                let skipped = self.left.min(bytes.len() as u64);
                self.left -= skipped;
                bytes = &bytes[skipped as usize..];
                continue;
            }
            bytes = rest;
            match (byte, (byte as char).to_digit(16)) {
                (b'\n', _) => {
                    let size = self.digits.take().unwrap_or(0);
                    (self.is_past_digits, self.is_finished) = (false, size == 0);
                    // The last chunk is empty; trailers follow.
                    self.left = if size == 0 { u64::MAX } else { size + 2 };
                }
                (_, Some(digit)) if !self.is_past_digits => {
                    let size = self.digits.unwrap_or(0) * 16 + u64::from(digit);
                    if size > SIGNED_CHUNK_SIZE_MAX as u64 {
                        return false;
                    }
                    self.digits = Some(size);
                }
                _ => self.is_past_digits = true,
            }
        }
        true
    }

    /// Whether the final chunk was seen; otherwise the stream is truncated.
    pub fn is_finished(&self) -> bool {
        self.is_finished
    }
}

#[cfg(test)]
mod tests {
    use async_trait::async_trait;
    use http::{Request, Response, StatusCode};
    use http_body_util::Full;
    use net::{HttpBody, HttpPeer, HttpServer, HttpService};
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpStream;

    use super::*;

    /// Rejects every request without reading its body.
    struct Refusal;

    #[async_trait]
    impl HttpService for Refusal {
        async fn answer(&self, _: HttpPeer, request: Request<Incoming>) -> Option<Response<HttpBody>> {
            let ((head, body), unread) = (request.into_parts(), Unread::default());
            drop(watch(&head, body, &unread));
            let keeps_alive = unread.skip(&head).await;
            let body = Full::new(Bytes::from("refused")).map_err(Into::into).boxed_unsync();
            let answer = Response::builder().status(StatusCode::FORBIDDEN);
            answer.header("connection", if keeps_alive { "keep-alive" } else { "close" }).body(body).ok()
        }
    }

    /// s3cmd #778: the client saw a broken pipe instead of the error.
    #[tokio::test]
    async fn a_client_that_sends_its_whole_body_first_learns_why_it_was_refused() {
        let server =
            HttpServer::start("127.0.0.1:0".parse().unwrap(), None, Arc::new(Refusal)).await.unwrap();
        let mut socket = TcpStream::connect(server.address()).await.unwrap();
        let body = vec![b'x'; 20 << 20];
        let head = format!("PUT /b/k HTTP/1.1\r\nhost: x\r\ncontent-length: {}\r\n\r\n", body.len());
        socket.write_all(head.as_bytes()).await.unwrap();
        socket.write_all(&body).await.unwrap();
        let mut answer = String::new();
        socket.read_to_string(&mut answer).await.unwrap();
        assert!(answer.starts_with("HTTP/1.1 403") && answer.ends_with("refused"), "{answer}");
    }

    /// s3s #709: the library buffers a chunk before verifying it.
    #[test]
    fn oversized_chunks_are_rejected() {
        let good = format!("5;chunk-signature=abc\r\nhello\r\n{:x}\r\n", SIGNED_CHUNK_SIZE_MAX);
        let bad = format!("5;chunk-signature=fffffff\r\nhello\r\n{:x}", SIGNED_CHUNK_SIZE_MAX + 1);
        let end = "5\r\nhello\r\n0\r\nx-amz-checksum-crc32:ffffffffff\r\n\r\n";
        for (text, is_good) in [(&good[..], true), (&bad, false), (end, true)] {
            for size in [1, 2, 7, text.len()] {
                let mut sizes = ChunkSizes::default();
                let is_small = text.as_bytes().chunks(size).all(|bytes| sizes.within_limit(bytes));
                assert_eq!(is_small, is_good, "{text} in pieces of {size}");
                assert_eq!(sizes.is_finished(), text == end, "{text} in pieces of {size}");
            }
        }
    }
}
