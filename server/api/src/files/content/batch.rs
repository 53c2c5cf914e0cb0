//! Uploads many small files in one request, since per-request overhead dominates their cost.

use axum::Json;
use axum::body::Body;
use bytes::{Buf, Bytes, BytesMut};
use client::has_bytes;
use front::Unmet;
use futures::stream::{self, BoxStream, StreamExt, TryStreamExt};
use http::HeaderMap;
use serde::{Deserialize, Serialize};
use types::{Error, Path};
use utoipa::ToSchema;

use super::{UploadMetadata, put_bytes, refusal, upload_bytes};
use crate::files::entries::etag;
use crate::limits::{
    WEB_BATCH_FILE_COUNT_MAX, WEB_BATCH_FILE_SIZE_MAX, WEB_BATCH_IN_FLIGHT_MAX, WEB_JSON_SIZE_MAX,
};
use crate::problem::{Problem, Reason, Result};
use crate::request::checksums::StatedChecksums;
use crate::request::person::Space;
use crate::request::visitor::Visitor;

/// The header line of a batch upload.
#[derive(Clone, Debug, Deserialize, ToSchema)]
pub struct FileBatch {
    /// Namespace id. Defaults to `home`, the caller's own files.
    ns: Option<String>,
    /// At most 500, in the order of their content in the body.
    files: Vec<BatchFile>,
}

/// One file of a batch.
#[derive(Clone, Debug, Deserialize, ToSchema)]
pub struct BatchFile {
    /// Namespace id or anchor, in place of the batch's.
    ns: Option<String>,
    /// Absolute path; the folder must exist.
    path: String,
    /// Bytes, at most 262,144.
    size: usize,
    /// Modification time, in milliseconds since 1970. Defaults to now.
    modified: Option<i64>,
    /// The media type. Inferred from the name if omitted.
    #[serde(default, rename = "type")]
    media_type: String,
    /// Whether an existing file gets a new version. If `false`, it is kept and this file fails.
    #[serde(default = "default_true")]
    replace: bool,
    /// Replaces only the content with this ETag, like `If-Match`.
    etag: Option<String>,
}

fn default_true() -> bool {
    true
}

/// The result for one file.
#[derive(Clone, Debug, Default, Serialize, ToSchema)]
pub struct StoredFile {
    ok: bool,
    /// The version that has its content.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    version: Option<u64>,
    /// The error, if it failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    problem: Option<Problem>,
}

/// The results of a batch.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct StoredFiles {
    /// In request order.
    results: Vec<StoredFile>,
}

/// Uploads many small files. The body is one line of JSON (`FileBatch`) followed by the files' concatenated
/// content. An existing file with the same content counts as stored, so retries are safe.
#[utoipa::path(
    post, path = "/content/batch", tag = "files",
    request_body(content = Vec<u8>, content_type = "application/octet-stream"),
    responses((status = 200, body = StoredFiles), Problem)
)]
pub async fn write(visitor: Visitor, headers: HeaderMap, body: Body) -> Result<Json<StoredFiles>> {
    StatedChecksums::refuse(&headers)?;
    Ok(Json(StoredFiles { results: store_all(&visitor, upload_bytes(body)).await? }))
}

async fn store_all(
    visitor: &Visitor,
    source: BoxStream<'static, Result<Bytes, Error>>,
) -> Result<Vec<StoredFile>> {
    let mut reader = BatchReader { source, rest: Bytes::new() };
    let line = reader.line().await?;
    let FileBatch { ns, files } = serde_json::from_slice(&line)
        .map_err(|e| Problem::invalid(format!("the first line of the request: {e}")))?;
    check(&files)?;
    let files = stream::try_unfold((reader, files.into_iter()), async |(mut reader, mut files)| {
        let Some(file) = files.next() else { return Ok(None) };
        let bytes = reader.take(file.size).await?;
        Ok::<_, Problem>(Some(((file, bytes), (reader, files))))
    });
    let store = |(file, bytes)| {
        let ns = ns.as_deref();
        async move {
            let stored = store(visitor, ns, file, bytes).await;
            Ok(stored
                .unwrap_or_else(|problem| StoredFile { problem: Some(problem), ..StoredFile::default() }))
        }
    };
    files.map_ok(store).try_buffered(WEB_BATCH_IN_FLIGHT_MAX).try_collect().await
}

fn check(files: &[BatchFile]) -> Result<()> {
    if files.len() > WEB_BATCH_FILE_COUNT_MAX {
        return Err(Problem::invalid(format!("at most {WEB_BATCH_FILE_COUNT_MAX} files in one request")));
    }
    match files.iter().find(|file| file.size > WEB_BATCH_FILE_SIZE_MAX) {
        Some(BatchFile { path, .. }) => {
            let text = format!("{path} is larger than {WEB_BATCH_FILE_SIZE_MAX} bytes: upload it separately");
            Err(Problem::new(Reason::TooLarge, text))
        }
        None => Ok(()),
    }
}

