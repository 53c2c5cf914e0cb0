//! Lists a whole tree into memory, for display.

use std::collections::BTreeMap;

use futures::stream::{self, StreamExt, TryStreamExt};
use proto::namespace::{Entry, Kind};
use types::{ErrorKind, Name, NamespaceId, Path, Result};

use crate::mounts::mount_of;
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
    let mut found = list_tree(namespace, top).await?;
    // Track the namespaces leading to each path, to detect cycles.
    let mut waiting: Vec<(Path, Vec<NamespaceId>)> = Vec::new();
    let mounts = |found: &BTreeMap<Path, Entry>, above: &[NamespaceId]| -> Vec<(Path, Vec<NamespaceId>)> {
        let all = found.iter().filter_map(|(path, entry)| Some((path, mount_of(entry)?)));
        let others = all.filter(|(_, id)| !above.contains(id));
        others.map(|(path, id)| (path.clone(), above.iter().copied().chain([id]).collect())).collect()
    };
    waiting.extend(mounts(&found, &[namespace.id()]));
    while let Some((mount_path, above)) = waiting.pop() {
        let behind = namespace.for_namespace(*above.last().expect("a mount has at least one namespace"));
        let listed = match list_tree(&behind, &Path::root()).await {
            Err(e) if matches!(e.kind(), ErrorKind::Denied | ErrorKind::NotFound) => continue,
            listed => listed?,
        };
        let mut below = BTreeMap::new();
        for (path, entry) in listed.into_iter().filter(|(path, _)| !path.is_root()) {
            let names: Vec<Name> = mount_path.names().iter().chain(path.names()).cloned().collect();
            below.insert(Path::try_from(names)?, entry);
        }
        waiting.extend(mounts(&below, &above));
        found.extend(below);
    }
    Ok(found)
}
