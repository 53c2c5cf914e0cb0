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
pub struct Intake(Arc<Mutex<Option<BodyDataStream>>>);

impl Intake {
    pub fn new(body: Body) -> Self {
        Self(Arc::new(Mutex::new(Some(body.into_data_stream()))))
    }

    /// The body's bytes. `Unavailable` if it is cut off or stalls.
    pub fn bytes(&self) -> impl Stream<Item = Result<Bytes>> + Send + 'static {
        stream::unfold(self.0.clone(), |source| async move {
            let next = {
                let mut held = source.lock().await;
                let next = timeout(GATEWAY_BODY_TIMEOUT, held.as_mut()?.next()).await;
                if !matches!(next, Ok(Some(Ok(_)))) {
                    *held = None;
                }
                next
            };
            let cut_off = |why: &str| Error::unavailable(format!("the upload was interrupted: {why}"));
            let next = match next {
                Err(_) => Err(cut_off("timed out waiting for data")),
                Ok(next) => next?.map_err(|e| cut_off(&e.to_string())),
            };
            Some((next, source))
        })
    }

    /// Drains a bounded amount after a rejection. A browser cut off while sending shows no error.
    pub async fn linger(&self) {
        let mut held = self.0.lock().await;
        let Some(source) = held.as_mut() else { return };
        let rest = async {
            let mut taken = 0;
            while let Some(Ok(bytes)) = source.next().await {
                taken += bytes.len();
                if taken > WEB_LINGER_SIZE_MAX {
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

    fn body(pieces: Vec<Result<&'static str>>) -> Intake {
        Intake::new(Body::from_stream(stream::iter(pieces)))
    }

    #[tokio::test]
    async fn an_interrupted_body_is_not_a_file() {
        let intake = body(vec![Ok("a"), Err(Error::internal("reset")), Ok("b")]);
        let found: Vec<_> = intake.bytes().collect().await;
        assert_eq!(found[0], Ok(Bytes::from("a")));
        assert!(found[1].is_err() && found.len() == 2);
        intake.linger().await;
    }

    #[tokio::test]
    async fn the_body_is_drained_after_a_rejection() {
        let intake = body(vec![Ok("a"), Ok("b"), Ok("c")]);
        assert_eq!(intake.bytes().boxed().next().await, Some(Ok(Bytes::from("a"))));
        intake.linger().await;
        assert!(intake.0.lock().await.as_mut().unwrap().next().await.is_none());
    }
}
