//! Runs the commands that need no server code.

use std::time::Duration;

use client::TransferOptions;
use device::Session;
use futures::future::LocalBoxFuture;
use serde_json::{Value, json};
use types::{Error, Path, VersionId};

use crate::args::{Command, LinkCommand, ReadArgs, Remote, RemoteOrLocal, ShareRequest};
use crate::exit::{self, Failure};
use crate::interrupt::{RESUMABLE, advice_if_stopped, until_stopped};
use crate::invocation::Invocation;
use crate::known::known_files;
use crate::output::Outcome;
use crate::{doctor, ended, files, manual, people, sync};

/// Runs a command that the desktop client has too.
pub fn run(invocation: &Invocation, command: Command) -> LocalBoxFuture<'_, exit::Result<Outcome>> {
    let (advice, sought) = (advice_if_stopped(&command), ended::sought_paths(&command));
    let work = async move { ended::explain(invocation, &sought, dispatch(invocation, command).await).await };
    // Boxed, so that it is compiled here and not in each program.
    let work: LocalBoxFuture<'_, exit::Result<Outcome>> = Box::pin(work);
    match advice {
        Some(advice) => Box::pin(until_stopped(advice, work)),
        None => work,
    }
}

async fn dispatch(invocation: &Invocation, command: Command) -> exit::Result<Outcome> {
    let Invocation { program, env, options, .. } = invocation;
    let session = async || invocation.session().await.map(patient);
    let writer = async |targets: &[Path]| ended::check_targets(session().await?, targets).await;
    let reader = async |read| invocation.reader(read).await;
    if let Some(path) = local_path(&command) {
        sync::check_path(env, options, path)?;
    }
    Ok(match command {
        #[cfg(target_os = "linux")]
        Command::Mount { args, .. } => {
            Box::pin(crate::mount::run(env, options, args, invocation.format)).await?
        }
        #[cfg(not(target_os = "linux"))]
        Command::Mount { .. } => return Err(misuse("mount needs Linux: use `cloudsync sync` here")),
        Command::Sync(args) => Box::pin(sync::run(env, options, args)).await?,
        Command::Put { paths, transfer, one_file_system, follow_links, allow_growing, allow_mass_delete } => {
            let options = transfer.options().map_err(Failure::usage)?;
            let known = paths.sources.first().map(|first| known_files(env, first)).unwrap_or_default();
            let session = session().await?;
            let barred = ended::barred_below(&session, &paths.target.path).await?;
            let options =
                TransferOptions { known, one_file_system, follow_links, allow_growing, barred, ..options };
            let done = files::put(&session, &paths, &options, allow_mass_delete).await;
            options.known.save(&*env.disk, done.is_ok());
            done?
        }
        Command::Get { path, dest, version, allow_empty, system_xattrs, transfer, read } => {
            let options = transfer.options().map_err(Failure::usage)?;
            let known = known_files(env, &dest);
            let options = TransferOptions { known: known.clone(), system_xattrs, ..options };
            refuse_stale_delete(&options, read)?;
            let fetch = files::Fetch { path: path.path, version, allow_empty, options };
            let get = async { files::get(&patient(reader(read).await?), fetch, &dest).await };
            let done = until_stopped(RESUMABLE, get).await;
            known.save(&*env.disk, done.is_ok());
            done?
        }
        Command::Ls { long, recursive, null, sort, reverse, ago, path, read } => {
            let list_options = files::ListOptions { long, recursive, null, sort, reverse, ago };
            files::ls(&reader(read).await?, &path.path, list_options).await?
        }
        Command::Find(args) => files::find(&invocation.session().await?, *args).await?,
        Command::Stat { path, read } => {
            sync::at_path(&reader(read).await?, &path, async |s, path| {
                files::stat(s, path, !read.stale_ok).await
            })
            .await?
        }
        Command::Cat { version, range, path, read } => {
            files::cat(&reader(read).await?, &path.path, version, range).await?
        }
        Command::Mkdir { parents, path: Remote { path, .. } } => {
            let above = path.split_last().map(|(above, _)| above).unwrap_or_default();
            files::mkdir(&writer(&[above]).await?, &path, parents).await?
        }
        Command::Mv { force, paths } => {
            files::mv(&writer(&ended::targets_of(&paths)).await?, &paths, force).await?
        }
        Command::Rm { recursive, paths } => files::rm(&session().await?, &paths, recursive).await?,
        Command::History { path, read } => sync::at_path(&reader(read).await?, &path, files::history).await?,
        Command::Restore { version, ago, path } => {
            sync::at_path(&session().await?, &path, async |s, path| restore(s, path, version, ago).await)
                .await?
        }
        Command::Rewind(args) => files::rewind(&writer(args.path.remote.as_slice()).await?, &args).await?,
        Command::Alarm(command) => files::alarm(&session().await?, command).await?,
        Command::Cp { recursive, version, paths } => {
            files::cp(&writer(&ended::targets_of(&paths)).await?, &paths, version, recursive).await?
        }
        Command::Ln { text, path } => {
            files::ln(&writer(std::slice::from_ref(&path.path)).await?, &text, &path.path).await?
        }
        Command::Locking(command) => {
            sync::at_path(&session().await?, command.path(), async |s, path| {
                files::lock(s, &command, path).await
            })
            .await?
        }
        Command::Uploads { drop } => files::uploads(&session().await?, drop).await?,
        Command::Retain(command) => files::retain(&session().await?, command).await?,
        Command::Watch { after, once, path } => {
            let watch = files::Watch { path: path.path, after, once };
            files::watch(&session().await?, watch, invocation.format).await?
        }
        Command::Du { quick, path, read } => files::du(&reader(read).await?, &path.path, quick).await?,
        Command::Doctor { config: Some(_), .. } => {
            return Err(misuse("--config checks a node: install the full cloudsync program"));
        }
        Command::Doctor { filesystem, .. } => {
            Box::pin(doctor::run(env, options, filesystem.as_deref())).await
        }
        Command::Login(request) => people::login(env, options, request).await?,
        Command::Completions { shell } => manual::completions(program.offered(), program.name(), shell)?,
        Command::Man { dir } => manual::pages(env, program.offered(), &dir)?,
        Command::Version { licenses } => version(licenses.then_some(program.licences)),
        command => people::run(&session().await?, command).await?,
    })
}

