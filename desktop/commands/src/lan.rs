//! Joins the LAN peers for a command that runs until it is stopped.

use std::sync::Arc;

use client::{LanConfig, LanPeers, local_name};
use device::{SessionOptions, credentials, system};
use env::Env;
use types::{Error, Result};

use crate::args::LanArgs;

/// Returns the options for the command's sessions, which keep the peers running.
pub async fn join(env: &Env, options: &SessionOptions, args: &LanArgs) -> Result<SessionOptions> {
    let Some(listen) = args.lan else { return Ok(options.clone()) };
    if listen.port() == 0 {
        return Err(Error::invalid("--lan needs a fixed port, the same on all devices"));
    }
    let caches = system::data_dir("XDG_CACHE_HOME", ".cache");
    let caches =
        caches.ok_or_else(|| Error::invalid("--lan needs a cache directory: set HOME or XDG_CACHE_HOME"))?;
    let credentials = credentials::load(env, options, &credentials::path(env, options, false))?;
    let config = LanConfig {
        listen,
        peers: args.lan_peer.clone(),
        authority: credentials.file.cluster_line()?.authority,
        // Only one process can listen on this address, so no other process uses this directory.
        dir: caches.join(local_name(&format!("lan-{listen}"))),
    };
    Ok(SessionOptions { peers: Some(Arc::new(LanPeers::start(env, config).await?)), ..options.clone() })
}
