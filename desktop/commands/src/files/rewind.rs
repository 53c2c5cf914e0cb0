//! `rewind` and `alarm`: undoes changes since a time, and shows the alarms that suggest it.

use client::drive::RewindJobs;
use device::{NamespaceRef, Session};
use proto::directory::PeopleQuery;
use proto::protection::{Alarm, AlarmKind};
use proto::rewind::{RewindAction, RewindPreview, RewindTally, Undoing};
use serde_json::{Value, json};
use types::{DeviceId, Error, Login, Millis, Path, Principal, Result, counted, printable};

use super::refuse_missing;
use crate::args::{AlarmCommand, RewindArgs};
use crate::exit::{self, Exit};
use crate::output::{Outcome, Table, time};

/// What each action does, in the order of [`RewindAction::ALL`].
const EFFECTS: [&str; 8] = [
    "earlier content",
    "older content, since that version is gone",
    "back from the trash",
    "earlier name or place",
    "to the trash",
    "back from being purged",
    "kept, as somebody else changed it",
    "cannot be brought back",
];

/// The same in a bucket, which has no trash.
const BUCKET_EFFECTS: [&str; 8] = {
    let mut effects = EFFECTS;
    effects[RewindAction::Restore as usize] = "back from being deleted";
    effects[RewindAction::Trash as usize] = "deleted, as it was not there then";
    effects
};

/// Previews, runs or lists rewinds.
pub async fn rewind(session: &Session, args: &RewindArgs) -> exit::Result<Outcome> {
    let outcome =
        crate::sync::at_path(session, &args.path, async |session, path| run(session, path, args).await)
            .await?;
    // Somebody who has left can still have made changes, so only a login without any is looked up.
    if let Some(login) = args.by.as_ref().filter(|_| outcome.json["changes"] == 0)
        && session.cluster.find_people(None, PeopleQuery::Logins(vec![login.clone()])).await?.is_empty()
    {
        let why =
            format!("{login} has changed nothing here, and no account has that login: check its spelling");
        return Err(Error::not_found(why).into());
    }
    if args.list || args.dry_run || args.yes || outcome.json["changes"] == 0 {
        return Ok(outcome);
    }
    Ok(Outcome { text: outcome.text + "Add --yes to do it.\n", exit: Exit::Unsafe, ..outcome })
}

async fn run(session: &Session, path: &Path, args: &RewindArgs) -> Result<Outcome> {
    let drive = session.drive().await?;
    if args.list {
        return Ok(listing(&drive.list_rewinds(path).await?));
    }
    let login = person(session);
    let (mut shown, mut at) =
        (path.clone(), args.moment.time(session.env.clock.agreed()).unwrap_or_default());
    let undoing = match (args.undo, &args.device, &args.by) {
        (Some(id), ..) => {
            let earlier = drive.rewind_jobs(path, id).await?;
            (shown, at) = (earlier.path(), earlier.first().started);
            Undoing::Rewind(id)
        }
        (_, Some(name), _) => Undoing::Device(device(session, login.as_ref(), name).await?),
        (_, _, Some(login)) => Undoing::Person(Principal::User(login.clone()).to_string()),
        _ if args.everyone => Undoing::Everyone,
        _ => Undoing::Own,
    };
    let remedy = match undoing {
        Undoing::Own | Undoing::Everyone => "To undo other people's changes too, use --everyone or --by.\n",
        _ => {
            "What is kept was not undone, since others have worked on it: restore its versions, or use --everyone.\n"
        }
    };
    let me = login.map_or_else(|| session.principal(), |login| Ok(Principal::User(login)))?;
    let (rewind, path) = (drive.rewind(path, at, undoing, &me.to_string()).await?, shown);
    let effects = if rewind.is_of_bucket() { BUCKET_EFFECTS } else { EFFECTS };
    let refuse_if_idle =
        async |tally: &RewindTally| match *tally == RewindTally::default() && !rewind.is_of_bucket() {
            true => refuse_missing(&drive, &path).await,
            false => Ok(()),
        };
    if args.dry_run || !args.yes {
        let preview = rewind.preview().await?;
        refuse_if_idle(&preview.tally).await?;
        let title = format!(
            "rewinding {} to {} would make {}",
            printable(path.to_string()),
            time(at),
            changes(&preview.tally)
        );
        let outcome = Outcome::ok(describe(&title, &preview, effects), as_json(&path, at, &preview));
        return Ok(if args.dry_run { outcome } else { with_verdict(outcome, &preview.tally, remedy) });
    }
    let started = rewind.start().await?;
    let id = started.first().id;
    let goes_on = |e: Error| e.context(format!("rewind {id} has begun, see `cloudsync rewind --list`"));
    let jobs = started.finish(&session.cluster).await.map_err(goes_on)?;
    let mut summary = jobs.summary();
    refuse_if_idle(&summary.tally).await?;
    // A job only counts what it keeps. Without the names, the count and the exit code still say so.
    if summary.tally.of(RewindAction::Keep) > 0
        && let Ok(left) = rewind.preview().await
    {
        summary.items.extend(left.items.into_iter().filter(|item| item.action == RewindAction::Keep));
    }
    let title =
        format!("rewound {} to {}: {}", printable(path.to_string()), time(at), changes(&summary.tally));
    let mut text = describe(&title, &summary, effects);
    if summary.tally.change_count() > 0 {
        text +=
            &format!("To take it back, run this command with `--undo {id} --yes` in place of the time.\n");
    }
    Ok(with_verdict(Outcome::ok(text, job_json(&jobs, &summary)), &summary.tally, remedy))
}

