//! Several devices with users and faults, and the I-SYNC checkers.

use std::collections::BTreeSet;
use std::path::Path as LocalPath;
use std::sync::Arc;

use env::time::{Duration, sleep};
use env::volume::{Hint, Volume};
use env::{FileKind, Random};
use proto::namespace::{Entry, Kind};
use types::{NamespaceId, Path, Result, VersionId};

use super::device::{Connect, SimDevice, Snapshot};
use super::files::{Files, Personality};
use super::user::{FOLDER, User, is_intact, tokens};
use super::volume::SimVolume;
use crate::digest::read_whole;
use crate::limits::SIM_POLL_PERIOD;
use crate::{FolderState, GuardAnswer, Remote, STATE_DIR};

/// Which devices have a user.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Writers {
    /// Only the first device has a user. Sync must then never change that folder or find a conflict.
    One,
    /// Every device has one, and they also act between two system calls of the engine.
    All,
}

/// Three devices that sync one folder.
pub struct SyncWorld {
    devices: Vec<SimDevice>,
    writers: Writers,
    user: User,
    /// A connection without faults, for the checkers.
    observer: Arc<dyn Remote>,
    namespace: NamespaceId,
}

impl SyncWorld {
    /// Draws the file systems from the seed. Each device uses one of the `remotes`.
    pub fn new(
        seed: u64,
        writers: Writers,
        remotes: Vec<Connect>,
        observer: Arc<dyn Remote>,
        namespace: NamespaceId,
    ) -> Self {
        let random = Random::seeded(seed);
        let personalities =
            [Personality::Ext4, Personality::Ext4, Personality::Ntfs, Personality::Hfs, Personality::Fat];
        let device =
            |remote| SimDevice::new(random.u64(), personalities[random.below(5) as usize], remote, namespace);
        let devices = remotes.into_iter().map(device).collect();
        // Names that differ only in case make sync rename one of them.
        let name_count = if writers == Writers::One { 5 } else { 8 };
        let user = User { random, ledger: Arc::default(), name_count, is_racing: false };
        Self { devices, writers, user, observer, namespace }
    }

    /// Does one thing on one device, a user's operation or a fault, and lets some time pass.
    pub async fn advance(&mut self) {
        let random = self.user.random.clone();
        let at = random.below(self.devices.len() as u64) as usize;
        let writer = if self.writers == Writers::One { 0 } else { at };
        let device = &mut self.devices[at];
        let volume = device.volume.clone();
        match random.below(40) {
            0 => {
                device.kill().await;
                volume.machine().files.remount(&random);
            }
            1 => {
                device.kill().await;
                volume.machine().files.lose_power();
            }
            2 => _ = volume.machine().calls_left.get_or_insert(random.below(60)),
            3 => device.owner().into_iter().for_each(|owner| owner.suspend()),
            4 => volume.machine().files.drops_events = true,
            5 => device.env.clock.jump(random.below(200_000) as i64 - 100_000),
            6 | 7 if self.writers == Writers::All => {
                let (user, mut calls_left) =
                    (User { is_racing: true, ..self.user.clone() }, Some(random.below(40)));
                volume.machine().intruder = Some(Box::new(move |files| {
                    (calls_left == Some(0)).then(|| user.act(files));
                    calls_left = calls_left.and_then(|left| left.checked_sub(1));
                }));
            }
            6..16 => recover(device, &random).await,
            _ => self.user.act(&mut self.devices[writer].volume.machine().files),
        }
        sleep(Duration::from_millis(random.below([5, 100, 100, 3000][random.below(4) as usize]))).await;
    }

    /// Ends all faults on the devices and waits, without prompting them, until they are synced.
    pub async fn settle(&mut self) {
        for device in &mut self.devices {
            device.volume.machine().intruder = None;
            recover(device, &self.user.random).await;
        }
        let mut synced_count = 0;
        for _ in 0..400 {
            sleep(SIM_POLL_PERIOD).await;
            // Replacing a directory by a link is one of the user's operations.
            for device in
                self.devices.iter().filter(|device| device.status().guard.is_some_and(|it| it.takes_delete()))
            {
                device.folder().resume(Some(GuardAnswer::Delete)).await;
            }
            let is_synced = self.devices.iter().all(|device| device.status().state == FolderState::Synced);
            synced_count = if is_synced { synced_count + 1 } else { 0 };
            if synced_count == 3 {
                return;
            }
        }
    }

