//! Goal: the archive's format stays, damage is named, and only sound cuts become points. Method: values.

use bytes::Bytes;
use env::Env;
use expect_test::expect;
use proptest::collection::vec;
use proptest::prelude::*;
use proto::archive::{LogCursor, LogRead};
use proto::block::ChunkKind;
use proto::command::{NamespaceCommand, Stamped};
use proto::keys::UnlockKey;
use proto::map::PartitionKind;
use proto::slot_moves::{SlotCommand, SlotStep};
use types::{ChunkId, ClusterId, ErrorKind, Millis, PartitionId, Scope, Slot};

use super::follow::Follower;
use super::segment::{ArchiveBase, Catalog, LogItem, LogPoint, LogSegment, segment_name};
use super::*;

const TREE: PartitionId = PartitionId(1);

fn key(unlock: u8, cluster: u8) -> ArchiveKey {
    ArchiveKey::new(&UnlockKey([unlock; 32]), ClusterId([cluster; 16]))
}

async fn archive(env: &Env) -> Archive {
    Archive::create(env, ("/archive", &[]), &key(1, 2), None).await.unwrap()
}

fn segment() -> LogSegment {
    let base = ArchiveBase {
        name: "b".into(),
        made: Millis(5),
        stretch: 6,
        first: 7,
        copied: Some(8),
        is_partial: true,
    };
    let items = vec![
        LogItem::Gap(9),
        LogItem::Commands(TREE, 10, vec![Bytes::from_static(b"c")]),
        LogItem::Chunks(vec![(ChunkId([0xcc; 32]).within(Scope(11)), ChunkKind::ManifestNode)]),
        LogItem::Point(LogPoint { from: Millis(12), until: Millis(13) }),
    ];
    let (catalog, cursors) = (
        Some(Catalog { first: 4, bases: vec![base] }),
        [(TREE, LogCursor { term: 14, entry: 15, commands: 16 })],
    );
    LogSegment {
        previous: [0xaa; 32],
        history: 1,
        stretch: 2,
        copied: 3,
        catalog_at: 4,
        catalog,
        cursors: cursors.into(),
        items,
    }
}

