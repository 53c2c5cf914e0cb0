//! The `cloudsync sync` commands (docs/guide/sync.md).
//!
//! Owns: which part performs each command.
//! Knows nothing of: the sync engine (the `sync` crate).

mod change;
mod conflicts;
mod launch;
mod local_path;
mod menu;
mod merge_tool;
mod report;

use std::path::{Path, PathBuf};

use ::sync::{Explanation, GuardAnswer};
use daemon::change::reload;
use daemon::control::{ControlRequest, ask};
use daemon::profile::{SyncProfile, resolved};
use daemon::report::DaemonReport;
use daemon::serve::{self, DaemonMode};
use daemon::{ANY_PORT, folders};
use device::{Session, SessionOptions, credentials};
use env::Env;
use serde_json::json;
use types::{Error, Result, printable};

use crate::args::{SyncArgs, SyncCommand};
use crate::exit::{self, Failure};
use crate::log::{self, Logging};
use crate::output::Outcome;
pub use local_path::{at_path, check_path};
use report::{StatusView, status_outcome};

/// Starts logging. Only the commands that run until they are stopped log by default.
pub fn start_log(args: &SyncArgs) -> Result<()> {
    match &args.command {
        Some(SyncCommand::Daemon { logging, .. }) => log::serve(logging),
        None if !args.once => log::serve(&Logging::default()),
        _ => log::start("off", &Logging::default()).map(drop),
    }
}

/// Runs a `sync` command.
pub async fn run(env: &Env, options: &SessionOptions, args: SyncArgs) -> exit::Result<Outcome> {
    let usage = |text: String| Err(Failure::usage(Error::invalid(text)));
    let options = &crate::lan::join(env, options, &args.lan).await?;
    match (args.dir, args.command) {
        (None, Some(command)) => {
            Ok(run_command(&profile_for(env, options, &command)?, options, command).await?)
        }
        // A mistyped subcommand must not create a folder and download everything into it.
        (Some(dir), None)
            if !dir.to_string_lossy().contains(std::path::is_separator) && !env.disk.exists(&dir) =>
        {
            let dir = printable(&dir);
            usage(format!("{dir} is neither a command nor a directory: write ./{dir} to create it"))
        }
        (Some(dir), None) => {
            let profile = SyncProfile::open(env, options)?;
            let dir = folders::add(&profile, options, &dir, args.binding.into()).await?.dir;
            let view = StatusView { waits: args.once, is_strict: args.strict, has_recent: false };
            Ok(foreground(&profile, options, dir, view).await?)
        }
        _ => usage("give either a directory or a command: see `cloudsync sync --help`".to_owned()),
    }
}

/// Most commands need a sign-in. The others use the credential file that a sign-in would write.
fn profile_for(env: &Env, options: &SessionOptions, command: &SyncCommand) -> Result<SyncProfile> {
    use SyncCommand::{App, Daemon, Menu, Quit};
    if !matches!(command, App | Quit | Menu(_) | Daemon { wait_for_sign_in: true, .. }) {
        return SyncProfile::open(env, options);
    }
    let path = options.credentials.clone().or_else(credentials::login_path);
    let path =
        path.ok_or_else(|| Error::invalid("no home directory: choose a credential file with --credentials"))?;
    Ok(SyncProfile { env: env.clone(), credentials: resolved(&path)? })
}

async fn run_command(
    profile: &SyncProfile,
    options: &SessionOptions,
    command: SyncCommand,
) -> Result<Outcome> {
    match command {
        SyncCommand::Daemon { page, no_tray, lan, .. } => {
            let options = &crate::lan::join(&profile.env, options, &lan).await?;
            let page = page.map_or(Some(ANY_PORT), |page| page.0);
            serve::run(profile, options, DaemonMode { only: None, page, has_tray: !no_tray, is_once: false })
                .await?;
            Ok(Outcome::default())
        }
        SyncCommand::App => launch::open_app(profile).await,
        SyncCommand::Quit => launch::quit(profile).await,
        SyncCommand::Menu(command) => menu::run(profile, options, command).await,
        SyncCommand::Add { dir, binding } => change::add(profile, options, &dir, binding).await,
        SyncCommand::Remove { dir } => change::remove(profile, &dir).await,
        SyncCommand::List => Ok(report::list_outcome(&profile.load()?.folders)),
        SyncCommand::Status { dir, wait, strict, recent } => {
            let view = StatusView { waits: wait, is_strict: strict, has_recent: recent };
            status(profile, folder_of(profile, dir.as_deref())?, view).await
        }
        SyncCommand::Pause { dir } => change::pause(profile, folder_of(profile, dir.as_deref())?).await,
        SyncCommand::Resume { dir, restore, delete } => {
            let answer = restore.then_some(GuardAnswer::Restore).or(delete.then_some(GuardAnswer::Delete));
            change::resume(profile, folder_of(profile, dir.as_deref())?, answer).await
        }
        SyncCommand::Why { path } => {
            let (dir, inner) = locate(profile, &path)?;
            let why: Explanation = ask(profile, &ControlRequest::Why { dir, path: inner }).await?;
            Ok(Outcome::ok(format!("{}: {}", printable(&path), printable(&why.reason)), json!(why)))
        }
        SyncCommand::Conflicts => {
            conflicts::list(&Session::open(&profile.env, options, false).await?, profile).await
        }
        SyncCommand::Resolve(request) => {
            conflicts::resolve(&Session::open(&profile.env, options, false).await?, profile, request).await
        }
        SyncCommand::Limit(limits) => change::limit(profile, limits).await,
        SyncCommand::Exclude { path } => set_excluded(profile, &path, true).await,
        SyncCommand::Include { path } => set_excluded(profile, &path, false).await,
    }
}

/// Syncs one folder in this process, or hands it to the daemon if one is running.
async fn foreground(
    profile: &SyncProfile,
    options: &SessionOptions,
    dir: PathBuf,
    view: StatusView,
) -> Result<Outcome> {
    let once = view.waits;
    if !reload(profile, Some(dir.clone())).await? {
        let page = (!once).then_some(ANY_PORT);
        let mode = DaemonMode { only: Some(dir), page, has_tray: !once, is_once: once };
        let report = serve::run(profile, options, mode).await?;
        return Ok(report.map(|report| status_outcome(&report, view)).unwrap_or_default());
    }
    let mut outcome = status(profile, Some(dir), view).await?;
    if !once {
        outcome.text.insert_str(0, "Sync is already running and has taken over this folder.\n");
    }
    Ok(outcome)
}

async fn status(profile: &SyncProfile, dir: Option<PathBuf>, view: StatusView) -> Result<Outcome> {
    let report: DaemonReport = ask(profile, &ControlRequest::Status { dir, wait: view.waits }).await?;
    Ok(status_outcome(&report, view))
}

async fn set_excluded(profile: &SyncProfile, path: &Path, is_excluded: bool) -> Result<Outcome> {
    let (dir, inner) = locate(profile, path)?;
    daemon::change::set_excluded(profile, &dir, &inner, is_excluded).await?;
    let json = json!({ "dir": dir, "path": inner, "excluded": is_excluded });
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