    /// The violations after [`SyncWorld::settle`], and a summary by which two runs can be compared.
    pub async fn check(&self) -> Result<(Vec<String>, String)> {
        let (tree, mut violations) = self.read_cluster("/synced").await?;
        let mut conflicts = Snapshot::new();
        for conflict in self.observer.list_conflicts(self.namespace).await? {
            let bytes = self.read(&conflict.mine, conflict.mine.version).await?;
            violations.extend(
                (!is_intact(&bytes)).then(|| format!("I-SYNC: a conflict of {} is torn", conflict.path)),
            );
            conflicts.insert(conflict.mine.name, (FileKind::File, bytes));
        }
        for (at, device) in self.devices.iter().enumerate() {
            let (status, own) = (device.status(), device.snapshot());
            let differing: BTreeSet<_> =
                own.keys().chain(tree.keys()).filter(|path| own.get(*path) != tree.get(*path)).collect();
            if status.state != FolderState::Synced || !differing.is_empty() {
                violations.push(format!(
                    "I-SYNC: device {at} ({}) differs in {differing:?}: {status:?}",
                    device.config.device
                ));
            }
        }
        let mut lost = self.user.ledger().live.clone();
        for (_, bytes) in tree.values().chain(conflicts.values()) {
            lost = &lost - &tokens(bytes);
        }
        for device in &self.devices {
            let files = &device.volume.machine().files;
            for (_, inode) in files.walk(&LocalPath::new(FOLDER).join(STATE_DIR).join("trash")) {
                lost = &lost - &(&tokens(&files.inodes[&inode].bytes) & &self.user.ledger().raced);
            }
        }
        violations.extend((!lost.is_empty()).then(|| format!("I-SYNC: the writes {lost:?} are lost")));
        let changed = &self.devices[0].volume.machine().changed;
        if self.writers == Writers::One && !(changed.is_empty() && conflicts.is_empty()) {
            violations.push(format!(
                "I-SYNC: the only writer has {} conflicts, and sync changed its {changed:?}",
                conflicts.len()
            ));
        }
        let hash = chunk::chunk_id(format!("{tree:?}{conflicts:?}").as_bytes());
        Ok((violations, format!("{} entries, {} conflicts, {hash}", tree.len(), conflicts.len())))
    }

    /// The entries below a path, and a violation for each version that no user wrote.
    async fn read_cluster(&self, path: &str) -> Result<(Snapshot, Vec<String>)> {
        let (mut snapshot, mut torn) = (Snapshot::new(), Vec::new());
        let top = self.observer.open(self.namespace, &Path::parse(path)?, None).await?;
        let mut dirs: Vec<_> = top.into_iter().map(|top| (String::new(), top.inode)).collect();
        while let Some((prefix, dir)) = dirs.pop() {
            for entry in self.list(dir).await? {
                let path = format!("{prefix}{}", entry.name);
                let found = match entry.kind {
                    Kind::Dir => {
                        dirs.push((format!("{path}/"), entry.inode));
                        (FileKind::Dir, Vec::new())
                    }
                    Kind::Symlink => (FileKind::Symlink, entry.target.into_bytes()),
                    Kind::File => {
                        for version in self.observer.list_versions(self.namespace, entry.inode).await? {
                            let is_intact = is_intact(&self.read(&entry, version.id).await?);
                            torn.extend(
                                (!is_intact)
                                    .then(|| format!("I-SYNC: version {} of {path} is torn", version.id)),
                            );
                        }
                        (FileKind::File, self.read(&entry, entry.version).await?)
                    }
                };
                snapshot.insert(path, found);
            }
        }
        Ok((snapshot, torn))
    }

    async fn list(&self, dir: types::InodeId) -> Result<Vec<Entry>> {
        let (mut entries, mut after) = (Vec::new(), None);
        loop {
            let page = self.observer.list_dir(self.namespace, dir, after).await?;
            entries.extend(page.entries);
            after = page.next;
            if after.is_none() {
                return Ok(entries);
            }
        }
    }

    async fn read(&self, entry: &Entry, version: VersionId) -> Result<Vec<u8>> {
        let volume = SimVolume::new(Files::new(Personality::Ext4, self.devices[0].env.clock.clone()));
        let file = volume.create(LocalPath::new("/file"))?;
        self.observer
            .fetch((self.namespace, entry.inode, version), None, file.clone(), &Default::default())
            .await?;
        Ok(read_whole(&*file, file.len()?)?.into())
    }
}

/// Ends a device's faults.
async fn recover(device: &mut SimDevice, random: &Random) {
    if device.volume.machine().calls_left.take() == Some(0) {
        device.kill().await;
        if random.below(2) == 0 {
            device.volume.machine().files.lose_power();
        }
    }
    device.owner().into_iter().for_each(|owner| owner.resume());
    device.start().await;
    let files = &mut device.volume.machine().files;
    if let (true, Some(sink)) = (std::mem::take(&mut files.drops_events), &files.sink) {
        sink(Hint::Overflow);
    }
}
