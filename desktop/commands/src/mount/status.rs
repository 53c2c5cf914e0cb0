//! `cloudsync mount status`: finds state directories, and words what is unsent in them.

use std::path::{Path, PathBuf, absolute};

use ::mount::{MountRequest, MountStatus, UnsentAction, UnsentChange, UnsentKind, UnsentReason};
use ::mount::{inspect_state, last_mount_point};
use daemon::mount::control;
use daemon::mount::places::{default_state_dir, mount_point, mounts_dir};
use device::SessionOptions;
use env::Env;
use rules::notices::ShownAlarm;
use serde_json::json;
use types::{Error, counted, printable};

use crate::args::MountArgs;
use crate::exit::{Exit, Failure, Result};
use crate::limits::MOUNT_NAMED_COUNT_MAX;
use crate::output::{Outcome, Table, size};

pub async fn run(env: &Env, options: &SessionOptions, args: MountArgs) -> Result<Outcome> {
    let dir = args.remote.as_ref().map(|dir| mount_point(dir.as_ref())).transpose()?;
    let asked = args.status;
    let request = MountRequest {
        only: asked.only.iter().map(|only| only.path.to_string()).collect(),
        export: asked.export.as_ref().map(absolute).transpose().map_err(Error::from)?,
        action: asked.action(),
        acknowledges: asked.acknowledge,
    };
    let states = match args.state {
        Some(state) => vec![absolute(state).map_err(Error::from)?],
        None => find_states(env, options, dir.as_deref())?,
    };
    let acts = request.export.is_some() || request.action.is_some() || request.acknowledges;
    if states.len() != 1 && (request.export.is_some() || request.action.is_some()) {
        return Err(Failure::usage(Error::invalid("name the mount: give its mount point or its --state")));
    }
    let (mut outcome, mut texts, mut mounts) = (Outcome::ok("", json!(null)), Vec::new(), Vec::new());
    for state in &states {
        let dir = last_mount_point(env, state).or_else(|| dir.clone());
        let answer = query(env, state, dir.as_deref(), &request).await;
        let (status, is_running) = match answer.map_err(|e| e.context(printable(state))) {
            Ok(answer) => answer,
            Err(error) if states.len() == 1 => return Err(error.into()),
            Err(error) => {
                outcome.warnings.push(error.message().to_owned());
                outcome.exit = outcome.exit.max(Exit::Error);
                continue;
            }
        };
        let name = printable(dir.as_ref().unwrap_or(state));
        texts.push(describe(&name, state, &status, is_running, &request));
        if asked.strict || !acts {
            outcome.exit = outcome.exit.max(exit_for(&status, asked.strict));
        }
        let mut mount = json!(status);
        mount["dir"] = json!(dir.map(printable));
        (mount["state"], mount["running"]) = (json!(printable(state)), json!(is_running));
        mounts.push(mount);
    }
    if states.is_empty() {
        texts.push("No mounts found. For one that was given --state, pass that here too.".to_owned());
    }
    let json = json!({ "mounts": mounts, "errors": outcome.warnings });
    Ok(Outcome { text: texts.join("\n\n"), json, ..outcome })
}

/// Fails for work that will not be sent unless the user acts, and if `is_strict` also for what may yet be.
fn exit_for(status: &MountStatus, is_strict: bool) -> Exit {
    let is_stuck = status.is_denied || status.refused > 0 || status.set_aside.is_some();
    if status.held > 0 || status.cluster_restored || !status.alarms.is_empty() {
        Exit::Unsafe
    } else if is_stuck || (is_strict && status.pending > 0) {
        Exit::Error
    } else {
        Exit::Ok
    }
}

