//! Resolves paths through shared folders.
//!
//! Owns: preserving read freshness across mounts, and bounding mount depth.
//! Knows nothing of: permissions behind a mount; the target namespace checks those.

use std::sync::Arc;

use proto::namespace::{DirRef, Mode, Op};
use types::limits::MOUNT_DEPTH_MAX;
use types::{Error, NamespaceId, Path, Result};

use crate::cluster::Cluster;
use crate::mounts::{Search, SearchStep};
use crate::namespace::Namespace;

impl Namespace {
    /// Resolves a path, following all mounts including a final one. The returned handle has the same read
    /// freshness.
    pub async fn follow(self: &Arc<Self>, path: &Path) -> Result<(Arc<Self>, Path)> {
        let (mut namespace, mut path) = (self.clone(), path.clone());
        for _ in 0..MOUNT_DEPTH_MAX {
            match namespace.first_mount(&path).await? {
                Some((id, rest)) => (namespace, path) = (Arc::new(namespace.for_namespace(id)), rest),
                None => return Ok((namespace, path)),
            }
        }
        Err(Error::invalid(format!("{path} leads through more than {MOUNT_DEPTH_MAX} shared folders")))
    }

    /// Resolves a path without following a final mount, for moves and removals.
    pub async fn follow_to_entry(self: &Arc<Self>, path: &Path) -> Result<(Arc<Self>, Path)> {
        let Some((parent, name)) = path.split_last().filter(|(parent, _)| !parent.is_root()) else {
            return Ok((self.clone(), path.clone()));
        };
        let (namespace, parent) = self.follow(&parent).await?;
        Ok((namespace, parent.join(name.clone())?))
    }

    /// The first mount on a path, and the rest of the path.
    pub(crate) async fn first_mount(&self, path: &Path) -> Result<Option<(NamespaceId, Path)>> {
        if path.is_root() {
            return Ok(None);
        }
        let known = &self.cluster().mounts;
        let lock = || known.lock().expect("lock poisoned");
        let guess = lock().guess(self.id(), path);
        let mut search = Search::new(path.clone(), guess);
        loop {
            let prefix = search.question();
            let found = search.take(self.stat(&prefix).await)?;
            if matches!(found, SearchStep::Mount(..)) || prefix.names().len() == guess {
                lock().note(self.id(), prefix, matches!(found, SearchStep::Mount(..)));
            }
            match found {
                SearchStep::Nothing => {}
                SearchStep::End => return Ok(None),
                SearchStep::Mount(namespace, rest) => return Ok(Some((namespace, rest))),
            }
        }
    }

    /// Converts a directory into a shared folder in place and returns its namespace.
    pub async fn share(self: &Arc<Self>, dir: DirRef) -> Result<NamespaceId> {
        let (namespace, dir) = match dir {
            DirRef::Path(path) => {
                let (namespace, path) = self.follow(&path).await?;
                (namespace, DirRef::Path(path))
            }
            inode => (self.clone(), inode),
        };
        let done = namespace.apply_all(Mode::Atomic, vec![Op::Share { dir }]).await?.remove(0)?;
        done.namespace.ok_or_else(|| Error::internal("sharing a folder returned no namespace"))
    }
}

impl Cluster {
    /// Resolves a path in a namespace, following all mounts including a final one.
    pub async fn resolve(
        self: &Arc<Self>,
        namespace: NamespaceId,
        path: &Path,
    ) -> Result<(NamespaceId, Path)> {
        let (namespace, path) = Arc::new(Namespace::of(self.clone(), namespace)).follow(path).await?;
        Ok((namespace.id(), path))
    }

    /// Converts a directory into a shared folder in place and returns its namespace. Idempotent.
    pub async fn share(self: &Arc<Self>, namespace: NamespaceId, path: &Path) -> Result<NamespaceId> {
        Arc::new(Namespace::of(self.clone(), namespace)).share(DirRef::Path(path.clone())).await
    }
}
