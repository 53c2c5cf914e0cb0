//! The clients of a room, and what they have yet to be told.

use std::collections::BTreeMap;

use bytes::Bytes;
use env::time::{Instant, now};
use types::Result;

use crate::closing::Closing;
use crate::limits::{CURSOR_PAUSE, ROUND_TIME, ROUND_TIME_PER_CLIENT};
use crate::message::{encode, kind};
use crate::presence::Cursors;
use crate::replica::join;
use crate::seat::{Occupant, SeatId};

/// Paces its broadcasts, so that their number does not grow with the number of typists.
#[derive(Debug)]
pub struct RoomAudience {
    pub seats: BTreeMap<SeatId, Occupant>,
    pub cursors: Cursors,
    /// The cursors may have changed.
    pub has_moved: bool,
    /// Stored updates.
    updates: Vec<Vec<u8>>,
    next_updates: Instant,
    next_cursors: Instant,
}

impl RoomAudience {
    pub fn new() -> Self {
        let (seats, cursors, updates) = Default::default();
        Self { seats, cursors, has_moved: false, updates, next_updates: now(), next_cursors: now() }
    }

    pub fn send(&mut self, seat: SeatId, kind: &[u8], payload: &[u8]) {
        if self.seats.get(&seat).is_some_and(|occupant| !occupant.send(encode(kind, payload))) {
            self.close(seat, Closing::Again);
        }
    }

    /// Sends each client its message, if it has one.
    pub fn broadcast(&mut self, message_for: impl Fn(&Occupant) -> Option<Bytes>) {
        let has_failed =
            |occupant: &Occupant| message_for(occupant).is_some_and(|message| !occupant.send(message));
        let failed =
            Vec::from_iter(self.seats.iter().filter(|(_, occupant)| has_failed(occupant)).map(|(id, _)| *id));
        failed.into_iter().for_each(|seat| self.close(seat, Closing::Again));
    }

    pub fn close(&mut self, seat: SeatId, closing: Closing) {
        self.seats.remove(&seat).into_iter().for_each(|occupant| occupant.close(closing));
        self.cursors.leave(seat);
        self.has_moved = true;
    }

    /// Queues an update that is stored.
    pub fn publish(&mut self, update: Option<Vec<u8>>) {
        self.updates.extend(update);
    }

    /// When there is something to flush.
    pub fn due(&self) -> Option<Instant> {
        let updates = (!self.updates.is_empty()).then_some(self.next_updates);
        updates.into_iter().chain(self.has_moved.then_some(self.next_cursors)).min()
    }

    /// Broadcasts what is due. `stamp` covers only what was published. Returns whether that included the cursors.
    pub fn flush(&mut self, now: Instant, stamp: u64) -> Result<bool> {
        let crowding = ROUND_TIME_PER_CLIENT * self.seats.len() as u32;
        if now >= self.next_updates
            && let Some(update) = join(std::mem::take(&mut self.updates))?
        {
            let message = encode(kind::UPDATE, &update);
            self.broadcast(|occupant| occupant.is_synced.then(|| message.clone()));
            let message = encode(kind::STAMP, stamp.to_string().as_bytes());
            self.broadcast(|occupant| {
                (occupant.is_synced && occupant.stamp.is_some()).then(|| message.clone())
            });
            self.next_updates = now + ROUND_TIME.max(crowding);
        }
        if !self.has_moved || now < self.next_cursors {
            return Ok(false);
        }
        (self.has_moved, self.next_cursors) = (false, now + CURSOR_PAUSE + crowding);
        if let Some(changes) = self.cursors.take_changes(now) {
            let messages = changes.map(|changes| encode(kind::AWARENESS, &changes));
            self.broadcast(|occupant| Some(messages[usize::from(occupant.visit.is_guest)].clone()));
        }
        Ok(true)
    }
}
