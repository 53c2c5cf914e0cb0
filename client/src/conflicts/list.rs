//! Lists conflicts.

use std::collections::BTreeSet;
use std::sync::Arc;

use futures::stream::{self, StreamExt, TryStreamExt};
use proto::conflicts::OpenConflict;
use proto::namespace::{Freshness, ListConflicts, View};
use proto::shares::ListMounts;
use types::limits::CONFLICT_LIST_COUNT_MAX;
use types::{ErrorKind, InodeId, NamespaceId, Path, Result};

use super::record::SyncConflict;
use crate::limits::CONFLICT_READ_COUNT_MAX;
use crate::namespace::Namespace;

/// Lists the conflicts of a namespace and of the shared folders mounted in it, sorted by path. Returns at most
/// `CONFLICT_LIST_COUNT_MAX`; the rest appear as those are resolved.
pub async fn list_conflicts(namespace: &Arc<Namespace>) -> Result<Vec<SyncConflict>> {
    let mut seen = BTreeSet::from([namespace.id()]);
    let mut level = vec![(namespace.clone(), Path::root())];
    let mut conflicts = Vec::new();
    while !level.is_empty() && conflicts.len() < CONFLICT_LIST_COUNT_MAX {
        let visits = stream::iter(std::mem::take(&mut level)).map(|(namespace, top)| visit(namespace, top));
        let visited: Vec<_> = visits.buffered(CONFLICT_READ_COUNT_MAX).try_collect().await?;
        for (found, mounts) in visited {
            conflicts.extend(found);
            let new = mounts.into_iter().filter(|(id, _)| seen.insert(*id));
            level.extend(new.map(|(id, top)| (Arc::new(namespace.for_namespace(id)), top)));
        }
    }
    conflicts.sort_by(|a, b| (&a.path, a.mine.changed).cmp(&(&b.path, b.mine.changed)));
    conflicts.truncate(CONFLICT_LIST_COUNT_MAX);
    Ok(conflicts)
}

/// The conflicts that the caller reaches in a namespace itself, or those of one file in it.
pub async fn conflicts_in(namespace: &Namespace, file: Option<InodeId>) -> Result<Vec<OpenConflict>> {
    let view = View { namespace: namespace.id(), freshness: Freshness::Linearizable };
    or_empty(namespace.cluster().ask(namespace.id().slot(), &ListConflicts { view, file }).await)
}

/// The conflicts and mounts of one namespace, which is mounted at `top`.
async fn visit(
    namespace: Arc<Namespace>,
    top: Path,
) -> Result<(Vec<SyncConflict>, Vec<(NamespaceId, Path)>)> {
    let id = namespace.id();
    let view = View { namespace: id, freshness: Freshness::Linearizable };
    let mounts =
        or_empty(namespace.cluster().ask(id.slot(), &ListMounts { view }).await.map(|list| list.mounts))?;
    let mounts = mounts.into_iter().filter_map(|(id, path)| Some((id, top.concat(&path).ok()?))).collect();
    let describe = |OpenConflict { path, holder, device, mine, theirs }: OpenConflict| SyncConflict {
        path: top.concat(&path).unwrap_or_else(|_| path.clone()),
        device,
        mine,
        mine_at: (id, holder),
        theirs,
        theirs_at: (id, path),
    };
    let conflicts = conflicts_in(&namespace, None).await?;
    Ok((conflicts.into_iter().map(describe).collect(), mounts))
}

/// Returns an empty result if the path is missing, hidden from the caller or not a directory.
pub(super) fn or_empty<T: Default>(answer: Result<T>) -> Result<T> {
    match answer {
        Err(e) if matches!(e.kind(), ErrorKind::NotFound | ErrorKind::Denied | ErrorKind::Invalid) => {
            Ok(T::default())
        }
        answer => answer,
    }
}
