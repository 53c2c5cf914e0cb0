//! Chunk references held and released by objects and uploads.

use chunk::manifest::{ChunkRef, Content as ManifestContent};
use proto::command::{LEVEL_GC, Logged};
use proto::protection::PartitionRules;
use types::ChunkId;

use super::*;
use crate::namespace::released;
use crate::namespace::tests::references::check;

/// Ten bytes in a chunk whose id is derived from `n`.
fn ten_bytes(n: u8) -> Content {
    let chunks = vec![ChunkRef { id: ChunkId([n; 32]), size: 10 }];
    Content {
        manifest: Manifest { size: 10, rule: 1, content: ManifestContent::Chunks(chunks) },
        receipts: Vec::new(),
    }
}

impl Bench {
    fn store(&mut self, object: &str, n: u8) {
        let op = ObjectOp::Put {
            key: key(object),
            condition: Condition::default(),
            content: ten_bytes(n),
            about: about("x"),
        };
        self.apply(op).unwrap();
    }

    fn upload_of(&mut self, object: &str, parts: &[u8]) -> VersionId {
        let begin = ObjectOp::BeginUpload { key: key(object), about: about("") };
        let upload = self.apply(begin).unwrap().version.unwrap();
        for n in parts {
            let (key, number, about) = (key(object), u32::from(*n), about("p"));
            self.apply(ObjectOp::PutPart { key, upload, number, content: ten_bytes(*n), about }).unwrap();
        }
        upload
    }

    fn referenced(&self) -> Vec<u8> {
        check(&self.kv, (1..30).map(|n| ChunkId([n; 32]))).into_iter().map(|id| id.0[0]).collect()
    }
}

#[test]
fn objects_parts_and_pending_deletions_are_referenced() {
    let mut bench = Bench::new(Vec::new());
    bench.log::<types::FeatureLevel>(&Logged::set_level(LEVEL_GC)).unwrap();
    bench.store("whole", 1);
    bench.store("appended", 2);
    let (offset, content) = (10, ten_bytes(3));
    let append = ObjectOp::Append { key: key("appended"), offset, content, about: about("x") };
    bench.apply(append).unwrap();
    let upload = bench.upload_of("parts", &[4, 5, 6]);
    assert_eq!(bench.referenced(), [1, 2, 3, 4, 5, 6]);
    let parts = vec![(4, "p".to_owned()), (5, "p".to_owned())];
    let (condition, about) = (Condition::default(), about("all"));
    let complete =
        ObjectOp::CompleteUpload { key: key("parts"), upload, condition, parts, part_size_min: 0, about };
    bench.apply(complete).unwrap();
    assert_eq!(
        (bench.referenced(), released(&bench.kv)),
        (vec![1, 2, 3, 4, 5], Ok(10)),
        "a part was left out"
    );
    bench.store("whole", 7);
    assert_eq!((bench.referenced(), released(&bench.kv)), (vec![2, 3, 4, 5, 7], Ok(20)));
    let upload = bench.upload_of("given up", &[8]);
    bench.apply(ObjectOp::AbortUpload { key: key("given up"), upload }).unwrap();
    assert_eq!(released(&bench.kv), Ok(30));
}

#[test]
fn what_the_window_keeps_of_objects_is_listed_for_verification() {
    let mut bench = Bench::new(Vec::new());
    let _: Result<()> = bench.log(&Logged::set_level(LEVEL_NEWEST));
    let rules = PartitionRules { version: 1, is_protected: true, audits_reads: false };
    bench.ask::<()>(NamespaceCommand::Protect(rules)).unwrap();
    bench.store("replaced", 1);
    bench.store("replaced", 2);
    bench.store("log", 3);
    for (offset, n) in [(10, 4), (20, 5)] {
        let append = ObjectOp::Append { key: key("log"), offset, content: ten_bytes(n), about: about("x") };
        bench.apply(append).unwrap();
    }
    bench.apply(delete("log", None)).unwrap();
    let page = namespace::list_stored(&bench.kv, bench.id.slot(), None, &|_| Ok(None)).unwrap();
    let mut found = Vec::from_iter(page.versions.iter().map(|version| {
        let chunks = Vec::from_iter(version.chunks.iter().map(|(id, _)| id.0[0]));
        (version.path.as_str(), version.is_removed, chunks)
    }));
    found.sort();
    assert_eq!(
        found,
        [
            ("log", true, vec![3]),
            ("log", true, vec![3, 4, 5]),
            ("replaced", false, vec![2]),
            ("replaced", true, vec![1])
        ]
    );
}
