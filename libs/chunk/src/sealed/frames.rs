//! Frame encryption. A hot path, so each byte is copied once and processed in place.

use std::ops::Range;

use bytes::Bytes;
use ring::aead::{Aad, LessSafeKey, NONCE_LEN, Nonce};
use types::limits::{SEALED_FRAME_SIZE, SEALED_HEADER_SIZE, SEALED_TAG_SIZE};
use types::{ChunkId, Error, Result};

use super::header::Header;
use super::key::SealKey;

/// Stored size of a frame. The last may be shorter but always has its tag.
const FRAME_SIZE: usize = SEALED_FRAME_SIZE + SEALED_TAG_SIZE;

/// Encrypts and decrypts a payload's frames.
pub(super) struct Frames<'a> {
    cipher: LessSafeKey,
    header: [u8; SEALED_HEADER_SIZE],
    key: &'a SealKey,
    id: &'a ChunkId,
}

impl<'a> Frames<'a> {
    pub(super) fn new(key: &'a SealKey, id: &'a ChunkId, header: Header) -> Self {
        Self { cipher: key.payload_key(id, &header), header: header.to_bytes(), key, id }
    }

    /// The cipher of a payload that begins with these bytes.
    pub(super) fn of(key: &'a SealKey, id: &'a ChunkId, start: &[u8]) -> Result<Self> {
        let (header, _) = Header::split(start)?;
        let frames = Self::new(key, id, header);
        if (header.tenant, header.key) == (key.tenant, key.id) {
            Ok(frames)
        } else {
            Err(frames.damaged(&format!("it is sealed with key {} of tenant {}", header.key, header.tenant)))
        }
    }

    /// The header and all frames of a payload.
    pub(super) fn seal(&self, payload: &[u8]) -> Bytes {
        let mut sealed = Vec::with_capacity(sealed_size(payload.len()));
        sealed.extend_from_slice(&self.header);
        let count = payload.len().div_ceil(SEALED_FRAME_SIZE).max(1);
        for index in 0..count {
            let end = payload.len().min((index + 1) * SEALED_FRAME_SIZE);
            let start = sealed.len();
            sealed.extend_from_slice(&payload[index * SEALED_FRAME_SIZE..end]);
            let (nonce, aad) = (nonce(index, count), Aad::from(&self.header));
            let tag = self.cipher.seal_in_place_separate_tag(nonce, aad, &mut sealed[start..]);
            sealed.extend_from_slice(tag.expect("a frame is far below what AES-GCM can seal").as_ref());
        }
        assert_eq!(sealed.len(), sealed_size(payload.len()), "readers find frames by their size");
        sealed.into()
    }

    /// Decrypts a range, clamped to the payload. `parts` are all of the payload, in order.
    pub(super) fn open(&self, parts: &[impl AsRef<[u8]>], range: Range<usize>) -> Result<Bytes> {
        let span = self.span(parts.iter().map(|part| part.as_ref().len()).sum(), range)?;
        self.decrypt(parts, SEALED_HEADER_SIZE + span.bytes().start, &span)
    }

    /// Replaces the payload that begins at `start` by its plaintext. Each frame moves down over the tags before it.
    pub(super) fn open_in_place(&self, bytes: &mut Vec<u8>, start: usize) -> Result<()> {
        let sealed = &mut bytes[start..];
        let Span { size, count, .. } = self.span(sealed.len(), 0..usize::MAX)?;
        for index in 0..count {
            let end = sealed.len().min(SEALED_HEADER_SIZE + (index + 1) * FRAME_SIZE);
            let gap = SEALED_HEADER_SIZE + index * SEALED_TAG_SIZE;
            self.open_frame((index, count), &mut sealed[index * SEALED_FRAME_SIZE..end], gap)?;
        }
        bytes.truncate(start + size);
        Ok(())
    }

    /// Decrypts the frame that follows `gap` bytes to the start of `bytes`.
    fn open_frame(&self, (index, count): (usize, usize), bytes: &mut [u8], gap: usize) -> Result<()> {
        let opened = self.cipher.open_within(nonce(index, count), Aad::from(&self.header), bytes, gap..);
        opened.map(drop).map_err(|_| self.damaged(&format!("cannot decrypt frame {index} of {count}")))
    }

