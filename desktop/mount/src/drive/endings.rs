//! Confirms the user's access before a volume is used, and sets the unsent files of a lost one aside (I-READERS).

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use client::Namespace;
use rules::names::first_free;
use rules::refusal::ends_access;
use types::{Error, ErrorCause, Result, printable};

use super::MountedDrive;
use crate::inode::{Ino, TOP};

impl MountedDrive {
    /// Fails unless access to a volume has lasted. Otherwise every write through its handle depends on that.
    pub(super) async fn confirm_access(&self, volume: Ino, namespace: &Namespace) -> Result<()> {
        let (is_ending, access) = self.with(|overlay| (overlay.is_ending(volume), overlay.access(volume)));
        let seen = match access {
            _ if is_ending => {
                let error = Error::denied("you no longer have access to this folder");
                return Err(error.with_cause(ErrorCause::AccessEnded));
            }
            (Some(seen), true) => seen,
            (seen, _) => {
                let answer = Box::pin(namespace.confirm_access(seen)).await;
                match &answer {
                    Ok(seen) => self.change(|overlay| overlay.confirm_access(volume, *seen)),
                    Err(error) if ends_access(error) => self.change(|overlay| overlay.lose_access(volume)),
                    Err(_) => {}
                }
                answer?
            }
        };
        namespace.write_as_of(seen);
        Ok(())
    }

    /// Shows a closed folder again if the user can open it now.
    pub(super) async fn try_closed(&self, volume: Ino) {
        self.with(|overlay| overlay.doubt_access(Some(volume)));
        _ = self.namespace(volume).await;
    }

    /// Fails if sending an entry would make again, where others may read it, what has gone to other readers.
    pub(super) async fn check_readers(&self, ino: Ino, volume: Ino) -> Result<()> {
        let text = "it was deleted or moved, and other people could read it here now: move your changed files elsewhere, \
            and remove what is left";
        let (is_ending, has_departed, removed) = self
            .with(|overlay| (overlay.is_ending(ino), overlay.has_departed(ino), overlay.removed_item(ino)));
        if !is_ending && !has_departed && removed.is_none() {
            return Ok(());
        }
        if !is_ending && volume == TOP && self.is_top_private().await? {
            return Ok(());
        }
        if let Some((namespace, item)) = removed.filter(|_| !is_ending && !has_departed) {
            if !self.origin.namespace(namespace).await?.has_moved_away(item).await? {
                return Ok(());
            }
            self.change(|overlay| overlay.note_moved_away(ino));
        }
        Err(Error::invalid(text))
    }

    /// Whether nobody else reads the namespace that the mount starts in.
    pub(super) async fn is_top_private(&self) -> Result<bool> {
        let id = self.namespace(TOP).await?.id();
        Ok(self.origin.connection().await?.0.cluster.is_private(id).await == Ok(true))
    }

    pub(super) async fn end_pairings(self: &Arc<Self>) -> Result<()> {
        for top in self.with(|overlay| overlay.endings()) {
            // After a restore, the cache may hold the only copies.
            let Some(volume) = self.with(|overlay| overlay.volume(top).or(overlay.volume(TOP))) else {
                continue;
            };
            let history =
                self.origin.connection().await?.0.cluster.fetch_history(volume.namespace.slot()).await?;
            Box::pin(self.enter_history(history)).await?;
            Box::pin(self.end_pairing(top)).await?;
        }
        Box::pin(self.evict_lost_files()).await
    }

    async fn end_pairing(self: &Arc<Self>, top: Ino) -> Result<()> {
        let (shown, unsent) = self.with(|overlay| (overlay.describe(top), overlay.unsent_below(top)));
        let name = self.with(|overlay| Some(overlay.get(top)?.at.as_ref()?.name.clone()));
        let export_all = move |drive: &Self| -> std::io::Result<(bool, Option<PathBuf>)> {
            let (disk, dir) = (&drive.env.disk, drive.state.unsent_dir());
            let name = first_free(name.as_deref().unwrap_or("files"), |name| !disk.exists(&dir.join(name)));
            let target = dir.join(name);
            let saved = unsent.iter().try_for_each(|(names, body, _)| {
                let path = names.iter().fold(target.clone(), |path, name| path.join(name));
                drive.state.export(body, &path).map(drop)
            });
            let has_ended = saved.is_ok() && drive.change(|overlay| overlay.end(top, &unsent));
            if !has_ended {
                // The next round starts over.
                _ = disk.remove_dir_all(&target).or_else(|_| disk.remove_file(&target));
            }
            saved.map(|()| (has_ended, (!unsent.is_empty()).then_some(target)))
        };
        let (has_ended, target) = self.on_disk(export_all).await?;
        if has_ended {
            self.save(true).await?;
            self.save_verdicts().await?;
            let rest = target
                .map(|dir| format!("; what was not sent is in {}", printable(&dir)))
                .unwrap_or_default();
            tracing::warn!(
                "{shown}/ has left this computer, since it has gone or your access has ended{rest}"
            );
            self.try_closed(top).await;
        }
        Ok(())
    }

    /// Drops the cached content of the folders that the user can no longer read.
    async fn evict_lost_files(&self) -> Result<()> {
        let mut are_lost = BTreeMap::new();
        for version in self.with(|overlay| overlay.take_dropped()) {
            let is_lost = match are_lost.get(&version.namespace).copied() {
                Some(is_lost) => is_lost,
                None => {
                    let access = self.origin.namespace(version.namespace).await?.confirm_access(None).await;
                    access.is_err_and(|error| ends_access(&error))
                }
            };
            are_lost.insert(version.namespace, is_lost);
            if is_lost {
                self.reader.evict(version).await?;
            }
        }
        // A pinned file may have had the same chunks.
        self.remote_changes.send_if_modified(|()| are_lost.values().any(|is_lost| *is_lost));
        Ok(())
    }
}
