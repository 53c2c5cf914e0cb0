//! One document at one node.
//!
//! The room works in rounds: it applies the waiting edits, appends them, and only then acknowledges them and attends to
//! anything else. So between rounds its replica holds nothing that the cluster could lose (I-DOC).

mod audience;

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use bytes::Bytes;
use env::mutant::Mutant;
use env::time::{Instant, now, sleep_until};
use proto::documents::{
    Append, DocumentCursor, DocumentHead, DocumentNews, DocumentOpened, DocumentTail, DocumentUpdate,
};
use serde_json::json;
use tokio::sync::{OwnedSemaphorePermit, mpsc};
use types::limits::{DOCUMENT_LOG_SIZE_MAX, UPDATE_SIZE_MAX};
use types::{InodeId, NamespaceId, VersionId};

use crate::closing::Closing;
use crate::limits::{APPEND_SIZE_MAX, FILE_SIZE_MAX, REPEAT_PERIOD, ROUND_TIME, TEXT_LENGTH_MAX};
use crate::message::{Message, encode, kind};
use crate::replica::{TextReplica, generation_of, has_other_generation, join};
use crate::seat::{Occupant, SeatEvent, SeatId};
use crate::store::DocumentStore;
use crate::text_file::TextFile;
use crate::update::{Outline, read_clocks};
use crate::uplink::Uplink;
use audience::RoomAudience;

/// An error ends the room, and is what its clients are told.
type Result<T> = std::result::Result<T, Closing>;

struct Room {
    store: Arc<DocumentStore>,
    uplink: Arc<Uplink>,
    file: InodeId,
    namespace: NamespaceId,
    generation: u64,
    /// The version that the generation starts from, until the document is known to exist.
    base: Option<VersionId>,
    /// The file's version and the document's head, as last heard.
    heard: (VersionId, Option<DocumentHead>),
    /// The head of the log after its last append.
    appended: u64,
    replica: TextReplica,
    audience: RoomAudience,
    /// Updates and requests for acknowledgement, in the order of their arrival.
    waiting: VecDeque<(SeatId, Message, OwnedSemaphorePermit)>,
    next_round: Instant,
    next_repeat: Instant,
    /// The status and the cursors that were last sent.
    told: (String, Bytes),
}

/// What a round has applied.
#[derive(Default)]
struct Round {
    updates: Vec<Vec<u8>>,
    size: usize,
    authors: BTreeSet<String>,
    acknowledgements: Vec<(SeatId, Bytes)>,
}

/// Serves a document until nobody has it open, or it cannot be served.
pub async fn run(
    store: Arc<DocumentStore>,
    uplink: Arc<Uplink>,
    (file, hint): (InodeId, NamespaceId),
    mut events: mpsc::Receiver<SeatEvent>,
) {
    let closing = match Room::open(store, uplink, file, hint).await {
        Ok(mut room) => {
            let closing = room.serve(&mut events).await.err().unwrap_or(Closing::Again);
            room.audience.seats.into_values().for_each(|occupant| occupant.close(closing));
            if !room.told.1.is_empty() {
                room.uplink.share(file, Bytes::new());
            }
            closing
        }
        Err(closing) => closing,
    };
    events.close();
    while let Some(event) = events.recv().await {
        if let SeatEvent::Enter(_, occupant) = event {
            // A newcomer does not hold the generation that has ended.
            occupant.close(if closing == Closing::OtherGeneration { Closing::Again } else { closing });
        }
    }
}

impl Room {
    async fn open(
        store: Arc<DocumentStore>,
        uplink: Arc<Uplink>,
        file: InodeId,
        hint: NamespaceId,
    ) -> Result<Self> {
        let opened = store.open(file, hint).await?;
        let (head, version) = (opened.stored.as_ref().map(|(head, _)| *head), opened.version.id);
        let mut room = Self {
            store,
            uplink,
            file,
            namespace: opened.namespace,
            generation: head.map_or_else(|| generation_of(&opened.version), |head| head.generation),
            base: head.is_none().then_some(version),
            heard: (version, head),
            appended: 0,
            replica: TextReplica::new(0),
            audience: RoomAudience::new(),
            waiting: VecDeque::new(),
            next_round: now(),
            next_repeat: now() + REPEAT_PERIOD,
            told: Default::default(),
        };
        match head {
            Some(head) if head.is_closed => return Err(Closing::Again),
            Some(_) => drop(room.load(&opened).await?),
            None if opened.version.size > FILE_SIZE_MAX => return Err(Closing::TooLarge),
            None => {
                let bytes = room.store.read_file(&opened).await.map_err(unreadable)?.unwrap_or_default();
                let text = TextFile::decode(&bytes).ok_or(Closing::NotText)?.text;
                room.replica.apply(&TextReplica::first_state(room.generation, &text))?;
            }
        }
        Ok(room)
    }

