//! Plain-text HTTP endpoints for monitoring.
//!
//! Owns: the limits of such a port: few connections, small requests, one response each.
//! Knows nothing of: page contents. There is no authentication, so pages must be read-only and free of
//! secrets.

use std::net::SocketAddr;
use std::sync::Arc;

use async_trait::async_trait;
use http::{Method, Request, Response, StatusCode, header};
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use types::Result;

use crate::http::{HttpBody, HttpLimits, HttpPeer, HttpServer, HttpService};
use crate::limits::{PAGE_CONNECTION_COUNT_MAX, PAGE_REQUEST_SIZE_MAX};

/// The response for a path.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Page {
    /// True for status 200, false for 503.
    pub is_good: bool,
    /// The human-readable body.
    pub text: String,
}

type Show = dyn Fn(&str, &str) -> Option<Page> + Send + Sync;

/// Serves pages until dropped.
#[derive(Debug)]
pub struct PageServer(HttpServer);

impl PageServer {
    /// Listens on `address`; port 0 picks a free port. `show` maps a path and query to a page, or `None` for
    /// 404, and must not block. `Unavailable` if the port is taken.
    pub async fn start(address: SocketAddr, show: Arc<Show>) -> Result<Self> {
        HttpServer::start(address, None, Arc::new(Pages(show))).await.map(Self)
    }

    /// The listen address.
    pub fn address(&self) -> SocketAddr {
        self.0.address()
    }
}

struct Pages(Arc<Show>);

#[async_trait]
impl HttpService for Pages {
    async fn answer(&self, _: HttpPeer, request: Request<Incoming>) -> Option<Response<HttpBody>> {
        let (uri, plain) = (request.uri(), |status| (status, format!("{status}\n")));
        let (status, text) = match *request.method() {
            Method::GET | Method::HEAD => match (self.0)(uri.path(), uri.query().unwrap_or_default()) {
                Some(Page { is_good: true, text }) => (StatusCode::OK, text),
                Some(Page { is_good: false, text }) => (StatusCode::SERVICE_UNAVAILABLE, text),
                None => plain(StatusCode::NOT_FOUND),
            },
            _ => plain(StatusCode::METHOD_NOT_ALLOWED),
        };
        let response = Response::builder().status(status).header(header::CACHE_CONTROL, "no-store");
        let response = response.header(header::CONTENT_TYPE, "text/plain; version=0.0.4; charset=utf-8");
        response.body(Full::from(text).map_err(Into::into).boxed_unsync()).ok()
    }

    fn has_secrets(&self) -> bool {
        false
    }

    fn limits(&self) -> HttpLimits {
        let (connection_count_max, head_size_max) = (PAGE_CONNECTION_COUNT_MAX, PAGE_REQUEST_SIZE_MAX);
        HttpLimits { connection_count_max, head_size_max, keeps_connections: false }
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpStream;

    use super::*;

    async fn server() -> PageServer {
        let show = |path: &str, _: &str| match path {
            "/good" => Some(Page { is_good: true, text: "all is well\n".into() }),
            "/bad" => Some(Page { is_good: false, text: "nothing is\n".into() }),
            _ => None,
        };
        PageServer::start("127.0.0.1:0".parse().unwrap(), Arc::new(show)).await.unwrap()
    }

    /// Sends bytes and reads until the server ends the connection.
    async fn exchange(server: &PageServer, request: &[u8]) -> String {
        let mut socket = TcpStream::connect(server.address()).await.unwrap();
        // The server may respond and close before it has read everything.
        let _ = socket.write_all(request).await;
        let mut answer = Vec::new();
        let _ = socket.read_to_end(&mut answer).await;
        String::from_utf8(answer).unwrap()
    }

    #[tokio::test]
    async fn a_path_has_its_page() {
        let server = server().await;
        for (request, status, end) in [
            ("GET /good HTTP/1.1\r\nhost: x\r\n\r\n", "200", "\r\n\r\nall is well\n"),
            ("GET /good?x=1 HTTP/1.0\r\n\r\n", "200", "\r\n\r\nall is well\n"),
            ("HEAD /good HTTP/1.1\r\nhost: x\r\n\r\n", "200", "\r\n\r\n"),
            ("GET /bad HTTP/1.1\r\nhost: x\r\n\r\n", "503", "\r\n\r\nnothing is\n"),
            ("GET /else HTTP/1.1\r\nhost: x\r\n\r\n", "404", "404 Not Found\n"),
            (
                "POST /good HTTP/1.1\r\nhost: x\r\ncontent-length: 0\r\n\r\n",
                "405",
                "405 Method Not Allowed\n",
            ),
            ("nonsense\r\n\r\n", "400", ""),
        ] {
            let answer = exchange(&server, request.as_bytes()).await;
            let is_status = answer.split(' ').nth(1) == Some(status);
            assert!(is_status && answer.ends_with(end), "{request:?} {answer:?}");
        }
    }

    #[tokio::test]
    async fn a_request_is_small() {
        let server = server().await;
        let long = format!("GET /good HTTP/1.1\r\nx: {}\r\n\r\n", "y".repeat(2 * PAGE_REQUEST_SIZE_MAX));
        assert!(!exchange(&server, long.as_bytes()).await.contains("200 OK"));
        assert!(exchange(&server, b"GET /good HTTP/1.0\r\n\r\n").await.contains("200 OK"));
    }

    /// Silent connections keep no one out: they are closed when the port is full.
    #[tokio::test]
    async fn idle_connections_are_closed() {
        let server = server().await;
        let mut silent = Vec::new();
        for _ in 0..PAGE_CONNECTION_COUNT_MAX {
            silent.push(TcpStream::connect(server.address()).await.unwrap());
        }
        assert!(exchange(&server, b"GET /good HTTP/1.0\r\n\r\n").await.contains("200 OK"));
        assert_eq!(silent[0].read_to_end(&mut Vec::new()).await.unwrap(), 0);
    }

    #[tokio::test]
    async fn a_taken_port_is_named() {
        let server = server().await;
        let error = PageServer::start(server.address(), Arc::new(|_: &str, _: &str| None)).await.unwrap_err();
        assert!(error.message().contains(&server.address().to_string()), "{error}");
    }
}
