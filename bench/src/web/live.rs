//! Browsers with live connections.

use std::time::Duration;

use env::time::{Instant, timeout};
use futures::{SinkExt, StreamExt, TryStreamExt, stream};
use http::{HeaderValue, header};
use serde_json::Value;
use tokio::net::TcpStream;
use tokio::sync::Mutex;
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use types::limits::LIVE_REPEAT_PERIOD;
use types::{Error, NamespaceId, Result, Seq};

use super::browser::Browser;

/// Number of browsers that connect concurrently.
const CONNECT_CONCURRENCY: usize = 32;
/// Long enough for a message to arrive even after two are lost.
const MESSAGE_TIMEOUT: Duration = LIVE_REPEAT_PERIOD.saturating_mul(4);

type Socket = WebSocketStream<TcpStream>;

/// All live connections.
pub struct LiveClients(Vec<Mutex<Socket>>);

impl LiveClients {
    /// Connects the browsers and waits until each has its initial position.
    pub async fn connect(browsers: &[Browser], namespace: NamespaceId, count: usize) -> Result<Self> {
        let sockets =
            stream::iter((0..count).map(|number| open(&browsers[number % browsers.len()], namespace)));
        Ok(Self(sockets.buffer_unordered(CONNECT_CONCURRENCY).try_collect().await?))
    }

    /// Milliseconds from `started` until each browser sees a position.
    pub async fn wait_for_update(&self, seq: Seq, started: Instant) -> Result<Vec<f64>> {
        let latencies = self.wait(seq, started, 0).await;
        if latencies.len() < self.0.len() {
            return Err(Error::unavailable(format!("{} of {} were notified", latencies.len(), self.0.len())));
        }
        Ok(latencies)
    }

    /// Notification latency when one message in ten is lost.
    pub async fn wait_for_update_with_losses(&self, seq: Seq, started: Instant) -> Result<Vec<f64>> {
        Ok(self.wait(seq, started, 10).await)
    }

    async fn wait(&self, seq: Seq, started: Instant, one_in: usize) -> Vec<f64> {
        let waiting = self.0.iter().enumerate().map(|(number, socket)| async move {
            let mut socket = socket.lock().await;
            // A browser that loses the first message waits for the next.
            let mut is_lost = one_in > 0 && number % one_in == 0;
            loop {
                let update = timeout(MESSAGE_TIMEOUT, read(&mut socket)).await.ok()?.ok()?;
                if update >= seq && !std::mem::take(&mut is_lost) {
                    return Some(started.elapsed().as_secs_f64() * 1e3);
                }
            }
        });
        futures::future::join_all(waiting).await.into_iter().flatten().collect()
    }
}

async fn open(browser: &Browser, namespace: NamespaceId) -> Result<Mutex<Socket>> {
    let to_error = |e: tokio_tungstenite::tungstenite::Error| Error::unavailable(e.to_string());
    let mut request =
        format!("ws://{}/api/v1/live", browser.address).into_client_request().map_err(to_error)?;
    let cookie =
        HeaderValue::from_bytes(browser.cookie.as_bytes()).map_err(|e| Error::invalid(e.to_string()))?;
    request.headers_mut().insert(header::COOKIE, cookie);
    let stream = TcpStream::connect(&browser.address).await?;
    let (mut socket, _) = tokio_tungstenite::client_async(request, stream).await.map_err(to_error)?;
    let watch = serde_json::json!({ "watch": [{ "id": "1", "ns": namespace.to_string(), "path": "/" }] });
    socket.send(Message::text(watch.to_string())).await.map_err(to_error)?;
    timeout(MESSAGE_TIMEOUT, read(&mut socket))
        .await
        .map_err(|_| Error::unavailable("no browser was notified"))??;
    Ok(Mutex::new(socket))
}

/// The position in the next message.
async fn read(socket: &mut Socket) -> Result<Seq> {
    loop {
        let message = socket.next().await.ok_or_else(|| Error::unavailable("the connection was closed"))?;
        let message = message.map_err(|e| Error::unavailable(e.to_string()))?;
        let Message::Text(text) = message else { continue };
        let update: Value = serde_json::from_str(&text).map_err(|e| Error::internal(e.to_string()))?;
        if let Some(seq) = update["seq"].as_u64() {
            return Ok(Seq(seq));
        }
        return Err(Error::unavailable(format!("unexpected message: {text}")));
    }
}
