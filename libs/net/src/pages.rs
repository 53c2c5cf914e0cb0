//! Plain-text HTTP endpoints for monitoring.
//!
//! Owns: the port and its limits: few connections, small requests, one response each, and a deadline.
//! Knows nothing of: page contents. There is no authentication, so pages must be read-only and free of
//! secrets.

use std::collections::VecDeque;
use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::Arc;

use bytes::Bytes;
use env::task::JoinHandle;
use env::time;
use http::{Method, Response, StatusCode, header};
use http_body_util::Full;
use hyper::server::conn::http1;
use hyper_util::rt::TokioIo;
use tokio::net::{TcpListener, TcpStream};
use types::Result;

use crate::limits::{ACCEPT_PAUSE, PAGE_CONNECTION_COUNT_MAX, PAGE_REQUEST_SIZE_MAX, PAGE_TIMEOUT};
use crate::server::bind_error;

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
pub struct PageServer {
    address: SocketAddr,
    serving: JoinHandle<()>,
}

impl PageServer {
    /// Listens on `address`; port 0 picks a free port. `show` maps a path and query to a page, or `None` for
    /// 404, and must not block. `Unavailable` if the port is taken.
    pub async fn start(address: SocketAddr, show: Arc<Show>) -> Result<Self> {
        let listener = TcpListener::bind(address).await.map_err(|e| bind_error(address, &e))?;
        let address = listener.local_addr().map_err(|e| bind_error(address, &e))?;
        Ok(Self { address, serving: env::task::spawn(serve(listener, show)) })
    }

    /// The listen address.
    pub fn address(&self) -> SocketAddr {
        self.address
    }
}

impl Drop for PageServer {
    fn drop(&mut self) {
        self.serving.abort();
    }
}

async fn serve(listener: TcpListener, show: Arc<Show>) {
    let mut served: VecDeque<JoinHandle<()>> = VecDeque::new();
    loop {
        match listener.accept().await {
            Ok((socket, _)) => {
                served.retain(|connection| !connection.is_finished());
                // Pages are instant, so the oldest connection is idle. Evict it rather than delay a liveness
                // probe that would kill the node.
                if served.len() >= PAGE_CONNECTION_COUNT_MAX {
                    served.pop_front().into_iter().for_each(|oldest| oldest.abort());
                }
                let show = show.clone();
                served.push_back(env::task::spawn(async move {
                    let _ = time::timeout(PAGE_TIMEOUT, connection(socket, show)).await;
                }));
            }
            Err(_) => time::sleep(ACCEPT_PAUSE).await,
        }
    }
}

/// Serves one request. The HTTP library handles or drops malformed ones.
async fn connection(socket: TcpStream, show: Arc<Show>) {
    let answer = hyper::service::service_fn(|request: http::Request<hyper::body::Incoming>| {
        let page = match *request.method() {
            Method::GET | Method::HEAD => {
                show(request.uri().path(), request.uri().query().unwrap_or_default())
                    .ok_or(StatusCode::NOT_FOUND)
            }
            _ => Err(StatusCode::METHOD_NOT_ALLOWED),
        };
        std::future::ready(Ok::<_, Infallible>(respond(page)))
    });
    let mut http = http1::Builder::new();
    http.keep_alive(false).max_buf_size(PAGE_REQUEST_SIZE_MAX);
    let _ = http.serve_connection(TokioIo::new(socket), answer).await;
}

fn respond(page: std::result::Result<Page, StatusCode>) -> Response<Full<Bytes>> {
    let (status, text) = match page {
        Ok(Page { is_good: true, text }) => (StatusCode::OK, text),
        Ok(Page { is_good: false, text }) => (StatusCode::SERVICE_UNAVAILABLE, text),
        Err(status) => (status, format!("{status}\n")),
    };
    let response = Response::builder().status(status).header(header::CACHE_CONTROL, "no-store");
    let response = response.header(header::CONTENT_TYPE, "text/plain; version=0.0.4; charset=utf-8");
    response.body(Full::new(text.into())).expect("these headers are valid")
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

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

    /// Idle connections block no one: the oldest is evicted for a new one.
    #[tokio::test]
    async fn idle_connections_are_closed() {
        let server = server().await;
        let mut silent = Vec::new();
        for _ in 0..PAGE_CONNECTION_COUNT_MAX {
            silent.push(TcpStream::connect(server.address()).await.unwrap());
        }
        assert!(exchange(&server, b"GET /good HTTP/1.0\r\n\r\n").await.contains("200 OK"));
        let mut end = Vec::new();
        let _ = silent[0].read_to_end(&mut end).await;
        let _ = silent[PAGE_CONNECTION_COUNT_MAX - 1].write_all(b"GET /good HTTP/1.0\r\n\r\n").await;
        let mut answer = String::new();
        silent[PAGE_CONNECTION_COUNT_MAX - 1].read_to_string(&mut answer).await.unwrap();
        assert!(end.is_empty() && answer.contains("200 OK"), "{answer}");
    }

    #[tokio::test]
    async fn a_taken_port_is_named() {
        let server = server().await;
        let error = PageServer::start(server.address(), Arc::new(|_: &str, _: &str| None)).await.unwrap_err();
        assert!(error.message().contains(&server.address().to_string()), "{error}");
    }
}
