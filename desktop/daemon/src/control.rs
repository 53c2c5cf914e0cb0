//! The daemon's control socket: one line of JSON in each direction per connection.
//!
//! Owns: the messages and their size limit.
//! Knows nothing of: how requests are handled.

use std::path::PathBuf;

use env::time;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use sync::GuardAnswer;
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader};
use types::{Error, Result};

pub(crate) use crate::channel::{ControlListener, listen};
use crate::channel::{ServerStream, connect};
use crate::limits::{SYNC_CONTROL_SIZE_MAX, SYNC_CONTROL_TIMEOUT};
use crate::profile::SyncProfile;

/// The lock that a profile's daemon holds for as long as it runs.
pub const DAEMON_LOCK: &str = "daemon.lock";

/// A request to the daemon.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[allow(missing_docs, reason = "each request describes its fields")]
pub enum ControlRequest {
    /// Applies the settings file. `start` names a folder to run even if the daemon was started for another.
    Reload { start: Option<PathBuf> },
    /// Reports on one folder or all. With `wait`, first syncs what has changed so far.
    Status { dir: Option<PathBuf>, wait: bool },
    /// Restarts stopped folders, answering the guard that stopped them.
    Resume { dir: Option<PathBuf>, answer: Option<GuardAnswer> },
    /// Explains the state of a path, given from the folder's root.
    Why { dir: PathBuf, path: String },
    /// Excludes a directory on this device, or includes it again.
    Exclude { dir: PathBuf, path: String, is_excluded: bool },
    /// A one-time address of the app's page.
    Ticket,
    /// Stops the daemon, which may exit before it answers.
    Quit,
}

/// Sends a request; `None` if no daemon is running.
pub async fn ask_if_running<T: DeserializeOwned>(
    profile: &SyncProfile,
    request: &ControlRequest,
) -> Result<Option<T>> {
    let Some(mut stream) = connect(profile).await? else { return Ok(None) };
    let exchange = async {
        send(&mut stream, request).await?;
        receive::<Result<T>>(&mut stream).await
    };
    let answer = match request {
        ControlRequest::Status { wait: true, .. } => exchange.await,
        _ => time::timeout(SYNC_CONTROL_TIMEOUT, exchange).await.unwrap_or_else(timed_out),
    };
    answer.map_err(|e| e.context("the sync daemon"))?.map(Some)
}

/// Sends a request. If no daemon is running, the error says how to start one.
pub async fn ask<T: DeserializeOwned>(profile: &SyncProfile, request: &ControlRequest) -> Result<T> {
    ask_if_running(profile, request)
        .await?
        .ok_or_else(|| Error::unavailable(format!("sync is not running: {START_HINT}")))
}

/// How to start the daemon.
pub const START_HINT: &str = match cfg!(target_os = "linux") {
    true => "run `cloudsync sync daemon` or `systemctl --user enable --now cloudsync-sync`",
    false => "run `cloudsync sync app` or `cloudsync sync daemon`",
};

/// Serves one connection. If the client goes away, a change still runs to completion, so that it is never
/// half applied.
pub(crate) async fn serve<F>(mut stream: ServerStream, handle: impl FnOnce(ControlRequest) -> F)
where
    F: Future<Output = Result<serde_json::Value>> + Send + 'static,
{
    let answer =
        match time::timeout(SYNC_CONTROL_TIMEOUT, receive(&mut stream)).await.unwrap_or_else(timed_out) {
            Ok(request) => tokio::select! {
                answer = env::task::spawn(handle(request)) => {
                    answer.unwrap_or_else(|e| Err(Error::internal(e.to_string())))
                }
                _ = stream.read_u8() => return,
            },
            Err(e) => Err(e),
        };
    let _ = time::timeout(SYNC_CONTROL_TIMEOUT, send(&mut stream, &answer)).await; // The client may be gone.
}

/// Writes one line of JSON.
pub async fn send(stream: &mut (impl AsyncWrite + Unpin), message: &impl Serialize) -> Result<()> {
    let mut line = serde_json::to_vec(message).map_err(|e| Error::invalid(e.to_string()))?;
    line.push(b'\n');
    Ok(stream.write_all(&line).await?)
}

/// Reads one line of JSON.
pub async fn receive<T: DeserializeOwned>(stream: &mut (impl AsyncRead + Unpin)) -> Result<T> {
    let mut line = Vec::new();
    BufReader::new(stream.take(SYNC_CONTROL_SIZE_MAX)).read_until(b'\n', &mut line).await?;
    if line.is_empty() {
        return Err(Error::unavailable("it stopped before answering"));
    }
    serde_json::from_slice(&line)
        .map_err(|e| Error::invalid(format!("unreadable message ({e}): restart the daemon after an upgrade")))
}

fn timed_out<T>(_: time::Elapsed) -> Result<T> {
    Err(Error::unavailable(format!("no answer within {} seconds", SYNC_CONTROL_TIMEOUT.as_secs())))
}
