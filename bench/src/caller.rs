//! An S3 client with one persistent connection and sequential requests.

use bytes::Bytes;
use env::Env;
use http::{Request, Response, StatusCode};
use net::HttpConnection;
use types::{Error, Result};

use crate::sign::{Signed, Signer, date, sha256};

/// A server and its credentials.
#[derive(Clone)]
pub struct Target {
    pub env: Env,
    pub server: String,
    pub bucket: String,
    pub region: String,
    pub key: String,
    pub secret: String,
}

pub struct Caller {
    target: Target,
    connection: HttpConnection,
}

impl Caller {
    pub async fn connect(target: &Target) -> Result<Self> {
        Ok(Self { target: target.clone(), connection: HttpConnection::open(&target.server).await? })
    }

    /// Sends a request and reads the full response, failing on an error status. `query` must be sorted and
    /// encoded.
    pub async fn send(
        &mut self,
        method: &str,
        (key, query): (&str, &str),
        body: Bytes,
    ) -> Result<Response<Bytes>> {
        let Target { env, server, bucket, region, key: id, secret } = &self.target;
        // Hash only request documents, which are small. Object data is sent unsigned.
        let hash = if method == "POST" { sha256(&body) } else { "UNSIGNED-PAYLOAD".to_owned() };
        let (date, path) = (date(env.clock.wall()), format!("/{bucket}/{key}"));
        let path = if key.is_empty() { format!("/{bucket}") } else { path };
        // Batch deletes require a checksum.
        let checksum = (query == "delete=").then(|| {
            use base64::Engine;
            let sum = ring::digest::digest(&ring::digest::SHA256, &body);
            base64::engine::general_purpose::STANDARD.encode(sum)
        });
        let checksum = checksum.as_deref();
        let signed = Signed { method, path: &path, query, host: server, hash: &hash, checksum };
        let authorization = Signer { key: id, secret, region }.authorization(&date, &signed);
        let separator = if query.is_empty() { "" } else { "?" };
        let mut request = Request::builder()
            .method(method)
            .uri(format!("{path}{separator}{query}"))
            .header("host", server)
            .header("x-amz-date", &date)
            .header("x-amz-content-sha256", &hash)
            .header("authorization", authorization);
        if let Some(checksum) = checksum {
            request = request.header("x-amz-checksum-sha256", checksum);
        }
        let request = request.body(body).map_err(|e| Error::invalid(e.to_string()))?;
        let response = self.connection.ask(request).await?;
        match response.status() {
            StatusCode::OK | StatusCode::NO_CONTENT => Ok(response),
            status => {
                let excerpt = &response.body()[..response.body().len().min(300)];
                let text = String::from_utf8_lossy(excerpt);
                Err(Error::unavailable(format!("{method} {path}?{query}: {status}: {text}")))
            }
        }
    }
}
