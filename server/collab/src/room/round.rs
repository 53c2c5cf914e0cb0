//! How a room stores edits.
//!
//! The room works in rounds: it applies the waiting edits, appends them, and only then acknowledges them and attends to
//! anything else. So between rounds its replica holds nothing that the cluster could lose (I-DOC).

use std::collections::BTreeSet;

use bytes::Bytes;
use env::mutant::Mutant;
use env::time::now;
use proto::documents::{Append, DocumentUpdate};
use types::limits::{DOCUMENT_LOG_SIZE_MAX, UPDATE_SIZE_MAX};

use super::{Result, Room};
use crate::closing::Closing;
use crate::limits::{APPEND_SIZE_MAX, ROUND_TIME, TEXT_LENGTH_MAX};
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
    pub(super) async fn round(&mut self) -> Result<()> {
        let (mut round, began) = (Round::default(), now());
        while let Some((seat, message, permit)) = self.waiting.pop_front() {
            match message {
                Message::Update { ref update, .. }
                    if round.size > 0 && round.size + update.len() > APPEND_SIZE_MAX =>
                {
                    self.waiting.push_front((seat, message, permit));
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
                _ => {}
            }
        }
        if Mutant::EditAckedEarly.is_planted() {
            self.acknowledge(std::mem::take(&mut round.acknowledgements));
        }
        if let Some(update) = join(round.updates)? {
            let authors = round.authors.into_iter().collect();
            self.append(Some(DocumentUpdate { authors, content: update.clone().into() })).await?;
            self.next_round = began + ROUND_TIME;
            self.audience.publish(Some(update));
            self.tell_status();
        }
        self.acknowledge(round.acknowledgements);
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
            round.size += new.len();
            round.updates.push(new);
            round.authors.insert(occupant.visit.author.clone());
        }
        Ok(())
    }

    /// Whether the replica has all that an acceptable update builds on.
    fn check(&self, update: &[u8], round_size: usize) -> Result<bool> {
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

    pub(super) async fn append(&mut self, update: Option<DocumentUpdate<Bytes>>) -> Result<()> {
        let (inode, namespace, generation) = (self.file, self.namespace, self.generation);
        self.appended = self
            .uplink
            .append(Append { inode, namespace, generation, base: self.base.take(), update })
            .await?;
        Ok(())
    }

    fn acknowledge(&mut self, tokens: Vec<(SeatId, Bytes)>) {
        tokens.into_iter().for_each(|(seat, token)| self.audience.send(seat, kind::ACKNOWLEDGEMENT, &token));
    }
}
