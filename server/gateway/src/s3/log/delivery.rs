//! Periodically writes access logs as objects. Buffered lines are lost if the gateway dies.

use std::time::Duration;

use bytes::Bytes;
use http::HeaderMap;
use proto::objects::{Condition, Details, ObjectOp};
use s3s::dto::StreamingBlob;
use s3s::{S3ErrorCode, S3Result};
use tracing::warn;

use super::buffer::BatchKey;
use super::target;
use crate::s3::app_state::{AppState, bucket_name};
use crate::s3::body::{self, Incoming};
use crate::s3::error::to_s3_error;
use crate::s3::{convert, encryption, retention};
use crate::session_cache::with_bucket;

/// Flushes the buffer periodically.
pub async fn run_delivery(app: AppState, period: Duration) {
    loop {
        // Whichever comes first.
        let _ = env::time::timeout(period, app.logs.until_full()).await;
        deliver(&app).await;
    }
}

/// Flushes the buffer. Lines that cannot be stored now are kept for the next flush.
pub async fn deliver(app: &AppState) {
    let all = app.logs.take();
    for (batch_key, lines) in all {
        let Err(e) = store(app, &batch_key, &lines).await else { continue };
        let is_transient = [S3ErrorCode::ServiceUnavailable, S3ErrorCode::SlowDown].contains(e.code());
        if is_transient {
            app.logs.put(batch_key, &lines);
        } else {
            let count = lines.lines().count();
            warn!("dropped {count} access log lines of bucket {}: {e}", batch_key.source);
        }
    }
}

async fn store(app: &AppState, batch_key: &BatchKey, lines: &str) -> S3Result<()> {
    let (source, target) = (app.rules_of(&batch_key.source).await?, app.rules_of(&batch_key.target).await?);
    target::check_allowed((&batch_key.source, &source), (&target, &batch_key.prefix))?;
    let (config, name) = (app.sessions.config(), bucket_name(&batch_key.target)?);
    let (now, account) = (config.env.clock.wall(), source.owner.as_ref().map_or("-", |owner| owner.as_str()));
    let key = convert::key(&batch_key.key(account, &config.region, now, config.env.random.u64()))?;
    let (mut fields, cipher) = encryption::for_new_object(app, &HeaderMap::new(), &target)?;
    let gateway = app.sessions.gateway();
    let bucket = with_bucket!(gateway, &name, bucket => bucket.ready()).map_err(to_s3_error)?;
    let bytes = Bytes::copy_from_slice(lines.as_bytes());
    let source = StreamingBlob::wrap(futures::stream::iter([Ok::<_, types::Error>(bytes)]));
    let incoming = Incoming::internal(lines.len() as u64, Some(source), None)?;
    let (content, received) = body::store(app, &bucket, incoming, cipher.as_ref()).await?;
    fields.insert("content-type".to_owned(), "text/plain".to_owned());
    fields.extend(received.fields());
    let about = Details { etag: received.etag, fields, lock: retention::bucket_default(&target, now)? };
    let op = ObjectOp::Put { key, condition: Condition::default(), content, about };
    gateway.apply(&name, &op).await.map_err(to_s3_error).map(drop)
}
