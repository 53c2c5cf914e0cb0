//! What a room remembers of a round until it is stored.

use bytes::Bytes;
use env::time::Instant;
use proto::documents::DocumentUpdate;

use crate::seat::SeatId;

/// A round whose append is on its way.
pub struct SentRound {
    pub began: Instant,
    /// What was appended.
    pub entry: Option<DocumentUpdate<Bytes>>,
    /// Its own edits, until they are published.
    pub edits: Option<Vec<u8>>,
    /// The stamp of the state before them.
    pub stamp: u64,
    /// Messages with their kinds, for when it is stored.
    pub held: Vec<(SeatId, &'static [u8], Bytes)>,
}
