//! A simulated computer that syncs one folder.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use env::task::Owner;
use env::time::sleep;
use env::{Env, FileKind, Random};
use rusqlite::Connection;
use types::NamespaceId;

use super::files::{Files, Personality};
use super::user::{FOLDER, entries};
use super::volume::SimVolume;
use crate::limits::SIM_KILL_TIME;
use crate::{Direction, FolderConfig, FolderStatus, Remote, SyncedFolder, prepare};

/// The kind and bytes of each entry, by its path as the cluster spells it.
pub(super) type Snapshot = BTreeMap<String, (FileKind, Vec<u8>)>;

/// Connects a device's process to the cluster. Every start calls it, because a kill ends the client's tasks.
pub type Connect = Arc<dyn Fn() -> Arc<dyn Remote> + Send + Sync>;

/// A computer with a simulated file system and clock. Its state survives a kill.
pub struct SimDevice {
    pub(super) env: Env,
    pub(super) volume: SimVolume,
    pub(super) config: FolderConfig,
    connect: Connect,
    process: Option<(Owner, SyncedFolder)>,
    /// Keeps the database in memory while no engine has it open.
    _database: Connection,
}

impl SimDevice {
    /// A device with an empty folder for `/synced` in the namespace. It is not started.
    pub fn new(seed: u64, personality: Personality, connect: Connect, namespace: NamespaceId) -> Self {
        static COUNT: AtomicU64 = AtomicU64::new(0);
        let database = format!("file:/device-{}?vfs=memdb", COUNT.fetch_add(1, Ordering::Relaxed));
        let env = Env::simulated(seed);
        let volume = SimVolume::new(Files::new(personality, env.clock.clone()));
        prepare(&volume, Path::new(FOLDER)).expect("the simulated disk is empty");
        volume.machine().changed.clear();
        let config = FolderConfig {
            root: FOLDER.into(),
            namespace,
            path: types::Path::parse("/synced").expect("a valid path"),
            device: format!("{personality:?}"),
            machine: seed.to_string(),
            conflict_copies: false,
            merges: true,
            direction: Direction::Both,
            excluded_at_first: Vec::new(),
            joins: false,
            is_paused: false,
            database: Some(database.clone().into()),
        };
        let database = Connection::open(database).expect("an in-memory database can be opened");
        Self { env, volume, config, connect, process: None, _database: database }
    }

    /// Starts the engine, unless it is running.
    pub async fn start(&mut self) {
        if self.process.is_none() {
            let owner = Owner::new("device", Random::seeded(self.env.random.u64()));
            let (env, volume, connect, config) =
                (self.env.clone(), self.volume.clone(), self.connect.clone(), self.config.clone());
            let started =
                owner.spawn(async move { SyncedFolder::start(env, Arc::new(volume), connect(), config) });
            self.process = Some((owner, started.await.expect("starting does not panic")));
        }
    }

    /// Kills the engine abruptly.
    pub async fn kill(&mut self) {
        if let Some((owner, _)) = self.process.take() {
            owner.kill();
            sleep(SIM_KILL_TIME).await; // Lets the runtime drop its tasks.
        }
        self.volume.machine().calls_left = None;
    }

    /// The process, if it runs.
    pub(super) fn owner(&self) -> Option<&Owner> {
        self.process.as_ref().map(|(owner, _)| owner)
    }

    /// The folder of a running device.
    pub fn folder(&self) -> &SyncedFolder {
        &self.process.as_ref().expect("the device is running").1
    }

    /// The status of a running device.
    pub fn status(&self) -> FolderStatus {
        self.folder().status().borrow().clone()
    }

    pub(super) fn snapshot(&self) -> Snapshot {
        let files = &self.volume.machine().files;
        let rules = client::NameRules {
            ignores_case: false,
            ignores_form: files.personality == Personality::Hfs,
            is_windows: files.personality == Personality::Ntfs,
            lacks_symbols: false,
        };
        let entry = |(path, inode): (std::path::PathBuf, u64)| {
            let names: Vec<_> =
                path.iter().skip(2).map(|name| rules.to_cluster(&name.to_string_lossy())).collect();
            (names.join("/"), (files.inodes[&inode].status.kind, files.inodes[&inode].bytes.clone()))
        };
        entries(files).into_iter().map(entry).collect()
    }
}