    /// Applies the stored document, and returns what was new.
    async fn load(&mut self, opened: &DocumentOpened) -> Result<Vec<Vec<u8>>> {
        if opened.stored.as_ref().is_none_or(|(head, _)| head.generation != self.generation) {
            return Err(Closing::OtherGeneration);
        }
        let snapshot = self.store.read_snapshot(opened).await.map_err(unreadable)?.unwrap_or_default();
        let mut new = Vec::from_iter(self.replica.apply(&snapshot)?);
        for update in &opened.updates {
            new.extend(self.replica.apply(&update.content)?);
        }
        Ok(new)
    }

    async fn serve(&mut self, events: &mut mpsc::Receiver<SeatEvent>) -> Result<()> {
        let (after, merge_count) = self.heard.1.map_or((0, 0), |head| (head.head, head.merge_count));
        let cursor =
            DocumentCursor { inode: self.file, namespace: self.namespace, after, merge_count, stamp: 0 };
        let mut reports = self.uplink.follow(cursor);
        loop {
            let round = (!self.waiting.is_empty()).then_some(self.next_round);
            let due = round.into_iter().chain(self.audience.due()).fold(self.next_repeat, Instant::min);
            tokio::select! {
                biased;
                news = reports.recv() => Box::pin(self.on_news(news.ok_or(Closing::Again)?)).await?,
                event = events.recv() => self.on_event(event.ok_or(Closing::Again)?),
                () = sleep_until(due) => {}
            }
            if !self.waiting.is_empty() && now() >= self.next_round {
                (0..events.len())
                    .map_while(|_| events.try_recv().ok())
                    .for_each(|event| self.on_event(event));
                self.round().await?;
            }
            if now() >= self.next_repeat && self.repeat() {
                return Ok(());
            }
            self.flush()?;
        }
    }

    fn on_event(&mut self, event: SeatEvent) {
        match event {
            SeatEvent::Enter(seat, occupant) => self.seat(seat, *occupant),
            SeatEvent::Leave(seat) => self.release(seat),
            SeatEvent::Message(seat, bytes, permit) => {
                let message = Message::decode(&bytes).ok_or(Closing::Malformed);
                if let Err(closing) = message.and_then(|message| self.on_message(seat, message, permit)) {
                    self.audience.close(seat, closing);
                }
            }
        }
    }

    /// Frees the seat of a client that has left, unless its last edits are still waiting.
    fn release(&mut self, seat: SeatId) {
        self.audience.cursors.leave(seat);
        self.audience.has_moved = true;
        if self.waiting.iter().all(|(other, ..)| *other != seat) {
            self.audience.close(seat, Closing::Again);
        }
    }

    fn seat(&mut self, seat: SeatId, occupant: Occupant) {
        let visit = occupant.visit.clone();
        if visit.namespace != self.namespace {
            return occupant.close(Closing::Again);
        }
        if visit.generation.is_some_and(|generation| generation != self.generation) {
            return occupant.close(Closing::OtherGeneration);
        }
        self.audience.seats.insert(seat, occupant);
        if visit.wants_status {
            self.audience.send(seat, kind::STATUS, self.status(visit.can_edit).as_bytes());
        }
        if visit.can_edit {
            self.audience.send(seat, kind::STEP_1, &self.replica.state_vector());
        }
        self.audience.send(seat, kind::AWARENESS, &self.audience.cursors.all(visit.is_guest));
    }

    /// An error closes only this seat.
    fn on_message(&mut self, seat: SeatId, message: Message, permit: OwnedSemaphorePermit) -> Result<()> {
        let Some(occupant) = self.audience.seats.get_mut(&seat) else { return Ok(()) };
        match message {
            Message::Step1(vector) => {
                let clocks = read_clocks(&vector).ok_or(Closing::Malformed)?;
                if has_other_generation(&clocks, self.generation) {
                    return Err(Closing::OtherGeneration);
                }
                occupant.is_synced = true;
                self.audience.send(seat, kind::STEP_2, &self.replica.state_since(&clocks));
            }
            Message::Update { .. } if !occupant.visit.can_edit => {
                // Its edit is not stored, so nothing that follows may be acknowledged.
                occupant.is_asked = true;
                self.audience.send(seat, kind::DENIED, b"you may only read this file: ask its owner");
            }
            Message::Update { .. } | Message::Acknowledgement(_) => {
                self.waiting.push_back((seat, message, permit))
            }
            Message::Awareness(states) => {
                self.audience.cursors.receive(seat, &occupant.visit, &states).ok_or(Closing::Malformed)?;
                self.audience.has_moved = true;
            }
            Message::QueryAwareness => {
                let all = self.audience.cursors.all(occupant.visit.is_guest);
                self.audience.send(seat, kind::AWARENESS, &all);
            }
            Message::Other => {}
        }
        Ok(())
    }

