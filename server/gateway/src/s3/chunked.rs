//! Decodes unsigned aws-chunked bodies: size, CRLF, data, CRLF, ending with an empty chunk and trailers.
//!
//! Owns: streaming chunks of any size. Many clients send a single chunk, and nothing needs verifying before
//! its end.

use std::pin::Pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use http::request::Parts;
use http::{HeaderMap, HeaderName, HeaderValue, header};
use http_body::{Body as HttpBody, Frame};
use s3s::{Body, S3Result, TrailingHeaders, s3_error};
use types::limits::GATEWAY_HEAD_SIZE_MAX;

/// The `x-amz-content-sha256` value for such a body.
pub const UNSIGNED: &str = "STREAMING-UNSIGNED-PAYLOAD-TRAILER";

/// Whether a request has such a body. Anonymous requests do not declare it in the signature header.
pub fn is_unsigned(head: &Parts) -> bool {
    let text = |name: &str| head.headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let is_in_chunks = text("content-encoding").split(',').any(|part| part.trim() == "aws-chunked");
    let is_unsigned = !head.headers.contains_key(header::AUTHORIZATION)
        && !head.headers.contains_key("x-amz-content-sha256")
        && head.headers.contains_key("x-amz-decoded-content-length");
    text("x-amz-content-sha256") == UNSIGNED || (is_unsigned && is_in_chunks)
}

/// A body's trailing headers. Clones share state.
#[derive(Clone, Debug)]
pub enum Trailers {
    /// From a signed stream.
    Signed(TrailingHeaders),
    /// From an unsigned stream.
    Unsigned(Arc<Mutex<Option<HeaderMap>>>),
}

impl Trailers {
    /// Takes the trailers once the body has been read.
    pub fn take(&self) -> Option<HeaderMap> {
        match self {
            Self::Signed(trailers) => trailers.take(),
            Self::Unsigned(trailers) => trailers.lock().unwrap_or_else(PoisonError::into_inner).take(),
        }
    }
}

/// Returns the decoded body and a handle to its trailers.
pub fn open(body: Body) -> (Body, Trailers) {
    let trailers = Arc::new(Mutex::new(None));
    let opened =
        Unchunked { body, input: Bytes::new(), chunks: Chunks::default(), trailers: trailers.clone() };
    (Body::http_body_unsync(opened), Trailers::Unsigned(trailers))
}

struct Unchunked {
    body: Body,
    /// Input not yet parsed.
    input: Bytes,
    chunks: Chunks,
    trailers: Arc<Mutex<Option<HeaderMap>>>,
}

impl HttpBody for Unchunked {
    type Data = Bytes;
    type Error = Box<dyn std::error::Error + Send + Sync>;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Self::Error>>> {
        let this = &mut *self;
        loop {
            match this.chunks.next(&mut this.input) {
                Ok(None) => {}
                Ok(Some(bytes)) => return Poll::Ready(Some(Ok(Frame::data(bytes)))),
                Err(error) => return Poll::Ready(Some(Err(error.into()))),
            }
            match ready!(Pin::new(&mut this.body).poll_frame(context)) {
                Some(frame) => this.input = frame?.into_data().unwrap_or_default(),
                None => {
                    let trailers = std::mem::take(&mut this.chunks).finish()?;
                    *this.trailers.lock().unwrap_or_else(PoisonError::into_inner) = Some(trailers);
                    return Poll::Ready(None);
                }
            }
        }
    }
}

/// The decoder's state.
#[derive(Debug)]
enum Chunks {
    /// In a size line.
    Size(Vec<u8>),
    /// In a chunk with this many bytes left.
    Bytes(u64),
    /// In the CRLF after a chunk.
    Break(&'static [u8]),
    /// After the last chunk.
    Trailers(Vec<u8>),
}

impl Default for Chunks {
    fn default() -> Self {
        Self::Size(Vec::new())
    }
}

impl Chunks {
    /// Returns the next payload bytes; `None` once the input is consumed.
    fn next(&mut self, input: &mut Bytes) -> S3Result<Option<Bytes>> {
        while let Some(&byte) = input.first() {
            match self {
                Self::Size(line) => {
                    let _ = input.split_to(1);
                    match byte {
                        b'\n' => {
                            *self = match size(line)? {
                                0 => Self::Trailers(Vec::new()),
                                size => Self::Bytes(size),
                            }
                        }
                        byte => add(line, &[byte])?,
                    }
                }
                Self::Bytes(left) => {
                    let bytes = input.split_to((*left).min(input.len() as u64) as usize);
                    *left -= bytes.len() as u64;
                    if *left == 0 {
                        *self = Self::Break(b"\r\n");
                    }
                    return Ok(Some(bytes));
                }
                Self::Break(rest) => {
                    let _ = input.split_to(1);
                    *self = match *rest {
                        [wanted] if *wanted == byte => Self::default(),
                        [wanted, rest @ ..] if *wanted == byte => Self::Break(rest),
                        _ => return Err(s3_error!(IncompleteBody, "a chunk is longer than declared")),
                    };
                }
                Self::Trailers(text) => add(text, &std::mem::take(input))?,
            }
        }
        Ok(None)
    }

