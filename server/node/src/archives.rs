//! A meta node's access to the continuous archive, and its archiver while it leads.

use std::path::{Component, Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard};

use async_trait::async_trait;
use backup::archive::{Archive, Archiver, ArchiverSite, PruneWorker, ScratchSpace, TaskWorker};
use bytes::Bytes;
use jobs::JobBoard;
use proto::archive::{
    ArchiveLedger, ArchivePlace, ArchiveProgress, ArchiveRetention, ArchiveTask, SetArchive,
};
use proto::keys::{Derivation, Unlock};
use proto::upkeep::{
    ArchiveChunks, BackupTarget, ChunksArchived, DelegateTask, PartWritten, PartitionRefilled, PruneArchive,
    PruneStepDone, RefillPartition, TaskOutcome, WriteBackupPart,
};
use types::{ChunkKey, Error, Millis, Result};

use crate::backups::OwnBackups;
use crate::config::NodeConfig;
use crate::home::Home;
use crate::limits::ARCHIVED_NAME_COUNT_PER_MIB;
use crate::meta::MetaKeeper;
use crate::platform::Platform;

/// The directory below the data directory in which an archive is replayed.
pub const SCRATCH: &str = "scratch";

/// The directory in which a node notes its unfinished deletions from the archive.
const DELETIONS: &str = "deletions";

/// The node file with the cluster's last archive, and whether that was still on. A backup may name an earlier one.
const LAST_ARCHIVE: &str = "last-archive";

/// What that file says, if it is intact.
pub fn last_archive(home: &Home) -> Option<(ArchivePlace, bool)> {
    home.load(LAST_ARCHIVE).ok()
}

/// The variables that a node adds to those of an archive.
pub fn node_variables(config: &NodeConfig) -> Vec<(String, String)> {
    config.ca_file.iter().map(|path| ("AWS_CA_BUNDLE".to_owned(), path.display().to_string())).collect()
}

/// Scratch space in a directory that nothing else uses.
pub fn scratch_space(env: &env::Env, platform: Arc<dyn Platform>, dir: PathBuf) -> ScratchSpace {
    ScratchSpace::new(env, dir, Arc::new(move |path| platform.open_kv(path)))
}

type LastOpened = tokio::sync::Mutex<Option<(ArchivePlace, Archive)>>;

#[derive(Debug)]
pub struct OwnArchives {
    site: ArchiverSite,
    keys: Arc<metaserver::UnlockKeys>,
    derivation: Option<Derivation>,
    /// The node's data directory and disks.
    own_dirs: Vec<PathBuf>,
    home: Arc<Home>,
    last: tokio::sync::Mutex<Option<(ArchivePlace, bool)>>,
    archiver: Mutex<Option<Archiver>>,
    /// The archives that were last read from and written to, whose connections stay open.
    source: LastOpened,
    target: LastOpened,
    backups: Arc<OwnBackups>,
    tasks: TaskWorker,
}

impl OwnArchives {
    pub fn new(keeper: &MetaKeeper, backups: Arc<OwnBackups>, jobs: JobBoard) -> Self {
        let mut scratch = scratch_space(&keeper.env, keeper.platform.clone(), keeper.home.join(SCRATCH));
        scratch.budget.name_count = u64::from(keeper.config.memory_mib) * ARCHIVED_NAME_COUNT_PER_MIB;
        let site = ArchiverSite {
            cluster: keeper.cluster.clone(),
            node: keeper.membership.node,
            pruner: Arc::new(PruneWorker::start(keeper.cluster.clone(), keeper.home.join(DELETIONS))),
            jobs,
            unlock: keeper.unlocking.current().key,
            scratch,
            day: keeper.config.meta_expiry_day,
            variables: node_variables(&keeper.config),
        };
        let derivation = if let Unlock::Passphrase(derivation) = keeper.unlocking.current().how {
            Some(derivation)
        } else {
            None
        };
        let own_dirs = keeper
            .config
            .disks
            .iter()
            .chain([&keeper.config.data])
            .filter_map(|dir| std::path::absolute(dir).ok())
            .collect();
        Self {
            site,
            keys: keeper.unlocking.clone(),
            derivation,
            own_dirs,
            home: keeper.home.clone(),
            last: last_archive(&keeper.home).into(),
            archiver: Mutex::default(),
            source: Default::default(),
            target: Default::default(),
            backups,
            tasks: TaskWorker::default(),
        }
    }

    /// With the unlock key that applies now.
    fn site(&self) -> ArchiverSite {
        ArchiverSite { unlock: self.keys.current().key, ..self.site.clone() }
    }

    async fn open(&self, last: &LastOpened, place: &ArchivePlace) -> Result<Archive> {
        let mut last = last.lock().await;
        if let Some((_, archive)) = last.as_ref().filter(|(known, _)| known == place) {
            return Ok(archive.clone());
        }
        // An archive that cannot be opened may still have a chunk.
        let opened = self.site().open(place).await.map_err(|e| Error::unavailable(e.message()))?;
        Ok(last.insert((place.clone(), opened)).1.clone())
    }

    /// The archive that the cluster writes to, if that is at this location.
    pub async fn open_if_at(&self, location: &str) -> Result<Option<Archive>> {
        let is_at = |(place, is_on): &(ArchivePlace, bool)| {
            *is_on && Path::new(&place.location) == Path::new(location)
        };
        let Some((place, _)) = self.last.lock().await.clone().filter(is_at) else { return Ok(None) };
        self.open(&self.target, &place).await.map(Some)
    }

