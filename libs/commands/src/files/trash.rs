//! `trash`: lists, restores and purges deleted entries.

use proto::namespace::{Op, Removed};
use proto::retention::PurgeItem;
use serde_json::{Value, json};
use types::{Path, Result, Seq, counted, printable};

use super::change::change;
use super::{entry_json, follow, follow_to_entry, kind_word};
use crate::args::Trash;
use crate::exit::{self, Exit, Failure};
use crate::output::{Outcome, Table, size, time};
use crate::session::Session;

/// Runs a `trash` subcommand.
pub async fn run(session: &Session, command: Trash) -> exit::Result<Outcome> {
    match command {
        Trash::List { path } => Ok(listing(&list_removed(session, &path.path).await?)),
        Trash::Restore { id, path } => Ok(restore(session, Seq(id), path.map(|path| path.path)).await?),
        Trash::Empty { path, yes } => empty(session, &path.path, yes).await,
    }
}

/// Entries deleted from under a path, newest first.
async fn list_removed(session: &Session, under: &Path) -> Result<Vec<Removed>> {
    let (namespace, under) = follow(session, under).await?;
    let mut removed: Vec<Removed> = Vec::new();
    let mut before = None;
    loop {
        let page = namespace.list_trash(&under, before).await?;
        removed.extend(page.removed);
        before = page.next;
        if before.is_none() {
            return Ok(removed);
        }
    }
}

fn listing(removed: &[Removed]) -> Outcome {
    let mut table = Table::new(&[">id", "removed", "by", "kind", ">size", "path"]);
    for one in removed {
        table.row([
            one.seq.to_string(),
            time(one.time),
            one.author.clone(),
            kind_word(one.entry.kind).to_owned(),
            size(bytes(one)),
            one.path.clone(),
        ]);
    }
    Outcome::ok(table.render(), removed.iter().map(removed_json).collect())
}

fn bytes(removed: &Removed) -> u64 {
    removed.contents.map_or(removed.entry.size, |contents| contents.totals.bytes)
}

fn removed_json(removed: &Removed) -> Value {
    let path = Path::parse(&removed.path).unwrap_or_else(|_| Path::root());
    let mut json = entry_json(&path, &removed.entry);
    json["id"] = removed.seq.0.into();
    json["removed_ms"] = removed.time.0.into();
    json["removed_by"] = removed.author.as_str().into();
    if let Some(contents) = removed.contents {
        json["files"] = contents.totals.files.into();
        json["bytes"] = contents.totals.bytes.into();
    }
    json
}

/// Restores an entry to `target` or to its original location.
async fn restore(session: &Session, removed: Seq, target: Option<Path>) -> Result<Outcome> {
    // A shared folder has its own trash.
    let (namespace, target) = match target {
        Some(target) => {
            follow_to_entry(session, &target).await.map(|(namespace, at)| (namespace, Some(at)))?
        }
        None => (session.namespace().await?, None),
    };
    let done = change(&namespace, Op::RestoreRemoved { removed, target }).await?;
    let json = json!({ "id": removed.0, "inode": done.inode.0, "version": done.version.map(|v| v.0) });
    Ok(Outcome::ok(format!("{removed} is back"), json))
}

/// Purges the entries listed now, but not entries deleted concurrently.
async fn empty(session: &Session, under: &Path, yes: bool) -> exit::Result<Outcome> {
    let removed = list_removed(session, under).await?;
    let sum = removed.iter().map(bytes).sum();
    let what = format!("{} in the trash, {}", counted(removed.len() as u64, "thing"), size(sum));
    if !yes && !removed.is_empty() {
        return Err(Failure::refused(format!("this would permanently delete {what}: add --yes to do it")));
    }
    let items: Vec<PurgeItem> = removed.iter().map(|one| PurgeItem::Removed(one.seq)).collect();
    let results = session.cluster.purge(follow(session, under).await?.0.id(), &items).await?;
    let failed = removed.iter().zip(&results).filter_map(|(one, result)| Some((one, result.as_ref().err()?)));
    let warnings: Vec<String> =
        failed.map(|(one, e)| format!("{}: {}", printable(&one.path), e.message())).collect();
    let json = json!({ "removed": removed.len() - warnings.len(), "bytes": sum, "failures": warnings });
    let exit = if warnings.is_empty() { Exit::Ok } else { Exit::Error };
    let text = match removed.len() {
        0 => "the trash is empty".to_owned(),
        _ => format!("removed {what}: garbage collection will free the space"),
    };
    Ok(Outcome { text, json, warnings, exit })
}