#[test]
fn the_format_is_frozen() {
    env::task::run_simulated(1, async {
        let archive = archive(&Env::simulated(1)).await;
        let chunk = chunk::chunk_id(b"text").within(Scope(3));
        archive.write_chunk(chunk, Bytes::from_static(b"text")).await.unwrap();
        let name = archive.name_of(chunk).to_string();
        let stored = [archive.store.read("archive").await.unwrap(), archive.store.read(&name).await.unwrap()];
        let lines = [
            name,
            segment_name(1_234_567),
            types::hex(&stored[0]),
            types::hex(&stored[1]),
            types::hex(proto::encode_plain(&segment())),
        ];
        expect![[r#"
            content/6f/6fa02ef366b383526c862b6259849e33-3
            log/000001234/567
            4353424b2c92114d4353415201100202020202020202020202020202020200506a2f72aaba9754691f77c354607ae6560f6663fb8bc3775b0cc70632c6080f4b4353534c01100000010000000000000000000000000000000000000000000000521519ac49cdc5d7917ceea4d4b4313a
            2808d6478c3ad568a8350c85ede5d35e2a08a942a826e124e64956294c71396c4353534c011000000100000000000000000000000000000000000000000000007137c8279e9b1404d1732a17aa82eb0ff9959a48e7c6b6ab
            aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa01020304010401016205060701080101010e0f1004000901010a010163020120cccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccc0b01030c0d
        "#]].assert_eq(&(lines.join("\n") + "\n"));
    });
}

#[test]
fn an_archive_belongs_to_one_cluster_and_key() {
    env::task::run_simulated(1, async {
        let env = Env::simulated(1);
        archive(&env).await;
        let create = async |place, key| {
            Archive::create(&env, (place, &[]), &key, None).await.map(drop).map_err(|e| e.kind())
        };
        assert_eq!(create("/archive", key(1, 2)).await, Ok(()));
        assert_eq!(create("/archive", key(1, 3)).await, Err(ErrorKind::Conflict));
        assert_eq!(create("/archive", key(9, 2)).await, Err(ErrorKind::Denied));
        env.disk.create_dir_all("/var/log".as_ref()).unwrap();
        assert_eq!(
            create("/var", key(1, 2)).await,
            Err(ErrorKind::Conflict),
            "pruning would delete in there"
        );
    });
}

#[test]
fn nothing_is_written_below_a_mount_point_that_is_empty() {
    env::task::run_simulated(1, async {
        let env = Env::simulated(1);
        let (archive, chunk) = (archive(&env).await, ChunkId([1; 32]).within(Scope(1)));
        env.disk
            .remove_dir_all("/archive".as_ref())
            .and_then(|()| env.disk.create_dir_all("/archive".as_ref()))
            .unwrap();
        assert_eq!(
            archive.write_chunk(chunk, Bytes::new()).await.unwrap_err().kind(),
            ErrorKind::Unavailable
        );
        assert_eq!(
            archive.read_chunk(chunk).await.unwrap_err().kind(),
            ErrorKind::Unavailable,
            "not the same as missing"
        );
        assert!(env.disk.read_dir("/archive".as_ref()).unwrap().is_empty());
    });
}

proptest! {
    #[test]
    fn a_damaged_or_misplaced_segment_is_named(at: prop::sample::Index, garbage in vec(any::<u8>(), 0..40)) {
        env::task::run_simulated(1, async move {
            let (archive, name) = (archive(&Env::simulated(1)).await, segment_name(1));
            let plain = Bytes::from(proto::encode_plain(&segment()));
            let good = archive.seal(&name, plain.clone()).await.unwrap();
            let (before, after) = good.split_at(at.index(good.len()));
            let misplaced = archive.seal(&segment_name(2), plain).await.unwrap().to_vec();
            for bad in [[before, &garbage].concat(), [before, &garbage, after].concat(), misplaced] {
                archive.store.write(&name, bad.clone().into()).await.unwrap();
                match archive.read_segment(1).await {
                    Ok(_) => assert_eq!(bad, good),
                    Err(e) => assert!(e.kind() == ErrorKind::Corrupt && e.message().contains(&name), "{e}"),
                }
            }
        });
    }
}

/// What a follower makes of one reading of a tree partition, by the names of the items.
fn take(follower: &mut Follower, commands: Option<Vec<Bytes>>, end: u64, more: bool) -> String {
    let read = LogRead { commands, cursor: LogCursor { term: 1, entry: end, commands: end }, more };
    let items = follower.take(vec![(TREE, PartitionKind::Tree, read)], LogPoint::default(), end);
    let name = |(item, ..): (LogItem, _, _)| format!("{item:?}").split('(').next().unwrap().to_owned();
    Vec::from_iter(items.into_iter().map(name)).join(" ")
}

#[test]
fn a_trimmed_log_begins_a_new_stretch() {
    let (mut follower, one) = (Follower::default(), || Some(vec![Bytes::new()]));
    assert_eq!(take(&mut follower, None, 1, false), "Gap");
    assert_eq!(take(&mut follower, one(), 2, true), "Commands");
    assert_eq!(take(&mut follower, one(), 3, false), "Commands Point");
    assert_eq!(take(&mut follower, None, 9, false), "Gap");
    assert_eq!((take(&mut follower, Some(Vec::new()), 9, false), follower.stretch), ("Point".into(), 9));
}

#[test]
fn no_point_shows_a_slot_leave_before_it_can_have_arrived() {
    let command =
        NamespaceCommand::Transfer(SlotCommand { id: 7, slot: Slot::default(), step: SlotStep::Erase });
    let (mut follower, erase) =
        (Follower::default(), || Some(vec![Stamped { time: Millis(1), command: command.clone() }.encode()]));
    take(&mut follower, None, 1, false);
    assert_eq!(take(&mut follower, erase(), 2, false), "Commands");
    assert_eq!(
        take(&mut follower, erase(), 3, false),
        "Commands Point",
        "a long erasure does not hold the archive up"
    );
}

#[test]
fn notes_are_frozen_and_outlast_a_damaged_one() {
    env::task::run_simulated(1, async {
        let archive = archive(&Env::simulated(1)).await;
        archive
            .change_notes(|notes| {
                notes.retention = Some(Default::default());
                notes.legacy.covered = Some(3);
                notes.legacy.erased.insert((types::Login::parse("eve").unwrap(), types::NamespaceId(4)));
            })
            .await
            .unwrap();
        archive.store.write("notes/000000001", Bytes::from_static(b"damaged")).await.unwrap();
        assert_eq!(archive.notes().await.unwrap_err().kind(), ErrorKind::Corrupt);
        archive.change_notes(|notes| notes.locked = (Millis(1), 2)).await.unwrap();
        expect!["01072307010201030103657665040000"]
            .assert_eq(&types::hex(archive.read("notes/000000002").await.unwrap()));
    });
}

#[test]
fn the_names_of_1_10_and_100_times_the_chunks_are_listed_in_ranges_of_the_same_size() {
    for count in [50u32, 500, 5000] {
        env::task::run_simulated(1, async {
            let (archive, mut names) = (archive(&Env::simulated(1)).await, Vec::new());
            for number in 0..count {
                names.push(archive.name_of(chunk::chunk_id(&number.to_le_bytes()).within(Scope(1))));
                archive.store.write(&names[number as usize].to_string(), Bytes::new()).await.unwrap();
            }
            let mut listed = Vec::new();
            for range in archive.tag_ranges(50, 1).await.unwrap() {
                let found = super::inventory::Inventory::list(&archive, range.clone()).await.unwrap().names;
                assert!(found.len() <= 100 && found.iter().all(|name| range.contains(name.tag)), "{range:?}");
                listed.extend(found);
            }
            names.sort();
            assert_eq!(listed, names);
        });
    }
}

proptest! {
    #[test]
    fn each_tag_is_in_exactly_one_range(count in 0u64..1 << 40, node_count in 0usize..300, tag: u128) {
        let ranges = super::inventory::tag_ranges(count, 1 << 28, node_count);
        prop_assert_eq!(ranges.iter().filter(|range| range.contains(tag)).count(), 1);
    }
}
