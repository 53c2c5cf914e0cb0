//! Parts with the Git settings that an earlier release has synced (decision 0072). Such a file has left the local tree, and
//! keeps its base until the cluster has said who wrote it.

use std::path::PathBuf;
use std::sync::Arc;

use env::OpenMode;
use env::volume::Volume;
use futures::FutureExt;
use proto::namespace::{Expect, Kind, Mode, Op, Version};
use rules::git::{self, CONFIG, GitPath, SET_ASIDE_SUFFIX};
use types::{InodeId, Login, NamespaceId, Path, Result};

use super::{Engine, Event};
use crate::config::Direction;
use crate::git::{GitDir, run};
use crate::item::{Data, Item, ItemId, Side, local_kind};
use crate::remote::Remote;
use crate::status::ActivityKind;
use crate::trees::Trees;

/// One such file.
struct Inherited {
    volume: Arc<dyn Volume>,
    path: PathBuf,
    /// What was synced last.
    data: Data,
    entry: (NamespaceId, InodeId),
    /// Where the cluster has it, if it is a configuration that may be removed there.
    removable: Option<Path>,
}

impl Engine {
    /// Whether an item is such a file. The cluster is asked about it then.
    pub(super) fn traces_setting(&mut self, id: ItemId, item: &Item, found: &GitPath) -> Result<bool> {
        let Some(base) = item.base.as_ref().filter(|_| item.kind != Kind::Dir && found.is_obeyed()) else {
            return Ok(false);
        };
        let (volume, path) =
            (self.folder.volume.clone(), GitDir::new(&self.folder, &found.dir).path(&found.inner));
        let login = self.remote.login().filter(|_| self.config.direction != Direction::Upload);
        let (Some(login), Ok((namespace, target)), Ok(status)) =
            (login, self.locate(&item.node(Side::Remote)?.at), volume.stat(&path))
        else {
            return Ok(false);
        };
        if local_kind(&status) != Some(item.kind) {
            return Ok(false);
        }
        if self.holds.git.tracing.insert(id) {
            let removable =
                (found.inner == CONFIG && self.config.direction == Direction::Both).then_some(target);
            let entry = (namespace, item.remote_entry()?.inode);
            let file = Inherited { volume, path, data: base.data.clone(), entry, removable };
            let (trace, found) = (file.trace(self.remote.clone(), login), found.clone());
            self.jobs.push(trace.map(move |is_foreign| Event::Traced(id, found, is_foreign)).boxed());
        }
        Ok(true)
    }

    /// Gives a file that somebody else has written a name that Git does not know.
    pub(super) fn traced(&mut self, id: ItemId, found: &GitPath, is_foreign: Result<bool>) -> Result<()> {
        self.holds.git.tracing.remove(&id);
        let settled = match is_foreign {
            Ok(true) => self.set_aside(found),
            Err(error) if error.is_transient() => {
                self.journal.refresh();
                Err(error)
            }
            // After any other error, nobody can tell.
            _ => Ok(()),
        };
        match settled {
            Ok(()) if self.store.find(id)?.is_some_and(|item| item.local.is_none()) => {
                self.store.edit(id, |item| (item.base, item.fingerprint) = (None, None))?;
            }
            Ok(()) => {}
            Err(error) => self.schedule.fail(id, self.now, &error),
        }
        Ok(())
    }

    fn set_aside(&mut self, found: &GitPath) -> Result<()> {
        let files = GitDir::new(&self.folder, &found.dir);
        let mut aside = format!("{}{SET_ASIDE_SUFFIX}", found.inner);
        while files.has(&aside) {
            aside += SET_ASIDE_SUFFIX;
        }
        self.folder.volume.rename_new(&files.path(&found.inner), &files.path(&aside))?;
        self.note_path(format!("{}{aside}", found.dir), ActivityKind::SetAside);
        run(git::write_format(&files))
    }
}

impl Inherited {
    /// Whether the file is as it was synced, and somebody else has written it. If this person has, and it holds credentials,
    /// the cluster's copy is removed.
    async fn trace(self, remote: Arc<dyn Remote>, login: Login) -> Result<bool> {
        let Self { volume, path, data, entry: (namespace, inode), removable } = self;
        let versions = remote.list_versions(namespace, inode).await?;
        let is_synced = |version: &&Version| match &data {
            Data::Link(target) => version.target == *target,
            other => other.root() == Some(version.content_root),
        };
        // The oldest, since anybody can store the same bytes again.
        let Some(version) = versions.iter().rfind(is_synced).map(|version| version.id) else {
            return Ok(false);
        };
        let is_own = git::is_written_by(&login, &versions, version);
        if let Data::Link(target) = data {
            let found = env::task::blocking(move || Ok(volume.read_link(&path)?)).await?;
            return Ok(!is_own && found.to_str() == Some(target.as_str()));
        }
        let reads = is_own && removable.is_some();
        let (file, has_credentials) = env::task::blocking(move || {
            let has_credentials = reads && git::has_credentials(&volume.read(&path)?);
            Ok((volume.open(&path, OpenMode::ReadEntry)?, has_credentials))
        })
        .await?;
        if is_own && !has_credentials || remote.compare((namespace, inode, version), file).await?.is_none() {
            return Ok(false);
        }
        if let Some(path) = removable.filter(|_| is_own) {
            // It is refused if the cluster has a later version, which this device lacks.
            let op = Op::Remove { path, expect: Expect::Version(inode, version), recursive: false };
            remote.write(namespace, Mode::Atomic, vec![op]).await?;
        }
        Ok(!is_own)
    }
}
