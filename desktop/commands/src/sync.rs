//! The `cloudsync sync` commands (docs/guide/sync.md).
//!
//! Owns: which part performs each command.
//! Knows nothing of: the sync engine (the `sync` crate).

mod change;
mod channel;
mod conflicts;
pub(crate) mod control;
mod daemon;
mod folders;
mod launch;
mod local_path;
mod menu;
mod merge_tool;
mod notices;
mod page;
mod power;
mod profile;
mod report;
mod serve;
mod settings;
mod sign_in;
#[cfg(not(target_os = "macos"))]
mod tray;
mod uplink;

use std::path::{Path, PathBuf};

use ::sync::{Explanation, GuardAnswer};
use env::Env;
use serde_json::json;
use types::{Error, Result, printable};

use crate::args::{Global, SyncArgs, SyncCommand};
use crate::credentials;
use crate::exit::{self, Failure};
use crate::log::{self, Logging};
use crate::output::Outcome;
use crate::session::Session;
use change::reload;
use control::{ControlRequest, ask};
pub use local_path::{at_path, check_path};
use profile::{SyncProfile, resolved};
use report::{DaemonReport, StatusView};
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
        (None, Some(command)) => {
            Ok(run_command(&profile_for(env, global, &command)?, global, command).await?)
        }
        // A mistyped subcommand must not create a folder and download everything into it.
        (Some(dir), None)
            if !dir.to_string_lossy().contains(std::path::is_separator) && !env.disk.exists(&dir) =>
        {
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

/// Most commands need a sign-in. The others use the credential file that a sign-in would write.
fn profile_for(env: &Env, global: &Global, command: &SyncCommand) -> Result<SyncProfile> {
    use SyncCommand::{App, Daemon, Menu, Quit};
    if !matches!(command, App | Quit | Menu(_) | Daemon { wait_for_sign_in: true, .. }) {
        return SyncProfile::open(env, global);
    }
    let path = global.credentials.clone().or_else(credentials::login_path);
    let path =
        path.ok_or_else(|| Error::invalid("no home directory: choose a credential file with --credentials"))?;
    Ok(SyncProfile { env: env.clone(), credentials: resolved(&path)? })
}

async fn run_command(profile: &SyncProfile, global: &Global, command: SyncCommand) -> Result<Outcome> {
    match command {
        SyncCommand::Daemon { page, no_tray, lan, .. } => {
            let global = &crate::lan::join(&profile.env, global, &lan).await?;
            let page = page.map_or(Some(page::ANY_PORT), |page| page.0);
            serve::run(profile, global, DaemonOptions { only: None, page, has_tray: !no_tray, once: None })
                .await
        }
        SyncCommand::App => launch::open_app(profile).await,
        SyncCommand::Quit => launch::quit(profile).await,
        SyncCommand::Menu(command) => menu::run(profile, global, command).await,
        SyncCommand::Add { dir, binding } => change::add(profile, global, &dir, binding).await,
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
            conflicts::list(&Session::open(&profile.env, global, false).await?, profile).await
        }
        SyncCommand::Resolve(request) => {
            conflicts::resolve(&Session::open(&profile.env, global, false).await?, profile, request).await
        }
        SyncCommand::Limit(limits) => change::limit(profile, limits).await,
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

async fn status(profile: &SyncProfile, dir: Option<PathBuf>, view: StatusView) -> Result<Outcome> {
    let report: DaemonReport = ask(profile, &ControlRequest::Status { dir, wait: view.waits }).await?;
    Ok(report.outcome(view))
}

async fn set_excluded(profile: &SyncProfile, path: &Path, is_excluded: bool) -> Result<Outcome> {
    let (dir, inner) = locate(profile, path)?;
    change::set_excluded(profile, &dir, &inner, is_excluded).await?;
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