    /// Has the archiver make a base.
    pub async fn make_base(&self) -> Result<()> {
        let made = self.archiver().as_ref().map(Archiver::make_base);
        made.ok_or_else(|| Error::unavailable("the archiver is starting"))?.await
    }

    fn check_apart(&self, location: &str) -> Result<()> {
        let mut path = PathBuf::new();
        for part in Path::new(location).components() {
            if part == Component::ParentDir {
                path.pop();
            } else {
                path.push(part);
            }
        }
        match self.own_dirs.iter().find(|dir| path.starts_with(dir)) {
            Some(dir) => Err(Error::invalid(format!(
                "{location} would be lost with {}: choose a place at another site",
                dir.display()
            ))),
            None => Ok(()),
        }
    }

    fn archiver(&self) -> MutexGuard<'_, Option<Archiver>> {
        self.archiver.lock().expect("lock poisoned")
    }
}

#[async_trait]
impl metaserver::Archives for OwnArchives {
    async fn prepare(
        &self,
        request: &SetArchive,
        present: Option<ArchiveRetention>,
    ) -> Result<Result<(ArchivePlace, ArchiveRetention), Vec<Millis>>> {
        let SetArchive { location, variables, .. } = request;
        if present.is_none() {
            self.check_apart(location)?;
        }
        if !location.starts_with("s3://") && !Path::new(location).is_absolute() {
            return Err(Error::invalid(format!(
                "{location} is neither an absolute path nor s3://BUCKET/PREFIX"
            )));
        }
        let (key, all) = (self.site().key(), [&variables[..], &self.site.variables].concat());
        let archive =
            Archive::create(&self.site.cluster.env, (location, &all), &key, self.derivation).await?;
        Ok(self
            .site
            .set_retention(&archive, request, present)
            .await?
            .map(|retention| (key.place(location, variables), retention)))
    }

    async fn check(&self, place: &ArchivePlace) -> Result<()> {
        self.site().open(place).await.map(drop)
    }

    fn follow(&self, ledger: Option<&ArchiveLedger>) {
        let mut archiver = self.archiver();
        if archiver.as_ref().zip(ledger).is_none_or(|(archiver, ledger)| !archiver.serves(ledger)) {
            *archiver = ledger.map(|ledger| Archiver::start(Arc::new(self.site()), ledger));
        }
    }

    async fn remember(&self, target: Option<ArchivePlace>) {
        let mut last = self.last.lock().await;
        let next = target.map(|place| (place, true)).or(last.clone().map(|(place, _)| (place, false)));
        if let Some(next) = next.filter(|next| last.as_ref() != Some(next)) {
            let home = self.home.clone();
            // The next call tries again.
            *last = env::task::blocking(move || home.save(LAST_ARCHIVE, &next).map(|()| next))
                .await
                .ok()
                .or(last.take());
        }
    }

    fn progress(&self) -> ArchiveProgress {
        self.archiver().as_ref().map(Archiver::progress).unwrap_or_default()
    }

    fn note_waiting(&self) {
        self.archiver().iter().for_each(Archiver::note_waiting);
    }

    fn is_restore_stuck(&self) -> bool {
        self.archiver().as_ref().is_some_and(Archiver::is_restore_stuck)
    }

    fn admit(&self, id: u64) -> Result<bool> {
        self.archiver().as_mut().ok_or_else(deposed)?.admit_task(id)
    }

    fn start(&self, id: u64, task: ArchiveTask) -> Result<()> {
        self.archiver().as_mut().ok_or_else(deposed)?.start_task(id, task)
    }

    async fn fetch_chunk(&self, place: &ArchivePlace, chunk: ChunkKey) -> Result<Bytes> {
        self.open(&self.source, place).await?.read_chunk(chunk).await
    }

    async fn write_part(&self, request: WriteBackupPart) -> Result<PartWritten> {
        match request {
            WriteBackupPart(BackupTarget::Bucket(bucket), part) => {
                self.backups.write_part(&bucket, &part).await
            }
            WriteBackupPart(BackupTarget::Bases(place), part) => {
                let bases = self.open(&self.target, &place).await?.as_backups();
                backup::write_part(&self.site.cluster, &bases, &part).await
            }
        }
    }

    async fn copy_chunks(&self, request: ArchiveChunks) -> Result<ChunksArchived> {
        let ArchiveChunks(place, chunks) = request;
        self.open(&self.target, &place).await?.fill(&self.site.cluster, &chunks).await
    }

    async fn refill(&self, request: RefillPartition) -> Result<PartitionRefilled> {
        backup::archive::refill_partition(&self.site.cluster, request).await
    }

    async fn prune(&self, request: PruneArchive) -> Result<PruneStepDone> {
        let archive = self.open(&self.target, &request.0).await?;
        self.site.pruner.take(&self.site.cluster, &archive, request).await
    }

    async fn take_task(&self, request: DelegateTask) -> Result<Option<Result<TaskOutcome>>> {
        let Some((place, task)) = request.task else { return self.tasks.wait(request.id).await };
        let archive = self.open(&self.target, &place).await?;
        self.tasks.accept(request.id, (self.site(), archive), task).await.map(|()| None)
    }
}

fn deposed() -> Error {
    Error::stale_epoch("this node no longer leads the root partition")
}
