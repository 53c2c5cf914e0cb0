//! How a room stores edits.
//!
//! The room works in rounds: it applies the waiting edits and appends them. Until that has succeeded, its replica holds
//! what the cluster could lose, so whatever would show or acknowledge those edits is held back (I-DOC).
//!
//! Far from the leader, rounds overlap. Appends may overtake each other, so each repeats those that are on their way.

use std::collections::BTreeSet;

use bytes::Bytes;
use env::mutant::Mutant;
use env::time::{Instant, now};
use futures::FutureExt;
use proto::documents::Typist;
use proto::documents::{Append, DocumentUpdate};
use types::limits::{DOCUMENT_LOG_SIZE_MAX, UPDATE_SIZE_MAX};

use super::sent::SentRound;
use super::{Result, Room};
use crate::closing::Closing;
use crate::limits::{
    APPEND_IN_FLIGHT_MAX, APPEND_SIZE_MAX, REPEATED_SIZE_MAX, ROUND_TIME, TEXT_LENGTH_MAX, UNREAD_COUNT_MAX,
};
use crate::message::{Message, kind};
use crate::replica::{has_other_generation, join};
use crate::seat::SeatId;
use crate::update::UpdateOutline;

/// What a round has applied.
#[derive(Default)]
struct Round {
    updates: Vec<Vec<u8>>,
    size: usize,
    authors: BTreeSet<String>,
    acknowledgements: Vec<(SeatId, Bytes)>,
}

impl Room {
    /// When the next round begins; `None` until something else has happened.
    pub(super) fn round_due(&self) -> Option<Instant> {
        let size = |sent: &SentRound| sent.entry.as_ref().map_or(0, |entry| entry.content.len());
        // The append that starts a document must be the first.
        let may_overlap = self.heard.1.is_some()
            && self.sent.len() < APPEND_IN_FLIGHT_MAX
            && self.sent.back().is_none_or(|sent| sent.held.len() < UNREAD_COUNT_MAX)
            && self.sent.iter().map(size).sum::<usize>() <= REPEATED_SIZE_MAX;
        (!self.waiting.is_empty() && (self.sent.is_empty() || may_overlap)).then_some(self.next_round)
    }

    pub(super) fn round(&mut self) -> Result<()> {
        let (mut round, stamp) = (Round::default(), self.recent.stamp());
        while let Some((seat, message, permit)) = self.waiting.pop_front() {
            match message {
                Message::Update { ref update, .. }
                    if (round.size > 0 || !self.sent.is_empty())
                        && round.size + update.len() > APPEND_SIZE_MAX =>
                {
                    self.waiting.push_front((seat, message, permit));
                    self.next_round = now() + ROUND_TIME;
                    break;
                }
                Message::Update { update, is_complete } => {
                    self.apply(&mut round, seat, &update, is_complete)?
                }
                Message::Acknowledgement(token)
                    if self.audience.seats.get(&seat).is_some_and(|it| !it.is_asked) =>
                {
                    round.acknowledgements.push((seat, token));
                }
                Message::Stamp(named) => {
                    if let Some(occupant) = self.audience.seats.get_mut(&seat) {
                        occupant.stamp = Some(named);
                    }
                }
                _ => {}
            }
        }
        if let Some(edits) = join(round.updates)? {
            let (mut parts, mut authors) = (Vec::new(), round.authors);
            for sent in self.sent.iter().filter(|sent| sent.edits.is_some()) {
                parts.extend(sent.edits.clone());
                authors.extend(sent.entry.iter().flat_map(|entry| entry.authors.clone()));
            }
            parts.push(edits.clone());
            let (authors, content) = (authors.into_iter().collect(), join(parts)?.unwrap_or_default().into());
            self.append(Some(DocumentUpdate { authors, content }), Some(edits), stamp);
        }
        for (seat, token) in round.acknowledgements {
            match Mutant::EditAckedEarly.is_planted() {
                true => self.audience.send(seat, kind::ACKNOWLEDGEMENT, &token),
                false => self.send_when_stored(seat, kind::ACKNOWLEDGEMENT, token),
            }
        }
        Ok(())
    }

    /// Adds a client's update to the round, unless it is refused.
    fn apply(&mut self, round: &mut Round, seat: SeatId, update: &[u8], is_complete: bool) -> Result<()> {
        let Some(is_asked) = self.audience.seats.get(&seat).map(|occupant| occupant.is_asked) else {
            return Ok(());
        };
        if is_asked && !is_complete {
            return Ok(());
        }
        let follows = match self.check(update, round.size) {
            Ok(follows) if follows || !is_asked => follows,
            refused => {
                self.audience.close(seat, refused.err().unwrap_or(Closing::Malformed));
                return Ok(());
            }
        };
        if !is_complete && self.is_late(seat, update) {
            // It returns with this edit and those behind it, which are judged together.
            self.audience.close(seat, Closing::Again);
            return Ok(());
        }
        let occupant = self.audience.seats.get_mut(&seat).expect("the seat was found above");
        occupant.is_asked = !follows;
        if !follows {
            self.audience.send(seat, kind::STEP_1, &self.replica.state_vector());
            return Ok(());
        }
        let length_max = self.replica.length().max(TEXT_LENGTH_MAX);
        let new = match self.replica.apply(update) {
            Ok(new) if self.replica.length() <= length_max => new,
            // The replica cannot take it back, so the others get a new room.
            refused => {
                self.audience
                    .close(seat, if refused.is_ok() { Closing::TooLarge } else { Closing::Malformed });
                return Err(Closing::Again);
            }
        };
        if let Some(new) = new {
            self.recent.push(Some(seat), &new);
            round.size += new.len();
            round.updates.push(new);
            round.authors.insert(
                Typist { identity: &occupant.visit.author, device: occupant.visit.device }.to_string(),
            );
        }
        Ok(())
    }