/// One line for a restore and for each kind of unsent change, which says what to do about it.
pub fn advice(status: &MountStatus, state: &Path, is_running: bool) -> Vec<String> {
    let command = format!("cloudsync mount status --state {}", quoted(state));
    let rescue = format!("`{command} --export DIR` saves copies, and `--drop` discards the changes");
    let named = |reason, count: u64| {
        let paths = status.changes.iter().filter(|change| change.reason == reason);
        let paths: Vec<_> = paths.take(MOUNT_NAMED_COUNT_MAX).map(|change| printable(&change.path)).collect();
        paths.join(", ") + if count > paths.len() as u64 { ", ..." } else { "" }
    };
    let mut lines = Vec::new();
    if status.is_denied {
        lines.push("This device was signed out, or has lost its access: run `cloudsync login`, and the mount continues".to_owned());
    } else if let Some(refusal) = &status.needs_upgrade {
        lines.push(format!("The server is not available: {}", printable(refusal)));
    } else if status.is_offline && is_running {
        lines.push("The server does not answer: changes are kept, and uploaded when it is back".to_owned());
    }
    lines.extend(status.alarms.iter().flat_map(ShownAlarm::lines).map(printable));
    if status.cluster_restored {
        let saved = status.rescued.as_ref().map(|dir| format!(" Those that were cached are saved in {dir}."));
        lines.push(format!(
            "The cluster was restored from a backup, so files that were saved after that backup are gone.{} \
             To end this notice, run `{command} --acknowledge`",
            saved.unwrap_or_default()
        ));
    }
    lines.extend(status.set_aside.iter().map(|dir| {
        format!("Unsent files of a folder that has gone, or that you can no longer open, are in {dir}")
    }));
    if status.refused > 0 {
        let (changes, paths) =
            (counted(status.refused, "change"), named(UnsentReason::Refused, status.refused));
        lines.push(format!("{changes} refused by the cluster ({paths}): {rescue}"));
    }
    if status.local_name > 0 {
        let files = counted(status.local_name, "file");
        let paths = named(UnsentReason::LocalName, status.local_name);
        lines.push(format!("{files} with a temporary name, not uploaded until renamed ({paths}): {rescue}"));
    }
    if status.held > 0 {
        let then = if is_running { "" } else { " and mount again" };
        lines.push(format!(
            "{} held back: to confirm, run `{command} --delete`{then}; to undo, use `--restore`. \
             Scripts can mount with --no-deletion-guard",
            counted(status.held, "change")
        ));
    }
    if status.waiting > 0 && !is_running {
        let changes = counted(status.waiting, "change");
        lines
            .push(format!("{changes} not uploaded yet, kept in {}: mount again to upload", printable(state)));
    }
    lines
}

/// The status, and whether the mount is running.
async fn query(
    env: &Env,
    state: &Path,
    dir: Option<&Path>,
    request: &MountRequest,
) -> types::Result<(MountStatus, bool)> {
    let is_inside =
        |export: &PathBuf| export.starts_with(state) || dir.is_some_and(|dir| export.starts_with(dir));
    if request.export.as_ref().is_some_and(is_inside) {
        return Err(Error::invalid("export to a directory outside the mount and its state directory"));
    }
    Ok(match control::ask(env, state, request).await? {
        Some(status) => (status, true),
        None => (inspect_state(env, state.to_owned(), request.clone()).await?, false),
    })
}

/// The state directories in the default place: those of one mount point, or all.
fn find_states(env: &Env, options: &SessionOptions, dir: Option<&Path>) -> Result<Vec<PathBuf>> {
    let home = mounts_dir().map_err(Failure::usage)?;
    let names =
        if env.disk.exists(&home) { env.disk.read_dir(&home).map_err(Error::from)? } else { Vec::new() };
    let mut states: Vec<PathBuf> = names.into_iter().map(|name| home.join(name)).collect();
    states.retain(|state| env.disk.exists(&state.join("log")));
    states.sort();
    let Some(dir) = dir else { return Ok(states) };
    // The state that `cloudsync mount` would use comes first. Without credentials, the mount point has to do.
    if let Some(own) = default_state_dir(env, options, dir).ok().filter(|own| states.contains(own)) {
        return Ok(vec![own]);
    }
    states.retain(|state| last_mount_point(env, state).is_some_and(|last| last == dir));
    if states.is_empty() {
        let text =
            format!("no mount is known at {}: if it was given --state, pass that here too", printable(dir));
        return Err(Error::not_found(text).into());
    }
    Ok(states)
}

