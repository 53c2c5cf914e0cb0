//! The messages of y-protocols, and our additions (`docs/reference/collab.md`). Pure.

use bytes::Bytes;

use crate::limits::TOKEN_SIZE_MAX;
use crate::wire::{Reader, write_bytes};

/// What precedes the payload of each kind of message.
pub mod kind {
    pub const STEP_1: &[u8] = &[0, 0];
    pub const STEP_2: &[u8] = &[0, 1];
    pub const UPDATE: &[u8] = &[0, 2];
    pub const AWARENESS: &[u8] = &[1];
    pub const DENIED: &[u8] = &[2, 0];
    pub const ACKNOWLEDGEMENT: &[u8] = &[102];
    pub const STATUS: &[u8] = &[103];
    pub const STAMP: &[u8] = &[104];
    pub const CONFLICT: &[u8] = &[105];
}

/// A client's message.
#[derive(Debug, PartialEq, Eq)]
pub enum Message {
    /// Its state vector.
    Step1(Bytes),
    /// An edit. `is_complete` if it holds everything that the server's state vector lacked.
    Update {
        update: Bytes,
        is_complete: bool,
    },
    Awareness(Bytes),
    QueryAwareness,
    Acknowledgement(Bytes),
    /// The state that the following edits were made on.
    Stamp(u64),
    /// A kind that this release does not know.
    Other,
}

impl Message {
    /// `None` if it is malformed.
    pub fn decode(bytes: &Bytes) -> Option<Self> {
        let mut reader = Reader(bytes);
        let kind = reader.number()?;
        let step = if kind == 0 { reader.number()? } else { 0 };
        let mut payload = || reader.bytes().map(|payload| bytes.slice_ref(payload));
        Some(match (kind, step) {
            (0, 0) => Self::Step1(payload()?),
            (0, 1 | 2) => Self::Update { update: payload()?, is_complete: step == 1 },
            (1, _) => Self::Awareness(payload()?),
            (3, _) => Self::QueryAwareness,
            (102, _) => Self::Acknowledgement(payload().filter(|token| token.len() <= TOKEN_SIZE_MAX)?),
            (104, _) => Self::Stamp(str::from_utf8(&payload()?).ok()?.parse().ok()?),
            _ => Self::Other,
        })
    }
}

/// Encodes a message of a [`kind`].
pub fn encode(kind: &[u8], payload: &[u8]) -> Bytes {
    let mut message = kind.to_vec();
    write_bytes(&mut message, payload);
    message.into()
}
