//! Carries the ACME library's requests over the node's own HTTPS client.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use bytes::Bytes;
use futures::future::BoxFuture;
use http::header::RETRY_AFTER;
use http::{Request, Response};
use http_body_util::BodyExt;
use instant_acme::{BodyWrapper, BytesResponse, Error, HttpClient};
use net::Web;

#[derive(Clone, Debug)]
pub struct Transport {
    web: Arc<dyn Web>,
    /// The seconds that the last refusal asked to wait, which the library does not pass on.
    retry_after: Arc<AtomicU64>,
}

impl Transport {
    pub fn new(web: Arc<dyn Web>) -> Self {
        Self { web, retry_after: Arc::default() }
    }

    pub fn retry_after_ms(&self) -> u64 {
        self.retry_after.load(Relaxed).saturating_mul(1000)
    }

    fn note(&self, response: &Response<Vec<u8>>) {
        let seconds =
            response.headers().get(RETRY_AFTER).and_then(|it| it.to_str().ok()?.trim().parse().ok());
        self.retry_after.store(seconds.filter(|_| !response.status().is_success()).unwrap_or(0), Relaxed);
    }
}

impl HttpClient for Transport {
    fn request(
        &self,
        request: Request<BodyWrapper<Bytes>>,
    ) -> BoxFuture<'static, Result<BytesResponse, Error>> {
        let transport = self.clone();
        Box::pin(async move {
            let (head, body) = request.into_parts();
            let Ok(body) = body.collect().await;
            let request = Request::from_parts(head, body.to_bytes().into());
            let response =
                transport.web.fetch(request).await.map_err(|e| Error::Other(e.message().into()))?;
            transport.note(&response);
            let (parts, body) = response.into_parts();
            Ok(BytesResponse { parts, body: Box::new(Bytes::from(body)) })
        })
    }
}
