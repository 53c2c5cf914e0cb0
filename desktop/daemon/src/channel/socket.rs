//! A socket in the profile's private directory.

use std::io;
use std::os::fd::AsRawFd;
use std::path::PathBuf;
use std::sync::Arc;

use env::{File, OpenMode};
use tokio::net::{UnixListener, UnixStream};
use types::{Error, Result, printable};

use crate::profile::SyncProfile;

/// The longest path that fits in a socket address on every Unix.
const SOCKET_PATH_SIZE_MAX: usize = 103;

/// The daemon's end of a connection.
pub type ServerStream = UnixStream;

/// The daemon's end of the socket.
pub struct ControlListener(UnixListener);

impl ControlListener {
    /// Waits for a connection. Cancel safe.
    pub async fn accept(&mut self) -> io::Result<ServerStream> {
        Ok(self.0.accept().await?.0)
    }
}

/// Listens on the socket, replacing one left by a crash. The caller must hold the daemon's lock.
pub fn listen(profile: &SyncProfile) -> Result<ControlListener> {
    let (path, _handle) = address(profile)?;
    let _ = profile.env.disk.remove_file(&path); // Binding reports a real failure.
    UnixListener::bind(&path).map(ControlListener).map_err(|e| Error::from(e).context(printable(&path)))
}

/// `None` if no daemon is running.
pub async fn connect(profile: &SyncProfile) -> Result<Option<UnixStream>> {
    let (path, _handle) = address(profile)?;
    match UnixStream::connect(&path).await {
        Err(e) if matches!(e.kind(), io::ErrorKind::NotFound | io::ErrorKind::ConnectionRefused) => Ok(None),
        connected => connected.map(Some).map_err(|e| Error::from(e).context(printable(&path))),
    }
}

/// On Linux, a path that is too long is shortened through the returned handle, which must stay open while it is used.
fn address(profile: &SyncProfile) -> Result<(PathBuf, Option<Arc<dyn File>>)> {
    let dir = profile.private_dir()?;
    let path = dir.join("socket");
    if path.as_os_str().len() <= SOCKET_PATH_SIZE_MAX || !cfg!(target_os = "linux") {
        return Ok((path, None));
    }
    let handle = profile.env.disk.open(&dir, OpenMode::Read)?;
    let short =
        handle.descriptor().map(|fd| PathBuf::from(format!("/proc/self/fd/{}/socket", fd.as_raw_fd())));
    Ok((short.unwrap_or(path), Some(handle)))
}
