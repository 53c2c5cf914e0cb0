//! `mkdir`, `mv`, `cp`, `ln` and `rm`.

use std::sync::Arc;

use client::{Namespace, list_tree, mount_of};
use futures::stream::{self, StreamExt};
use proto::namespace::{Attributes, Done, Expect, Kind, Mode, NewContent, Op};
use proto::retention::RetentionFound;
use serde_json::{Value, json};
use types::limits::BATCH_OP_COUNT_MAX;
use types::{Error, Millis, Name, Nanos, Path, VersionId, escape_control_chars, printable};

use super::{follow, follow_to_entry, rebase, resolve_target};
use crate::args::{PathList, Remote};
use crate::exit::{Exit, Failure, Result};
use crate::output::{Outcome, size, time};
use crate::session::Session;

/// Maximum number of concurrent file copies between namespaces.
const FILES_IN_FLIGHT: usize = 16;

/// Creates a directory.
pub async fn mkdir(session: &Session, path: &Path, parents: bool) -> Result<Outcome> {
    let (namespace, at) = follow(session, path).await?;
    let op = Op::Mkdir { path: at, parents, attributes: attributes(session) };
    let done = change(&namespace, op).await?;
    Ok(Outcome::ok("", json!({ "path": path.to_string(), "inode": done.inode.0 })))
}

/// A destination's namespace, resolved path and requested path.
struct Destination<'a> {
    namespace: Arc<Namespace>,
    at: Remote,
    requested: &'a Path,
}

impl Destination<'_> {
    /// The resolved and requested destination paths for `name`.
    async fn resolve_target(&self, name: &Name) -> types::Result<(Path, Path)> {
        let target = resolve_target(&self.namespace, &self.at, name).await?;
        let shown_path = rebase(self.requested, &self.at.path, &target)?;
        Ok((target, shown_path))
    }
}

/// Renames entries, or moves them into an existing directory. With `force`, an existing target goes to the trash;
/// otherwise it is an error.
pub async fn mv(session: &Session, paths: &PathList<Remote>, force: bool) -> Result<Outcome> {
    let into = destination(session, paths).await?;
    let mut done = Vec::new();
    for source in &paths.sources {
        done.push(move_one(session, &source.path, &into, force).await);
    }
    combine(done)
}

async fn move_one(session: &Session, source: &Path, into: &Destination<'_>, force: bool) -> Result<Outcome> {
    let (_, name) = source
        .split_last()
        .ok_or_else(|| Failure::from(Error::invalid("/ cannot be moved: move its contents instead")))?;
    let (namespace, from) = follow_to_entry(session, source).await?;
    let (target, shown_path) = into.resolve_target(name).await?;
    let replace = if force { Expect::Any } else { Expect::Absent };
    let done = if namespace.id() == into.namespace.id() {
        change(&namespace, Op::Rename { source: from, expect: Expect::Any, target, replace }).await?
    } else {
        into.namespace.move_from(&session.blocks(), (&namespace, &from), (&target, replace)).await?
    };
    Ok(Outcome::ok("", json!({ "path": shown_path.to_string(), "inode": done.inode.0 })))
}

/// Copies files and links, and directories if `recursive`.
pub async fn cp(
    session: &Session,
    paths: &PathList<Remote>,
    version: Option<VersionId>,
    recursive: bool,
) -> Result<Outcome> {
    let into = destination(session, paths).await?;
    let mut done = Vec::new();
    for source in &paths.sources {
        done.push(copy_one(session, &source.path, &into, (version, recursive)).await);
    }
    combine(done)
}

