//! Goal: any tree round-trips unchanged, as do later changes to it. Method: random trees with sizes around
//! every boundary, awkward names and pre-1970 times are uploaded, changed, uploaded again and downloaded
//! through a full cluster, both to a new directory and over an existing one. All file system metadata is then
//! compared. `CASES` sets the number of trees (40); the first and every fiftieth use the real file system.

use std::collections::BTreeMap;
use std::path::{Path as LocalPath, PathBuf};
use std::sync::Arc;

use client::{
    Blocks, Cluster, Downloader, Endpoints, Namespace, Progress, TransferOptions, TreeReport, Uploader,
};
use env::disk::{RealDisk, SimDisk};
use env::testing::temp_dir;
use env::{Disk, Env, FileKind, OpenMode, Random};
use net::Transport;
use types::limits::{INLINE_SIZE_MAX, KIB, MIB, SEALED_FRAME_SIZE, STRIPE_SIZE_MIN};
use types::{Identity, NamespaceName, Nanos, Path};

use super::{SHAPE, wait_until_healthy};
use crate::trace::Trace;
use crate::world::World;

const CASES_DEFAULT: u64 = 40;
/// Stored data stays in memory for the cluster's lifetime.
const CASES_PER_WORLD: u64 = 50;

const NAMES: [&str; 20] = [
    "a",
    "b.txt",
    "ä",
    "a\u{308}",
    "-rf",
    " leading and trailing ",
    "new\nline",
    "\u{202e}gpj.exe",
    "日本語",
    ".hidden",
    "back\\slash",
    "it's \"quoted\"",
    "*?[a-z]",
    "CON",
    "~",
    "%2F",
    "$(true)",
    "\u{1b}[31m",
    "e\u{301}\u{feff}",
    "..x",
];
/// Below, at and above each size at which a file is stored differently.
const BOUNDARIES: [usize; 6] = [1, INLINE_SIZE_MAX, SEALED_FRAME_SIZE, STRIPE_SIZE_MIN, 256 * KIB, MIB];
const FILE_MODES: [u16; 6] = [0o400, 0o444, 0o600, 0o640, 0o755, 0o777];
const DIR_MODES: [u16; 3] = [0o700, 0o755, 0o770];
/// Maximum number of entries in a new directory. Small trees allow more cases.
const ENTRY_COUNT_MAX: u64 = 6;
/// Maximum nesting depth, for the same reason.
const DEPTH_MAX: u64 = 3;

#[test]
fn trees_round_trip_unchanged() {
    let cases = std::env::var("CASES").map_or(CASES_DEFAULT, |cases| cases.parse().expect("a number"));
    for first in (0..cases).step_by(CASES_PER_WORLD as usize) {
        env::task::run_simulated(first, async move {
            let mut world = World::new(first, SHAPE, &Trace::new(false));
            world.bootstrap().await.unwrap();
            wait_until_healthy(&world).await;
            let scratch = temp_dir();
            round_trip(&connect(&world, Arc::new(RealDisk)).await, scratch.path(), first).await;
            let cluster = connect(&world, Arc::new(SimDisk::new(first))).await;
            for case in first + 1..cases.min(first + CASES_PER_WORLD) {
                round_trip(&cluster, LocalPath::new("/"), case).await;
            }
        });
    }
}

/// A client with these files.
async fn connect(world: &World, disk: Arc<dyn Disk>) -> Arc<Cluster> {
    let dial = world.network.dialer(World::client_address(3), Identity::Admin("admin".to_owned()));
    let addresses = world.ids().into_iter().map(|id| world.address(id)).collect();
    let endpoints = Endpoints { addresses, transport: Transport::Quic };
    let env = Env { disk, ..Env::simulated(world.random.u64()) };
    Cluster::connect(env, dial, endpoints, env::time::Duration::from_secs(20)).await.unwrap()
}

async fn round_trip(cluster: &Arc<Cluster>, root: &LocalPath, case: u64) {
    let place = |what: &str| root.join(format!("{case}{what}"));
    let (source, back) = (place(""), place("-back"));
    let target = Path::parse(&format!("/{case}")).unwrap();
    let random = Random::seeded(case);
    let mut generator = TreeGenerator { disk: &*cluster.env.disk, random: &random, mark: "" };
    let disk = generator.disk;
    let same = |back: &LocalPath, is_new: bool, when: &str| {
        let (want, found) = (describe(disk, &source, is_new), describe(disk, back, is_new));
        assert_eq!(found, want, "case {case}, {when}");
    };
    generator.dir(&source, 0);
    transfer(cluster, &source, &target, &back).await;
    same(&back, true, "as it was stored");
    generator.mark = "+";
    generator.change(&source, 0);
    transfer(cluster, &source, &target, &back).await;
    same(&back, false, "changed, over the existing tree");
    transfer(cluster, &source, &target, &place("-new")).await;
    same(&place("-new"), true, "changed, to a new place");
}

/// Stores a tree and fetches it.
async fn transfer(cluster: &Arc<Cluster>, source: &LocalPath, target: &Path, back: &LocalPath) {
    let options = TransferOptions { delete: true, ..TransferOptions::default() };
    let home = NamespaceName::parse("home").unwrap();
    let namespace = Arc::new(Namespace::open(cluster.clone(), &home).await.unwrap());
    let blocks = Arc::new(Blocks::new(cluster.clone()));
    let uploader = Uploader::new(cluster.clone(), namespace.clone(), blocks.clone(), Arc::default());
    let assert_complete = |report: TreeReport| assert!(report.failures.is_empty(), "{:?}", report.failures);
    assert_complete(uploader.upload_tree(source, target, &options).await.unwrap());
    let entry = namespace.stat(target).await.unwrap().expect("it was stored");
    let downloader = Downloader::new(namespace, blocks, options, Arc::new(Progress::default()));
    assert_complete(downloader.download(target, entry, back).await);
}

