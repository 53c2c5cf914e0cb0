//! Commands on files and directories.
//!
//! Owns: resolving ambiguous arguments ("into that directory or under that name?"), and command output.
//! Knows nothing of: chunks, partitions or routing.

mod change;
mod find;
mod get;
mod list;
mod locks;
mod policy;
mod put;
mod retain;
mod rewind;
mod show;
mod sources;
mod stdin;
mod trash;
mod uploads;
mod versions;
mod watch;

pub use change::{cp, ln, mkdir, mv, rm};
pub use find::find;
pub use get::{Fetch, download_outcome, get};
pub use list::{ListOptions, du, ls, restore_past};
pub use locks::lock;
pub use put::put;
pub use retain::retain;
pub use rewind::{alarm, rewind};
pub use show::{cat, stat};
pub use uploads::uploads;
pub use versions::{history, restore};
pub use watch::{Watch, watch};

use std::path::Path as LocalPath;
use std::sync::Arc;

use client::drive::reword;
use client::{Change, Drive, Item, Namespace, TreeReport, mount_of};
use device::Session;
use env::Disk;
use proto::namespace::{Entry, Kind};
use serde_json::{Value, json};
use types::{Error, ErrorKind, Path, Result, counted, printable};

use crate::args::Remote;
use crate::exit::kind_name;
use crate::output::{self, Outcome};

/// Maximum number of failures listed per reason in text output. JSON output lists all of them.
const FAILURES_PER_REASON: usize = 20;

/// Resolves a path, following shared folders.
async fn follow(session: &Session, path: &Path) -> Result<(Arc<Namespace>, Path)> {
    session.namespace().await?.follow(path).await
}

/// Does something in the namespace that a path leads to. Its errors name the path as it was typed.
async fn within<T>(
    session: &Session,
    path: &Path,
    work: impl AsyncFnOnce(Arc<Namespace>, &Path) -> Result<T>,
) -> Result<T> {
    let (namespace, at) = follow(session, path).await?;
    work(namespace, &at).await.map_err(|e| reword(e, &at, path))
}

/// Rebases `found` from the resolved path `at` onto the `requested` path.
fn rebase(requested: &Path, at: &Path, found: &Path) -> Result<Path> {
    let relative = &found.names()[at.names().len().min(found.names().len())..];
    Path::try_from(requested.names().iter().chain(relative).cloned().collect::<Vec<types::Name>>())
}

/// The entry at a path.
async fn entry(namespace: &Namespace, path: &Path) -> Result<Entry> {
    namespace.stat(path).await?.ok_or_else(|| Error::not_found(format!("{path} does not exist")))
}

/// For a command that has found nothing to do at a path: a mistyped or lost one must not pass for done. A bucket has no
/// folders to look for.
async fn refuse_missing(drive: &Drive, path: &Path) -> Result<()> {
    match drive.stat(path).await {
        Err(e) if e.kind() == ErrorKind::Invalid => Ok(()),
        found => found?.map(drop).ok_or_else(|| Error::missing(path)),
    }
}

/// The destination for `name`: inside `target` if that is, or is written as, a directory; otherwise `target` itself.
async fn resolve_target(namespace: &Namespace, target: &Remote, name: &types::Name) -> Result<Path> {
    let is_dir =
        target.is_dir || namespace.look_for(&target.path).await?.is_some_and(|entry| entry.kind == Kind::Dir);
    if is_dir { target.path.join(name.clone()) } else { Ok(target.path.clone()) }
}

/// Whether a local path is a directory, following symbolic links.
fn is_local_dir(disk: &dyn Disk, path: &LocalPath) -> bool {
    disk.metadata(path).is_ok_and(|found| !found.is_file()) && disk.read_dir(path).is_ok()
}

/// The displayed kind of a shared folder's mount.
const SHARED: &str = "shared";

/// The display name of an entry kind.
fn kind_word(kind: Kind) -> &'static str {
    match kind {
        Kind::Dir => "dir",
        Kind::File => "file",
        Kind::Symlink => "link",
    }
}

/// An entry as JSON.
fn entry_json(path: &Path, entry: &Entry) -> Value {
    let has_versions = entry.kind != Kind::Dir;
    let attributes = &entry.attributes;
    let mut json = json!({
        "path": path.to_string(),
        "name": entry.name,
        "kind": kind_word(entry.kind),
        "inode": entry.inode.0,
        "size": entry.size,
        "modified_ns": attributes.modified.0,
        "changed_ms": entry.changed.0,
        "mode": attributes.mode.map(|mode| format!("{mode:04o}")),
        "executable": attributes.executable,
        "media_type": attributes.media_type,
        "version": has_versions.then_some(entry.version.0),
        "content": has_versions.then(|| entry.content_root.to_string()),
        "target": (entry.kind == Kind::Symlink).then_some(&entry.target),
    });
    if let Some(namespace) = mount_of(entry) {
        json["kind"] = SHARED.into();
        json["namespace"] = namespace.0.into();
    }
    json
}

