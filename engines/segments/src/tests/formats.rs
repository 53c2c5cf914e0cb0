//! Goal: on-disk formats stay readable forever. Golden bytes pin them, and every flipped bit is detected.

use std::fmt::Write;
use std::ops::ControlFlow;
use std::path::Path;

use env::Disk;
use expect_test::{Expect, expect};
use kv::{Order, Read};
use types::{DiskId, DiskUuid, Millis};

use super::*;
use crate::index::{Damage, Entry, IndexChange, Loss, Tables, Totals};
use crate::progress::ScrubProgress;
use crate::record::{self, Content, HEADER_SIZE, Header, Replaced, SegmentId};
use crate::segment::{self, SegmentEnd, SegmentHeader, footer};
use crate::superblock::Superblock;

const SEGMENT_ID: SegmentId = SegmentId { disk: *b"diskuuid", segment: 0x0a0b };

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|b| format!("{b:02x}")).collect()
}

fn header(content: Content, payload: &[u8]) -> Header {
    let key = ShardKey {
        chunk: ChunkId([0xc1; 32]).within(Scope(0x0506)),
        generation: Generation(0x0102_0304_0506),
        slot: 3,
    };
    let payload_crc = record::tail(payload).payload_crc;
    let payload_size = u32::try_from(payload.len()).unwrap();
    let replaces = match content {
        Content::Shard(_) => Replaced::Nothing,
        _ => Replaced::In(0x0708),
    };
    Header { key, content, payload_size, payload_crc, offset: 8192, batch_offset: 4096, replaces }
}

#[track_caller]
fn check_header(content: Content, payload: &[u8], want: Expect) {
    check_bytes(header(content, payload), want);
}

#[track_caller]
fn check_bytes(header: Header, want: Expect) {
    let bytes = header.to_bytes(SEGMENT_ID);
    want.assert_eq(&hex(&bytes));
    assert_eq!(Header::parse(&bytes, SEGMENT_ID, 8192), Ok(header));
    for bit in 0..bytes.len() * 8 {
        let mut bad = bytes;
        bad[bit / 8] ^= 1 << (bit % 8);
        assert!(Header::parse(&bad, SEGMENT_ID, 8192).is_err(), "bit {bit}");
    }
    assert!(Header::parse(&bytes, SEGMENT_ID, 8200).is_err());
    assert!(Header::parse(&bytes, SegmentId { segment: 1, ..SEGMENT_ID }, 8192).is_err());
    assert!(Header::parse(&bytes, SegmentId { disk: *b"another1", ..SEGMENT_ID }, 8192).is_err());
}

#[test]
fn record_headers() {
    check_header(
        Content::Shard(meta(1)),
        b"payload",
        expect![
            "4353524350996f040101000302041d11c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c10605040302010000e0930400400d030007000000156a2c420b0a00000020000000100000010000006469736b757569640605000000000000"
        ],
    );
    check_header(
        Content::Shard(meta(6)),
        b"payload",
        expect![
            "43535243de86687a0201010300000000c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c10605040302010000e0930400400d030007000000156a2c420b0a00000020000000100000060000006469736b757569640605000000000000"
        ],
    );
    check_header(
        Content::Deleted,
        b"",
        expect![
            "43535243ad28f9390301000300000000c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c10605040302010000000000000000000000000000000000000b0a00000020000000100000000000006469736b757569640605000008070000"
        ],
    );
}

#[test]
fn loss_records_follow_their_format() {
    check_header(
        Content::Lost(meta(1)),
        b"",
        expect![
            "4353524397c07f080401000302041d11c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c10605040302010000e0930400400d030000000000000000000b0a00000020000000100000010000006469736b757569640605000008070000"
        ],
    );
    check_header(
        Content::Lost(meta(6)),
        b"",
        expect![
            "435352431e4f02cc0401010300000000c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c10605040302010000e0930400400d030000000000000000000b0a00000020000000100000060000006469736b757569640605000008070000"
        ],
    );
}

#[test]
fn records_of_compaction() {
    check_header(
        Content::Outdated,
        b"",
        expect![
            "43535243e20e7d960501000300000000c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c10605040302010000000000000000000000000000000000000b0a00000020000000100000000000006469736b757569640605000008070000"
        ],
    );
    let moved = Header { replaces: Replaced::In(0x0708), ..header(Content::Shard(meta(6)), b"payload") };
    check_bytes(
        moved,
        expect![
            "43535243b4b893ba0201010300000000c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c10605040302010000e0930400400d030007000000156a2c420b0a00000020000000100000060000006469736b757569640605000008070000"
        ],
    );
    check_bytes(
        Header { replaces: Replaced::UpTo(0x0708), ..moved },
        expect![
            "435352430075e7720201030300000000c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c10605040302010000e0930400400d030007000000156a2c420b0a00000020000000100000060000006469736b757569640605000008070000"
        ],
    );
}