/// Generates and mutates trees.
struct TreeGenerator<'a> {
    disk: &'a dyn Disk,
    random: &'a Random,
    /// Prefix for new names. Reusing an old name could turn a file into a directory, which transfers do not
    /// replace.
    mark: &'a str,
}

impl TreeGenerator<'_> {
    fn one_of<T: Copy>(&self, choices: &[T]) -> T {
        choices[self.random.below(choices.len() as u64) as usize]
    }

    /// From 1900 to 2150, to the nanosecond.
    fn set_attributes(&self, path: &LocalPath, modes: &[u16]) {
        let second = self.random.below(7_889_400_000) as i64 - 2_208_988_800;
        let time = Nanos(second * 1_000_000_000 + self.random.below(1_000_000_000) as i64);
        self.disk.set_attributes(path, Some(self.one_of(modes)), Some(time)).unwrap();
    }

    fn dir(&self, path: &LocalPath, depth: u64) {
        self.disk.create_dir_all(path).unwrap();
        (0..self.random.below(ENTRY_COUNT_MAX + 1)).for_each(|_| self.entry(path, depth));
        self.set_attributes(path, &DIR_MODES);
    }

    /// A new entry, unless its name is taken.
    fn entry(&self, dir: &LocalPath, depth: u64) {
        let name = match self.random.below(12) {
            0 => format!("{}{}", self.mark, "n".repeat(255 - self.mark.len())),
            _ => format!("{}{}", self.mark, self.one_of(&NAMES)),
        };
        let path = dir.join(name);
        match self.random.below(10) {
            _ if self.disk.exists(&path) => {}
            0 => {
                let target = self.one_of(&["../a", "/nowhere", "loop\n", "ä"]);
                self.disk.symlink(LocalPath::new(target), &path).unwrap();
            }
            1..=3 if depth < DEPTH_MAX => self.dir(&path, depth + 1),
            _ => self.file(&path),
        }
    }

    fn file(&self, path: &LocalPath) {
        let size = match self.random.below(400) {
            // Enough chunks to make the manifest a tree.
            0 => 20 * MIB,
            1..=20 => 0,
            21..=200 => self.random.below(20_000) as usize,
            _ => self.one_of(&BOUNDARIES) + self.random.below(3) as usize - 1,
        };
        let file = self.disk.open(path, OpenMode::Create).unwrap();
        file.set_len(0).unwrap();
        file.set_len(size as u64).unwrap();
        let mut bytes = vec![0; size];
        blake3::Hasher::new().update(&self.random.u64().to_le_bytes()).finalize_xof().fill(&mut bytes);
        // A fifth of the files are mostly holes.
        let written = if self.random.below(5) == 0 { size / 9..size / 8 } else { 0..size };
        file.write_at(&[&bytes[written.clone()]], written.start as u64).unwrap();
        self.set_attributes(path, &FILE_MODES);
    }

    /// Applies random user edits to a directory.
    fn change(&self, dir: &LocalPath, depth: u64) {
        for name in self.disk.read_dir(dir).unwrap() {
            let path = dir.join(name);
            match (self.disk.metadata(&path).unwrap().kind, self.random.below(8)) {
                (FileKind::Dir, 0) => self.disk.remove_dir_all(&path).unwrap(),
                (FileKind::Dir, _) => self.change(&path, depth + 1),
                (_, 0) => self.disk.remove_file(&path).unwrap(),
                (FileKind::File, 1 | 2) => {
                    self.disk.set_attributes(&path, Some(0o600), None).unwrap();
                    self.file(&path);
                }
                (FileKind::File, 3) => self.set_attributes(&path, &FILE_MODES),
                _ => {}
            }
        }
        self.entry(dir, depth);
        if self.random.below(2) == 0 {
            self.set_attributes(dir, &DIR_MODES);
        }
    }
}

/// Describes a tree's metadata, including its root. Pre-existing entries keep their own permissions.
fn describe(disk: &dyn Disk, top: &LocalPath, has_modes: bool) -> BTreeMap<PathBuf, String> {
    let mut found = BTreeMap::new();
    let mut left = vec![top.to_owned()];
    while let Some(path) = left.pop() {
        let entry = disk.metadata(&path).unwrap();
        let content = match entry.kind {
            FileKind::Dir => {
                left.extend(disk.read_dir(&path).unwrap().into_iter().map(|name| path.join(name)));
                String::new()
            }
            FileKind::File => {
                let bytes = disk.read(&path).unwrap();
                format!("{} bytes {}", bytes.len(), blake3::hash(&bytes))
            }
            _ => format!("{:?}", disk.read_link(&path).unwrap()),
        };
        // Symlink permissions and times are not compared.
        let is_link = entry.kind == FileKind::Symlink;
        let mode = entry.mode.filter(|_| has_modes);
        let attributes = (!is_link).then_some((mode, entry.modified.0));
        let below = path.strip_prefix(top).expect("the path is inside the tree").to_owned();
        found.insert(below, format!("{:?} {attributes:?} {content}", entry.kind));
    }
    found
}