    /// Whether an edit may collide with what its client had not received when it was made.
    fn is_late(&self, seat: SeatId, update: &[u8]) -> bool {
        let Some(stamp) = self.audience.seats.get(&seat).and_then(|occupant| occupant.stamp) else {
            return false;
        };
        // A save that cannot be merged now meets the edits later.
        let is_overtaken = self.heard.1.is_some_and(|head| head.is_overtaken && head.stall.is_none());
        UpdateOutline::read(update).is_some_and(|edit| {
            self.recent.is_late(&self.replica, (seat, stamp), (&edit, self.generation), is_overtaken)
        })
    }

    /// Whether the replica has all that an acceptable update builds on.
    pub(super) fn check(&self, update: &[u8], round_size: usize) -> Result<bool> {
        // The library may encode it a little longer.
        if update.len() > UPDATE_SIZE_MAX - UPDATE_SIZE_MAX / 64 {
            return Err(Closing::TooLarge);
        }
        let (outline, clocks) =
            (UpdateOutline::read(update).ok_or(Closing::Malformed)?, self.replica.clocks());
        if has_other_generation(&outline.ends, self.generation) {
            return Err(Closing::OtherGeneration);
        }
        let log_size = self.heard.1.map_or(0, |head| head.log_size) + (round_size + update.len()) as u64;
        if outline.has_new_items(&clocks) && log_size + APPEND_SIZE_MAX as u64 > DOCUMENT_LOG_SIZE_MAX {
            return Err(Closing::Again);
        }
        Ok(outline.follows(&clocks))
    }

    pub(super) fn append(
        &mut self,
        entry: Option<DocumentUpdate<Bytes>>,
        edits: Option<Vec<u8>>,
        stamp: u64,
    ) {
        let (inode, namespace, generation) = (self.file, self.namespace, self.generation);
        let append = Append { inode, namespace, generation, base: self.base.take(), update: entry.clone() };
        let uplink = self.uplink.clone();
        self.appends.push_back(async move { uplink.append(append).await }.boxed());
        self.sent.push_back(SentRound { began: now(), entry, edits, stamp, held: Vec::new() });
        self.next_round = now() + ROUND_TIME.max(self.append_time / APPEND_IN_FLIGHT_MAX as u32);
    }

    /// The oldest append has succeeded, and left the log with this head.
    pub(super) fn on_stored(&mut self, head: u64) {
        let Some(SentRound { began, edits, held, .. }) = self.sent.pop_front() else { return };
        (self.appended, self.append_time) = (head.max(self.appended), began.elapsed());
        if self.sent.is_empty() {
            self.next_round = self.next_round.min(began + ROUND_TIME);
        }
        self.audience.publish(edits);
        self.tell_status();
        held.into_iter().for_each(|(seat, kind, payload)| self.audience.send(seat, kind, &payload));
    }

    /// Publishes the rounds that an entry of the log shows to be stored, since later entries may build on them.
    pub(super) fn recognise(&mut self, content: &Bytes) {
        let is_its = |sent: &SentRound| sent.entry.as_ref().is_some_and(|entry| entry.content == content);
        let count = self.sent.iter().position(is_its).map_or(0, |at| at + 1);
        self.sent.iter_mut().take(count).for_each(|sent| self.audience.publish(sent.edits.take()));
    }

    /// Sends a client what it lacks of the replica, and the stamp that it then has.
    pub(super) fn send_state(&mut self, seat: SeatId, state: Vec<u8>) {
        self.send_when_stored(seat, kind::STEP_2, state.into());
        if self.audience.seats.get(&seat).is_some_and(|occupant| occupant.stamp.is_some()) {
            self.send_when_stored(seat, kind::STAMP, self.recent.stamp().to_string().into());
        }
    }

    /// Sends a message once all that the replica holds now is stored.
    pub(super) fn send_when_stored(&mut self, seat: SeatId, kind: &'static [u8], payload: Bytes) {
        match self.sent.back_mut() {
            Some(sent) => {
                // It may be the whole document, and the newer one serves both requests.
                if kind == kind::STEP_2 || kind == kind::STAMP {
                    sent.held.retain(|(other, other_kind, _)| (*other, *other_kind) != (seat, kind));
                }
                sent.held.push((seat, kind, payload));
            }
            None => self.audience.send(seat, kind, &payload),
        }
    }
}
