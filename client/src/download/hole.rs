//! Sparse file support: runs of zeros are neither transferred nor written.
//!
//! Owns: recognizing all-zero chunks by id, and choosing which bytes of a new file to skip.
//! Knows nothing of: where the bytes come from.

use std::io;
use std::ops::Range;
use std::sync::OnceLock;

use chunk::split::SplitRule;
use env::File;
use types::ChunkId;

use crate::limits::HOLE_SIZE_MIN;

static ZEROS: [u8; HOLE_SIZE_MIN] = [0; HOLE_SIZE_MIN];

/// Whether a chunk is all zeros. Recognizes only the sizes that long zero runs are split into, which covers
/// all of a hole except its tail.
pub(crate) fn is_zeros(id: &ChunkId, size: usize) -> bool {
    static CUT: OnceLock<[ChunkId; 2]> = OnceLock::new();
    let sizes = [0, u64::MAX].map(|file_size| SplitRule::for_size(file_size).max);
    let Some(index) = sizes.iter().position(|cut| *cut == size) else { return false };
    CUT.get_or_init(|| sizes.map(|size| chunk::chunk_id(&vec![0; size])))[index] == *id
}

/// Writes a part of a download, and starts it on its way to the disk, so that the final sync has little to wait for.
/// Zeros are written too if the file `is_dirty`: it may hold other bytes there.
pub(crate) fn write_piece(file: &dyn File, bytes: &[u8], offset: u64, is_dirty: bool) -> io::Result<()> {
    if is_dirty { file.write_at(&[bytes], offset) } else { write_sparse(file, bytes, offset) }?;
    file.start_writeback(offset..offset + bytes.len() as u64);
    Ok(())
}

/// Writes to a file that is still empty from `offset` on, skipping long runs of zeros.
fn write_sparse(file: &dyn File, bytes: &[u8], offset: u64) -> io::Result<()> {
    data(bytes, offset).into_iter().try_for_each(|run| {
        let at = offset + run.start as u64;
        file.write_at(&[&bytes[run]], at)
    })
}

/// The ranges of `bytes` at `offset` that must be written, aligned to disk blocks.
fn data(bytes: &[u8], offset: u64) -> Vec<Range<usize>> {
    let mut runs: Vec<Range<usize>> = Vec::new();
    let mut start = 0;
    while start < bytes.len() {
        let into_block = (offset + start as u64) % HOLE_SIZE_MIN as u64;
        let end = bytes.len().min(start + HOLE_SIZE_MIN - into_block as usize);
        if bytes[start..end] != ZEROS[..end - start] {
            match runs.last_mut() {
                Some(last) if last.end == start => last.end = end,
                _ => runs.push(start..end),
            }
        }
        start = end;
    }
    runs
}

#[cfg(test)]
mod tests {
    use env::disk::SimDisk;
    use env::{Disk, OpenMode};
    use types::limits::{KIB, MIB};

    use super::*;

    const BLOCK: usize = HOLE_SIZE_MIN;

    #[test]
    fn zero_chunks_are_recognized_by_id() {
        for size in [MIB, 4 * MIB] {
            assert!(is_zeros(&chunk::chunk_id(&vec![0; size]), size));
            assert!(!is_zeros(&chunk::chunk_id(&vec![1; size]), size));
        }
        assert!(!is_zeros(&chunk::chunk_id(&[0; 7]), 7), "only maximum-size chunks are recognized");
    }

    #[test]
    fn long_runs_of_zeros_are_left_out() {
        /// Writes `size` bytes at `offset`, of which those at `ones` are not zero; `want` is what is written.
        fn check<const N: usize>(offset: u64, size: usize, ones: &[usize], want: [Range<usize>; N]) {
            let mut bytes = vec![0; size];
            ones.iter().for_each(|at| bytes[*at] = 1);
            assert_eq!(data(&bytes, offset), want, "{size} bytes at {offset}, {ones:?} set");
        }
        check(0, 3 * BLOCK, &[], []);
        check(0, 3 * BLOCK, &[0], [Range { start: 0, end: BLOCK }]);
        check(0, 3 * BLOCK, &[BLOCK - 1, BLOCK], [Range { start: 0, end: 2 * BLOCK }]);
        check(0, 3 * BLOCK, &[1, 2 * BLOCK], [0..BLOCK, 2 * BLOCK..3 * BLOCK]);
        check(100, 3 * BLOCK, &[0], [Range { start: 0, end: BLOCK - 100 }]);
        check(100, 3 * BLOCK, &[3 * BLOCK - 1], [Range { start: 3 * BLOCK - 100, end: 3 * BLOCK }]);
        check(5, 3, &[2], [Range { start: 0, end: 3 }]);
        check(5, 0, &[], []);
    }

    #[test]
    fn holes_read_as_zeros() {
        let (disk, path) = (SimDisk::new(0), std::path::Path::new("/f"));
        let file = disk.open(path, OpenMode::CreateNew).unwrap();
        let mut bytes = vec![0; 300 * KIB];
        (bytes[7], bytes[200 * KIB]) = (1, 2);
        write_sparse(&*file, &bytes, 10).unwrap();
        file.set_len(10 + bytes.len() as u64).unwrap();
        assert!(disk.read(path).unwrap()[10..] == bytes);
    }
}
