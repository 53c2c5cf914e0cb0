//! A running mount's control socket, in its state directory, which only the user can enter.

use std::io;
use std::os::fd::AsRawFd;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use ::mount::{MountControl, MountRequest, MountStatus};
use env::time::{sleep, timeout};
use env::{Env, File, OpenMode};
use tokio::net::{UnixListener, UnixStream};
use types::{Error, Result};

use crate::control::{receive, send};
use crate::limits::{SYNC_CONTROL_TIMEOUT, SYNC_RETRY_PAUSE_MIN};

/// Listens, replacing the socket of an earlier run. The caller must hold the state directory's lock.
pub(super) fn listen(env: &Env, state_dir: &Path) -> Result<UnixListener> {
    let (path, _handle) = socket(env, state_dir)?;
    let _ = env.disk.remove_file(&path); // Binding reports a real failure.
    Ok(UnixListener::bind(&path)?)
}

/// Serves one request at a time. Never returns.
pub(super) async fn serve(listener: UnixListener, control: MountControl) {
    loop {
        let Ok((mut stream, _)) = listener.accept().await else {
            sleep(SYNC_RETRY_PAUSE_MIN).await;
            continue;
        };
        let answer = match timeout(SYNC_CONTROL_TIMEOUT, receive(&mut stream)).await {
            Ok(Ok(request)) => control.serve(request).await,
            Ok(Err(error)) => Err(error),
            Err(_) => continue,
        };
        let _ = timeout(SYNC_CONTROL_TIMEOUT, send(&mut stream, &answer)).await; // The client may be gone.
    }
}

/// Sends a request; `None` if the mount is not running. An export takes as long as its files need.
pub async fn ask(env: &Env, state_dir: &Path, request: &MountRequest) -> Result<Option<MountStatus>> {
    let (path, _handle) = socket(env, state_dir)?;
    let mut stream = match UnixStream::connect(&path).await {
        Ok(stream) => stream,
        Err(e) if matches!(e.kind(), io::ErrorKind::NotFound | io::ErrorKind::ConnectionRefused) => {
            return Ok(None);
        }
        Err(e) => return Err(e.into()),
    };
    send(&mut stream, request).await?;
    let answer = receive::<Result<MountStatus>>(&mut stream);
    let answer = match request.export {
        Some(_) => answer.await,
        None => timeout(SYNC_CONTROL_TIMEOUT, answer)
            .await
            .map_err(|_| Error::unavailable("the mount does not answer"))?,
    };
    answer?.map(Some)
}

/// A socket's path is limited to about 100 bytes, so this one goes through a handle, which must stay open.
fn socket(env: &Env, state_dir: &Path) -> io::Result<(PathBuf, Arc<dyn File>)> {
    let handle = env.disk.open(state_dir, OpenMode::Read)?;
    let short = handle.descriptor().map(|fd| PathBuf::from(format!("/proc/self/fd/{}", fd.as_raw_fd())));
    Ok((short.unwrap_or_else(|| state_dir.to_owned()).join("socket"), handle))
}
