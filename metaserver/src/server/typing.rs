//! Has what was typed in live documents written to their files, before a lock, a restored version or a rewind (I-DOC).

use env::time::timeout;
use raft::State;
use tree::namespace;
use types::{InodeId, NamespaceId, Result};

use super::core::Metaserver;
use crate::limits::SETTLE_TIME_MAX;

/// Waits briefly for the documents in and below a namespace, except those that cannot be saved.
pub(super) async fn flush(server: &Metaserver, id: NamespaceId) -> Result<()> {
    let group = server.group(server.partition_of(id))?;
    let unsaved = move |state: &State| {
        let mut all = namespace::list_unsaved(state)?;
        all.retain(|(file, head)| {
            let is_within =
                || head.namespace == id || namespace::is_nested_in(state, head.namespace, id) == Ok(true);
            file.slot() == id.slot() && head.floor < head.head && head.stall.is_none() && is_within()
        });
        Ok(all)
    };
    // The list fails while a slot is handed over.
    let (mut applied, typed) =
        (group.watch_applied(), server.read(&group, unsaved).await.unwrap_or_default());
    let wait = async {
        let mut files: Vec<InodeId> = typed.iter().map(|(file, _)| *file).collect();
        while !files.is_empty() {
            server.board.hurry(&files);
            applied.changed().await.ok()?;
            let left = server.read(&group, unsaved).await.ok()?.into_iter();
            let behind = left.filter(|(file, now)| {
                typed.iter().any(|(other, then)| other == file && now.floor < then.head)
            });
            files = behind.map(|(file, _)| file).collect();
        }
        Some(())
    };
    let _ = timeout(SETTLE_TIME_MAX, wait).await;
    Ok(())
}
