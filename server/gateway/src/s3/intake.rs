//! Guards for the body of an S3 request.
//!
//! Owns: bounding signed chunk sizes, and rejecting truncated streams.

use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use front::{BodyError, RequestBody};
use http::request::Parts;
use http_body::{Body as HttpBody, Frame, SizeHint};
use s3s::{Body, StdError, s3_error};

use super::chunked;
use crate::limits::SIGNED_CHUNK_SIZE_MAX;

/// Wraps a request body with these checks.
pub fn watch(head: &Parts, body: RequestBody) -> Body {
    let kind = head.headers.get("x-amz-content-sha256").and_then(|value| value.to_str().ok());
    let is_signed = kind.is_some_and(|kind| kind.starts_with("STREAMING-") && kind != chunked::UNSIGNED);
    Body::http_body_unsync(Watched { body, chunks: is_signed.then(ChunkSizes::default) })
}

struct Watched {
    body: RequestBody,
    chunks: Option<ChunkSizes>,
}

impl HttpBody for Watched {
    type Data = Bytes;
    type Error = StdError;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, StdError>>> {
        let error = match ready!(Pin::new(&mut self.body).poll_frame(context)) {
            // Report this only once; nothing follows an error.
            None if self.chunks.take().is_none_or(|chunks| chunks.is_finished()) => return Poll::Ready(None),
            None => s3_error!(IncompleteBody, "the final chunk is missing").into(),
            Some(Err(idle @ BodyError::Idle)) => s3_error!(RequestTimeout, "{idle}").into(),
            Some(Err(error)) => error.into(),
            Some(Ok(frame)) => {
                let signed = self.chunks.as_mut().zip(frame.data_ref());
                if signed.is_none_or(|(chunks, bytes)| chunks.within_limit(bytes)) {
                    return Poll::Ready(Some(Ok(frame)));
                }
                s3_error!(InvalidRequest, "a signed chunk can have at most {SIGNED_CHUNK_SIZE_MAX} bytes")
                    .into()
            }
        };
        Poll::Ready(Some(Err(error)))
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream() && self.chunks.is_none()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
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
    use super::*;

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
