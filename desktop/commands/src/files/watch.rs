//! `watch`: prints a namespace's changes as they happen, one line each.

mod cursor;

use std::sync::Arc;
use std::time::Duration;

use client::Namespace;
use device::Session;
use proto::drive::{MOVED_IN, RESTORED_IN};
use proto::namespace::{Change, Entry, Kind, NamespaceStats, ObjectAction, Record};
use serde_json::{Value, json};
use types::limits::JOURNAL_WAIT_MS_MAX;
use types::{Path, Result, Seq, printable};

use self::cursor::WatchCursors;
use super::{follow, kind_word, rebase};
use crate::limits::JOURNAL_CATCH_UP;
use crate::output::{Format, Outcome, json_line, time, write_out};

/// What to watch.
#[derive(Clone, Debug)]
pub struct Watch {
    /// Watch this path and its descendants.
    pub path: Path,
    /// Start after this cursor; `None` starts from now.
    pub after: Option<u64>,
    /// Exit after catching up.
    pub once: bool,
}

/// Prints changes in journal order until stopped, so a consumer can resume from any line's cursor.
pub async fn watch(session: &Session, watch: Watch, format: Format) -> Result<Outcome> {
    let (mut namespace, mut at) = follow(session, &watch.path).await?;
    let mut history = session.cluster.fetch_history(namespace.id().slot()).await?;
    let mut cursors = WatchCursors(session.cluster.fetch_restores().await?.histories);
    let stats = namespace.fetch_namespace().await?;
    let start = match watch.after {
        None => Some(stats.seq),
        Some(after) => resume(&namespace, &stats, &cursors, after).await?,
    };
    if start.is_none() {
        write_out(reset(cursors.at(stats.seq), format).as_bytes())?;
    }
    let (mut newest, mut cursor) = (stats.seq, start.unwrap_or(stats.seq));
    loop {
        // A lagging replica also returns nothing new, so only the latest position marks the end.
        let wait = match watch.once {
            true if cursor < newest => JOURNAL_CATCH_UP,
            true => Duration::ZERO,
            false => Duration::from_millis(JOURNAL_WAIT_MS_MAX.into()),
        };
        let page = match namespace.pull_journal(cursor, wait).await {
            Err(e) if e.is_transient() => return Err(e),
            page => page,
        };
        // After a restore from backup, the same positions stand for other changes.
        let current = session.cluster.fetch_history(namespace.id().slot()).await?;
        if cursors.history() != current {
            cursors = WatchCursors(session.cluster.fetch_restores().await?.histories);
        }
        if std::mem::replace(&mut history, current) != current {
            let fresh = Arc::new(Namespace::of(session.cluster.clone(), session.namespace().await?.id()));
            (namespace, at) = fresh.follow(&watch.path).await?;
            newest = namespace.fetch_namespace().await?.seq;
            write_out(reset(cursors.at(newest), format).as_bytes())?;
            cursor = newest;
            continue;
        }
        let page = page?;
        if page.floor > cursor {
            write_out(reset(cursors.at(page.head), format).as_bytes())?;
            cursor = page.head;
            continue;
        }
        let lines: String = page
            .records
            .iter()
            .filter(|record| concerns(record, &at))
            .map(|record| {
                line(&rebase_record(record, &watch.path, &at), cursors.of(record.seq, record.time), format)
            })
            .collect();
        write_out(lines.as_bytes())?;
        cursor = page.records.last().map_or(cursor, |record| record.seq);
        if watch.once && cursor >= newest {
            return Ok(Outcome::default());
        }
    }
}

/// The position of a cursor, unless a restore may have taken its change back. 0 is the beginning of every history.
async fn resume(
    namespace: &Namespace,
    stats: &NamespaceStats,
    cursors: &WatchCursors,
    cursor: u64,
) -> Result<Option<Seq>> {
    let seq = cursors.position(cursor);
    if cursor == 0 || cursor == cursors.at(seq) {
        return Ok(Some(seq));
    }
    if seq <= stats.floor || seq > stats.seq {
        return Ok(None);
    }
    let page = namespace.pull_journal(Seq(seq.0 - 1), JOURNAL_CATCH_UP).await?;
    let has_survived =
        page.records.first().is_some_and(|record| cursors.of(record.seq, record.time) == cursor);
    Ok(has_survived.then_some(seq))
}

/// Rebases a record's paths from the resolved path `at` onto the `requested` path.
fn rebase_record(record: &Record, requested: &Path, at: &Path) -> Record {
    let seen = |text: &str| {
        let path = Path::parse(text).ok().filter(|path| requested != at && path.is_within(at));
        path.and_then(|path| rebase(requested, at, &path).ok())
            .map_or(text.to_owned(), |path| path.to_string())
    };
    let mut record = Record { path: seen(&record.path), ..record.clone() };
    if let Change::Moved { source_path, .. } = &mut record.change {
        *source_path = seen(source_path);
    }
    record
}

/// Whether a change affects the path, a descendant or an ancestor.
fn concerns(record: &Record, watched: &Path) -> bool {
    let is_related = |text: &str| {
        // Show a record with an unparsable path rather than hide it.
        Path::parse(text).map_or(true, |path| path.is_within(watched) || watched.is_within(&path))
    };
    let source = match &record.change {
        Change::Moved { source_path, .. } => Some(source_path),
        _ => None,
    };
    is_related(&record.path) || source.is_some_and(|source| is_related(source))
}

