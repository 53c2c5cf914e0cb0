//! `ls` and `du`: directory listings and usage.

use std::time::Duration;

use client::drive::reword;
use client::{Namespace, PastRestored, Usage, mount_of};
use device::Session;
use proto::index::IndexStats;
use proto::namespace::{DirRef, Entry, Kind, OrderBy};
use serde_json::json;
use types::limits::LIST_PAGE_COUNT_MAX;
use types::{Error, ErrorKind, Millis, Name, Path, Result, counted, printable};

use super::{SHARED, entry, entry_json, kind_word};
use crate::args::SortBy;
use crate::output::{Outcome, Table, describe, file_time, size, write_out};

/// Listing options.
#[derive(Clone, Copy, Debug)]
pub struct ListOptions {
    /// Show size, time and version.
    pub long: bool,
    /// Include subdirectories.
    pub recursive: bool,
    /// Print raw, NUL-terminated names.
    pub null: bool,
    /// The sort key.
    pub sort: SortBy,
    /// Reverse the order.
    pub reverse: bool,
    /// List the state from this long ago.
    pub ago: Option<Duration>,
}

/// Lists a directory, or shows a file.
pub async fn ls(session: &Session, path: &Path, list_options: ListOptions) -> Result<Outcome> {
    let drive = session.drive().await?;
    let listed: Vec<(Path, Entry)> = if let Some(ago) = list_options.ago {
        let (mut past, at) = drive.past(path, time_ago(session, ago)).await?;
        let named = |entry: Entry| Ok((path.join(Name::parse(&entry.name)?)?, entry));
        past.list(&at).await?.into_iter().map(named).collect::<Result<_>>()?
    } else {
        let (namespace, at) = drive.resolve(path).await?;
        let top = entry(&namespace, &at).await.map_err(|e| reword(e, &at, path))?;
        if !top.is_dir() {
            vec![(path.clone(), top)]
        } else if list_options.recursive {
            let found = drive.walk(drive.entry(path).await?).collect().await?;
            found.into_iter().skip(1).map(|entry| (entry.path.clone(), entry.stored().clone())).collect()
        } else {
            list_dir((&namespace, &at), path, list_options).await?
        }
    };
    if list_options.null {
        let names = listed.iter().map(|(at, entry)| format!("{}\0", relative_name(path, at, entry)));
        write_out(names.collect::<String>().as_bytes())?;
        return Ok(Outcome::default());
    }
    Ok(listing(path, &listed, list_options.long))
}

fn time_ago(session: &Session, ago: Duration) -> Millis {
    Millis(session.env.clock.wall().0.saturating_sub(ago.as_millis() as u64))
}

/// Restores a path to its state from `ago` in the past.
pub async fn restore_past(session: &Session, path: &Path, ago: Duration) -> Result<Outcome> {
    let (parent, name) = path.split_last().unzip();
    let drive = session.drive().await?;
    let (mut past, parent) = drive.past(&parent.unwrap_or_default(), time_ago(session, ago)).await?;
    let PastRestored { change_count, failures } = past.restore_path(&parent, name).await?;
    let shown = printable(path.to_string());
    let text = match failures.is_empty() {
        true => format!("restored {shown} to its earlier state"),
        false => format!("restored {shown} only in part, with {}", counted(change_count, "change")),
    };
    Ok(Outcome::ok(text, json!({ "path": path.to_string(), "changes": change_count })).leaving(failures))
}

async fn list_dir(
    (namespace, at): (&Namespace, &Path),
    path: &Path,
    list_options: ListOptions,
) -> Result<Vec<(Path, Entry)>> {
    let order = match list_options.sort {
        SortBy::Name => OrderBy::Name,
        SortBy::Time => OrderBy::Modified,
        SortBy::Size => OrderBy::Size,
    };
    let mut listed = Vec::new();
    let mut after = None;
    loop {
        let (dir, limit) = (DirRef::Path(at.clone()), LIST_PAGE_COUNT_MAX as u32);
        let page = namespace.list(dir, (order, list_options.reverse), after, limit).await?;
        for entry in page.entries {
            listed.push((path.join(Name::parse(&entry.name)?)?, entry));
        }
        after = page.next;
        if after.is_none() {
            return Ok(listed);
        }
    }
}

