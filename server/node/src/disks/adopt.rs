//! Adds a directory to a running node: a new disk, a returning one, or one from a dead node.
//!
//! Owns: recording the intent before acting, and transferring a disk between nodes.
//! Knows nothing of: authorization.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use env::time::Duration;
use proto::disks::DiskAdopted;
use segments::DiskIdentity;
use tracing::{info, warn};
use types::limits::{DISK_ADOPT_TIMEOUT, NODE_DISK_COUNT_MAX};
use types::{DiskId, Error, ErrorKind, Result};

use super::dir_state::Stage;
use super::judge::{Finding, Use};
use super::keeper::DiskKeeper;
use super::probe::{find, place_of};
use crate::limits::DISK_ADOPT_POLL_PERIOD;

impl DiskKeeper {
    /// Adopts a directory and waits briefly for it to serve. `NotFound` if it does not exist, `Invalid` if it
    /// holds other data or another cluster's disk, `Conflict` if it cannot be opened.
    pub async fn adopt(self: &Arc<Self>, path: &str) -> Result<DiskAdopted> {
        let path = PathBuf::from(path);
        if !path.is_absolute() {
            return Err(Error::invalid(format!("{} is not an absolute path", path.display())));
        }
        let at = path.clone();
        let probe = self.context.env.disk.submit(move |disk| Ok((find(disk, &at), place_of(disk, &at))));
        let probed = env::time::timeout(DISK_ADOPT_TIMEOUT, probe).await;
        let finding = probed.unwrap_or_else(|_| Err(Error::unavailable("it does not answer")));
        let (finding, place) = finding.map_err(|e| e.context(path.display()))?;
        let path = self.known_spelling(&place).unwrap_or(path);
        let from = self.accept(&path, &finding)?;
        self.save().await;
        self.wanted.notify_one();
        let (disk, uuid) = self.wait_for(&path).await?;
        let is_open = disk.is_some_and(|disk| self.disks.get(&disk).is_some());
        Ok(DiskAdopted { uuid, disk, is_open, from })
    }

    /// The path under which the node already knows a directory.
    fn known_spelling(&self, place: &Path) -> Option<PathBuf> {
        let state = self.state();
        let paths = state.places.iter().filter(|(_, known)| *known == place).map(|(path, _)| path);
        let is_known = |path: &PathBuf| state.record.disks.values().any(|disk| disk.path == *path);
        paths.min_by_key(|path| (!is_known(path), !state.record.seen.contains_key(*path))).cloned()
    }

    /// Records the directory according to its contents. Returns its previous node, if different.
    fn accept(&self, path: &Path, finding: &Finding) -> Result<Option<types::NodeId>> {
        let refuse = |what: String| Err(Error::invalid(format!("{}: {what}", path.display())));
        let (membership, mut state) = (&self.context.membership, self.state());
        let record = &mut state.record;
        let directories = record.directories(&self.context.configured);
        if directories.len() >= NODE_DISK_COUNT_MAX && !directories.contains(path) {
            return refuse(format!("a node can have at most {NODE_DISK_COUNT_MAX} disks"));
        }
        let mut from = None;
        match finding {
            Finding::Absent => {
                let what =
                    format!("{} is not there: mount the disk, or create the directory", path.display());
                return Err(Error::not_found(what));
            }
            Finding::Unusable(why) => return Err(Error::invalid(why.clone())),
            Finding::Silent => return refuse("it does not answer".to_owned()),
            Finding::Disk(DiskIdentity { cluster, .. }) if *cluster != membership.cluster => {
                return refuse(format!("belongs to cluster {cluster}, which may need it: use another disk"));
            }
            Finding::Disk(DiskIdentity { uuid, node, .. }) if *node != membership.node => {
                record.adopted.insert(path.to_owned(), *uuid);
                from = Some(*node);
            }
            Finding::Disk(_) => {}
            Finding::Empty => drop(record.cleared.insert(path.to_owned())),
        }
        record.directories.insert(path.to_owned());
        // Retry any earlier failure immediately.
        if let Some(dir) =
            state.dir_states.get_mut(path).filter(|dir| matches!(dir.stage, Stage::Failed { .. }))
        {
            dir.stage = Stage::Idle;
        }
        Ok(from)
    }

    /// Returns the disk's ids once it is open or the wait times out.
    async fn wait_for(&self, path: &Path) -> Result<(Option<DiskId>, Option<types::DiskUuid>)> {
        let deadline = env::time::now() + DISK_ADOPT_TIMEOUT;
        loop {
            let now = env::time::now();
            {
                let state = self.state();
                let dir = state.dir_states.get(path);
                if let Some(Stage::Open(store, id)) = dir.map(|dir| &dir.stage) {
                    return Ok((Some(*id), Some(store.uuid())));
                }
                if now >= deadline {
                    // Report failure only now: a recently used disk may fail at first and succeed on retry.
                    if let Some(Use::Failed(why)) = dir.and_then(|dir| dir.used(now)) {
                        return Err(Error::conflict(format!("{}: {why}", path.display())));
                    }
                    if let Some(problem) = state.problem_in(path) {
                        return Err(Error::conflict(problem));
                    }
                    let uuid = state.record.seen.get(path).copied();
                    let known = uuid.and_then(|uuid| state.record.disks.get(&uuid)?.id);
                    return Ok((known.map(|(id, _)| id), uuid));
                }
            }
            env::time::sleep(DISK_ADOPT_POLL_PERIOD).await;
        }
    }

    /// Transfers another node's disk to this node: updates the cluster, then the superblock, then opens it
    /// normally. Interrupted steps are repeated.
    pub(super) async fn take(self: Arc<Self>, path: PathBuf, identity: DiskIdentity, pause: Duration) {
        let taken = self.try_take(&path, &identity).await;
        {
            let mut state = self.state();
            match &taken {
                Ok(()) => {
                    state.record.adopted.remove(&path);
                }
                Err(e) => {
                    warn!(path = %path.display(), "cannot adopt another node's disk: {e}");
                    if e.kind() == ErrorKind::Invalid {
                        // Its node is up. Drop the request, so that the disk is not taken if that node goes
                        // down later.
                        state.record.adopted.remove(&path);
                    }
                }
            }
            let dir = state.dir_states.entry(path).or_default();
            match taken {
                Ok(()) => dir.enter(Stage::Idle),
                Err(e) => dir.fail(env::time::now(), e.message().to_owned(), pause),
            }
        }
        self.save().await;
        self.wanted.notify_one();
    }

    async fn try_take(&self, path: &Path, identity: &DiskIdentity) -> Result<()> {
        let (root, env) = (path.to_owned(), self.context.env.clone());
        let space = env.disk.submit(move |disk| Ok(disk.space(&root)?)).await?;
        let DiskIdentity { uuid, node, .. } = *identity;
        let ids = self.register(vec![(uuid, space.total)]).await?;
        let id = ids.first().copied().expect("register() returns an id per disk");
        info!(disk = %id, path = %path.display(), "adopted a disk from node {node}");
        let (root, own) = (path.to_owned(), self.context.membership.node);
        env.disk.submit(move |disk| segments::hand_over(disk, &root, uuid, own, id)).await
    }
}
