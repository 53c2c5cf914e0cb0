//! Keeps pinned folders listed and their content in the cache, so that they can be read offline.

use std::collections::BTreeSet;
use std::sync::Arc;

use env::time::{sleep, timeout};
use types::{Error, Name, Path, Result};

use super::MountedDrive;
use crate::inode::{Dentry, Ino, InodeBody, MountInode};
use crate::limits::{PIN_PAUSE, retry_time};
use crate::overlay::Overlay;
use crate::reader::PinnedFiles;

/// What one pass over the pinned folders has covered.
#[derive(Default)]
struct PinPass {
    dirs: BTreeSet<Ino>,
    files: PinnedFiles,
    /// Files whose content can change without a journal record: by their upload, or when a program closes them.
    unsettled: Vec<(Ino, InodeBody)>,
    size: u64,
    error: Option<Error>,
}

impl MountedDrive {
    /// The entry at a path below `from`, through shared folders.
    pub async fn resolve(&self, from: Ino, path: &Path) -> Result<Ino> {
        let mut ino = from;
        for name in path.names().iter().map(Name::to_string) {
            self.list(ino).await?;
            let found = self.with(|overlay| overlay.find(&Dentry { dir: ino, name }));
            ino = found.ok_or_else(|| Error::not_found(format!("{path} does not exist")))?;
        }
        Ok(ino)
    }

    /// Brings `paths` below `root` up to date after every change in the cluster. Never returns.
    pub async fn pin(self: Arc<Self>, root: Ino, paths: Vec<Path>) {
        let (mut changes, mut failures, mut reported) = (self.remote_changes.subscribe(), 0, None);
        loop {
            changes.mark_unchanged();
            // What is in the cache may be the last good copy.
            if self.with(|overlay| !overlay.alarms().is_empty()) {
                let _ = changes.changed().await; // The drive holds the sender, so this cannot fail.
                continue;
            }
            let mut pass = PinPass::default();
            for path in &paths {
                match self.resolve(root, path).await {
                    Ok(ino) => Box::pin(self.pin_tree(ino, &mut pass)).await,
                    Err(error) => pass.error = Some(error),
                }
            }
            let can_retry = pass.error.as_ref().is_some_and(Error::is_transient);
            match &pass.error {
                Some(error) if failures == 0 => tracing::warn!("pinned folders are incomplete: {error}"),
                None if failures > 0 || reported != Some(pass.size) => {
                    tracing::info!(bytes = pass.size, "pinned folders are available offline");
                    reported = Some(pass.size);
                }
                _ => {}
            }
            failures = if pass.error.is_some() { failures + 1 } else { 0 };
            *self.pinned_dirs.lock().expect("lock poisoned") = pass.dirs;
            if can_retry {
                let _ = timeout(retry_time(failures), changes.changed()).await;
            } else {
                self.reader.cache.retain_pins(pass.files.ids);
                tokio::select! {
                    _ = changes.changed() => {}
                    () = self.until_any_settles(&pass.unsettled) => {}
                }
            }
            sleep(PIN_PAUSE).await;
        }
    }

    /// Waits until one of the files changes or is gone.
    async fn until_any_settles(&self, files: &[(Ino, InodeBody)]) {
        if files.is_empty() {
            return std::future::pending().await;
        }
        let mut changes = self.watch();
        let is_same = |overlay: &Overlay, (ino, body): &(Ino, InodeBody)| {
            overlay.get(*ino).is_some_and(|inode| inode.at.is_some() && inode.body == *body)
        };
        while self.with(|overlay| files.iter().all(|file| is_same(overlay, file))) {
            let _ = changes.changed().await; // The drive holds the sender, so this cannot fail.
            sleep(PIN_PAUSE).await;
        }
    }

    /// Continues after an error, so that cached content is protected even offline.
    async fn pin_tree(&self, top: Ino, pass: &mut PinPass) {
        // A tenth stays free for reading other files.
        let size_max = self.reader.cache.capacity() / 10 * 9;
        let (mut next, mut namespaces) = (vec![top], BTreeSet::new());
        while let Some(ino) = next.pop() {
            let summarize = |inode: &MountInode| (inode.body.clone(), inode.volume, inode.is_outdated());
            let Some((body, volume, is_outdated)) = self.with(|o| o.get(ino).map(summarize)) else {
                continue;
            };
            if is_outdated || matches!(body, InodeBody::Spooled(_)) {
                pass.unsettled.push((ino, body.clone()));
            }
            let result = match body {
                // Shared folders can contain each other.
                InodeBody::Dir if volume.is_none_or(|volume| namespaces.insert(volume.namespace)) => {
                    pass.dirs.insert(ino);
                    let listed = self.list(ino).await;
                    self.with(|overlay| next.extend(overlay.children(ino).map(|(_, child)| child)));
                    listed
                }
                InodeBody::Stored(version) if pass.size + version.size > size_max => {
                    Err(Error::invalid("they do not fit into nine tenths of the cache: raise --cache-size"))
                }
                InodeBody::Stored(version) => {
                    pass.size += version.size.next_multiple_of(cache::BLOCK_SIZE);
                    self.reader.pin(version, &mut pass.files).await
                }
                _ => Ok(()),
            };
            // Report a lost connection or a full disk first, since only those are worth retrying.
            if let Some(error) =
                result.err().filter(|_| !pass.error.as_ref().is_some_and(Error::is_transient))
            {
                pass.error = Some(error);
            }
        }
    }
}
