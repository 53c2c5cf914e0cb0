//! How a room takes in what a client has typed while it was away, or while its connection stalled.
//!
//! Those edits obey the rules of any save. If they may collide with what the client has missed, the room asks for its whole
//! document, and either merges that or lists it as a conflict. Every Yjs client answers this, so none has to know of it.

use bytes::Bytes;
use proto::documents::DocumentOpened;
use tokio::sync::OwnedSemaphorePermit;
use types::limits::UPDATE_SIZE_MAX;

use super::{Result, Room, unreadable};
use crate::closing::Closing;
use crate::late::is_sound;
use crate::message::{Message, kind};
use crate::replica::TextReplica;
use crate::saver::Saver;
use crate::seat::{Greeting, SeatId};
use crate::text_file::TextFile;
use crate::update::{Clocks, UpdateOutline};

impl Room {
    /// Takes a returning client's answer. An error closes only this seat.
    pub(super) async fn judge(
        &mut self,
        seat: SeatId,
        mut update: Bytes,
        mut permit: OwnedSemaphorePermit,
    ) -> Result<()> {
        let Some(occupant) = self.audience.seats.get_mut(&seat) else { return Ok(()) };
        let author = occupant.visit.author.clone();
        let Greeting::Returning { clocks, shows_all, token } =
            std::mem::replace(&mut occupant.greeting, Greeting::Done)
        else {
            return Ok(());
        };
        let mut answer = None;
        if shows_all {
            let settled = self.settle((seat, &author), &clocks, &update).await?;
            (update, answer) =
                (settled.state_since(&self.replica.all_clocks()).into(), Some(settled.state_since(&clocks)));
        } else if self.may_collide(&clocks, &update).await? {
            let occupant = self.audience.seats.get_mut(&seat).ok_or(Closing::Again)?;
            occupant.greeting = Greeting::Returning { clocks, shows_all: true, token };
            self.audience.send(seat, kind::STEP_1, &TextReplica::new(0).state_vector());
            return Ok(());
        }
        self.audience.seats.get_mut(&seat).ok_or(Closing::Again)?.is_synced = true;
        self.send_state(seat, answer.unwrap_or_else(|| self.replica.state_since(&clocks)));
        let request =
            token.zip(permit.split(0)).map(|(token, permit)| (seat, Message::Acknowledgement(token), permit));
        self.waiting.push_back((seat, Message::Update { update, is_complete: true }, permit));
        self.waiting.extend(request);
        Ok(())
    }

    /// Text that was only added stays beside other people's typing, as it does when all are connected.
    async fn may_collide(&mut self, clocks: &Clocks, update: &[u8]) -> Result<bool> {
        let outline = UpdateOutline::read(update).ok_or(Closing::Malformed)?;
        if !self.check(update, 0)? {
            return Ok(false);
        }
        if outline.has_new_items(self.replica.clocks()) || self.heard.1.is_some_and(|head| head.is_overtaken)
        {
            self.merge_saves().await?;
        }
        let missed = self.replica.missed_by(clocks);
        // No state vector shows a missed deletion, so only a large document gets the benefit of the doubt.
        let may_have_missed = missed.has_any || (self.replica.length() as usize) < UPDATE_SIZE_MAX / 8;
        if !(missed.has_save || (may_have_missed && outline.replaces_text(self.generation))) {
            return Ok(false);
        }
        let state = self.replica.state_since(&Clocks::new());
        let is_new =
            TextReplica::from_updates(0, &[&state])?.apply(update).map_err(|_| Closing::Malformed)?.is_some();
        // Its document would not fit in a message, so it has to post its text.
        if is_new && state.len() + update.len() > UPDATE_SIZE_MAX {
            Err(Closing::OtherGeneration)
        } else {
            Ok(is_new)
        }
    }

    /// Catches up with a save from outside that has only just been made. One that cannot be merged now meets the edits later.
    async fn merge_saves(&mut self) -> Result<()> {
        let head_of = |opened: &DocumentOpened| opened.stored.as_ref().map(|(head, _)| *head);
        let mut opened = self.store.open(self.file, self.namespace).await?;
        if head_of(&opened).is_some_and(|head| head.is_overtaken) {
            let _ = Box::pin(Saver::new(self.store.cluster.clone()).save(self.file, self.namespace)).await;
            opened = self.store.open(self.file, self.namespace).await?;
        }
        if head_of(&opened)
            .is_some_and(|head| head.merge_count > self.heard.1.map_or(0, |heard| heard.merge_count))
        {
            opened.updates.iter().for_each(|update| self.recognise(&update.content));
            let new = self.load(&opened).await?;
            self.pass_on(new);
        }
        Ok(())
    }

    /// The room's document with a client's `whole` one. If they collide, its edits are undone and listed as a conflict.
    async fn settle(
        &mut self,
        (seat, author): (SeatId, &str),
        clocks: &Clocks,
        whole: &Bytes,
    ) -> Result<TextReplica> {
        UpdateOutline::read(whole).filter(|outline| outline.follows(|_| 0)).ok_or(Closing::Malformed)?;
        let (store, whole) = (self.store.clone(), whole.clone());
        let opened = store.open(self.file, self.namespace).await?;
        let name = opened.path.names().last().map(ToString::to_string).unwrap_or_default();
        let (state, ours) = (self.replica.state_since(&Clocks::new()), self.replica.text());
        let (client, missed) = (store.cluster.env.random.u64() as u32, self.replica.missed_by(clocks));
        let combine = move || {
            let (theirs, mut both) = (
                TextReplica::from_updates(0, &[&whole])?.text(),
                TextReplica::from_updates(client, &[&state, &whole])?,
            );
            if is_sound(&name, [&ours, &theirs], &both.text(), missed.has_save) {
                return Ok((both, None));
            }
            both.rewrite(&ours);
            Ok((both, (theirs != ours).then_some(theirs)))
        };
        let (both, loser) = env::task::blocking(combine).await.map_err(|_| Closing::Malformed)?;
        if let Some(text) = loser {
            let file = store
                .read_file(&opened)
                .await
                .map_err(unreadable)?
                .and_then(|bytes| TextFile::decode(&bytes));
            store.add_conflict(&opened, author, file.unwrap_or_default().encode(&text)).await?;
            if self.audience.seats.get(&seat).is_some_and(|occupant| occupant.stamp.is_some()) {
                self.audience.send(seat, kind::CONFLICT, text.as_bytes());
            }
        }
        Ok(both)
    }
}
