//! Saves the cached files that a restore from backup has taken from the cluster. The cache may hold their only copy.

use std::path::PathBuf;
use std::sync::Arc;

use env::OpenMode;
use env::task::blocking;
use futures::{StreamExt, TryStreamExt, stream};
use proto::files::FileRef;
use types::limits::CHUNK_SIZE_MAX;
use types::{Result, printable};

use super::MountedDrive;
use crate::inode::StoredVersion;
use crate::limits::RESCUE_COUNT_MAX;

impl MountedDrive {
    /// Tells the user of the restore, and saves what it has lost. Must precede the first listing in the new history.
    pub(super) async fn rescue(&self, history: u64) -> Result<()> {
        let (disk, marker) = (self.env.disk.clone(), self.state.restored_marker());
        blocking(move || Ok(disk.write_atomic(&marker, &[])?)).await?;
        let dir = self.state.rescue_dir().join(history.to_string());
        let files = self.with(|overlay| overlay.stored_files());
        let files =
            files.into_iter().map(|(path, version)| (dir.join(path.trim_start_matches('/')), version));
        let rescues = stream::iter(files).map(|(target, version)| self.rescue_file(version, target));
        rescues.buffer_unordered(RESCUE_COUNT_MAX).try_collect::<()>().await?;
        tracing::warn!("the cluster was restored from a backup: see `cloudsync mount status`");
        Ok(())
    }

    /// Fails only if the cluster does not answer.
    async fn rescue_file(&self, version: StoredVersion, target: PathBuf) -> Result<()> {
        if !self.reader.is_cached(version).await? {
            return Ok(());
        }
        let namespace = self.origin.namespace(version.namespace).await?;
        match namespace.open_file(&FileRef::Inode(version.inode), Some(version.version)).await {
            Ok(opened) if opened.version.content_root == version.root => return Ok(()),
            Err(e) if e.is_transient() => return Err(e),
            _ => {}
        }
        if let Err(error) = self.copy_out(version, target.clone()).await {
            tracing::warn!("cannot save {}, which the restored cluster lacks: {error}", printable(&target));
        }
        Ok(())
    }

    /// A copy that is cut short keeps the suffix `.partial`.
    async fn copy_out(&self, version: StoredVersion, target: PathBuf) -> Result<()> {
        let dir = target.parent().expect("it is below the state directory").to_owned();
        let draft = dir.join(format!("{}.partial", version.inode));
        let (disk, paths) = (self.env.disk.clone(), (dir.clone(), draft.clone()));
        let file = blocking(move || {
            disk.create_dir_durably(&paths.0)?;
            Ok(disk.open(&paths.1, OpenMode::Create)?)
        })
        .await?;
        for offset in (0..version.size).step_by(CHUNK_SIZE_MAX) {
            let bytes = self.reader.read(version, offset..offset + CHUNK_SIZE_MAX as u64, false).await?;
            let file = Arc::clone(&file);
            blocking(move || Ok(file.write_at(&[&bytes], offset)?)).await?;
        }
        let disk = self.env.disk.clone();
        blocking(move || {
            file.sync_data()?;
            disk.rename(&draft, &target)?;
            Ok(disk.sync_dir(&dir)?)
        })
        .await
    }
}
