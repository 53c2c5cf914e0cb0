//! One document at one node.

mod audience;
mod returning;
mod round;
mod sent;

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;
use env::time::{Duration, Instant, now, sleep_until};
use futures::future::BoxFuture;
use futures::stream::{FuturesOrdered, StreamExt};
use proto::documents::{DocumentCursor, DocumentHead, DocumentNews, DocumentOpened, DocumentTail};
use serde_json::json;
use tokio::sync::{OwnedSemaphorePermit, mpsc};
use types::{InodeId, NamespaceId, VersionId};

use crate::closing::Closing;
use crate::limits::{FILE_SIZE_MAX, REPEAT_PERIOD};
use crate::message::{Message, encode, kind};
use crate::recent::RecentChanges;
use crate::replica::{TextReplica, generation_of, has_other_generation};
use crate::seat::Greeting;
use crate::seat::{Occupant, SeatEvent, SeatId};
use crate::store::DocumentStore;
use crate::text_file::TextFile;
use crate::update::read_clocks;
use crate::uplink::Uplink;
use audience::RoomAudience;
use sent::SentRound;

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
    recent: RecentChanges,
    audience: RoomAudience,
    /// Updates, stamps and requests for acknowledgement, in the order of their arrival.
    waiting: VecDeque<(SeatId, Message, OwnedSemaphorePermit)>,
    /// The rounds that are not stored yet, and their appends.
    sent: VecDeque<SentRound>,
    appends: FuturesOrdered<BoxFuture<'static, types::Result<u64>>>,
    /// How long the last one took.
    append_time: Duration,
    next_round: Instant,
    next_repeat: Instant,
    /// The status and the cursors that were last sent.
    told: (String, Bytes),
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
            recent: RecentChanges::default(),
            audience: RoomAudience::new(),
            waiting: VecDeque::new(),
            sent: VecDeque::new(),
            appends: FuturesOrdered::new(),
            append_time: Duration::ZERO,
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

    /// Passes on what the replica has gained from the cluster.
    fn pass_on(&mut self, updates: impl IntoIterator<Item = Vec<u8>>) {
        for update in updates {
            self.recent.push(None, &update);
            self.audience.publish(Some(update));
        }
    }

    async fn serve(&mut self, events: &mut mpsc::Receiver<SeatEvent>) -> Result<()> {
        let (after, merge_count) = self.heard.1.map_or((0, 0), |head| (head.head, head.merge_count));
        let cursor =
            DocumentCursor { inode: self.file, namespace: self.namespace, after, merge_count, stamp: 0 };
        let mut reports = self.uplink.follow(cursor);
        loop {
            let due =
                self.round_due().into_iter().chain(self.audience.due()).fold(self.next_repeat, Instant::min);
            tokio::select! {
                biased;
                Some(head) = self.appends.next() => self.on_stored(head?),
                news = reports.recv() => Box::pin(self.on_news(news.ok_or(Closing::Again)?)).await?,
                event = events.recv() => self.on_event(event.ok_or(Closing::Again)?).await,
                () = sleep_until(due) => {}
            }
            if self.round_due().is_some_and(|due| now() >= due) {
                for event in (0..events.len()).map_while(|_| events.try_recv().ok()) {
                    self.on_event(event).await;
                }
                self.round()?;
            }
            if now() >= self.next_repeat && self.repeat() {
                return Ok(());
            }
            self.flush()?;
        }
    }

    async fn on_event(&mut self, event: SeatEvent) {
        match event {
            SeatEvent::Enter(seat, occupant) => self.seat(seat, *occupant),
            SeatEvent::Leave(seat) => self.release(seat),
            SeatEvent::Message(seat, bytes, permit) => {
                let taken = match Message::decode(&bytes) {
                    Some(message) => self.on_message(seat, message, permit).await,
                    None => Err(Closing::Malformed),
                };
                if let Err(closing) = taken {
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
    async fn on_message(
        &mut self,
        seat: SeatId,
        message: Message,
        permit: OwnedSemaphorePermit,
    ) -> Result<()> {
        let Some(occupant) = self.audience.seats.get_mut(&seat) else { return Ok(()) };
        if let Greeting::Returning { token, .. } = &mut occupant.greeting {
            match message {
                Message::Update { update, is_complete: true } => {
                    return Box::pin(self.judge(seat, update, permit)).await;
                }
                // The answer that is on its way covers these.
                Message::Update { .. } | Message::Step1(_) => return Ok(()),
                Message::Acknowledgement(latest) => {
                    *token = Some(latest);
                    return Ok(());
                }
                _ => {}
            }
        }
        match message {
            Message::Step1(vector) => {
                let clocks = read_clocks(&vector).ok_or(Closing::Malformed)?;
                if has_other_generation(&clocks, self.generation) {
                    return Err(Closing::OtherGeneration);
                }
                if matches!(occupant.greeting, Greeting::New)
                    && occupant.visit.can_edit
                    && clocks.contains_key(&self.generation)
                {
                    occupant.greeting = Greeting::Returning { clocks, shows_all: false, token: None };
                    return Ok(());
                }
                let stored = self.replica.clocks();
                if !occupant.visit.can_edit
                    && clocks.iter().any(|(client, clock)| *clock > stored(*client))
                    && (self.replica.missed_by(&clocks).has_save
                        || self.heard.1.is_some_and(|head| head.is_overtaken))
                {
                    // It would mix that save with its edits, and bring the mixture when a lock has ended.
                    occupant.is_asked = true;
                    self.audience.send(
                        seat,
                        kind::DENIED,
                        b"your edits cannot be saved now: keep a copy of them",
                    );
                    return Ok(());
                }
                (occupant.is_synced, occupant.greeting) = (true, Greeting::Done);
                self.send_state(seat, self.replica.state_since(&clocks));
            }
            Message::Update { .. } if !occupant.visit.can_edit => {
                // Its edit is not stored, so nothing that follows may be acknowledged.
                occupant.is_asked = true;
                self.audience.send(seat, kind::DENIED, b"you may only read this file: ask its owner");
            }
            Message::Update { .. } | Message::Acknowledgement(_) => {
                occupant.greeting = Greeting::Done;
                self.waiting.push_back((seat, message, permit));
            }
            Message::Stamp(_) => {
                occupant.stamp.get_or_insert(0);
                self.waiting.push_back((seat, message, permit));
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
                    self.recognise(&update);
                    let new = self.replica.apply(&update)?;
                    self.pass_on(new);
                }
            }
            (Some(_), None) => {
                let opened = self.store.open(self.file, self.namespace).await?;
                if opened.namespace != self.namespace {
                    return Err(Closing::Again);
                }
                let new = self.load(&opened).await?;
                self.pass_on(new);
            }
            (None, _) if self.heard.1.is_some() => return Err(Closing::OtherGeneration),
            (None, _) if version == self.heard.0 || !self.sent.is_empty() => return Ok(()),
            (None, _) if self.audience.seats.is_empty() => return Err(Closing::OtherGeneration),
            // A save from outside reaches the clients only through a document.
            (None, _) => {
                self.append(None, None, self.recent.stamp());
                return Ok(());
            }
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
        if !self.audience.seats.values().any(|occupant| occupant.visit.wants_status) {
            return self.told.0.clear();
        }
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
        self.audience.seats.is_empty() && self.sent.is_empty()
    }

    fn flush(&mut self) -> Result<()> {
        let unpublished = self.sent.iter().find(|sent| sent.edits.is_some());
        let stamp = unpublished.map_or(self.recent.stamp(), |sent| sent.stamp);
        if self.audience.flush(now(), stamp)? {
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
