//! Two devices and a cluster, driven by hand.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use env::FileKind;
use env::time::{Duration, sleep};
use env::volume::Hint;
use types::NamespaceId;

use crate::testing::cloud::{Cloud, Link};
use crate::testing::files::Files;
use crate::testing::user::{FOLDER, write};
use crate::testing::{Personality, SimDevice};

pub struct Pair {
    pub a: SimDevice,
    pub b: SimDevice,
    pub links: [Arc<Link>; 2],
    pub cloud: Arc<Cloud>,
}

/// Runs a test on an ext4 device and one of the given kind, both started.
pub fn with_pair(personality: Personality, test: impl AsyncFnOnce(&mut Pair)) {
    env::task::run_simulated(1, async {
        let cloud = Arc::new(Cloud::default());
        let links = [cloud.link(1), cloud.link(2)];
        let device = |at: usize, personality| {
            SimDevice::new(at as u64, personality, links[at].connect(), NamespaceId(1))
        };
        let mut pair = Pair { a: device(0, Personality::Ext4), b: device(1, personality), links, cloud };
        pair.a.start().await;
        pair.b.start().await;
        settle().await;
        test(&mut pair).await;
    });
}

/// Lets a simulated minute pass.
pub async fn settle() {
    sleep(Duration::from_secs(60)).await;
}

pub fn path(relative: &str) -> PathBuf {
    Path::new(FOLDER).join(relative)
}

impl Pair {
    /// The number of versions of a file in the cluster.
    pub fn version_count(&self, relative: &str) -> usize {
        let tree = self.cloud.tree();
        tree.versions[&tree.find(&types::Path::parse(&format!("/synced/{relative}")).unwrap()).unwrap().inode]
            .len()
    }

    pub fn record_count(&self) -> usize {
        self.cloud.tree().journal.len()
    }

    /// Lets `change` happen while b is cut off, so that a's part reaches the cluster first.
    pub async fn diverge(&self, change: impl FnOnce()) {
        self.links[1].is_down.store(true, Ordering::Relaxed);
        change();
        settle().await;
        self.links[1].is_down.store(false, Ordering::Relaxed);
        settle().await;
    }

    /// Replaces b by a device that has never synced, and is not started.
    pub async fn renew_b(&mut self) {
        self.b.kill().await;
        let personality = self.b.volume.machine().files.personality;
        self.b = SimDevice::new(2, personality, self.links[1].connect(), NamespaceId(1));
    }

    /// Waits, and checks both folders.
    pub async fn expect(&self, want: &str) {
        settle().await;
        assert_eq!(
            [self.a.listing(), self.b.listing()],
            [want; 2],
            "{:?} {:?}",
            self.a.status(),
            self.b.status()
        );
    }
}

impl SimDevice {
    /// Acts as the user, durably.
    pub(super) fn user<T>(&self, act: impl FnOnce(&mut Files) -> std::io::Result<T>) -> T {
        let files = &mut self.volume.machine().files;
        let done = act(files).unwrap();
        files.synced_entries = None;
        done
    }

    pub(super) fn write(&self, relative: &str, text: &str) {
        self.user(|files| write(files, &path(relative), text.into()));
    }

    pub(super) fn mkdir(&self, relative: &str) {
        self.user(|files| files.create(&path(relative), FileKind::Dir, Vec::new()));
    }

    pub(super) fn rename(&self, source: &str, target: &str) {
        self.user(|files| files.rename(&path(source), &path(target), true));
    }

    pub(super) fn remove(&self, relative: &str) {
        self.user(|files| files.remove(&path(relative)));
    }

    /// Opens a file for writing and returns its inode.
    pub(super) fn open(&self, relative: &str) -> u64 {
        self.user(|files| files.lookup(&path(relative)).inspect(|inode| _ = files.writers.insert(*inode)))
    }

    pub(super) fn close(&self, relative: &str) {
        let files = &mut self.volume.machine().files;
        files.writers.clear();
        files.hint(&path(relative), Hint::Closed);
    }

    /// Changes a file's bytes without an event or a new timestamp.
    pub(super) fn write_unseen(&self, relative: &str, text: &str) {
        self.user(|files| files.lookup(&path(relative)).map(|inode| files.inode(inode).bytes = text.into()));
    }

    /// `path: message` for each problem, one per line.
    pub(super) fn problems(&self) -> String {
        self.status()
            .problems
            .iter()
            .map(|problem| format!("{}: {}\n", problem.path, problem.message))
            .collect::<Vec<_>>()
            .concat()
    }

    /// `dir/ dir/file:text`
    pub(super) fn listing(&self) -> String {
        let entry = |(path, (kind, bytes)): (String, (FileKind, Vec<u8>))| match kind {
            FileKind::Dir => format!("{path}/"),
            _ => format!("{path}:{}", String::from_utf8_lossy(&bytes)),
        };
        self.snapshot().into_iter().map(entry).collect::<Vec<_>>().join(" ")
    }

    /// The contents of the files in the local trash.
    pub(super) fn trash(&self) -> Vec<String> {
        let files = &self.volume.machine().files;
        let contents =
            files.walk(&path(".cloudsync/trash")).into_iter().map(|(_, inode)| &files.inodes[&inode].bytes);
        contents
            .filter(|bytes| !bytes.is_empty())
            .map(|bytes| String::from_utf8_lossy(bytes).into())
            .collect()
    }
}
