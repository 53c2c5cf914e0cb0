//! The allocator near the memory budget. The test measures its process, so it has one of its own.

#![cfg(target_os = "linux")]

use env::budget::{self, resident_size};
use types::limits::{KIB, MIB};

fn filled(size: usize) -> Vec<u8> {
    vec![1; size]
}

fn zeroed(size: usize) -> Vec<u8> {
    let mut bytes = std::hint::black_box(vec![0; size]);
    assert!(bytes == [0].repeat(size));
    bytes.fill(1);
    bytes
}

fn grown(size: usize) -> Vec<u8> {
    let mut bytes = filled(KIB);
    bytes.extend_from_slice(&filled(size - KIB));
    bytes
}

#[test]
fn freed_chunks_go_back_to_the_system_while_their_neighbours_live() {
    env::task::run(async { budget::set(1) }); // Running a program tunes the allocator.
    assert!(budget::is_tight());
    for make in [filled, zeroed, grown] {
        for size in [81 * KIB, 300 * KIB, 512 * KIB, 600 * KIB] {
            let before = resident_size();
            let all = Vec::from_iter((0..64 * MIB / size).map(|_| make(size)));
            let kept = Vec::from_iter(all.into_iter().step_by(8));
            let held = resident_size().saturating_sub(before);
            assert!(held < 16 * MIB, "8 MiB in chunks of {size} bytes hold {} MiB", held / MIB);
            assert!(kept.iter().all(|bytes| *bytes == filled(size)));
        }
    }
}
