//! `admin archive`: the commands that need only the archive and the key.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use backup::archive::{
    MeetingPlace, RecoveryGoal, ScratchSpace, Timeline, is_damage, read_audit_log, verify_archive,
};
use commands::args::{ArchiveArgs, OfflineArchive, PointArgs, RestoreRequest};
use commands::exit::{self, Exit, Failure};
use commands::output::{Outcome, Table, time};
use commands::people::audit_listing;
use device::NamespaceRef;
use env::Env;
use node::RealPlatform;
use node::config::{NodeConfig, UpFlags, variables};
use node::rebuild::{ArchiveAccess, KEY_FILE, Rebuilt, rebuild, rebuild_metadata, scratch_space};
use serde_json::json;
use types::{Error, ErrorKind, Millis, NodeId, Result, counted};

use super::archive::{REHEARSAL, access, checked, damage_lines, drill_json};
use super::archive_get::get;
use super::restored::{advice_to_forget, with_differences};

/// Runs a command.
pub async fn run(env: &Env, namespace: &NamespaceRef, command: OfflineArchive) -> exit::Result<Outcome> {
    let (OfflineArchive::Restore { archive: args, .. }
    | OfflineArchive::Get { archive: args, .. }
    | OfflineArchive::Audit { archive: args, .. }
    | OfflineArchive::Points { archive: args }
    | OfflineArchive::Verify { archive: args }) = &command;
    let (location, variables) = access(&args.place)?;
    let access = ArchiveAccess { location: &location, variables: &variables, key: args.key.as_deref() };
    if let OfflineArchive::Restore { point, data, read_only, keep_disks, node, machines, meet, .. } = &command
    {
        let (config, goal) = (configuration(env, args, data)?, goal(env, point)?);
        let platform = Arc::new(RealPlatform::new(env.clone()));
        let place = meet.as_deref().zip(*machines).map(meeting_place).transpose()?;
        let done = match keep_disks {
            true => rebuild_metadata(env, (platform, &config), &access, (goal, node.map(NodeId))).await,
            false => rebuild(env, (platform, &config), &access, (goal, !read_only), place.as_ref()).await,
        };
        let done = done.map_err(|error| refusal(error, *keep_disks))?;
        let next = next_steps(&done, (args.config.as_deref(), data), &config, (*keep_disks, place.as_ref()))
            + if *read_only { REHEARSAL } else { "" };
        return Ok(with_differences(restored(&done, goal, &next), &done.differences, &config));
    }
    let (archive, _, unlocking) = access.open(env, &configuration(env, args, Path::new("."))?).await?;
    let timeline = Timeline::open(&archive).await?;
    let scratch = Scratch::new(env);
    Ok(match &command {
        OfflineArchive::Get { path, dest, point, .. } => {
            let source = (&timeline, &scratch.space, &unlocking.key);
            get(env, source, (namespace, &path.path, goal(env, point)?), dest).await?
        }
        &OfflineArchive::Audit { moment, .. } => {
            let point = PointArgs { moment, accept_missing_content: false, accept_damage: false };
            let (at, events) = read_audit_log(&timeline, &scratch.space, goal(env, &point)?).await?;
            let listing = audit_listing(&events);
            Outcome {
                text: format!("{}\nThat is the log of {}.", listing.text.trim_end(), time(at)),
                ..listing
            }
        }
        OfflineArchive::Verify { .. } => {
            match verify_archive(env, &timeline, &scratch.space, &unlocking.key, true).await {
                Ok(report) => {
                    Outcome::ok(format!("the archive is intact: {}", checked(&report)), drill_json(&report))
                }
                Err(e) if is_damage(&e) => {
                    let json = json!({ "passed": false, "problem": e.message() });
                    Outcome {
                        exit: Exit::Degraded,
                        ..Outcome::ok(format!("the archive is damaged: {}", damage_lines(e.message())), json)
                    }
                }
                Err(e) => return Err(e.into()),
            }
        }
        _ => points(&timeline).await?,
    })
}

/// `admin backup restore`, for an archive: restores its newest point, or that of the named base.
pub async fn restore_as_backup(
    env: &Env,
    request: &RestoreRequest,
    config: &NodeConfig,
) -> exit::Result<Outcome> {
    let ((location, variables), own_key) = (access(&request.place)?, config.data.join(KEY_FILE));
    let key = request.key.as_deref().or(Some(own_key.as_path()).filter(|path| env.disk.exists(path)));
    let access = ArchiveAccess { location: &location, variables: &variables, key };
    if let Some(name) = &request.name {
        backup::find(&access.open(env, config).await?.0.as_backups(), Some(name)).await?;
    }
    let goal =
        RecoveryGoal { time: request.name.as_deref().map(backup::creation_time), ..RecoveryGoal::default() };
    let platform = Arc::new(RealPlatform::new(env.clone()));
    let done = rebuild_metadata(env, (platform, config), &access, (goal, request.node.map(NodeId))).await;
    let done = done.map_err(|error| refusal(error, true))?;
    let next = next_steps(&done, (request.config.as_deref(), &request.data), config, (true, None));
    Ok(with_differences(restored(&done, goal, &next), &done.differences, config))
}

