//! Finds and resolves conflicts. That happens in the cluster and needs no running daemon.

use std::collections::BTreeSet;
use std::path::{Path as LocalPath, PathBuf};
use std::sync::Arc;

use client::conflicts::{Resolution, SyncConflict, list_conflicts, resolve_conflict};
use client::{Namespace, local_name};
use device::Session;
use proto::namespace::Entry;
use serde::Deserialize;
use serde_json::{Value, json};
use types::{Error, NamespaceId, Path, Result, printable};

use crate::profile::{SyncProfile, resolved};

/// A conflict, and its file's local path if this device syncs it.
pub struct PlacedConflict {
    /// Its two sides in the cluster.
    pub conflict: SyncConflict,
    local: Option<PathBuf>,
}

/// Which edit a resolution keeps.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum KeptSide {
    /// The one that lost.
    Mine,
    /// The one that won.
    Theirs,
    /// Each in a file of its own.
    Both,
}

/// Resolves a conflict without merging. Returns the path of what was kept.
pub async fn keep(session: &Session, conflict: &SyncConflict, side: KeptSide) -> Result<Path> {
    let namespace = Namespace::of(session.cluster.clone(), conflict.mine_at.0);
    let resolution = match side {
        KeptSide::Mine => Resolution::Mine,
        KeptSide::Theirs => Resolution::Theirs,
        KeptSide::Both => Resolution::Both,
    };
    resolve_conflict(&namespace, conflict, resolution).await
}

/// The conflicts of the session's namespace and of all synced folders.
pub async fn gather(session: &Session, profile: &SyncProfile) -> Result<Vec<PlacedConflict>> {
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
            match all.iter_mut().find(|known| known.conflict.mine.name == conflict.mine.name) {
                Some(known) => known.local = known.local.take().or(local),
                None => all.push(PlacedConflict { conflict, local }),
            }
        }
    }
    Ok(all)
}

/// The one conflict with this path or id.
pub async fn find(session: &Session, profile: &SyncProfile, wanted: &LocalPath) -> Result<SyncConflict> {
    let mut conflicts = gather(session, profile).await?;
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
    /// The local path if there is one, or else the remote one.
    pub fn shown(&self) -> String {
        self.local
            .as_ref()
            .map_or_else(|| self.conflict.path.to_string(), |path| path.to_string_lossy().into_owned())
    }

    /// For `-o json` and the app.
    pub fn to_json(&self) -> Value {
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
