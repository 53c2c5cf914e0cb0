//! `mkdir`, `mv`, `cp`, `ln` and `rm`.

use client::drive::EntryKind;
use client::drive::reword;
use client::{Drive, SharingLoss};
use device::Session;
use proto::namespace::{Attributes, Entry, Expect, NewContent, Op};
use proto::retention::RetentionFound;
use serde_json::{Value, json};
use types::{Error, Millis, Name, Nanos, Path, VersionId, counted, escape_control_chars, printable};

use super::sources::refuse_namesakes;
use crate::args::{PathList, Remote};
use crate::exit::{Failure, Result};
use crate::output::{Outcome, size, time};

/// Creates a directory.
pub async fn mkdir(session: &Session, path: &Path, parents: bool) -> Result<Outcome> {
    let op = Op::Mkdir { path: path.clone(), parents, attributes: attributes(session) };
    let done = session.drive().await?.apply(op).await?;
    Ok(Outcome::ok("", json!({ "path": path.to_string(), "inode": done.inode.0 })))
}

/// Renames entries, or moves them into an existing directory. With `force`, an existing target goes to the trash;
/// otherwise it is an error.
pub async fn mv(session: &Session, paths: &PathList<Remote>, force: bool) -> Result<Outcome> {
    let drive = session.drive().await?;
    let into = destination(&drive, paths).await?;
    let mut done = Vec::new();
    for source in &paths.sources {
        done.push(move_one(&drive, &source.path, &into, force).await);
    }
    combine("mv", &paths.sources, done)
}

async fn move_one(drive: &Drive, source: &Path, into: &Remote, force: bool) -> Result<Outcome> {
    let (_, name) = source
        .split_last()
        .ok_or_else(|| Failure::from(Error::invalid("/ cannot be moved: move its contents instead")))?;
    let target = target_of(into, name)?;
    let ((from, inner), (to, _)) = (drive.resolve_entry(source).await?, drive.resolve_entry(&target).await?);
    // The move itself reports any failure.
    let loss = to.sharing_loss(&from, &inner).await;
    let done = drive.rename(source, &target, if force { Expect::Any } else { Expect::Absent }).await?;
    let mut outcome = Outcome::ok("", json!({ "path": target.to_string(), "inode": done.inode.0 }));
    let ended = match loss {
        Ok(SharingLoss::Certain) => {
            outcome.json["ended_sharing"] = true.into();
            format!(
                "links or shares of {source} have ended, since you or their makers may not share in its new folder"
            )
        }
        Ok(SharingLoss::Unknown) => {
            format!("any links and shares that others had made of {source} have ended")
        }
        _ => return Ok(outcome),
    };
    outcome.warnings.push(format!("{ended}: `cloudsync restore` brings the original back with them"));
    Ok(outcome)
}

/// Copies files and links, and directories if `recursive`.
pub async fn cp(
    session: &Session,
    paths: &PathList<Remote>,
    version: Option<VersionId>,
    recursive: bool,
) -> Result<Outcome> {
    let drive = session.drive().await?;
    let into = destination(&drive, paths).await?;
    let mut done = Vec::new();
    for source in &paths.sources {
        done.push(copy_one(&drive, &source.path, &into, (version, recursive)).await);
    }
    combine("cp", &paths.sources, done)
}

async fn copy_one(
    drive: &Drive,
    source: &Path,
    into: &Remote,
    (version, recursive): (Option<VersionId>, bool),
) -> Result<Outcome> {
    let (_, name) = source.split_last().ok_or_else(|| Error::invalid("/ cannot be copied"))?;
    let target = target_of(into, name)?;
    let shown = target.to_string();
    let Some(folder) = drive.stat(source).await?.filter(|found| found.kind() == EntryKind::Folder) else {
        let done =
            drive.apply(Op::Copy { source: source.clone(), version, target, expect: Expect::Absent }).await?;
        return Ok(Outcome::ok("", json!({ "path": shown, "inode": done.inode.0 })));
    };
    if !recursive {
        let text = format!("{source} is a directory: to copy all of it, use -r");
        return Err(Failure::from(Error::invalid(text)));
    }
    let copied = drive.copy_folder(folder, drive, &target).await?;
    let failures = Vec::from_iter(copied.failures.iter().map(|e| e.message().to_owned()));
    let closed = Vec::from_iter(copied.closed.iter().map(Path::to_string));
    let json = json!({ "path": shown, "entries": copied.count, "failures": failures, "closed": closed });
    let text = match failures.len() + closed.len() {
        0 => String::new(),
        left => format!("copied {} to {}; {left} left out", counted(copied.count, "item"), printable(&shown)),
    };
    let left_out =
        |path: &String| Error::denied(format!("{} is closed to you, and was left out", printable(path)));
    Ok(Outcome::ok(text, json).leaving(copied.failures).leaving(closed.iter().map(left_out)))
}