async fn copy_one(
    session: &Session,
    source: &Path,
    into: &Destination<'_>,
    (version, recursive): (Option<VersionId>, bool),
) -> Result<Outcome> {
    let (_, name) = source.split_last().ok_or_else(|| Error::invalid("/ cannot be copied"))?;
    let (from, at) = follow(session, source).await?;
    let (target, shown_path) = into.resolve_target(name).await?;
    let is_dir = from.stat(&at).await?.is_some_and(|found| found.kind == Kind::Dir);
    if !is_dir {
        let expect = Expect::Absent;
        let done = if from.id() == into.namespace.id() {
            change(&from, Op::Copy { source: at, version, target, expect }).await?
        } else {
            into.namespace.copy_from(&session.blocks(), (&from, &at, version), (&target, expect)).await?
        };
        return Ok(Outcome::ok("", json!({ "path": shown_path.to_string(), "inode": done.inode.0 })));
    }
    if !recursive {
        let text = format!("{source} is a directory: to copy all of it, use -r");
        return Err(Failure::from(Error::invalid(text)));
    }
    if from.id() == into.namespace.id() && target.is_within(&at) {
        let text = format!("{source} cannot be copied into itself ({shown_path})");
        return Err(Failure::from(Error::invalid(text)));
    }
    copy_tree(session, (&from, &at), (&into.namespace, &target), &shown_path).await
}

/// Creates each directory before its contents.
async fn copy_tree(
    session: &Session,
    (from, source): (&Namespace, &Path),
    (to, target): (&Namespace, &Path),
    shown_path: &Path,
) -> Result<Outcome> {
    if to.stat(target).await?.is_some() {
        return Err(Failure::from(Error::exists(format!("{shown_path} exists: choose another name"))));
    }
    let (mut ops, mut files) = (Vec::new(), Vec::new());
    for (path, entry) in list_tree(from, source).await? {
        let copy = rebase(target, source, &path)?;
        match entry.kind {
            Kind::Dir => ops.push(Op::Mkdir { path: copy, parents: false, attributes: entry.attributes }),
            _ if from.id() != to.id() => files.push((path, copy)),
            _ => ops.push(Op::Copy { source: path, version: None, target: copy, expect: Expect::Absent }),
        }
    }
    let (mut copied, mut warnings) = (0, Vec::new());
    let mut count = |result: types::Result<Done>| match result {
        Ok(_) => copied += 1,
        Err(e) => warnings.push(e.message().to_owned()),
    };
    while !ops.is_empty() {
        let next: Vec<Op> = ops.drain(..ops.len().min(BATCH_OP_COUNT_MAX)).collect();
        to.apply_all(Mode::PerItem, next).await?.into_iter().for_each(&mut count);
    }
    let blocks = session.blocks();
    let copies =
        files.iter().map(|(path, copy)| to.copy_from(&blocks, (from, path, None), (copy, Expect::Absent)));
    let mut copies = stream::iter(copies).buffer_unordered(FILES_IN_FLIGHT);
    while let Some(done) = copies.next().await {
        count(done);
    }
    let json = json!({ "path": shown_path.to_string(), "entries": copied, "failures": warnings });
    let exit = if warnings.is_empty() { Exit::Ok } else { Exit::Error };
    Ok(Outcome { text: String::new(), json, warnings, exit })
}

/// Resolves the destination. Multiple sources require an existing directory.
async fn destination<'a>(session: &Session, paths: &'a PathList<Remote>) -> Result<Destination<'a>> {
    let PathList { sources, target } = paths;
    let (namespace, at) = follow(session, &target.path).await?;
    let into = Destination { namespace, at: Remote { path: at, ..target.clone() }, requested: &target.path };
    if sources.len() == 1 {
        return Ok(into);
    }
    match into.namespace.look_for(&into.at.path).await? {
        Some(found) if found.kind != Kind::Dir => {
            let text = format!("{} is not a directory: multiple sources require one", target.path);
            Err(Failure::from(Error::exists(text)))
        }
        None if !into.at.path.is_root() => {
            let text = format!("there is no directory {}: create it first", target.path);
            Err(Failure::from(Error::not_found(text)))
        }
        _ => Ok(Destination { at: Remote { is_dir: true, ..into.at }, ..into }),
    }
}

