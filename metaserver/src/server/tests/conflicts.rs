//! Who reads a conflict (I-READERS).

use chunk::manifest::Manifest;
use proto::conflicts::LosingEdit;
use proto::namespace::{DirRef, Expect, Freshness, ListConflicts, Op, OpenVersion, View};

use super::fixtures::{ANN_HOME, ann, mkdir, p, save};
use super::world::World;

#[tokio::test(start_paused = true)]
async fn a_conflict_is_read_where_its_file_is_now() {
    let world = World::one().await;
    let mut written = world.write(vec![mkdir("/d"), save("/d/f", Expect::Absent, "won")]).await;
    let file = written.results.remove(1).unwrap().inode;
    let manifest = Manifest::inline(bytes::Bytes::from_static(b"lost"));
    let edit = Box::new(LosingEdit {
        device: "laptop".into(),
        authors: Vec::new(),
        attributes: Default::default(),
        manifest: manifest.clone(),
        receipts: Vec::new(),
    });
    world.write(vec![Op::RecordConflict { path: p("/d/f"), file, edit }]).await;
    let mut written = world.write(vec![Op::Share { dir: DirRef::Path(p("/d")) }]).await;
    let shared = written.results.remove(0).unwrap().namespace.unwrap();

    let view = |namespace| View { namespace, freshness: Freshness::Linearizable };
    let list = async |id| world.ask(1, &ann(), &ListConflicts { view: view(id), file: None }).await.unwrap();
    assert!(list(ANN_HOME).await.is_empty());
    let found = list(shared).await.remove(0);
    let open = OpenVersion { view: view(shared), path: found.holder, version: Some(found.mine.version) };
    assert_eq!(world.ask(1, &ann(), &open).await.unwrap().manifest, manifest);
}
