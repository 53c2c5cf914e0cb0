//! Shared folders that were deleted for good. Each lives on with a new, empty root, for the sake of its own trash.

use futures::{StreamExt, TryStreamExt, stream};
use types::{InodeId, NamespaceId, Result, Seq};

use super::Past;
use crate::drive::{Drive, DriveVolume};
use crate::limits::DRIVE_READ_COUNT_MAX;

impl Past {
    /// Finds the purged volumes, and gives each the root that the journals know it by.
    pub(super) async fn note_purged(&mut self) -> Result<()> {
        let mounts = self.volumes.mounts.iter().filter(|mount| !self.purged.contains_key(&mount.target));
        let empty = mounts.filter(|mount| mount.volume.is_some_and(|volume| volume.contents.entries == 0));
        let volumes = Vec::from_iter(empty.filter_map(|mount| self.volumes.get(mount.target).cloned()));
        let roots = stream::iter(volumes).map(|volume| former_root(self.drive.clone(), volume));
        let roots: Vec<_> = roots.buffered(DRIVE_READ_COUNT_MAX).try_collect().await?;
        self.purged.extend(roots.into_iter().flatten());
        self.purged.iter().for_each(|(id, root)| self.volumes.set_root(*id, *root));
        Ok(())
    }
}

/// `None` unless the volume was purged.
async fn former_root(drive: Drive, volume: DriveVolume) -> Result<Option<(NamespaceId, InodeId)>> {
    let Some((holder, removed)) = volume.trashed else { return Ok(None) };
    match drive.handle(holder).list_trash_at(removed).await {
        Ok(page) if page.removed.iter().all(|row| row.seq != removed) => {}
        Err(e) if e.is_transient() => return Err(e),
        // It can still be restored, or the caller may not see that trash.
        _ => return Ok(None),
    }
    // A journal begins with its root. Once that is trimmed, so is the time before the folder was shared.
    let first =
        if volume.history.floor == Seq(0) { drive.handle(volume.id).record_at(Seq(1)).await? } else { None };
    Ok(Some((volume.id, first.map_or(volume.root, |record| record.inode))))
}
