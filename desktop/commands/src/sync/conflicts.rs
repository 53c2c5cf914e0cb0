//! `sync conflicts` and `sync resolve`.

use client::conflicts::SyncConflict;
use daemon::conflicts::{KeptSide, PlacedConflict, find, gather, keep};
use daemon::profile::SyncProfile;
use device::Session;
use serde_json::json;
use types::{Result, printable};

use super::merge_tool;
use crate::args::ResolveArgs;
use crate::output::{Outcome, Table, size, time};

/// Lists the conflicts of the command's namespace and of all synced folders.
pub async fn list(session: &Session, profile: &SyncProfile) -> Result<Outcome> {
    let conflicts = gather(session, profile).await?;
    let mut table = Table::new(&["file", "device", "time", ">mine", ">theirs", "id"]);
    for placed in &conflicts {
        let SyncConflict { device, mine, theirs, .. } = &placed.conflict;
        let theirs = theirs.as_ref().map_or("deleted".to_owned(), |entry| size(entry.size));
        table.row([
            placed.shown(),
            device.clone(),
            time(mine.changed),
            size(mine.size),
            theirs,
            mine.name.clone(),
        ]);
    }
    let text = if conflicts.is_empty() { "no conflicts".to_owned() } else { table.render() };
    Ok(Outcome::ok(text, conflicts.iter().map(PlacedConflict::to_json).collect()))
}

/// Resolves one conflict.
pub async fn resolve(session: &Session, profile: &SyncProfile, request: ResolveArgs) -> Result<Outcome> {
    let conflict = find(session, profile, &request.conflict).await?;
    let (kept, path) = match &request.tool {
        Some(tool) => ("merged", merge_tool::merge(session, profile, &conflict, tool).await?),
        None if request.mine => ("mine", keep(session, &conflict, KeptSide::Mine).await?),
        None if request.both => ("both", keep(session, &conflict, KeptSide::Both).await?),
        None => ("theirs", keep(session, &conflict, KeptSide::Theirs).await?),
    };
    let json = json!({ "id": conflict.mine.name, "kept": kept, "path": path.to_string() });
    Ok(Outcome::ok(format!("kept {kept}: {}", printable(path.to_string())), json))
}