    async fn round(&mut self) -> Result<()> {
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
        let (outline, clocks) = (Outline::read(update).ok_or(Closing::Malformed)?, self.replica.clocks());
        if has_other_generation(&outline.ends, self.generation) {
            return Err(Closing::OtherGeneration);
        }
        let log_size = self.heard.1.map_or(0, |head| head.log_size) + (round_size + update.len()) as u64;
        if outline.has_new_items(&clocks) && log_size + APPEND_SIZE_MAX as u64 > DOCUMENT_LOG_SIZE_MAX {
            return Err(Closing::Again);
        }
        Ok(outline.follows(&clocks))
    }

    async fn append(&mut self, update: Option<DocumentUpdate<Bytes>>) -> Result<()> {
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

    async fn on_news(&mut self, news: DocumentNews) -> Result<()> {
        let DocumentTail { version, head, updates } = news.tail?;
        for (node, report) in news.presence {
            self.audience.cursors.hear(node, &report, now());
            self.audience.has_moved = true;
        }
        match (head, updates) {
            (Some(head), _) if head.generation != self.generation || head.is_closed => {
                return Err(Closing::OtherGeneration);
            }
            // The cluster was restored, and later updates would build on what it has lost.
            (Some(head), _)
                if self.heard.1.is_some_and(|old| head.head < old.head || head.epoch < old.epoch) =>
            {
                return Err(Closing::Again);
            }
            (Some(_), Some(updates)) => {
                for update in updates {
                    self.audience.publish(self.replica.apply(&update)?);
                }
            }
            (Some(_), None) => {
                let opened = self.store.open(self.file, self.namespace).await?;
                if opened.namespace != self.namespace {
                    return Err(Closing::Again);
                }
                self.load(&opened).await?.into_iter().for_each(|update| self.audience.publish(Some(update)));
            }
            (None, _) if self.heard.1.is_some() => return Err(Closing::OtherGeneration),
            (None, _) if version == self.heard.0 => return Ok(()),
            (None, _) if self.audience.seats.is_empty() => return Err(Closing::OtherGeneration),
            // A save from outside reaches the clients only through a document.
            (None, _) => return self.append(None).await,
        }
        (self.base, self.heard) = (None, (version, head));
        self.tell_status();
        Ok(())
    }

    fn status(&self, can_edit: bool) -> String {
        let (version, head) = self.heard;
        let problem = head.and_then(|head| head.stall).map(|stall| match stall.is_full {
            true => json!({ "code": "no_room", "detail": "the owner's storage is full: the edits are kept until there is room" }),
            false => json!({ "code": "unavailable", "detail": "the edits are kept, and written to the file as soon as possible" }),
        });
        let (generation, is_in_file) = (
            self.generation.to_string(),
            head.map_or(self.appended == 0, |head| head.is_in_file() && head.floor >= self.appended),
        );
        json!({ "generation": generation, "can_edit": can_edit, "version": version.0, "is_in_file": is_in_file, "problem": problem })
            .to_string()
    }

    /// Sends the status if it has changed.
    fn tell_status(&mut self) {
        let status = self.status(true);
        if status != self.told.0 {
            let messages =
                [self.status(false), status.clone()].map(|status| encode(kind::STATUS, status.as_bytes()));
            let message_for = |occupant: &Occupant| messages[usize::from(occupant.visit.can_edit)].clone();
            self.audience.broadcast(|occupant| occupant.visit.wants_status.then(|| message_for(occupant)));
            self.told.0 = status;
        }
    }

    /// Shows that the room is alive. Returns true if it is empty.
    fn repeat(&mut self) -> bool {
        self.next_repeat = now() + REPEAT_PERIOD;
        let left = self.audience.seats.iter().filter(|(_, occupant)| occupant.has_left());
        Vec::from_iter(left.map(|(seat, _)| *seat)).into_iter().for_each(|seat| self.release(seat));
        self.told.0.clear();
        self.tell_status();
        // Stock clients connect again after half a minute of silence.
        self.audience
            .broadcast(|occupant| (!occupant.visit.wants_status).then(|| encode(kind::AWARENESS, &[0])));
        if !self.told.1.is_empty() {
            self.uplink.share(self.file, self.told.1.clone());
        }
        self.audience.has_moved = true;
        self.audience.seats.is_empty()
    }

    fn flush(&mut self) -> Result<()> {
        if self.audience.flush(now())? {
            let report = self.audience.cursors.report();
            if report != self.told.1 {
                self.uplink.share(self.file, report.clone());
                self.told.1 = report;
            }
        }
        Ok(())
    }
}

/// A chunk that is not found does not mean that the file was deleted.
fn unreadable(error: types::Error) -> Closing {
    tracing::warn!("a live document cannot be read: {error}");
    Closing::Again
}
