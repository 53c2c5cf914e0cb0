//! The `cloudsync sync` commands (docs/guide/sync.md).
//!
//! Owns: turning each command into a change of the settings file, a request to the daemon, or both.
//! Knows nothing of: the sync engine (the `sync` crate).

mod conflicts;
pub(crate) mod control;
mod daemon;
mod folders;
mod local_path;
mod merge_tool;
mod page;
mod power;
mod profile;
mod report;
mod serve;
mod settings;
mod sign_in;
mod tray;
mod uplink;

use std::path::{Path, PathBuf};

use ::sync::{Explanation, GuardAnswer};
use env::Env;
use serde_json::json;
use types::{Error, Result, printable};

use crate::args::{Global, LimitArgs, Switch, SyncArgs, SyncCommand};
use crate::exit::{self, Failure};
use crate::log::{self, Logging};
use crate::output::Outcome;
use crate::session::Session;
use control::{ControlRequest, START_HINT, ask, ask_if_running};
pub use local_path::{at_path, check_path};
use profile::{SyncProfile, resolved_dir};
use report::{DaemonReport, StatusView, limits_outcome};
use serve::DaemonOptions;

/// Starts logging. Only the commands that run until they are stopped log by default.
pub fn start_log(args: &SyncArgs) -> Result<()> {
    match &args.command {
        Some(SyncCommand::Daemon { logging, .. }) => log::serve(logging),
        None if !args.once => log::serve(&Logging::default()),
        _ => log::start("off", &Logging::default()).map(drop),
    }
}

/// Runs a `sync` command.
pub async fn run(env: &Env, global: &Global, args: SyncArgs) -> exit::Result<Outcome> {
    let usage = |text: String| Err(Failure::usage(Error::invalid(text)));
    let global = &crate::lan::join(env, global, &args.lan).await?;
    match (args.dir, args.command) {
        (None, Some(command)) => Ok(run_command(&SyncProfile::open(env, global)?, global, command).await?),
        // A mistyped subcommand must not create a folder and download everything into it.
        (Some(dir), None) if !dir.to_string_lossy().contains('/') && !env.disk.exists(&dir) => {
            let dir = printable(&dir);
            usage(format!("{dir} is neither a command nor a directory: write ./{dir} to create it"))
        }
        (Some(dir), None) => {
            let profile = SyncProfile::open(env, global)?;
            let dir = folders::add(&profile, global, &dir, args.binding).await?.dir;
            let view = StatusView { waits: args.once, is_strict: args.strict, has_recent: false };
            Ok(foreground(&profile, global, dir, view).await?)
        }
        _ => usage("give either a directory or a command: see `cloudsync sync --help`".to_owned()),
    }
}

async fn run_command(profile: &SyncProfile, global: &Global, command: SyncCommand) -> Result<Outcome> {
    match command {
        SyncCommand::Daemon { page, no_tray, lan, .. } => {
            let global = &crate::lan::join(&profile.env, global, &lan).await?;
            let page = page.map_or(Some(page::ANY_PORT), |page| page.0);
            serve::run(profile, global, DaemonOptions { only: None, page, has_tray: !no_tray, once: None })
                .await
        }
        SyncCommand::Add { dir, binding } => {
            let folder = folders::add(profile, global, &dir, binding).await?;
            let is_running = reload(profile, Some(folder.dir.clone())).await?;
            let next = if is_running { String::new() } else { format!("\nTo start syncing, {START_HINT}.") };
            Ok(Outcome::ok(format!("added {}{next}", report::binding(&folder)), report::folder_json(&folder)))
        }
        SyncCommand::Remove { dir } => {
            let folder = profile.edit(|settings| settings.remove(&resolved_dir(&dir)?)).await?;
            reload(profile, None).await?;
            folders::forget(&*profile.env.disk, &folder.dir)?;
            let text = format!("{} is no longer synced; no files were deleted", printable(&folder.dir));
            Ok(Outcome::ok(text, report::folder_json(&folder)))
        }
        SyncCommand::List => Ok(report::list_outcome(&profile.load()?.folders)),
        SyncCommand::Status { dir, wait, strict, recent } => {
            let view = StatusView { waits: wait, is_strict: strict, has_recent: recent };
            status(profile, folder_of(profile, dir.as_deref())?, view).await
        }
        SyncCommand::Pause { dir } => {
            let dir = folder_of(profile, dir.as_deref())?;
            let dirs = profile.edit(|settings| Ok(settings.set_paused(dir.as_deref(), true))).await?;
            reload(profile, None).await?;
            Ok(dirs_outcome("paused", &dirs))
        }
        SyncCommand::Resume { dir, restore, delete } => {
            let answer = restore.then_some(GuardAnswer::Restore).or(delete.then_some(GuardAnswer::Delete));
            resume(profile, folder_of(profile, dir.as_deref())?, answer).await
        }
        SyncCommand::Why { path } => {
            let (dir, inner) = locate(profile, &path)?;
            let why: Explanation = ask(profile, &ControlRequest::Why { dir, path: inner }).await?;
            Ok(Outcome::ok(format!("{}: {}", printable(&path), printable(&why.reason)), json!(why)))
        }
        SyncCommand::Conflicts => {
            conflicts::list(&Session::open(&profile.env, global, false).await?, profile).await
        }
        SyncCommand::Resolve(request) => {
            conflicts::resolve(&Session::open(&profile.env, global, false).await?, profile, request).await
        }
        SyncCommand::Limit(change) => limit(profile, change).await,
        SyncCommand::Exclude { path } => set_excluded(profile, &path, true).await,
        SyncCommand::Include { path } => set_excluded(profile, &path, false).await,
    }
}

