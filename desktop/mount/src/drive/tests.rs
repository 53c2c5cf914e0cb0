//! Runs a drive on a simulated disk, without the kernel and without a cluster.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use chunk::chunk_id;
use env::Env;
use env::task::{run_simulated, spawn};
use env::time::sleep;
use proto::namespace::{Entry, Kind};
use types::{ChunkId, Error, InodeId, NamespaceId, Nanos, Path, Seq};

use super::{AttributeChange, MountedDrive};
use crate::cache::ChunkCache;
use crate::fault::CallError;
use crate::inode::{Dentry, Ino, Prepared, TOP};
use crate::origin::MountOrigin;
use crate::overlay::{DirSnapshot, Overlay};
use crate::reader::ChunkReader;
use crate::state::StateDir;

const TEXT: &[u8] = b"text";

/// An offline drive with one file, whose content is `TEXT` and is cached. The cache holds ten files.
fn drive_with_file() -> (Arc<MountedDrive>, Ino) {
    let env = Env::simulated(1);
    let state = StateDir::open(env.disk.clone(), "/state".as_ref(), ChunkId::default()).unwrap();
    let cache = ChunkCache::open(env.disk.clone(), "/cache".into(), 10 * cache::BLOCK_SIZE).unwrap();
    cache.put(chunk_id(TEXT), TEXT);
    let (size, content_root) = (TEXT.len() as u64, chunk_id(TEXT));
    let entry = Entry { size, content_root, ..Entry::new("file", InodeId(1), Kind::File) };
    let entries = BTreeMap::from([(entry.inode, entry)]);
    let mut overlay = Overlay::new(NamespaceId(1), Nanos(0));
    overlay.enter(TOP, InodeId(0), Seq(1));
    overlay.install(TOP, &DirSnapshot { dir: InodeId(0), seq: Seq(1), entries });
    let ino = overlay.lookup(&Dentry { dir: TOP, name: "file".into() }).unwrap();
    let origin =
        Arc::new(MountOrigin::new(Box::new(|| Box::pin(async { Err(Error::unavailable("offline")) }))));
    (Arc::new(MountedDrive::new(env, origin.clone(), ChunkReader::new(origin, cache), state, overlay)), ino)
}

async fn settle() {
    sleep(Duration::from_secs(60)).await;
}

#[test]
fn a_file_is_pinned_again_after_its_upload() {
    run_simulated(1, async {
        let (drive, ino) = drive_with_file();
        drive.write(ino, 0, TEXT.to_vec()).await.unwrap();
        spawn(drive.clone().pin(TOP, vec![Path::root()]));
        settle().await;
        drive.change(|overlay| {
            let stamp = overlay.get(ino).unwrap().live.stamp;
            overlay.prepared(ino, stamp, Prepared { root: chunk_id(TEXT), content: None });
        });
        settle().await;
        (0..20).for_each(|number| drive.reader.cache.put(ChunkId([number; 32]), b"other"));
        assert!(drive.reader.cache.contains(chunk_id(TEXT)));
    });
}

#[test]
fn writes_fail_once_the_drive_is_shutting_down() {
    run_simulated(1, async {
        let (drive, ino) = drive_with_file();
        drive.with(|overlay| overlay.open(ino, true)).unwrap();
        drive.write(ino, 0, b"n".to_vec()).await.unwrap();
        drive.drain().await;
        assert_eq!(drive.write(ino, 0, b"late".to_vec()).await, Err(CallError(libc::EIO)));
        let truncate = AttributeChange { mode: None, size: Some(0), modified: None };
        assert_eq!(drive.set_attributes(ino, truncate).await.err(), Some(CallError(libc::EIO)));
        assert_eq!(drive.read(ino, 0, 100).await.unwrap(), b"next");
    });
}