async fn store(visitor: &Visitor, ns: Option<&str>, file: BatchFile, bytes: Bytes) -> Result<StoredFile> {
    let (space, path) = visitor.resolve(file.ns.as_deref().or(ns), Some(&file.path)).await?;
    let sent = Path::parse(&file.path)?;
    store_at(visitor, (&space, &path), file, bytes).await.map_err(|problem| problem.naming(&path, &sent))
}

async fn store_at(
    visitor: &Visitor,
    (space, path): (&Space, &Path),
    file: BatchFile,
    bytes: Bytes,
) -> Result<StoredFile> {
    let existing = space.namespace.look_for(path).await?;
    let size = bytes.len() as u64;
    let unmet = if existing.is_some() && !file.replace {
        Some(Unmet::Unchanged)
    } else {
        let found = existing.as_ref().map(|entry| etag(&entry.content_root));
        (file.etag.is_some() && file.etag != found).then_some(Unmet::Changed)
    };
    let version = match (unmet, existing) {
        // A retry finds the content that it already stored.
        (Some(_), Some(existing)) if has_bytes(&existing, bytes.clone()) => existing.version,
        (Some(unmet), existing) => return Err(refusal(unmet, path, existing.as_ref())),
        (None, existing) => {
            let declared =
                UploadMetadata { modified: file.modified, media_type: &file.media_type, size: Some(size) };
            put_bytes(visitor, (space, path), existing, declared, stream::iter([Ok(bytes)])).await?.version
        }
    };
    Ok(StoredFile { ok: true, version: Some(version.0), problem: None })
}

/// Reads the header line and then the files from a body.
struct BatchReader {
    source: BoxStream<'static, Result<Bytes, Error>>,
    /// Bytes received but not yet consumed.
    rest: Bytes,
}

impl BatchReader {
    /// Reads a line, without its terminator.
    async fn line(&mut self) -> Result<Bytes> {
        let mut line = BytesMut::new();
        loop {
            if let Some(end) = self.rest.iter().position(|byte| *byte == b'\n') {
                line.extend_from_slice(&self.rest.split_to(end));
                self.rest.advance(1);
                return Ok(line.freeze());
            }
            line.extend_from_slice(&self.rest);
            if line.len() > WEB_JSON_SIZE_MAX {
                let text = format!("the first line of the request must be at most {WEB_JSON_SIZE_MAX} bytes");
                return Err(Problem::new(Reason::TooLarge, text));
            }
            self.rest =
                self.next("the request must be one line of JSON followed by the file contents").await?;
        }
    }

    async fn take(&mut self, size: usize) -> Result<Bytes> {
        if self.rest.len() >= size {
            return Ok(self.rest.split_to(size));
        }
        let mut bytes = BytesMut::with_capacity(size);
        loop {
            let missing = size - bytes.len();
            bytes.extend_from_slice(&self.rest.split_to(missing.min(self.rest.len())));
            if bytes.len() == size {
                return Ok(bytes.freeze());
            }
            self.rest = self.next("the request body is shorter than the declared file sizes").await?;
        }
    }

    async fn next(&mut self, missing: &str) -> Result<Bytes> {
        let next = self.source.next().await.transpose()?;
        next.ok_or_else(|| Problem::invalid(missing))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reader(pieces: &[&'static str]) -> BatchReader {
        let pieces: Vec<_> = pieces.iter().map(|piece| Ok(Bytes::from(*piece))).collect();
        BatchReader { source: stream::iter(pieces).boxed(), rest: Bytes::new() }
    }

    #[tokio::test]
    async fn files_are_read_however_the_body_is_split() {
        for pieces in [&["{}\nabcde"][..], &["{", "}", "\n", "a", "", "bcd", "e"], &["{}\na", "bcde"]] {
            let mut reader = reader(pieces);
            assert_eq!(reader.line().await.unwrap(), "{}");
            for (size, want) in [(2, "ab"), (0, ""), (3, "cde"), (0, "")] {
                assert_eq!(reader.take(size).await.unwrap(), want, "{pieces:?}");
            }
            assert_eq!(reader.take(1).await.unwrap_err().code(), Reason::Invalid);
        }
        assert_eq!(reader(&["{}"]).line().await.unwrap_err().code(), Reason::Invalid);
    }

    #[test]
    fn oversized_files_and_batches_are_refused() {
        let file = |size| BatchFile {
            ns: None,
            etag: None,
            path: "/a".into(),
            size,
            modified: None,
            media_type: String::new(),
            replace: true,
        };
        assert_eq!(check(&vec![file(WEB_BATCH_FILE_SIZE_MAX); WEB_BATCH_FILE_COUNT_MAX]), Ok(()));
        assert_eq!(check(&[file(WEB_BATCH_FILE_SIZE_MAX + 1)]).unwrap_err().code(), Reason::TooLarge);
        assert_eq!(check(&vec![file(1); WEB_BATCH_FILE_COUNT_MAX + 1]).unwrap_err().code(), Reason::Invalid);
    }
}