/// The destination, marked as a directory if it is one. Multiple sources need one, and a name each.
async fn destination(drive: &Drive, PathList { sources, target }: &PathList<Remote>) -> Result<Remote> {
    let named = sources.iter().filter_map(|Remote { path, .. }| {
        path.names().last().map(|name| (printable(path.to_string()), name.clone()))
    });
    refuse_namesakes(named, &target.path)?;
    let (namespace, at) = drive.resolve(&target.path).await?;
    let found = namespace.look_for(&at).await.map_err(|e| reword(e, &at, &target.path))?;
    let is_dir = at.is_root() || found.as_ref().is_some_and(Entry::is_dir);
    match found {
        _ if is_dir || sources.len() == 1 => Ok(Remote { is_dir: is_dir || target.is_dir, ..target.clone() }),
        Some(_) => {
            Err(Error::exists(format!("{} is not a directory: multiple sources require one", target.path))
                .into())
        }
        None => {
            Err(Error::not_found(format!("there is no directory {}: create it first", target.path)).into())
        }
    }
}

fn target_of(into: &Remote, name: &Name) -> types::Result<Path> {
    if into.is_dir { into.path.join(name.clone()) } else { Ok(into.path.clone()) }
}

/// Combines per-source results. A failure is reported without affecting the other sources.
fn combine(verb: &str, sources: &[Remote], mut done: Vec<Result<Outcome>>) -> Result<Outcome> {
    if done.len() == 1 {
        return done.pop().expect("the length was just checked");
    }
    let (mut all, mut texts, mut values) = (Outcome::default(), Vec::new(), Vec::new());
    for (source, one) in sources.iter().zip(done) {
        let Outcome { text, json, left, warnings, exit } = one.unwrap_or_else(|Failure { exit, error }| {
            let error = error.context(format!("{verb} {}", source.path));
            Outcome { left: vec![Failure { exit, error }], ..Outcome::default() }
        });
        all.left.extend(left);
        texts.extend(Some(text).filter(|text| !text.is_empty()));
        values.extend(Some(json).filter(|json| !json.is_null()));
        all.warnings.extend(warnings);
        all.exit = all.exit.max(exit);
    }
    Ok(Outcome { text: texts.join("\n"), json: Value::Array(values), ..all })
}

/// Creates a symbolic link.
pub async fn ln(session: &Session, text: &str, path: &Path) -> Result<Outcome> {
    let (content, attributes) = (NewContent::Symlink { target: text.to_owned() }, attributes(session));
    let op = Op::CommitVersion { path: path.clone(), expect: Expect::Absent, content, attributes };
    let done = session.drive().await?.apply(op).await?;
    Ok(Outcome::ok("", json!({ "path": path.to_string(), "inode": done.inode.0 })))
}

/// Moves entries to the trash. Non-empty directories require `recursive`.
pub async fn rm(session: &Session, paths: &[Remote], recursive: bool) -> Result<Outcome> {
    let mut done = Vec::new();
    for path in paths {
        done.push(remove_one(session, &path.path, recursive).await);
    }
    combine("rm", paths, done)
}

async fn remove_one(session: &Session, path: &Path, recursive: bool) -> Result<Outcome> {
    if path.is_root() {
        return Err(Failure::refused("/ cannot be removed: remove its contents instead"));
    }
    let drive = session.drive().await?;
    let found = drive.entry(path).await?;
    let entry = found.stored();
    let is_own = match entry.mount() {
        Some(id) => drive.is_nested(&found, id).await?,
        None => entry.is_dir(),
    };
    let contents = if is_own { drive.contents(path).await? } else { None };
    if !recursive && contents.is_some_and(|contents| contents.entries > 0) {
        return Err(Failure::refused(format!(
            "{path} is a non-empty directory: to remove it with its contents, use -r"
        )));
    }
    let done =
        drive.apply(Op::Remove { path: path.clone(), expect: Expect::Inode(entry.inode), recursive }).await?;
    let shown = printable(path.to_string());
    if let Some(shared) = entry.mount().filter(|_| done.namespace.is_none()) {
        let text = format!(
            "removed {shown} from here only; its contents and other users are unaffected; to bring it back: cloudsync restore {}",
            quoted(path)
        );
        let json =
            json!({ "path": path.to_string(), "inode": done.inode.0, "namespace": shared.0, "bytes": 0 });
        return Ok(Outcome::ok(text, json));
    }
    let bytes = contents.map_or(entry.size, |contents| contents.totals.bytes);
    let (frees, free_ms) = match session.cluster.fetch_retention(found.volume.id()).await {
        Ok(policy) => freed(bytes, &policy, session.env.clock.wall()),
        Err(_) => (String::new(), None), // The removal itself succeeded.
    };
    let text = format!("removed {shown}; to bring it back: cloudsync restore {}{frees}", quoted(path));
    let mut json =
        json!({ "path": path.to_string(), "inode": done.inode.0, "bytes": bytes, "free_ms": free_ms });
    if let Some(shared) = entry.mount() {
        json["namespace"] = shared.0.into();
    }
    let ended = format!("what was shared in {shown} is closed to its members and links until it is restored");
    Ok(Outcome { warnings: Vec::from_iter(done.namespace.map(|_| ended)), ..Outcome::ok(text, json) })
}