/// Fails a rewind that leaves anything otherwise than it was.
fn with_verdict(mut outcome: Outcome, tally: &RewindTally, remedy: &str) -> Outcome {
    let kept = tally.of(RewindAction::Keep);
    if kept > 0 {
        outcome.text += remedy;
    }
    if kept + tally.of(RewindAction::Skip) + tally.of(RewindAction::RevertOlder) > 0 {
        outcome.exit = Exit::Error;
    }
    outcome
}

/// The person whose files these are: an administrator names them with `--namespace`.
fn person(session: &Session) -> Option<Login> {
    match &session.name {
        NamespaceRef::Home(login) => Some(login.clone()),
        _ => session.login().ok().cloned(),
    }
}

/// A device that has been signed out can still be named by its id.
async fn device(session: &Session, login: Option<&Login>, name: &str) -> Result<DeviceId> {
    if let Ok(id) = name.parse() {
        return Ok(DeviceId(id));
    }
    let login = login.ok_or_else(|| Error::invalid("name the device by its id"))?;
    let devices = session.cluster.list_devices(login).await?;
    match Vec::from_iter(devices.iter().filter(|device| device.name == name))[..] {
        [device] => Ok(device.id),
        [] => Err(Error::invalid(format!("{login} has no device {name:?}: see `cloudsync device list`"))),
        _ => Err(Error::invalid(format!(
            "several devices are called {name:?}: use the id from `cloudsync device list`"
        ))),
    }
}

fn changes(tally: &RewindTally) -> String {
    counted(tally.change_count(), "change")
}

fn describe(title: &str, preview: &RewindPreview, effects: [&str; 8]) -> String {
    let mut text = format!("{title}\n");
    for (action, effect) in
        RewindAction::ALL.into_iter().zip(effects).filter(|(action, _)| preview.tally.of(*action) > 0)
    {
        let (count, items) = (
            preview.tally.of(action),
            Vec::from_iter(preview.items.iter().filter(|item| item.action == action)),
        );
        text += &format!("  {count} {effect}\n");
        for item in &items {
            let detail = match action {
                _ if item.detail.is_empty() => String::new(),
                RewindAction::Move => format!(" (now {})", item.detail),
                _ => format!(" ({})", item.detail),
            };
            text += &format!("      {}\n", printable(format!("{}{detail}", item.path)));
        }
        if (1..count).contains(&(items.len() as u64)) {
            text += &format!("      and {} more\n", count - items.len() as u64);
        }
    }
    text
}