    /// The frames of a range, in a payload of `sealed_size` bytes with its header.
    fn span(&self, sealed_size: usize, range: Range<usize>) -> Result<Span> {
        let size = sealed_size - SEALED_HEADER_SIZE;
        let count = size.div_ceil(FRAME_SIZE);
        if count == 0 || size - (count - 1) * FRAME_SIZE < SEALED_TAG_SIZE {
            return Err(self.damaged(&format!("{size} bytes is not a valid length for frames")));
        }
        Ok(Span::of(size - count * SEALED_TAG_SIZE, range))
    }

    /// Decrypts a range, given only the frames that cover it.
    pub(super) fn open_span(&self, frames: &[u8], span: &Span) -> Result<Bytes> {
        if frames.len() != span.bytes().len() {
            let (found, wanted) = (frames.len(), span.bytes().len());
            return Err(self.damaged(&format!("{found} bytes of frames instead of {wanted}")));
        }
        self.decrypt(&[frames], 0, span)
    }

    /// The span's frames begin at `start` of the joined parts.
    fn decrypt(&self, parts: &[impl AsRef<[u8]>], start: usize, span: &Span) -> Result<Bytes> {
        let (count, end) = (span.count, start + span.bytes().len());
        let mut payload = Vec::with_capacity(end - start);
        for (index, from) in span.frames.clone().zip((start..end).step_by(FRAME_SIZE)) {
            let at = payload.len();
            append(&mut payload, parts, from..end.min(from + FRAME_SIZE));
            self.open_frame((index, count), &mut payload[at..], 0)?;
            payload.truncate(payload.len() - SEALED_TAG_SIZE);
        }
        Ok(Bytes::from(payload).slice(span.wanted()))
    }

    /// A wrong key is indistinguishable from corrupt data.
    fn damaged(&self, what: &str) -> Error {
        let SealKey { tenant, id, .. } = self.key;
        Error::corrupt(format!(
            "the stored data of chunk {} does not match key {id} of tenant {tenant}: {what}",
            self.id
        ))
    }
}

/// Appends a range of the joined parts.
fn append(bytes: &mut Vec<u8>, parts: &[impl AsRef<[u8]>], Range { mut start, mut end }: Range<usize>) {
    for part in parts.iter().map(AsRef::as_ref) {
        bytes.extend_from_slice(&part[start.min(part.len())..end.min(part.len())]);
        (start, end) = (start.saturating_sub(part.len()), end.saturating_sub(part.len()));
    }
}

/// The frames that cover a byte range.
pub(super) struct Span {
    /// The whole payload's size in bytes.
    size: usize,
    /// Number of frames in the payload.
    count: usize,
    frames: Range<usize>,
    /// The plaintext range.
    range: Range<usize>,
}

impl Span {
    /// Clamps the range to a payload of `size` bytes. Always includes a frame, which authenticates the end.
    pub(super) fn of(size: usize, range: Range<usize>) -> Self {
        let count = size.div_ceil(SEALED_FRAME_SIZE).max(1);
        let start = range.start.min(size);
        let range = start..range.end.clamp(start, size);
        let first = (range.start / SEALED_FRAME_SIZE).min(count - 1);
        let last = range.end.div_ceil(SEALED_FRAME_SIZE).clamp(first + 1, count);
        Self { size, count, frames: first..last, range }
    }

    /// The frames' range in the ciphertext.
    pub(super) fn bytes(&self) -> Range<usize> {
        let end = self.size + self.count * SEALED_TAG_SIZE;
        self.frames.start * FRAME_SIZE..(self.frames.end * FRAME_SIZE).min(end)
    }

    /// The requested range within the decrypted frames.
    fn wanted(&self) -> Range<usize> {
        let skipped = self.frames.start * SEALED_FRAME_SIZE;
        self.range.start - skipped..self.range.end - skipped
    }
}

/// Encrypted size of a payload of `size` bytes. Even an empty one has a frame, which authenticates it.
pub(super) fn sealed_size(size: usize) -> usize {
    SEALED_HEADER_SIZE + size + size.div_ceil(SEALED_FRAME_SIZE).max(1) * SEALED_TAG_SIZE
}

/// A frame's nonce, which prevents reordering and truncation.
fn nonce(index: usize, count: usize) -> Nonce {
    let mut bytes = [0; NONCE_LEN];
    bytes[..4].copy_from_slice(&(index as u32).to_le_bytes());
    bytes[4..8].copy_from_slice(&(count as u32).to_le_bytes());
    Nonce::assume_unique_for_key(bytes)
}
