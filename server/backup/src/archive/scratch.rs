//! Temporary stores for replayed rows.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use env::Env;
use kv::Kv;
use types::Result;

/// Opens a store in a directory.
pub type OpenKv = Arc<dyn Fn(&Path) -> Result<Arc<dyn Kv>> + Send + Sync>;

/// A directory for temporary stores. Each takes as much space as the cluster's metadata.
#[derive(Clone)]
pub struct ScratchSpace {
    env: Env,
    dir: PathBuf,
    open: OpenKv,
}

/// Removes a store's directory when it is dropped, which has to be after the store.
pub(super) struct ScratchDir(Env, PathBuf);

impl ScratchSpace {
    /// Uses a directory that is the caller's alone, and removes what a killed process has left there.
    pub fn new(env: &Env, dir: PathBuf, open: OpenKv) -> Self {
        let _ = env.disk.remove_dir_all(&dir);
        Self { env: env.clone(), dir, open }
    }

    pub(super) async fn create(&self) -> Result<(Arc<dyn Kv>, Arc<ScratchDir>)> {
        let dir = ScratchDir(self.env.clone(), self.dir.join(format!("{:016x}", self.env.random.u64())));
        let open = self.open.clone();
        env::task::blocking(move || {
            dir.0.disk.create_dir_all(&dir.1)?;
            Ok((open(&dir.1)?, Arc::new(dir)))
        })
        .await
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