/// Combines per-source results. A failure is reported without affecting the other sources.
pub(super) fn combine(mut done: Vec<Result<Outcome>>) -> Result<Outcome> {
    if done.len() == 1 {
        return done.pop().expect("the length was just checked");
    }
    let (mut all, mut texts, mut values) = (Outcome::default(), Vec::new(), Vec::new());
    for one in done {
        let Outcome { text, json, warnings, exit } = one.unwrap_or_else(|failure| Outcome {
            warnings: vec![failure.error.message().to_owned()],
            exit: failure.exit,
            ..Outcome::default()
        });
        texts.extend(Some(text).filter(|text| !text.is_empty()));
        values.extend(Some(json).filter(|json| !json.is_null()));
        all.warnings.extend(warnings);
        all.exit = all.exit.max(exit);
    }
    Ok(Outcome { text: texts.join("\n"), json: Value::Array(values), ..all })
}

/// Creates a symbolic link.
pub async fn ln(session: &Session, text: &str, path: &Path) -> Result<Outcome> {
    let (namespace, at) = follow_to_entry(session, path).await?;
    let attributes = attributes(session);
    let content = NewContent::Symlink { target: text.to_owned() };
    let op = Op::CommitVersion { path: at, expect: Expect::Absent, content, attributes };
    let done = change(&namespace, op).await?;
    Ok(Outcome::ok("", json!({ "path": path.to_string(), "inode": done.inode.0 })))
}

/// Moves entries to the trash. Non-empty directories require `recursive`.
pub async fn rm(session: &Session, paths: &[Remote], recursive: bool) -> Result<Outcome> {
    let mut done = Vec::new();
    for path in paths {
        done.push(remove_one(session, &path.path, recursive).await);
    }
    combine(done)
}

async fn remove_one(session: &Session, path: &Path, recursive: bool) -> Result<Outcome> {
    if path.is_root() {
        return Err(Failure::refused("/ cannot be removed: remove its contents instead"));
    }
    let (namespace, at) = follow_to_entry(session, path).await?;
    let found = namespace.describe(&at).await?;
    let found = found.ok_or_else(|| Error::not_found(format!("{path} does not exist")))?;
    let (entry, contents) = (found.entry, found.contents);
    if entry.kind == Kind::Dir && !recursive && contents.is_some_and(|contents| contents.entries > 0) {
        return Err(Failure::refused(format!(
            "{path} is a non-empty directory: to remove it with its contents, use -r"
        )));
    }
    let done =
        change(&namespace, Op::Remove { path: at, expect: Expect::Inode(entry.inode), recursive }).await?;
    let shown = printable(path.to_string());
    if let Some(shared) = mount_of(&entry) {
        let text = format!(
            "removed {shown} from here only; its contents and other users are unaffected; to bring it back: cloudsync restore {}",
            quoted(path)
        );
        let json =
            json!({ "path": path.to_string(), "inode": done.inode.0, "namespace": shared.0, "bytes": 0 });
        return Ok(Outcome::ok(text, json));
    }
    let bytes = contents.map_or(entry.size, |contents| contents.totals.bytes);
    let (frees, free_ms) = match session.cluster.fetch_retention(namespace.id()).await {
        Ok(found) => freed(bytes, &found, session.env.clock.wall()),
        Err(_) => (String::new(), None), // The removal itself succeeded.
    };
    let text = format!("removed {shown}; to bring it back: cloudsync restore {}{frees}", quoted(path));
    let json = json!({ "path": path.to_string(), "inode": done.inode.0, "bytes": bytes, "free_ms": free_ms });
    Ok(Outcome::ok(text, json))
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

/// Sends a single change as its own request.
pub(super) async fn change(namespace: &Namespace, op: Op) -> types::Result<Done> {
    let size = size_of::<Op>();
    namespace.apply(op, size).await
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
        assert_eq!(
            combine(vec![done("/a")]).unwrap().json["path"],
            "/a",
            "a single result keeps its usual form"
        );
        let missing = Failure::from(Error::not_found("/b does not exist"));
        let full = Failure::refused("/c is not empty");
        let all = combine(vec![done("/a"), Err(missing.clone()), done("/d"), Err(full)]).unwrap();
        assert_eq!((all.text.as_str(), all.exit), ("removed /a\nremoved /d", Exit::Unsafe));
        assert_eq!(all.warnings, ["/b does not exist", "/c is not empty"]);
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
