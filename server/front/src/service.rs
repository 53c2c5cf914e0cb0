//! The steps around every request, whatever its protocol.

use std::sync::Arc;

use async_trait::async_trait;
use http::{HeaderValue, Request, Response, StatusCode, Version, header};
use http_body::Body;
use hyper::body::Incoming;
use net::{HttpBody, HttpCounters, HttpPeer, HttpService};
use tracing::debug;
use types::limits::GATEWAY_HEAD_SIZE_MAX;

use crate::body::{Remainder, RequestBody};
use crate::limits::REFUSAL_TIME_MIN;
use crate::readers::HttpReader;

/// A protocol on top of HTTP.
#[async_trait]
pub trait Protocol: Send + Sync + 'static {
    /// Its name in the log.
    const NAME: &str;
    /// The response header that identifies a request, if there is one.
    const REQUEST_ID: Option<&str> = None;
    /// Whether its clients are browsers, which ignore a refusal that arrives while they are sending.
    const SERVES_BROWSERS: bool = false;

    /// Handles a request from a client, which may be behind a proxy. `None` closes the connection without a response.
    async fn respond(&self, from: HttpPeer, request: Request<RequestBody>) -> Option<Response<HttpBody>>;
}

/// Serves a protocol.
#[derive(Debug)]
pub struct Front<P> {
    /// Answers the requests.
    pub protocol: P,
    /// Trusted reverse proxies.
    pub proxies: Vec<net::Subnet>,
    /// Counts the responses.
    pub counters: Arc<HttpCounters>,
}

#[async_trait]
impl<P: Protocol> HttpService for Front<P> {
    async fn answer(&self, from: HttpPeer, request: Request<Incoming>) -> Option<Response<HttpBody>> {
        let (started, from) = (env::time::now(), from.behind(&self.proxies, request.headers()));
        let (mut head, body) = request.into_parts();
        let reader = HttpReader::new(from, &head.extensions, self.counters.clone());
        head.extensions.insert(reader.clone());
        // Omit the query string, which holds a presigned URL's signature.
        let (method, path) = (head.method.clone(), head.uri.path().to_owned());
        let (version, is_waiting) = (head.version, head.headers.contains_key(header::EXPECT));
        let (body, mut unread) = RequestBody::new(body);
        let mut response = self.protocol.respond(from, Request::from_parts(head, body)).await?;
        response = reader.attach(response);

        let (status, time) = (response.status(), started.elapsed());
        self.counters.count(status, time);
        let id = P::REQUEST_ID.and_then(|name| response.headers().get(name)?.to_str().ok());
        let micros = time.as_micros() as u64;
        debug!(id, %method, path, status = status.as_u16(), from = %from.address, micros, "{} request", P::NAME);
        response = paced(response, started).await;
        let is_reusable = match unread.try_recv() {
            Err(_) => true,
            // A client waiting for 100 Continue gets the final response instead and sends no body.
            Ok(rest) if is_waiting && !rest.is_started => false,
            Ok(rest) if P::SERVES_BROWSERS && status.as_u16() >= 400 => rest.drain().await,
            Ok(rest) => skip(rest, version).await,
        };
        if !is_reusable && version <= Version::HTTP_11 {
            response.headers_mut().insert(header::CONNECTION, HeaderValue::from_static("close"));
        }
        Some(response)
    }

    fn proxies(&self) -> &[net::Subnet] {
        &self.proxies
    }
}

/// Holds a 503 back, and says when to return.
async fn paced<B>(mut response: Response<B>, started: env::time::Instant) -> Response<B> {
    if response.status() == StatusCode::SERVICE_UNAVAILABLE {
        response.headers_mut().entry(header::RETRY_AFTER).or_insert(HeaderValue::from_static("1"));
        env::time::sleep_until(started + REFUSAL_TIME_MIN).await;
    }
    response
}

/// Drains a small remainder and returns true. A large one is drained while the response is sent, since many clients
/// read only after sending everything.
async fn skip(rest: Remainder, version: Version) -> bool {
    if rest.body.size_hint().upper().is_some_and(|size| size <= GATEWAY_HEAD_SIZE_MAX as u64) {
        return rest.drain().await;
    }
    // HTTP/2 can reset a single stream.
    if version <= Version::HTTP_11 {
        env::task::spawn(rest.drain());
    }
    false
}