    /// Returns the trailers. Fails if the body ended before the last chunk.
    fn finish(self) -> S3Result<HeaderMap> {
        let Self::Trailers(text) = self else {
            return Err(s3_error!(IncompleteBody, "the final chunk is missing"));
        };
        let lines = text.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii).filter(|line| !line.is_empty());
        let header = |line: &[u8]| {
            let colon = line.iter().position(|byte| *byte == b':')?;
            let (name, value) = (line[..colon].trim_ascii(), line[colon + 1..].trim_ascii());
            Some((HeaderName::from_bytes(name).ok()?, HeaderValue::from_bytes(value).ok()?))
        };
        let headers: Option<HeaderMap> = lines.map(header).collect();
        headers.ok_or_else(|| s3_error!(InvalidRequest, "the trailer is malformed"))
    }
}

/// Framing and trailers are bounded by the header size limit.
fn add(text: &mut Vec<u8>, bytes: &[u8]) -> S3Result<()> {
    if text.len() + bytes.len() > GATEWAY_HEAD_SIZE_MAX {
        return Err(s3_error!(InvalidRequest, "a chunk header is not terminated"));
    }
    text.extend_from_slice(bytes);
    Ok(())
}

/// Parses a size line: `1f`, or `1f;name=value`.
fn size(line: &[u8]) -> S3Result<u64> {
    let digits = line.split(|byte| *byte == b';').next().unwrap_or_default().trim_ascii();
    let text =
        std::str::from_utf8(digits).ok().filter(|text| text.bytes().all(|byte| byte.is_ascii_hexdigit()));
    let size = text.and_then(|text| u64::from_str_radix(text, 16).ok());
    size.ok_or_else(|| s3_error!(InvalidRequest, "a chunk must begin with its size"))
}

#[cfg(test)]
mod tests {
    use http::Request;

    use super::*;

    /// Decodes a body split into pieces of this size. Returns its bytes and trailers, or the error code.
    fn read(text: &str, size: usize) -> Result<(String, HeaderMap), String> {
        let (mut chunks, mut found) = (Chunks::default(), Vec::new());
        let code = |error: s3s::S3Error| error.code().as_str().to_owned();
        for piece in text.as_bytes().chunks(size) {
            let mut input = Bytes::copy_from_slice(piece);
            while let Some(bytes) = chunks.next(&mut input).map_err(code)? {
                found.extend_from_slice(&bytes);
            }
        }
        Ok((String::from_utf8(found).unwrap(), chunks.finish().map_err(code)?))
    }

    #[test]
    fn chunks_are_decoded_however_the_input_is_split() {
        let text =
            "5\r\nhello\r\nA;x=y\r\n, world\r\n!\r\n0\r\nx-amz-checksum-crc32:AAAAAA==\r\nb: c\r\n\r\n";
        for size in 1..=text.len() {
            let (found, trailers) = read(text, size).unwrap();
            assert_eq!(found, "hello, world\r\n!", "in pieces of {size}");
            assert_eq!(trailers["x-amz-checksum-crc32"], "AAAAAA==");
            assert_eq!(trailers["b"], "c");
        }
        assert_eq!(read("0\r\n\r\n", 5).unwrap().0, "");
    }

    #[test]
    fn a_truncated_body_is_rejected() {
        for (text, want) in [
            ("", "IncompleteBody"),
            ("5\r\nhel", "IncompleteBody"),
            ("5\r\nhello\r\n", "IncompleteBody"),
            ("5\r\nhello\r\n0", "IncompleteBody"),
            ("5\r\nhello!\r\n0\r\n\r\n", "IncompleteBody"),
            ("hello", "IncompleteBody"),
            ("hello\r\n", "InvalidRequest"),
            ("\r\n", "InvalidRequest"),
            ("+5\r\nhello\r\n0\r\n\r\n", "InvalidRequest"),
            ("11111111111111111\r\n", "InvalidRequest"),
            ("0\r\nno header\r\n\r\n", "InvalidRequest"),
        ] {
            assert_eq!(read(text, 3).unwrap_err(), want, "{text:?}");
        }
        assert_eq!(read(&"1".repeat(GATEWAY_HEAD_SIZE_MAX + 1), 1000).unwrap_err(), "InvalidRequest");
    }

    #[test]
    fn chunked_bodies_are_declared_in_headers() {
        let is_in_chunks = |headers: &[(&str, &str)]| {
            let request = headers
                .iter()
                .fold(Request::put("/b/k"), |request, (name, value)| request.header(*name, value.as_bytes()));
            is_unsigned(&request.body(()).unwrap().into_parts().0)
        };
        let (size, chunked) =
            (("x-amz-decoded-content-length", "5"), ("content-encoding", "gzip, aws-chunked"));
        assert!(is_in_chunks(&[("x-amz-content-sha256", UNSIGNED)]));
        assert!(is_in_chunks(&[size, chunked]));
        for others in [&[chunked][..], &[size], &[size, chunked, ("authorization", "AWS4-…")]] {
            assert!(!is_in_chunks(others), "{others:?}");
        }
    }
}
