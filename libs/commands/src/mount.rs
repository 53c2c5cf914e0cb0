//! Runs a mount until it is stopped.

use std::path::{PathBuf, absolute};

use ::mount::{CACHE_SIZE_MIN, Mount, MountConfig, MountConnection, MountConnector, state_name};
use env::supervisor::{self, SupervisorEvent};
use env::{Env, Stop, task};
use serde_json::json;
use types::{Error, Path, counted, printable};

use crate::args::{Global, MountArgs};
use crate::credentials;
use crate::exit::{Exit, Failure, Result};
use crate::limits::UNMOUNT_TIMEOUT;
use crate::output::{Outcome, size};
use crate::service::notify;
use crate::session::Session;

/// Prints a line once the file system is mounted, and another when it is unmounted.
pub async fn run(env: &Env, global: &Global, args: MountArgs) -> Result<Outcome> {
    let global = &crate::lan::join(env, global, &args.lan).await?;
    let config = configure(env, global, args)?;
    let why = "exiting anyway; unsent changes are uploaded at the next start";
    let mut stop = Stop::listen(UNMOUNT_TIMEOUT, why).map_err(Error::from)?;
    let mut mount = Mount::start(env, config.clone(), connector(env, global)).await?;
    let (dir, state) = (printable(&config.dir), printable(&config.state_dir));
    let remote = config.remote.to_string();
    let event = |name, pending| json!({ "event": name, "dir": dir, "remote": remote, "state": state, "pending": pending });
    let text = format!("Mounted {} at {dir}; state in {state}.", printable(&remote));
    let printed = Outcome::ok(text, event("mounted", mount.pending_count())).print(global.format);
    if printed.is_ok() {
        notify(SupervisorEvent::Ready);
        task::spawn(supervisor::send_keepalives());
        tokio::select! {
            () = stop.requested() => {}
            () = mount.unmounted() => {}
        }
    }
    notify(SupervisorEvent::Stopping);
    let pending = mount.stop().await?;
    printed?;
    let mut outcome = Outcome::ok(format!("Unmounted {dir}."), event("unmounted", pending));
    if pending > 0 {
        let changes = counted(pending as u64, "change");
        outcome.warnings.push(format!("{changes} not uploaded yet, kept in {state}: mount again to upload"));
        outcome.exit = Exit::Error;
    }
    Ok(outcome)
}

fn configure(env: &Env, global: &Global, args: MountArgs) -> Result<MountConfig> {
    let usage = |text: String| Failure::usage(Error::invalid(text));
    if args.cache_size < CACHE_SIZE_MIN {
        return Err(usage(format!("--cache-size must be at least {}", size(CACHE_SIZE_MIN))));
    }
    let (remote, mut pins) = (args.remote.path, Vec::new());
    for pin in args.pin {
        let inside = pin.path.names().strip_prefix(remote.names());
        let inside = inside.ok_or_else(|| usage(format!("--pin {} is not inside {remote}", pin.path)))?;
        pins.push(Path::try_from(inside.to_vec())?);
    }
    let credentials = credentials::load(env, global, &credentials::path(env, global, false))?;
    let authority = credentials.file.cluster_line()?.authority;
    // Resolving links would fail on the mount point of a killed process.
    let dir: PathBuf = absolute(&args.dir).map_err(Error::from)?.components().collect();
    let state_dir = match args.state {
        Some(dir) => absolute(dir).map_err(Error::from)?,
        None => {
            let home =
                credentials::state_dir().ok_or_else(|| usage("HOME is not set: pass --state".into()))?;
            home.join("mounts").join(state_name(&authority, &global.namespace.to_string(), &dir))
        }
    };
    Ok(MountConfig {
        dir,
        remote,
        state_dir,
        authority,
        cache_size: args.cache_size,
        pins,
        is_read_only: args.read_only,
    })
}

fn connector(env: &Env, global: &Global) -> MountConnector {
    let (env, global) = (env.clone(), global.clone());
    Box::new(move || {
        let (env, global) = (env.clone(), global.clone());
        Box::pin(async move {
            let session = Session::open(&env, &global, false).await?;
            let (namespace, blocks) = (session.namespace_id().await?, session.blocks());
            Ok(MountConnection { cluster: session.cluster, blocks, namespace })
        })
    })
}
