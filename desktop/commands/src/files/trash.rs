//! `trash`: lists, restores and purges deleted entries.

use client::Drive;
use client::drive::TrashRow;
use device::Session;
use serde_json::{Value, json};
use types::{Error, ErrorKind, Path, Result, counted, printable};

use super::{SHARED, entry_json, kind_word, refuse_missing};
use crate::args::Trash;
use crate::exit::{self, Failure};
use crate::output::{Outcome, Table, length, size, time};

/// Runs a `trash` subcommand.
pub async fn run(session: &Session, command: Trash) -> exit::Result<Outcome> {
    let drive = session.drive().await?;
    match command {
        Trash::List { path } => Ok(listing(&drive.trash(&path.path, None, usize::MAX).await?.rows)),
        Trash::Restore { id, path } => Ok(restore(&drive, id, path.map(|path| path.path)).await?),
        Trash::Empty { path, yes } => empty(session, &drive, &path.path, yes).await,
    }
}

fn listing(rows: &[TrashRow]) -> Outcome {
    let mut table = Table::new(&[">id", "removed", "by", "kind", ">size", "path"]);
    for row in rows {
        let entry = &row.removed.entry;
        table.row([
            row.id.to_string(),
            time(row.removed.time),
            row.removed.author.clone(),
            entry.mount().map_or(kind_word(entry.kind), |_| SHARED).to_owned(),
            size(row.bytes()),
            row.path.to_string(),
        ]);
    }
    Outcome::ok(table.render(), rows.iter().map(row_json).collect())
}

fn row_json(TrashRow { id, path, removed, .. }: &TrashRow) -> Value {
    let mut json = entry_json(path, &removed.entry);
    json["id"] = (*id).into();
    json["removed_ms"] = removed.time.0.into();
    json["removed_by"] = removed.author.as_str().into();
    if let Some(contents) = removed.contents {
        json["files"] = contents.totals.files.into();
        json["bytes"] = contents.totals.bytes.into();
    }
    json
}

/// Restores an entry to `target` or to its original location.
async fn restore(drive: &Drive, id: u64, target: Option<Path>) -> Result<Outcome> {
    let explain = |e: Error| match e.kind() == ErrorKind::NotFound && e.reason().is_none() {
        true => {
            let text =
                format!("{}; it may be restored or purged, or your access to it has ended", e.message());
            e.reworded(text)
        }
        false => e,
    };
    let done = drive.restore(id, target).await.map_err(explain)?;
    let json = json!({ "id": id, "inode": done.inode.0, "version": done.version.map(|v| v.0) });
    Ok(Outcome::ok(format!("{id} is back"), json))
}

/// Purges the entries listed now, but neither entries deleted concurrently nor those of other people's folders.
async fn empty(session: &Session, drive: &Drive, under: &Path, yes: bool) -> exit::Result<Outcome> {
    let mut removed = drive.trash(under, None, usize::MAX).await?.rows;
    if removed.is_empty() && !under.is_root() {
        refuse_missing(drive, under).await?;
    }
    removed.retain(|row| !row.is_received);
    let describe =
        |count: usize, sum: u64| format!("{} in the trash, {}", counted(count as u64, "thing"), size(sum));
    if !yes && !removed.is_empty() {
        let what = describe(removed.len(), removed.iter().map(TrashRow::bytes).sum());
        return Err(Failure::refused(format!("this would permanently delete {what}: add --yes to do it")));
    }
    let partly = |e: Error| match e.is_transient() {
        true => e.context("a part may be removed, so run it again"),
        false => e,
    };
    let results = drive.purge(&removed).await.map_err(partly)?;
    let failed = removed.iter().zip(&results).filter_map(|(one, result)| Some((one, result.as_ref().err()?)));
    let left = Vec::from_iter(failed.map(|(one, e)| e.clone().context(printable(one.path.to_string()))));
    let purged = removed.iter().zip(&results).filter(|(_, result)| result.is_ok());
    let (count, sum) = (removed.len() - left.len(), purged.map(|(one, _)| one.bytes()).sum::<u64>());
    let what = describe(count, sum);
    let failures = Vec::from_iter(left.iter().map(|e| e.message().to_owned()));
    let json = json!({ "removed": count, "bytes": sum, "failures": failures });
    let text = match (removed.len(), session.cluster.protection_window().await.unwrap_or(0)) {
        (0, _) => "the trash is empty".to_owned(),
        _ if count == 0 => "nothing was removed".to_owned(),
        (_, 0) => format!("removed {what}: garbage collection will free the space"),
        (_, window_ms) => {
            format!("removed {what}: `cloudsync rewind` can undo this for {}", length(window_ms))
        }
    };
    Ok(Outcome::ok(text, json).leaving(left))
}