/// Syncs one folder in this process, or hands it to the daemon if one is running.
async fn foreground(
    profile: &SyncProfile,
    global: &Global,
    dir: PathBuf,
    view: StatusView,
) -> Result<Outcome> {
    let once = view.waits;
    if !reload(profile, Some(dir.clone())).await? {
        let page = (!once).then_some(page::ANY_PORT);
        return serve::run(
            profile,
            global,
            DaemonOptions { only: Some(dir), page, has_tray: !once, once: once.then_some(view) },
        )
        .await;
    }
    let mut outcome = status(profile, Some(dir), view).await?;
    if !once {
        outcome.text.insert_str(0, "Sync is already running and has taken over this folder.\n");
    }
    Ok(outcome)
}

/// Tells the daemon to apply the settings. Returns false if no daemon is running.
async fn reload(profile: &SyncProfile, start: Option<PathBuf>) -> Result<bool> {
    Ok(ask_if_running::<()>(profile, &ControlRequest::Reload { start }).await?.is_some())
}

async fn status(profile: &SyncProfile, dir: Option<PathBuf>, view: StatusView) -> Result<Outcome> {
    let report: DaemonReport = ask(profile, &ControlRequest::Status { dir, wait: view.waits }).await?;
    Ok(report.outcome(view))
}

async fn resume(profile: &SyncProfile, dir: Option<PathBuf>, answer: Option<GuardAnswer>) -> Result<Outcome> {
    let dirs = profile.edit(|settings| Ok(settings.set_paused(dir.as_deref(), false))).await?;
    let request = ControlRequest::Resume { dir, answer };
    let mut outcome = dirs_outcome("resumed", &dirs);
    if answer.is_some() {
        ask::<()>(profile, &request).await?;
    } else if ask_if_running::<()>(profile, &request).await?.is_none() {
        outcome.warnings.push(format!("sync is not running: {START_HINT}"));
    }
    Ok(outcome)
}

async fn limit(profile: &SyncProfile, change: LimitArgs) -> Result<Outcome> {
    let edit = profile.edit(|settings| {
        let limits = &mut settings.limits;
        limits.upload = change.upload.map_or(limits.upload, |rate| rate.0);
        limits.download = change.download.map_or(limits.download, |rate| rate.0);
        limits.metered = change.metered.map_or(limits.metered, |switch| switch == Switch::On);
        limits.battery = change.battery.map_or(limits.battery, |switch| switch == Switch::On);
        Ok(*limits)
    });
    let limits = edit.await?;
    reload(profile, None).await?;
    Ok(limits_outcome(limits))
}

async fn set_excluded(profile: &SyncProfile, path: &Path, is_excluded: bool) -> Result<Outcome> {
    let (dir, inner) = locate(profile, path)?;
    if inner.is_empty() {
        return Err(Error::invalid("a whole folder cannot be excluded: pause or remove it"));
    }
    let json = json!({ "dir": dir, "path": inner, "excluded": is_excluded });
    ask::<()>(profile, &ControlRequest::Exclude { dir: dir.clone(), path: inner.clone(), is_excluded })
        .await?;
    if !is_excluded && profile.edit(|settings| Ok(settings.forget_exclusion(&dir, &inner))).await? {
        reload(profile, None).await?;
    }
    let verb = if is_excluded { "excluded" } else { "included" };
    Ok(Outcome::ok(format!("{verb} {}", printable(path)), json))
}

/// The synced folder that contains `path`.
fn folder_of(profile: &SyncProfile, path: Option<&Path>) -> Result<Option<PathBuf>> {
    path.map(|path| Ok(locate(profile, path)?.0)).transpose()
}

/// The synced folder that contains `path`, and the path relative to it.
fn locate(profile: &SyncProfile, path: &Path) -> Result<(PathBuf, String)> {
    local_path::locate(&profile.load()?, path).map(|(folder, inner)| (folder.dir.clone(), inner))
}

fn dirs_outcome(verb: &str, dirs: &[PathBuf]) -> Outcome {
    let lines: String = dirs.iter().map(|dir| format!("{verb} {}\n", printable(dir))).collect();
    Outcome::ok(lines, json!({ verb: dirs }))
}