fn listing(top: &Path, listed: &[(Path, Entry)], long: bool) -> Outcome {
    let json = listed.iter().map(|(path, entry)| entry_json(path, entry)).collect();
    let mut table = Table::new(&["kind", "mode", ">size", "modified", ">version", "name"]);
    let mut names = String::new();
    for (path, entry) in listed {
        let mut name = relative_name(top, path, entry);
        if long {
            let is_shared = mount_of(entry).is_some();
            let (version, size) = match entry.kind {
                Kind::File | Kind::Symlink if !is_shared => (entry.version.to_string(), size(entry.size)),
                _ => (String::new(), String::new()),
            };
            if entry.kind == Kind::Symlink && !is_shared {
                name = format!("{name} -> {}", entry.target);
            }
            let mode = entry.attributes.mode.map(|mode| format!("{mode:04o}")).unwrap_or_default();
            let modified = file_time(entry.attributes.modified);
            let kind = if is_shared { SHARED } else { kind_word(entry.kind) };
            table.row([kind.to_owned(), mode, size, modified, version, name]);
        } else {
            names.push_str(&printable(&name));
            names.push('\n');
        }
    }
    Outcome::ok(if long { table.render() } else { names }, json)
}

/// The path relative to `top`; directories end with '/'.
fn relative_name(top: &Path, path: &Path, entry: &Entry) -> String {
    let relative = &path.names()[top.names().len().min(path.names().len() - 1)..];
    let relative: Vec<&str> = relative.iter().map(Name::as_str).collect();
    let mut name = relative.join("/");
    if entry.is_folder() {
        name.push('/');
    }
    name
}

/// Shows logical size, space held by old versions and the trash, and disk usage.
pub async fn du(session: &Session, path: &Path, is_quick: bool) -> Result<Outcome> {
    let drive = session.drive().await?;
    let (namespace, at) = drive.resolve(path).await?;
    let blocks = session.blocks();
    let stats = blocks.stats().await?;
    // Compression is not tracked per file, so use the cluster's ratio if it may be known.
    let profile = session.cluster.map().profile;
    let overhead = match stats.is_withheld {
        true => profile.n() as f64 / f64::from(profile.k),
        false => stats.disk_bytes as f64 / stats.plain_bytes.max(1) as f64,
    };
    let found = match namespace.describe(&at).await {
        // An object bucket has totals, but no entries.
        Err(e) if at.is_root() && e.kind() == ErrorKind::Invalid => {
            let totals = namespace.fetch_namespace().await?.totals;
            return Ok(usage_outcome(path, (totals.files, totals.dirs, totals.bytes), None, &stats));
        }
        found => found
            .map_err(|e| reword(e, &at, path))?
            .ok_or_else(|| Error::not_found(format!("{path} does not exist")))?,
    };
    let (files, dirs, bytes) = match found.contents {
        Some(own) => {
            let totals = drive.totals(namespace.id(), &at, own).await?.totals;
            (totals.files, totals.dirs, totals.bytes)
        }
        None => (1, 0, found.entry.size),
    };
    let usage = match is_quick {
        true => None,
        false => match client::usage(&blocks, drive.top(), path).await {
            Ok(usage) => Some(usage),
            // Permission to list names does not reveal a file's chunks.
            Err(e) if e.kind() == ErrorKind::Denied => None,
            Err(e) => return Err(e),
        },
    };
    Ok(usage_outcome(path, (files, dirs, bytes), usage.as_ref().map(|usage| (usage, overhead)), &stats))
}

fn usage_outcome(
    path: &Path,
    (files, dirs, bytes): (u64, u64, u64),
    usage: Option<(&Usage, f64)>,
    stats: &IndexStats,
) -> Outcome {
    let shown = |bytes: u64| format!("{bytes} ({})", size(bytes));
    let mut lines = vec![
        ("path", path.to_string()),
        ("files", files.to_string()),
        ("directories", dirs.to_string()),
        ("bytes", shown(bytes)),
    ];
    let mut json = json!({ "path": path.to_string(), "files": files, "dirs": dirs, "bytes": bytes });
    if let Some((Usage { newest, old, trash, purgeable }, overhead)) = usage {
        let disk_bytes = ((newest + purgeable) as f64 * overhead) as u64;
        lines.extend([
            ("unique", shown(*newest)),
            ("only in old versions", shown(*old)),
            ("only in the trash", shown(*trash)),
            ("a purge of both frees", shown(*purgeable)),
            ("on disks, about", size(disk_bytes)),
        ]);
        json["unique_bytes"] = (*newest).into();
        json["old_version_bytes"] = (*old).into();
        json["trash_bytes"] = (*trash).into();
        json["purgeable_bytes"] = (*purgeable).into();
        json["disk_bytes"] = disk_bytes.into();
    }
    if stats.is_withheld {
        return Outcome::ok(describe(&lines), json);
    }
    lines.extend([
        ("whole cluster, unique", shown(stats.plain_bytes)),
        ("whole cluster, on disk", shown(stats.disk_bytes)),
    ]);
    json["cluster"] =
        json!({ "chunks": stats.chunks, "unique_bytes": stats.plain_bytes, "disk_bytes": stats.disk_bytes });
    Outcome::ok(describe(&lines), json)
}

