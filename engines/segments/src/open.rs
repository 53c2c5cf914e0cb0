//! Opens a disk: identify, lock, format if new, and recover.
//!
//! Owns: the order of these steps. Knows nothing of: their details.

use std::path::PathBuf;
use std::sync::{Arc, Mutex};

use env::disk::close_to_others;
use env::{Env, Space};
use kv::Kv;
use tracing::warn;
use types::{ClusterId, DiskUuid, NodeId, Result};

use crate::doorkeeper::Doorkeeper;
use crate::engine::Engine;
use crate::files::SegmentFiles;
use crate::index::home::{self, IndexShelf};
use crate::index::{OpenKv, ShardIndex};
use crate::limits::SEGMENT_SIZE_MAX;
use crate::recovery;
use crate::segment;
use crate::shared::{Shared, Status};
use crate::superblock::{self, Expected, Superblock};
use crate::unsealed::Unsealed;

/// A disk's location and expected owner.
#[derive(Clone, Debug)]
pub struct DiskConfig {
    /// Its directory, normally a mount point.
    pub root: PathBuf,
    /// The cluster it must belong to.
    pub cluster: ClusterId,
    /// The node it must belong to.
    pub node: NodeId,
    /// The disk that this node last saw here; an empty or foreign mount point is then rejected. With `None`,
    /// an empty directory is formatted.
    pub expected: Option<DiskUuid>,
    /// Size at which a segment is sealed; less on a small disk.
    pub segment_size: u64,
    /// Where its index may lie instead of on the disk.
    pub shelf: Option<IndexShelf>,
}

impl DiskConfig {
    /// A disk at `root` with segments of the normal size.
    pub fn new(
        root: impl Into<PathBuf>,
        cluster: ClusterId,
        node: NodeId,
        expected: Option<DiskUuid>,
    ) -> Self {
        Self { root: root.into(), cluster, node, expected, segment_size: SEGMENT_SIZE_MAX, shelf: None }
    }
}

/// Identifies, locks, formats if new, and recovers.
pub(crate) fn open_engine(
    env: &Env,
    config: DiskConfig,
    open_index: impl Fn(&std::path::Path) -> Result<Arc<dyn Kv>> + Send + Sync + 'static,
) -> Result<Engine> {
    let DiskConfig { root, cluster, node, expected, segment_size, shelf } = config;
    assert!(segment_size <= SEGMENT_SIZE_MAX, "offsets in a segment take 32 bits");
    let (disk, expected) = (env.disk.clone(), Expected { cluster, node, uuid: expected });
    // Check before writing anything, since this may be the wrong directory.
    superblock::identify(&*disk, &root, expected)?;
    disk.create_dir_durably(&segment::directory(&root))?;
    let lock = superblock::lock(&*disk, &root)?;
    let superblock = match superblock::identify(&*disk, &root, expected)? {
        Some(found) if found.failed => found,
        Some(found) => {
            superblock::sync(&*disk, &root)?;
            found
        }
        None => {
            let uuid = DiskUuid(env.random.bytes());
            let new = Superblock { cluster, uuid, node, disk: None, failed: false, generation: 1 };
            superblock::write(&*disk, &root, new)?;
            new
        }
    };
    let is_part = |name: &str| matches!(name, "seg" | "index") || name.starts_with("index-");
    if let Err(e) = close_to_others(&*disk, &root, is_part, &["LOCK", "PAIRING", "SUPER."]) {
        warn!("could not close disk {} to other users: {e}", root.display());
    }
    let open_index: OpenKv = Arc::new(open_index);
    let index_dir = match shelf {
        Some(shelf) => home::settle(env, (&root, superblock.uuid), &shelf, superblock.failed, &open_index)?,
        None => root.clone(),
    };
    let index = ShardIndex::open(&*disk, &index_dir, open_index)?;
    let reason = || format!("disk {} failed a write before; replace it", root.display());
    let read_only = superblock.failed.then(reason);
    let shared = Arc::new(Shared {
        files: SegmentFiles::new(disk.clone(), root.clone()),
        doorkeeper: Doorkeeper::default(),
        disk,
        root,
        index,
        uuid: superblock.uuid,
        superblock: Mutex::new(superblock),
        unsealed: Mutex::new(Unsealed::default()),
        compaction: Mutex::default(),
        frontier: Mutex::default(),
        space: Mutex::new(Space { free: 0, total: 0 }),
        health: Arc::default(),
        status: Mutex::new(Status { read_only, ..Status::default() }),
    });
    let active = recovery::recover(&shared)?;
    shared.set_frontier(active.number, active.end);
    Ok(Engine { shared, active, segment_size, _lock: lock })
}
