//! Runs a mount until it is stopped, or reports on its unsent changes.

mod status;

use std::io;
use std::path::absolute;

use ::mount::{CACHE_SIZE_MIN, MountConfig};
use daemon::mount::places::{authority, default_state_dir, mount_point};
use daemon::mount::{MOUNT_CACHE_SIZE, start};
use device::SessionOptions;
use device::service::notify;
use env::supervisor::{self, SupervisorEvent};
use env::{Env, Stop, task};
use serde_json::json;
use types::{Error, Path, printable};

use crate::args::MountArgs;
use crate::exit::{Exit, Failure, Result};
use crate::limits::UNMOUNT_TIMEOUT;
use crate::output::{Format, Outcome, size};

/// Prints a line once the file system is mounted, and another when it is unmounted.
pub async fn run(env: &Env, options: &SessionOptions, args: MountArgs, format: Format) -> Result<Outcome> {
    if asks_for_status(env, &args) {
        return status::run(env, options, args).await;
    }
    if args.status.is_given() {
        return Err(usage("the options of `cloudsync mount status` cannot be combined with mounting".into()));
    }
    let options = &crate::lan::join(env, options, &args.lan).await?;
    let config = configure(env, options, args)?;
    let why = "exiting anyway; unsent changes are uploaded at the next start";
    let mut stop = Stop::listen(UNMOUNT_TIMEOUT, why).map_err(Error::from)?;
    let (mut mount, _socket) = start(env, options, &config).await?;
    let (dir, state) = (printable(&config.dir), printable(&config.state_dir));
    let remote = config.remote.to_string();
    let event = |name, pending| json!({ "event": name, "dir": dir, "remote": remote, "state": state, "pending": pending });
    let text = format!("Mounted {} at {dir}; state in {state}.", printable(&remote));
    let printed = Outcome::ok(text, event("mounted", mount.pending_count() as u64)).print(format);
    if printed.is_ok() {
        notify(SupervisorEvent::Ready);
        task::spawn(supervisor::send_keepalives());
        tokio::select! {
            () = stop.requested() => {}
            () = mount.unmounted() => {}
        }
    }
    notify(SupervisorEvent::Stopping);
    let unsent = mount.stop().await?;
    printed?;
    let mut outcome = Outcome::ok(format!("Unmounted {dir}."), event("unmounted", unsent.pending));
    outcome.warnings = status::advice(&unsent, &config.state_dir, false);
    if unsent.pending > 0 {
        outcome.exit = Exit::Error;
        outcome.json["advice"] = json!(outcome.warnings);
    }
    Ok(outcome)
}

/// `status` is a mount point if the options say so, or if it is an empty directory or the mount of a killed process.
fn asks_for_status(env: &Env, args: &MountArgs) -> bool {
    let is_mount_point = || match env.disk.read_dir(&args.dir) {
        Ok(names) => names.is_empty(),
        Err(error) => error.kind() == io::ErrorKind::NotConnected,
    };
    args.dir.as_os_str() == "status"
        && !args.has_mount_option()
        && (args.status.is_given() || !is_mount_point())
}

fn configure(env: &Env, options: &SessionOptions, args: MountArgs) -> Result<MountConfig> {
    let cache_size = args.cache_size.unwrap_or(MOUNT_CACHE_SIZE);
    if cache_size < CACHE_SIZE_MIN {
        return Err(usage(format!("--cache-size must be at least {}", size(CACHE_SIZE_MIN))));
    }
    let (remote, mut pins) = (args.folder().map_err(Failure::usage)?, Vec::new());
    for pin in args.pin {
        let inside = pin.path.names().strip_prefix(remote.names());
        let inside = inside.ok_or_else(|| usage(format!("--pin {} is not inside {remote}", pin.path)))?;
        pins.push(Path::try_from(inside.to_vec())?);
    }
    let (authority, dir) = (authority(env, options)?, mount_point(&args.dir)?);
    let state_dir = match args.state {
        Some(dir) => absolute(dir).map_err(Error::from)?,
        None => default_state_dir(env, options, &dir).map_err(Failure::usage)?,
    };
    let (is_read_only, guards_deletions) = (args.read_only, !args.no_deletion_guard);
    Ok(MountConfig { dir, remote, state_dir, authority, cache_size, pins, is_read_only, guards_deletions })
}

fn usage(text: String) -> Failure {
    Failure::usage(Error::invalid(text))
}