#[cfg(test)]
mod tests {
    use http_body_util::{BodyExt, Full};
    use net::HttpServer;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpStream;

    use super::*;

    /// Refuses every request. It reads the body only for the path `/read`, and then says how that went.
    struct Refusal<const BROWSERS: bool>;

    #[async_trait]
    impl<const BROWSERS: bool> Protocol for Refusal<BROWSERS> {
        const NAME: &str = "test";
        const SERVES_BROWSERS: bool = BROWSERS;

        async fn respond(&self, _: HttpPeer, request: Request<RequestBody>) -> Option<Response<HttpBody>> {
            let text = match request.uri().path() {
                "/read" => {
                    request.into_body().collect().await.map_or_else(|e| e.to_string(), |_| "whole".into())
                }
                _ => "refused".to_owned(),
            };
            let body = Full::from(text).map_err(Into::into).boxed_unsync();
            Response::builder().status(StatusCode::FORBIDDEN).body(body).ok()
        }
    }

    /// Sends everything before it reads, and reads until the server closes the connection.
    async fn exchange(protocol: impl Protocol, parts: &[&[u8]]) -> String {
        let front = Arc::new(Front { protocol, proxies: Vec::new(), counters: Arc::default() });
        let server = HttpServer::start("127.0.0.1:0".parse().unwrap(), None, front).await.unwrap();
        let mut socket = TcpStream::connect(server.address()).await.unwrap();
        for part in parts {
            socket.write_all(part).await.unwrap();
        }
        socket.shutdown().await.unwrap();
        let mut answer = String::new();
        socket.read_to_string(&mut answer).await.unwrap();
        answer
    }

    fn head(path: &str, size: usize, more: &str) -> Vec<u8> {
        format!("PUT {path} HTTP/1.1\r\nhost: x\r\ncontent-length: {size}\r\n{more}\r\n").into()
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_503_is_held_back() {
        for (status, is_held) in [(200, false), (403, false), (503, true)] {
            let started = env::time::now();
            let response = paced(Response::builder().status(status).body(()).unwrap(), started).await;
            assert_eq!(started.elapsed() >= REFUSAL_TIME_MIN, is_held, "{status}");
            assert_eq!(response.headers().contains_key(header::RETRY_AFTER), is_held, "{status}");
        }
    }

    /// s3cmd #778: the client saw a broken pipe instead of the error.
    #[tokio::test]
    async fn a_client_that_sends_its_whole_body_first_learns_why_it_was_refused() {
        let body = vec![b'x'; 20 << 20];
        let answer = exchange(Refusal::<false>, &[&head("/", body.len(), ""), &body]).await;
        assert!(answer.starts_with("HTTP/1.1 403") && answer.ends_with("refused"), "{answer}");
        assert!(answer.contains("connection: close"), "{answer}");
    }

    #[tokio::test]
    async fn a_browser_is_refused_after_its_whole_body_and_keeps_its_connection() {
        let body = vec![b'x'; 20 << 20];
        let answer = exchange(Refusal::<true>, &[&head("/", body.len(), ""), &body, &head("/", 0, "")]).await;
        assert_eq!(answer.matches("HTTP/1.1 403").count(), 2, "{answer}");
    }

    #[tokio::test]
    async fn a_client_that_asks_first_is_not_told_to_send() {
        let answer = exchange(Refusal::<true>, &[&head("/", 1 << 20, "expect: 100-continue\r\n")]).await;
        assert!(answer.starts_with("HTTP/1.1 403") && answer.contains("connection: close"), "{answer}");
    }

    #[tokio::test]
    async fn an_interrupted_body_is_an_error() {
        assert!(exchange(Refusal::<true>, &[&head("/read", 2, ""), b"ab"]).await.ends_with("whole"));
        let answer = exchange(Refusal::<true>, &[&head("/read", 3, ""), b"ab"]).await;
        assert!(answer.ends_with("error reading a body from connection"), "{answer}");
    }
}