/// A transfer's result: `text` and the failure count, or in JSON its statistics plus `more`.
fn transfer_outcome<const N: usize>(
    what: &str,
    report: &TreeReport,
    mut text: String,
    seconds: f64,
    more: [(&str, u64); N],
) -> Outcome {
    let failures = &report.failures;
    let failed: Vec<Value> = failures
        .iter()
        .map(|(path, e)| {
            let kind = kind_name(e.kind());
            json!({ "path": path_json(path), "kind": kind, "message": e.message() })
        })
        .collect();
    let failure_count = failures.len() as u64 + report.more_failures;
    if failure_count > 0 {
        text.push_str(&format!("; {failure_count} left out{}", by_kind(report)));
    }
    if !report.items.is_empty() {
        let items: String = report.items.iter().map(item_line).collect();
        text = format!("{items}{text}");
    }
    let mut json = json!({
        "files": report.files,
        "dirs": report.dirs,
        "links": report.links,
        "removed": report.removed,
        "bytes": report.bytes,
        "seconds": seconds,
        "items": report.items.iter().map(item_json).collect::<Vec<_>>(),
        "skipped": report.skipped.iter().map(|(path, _)| path_json(path)).collect::<Vec<_>>(),
        "failures": failed,
        "more_failures": report.more_failures,
    });
    more.iter().for_each(|(name, value)| json[name] = json!(value));
    let skipped =
        report.skipped.iter().map(|(path, why)| format!("{} is {why}: not stored", printable(path)));
    let warnings = truncate_lines(skipped.collect(), "skipped");
    Outcome { warnings, ..Outcome::ok(text, json) }.leaving(left_out(what, report))
}

/// A local path for JSON, exact if it is valid UTF-8.
fn path_json(path: &LocalPath) -> String {
    path.to_str().map_or_else(|| printable(path), str::to_owned)
}

/// ` (2 denied, 1 conflict)`; empty if all failures have the same kind.
fn by_kind(report: &TreeReport) -> String {
    let count = |kind| report.failures.iter().filter(|(_, e)| e.kind() == kind).count();
    let counts = ErrorKind::ALL.map(|kind| (kind, count(kind)));
    let counts: Vec<String> = counts
        .iter()
        .filter(|(_, count)| *count > 0)
        .map(|(kind, count)| format!("{count} {kind}"))
        .collect();
    if counts.len() > 1 { format!(" ({})", counts.join(", ")) } else { String::new() }
}

/// Lists the first failures of each kind and counts the rest.
fn left_out(what: &str, report: &TreeReport) -> Vec<Error> {
    let mut left = Vec::new();
    for kind in ErrorKind::ALL {
        let of_kind = report.failures.iter().filter(|(_, e)| e.kind() == kind);
        let (mut named, mut last) = (Vec::new(), None);
        for (path, error) in of_kind {
            let is_same = last.replace(reason(error)) == Some(reason(error));
            let why = if is_same { "the same" } else { error.message() };
            named.push(format!("{what} {}: {why}", printable(path)));
        }
        left.extend(truncate_lines(named, &kind.to_string()).into_iter().map(|line| Error::new(kind, line)));
    }
    if report.more_failures > 0 {
        left.push(Error::invalid(format!("and {} more", report.more_failures)));
    }
    left
}

/// An error message without its numbers, for grouping similar failures.
fn reason(error: &Error) -> Vec<&str> {
    error.message().split(' ').filter(|word| !word.contains(|c: char| c.is_ascii_digit())).collect()
}

fn truncate_lines(mut lines: Vec<String>, kind: &str) -> Vec<String> {
    let more = lines.len().saturating_sub(FAILURES_PER_REASON);
    if more > 0 {
        lines.truncate(FAILURES_PER_REASON);
        lines.push(format!("and {more} more of this kind ({kind})"));
    }
    lines
}

/// `+ /docs/a`: what a dry run would do. Directories end with '/'.
fn item_line(item: &Item) -> String {
    let end = if item.kind == Kind::Dir { "/" } else { "" };
    format!("{} {}{end}\n", item.change.sign(), printable(&item.path))
}

fn item_json(item: &Item) -> Value {
    let change = match item.change {
        Change::Create => "create",
        Change::Replace => "replace",
        Change::Attributes => "attributes",
        Change::Remove => "remove",
    };
    json!({ "change": change, "kind": kind_word(item.kind), "path": item.path })
}

/// `stored 3 files, 1 link, 20 MB`.
fn summary(verb: &str, report: &TreeReport) -> String {
    let links = if report.links > 0 { format!(", {}", counted(report.links, "link")) } else { String::new() };
    let removed = if report.removed > 0 { format!(", {} removed", report.removed) } else { String::new() };
    format!("{verb} {}{links}, {}{removed}", counted(report.files, "file"), output::size(report.bytes))
}

/// The summary line of a dry run.
fn dry_run_summary(report: &TreeReport) -> String {
    format!("{} to make, nothing was changed", counted(report.items.len() as u64, "change"))
}

/// Elapsed seconds, rounded to milliseconds.
fn seconds(since: env::time::Instant) -> f64 {
    (since.elapsed().as_secs_f64() * 1000.0).round() / 1000.0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reason_is_reported_once() {
        let mut report = TreeReport::default();
        for (path, error) in [
            ("a", Error::conflict("the quota leaves 5 bytes, and this needs 7")),
            ("b", Error::conflict("the quota leaves 5 bytes, and this needs 9")),
            ("c", Error::conflict("another version is there")),
        ] {
            report.fail(path.into(), error);
        }
        let want = [
            "put a: the quota leaves 5 bytes, and this needs 7",
            "put b: the same",
            "put c: another version is there",
        ];
        assert_eq!(Outcome::default().leaving(left_out("put", &report)).reasons(), want);
    }
}
