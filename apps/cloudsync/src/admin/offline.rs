//! `admin archive`: the commands that need only the archive and the key.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use backup::archive::{
    ArchivedEntry, ArchivedFiles, Recovery, RecoveryGoal, ScratchSpace, Timeline, is_damage, verify_archive,
};
use commands::args::{ArchiveArgs, OfflineArchive, PointArgs};
use commands::exit::{self, Exit, Failure};
use commands::output::{Outcome, Table, size, time};
use device::NamespaceRef;
use env::{Env, OpenMode};
use futures::stream::{self, StreamExt, TryStreamExt};
use node::RealPlatform;
use node::config::{NodeConfig, UpFlags, variables};
use node::rebuild::{ArchiveAccess, Rebuilt, advised, rebuild, scratch_space};
use proto::namespace::Kind;
use serde_json::json;
use types::{Error, ErrorKind, Millis, Name, Result, counted, printable};

use super::archive::{access, checked, drill_json};
use crate::limits::ARCHIVE_FILES_IN_FLIGHT;

/// Runs a command.
pub async fn run(env: &Env, namespace: &NamespaceRef, command: OfflineArchive) -> exit::Result<Outcome> {
    let (OfflineArchive::Restore { archive: args, .. }
    | OfflineArchive::Get { archive: args, .. }
    | OfflineArchive::Points { archive: args }
    | OfflineArchive::Verify { archive: args }) = &command;
    let (location, variables) = access(&args.place)?;
    let access = ArchiveAccess { location: &location, variables: &variables, key: args.key.as_deref() };
    if let OfflineArchive::Restore { point, data, read_only, .. } = &command {
        let (config, goal) = (configuration(env, args, data)?, goal(env, point)?);
        let done =
            rebuild(env, (Arc::new(RealPlatform::new(env.clone())), &config), &access, (goal, !read_only))
                .await;
        let refusal = |error: Error| {
            if error.kind() == ErrorKind::Exists {
                Failure { exit: Exit::Unsafe, error }
            } else {
                error.into()
            }
        };
        return Ok(restored(&done.map_err(refusal)?, goal, args, data));
    }
    let (archive, _, unlocking) = access.open(env, &configuration(env, args, Path::new("."))?).await?;
    let timeline = Timeline::open(&archive).await?;
    let scratch = Scratch::new(env);
    Ok(match &command {
        OfflineArchive::Get { path, dest, point, .. } => {
            let recovery =
                Recovery::of(&timeline, &scratch.space, goal(env, point)?).await.map_err(advised)?;
            get(env, &ArchivedFiles::new(&archive, recovery, &unlocking.key)?, (namespace, &path.path), dest)
                .await?
        }
        OfflineArchive::Verify { .. } => match verify_archive(env, &timeline, &scratch.space, true).await {
            Ok(report) => {
                Outcome::ok(format!("the archive is intact: {}", checked(&report)), drill_json(&report))
            }
            Err(e) if is_damage(&e) => {
                let json = json!({ "passed": false, "problem": e.message() });
                Outcome {
                    exit: Exit::Degraded,
                    ..Outcome::ok(format!("the archive is damaged: {}", e.message()), json)
                }
            }
            Err(e) => return Err(e.into()),
        },
        _ => points(&timeline).await?,
    })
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
    if let Some(later) = moment.time(now).filter(|time| *time > now) {
        return Err(Error::invalid(format!(
            "{} is in the future: leave the time out for the newest point",
            time(later)
        )));
    }
    Ok(RecoveryGoal {
        time: moment.time(now),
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

fn restored(rebuilt: &Rebuilt, goal: RecoveryGoal, args: &ArchiveArgs, data: &Path) -> Outcome {
    let Rebuilt { node, time: at, newest, damage } = rebuilt;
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
    text += &match &args.config {
        Some(path) => format!(
            "Start it with `cloudsync node --config {}`, and add the other nodes with join tokens.\n",
            path.display()
        ),
        None => format!("Start it with `cloudsync up --data {}`.\n", data.display()),
    };
    text += "It serves at once, and fetches content from the archive; `cloudsync admin archive status` shows how far it is.\n";
    let json = json!({ "node": node.0, "time_ms": at.0, "newest_ms": newest.0 });
    Outcome { warnings: damage.iter().map(|e| e.message().to_owned()).collect(), ..Outcome::ok(text, json) }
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

async fn get(
    env: &Env,
    files: &Arc<ArchivedFiles>,
    (namespace, path): (&NamespaceRef, &types::Path),
    dest: &Path,
) -> Result<Outcome> {
    let id = match namespace {
        NamespaceRef::Name(name) => files.namespace(name)?,
        NamespaceRef::Home(login) => files.home(login)?,
        NamespaceRef::Id(id) => *id,
    };
    let (entries, mut links) = (files.walk(id, path)?, Vec::new());
    let save =
        |entry: ArchivedEntry| async move { Ok::<_, Error>((save(env, files, &entry, dest).await, entry)) };
    let mut saved = stream::iter(entries).map_ok(save).try_buffer_unordered(ARCHIVE_FILES_IN_FLIGHT);
    let (mut count, mut bytes, mut failures) = (0, 0, Vec::new());
    let failure = |entry: &ArchivedEntry, e: Error| format!("{}: {}", printable(&entry.path), e.message());
    while let Some((outcome, entry)) = saved.try_next().await? {
        match (outcome, entry.kind) {
            (Err(e), _) => failures.push(failure(&entry, e)),
            (Ok(_), Kind::File) => (count, bytes) = (count + 1, bytes + entry.size),
            (Ok(local), Kind::Symlink) => links.push((local, entry)),
            (Ok(_), Kind::Dir) => {}
        }
    }
    // Last, so that nothing is written through one.
    for (local, entry) in links {
        failures.extend(
            env.disk.symlink(Path::new(&entry.target), &local).err().map(|e| failure(&entry, e.into())),
        );
    }
    let Recovery { then, damage, .. } = files.recovery();
    let text = format!(
        "read {} ({}) of {} into {}",
        counted(count, "file"),
        size(bytes),
        time(then.time),
        dest.display()
    );
    let json = json!({ "time_ms": then.time.0, "files": count, "bytes": bytes, "failures": failures });
    let exit = if failures.is_empty() { Exit::Ok } else { Exit::Error };
    failures.extend(damage.iter().map(|e| e.message().to_owned()));
    Ok(Outcome { text, json, warnings: failures, exit })
}

/// Creates a folder or file, or the folder of a link. A file gets its name only when it is whole.
async fn save(env: &Env, files: &Arc<ArchivedFiles>, entry: &ArchivedEntry, dest: &Path) -> Result<PathBuf> {
    let names: Result<Vec<Name>> = entry.path.trim_end_matches('/').split('/').map(Name::parse).collect();
    let (local, disk) = (names?.iter().fold(dest.to_owned(), |dir, name| dir.join(name.as_str())), &env.disk);
    disk.create_dir_all(if entry.kind == Kind::Dir { &local } else { local.parent().unwrap_or(dest) })?;
    if entry.kind != Kind::File {
        return Ok(local);
    }
    if disk.metadata(&local).is_ok() {
        return Err(Error::exists("there is a file with this name, which was left as it is"));
    }
    let partial = local.with_file_name(format!(".cloudsync-{:016x}.partial", env.random.u64()));
    let write = async {
        let (file, mut bytes, mut offset) = (disk.open(&partial, OpenMode::CreateNew)?, files.read(entry), 0);
        while let Some(piece) = bytes.next().await.transpose()? {
            file.write_at(&[&piece], offset)?;
            offset += piece.len() as u64;
        }
        let mode = entry
            .attributes
            .mode
            .map_or(if entry.attributes.executable { 0o755 } else { 0o644 }, |mode| mode & 0o777);
        disk.set_attributes(&partial, Some(mode), Some(entry.attributes.modified))?;
        Ok::<_, Error>(disk.rename(&partial, &local)?)
    };
    write.await.inspect_err(|_| drop(disk.remove_file(&partial))).map(|()| local)
}