fn as_json(path: &Path, at: Millis, preview: &RewindPreview) -> Value {
    let counts = Value::from_iter(RewindAction::ALL.map(|action| (action.name(), preview.tally.of(action))));
    let items = preview
        .items
        .iter()
        .map(|item| json!({ "action": item.action.name(), "path": item.path, "detail": item.detail }));
    let (path, items) = (path.to_string(), Value::from_iter(items));
    json!({ "path": path, "time_ms": at.0, "changes": preview.tally.change_count(), "counts": counts, "items": items })
}

fn job_json(jobs: &RewindJobs, summary: &RewindPreview) -> Value {
    let job = jobs.first();
    let mut json = as_json(&jobs.path(), job.scope.request.time, summary);
    (json["id"], json["by"], json["started_ms"]) =
        (job.id.into(), job.by.as_str().into(), job.started.0.into());
    json["done"] = jobs.has_ended().into();
    json
}

fn listing(all: &[RewindJobs]) -> Outcome {
    let mut table = Table::new(&[">id", "started", "by", "back to", ">changes", "state", "path"]);
    for jobs in all {
        let (job, state) = (jobs.first(), if jobs.has_ended() { "done" } else { "running" });
        let (to, count) = (time(job.scope.request.time), jobs.summary().tally.change_count().to_string());
        table.row([
            job.id.to_string(),
            time(job.started),
            job.by.clone(),
            to,
            count,
            state.to_owned(),
            jobs.path().to_string(),
        ]);
    }
    Outcome::ok(table.render(), all.iter().map(|jobs| job_json(jobs, &jobs.summary())).collect())
}

/// Runs an `alarm` subcommand.
pub async fn alarm(session: &Session, command: AlarmCommand) -> Result<Outcome> {
    let home = session.namespace_id().await?;
    let mut alarms = session.cluster.list_alarms(home).await?;
    if let AlarmCommand::Dismiss { device } = command {
        session.cluster.dismiss_alarm(home, DeviceId(device)).await?;
        return Ok(Outcome::ok(
            format!("dismissed the alarm about device {device}"),
            json!({ "device": device }),
        ));
    }
    alarms.retain(|alarm| !alarm.is_dismissed);
    let devices = match session.login() {
        Ok(login) if !alarms.is_empty() => session.cluster.list_devices(login).await.unwrap_or_default(),
        _ => Vec::new(),
    };
    let name_of =
        |alarm: &Alarm| devices.iter().find(|device| device.id == alarm.device).map(|device| &device.name);
    let place = |alarm: &Alarm| match alarm.namespace == home && session.has_default_namespace() {
        true => String::new(),
        false => format!(" --namespace id:{}", alarm.namespace),
    };
    let command = |alarm: &Alarm| {
        format!("cloudsync{} rewind / --device {} --to {} --yes", place(alarm), alarm.device, alarm.since.0)
    };
    let as_text = |alarm: &Alarm| {
        let (did, files) = (
            if alarm.kind == AlarmKind::Encryption { "encrypted" } else { "deleted" },
            counted(alarm.count, "file"),
        );
        let (Alarm { device, author, example, .. }, since) = (alarm, time(alarm.since));
        let name = name_of(alarm).map(|name| format!(" (\"{}\")", printable(name))).unwrap_or_default();
        let what = format!(
            "device {device}{name} of {author} has {did} at least {files} since {since}, such as {}",
            printable(example)
        );
        format!("{what}.\n  If you did not mean it, sign the device out, and run: {}\n", command(alarm))
    };
    let as_json = |alarm: &Alarm| {
        json!({
            "namespace": alarm.namespace.0,
            "device": alarm.device.0,
            "device_name": name_of(alarm),
            "by": alarm.author,
            "kind": if alarm.kind == AlarmKind::Encryption { "encryption" } else { "deletion" },
            "since_ms": alarm.since.0,
            "raised_ms": alarm.raised.0,
            "files": alarm.count,
            "example": alarm.example,
            "rewind": command(alarm),
        })
    };
    let (text, exit) = match alarms.is_empty() {
        true => ("no open alarm".to_owned(), Exit::Ok),
        false => (alarms.iter().map(as_text).collect(), Exit::Degraded),
    };
    Ok(Outcome { exit, ..Outcome::ok(text, alarms.iter().map(as_json).collect()) })
}
