//! A person's own locks, as opposed to those of a program that has a file open.

use proto::locks::{FileLock, LockKind, LockOp, LockTerms, LockToken, MANUAL_LOCK_MS_MAX};
use proto::namespace::Op;
use types::{ErrorKind, Name, Path, Principal, Result};

use super::paths::{Drive, reword};

impl Drive {
    /// Keeps everybody else from changing a file or folder for a week, or renews that.
    pub async fn lock(&self, path: &Path) -> Result<()> {
        let (token, kind) = (LockToken(self.top.cluster().env.random.bytes()), LockKind::Manual);
        let terms = LockTerms { token, kind, is_exclusive: true, is_deep: true, owner: String::new() };
        self.apply(Op::Lock { path: path.clone(), op: LockOp::Take(terms, MANUAL_LOCK_MS_MAX) })
            .await
            .map(drop)
    }

    /// The locks that cover a path and those on a folder's entries, each with the path that it is on.
    pub async fn locks(&self, path: &Path) -> Result<Vec<(Path, FileLock)>> {
        let (volume, inner) = self.resolve(path).await?;
        let mut list = volume.list_locks(&inner, true).await.map_err(|e| reword(e, &inner, path))?;
        // A shared folder has its locks on its own root.
        for mount in self.nested_below(volume.id(), &inner).await? {
            if let Some((_, name)) = mount.path.split_last().filter(|(parent, _)| *parent == inner) {
                let covering = self.handle(mount.target).list_locks(&Path::root(), false).await?.covering;
                list.entries.extend(
                    covering
                        .into_iter()
                        .filter(|(levels, _)| *levels == 0)
                        .map(|(_, lock)| (name.to_string(), lock)),
                );
            }
        }
        let above = |levels: usize| {
            Path::try_from(path.names()[..path.names().len().saturating_sub(levels)].to_vec())
        };
        let covering = list.covering.into_iter().map(|(levels, lock)| Ok((above(levels as usize)?, lock)));
        covering
            .chain(list.entries.into_iter().map(|(name, lock)| Ok((path.join(Name::parse(&name)?)?, lock))))
            .collect()
    }

    /// Ends the caller's locks on an entry, and with `force` anybody's. Fails if another lock covers it.
    pub async fn unlock(&self, path: &Path, caller: &Principal, force: bool) -> Result<()> {
        let (volume, inner) = self.resolve(path).await?;
        for (levels, lock) in
            volume.list_locks(&inner, false).await.map_err(|e| reword(e, &inner, path))?.covering
        {
            let op = match lock.holder == caller.to_string() {
                _ if levels > 0 => return Err(lock.refusal(path, "is in a folder that is")),
                true => LockOp::Release(lock.terms.token),
                false if force => LockOp::Break,
                false => return Err(lock.refusal(path, "is")),
            };
            match self.apply(Op::Lock { path: path.clone(), op }).await {
                Err(e) if e.kind() != ErrorKind::NotFound => return Err(e),
                _ => {}
            }
        }
        Ok(())
    }
}
