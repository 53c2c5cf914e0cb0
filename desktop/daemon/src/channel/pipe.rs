//! A named pipe. Its name is random, so that no other user can take it first, and is kept in the profile's directory.

use std::io;

use env::windows::pipe;
pub use env::windows::pipe::PipeListener as ControlListener;
use tokio::net::windows::named_pipe::NamedPipeClient;
pub use tokio::net::windows::named_pipe::NamedPipeServer as ServerStream;
use types::{Error, Result};

use crate::profile::SyncProfile;

const NAME_FILE: &str = "pipe";

/// Creates the pipe. The caller must hold the daemon's lock.
pub fn listen(profile: &SyncProfile) -> Result<ControlListener> {
    let name = format!("cloudsync-{:016x}", profile.env.random.u64());
    let listener = ControlListener::bind(&name).map_err(|e| Error::from(e).context("the daemon's pipe"))?;
    profile.env.disk.write_atomic(&profile.private_dir()?.join(NAME_FILE), name.as_bytes())?;
    Ok(listener)
}

/// `None` if no daemon is running.
pub async fn connect(profile: &SyncProfile) -> Result<Option<NamedPipeClient>> {
    let connected = match profile.env.disk.read(&profile.private_dir()?.join(NAME_FILE)) {
        Ok(name) => pipe::connect(&String::from_utf8_lossy(&name)).await,
        Err(e) => Err(e),
    };
    match connected {
        Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(None),
        connected => connected.map(Some).map_err(|e| Error::from(e).context("the daemon's pipe")),
    }
}