/// A tombstone in the older format, which does not identify its target.
#[test]
fn old_tombstones_do_not_identify_their_target() {
    let old = "43535243c71602f90301000300000000c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c10605040302010000000000000000000000000000000000000b0a00000020000000100000000000006469736b757569640605000000000000";
    let bytes = std::array::from_fn(|i| u8::from_str_radix(&old[2 * i..2 * i + 2], 16).unwrap());
    let found = Header::parse(&bytes, SEGMENT_ID, 8192).unwrap();
    let replaces = Replaced::UpTo(SEGMENT_ID.segment - 1);
    assert_eq!(found, Header { replaces, ..header(Content::Deleted, b"") });
}

#[test]
fn a_record_identifies_the_records_it_replaces() {
    let check = |replaced: Replaced, covered: &[u32], is_in: &[(&[u32], bool)]| {
        assert_eq!((0..9).filter(|segment| replaced.covers(*segment)).collect::<Vec<u32>>(), covered);
        for (segments, want) in is_in {
            assert_eq!(replaced.is_in(segments), *want, "{replaced:?} in {segments:?}");
        }
    };
    check(Replaced::Nothing, &[], &[(&[0, 1], false)]);
    check(Replaced::In(3), &[3], &[(&[], false), (&[1, 2, 4], false), (&[1, 3], true)]);
    check(Replaced::UpTo(3), &[0, 1, 2, 3], &[(&[], false), (&[4], false), (&[2, 9], true), (&[3], true)]);
}

#[test]
fn record_tails() {
    let tail = |payload: &[u8]| hex(&record::tail(payload).bytes);
    expect!["00000000000000004353524543454e44"].assert_eq(&tail(b""));
    expect!["156a2c42156a2c42070000004353524543454e440000000000"].assert_eq(&tail(b"payload"));
    expect!["82f317702e7a664cd18fa04f010001004353524543454e4400000000000000"].assert_eq(&tail(&[7; 65_537]));
    for size in [0, 1, 65_536, 65_537, 4 << 20] {
        let record::Tail { bytes, payload_crc } = record::tail(&vec![5; size]);
        assert_eq!(payload_crc, crc32fast::hash(&vec![5; size]));
        assert_eq!(record::record_size(size), (HEADER_SIZE + size + bytes.len()) as u64);
        assert_eq!(record::record_size(size) % 8, 0);
    }
}

/// Which bytes of a payload are read for a range of it, and where their checksums are.
#[test]
fn blocks_of_a_range() {
    const BLOCK: usize = 65_536;
    let check = |size: usize, range: std::ops::Range<usize>, bytes: [usize; 2], crcs: [usize; 2]| {
        let found = record::Blocks::of(size, &range);
        assert_eq!([found.start, found.end], bytes, "{range:?} of {size}");
        let table = [found.table_start, found.table_end].map(|at| (at - HEADER_SIZE - size) / 4);
        assert_eq!(table, crcs, "{range:?} of {size}");
    };
    check(10, 0..10, [0, 10], [0, 1]);
    check(10, 3..3, [0, 10], [0, 1]);
    check(10, 0..0, [0, 0], [0, 0]);
    check(3 * BLOCK, 0..BLOCK, [0, BLOCK], [0, 1]);
    check(3 * BLOCK, BLOCK - 1..BLOCK + 1, [0, 2 * BLOCK], [0, 2]);
    check(3 * BLOCK, BLOCK..2 * BLOCK, [BLOCK, 2 * BLOCK], [1, 2]);
    check(3 * BLOCK - 5, 2 * BLOCK..3 * BLOCK - 5, [2 * BLOCK, 3 * BLOCK - 5], [2, 3]);
    check(3 * BLOCK, 3 * BLOCK..3 * BLOCK, [3 * BLOCK, 3 * BLOCK], [3, 3]);
}

#[test]
#[should_panic(expected = "one checksum per block")]
fn a_block_without_a_checksum_is_not_good() {
    let _ = record::Blocks::of(100_000, &(0..100_000)).check(&[0; 100_000], &[0; 4]);
}

#[test]
#[should_panic(expected = "a record lies in its batch")]
fn an_unparsable_header_is_never_written() {
    let _ = Header { batch_offset: 9000, ..header(Content::Deleted, b"") }.to_bytes(SEGMENT_ID);
}

#[test]
fn superblocks() {
    let superblock = Superblock {
        cluster: ClusterId([0xc0; 16]),
        uuid: DiskUuid([0xd1; 16]),
        node: NodeId(7),
        disk: Some(DiskId(0x0102)),
        failed: false,
        generation: 9,
    };
    let bytes = superblock.to_bytes();
    expect!["43535355504552000200000102010000c0c0c0c0c0c0c0c0c0c0c0c0c0c0c0c0d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1d10700000000000000090000000000000000000000000000000000000089840b6f"].assert_eq(&hex(&bytes));
    assert_eq!(Superblock::parse(&bytes), Ok(superblock));
    let without = Superblock { disk: None, failed: true, ..superblock };
    assert_eq!(Superblock::parse(&without.to_bytes()), Ok(without));
    for bit in 0..bytes.len() * 8 {
        let mut bad = bytes;
        bad[bit / 8] ^= 1 << (bit % 8);
        assert!(Superblock::parse(&bad).is_err(), "bit {bit}");
    }
}

