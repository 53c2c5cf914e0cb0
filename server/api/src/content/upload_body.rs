//! Request body handling for uploads.

use std::sync::Arc;

use axum::body::{Body, BodyDataStream};
use bytes::Bytes;
use env::time::timeout;
use futures::stream::{self, Stream, StreamExt};
use tokio::sync::Mutex;
use types::limits::GATEWAY_BODY_TIMEOUT;
use types::{Error, Result};

use crate::limits::{WEB_LINGER_SIZE_MAX, WEB_LINGER_TIME_MAX};

/// A streamed request body.
pub struct UploadBody(Arc<Mutex<Option<BodyDataStream>>>);

impl UploadBody {
    pub fn new(body: Body) -> Self {
        Self(Arc::new(Mutex::new(Some(body.into_data_stream()))))
    }

    /// The body's bytes. `Unavailable` if it is cut off or stalls.
    pub fn bytes(&self) -> impl Stream<Item = Result<Bytes>> + Send + 'static {
        stream::unfold(self.0.clone(), |source| async move {
            let next = {
                let mut guard = source.lock().await;
                let next = timeout(GATEWAY_BODY_TIMEOUT, guard.as_mut()?.next()).await;
                if !matches!(next, Ok(Some(Ok(_)))) {
                    *guard = None;
                }
                next
            };
            let interrupted = |why: &str| Error::unavailable(format!("the upload was interrupted: {why}"));
            let next = match next {
                Err(_) => Err(interrupted("timed out waiting for data")),
                Ok(next) => next?.map_err(|e| interrupted(&e.to_string())),
            };
            Some((next, source))
        })
    }

    /// Drains a bounded amount after a rejection. A browser cut off while sending shows no error.
    pub async fn linger(&self) {
        let mut guard = self.0.lock().await;
        let Some(source) = guard.as_mut() else { return };
        let rest = async {
            let mut drained = 0;
            while let Some(Ok(bytes)) = source.next().await {
                drained += bytes.len();
                if drained > WEB_LINGER_SIZE_MAX {
                    break;
                }
            }
        };
        let _ = timeout(WEB_LINGER_TIME_MAX, rest).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn body(pieces: Vec<Result<&'static str>>) -> UploadBody {
        UploadBody::new(Body::from_stream(stream::iter(pieces)))
    }

    #[tokio::test]
    async fn an_interrupted_body_is_not_a_file() {
        let upload_body = body(vec![Ok("a"), Err(Error::internal("reset")), Ok("b")]);
        let found: Vec<_> = upload_body.bytes().collect().await;
        assert_eq!(found[0], Ok(Bytes::from("a")));
        assert!(found[1].is_err() && found.len() == 2);
        upload_body.linger().await;
    }

    #[tokio::test]
    async fn the_body_is_drained_after_a_rejection() {
        let upload_body = body(vec![Ok("a"), Ok("b"), Ok("c")]);
        assert_eq!(upload_body.bytes().boxed().next().await, Some(Ok(Bytes::from("a"))));
        upload_body.linger().await;
        assert!(upload_body.0.lock().await.as_mut().unwrap().next().await.is_none());
    }
}