fn refusal(error: Error, has_disks: bool) -> Failure {
    if error.kind() == ErrorKind::Exists || (has_disks && error.kind() == ErrorKind::Conflict) {
        Failure { exit: Exit::Unsafe, error }
    } else {
        error.into()
    }
}

fn meeting_place((place, machine_count): (&str, u16)) -> Result<MeetingPlace> {
    let ((location, variables), report) = (access(place)?, Arc::new(|text: &str| eprintln!("{text}")));
    Ok(MeetingPlace { location, variables, machine_count: machine_count.into(), report })
}

fn configuration(env: &Env, args: &ArchiveArgs, data: &Path) -> Result<NodeConfig> {
    match &args.config {
        Some(path) => crate::serve::load(env, path),
        None => UpFlags { data: Some(std::path::absolute(data)?), ..UpFlags::default() }.load(
            &*env.disk,
            &variables(),
            |_| true,
        ),
    }
}

fn goal(env: &Env, point: &PointArgs) -> Result<RecoveryGoal> {
    let (now, PointArgs { moment, accept_missing_content, accept_damage }) = (env.clock.wall(), *point);
    Ok(RecoveryGoal {
        time: super::archive::past_time(moment, now)?,
        accepts_missing_content: accept_missing_content,
        accepts_damage: accept_damage,
    })
}

/// Scratch space in the system's temporary directory.
struct Scratch {
    space: ScratchSpace,
    env: Env,
    dir: PathBuf,
}

impl Scratch {
    fn new(env: &Env) -> Self {
        let dir = std::env::temp_dir().join(format!("cloudsync-archive-{:016x}", env.random.u64()));
        let space = scratch_space(env, Arc::new(RealPlatform::new(env.clone())), dir.clone());
        // The rows hold names and password hashes.
        let _ = env.disk.create_dir_all(&dir).and_then(|()| env.disk.set_attributes(&dir, Some(0o700), None));
        Self { space, env: env.clone(), dir }
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        let _ = self.env.disk.remove_dir_all(&self.dir);
    }
}

fn restored(rebuilt: &Rebuilt, goal: RecoveryGoal, next: &str) -> Outcome {
    let Rebuilt { node, time: at, newest, damage, .. } = rebuilt;
    let mut text = format!("node {node} has the cluster as it was at {}.\n", time(*at));
    if goal.time.is_none() && newest > at {
        text += &format!(
            "The archive goes on until {}, but lacks the content of those changes.\n",
            time(*newest)
        );
    }
    if goal.time.is_some_and(|goal| goal.0 / 1000 > at.0 / 1000) {
        text += "That is the last point before the time that you named; `cloudsync admin archive points` lists them.\n";
    }
    text += next;
    let json = json!({ "node": node.0, "time_ms": at.0, "newest_ms": newest.0 });
    let later = format!(
        "the archive has gone on since {}: later revocations, holds and erasures are not in force",
        time(*newest)
    );
    let warnings = damage.iter().map(|e| e.message().to_owned()).chain(rebuilt.is_outdated.then_some(later));
    Outcome { warnings: warnings.collect(), ..Outcome::ok(text, json) }
}

fn next_steps(
    done: &Rebuilt,
    (file, data): (Option<&Path>, &Path),
    config: &NodeConfig,
    (has_disks, place): (bool, Option<&MeetingPlace>),
) -> String {
    let rest = match place {
        Some(MeetingPlace { location, machine_count, .. }) => &format!(
            "and the same on the others: each of the {machine_count} has the only copy of its share until the cluster \
             is healthy. Then delete {location}, and add further nodes with join tokens"
        ),
        None if has_disks => "then all other nodes",
        None => "and add the other nodes with join tokens",
    };
    let start = match file {
        Some(path) => format!("Start it with `cloudsync node --config {}`, {rest}.\n", path.display()),
        None => format!("Start it with `cloudsync up --data {}`.\n", data.display()),
    };
    let (profile, count) = (config.cluster.profile, config.disks.len());
    let state = match has_disks {
        true => "It takes in what the disks hold, and fetches only the rest from the archive".to_owned(),
        false if place.is_some() => format!(
            "With {} disks among them, they serve all files, and fetch content from the archive",
            profile.n()
        ),
        false if file.is_some() && count < profile.n() => format!(
            "It has {}, and the profile {profile} needs {}. It serves larger files and fetches content only once those have joined",
            counted(count as u64, "disk"),
            profile.n()
        ),
        false => "It serves at once, and fetches content from the archive".to_owned(),
    };
    format!(
        "{}{start}{state}; `cloudsync admin archive status` shows how far it is.\n",
        advice_to_forget(&done.others)
    )
}

async fn points(timeline: &Timeline) -> Result<Outcome> {
    let (spans, mut table) = (timeline.spans().await?, Table::new(&["point", "and every second until"]));
    let end = |from: Millis, until: Millis| if until > from { time(until) } else { String::new() };
    spans.iter().for_each(|span| table.row([time(span.from), end(span.from, span.until)]));
    Ok(Outcome::ok(
        table.render(),
        spans.iter().map(|span| json!({ "from_ms": span.from.0, "until_ms": span.until.0 })).collect(),
    ))
}
