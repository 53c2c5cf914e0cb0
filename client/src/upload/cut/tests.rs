//! Goal: a hole is chunked exactly like zeros, without being read. Method: sparse files on an in-memory disk,
//! compared with the splitter run on all their bytes.

use chunk::split::SplitRule;
use env::OpenMode;
use env::disk::SimDisk;
use proptest::prelude::*;
use types::limits::{KIB, LARGE_FILE_SIZE_MIN, MIB};

use super::*;

const SOURCE: &str = "/f";

/// Pseudorandom bytes.
fn noise(seed: u64, size: usize) -> Vec<u8> {
    let mut bytes = vec![0; size];
    blake3::Hasher::new().update(&seed.to_le_bytes()).finalize_xof().fill(&mut bytes);
    bytes
}

/// Chunks a file and returns the ids and sizes.
fn cut(disk: &SimDisk, params: CutParams) -> Vec<(ChunkId, usize)> {
    let (mut next, mut found) = (Some(Cutter::new(SOURCE.into(), params)), Vec::new());
    while let Some(cutter) = next {
        let (rest, chunks) = cutter.read(disk).unwrap();
        found.extend(chunks.into_iter().map(|(id, _, bytes)| (id, bytes.len())));
        next = rest;
    }
    found
}

fn split(rule: SplitRule, bytes: Vec<u8>) -> Vec<(ChunkId, usize)> {
    rule.split(bytes.into()).map(|chunk| (chunk::chunk_id(&chunk), chunk.len())).collect()
}

/// Writes a file from extents of non-zero bytes, each followed by a hole.
fn write(disk: &SimDisk, parts: &[(usize, usize)]) -> Vec<u8> {
    let mut bytes = Vec::new();
    let file = disk.open(LocalPath::new(SOURCE), OpenMode::CreateNew).unwrap();
    for (index, (data, hole)) in parts.iter().enumerate() {
        let data = noise(index as u64, *data);
        file.write_at(&[&data], bytes.len() as u64).unwrap();
        bytes.extend(data);
        bytes.resize(bytes.len() + hole, 0);
        file.set_len(bytes.len() as u64).unwrap();
    }
    bytes
}

#[track_caller]
fn check(rule: SplitRule, parts: &[(usize, usize)]) {
    let disk = SimDisk::new(0);
    let bytes = write(&disk, parts);
    let params = CutParams { rule, size: bytes.len() as u64, end: u64::MAX };
    assert!(cut(&disk, params) == split(rule, bytes), "{parts:?}");
}

#[test]
fn holes_at_the_edges() {
    let small = SplitRule::for_size(0);
    for parts in [
        &[(0, 5 * MIB)][..],
        &[(0, 4 * MIB + 1)],
        &[(1, 5 * MIB)],
        &[(0, 5 * MIB), (1, 0)],
        &[(100_000, 3 * MIB), (7, 4 * MIB - 7), (300_000, 2 * MIB)],
        &[(3 * MIB, MIB)],
    ] {
        check(small, parts);
    }
    check(SplitRule::for_size(LARGE_FILE_SIZE_MIN), &[(5 * MIB + 3, 21 * MIB), (MIB, 9 * MIB + 1)]);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]
    #[test]
    fn holes_are_chunked_like_zeros(
        parts in prop::collection::vec((0..600 * KIB, 0..6 * MIB), 1..5),
    ) {
        let disk = SimDisk::new(0);
        let bytes = write(&disk, &parts);
        let rule = SplitRule::for_size(0);
        let params = CutParams { rule, size: bytes.len() as u64, end: u64::MAX };
        prop_assert!(cut(&disk, params) == split(rule, bytes));
    }
}

#[test]
fn the_size_is_a_hint_but_the_end_is_binding() {
    let (disk, rule) = (SimDisk::new(0), SplitRule::for_size(0));
    let bytes = write(&disk, &[(3 * MIB, 0)]);
    for size in [0, 1, MIB as u64, 3 * MIB as u64, 9 * MIB as u64] {
        assert!(cut(&disk, CutParams { rule, size, end: u64::MAX }) == split(rule, bytes.clone()), "{size}");
    }
    for end in [1, 5000, 2 * MIB as u64 + 1] {
        let params = CutParams { rule, size: 3 * MIB as u64, end };
        assert!(cut(&disk, params) == split(rule, bytes[..end as usize].to_vec()), "{end}");
    }
}
