//! Lists a whole tree into memory, for display.

use std::collections::BTreeMap;
use std::sync::Arc;

use proto::namespace::Entry;
use types::{Path, Result};

use crate::drive::Drive;
use crate::namespace::Namespace;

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
