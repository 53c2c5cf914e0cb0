//! A single plain HTTP connection with sequential requests, for benchmarks.

use bytes::Bytes;
use http::{Request, Response};
use http_body_util::{BodyExt, Full};
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper_util::rt::TokioIo;
use tokio::net::TcpStream;
use types::{Error, Result};

/// An open connection.
#[derive(Debug)]
pub struct HttpConnection(SendRequest<Full<Bytes>>);

fn broken(error: impl std::fmt::Display) -> Error {
    Error::unavailable(format!("the connection broke: {error}"))
}

impl HttpConnection {
    /// Connects to a host and port.
    pub async fn open(address: &str) -> Result<Self> {
        let socket = TcpStream::connect(address).await?;
        socket.set_nodelay(true)?;
        let (sender, connection) = handshake(TokioIo::new(socket)).await.map_err(broken)?;
        // The task ends when the sender is dropped.
        env::task::spawn(async move {
            let _ = connection.await; // The next request reports any error.
        });
        Ok(Self(sender))
    }

    /// Sends a request and reads the full response.
    pub async fn ask(&mut self, request: Request<Bytes>) -> Result<Response<Bytes>> {
        self.0.ready().await.map_err(broken)?;
        let answer = self.0.send_request(request.map(Full::new)).await.map_err(broken)?;
        let (head, body) = answer.into_parts();
        Ok(Response::from_parts(head, body.collect().await.map_err(broken)?.to_bytes()))
    }
}