fn reset(cursor: u64, format: Format) -> String {
    match format {
        Format::Json => json_line(json!({ "cursor": cursor, "action": "reset" })),
        Format::Table => format!("{cursor}  earlier changes are no longer available: list the tree again\n"),
    }
}

/// A change's verb and subject.
fn action(change: &Change) -> (&'static str, Option<&Entry>) {
    match change {
        Change::Created { entry, .. } => ("created", Some(entry)),
        Change::Versioned { entry, .. } => ("modified", Some(entry)),
        Change::Attributed { entry, .. } => ("attributes", Some(entry)),
        Change::Moved { entry, .. } => ("moved", Some(entry)),
        Change::Removed { entry, .. } => ("removed", Some(entry)),
        Change::Returned { entry, removed: MOVED_IN, .. } => ("created", Some(entry)),
        Change::Returned { entry, .. } => ("restored", Some(entry)),
        Change::Split { entry, .. } => ("split", Some(entry)),
        Change::Base { .. } => ("begun", None),
        Change::Conflicted { .. } => ("conflict", None),
        Change::Object { deed: action, .. } => (object_action(*action), None),
    }
}

fn object_action(action: ObjectAction) -> &'static str {
    match action {
        ObjectAction::Stored => "stored",
        ObjectAction::Marked | ObjectAction::Removed => "removed",
        ObjectAction::Described => "attributes",
        ObjectAction::Renamed => "moved",
        ObjectAction::UploadBegun => "upload-begun",
        ObjectAction::PartStored => "part-stored",
        ObjectAction::UploadAborted => "upload-aborted",
    }
}

fn line(record: &Record, cursor: u64, format: Format) -> String {
    let (word, entry) = action(&record.change);
    match format {
        Format::Json => json_line(record_json(record, cursor, word, entry)),
        Format::Table => {
            let from = match &record.change {
                Change::Moved { source_path, .. } => format!("{source_path} -> "),
                _ => String::new(),
            };
            let text = format!("{cursor}  {}  {word:10}  {from}{}", time(record.time), record.path);
            format!("{}\n", printable(&text))
        }
    }
}

fn record_json(record: &Record, cursor: u64, word: &str, entry: Option<&Entry>) -> Value {
    let mut json = json!({
        "cursor": cursor,
        "time_ms": record.time.0,
        "author": record.author,
        "action": word,
        "path": record.path,
        "inode": record.inode.0,
    });
    if let Some(entry) = entry {
        json["kind"] = kind_word(entry.kind).into();
        if entry.kind != Kind::Dir {
            json["version"] = entry.version.0.into();
            json["size"] = entry.size.into();
            json["content"] = entry.content_root.to_string().into();
        }
    }
    match &record.change {
        Change::Moved { source_path, replaced, .. } => {
            json["from"] = source_path.as_str().into();
            json["replaced"] = replaced.map(|inode| inode.0).into();
        }
        Change::Versioned { base, .. } => json["base"] = base.0.into(),
        Change::Returned { removed: MOVED_IN | RESTORED_IN, .. } => {}
        Change::Returned { removed, .. } => json["removed_at"] = removed.0.into(),
        Change::Split { namespace, .. } => json["namespace"] = namespace.0.into(),
        Change::Object { version, size, etag, .. } => {
            json["version"] = version.0.into();
            json["size"] = (*size).into();
            json["etag"] = etag.as_str().into();
        }
        Change::Base { namespace, seq } => json["split_from"] = json!([namespace.0, seq.0]),
        Change::Created { .. }
        | Change::Attributed { .. }
        | Change::Removed { .. }
        | Change::Conflicted { .. } => {}
    }
    json
}

#[cfg(test)]
mod tests {
    use expect_test::expect;
    use proto::namespace::Place;
    use types::{InodeId, Millis, Name};

    use super::*;

    fn moved(from: &str, to: &str) -> Record {
        let source = Place { dir: InodeId(1), name: Name::parse("a").unwrap() };
        let entry = Entry::new("b", InodeId(5), Kind::Dir);
        let (source_path, dir) = (from.to_owned(), InodeId(1));
        Record {
            seq: Seq(7),
            time: Millis(1_767_225_600_000),
            author: "user/ann".into(),
            inode: InodeId(5),
            path: to.into(),
            change: Change::Moved { source, source_path, dir, entry, replaced: None },
        }
    }

    #[test]
    fn a_change_is_a_line() {
        expect![[r#"
            7  2026-01-01 00:00:00  moved       /a -> /b\n
        "#]]
        .assert_eq(&line(&moved("/a", "/b\n"), 7, Format::Table));
        expect![[r#"
            {"action":"moved","author":"user/ann","cursor":7,"from":"/a","inode":5,"inode_str":"5","kind":"dir","path":"/b","replaced":null,"replaced_str":null,"time_ms":1767225600000}
        "#]]
        .assert_eq(&line(&moved("/a", "/b"), 7, Format::Json));
    }

    #[test]
    fn only_changes_to_the_path_are_shown() {
        let concerns = |watched, from, to| concerns(&moved(from, to), &Path::parse(watched).unwrap());
        for (watched, from, to, want) in [
            ("/", "/a", "/b", true),
            ("/a", "/a/x", "/b", true),
            ("/b", "/a/x", "/b/x", true),
            ("/a/b/c", "/a", "/z", true),
            ("/c", "/a", "/b", false),
            ("/a", "/ab", "/b", false),
        ] {
            assert_eq!(concerns(watched, from, to), want, "{watched} {from} {to}");
        }
    }
}
