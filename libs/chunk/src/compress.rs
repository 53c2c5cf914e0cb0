//! Chunk compression, used only where it saves enough space.
//!
//! Owns: the decision, and the bound on what a compressed payload may expand to.
//! Knows nothing of: data ownership; the caller records `compressed` and the plaintext size.

use std::cell::RefCell;

use bytes::Bytes;
use types::limits::{CHUNK_SIZE_MAX, KIB};
use types::{Error, Result};
use zstd::bulk::{Compressor, Decompressor};

/// Higher levels cost several times the CPU for a few per cent.
const LEVEL: i32 = 1;
/// A chunk of this size or more is judged by samples first.
const SAMPLED_SIZE_MIN: usize = 64 * KIB;
/// Size of one sample in bytes.
const SAMPLE_SIZE: usize = 4 * KIB;
/// Number of samples per chunk, spread evenly.
const SAMPLE_COUNT: usize = 4;

/// A payload in its stored form.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stored {
    /// The bytes to keep.
    pub bytes: Bytes,
    /// True when they must go through [`decompress`].
    pub compressed: bool,
}

thread_local! {
    // Setting up zstd's tables costs more than compressing a small chunk with them.
    static COMPRESSOR: RefCell<Compressor<'static>> =
        RefCell::new(Compressor::new(LEVEL).expect("level 1 is valid and allocation does not fail"));
    static DECOMPRESSOR: RefCell<Decompressor<'static>> =
        RefCell::new(Decompressor::new().expect("in-memory zstd calls do not fail"));
}

impl Stored {
    /// A chunk that is not compressed.
    pub fn as_is(plain: Bytes) -> Self {
        Self { bytes: plain, compressed: false }
    }
}

/// Compresses a chunk if that saves at least an eighth; otherwise keeps it as it is, without copying.
pub fn compress(plain: &Bytes) -> Stored {
    match is_promising(plain).then(|| shrink(plain)).flatten() {
        Some(bytes) => Stored { bytes: bytes.into(), compressed: true },
        None => Stored::as_is(plain.clone()),
    }
}

/// False if [`compress`] would not even try. It takes microseconds.
pub fn is_promising(plain: &[u8]) -> bool {
    plain.len() < SAMPLED_SIZE_MIN || samples_shrink(plain)
}

/// Undoes [`compress`] for a payload that was compressed from `plain_size` bytes; `Corrupt` when it was not.
pub fn decompress(bytes: &[u8], plain_size: usize) -> Result<Bytes> {
    if plain_size > CHUNK_SIZE_MAX {
        return Err(Error::corrupt(format!(
            "a record claims a chunk of {plain_size} bytes, over the limit of {CHUNK_SIZE_MAX}"
        )));
    }
    let plain = expand(bytes, plain_size)
        .map_err(|e| Error::corrupt(format!("payload of {} bytes does not decompress: {e}", bytes.len())))?;
    if plain.len() != plain_size {
        return Err(Error::corrupt(format!(
            "payload decompresses to {} bytes, not {plain_size}",
            plain.len()
        )));
    }
    Ok(plain.into())
}

/// Undoes [`shrink`] for data that had at most `plain_size` bytes.
pub fn expand(bytes: &[u8], plain_size: usize) -> std::io::Result<Vec<u8>> {
    DECOMPRESSOR.with_borrow_mut(|zstd| zstd.decompress(bytes, plain_size))
}

/// The compressed bytes, or `None` if they exceed seven eighths of the input. zstd stops as soon as the
/// output buffer is full.
pub fn shrink(plain: &[u8]) -> Option<Vec<u8>> {
    let mut bytes = vec![0; plain.len() - plain.len().div_ceil(8)];
    let size = COMPRESSOR.with_borrow_mut(|zstd| zstd.compress_to_buffer(plain, &mut bytes[..]).ok())?;
    bytes.truncate(size);
    bytes.shrink_to_fit();
    Some(bytes)
}

/// Samples a chunk to detect encrypted or already compressed data at a fraction of the cost of compressing
/// it.
fn samples_shrink(plain: &[u8]) -> bool {
    let step = (plain.len() - SAMPLE_SIZE) / (SAMPLE_COUNT - 1);
    let mut buffer = [0; SAMPLE_SIZE - SAMPLE_SIZE / 32];
    (0..SAMPLE_COUNT).any(|i| {
        let sample = &plain[i * step..i * step + SAMPLE_SIZE];
        COMPRESSOR.with_borrow_mut(|zstd| zstd.compress_to_buffer(sample, &mut buffer[..]).is_ok())
    })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use types::ErrorKind;

    use super::*;

    fn noise(size: usize) -> Vec<u8> {
        let mut bytes = vec![0; size];
        blake3::Hasher::new().finalize_xof().fill(&mut bytes);
        bytes
    }

    #[track_caller]
    fn check(plain: Vec<u8>, compressed: bool) {
        let plain = Bytes::from(plain);
        let stored = compress(&plain);
        assert_eq!(stored.compressed, compressed);
        if compressed {
            assert!(stored.bytes.len() <= plain.len() - plain.len() / 8);
            assert_eq!(decompress(&stored.bytes, plain.len()), Ok(plain));
        } else {
            assert_eq!(stored.bytes.as_ptr(), plain.as_ptr(), "kept without a copy");
        }
    }

    #[test]
    fn only_compressible_data_is_compressed() {
        check(vec![], false);
        check(b"x".to_vec(), false);
        check(b"to be or not to be ".repeat(10), true);
        check(vec![0; CHUNK_SIZE_MAX], true);
        check(noise(1000), false);
        check(noise(CHUNK_SIZE_MAX), false);
        check([noise(90 * KIB), vec![7; 10 * KIB]].concat(), false);
        check([noise(80 * KIB), vec![7; 20 * KIB]].concat(), true);
    }

    #[test]
    fn bad_payloads_are_corrupt() {
        let stored = compress(&vec![1; 1000].into()).bytes;
        for (bytes, size) in [
            (&stored[..], 999),
            (&stored[..], 1001),
            (&stored[..stored.len() - 1], 1000),
            (b"rubbish", 1000),
            (&stored[..], CHUNK_SIZE_MAX + 1),
            (&stored[..], usize::MAX),
        ] {
            assert_eq!(decompress(bytes, size).unwrap_err().kind(), ErrorKind::Corrupt, "{size}");
        }
    }

    proptest! {
        #[test]
        fn round_trip(plain in prop::collection::vec(0..4u8, 0..5000)) {
            let plain = Bytes::from(plain);
            let stored = compress(&plain);
            let back = if stored.compressed { decompress(&stored.bytes, plain.len()).unwrap() } else { stored.bytes };
            prop_assert_eq!(back, plain);
        }

        #[test]
        fn garbage_never_causes_a_panic(bytes in prop::collection::vec(any::<u8>(), 0..300), size in 0..10_000usize) {
            let _ = decompress(&bytes, size);
        }
    }
}
