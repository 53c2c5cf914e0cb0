//! `sync conflicts` and `sync resolve`. They work on the cluster and need no daemon.

use std::collections::BTreeSet;
use std::path::{Path as LocalPath, PathBuf};
use std::sync::Arc;

use client::conflicts::{Resolution, SyncConflict, list_conflicts, resolve_conflict};
use client::{Namespace, local_name};
use proto::namespace::Entry;
use serde::Deserialize;
use serde_json::{Value, json};
use types::{Error, NamespaceId, Path, Result, printable};

use super::merge_tool;
use super::profile::{SyncProfile, resolved};
use crate::args::ResolveArgs;
use crate::output::{Outcome, Table, size, time};
use crate::session::Session;

/// A conflict, and its file's local path if this device syncs it.
struct PlacedConflict {
    conflict: SyncConflict,
    local: Option<PathBuf>,
}

/// Which edit a resolution keeps. Mine is the one that lost.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum KeptSide {
    Mine,
    Theirs,
    Both,
}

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
    let side = match &request.tool {
        Some(tool) => {
            let conflict = choose(gather(session, profile).await?, &request.conflict)?;
            let path = merge_tool::merge(session, profile, &conflict, tool).await?;
            return Ok(kept_outcome(&conflict, "merged", &path));
        }
        None if request.mine => KeptSide::Mine,
        None if request.both => KeptSide::Both,
        None => KeptSide::Theirs,
    };
    keep(session, profile, &request.conflict, side).await
}

/// Resolves the conflict with this path or id without merging.
pub async fn keep(
    session: &Session,
    profile: &SyncProfile,
    wanted: &LocalPath,
    side: KeptSide,
) -> Result<Outcome> {
    let conflict = choose(gather(session, profile).await?, wanted)?;
    let namespace = Namespace::of(session.cluster.clone(), conflict.mine_at.0);
    let (kept, resolution) = match side {
        KeptSide::Mine => ("mine", Resolution::Mine),
        KeptSide::Theirs => ("theirs", Resolution::Theirs),
        KeptSide::Both => ("both", Resolution::Both),
    };
    let path = resolve_conflict(&namespace, &session.blocks(), &conflict, resolution).await?;
    Ok(kept_outcome(&conflict, kept, &path))
}

fn kept_outcome(conflict: &SyncConflict, kept: &str, path: &Path) -> Outcome {
    let json = json!({ "id": conflict.mine.name, "kept": kept, "path": path.to_string() });
    Outcome::ok(format!("kept {kept}: {}", printable(path.to_string())), json)
}

async fn gather(session: &Session, profile: &SyncProfile) -> Result<Vec<PlacedConflict>> {
    let cluster = session.cluster.map().cluster.to_string();
    let mut folders: Vec<(NamespaceId, Path, PathBuf)> = Vec::new();
    for folder in profile.load()?.folders.into_iter().filter(|folder| folder.cluster == cluster) {
        let (namespace, path) = folder.remote_location()?;
        folders.push((namespace, path, folder.dir));
    }
    let own = session.namespace_id().await?;
    let namespaces: BTreeSet<NamespaceId> = folders.iter().map(|folder| folder.0).chain([own]).collect();
    let mut all: Vec<PlacedConflict> = Vec::new();
    for id in namespaces {
        for conflict in list_conflicts(&Arc::new(Namespace::of(session.cluster.clone(), id))).await? {
            let holder =
                folders.iter().find(|(namespace, top, _)| *namespace == id && conflict.path.is_within(top));
            let local = holder.map(|(_, top, dir)| {
                dir.join(
                    conflict.path.names()[top.names().len()..]
                        .iter()
                        .map(|name| local_name(name.as_str()))
                        .collect::<PathBuf>(),
                )
            });
            // A shared folder can be reached from several namespaces.
            match all.iter_mut().find(|known| known.conflict.mine_at == conflict.mine_at) {
                Some(known) => known.local = known.local.take().or(local),
                None => all.push(PlacedConflict { conflict, local }),
            }
        }
    }
    Ok(all)
}

fn choose(mut conflicts: Vec<PlacedConflict>, wanted: &LocalPath) -> Result<SyncConflict> {
    let local = resolved(wanted)?;
    conflicts.retain(|placed| {
        let names = [placed.conflict.mine.name.clone(), placed.conflict.path.to_string()];
        placed.local.as_ref() == Some(&local) || names.iter().any(|name| wanted.as_os_str() == name.as_str())
    });
    let wanted = printable(wanted);
    match conflicts.len() {
        0 => Err(Error::not_found(format!("{wanted} has no conflict: see `cloudsync sync conflicts`"))),
        1 => Ok(conflicts.remove(0).conflict),
        count => Err(Error::invalid(format!(
            "{wanted} has {count} conflicts: give an id from `cloudsync sync conflicts`"
        ))),
    }
}

impl PlacedConflict {
    fn shown(&self) -> String {
        self.local
            .as_ref()
            .map_or_else(|| self.conflict.path.to_string(), |path| path.to_string_lossy().into_owned())
    }

    fn to_json(&self) -> Value {
        let side = |entry: &Entry, (namespace, path): &(NamespaceId, Path)| json!({ "namespace": namespace.0, "path": path.to_string(), "version": entry.version.0, "size": entry.size, "time_ms": entry.changed.0 });
        let SyncConflict { path, device, mine, mine_at, theirs, theirs_at } = &self.conflict;
        json!({
            "id": mine.name,
            "path": path.to_string(),
            "local": self.local,
            "device": device,
            "time_ms": mine.changed.0,
            "mine": side(mine, mine_at),
            "theirs": theirs.as_ref().map(|entry| side(entry, theirs_at)),
        })
    }
}