fn describe(
    name: &str,
    state: &Path,
    status: &MountStatus,
    is_running: bool,
    request: &MountRequest,
) -> String {
    let mut lines = Vec::new();
    if let Some(dir) = &request.export {
        lines.push(format!("Exported {} to {}.", counted(status.exported, "file"), printable(dir)));
    }
    lines.extend(request.action.map(|action| match action {
        UnsentAction::Delete => format!("Confirmed {}.", counted(status.affected, "held change")),
        UnsentAction::Restore => format!("Undid {}.", counted(status.affected, "held change")),
        UnsentAction::Drop => format!("Dropped {}.", counted(status.affected, "change")),
    }));
    let running = if is_running { "mounted" } else { "not mounted" };
    let scope = if request.only.is_empty() { "" } else { " in the given paths" };
    let unsent = match (status.pending, &status.set_aside) {
        (0, Some(_)) => "unsent files were set aside".to_owned(),
        (count, _) => format!("{}{scope}", counted(count, "unsent change")),
    };
    lines.push(format!("{name}: {running}, {unsent}"));
    if status.pending > 0 {
        let mut table = Table::new(&["PATH", "CHANGE", "SIZE", "REASON"]);
        status.changes.iter().for_each(|change| table.row(cells(change)));
        lines.push(table.render().trim_end().to_owned());
    }
    let unlisted = status.pending - status.changes.len() as u64;
    lines.extend((unlisted > 0).then(|| format!("and {unlisted} more; --only narrows the list")));
    lines.extend(advice(status, state, is_running));
    lines.extend(status.locks.iter().map(|lock| printable(format!("{}: {}", lock.path, lock.text()))));
    let outdated = |path| format!("{}: in use here, so its newer version is not shown yet", printable(path));
    lines.extend(status.outdated.iter().map(outdated));
    if status.ignored > 0 {
        lines.push(format!("{} ignored, and only on this computer", counted(status.ignored, "file")));
    }
    lines.join("\n")
}

fn cells(change: &UnsentChange) -> [String; 4] {
    let kind = match change.change {
        UnsentKind::Created => "created",
        UnsentKind::Edited => "edited",
        UnsentKind::Emptied => "emptied",
        UnsentKind::Moved => "moved",
        UnsentKind::Attributes => "attributes",
        UnsentKind::Deleted => "deleted",
    };
    let reason = match change.reason {
        UnsentReason::Refused => "refused",
        UnsentReason::LocalName => "local-only name",
        UnsentReason::Held => "held",
        UnsentReason::Waiting => "waiting",
    };
    let detail =
        if change.detail.is_empty() { String::new() } else { format!(": {}", printable(&change.detail)) };
    [
        printable(&change.path),
        kind.to_owned(),
        change.size.map(size).unwrap_or_default(),
        format!("{reason}{detail}"),
    ]
}

/// A path as one word for a shell.
fn quoted(path: &Path) -> String {
    let text = printable(path);
    let is_plain = text.chars().all(|c| c.is_alphanumeric() || "/._-".contains(c));
    if is_plain { text } else { format!("'{}'", text.replace('\'', r"'\''")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_work_that_waits_passes_and_not_if_strict() {
        let exits = |status: MountStatus| [false, true].map(|is_strict| exit_for(&status, is_strict));
        let none = MountStatus::default;
        assert_eq!(exits(none()), [Exit::Ok; 2]);
        assert_eq!(exits(MountStatus { pending: 1, waiting: 1, ..none() }), [Exit::Ok, Exit::Error]);
        assert_eq!(exits(MountStatus { pending: 1, refused: 1, ..none() }), [Exit::Error; 2]);
        assert_eq!(exits(MountStatus { set_aside: Some("Unsent".to_owned()), ..none() }), [Exit::Error; 2]);
        assert_eq!(exits(MountStatus { pending: 1, held: 1, ..none() }), [Exit::Unsafe; 2]);
    }
}
