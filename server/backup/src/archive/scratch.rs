//! Temporary stores for replayed rows.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use env::Env;
use env::task::{blocking, spawn};
use kv::Kv;
use tokio::sync::oneshot;
use types::{Error, Result};

use super::selection::megabytes;
use crate::limits::{INVENTORY_COUNT_DEFAULT, REPLAY_SIZE_MAX};

/// Opens a store in a directory.
pub type OpenKv = Arc<dyn Fn(&Path) -> Result<Arc<dyn Kv>> + Send + Sync>;

/// A directory for temporary stores. Each takes as much space as the partitions in it.
#[derive(Clone)]
pub struct ScratchSpace {
    env: Env,
    dir: PathBuf,
    open: OpenKv,
    /// How much a job takes at once, if it can work in parts.
    pub budget: ScratchBudget,
}

/// What a job on an archive may hold.
#[derive(Clone, Copy, Debug)]
pub struct ScratchBudget {
    /// Bytes of rows, on the disk.
    pub row_size: u64,
    /// Names of chunks, in memory.
    pub name_count: u64,
}

/// Keeps a store in existence. Drop it after all other references to the store.
pub(super) struct ScratchLease {
    _release: oneshot::Sender<()>,
}

/// Removes a store's directory when it is dropped, which has to be after the store.
struct ScratchDir(Env, PathBuf);

impl ScratchSpace {
    /// Uses a directory that is the caller's alone, and removes what a killed process has left there.
    pub fn new(env: &Env, dir: PathBuf, open: OpenKv) -> Self {
        let _ = env.disk.remove_dir_all(&dir);
        let budget = ScratchBudget { row_size: REPLAY_SIZE_MAX, name_count: INVENTORY_COUNT_DEFAULT };
        Self { env: env.clone(), dir, open, budget }
    }

    /// The free space there.
    pub fn free(&self) -> Result<u64> {
        self.env.disk.create_dir_all(&self.dir)?;
        Ok(self.env.disk.space(&self.dir)?.free)
    }

    /// The bytes of rows to load at once. A job may need two copies, and must leave a node its room.
    pub(super) async fn batch_size(&self) -> Result<u64> {
        let space = self.clone();
        blocking(move || Ok(space.budget.row_size.min(space.free()? / 4))).await
    }

    /// A store for about `size` bytes. `Invalid` if they do not fit.
    pub(super) async fn create(&self, size: u64) -> Result<(Arc<dyn Kv>, Arc<ScratchLease>)> {
        let dir = ScratchDir(self.env.clone(), self.dir.join(format!("{:016x}", self.env.random.u64())));
        let space = self.clone();
        let store = blocking(move || {
            let free = space.free()?;
            if free < size {
                return Err(Error::invalid(format!(
                    "the metadata needs {} in {}, which has {} free: make room there, or share a restore among \
                     several machines with --machines",
                    megabytes(size),
                    space.dir.display(),
                    megabytes(free)
                )));
            }
            dir.0.disk.create_dir_all(&dir.1)?;
            Ok(((space.open)(&dir.1)?, dir))
        });
        let (store, (_release, released)) = (store.await?, oneshot::channel());
        let kv = store.0.clone();
        // Closing and deleting can take seconds. On the runtime's thread, they would hold up Raft's heartbeats.
        spawn(async move {
            let _ = released.await;
            blocking(move || {
                drop(store);
                Ok(())
            })
            .await
        });
        Ok((kv, Arc::new(ScratchLease { _release })))
    }
}

impl std::fmt::Debug for ScratchSpace {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "ScratchSpace({})", self.dir.display())
    }
}

impl Drop for ScratchDir {
    fn drop(&mut self) {
        let _ = self.0.disk.remove_dir_all(&self.1);
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn a_store_is_closed_and_deleted_as_blocking_work() {
        env::task::run_simulated(1, async {
            let (env, dir) = (Env::simulated(1), PathBuf::from("/scratch"));
            let space = ScratchSpace::new(&env, dir.clone(), Arc::new(|_| Ok(Arc::new(kv::MemKv::new(1)))));
            let (kv, lease) = space.create(0).await.unwrap();
            let store = Arc::downgrade(&kv);
            let left = || (store.strong_count(), env.disk.read_dir(&dir).unwrap().len());
            drop((kv, lease));
            assert_eq!(left(), (1, 1));
            env::time::sleep(Duration::from_secs(1)).await;
            assert_eq!(left(), (0, 0));
        });
    }
}