#[cfg(test)]
mod tests {
    use expect_test::{Expect, expect};
    use proto::namespace::Attributes;
    use types::{ChunkId, InodeId, Millis, VersionId};

    use super::*;

    fn tree() -> Vec<(Path, Entry)> {
        let entry = |text: &str, kind, bytes| {
            let path = Path::parse(text).unwrap();
            let entry = Entry {
                size: bytes,
                attributes: Attributes::at(Millis(1_767_225_600_000).into()),
                version: VersionId(bytes),
                content_root: ChunkId([0xab; 32]),
                ..Entry::new(path.names().last().unwrap().as_str(), InodeId(bytes), kind)
            };
            (path, entry)
        };
        vec![
            entry("/a/b", Kind::Dir, 0),
            entry("/a/b/long name", Kind::File, 12_345),
            entry("/a/x\u{1b}[2J", Kind::File, 7),
        ]
    }

    #[track_caller]
    fn check(top: &str, long: bool, want: Expect) {
        want.assert_eq(&listing(&Path::parse(top).unwrap(), &tree(), long).text);
    }

    #[test]
    fn short() {
        check(
            "/a",
            false,
            expect![[r#"
            b/
            b/long name
            x\u{1b}[2J
        "#]],
        );
    }

    #[test]
    fn long() {
        check(
            "/",
            true,
            expect![[r#"
                kind  mode   size  modified             version  name
                dir                2026-01-01 00:00:00           a/b/
                file        12 kB  2026-01-01 00:00:00    12345  a/b/long name
                file          7 B  2026-01-01 00:00:00        7  a/x\u{1b}[2J
            "#]],
        );
    }

    #[test]
    fn for_programs() {
        let json = listing(&Path::root(), &tree(), false).json;
        expect![[r#"{"changed_ms":0,"content":null,"executable":false,"inode":0,"kind":"dir","media_type":"","mode":null,"modified_ns":1767225600000000000,"name":"b","path":"/a/b","size":0,"target":null,"version":null}"#]]
            .assert_eq(&json[0].to_string());
        assert_eq!(json[1]["version"], 12345);
        assert_eq!(json[1]["content"], "ab".repeat(32));
    }

    #[test]
    fn a_file_is_listed_by_its_name() {
        let mut file = tree();
        file.retain(|(_, entry)| entry.size == 12_345);
        assert_eq!(listing(&Path::parse("/a/b/long name").unwrap(), &file, false).text, "long name\n");
    }

    #[test]
    fn files_are_added_up() {
        let stats =
            IndexStats { chunks: 3, plain_bytes: 12_000, disk_bytes: 18_000, ..IndexStats::default() };
        let usage = Usage { newest: 10_000, old: 500, trash: 200, purgeable: 1000 };
        let outcome = usage_outcome(&Path::root(), (2, 1, 12_352), Some((&usage, 1.5)), &stats);
        expect![[r#"
            path                    /
            files                   2
            directories             1
            bytes                   12352 (12 kB)
            unique                  10000 (10 kB)
            only in old versions    500 (500 B)
            only in the trash       200 (200 B)
            a purge of both frees   1000 (1.0 kB)
            on disks, about         16 kB
            whole cluster, unique   12000 (12 kB)
            whole cluster, on disk  18000 (18 kB)
        "#]]
        .assert_eq(&outcome.text);
        expect![[r#"{"bytes":12352,"cluster":{"chunks":3,"disk_bytes":18000,"unique_bytes":12000},"dirs":1,"disk_bytes":16500,"files":2,"old_version_bytes":500,"path":"/","purgeable_bytes":1000,"trash_bytes":200,"unique_bytes":10000}"#]].assert_eq(&outcome.json.to_string());
        let outcome = usage_outcome(&Path::root(), (2, 1, 12_352), None, &stats);
        assert!(!outcome.text.contains("trash"), "{}", outcome.text);
    }
}
