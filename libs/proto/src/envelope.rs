//! The envelope around every encoded message: version, flags and postcard bytes, compressed if worthwhile.
//!
//! Format: `docs/internals/formats/envelope.md`. Fields are only ever added at the end of a struct together with a new version;
//! enum variants are only ever appended.

use std::borrow::Cow;

use bytes::Bytes;
use chunk::compress::{expand, shrink};
use serde::Serialize;
use serde::de::DeserializeOwned;
use types::limits::FRAME_HEADER_SIZE_MAX;
use types::{Error, Result};

/// The current and only envelope version.
const VERSION: u8 = 1;
/// Uncompressed payload.
const PLAIN: u8 = 0;
/// Payload is a zstd frame, preceded by its plaintext size (u32, little-endian).
const ZSTD: u8 = 1;
/// Smaller messages are not worth a call to the compressor.
const COMPRESS_SIZE_MIN: usize = 512;

/// Most messages and rows fit, so their buffer never grows.
const BUFFER_SIZE: usize = 256;

/// Encodes a message.
pub fn encode<T: Serialize>(message: &T) -> Bytes {
    let bytes = serialize(&[VERSION, PLAIN], message);
    compressed(&bytes[2..]).unwrap_or(bytes).into()
}

/// Encodes a message that stays in this process, where compression would gain nothing.
pub fn encode_uncompressed<T: Serialize>(message: &T) -> Bytes {
    serialize(&[VERSION, PLAIN], message).into()
}

/// Encodes the bare, uncompressed payload. The encoding is deterministic.
pub fn encode_plain<T: Serialize>(message: &T) -> Vec<u8> {
    serialize(&[], message)
}

/// Returns `prefix` followed by a payload in its envelope.
pub fn wrap_plain(prefix: &[u8], plain: &[u8], is_compressible: bool) -> Bytes {
    match is_compressible.then(|| compressed(plain)).flatten() {
        Some(envelope) => [prefix, &envelope].concat().into(),
        None => [prefix, &[VERSION, PLAIN], plain].concat().into(),
    }
}

fn serialize<T: Serialize>(start: &[u8], message: &T) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(BUFFER_SIZE);
    bytes.extend_from_slice(start);
    postcard::serialize_with_flavor(message, bytes).expect("our messages have no unserializable parts")
}

/// A compressed envelope around a payload; `None` if compression saves nothing.
fn compressed(plain: &[u8]) -> Option<Vec<u8>> {
    // Readers refuse to decompress beyond this size, so write it uncompressed. The transport enforces its own
    // limit.
    if plain.len() + 2 < COMPRESS_SIZE_MIN || plain.len() > FRAME_HEADER_SIZE_MAX {
        return None;
    }
    compress(plain).inspect(|envelope| {
        assert!(envelope.len() < plain.len() + 2, "compressed output is kept only if it is smaller");
    })
}

/// Reads a message. Anything but exactly one whole message of a known version is `Invalid`.
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T> {
    decode_plain(&open(bytes)?)
}

/// Extracts an envelope's payload; `Invalid` if it is malformed.
pub fn open(bytes: &[u8]) -> Result<Cow<'_, [u8]>> {
    let bad = |what: &str| Error::invalid(format!("message cannot be read: {what}"));
    let (&[version, flags], payload) = bytes.split_first_chunk().ok_or_else(|| bad("it is empty"))?;
    if version != VERSION {
        return Err(bad(&format!(
            "its version is {version}, this program knows {VERSION}; update this program"
        )));
    }
    match flags {
        PLAIN => Ok(payload.into()),
        ZSTD => Ok(decompress(payload).ok_or_else(|| bad("its compression is damaged"))?.into()),
        _ => Err(bad(&format!("unknown flags {flags}"))),
    }
}

/// Reads a payload; `Invalid` unless it is exactly one whole message.
pub fn decode_plain<T: DeserializeOwned>(payload: &[u8]) -> Result<T> {
    match postcard::take_from_bytes(payload) {
        Ok((message, [])) => Ok(message),
        Ok((_, rest)) => {
            Err(Error::invalid(format!("message cannot be read: {} bytes too many", rest.len())))
        }
        Err(e) => Err(Error::invalid(format!("message cannot be read: it is cut short or malformed ({e})"))),
    }
}

/// `None` if compression is not worthwhile.
fn compress(plain: &[u8]) -> Option<Vec<u8>> {
    assert!(
        plain.len() <= FRAME_HEADER_SIZE_MAX,
        "decompress() would refuse what encode() lets through here"
    );
    let size = u32::try_from(plain.len()).ok()?;
    let frame = shrink(plain)?;
    let mut bytes = Vec::with_capacity(6 + frame.len());
    bytes.extend([VERSION, ZSTD]);
    bytes.extend(size.to_le_bytes());
    bytes.extend(frame);
    Some(bytes)
}

fn decompress(payload: &[u8]) -> Option<Vec<u8>> {
    let (size, frame) = payload.split_first_chunk()?;
    let size = u32::from_le_bytes(*size) as usize;
    // Check before allocating.
    if size > FRAME_HEADER_SIZE_MAX {
        return None;
    }
    expand(frame, size).ok().filter(|plain| plain.len() == size)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn golden() {
        assert_eq!(encode(&(7u64, "a")), Bytes::from_static(&[1, 0, 7, 1, b'a']));
        let long = vec![7u8; 2000];
        let compressed = encode(&long);
        assert_eq!(compressed[..6], [1, 1, 0xd2, 0x07, 0, 0]);
        assert_eq!(decode::<Vec<u8>>(&compressed).unwrap(), long);
    }

    /// A payload too large for `decompress` is written uncompressed, so that an oversized row stays readable.
    #[test]
    fn payloads_of_any_size_round_trip() {
        for size in [COMPRESS_SIZE_MIN, FRAME_HEADER_SIZE_MAX - 4, FRAME_HEADER_SIZE_MAX - 3, 9 << 20] {
            let text = "a".repeat(size);
            assert!(decode::<String>(&encode(&text)) == Ok(text), "{size} bytes");
        }
    }

    #[test]
    #[should_panic(expected = "decompress() would refuse")]
    fn an_oversized_header_is_not_compressed() {
        compress(&vec![0; FRAME_HEADER_SIZE_MAX + 1]);
    }

    #[test]
    fn kinds_of_bad_bytes_are_distinguished() {
        let check = |bytes: &[u8], want: &str| {
            let error = decode::<(u64, String)>(bytes).unwrap_err();
            assert!(error.message().contains(want), "{error}");
        };
        check(&[], "empty");
        check(&[2, 0, 7, 1, b'a'], "version is 2");
        check(&[1, 9, 7, 1, b'a'], "flags 9");
        check(&[1, 0, 7, 1, b'a', b'b'], "1 bytes too many");
        check(&[1, 0, 7, 2, b'a'], "cannot be read");
        check(&[1, 1, 0xff, 0xff, 0xff, 0xff, 0], "damaged");
        check(&[1, 1, 4, 0, 0, 0, 1, 2, 3], "damaged");
    }
}