#[test]
fn a_sealed_segment() {
    let disk = env::disk::SimDisk::new(1);
    let root = Path::new("/disk");
    disk.create_dir_all(&segment::directory(root)).unwrap();
    let uuid = DiskUuid(*b"diskuuid-and-the");
    let before = Some(SegmentEnd { segment: SEGMENT_ID.segment - 1, end: 0x0102_0304 });
    let file = segment::create(&disk, root, uuid, SEGMENT_ID.segment, before).unwrap();
    let content = Content::Shard(meta(1));
    let header = Header { offset: 4096, batch_offset: 4096, ..header(content, b"payload") };
    let record = header.to_bytes(SEGMENT_ID);
    file.write_at(&[&record, b"payload", &record::tail(b"payload").bytes], 4096).unwrap();
    footer::write(&*file, SEGMENT_ID, header.end(), &record).unwrap();
    let bytes = disk.read(&segment::path(root, SEGMENT_ID.segment)).unwrap();
    expect![
        "43535345474d5400020000000b0a00006469736b757569642d616e642d7468650a0a0000040302015cf7dc8b00000000"
    ]
    .assert_eq(&hex(&bytes[..48]));
    assert!(bytes[44..4096].iter().all(|b| *b == 0));
    let end = usize::try_from(header.end()).unwrap();
    assert_eq!(bytes[end..end + HEADER_SIZE], record);
    expect!["4353464f4f5445520b0a000001000000881000009035154a6469736b757569649aba186000000000"]
        .assert_eq(&hex(&bytes[end + HEADER_SIZE..]));
    let found = footer::read(&*file, SEGMENT_ID).unwrap().unwrap();
    assert_eq!((found.start, found.headers), (header.end(), vec![header]));
    assert_eq!(segment::read_header(&*file, uuid, SEGMENT_ID.segment).unwrap(), SegmentHeader::Good(before));
    assert_eq!(segment::read_header(&*file, uuid, 1).unwrap(), SegmentHeader::Invalid);
}

#[test]
fn rows_of_the_index() {
    let kv = MemKv::new(1);
    let tables = Tables::new(Arc::new(kv.clone()));
    let key = |slot| ShardKey { slot, ..header(Content::Deleted, b"").key };
    let entry = |n| Entry { segment: 5, offset: 8192, payload_size: 300, payload_crc: 0xcc, meta: meta(n) };
    let change = |is_fresh| IndexChange::new(tables.clone(), is_fresh, Totals::default(), Damage::default());
    let mut normal = change(false);
    normal.put(key(1), entry(1)).unwrap();
    normal.put(key(2), entry(6)).unwrap();
    normal.lose(key(3), Loss::certain(meta(1), 7)).unwrap();
    normal.quarantine(0x0102, 4096, 8);
    normal.commit(DiskUuid([0xd1; 16]), Some((6, 0x0304_0000))).unwrap();
    let mut fresh = change(true);
    fresh.put(key(4), entry(1)).unwrap();
    fresh.lose(key(5), Loss::certain(meta(6), 7)).unwrap();
    fresh.delete(key(6)).unwrap();
    fresh.commit(DiskUuid([0xd1; 16]), None).unwrap();
    tables.set_sealed_before(4).unwrap();
    let progress = ScrubProgress {
        segment: 2,
        offset: 4096,
        checked: 3,
        found: 4,
        passes: 5,
        last_pass: Some(Millis(6)),
    };
    tables.set_scrub_progress(&progress).unwrap();
    let mut lines = String::new();
    kv.scan(b"", b"", Order::Forward, &mut |key, value| {
        let _ = writeln!(lines, "{} {} = {}", char::from(key[0]), hex(&key[1..]), hex(value));
        ControlFlow::Continue(())
    })
    .unwrap();
    let repeated = lines.replace(&"c1".repeat(32), "(chunk)").replace(&"d1".repeat(16), "(disk)");
    expect![[r#"
        b  = 04000000
        c  = 03(disk)0600000000000403000000000200000000000000580200000000000000f0030300000000
        f (chunk)00000506000001020304050604 = 0105000000002000002c010000cc00000001040200e0930400400d030001000000
        f (chunk)00000506000001020304050605 = 0200000001e0930400400d03000600000007000000
        f (chunk)00000506000001020304050606 = 00
        g 00000005 = 00100000020000005003000000000000
        g 00000006 = 00000403000000000000000000000000
        g 00000007 = 00100000010000007800000000000000
        k  = 0200000000100000000000000300000000000000040000000000000005000000000000000600000000000000
        l (chunk)00000506000001020304050603 = 01040200e0930400400d03000100000007000000
        q 0000010200001000 = 0800000000000000
        s (chunk)00000506000001020304050601 = 05000000002000002c010000cc00000001040200e0930400400d030001000000
        s (chunk)00000506000001020304050602 = 05000000002000002c010000cc00000000000001e0930400400d030006000000
    "#]].assert_eq(&repeated);
}
