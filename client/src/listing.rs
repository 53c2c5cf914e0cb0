//! Lists a whole tree into memory, for display.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures::stream::{self, StreamExt, TryStreamExt};
use proto::namespace::{Entry, Kind};
use types::{ErrorKind, Name, Path, Result};

use crate::drive::Drive;
use crate::namespace::Namespace;

/// Number of directories listed concurrently.
const DIRS_IN_FLIGHT: usize = 32;

/// All entries below a path, the path itself included; empty when it does not exist.
pub async fn list_tree(namespace: &Namespace, top: &Path) -> Result<BTreeMap<Path, Entry>> {
    let mut found = BTreeMap::new();
    let Some(entry) = namespace.stat(top).await? else { return Ok(found) };
    let is_dir = entry.kind == Kind::Dir;
    found.insert(top.clone(), entry);
    let mut level = if is_dir { vec![top.clone()] } else { Vec::new() };
    while !level.is_empty() {
        let listed: Vec<(Path, Vec<Entry>)> = stream::iter(level)
            .map(|dir| async move {
                match namespace.list_whole_dir(&dir).await {
                    Ok(entries) => Ok((dir, entries)),
                    // Removed since its parent was listed.
                    Err(e) if e.kind() == ErrorKind::NotFound => Ok((dir, Vec::new())),
                    Err(e) => Err(e),
                }
            })
            .buffer_unordered(DIRS_IN_FLIGHT)
            .try_collect()
            .await?;
        level = Vec::new();
        for (dir, entries) in listed {
            for entry in entries {
                let path = dir.join(Name::parse(&entry.name)?)?;
                if entry.kind == Kind::Dir {
                    level.push(path.clone());
                }
                found.insert(path, entry);
            }
        }
    }
    Ok(found)
}

/// Lists a tree including its shared folders. One that the caller can no longer access appears as a bare
/// mount.
pub async fn list_whole_tree(namespace: &Namespace, top: &Path) -> Result<BTreeMap<Path, Entry>> {
    let namespace = Arc::new(namespace.for_namespace(namespace.id()));
    let drive = Drive::of(namespace);
    let Some(top) = drive.stat(top).await? else { return Ok(BTreeMap::new()) };
    Ok(drive
        .walk(top)
        .collect()
        .await?
        .into_iter()
        .map(|entry| (entry.path.clone(), entry.stored().clone()))
        .collect())
}