async fn restore(
    session: &Session,
    path: &Path,
    version: Option<VersionId>,
    ago: Option<Duration>,
) -> types::Result<Outcome> {
    match ago {
        Some(ago) => files::restore_past(session, path, ago).await,
        None => files::restore(session, path, version).await,
    }
}

/// The argument that may be a path in a synced folder.
fn local_path(command: &Command) -> Option<&RemoteOrLocal> {
    match command {
        Command::Stat { path, .. }
        | Command::History { path, .. }
        | Command::Restore { path, .. }
        | Command::Share(ShareRequest { path, .. })
        | Command::Link(LinkCommand::Create { path, .. }) => Some(path),
        Command::Rewind(args) => Some(&args.path),
        Command::Locking(command) => Some(command.path()),
        _ => None,
    }
}

/// A listing soon says that there is no leader, but a transfer or a change waits for one until `--timeout`.
fn patient(session: Session) -> Session {
    session.cluster.be_patient();
    session
}

fn misuse(advice: &str) -> Failure {
    Failure::usage(Error::invalid(advice))
}

fn refuse_stale_delete(options: &TransferOptions, read: ReadArgs) -> exit::Result<()> {
    if options.delete && read.stale_ok {
        return Err(misuse("--delete needs a current listing: leave out --stale-ok"));
    }
    Ok(())
}

/// The version, and the bundled libraries if they are asked for.
fn version(libraries: Option<&str>) -> Outcome {
    let version = env!("CARGO_PKG_VERSION");
    let mut text = format!("cloudsync {version} (protocol {})", proto::PROTOCOL);
    let mut json =
        json!({ "version": version, "protocol": proto::PROTOCOL, "license": env!("CARGO_PKG_LICENSE") });
    if let Some(list) = libraries {
        text = format!("{text}, {}, with these libraries:\n\n{}", env!("CARGO_PKG_LICENSE"), list.trim_end());
        let split = |line: &str| {
            line.split_once("  ").map(|(name, licence)| (name.to_owned(), licence.trim().into()))
        };
        json["libraries"] = Value::Object(list.lines().filter_map(split).collect());
    }
    Outcome::ok(text, json)
}