/// How much space a removal will free and when, as text and as a timestamp.
fn freed(bytes: u64, found: &RetentionFound, now: Millis) -> (String, Option<u64>) {
    let RetentionFound { own, cluster, is_held } = found;
    match own.unwrap_or(*cluster).trash_ms {
        _ if bytes == 0 => (String::new(), None),
        _ if *is_held => ("\nno space will be freed: the namespace is on hold".to_owned(), None),
        None => ("\nits space is freed when the trash is emptied".to_owned(), None),
        Some(ms) => {
            let then = now.plus(ms);
            let text = format!(
                "\nfrees at most {}, after {}, or with `cloudsync trash empty`",
                size(bytes),
                time(then)
            );
            (text, Some(then.0))
        }
    }
}

/// Attributes for a new entry.
fn attributes(session: &Session) -> Attributes {
    Attributes::at(Nanos::from(session.env.clock.wall()))
}

/// A path quoted for a shell.
fn quoted(path: &Path) -> String {
    let text = path.to_string();
    let plain = |c: char| c.is_alphanumeric() || "/._-+,:@".contains(c);
    if text.chars().all(plain) {
        text
    } else if escape_control_chars(&text) == text {
        format!("'{}'", text.replace('\'', r"'\''"))
    } else {
        // Escape unprintable bytes in bash and zsh syntax.
        let byte = |byte: u8| match byte {
            b'/' | b'.' | b'_' | b'-' | b' ' => char::from(byte).to_string(),
            byte if byte.is_ascii_alphanumeric() => char::from(byte).to_string(),
            byte => format!("\\x{byte:02x}"),
        };
        format!("$'{}'", text.bytes().map(byte).collect::<String>())
    }
}

#[cfg(test)]
mod tests {
    use proto::retention::Retention;

    use super::*;
    use crate::exit::Exit;

    #[test]
    fn the_output_says_when_space_is_freed() {
        let policy = |trash_ms| Retention { trash_ms, ..Retention::default() };
        let found = |own, is_held| RetentionFound { own, cluster: policy(Some(1000)), is_held };
        for (bytes, found, want) in [
            (0, found(None, false), None),
            (5, found(None, false), Some("frees at most 5 B, after 1970-01-01 00:00:02")),
            (5, found(Some(policy(None)), false), Some("when the trash is emptied")),
            (5, found(None, true), Some("is on hold")),
        ] {
            let (text, _) = freed(bytes, &found, Millis(1000));
            assert!(want.map_or(text.is_empty(), |want| text.contains(want)), "{text}");
        }
    }

    #[test]
    fn sources_fail_independently() {
        let done = |name: &str| Ok(Outcome::ok(format!("removed {name}"), json!({ "path": name })));
        let sources =
            ["/a", "/b", "/d", "/c"].map(|text| Remote { path: Path::parse(text).unwrap(), is_dir: false });
        let combine = |done| combine("rm", &sources, done);
        assert_eq!(
            combine(vec![done("/a")]).unwrap().json["path"],
            "/a",
            "a single result keeps its usual form"
        );
        let missing = Failure::from(Error::not_found("/b does not exist"));
        let full = Failure::refused("/c is not empty");
        let all = combine(vec![done("/a"), Err(missing.clone()), done("/d"), Err(full)]).unwrap();
        assert_eq!((all.text.as_str(), all.code()), ("removed /a\nremoved /d", Exit::Unsafe));
        assert_eq!(all.reasons(), ["rm /b: /b does not exist", "rm /c: /c is not empty"]);
        assert_eq!(all.json, json!([{ "path": "/a" }, { "path": "/d" }]));
        assert_eq!(combine(vec![Err(missing.clone())]), Err(missing));
    }

    #[test]
    fn paths_can_be_pasted() {
        let quoted = |text| quoted(&Path::parse(text).unwrap());
        assert_eq!(quoted("/a/b-c.txt"), "/a/b-c.txt");
        assert_eq!(quoted("/a b"), "'/a b'");
        assert_eq!(quoted("/it's"), r"'/it'\''s'");
        assert_eq!(quoted("/$(x)"), "'/$(x)'");
        assert_eq!(quoted("/a\n'\u{202e}"), r"$'/a\x0a\x27\xe2\x80\xae'");
    }
}
