//! A client's place in a room: the two ends of its queues.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use types::DeviceId;
use types::NamespaceId;

use crate::closing::Closing;
use crate::limits::{MESSAGE_SIZE_MAX, MESSAGE_SIZE_MIN, UNREAD_COUNT_MAX, UNREAD_SIZE_MAX};
use crate::update::Clocks;

/// Unique in a node.
pub type SeatId = u64;

/// An authorized client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RoomVisit {
    /// The namespace in which it was authorized. Its seat is closed when the file leaves that.
    pub namespace: NamespaceId,
    /// Its identity, as versions record it.
    pub author: String,
    /// The device or link that it uses.
    pub device: Option<DeviceId>,
    /// The name at its cursor; may be empty.
    pub name: String,
    /// It has come through a link.
    pub is_guest: bool,
    /// Its updates are accepted.
    pub can_edit: bool,
    /// It understands status messages.
    pub wants_status: bool,
    /// The generation that it holds, if it says so.
    pub generation: Option<u64>,
}

/// What a room hears from its clients.
#[derive(Debug)]
pub enum SeatEvent {
    Enter(SeatId, Box<Occupant>),
    /// The permit stands for the message's memory.
    Message(SeatId, Bytes, OwnedSemaphorePermit),
    Leave(SeatId),
}

/// The client's end.
#[derive(Debug)]
pub struct Seat {
    id: SeatId,
    room: mpsc::Sender<SeatEvent>,
    unsent: Arc<Semaphore>,
    messages: mpsc::Receiver<Bytes>,
    shared: Arc<Shared>,
}

/// How far a client is in showing what it has typed while it was away.
#[derive(Debug)]
pub enum Greeting {
    /// It has said nothing yet.
    New,
    /// It holds an earlier state, and sees nothing newer until its edits are judged.
    Returning {
        clocks: Clocks,
        /// It was asked for its whole document.
        shows_all: bool,
        /// Its latest request for an acknowledgement.
        token: Option<Bytes>,
    },
    Done,
}

/// The room's end. Dropping it ends the connection.
#[derive(Debug)]
pub struct Occupant {
    pub visit: RoomVisit,
    /// It has told its state vector, so it may be sent updates.
    pub is_synced: bool,
    /// One of its updates was dropped, and the room has asked for all that it lacks.
    pub is_asked: bool,
    pub greeting: Greeting,
    /// The state that its next edit was made on; `None` for a client that does not say.
    pub stamp: Option<u64>,
    messages: mpsc::Sender<Bytes>,
    shared: Arc<Shared>,
}

#[derive(Debug, Default)]
struct Shared {
    unread_size: AtomicUsize,
    closing: OnceLock<Closing>,
}

impl Seat {
    pub(crate) async fn take(id: SeatId, room: mpsc::Sender<SeatEvent>, visit: RoomVisit) -> Self {
        let ((sender, messages), shared) = (mpsc::channel(UNREAD_COUNT_MAX), Arc::<Shared>::default());
        let occupant = Occupant {
            visit,
            is_synced: false,
            is_asked: false,
            greeting: Greeting::New,
            stamp: None,
            messages: sender,
            shared: shared.clone(),
        };
        // A room that has just ended drops the occupant, which closes the seat.
        let _ = room.send(SeatEvent::Enter(id, Box::new(occupant))).await;
        Self { id, room, unsent: Arc::new(Semaphore::new(MESSAGE_SIZE_MAX)), messages, shared }
    }

    /// Passes on a client's message. Waits while the room is behind.
    pub async fn send(&self, message: Bytes) {
        let size = message.len().clamp(MESSAGE_SIZE_MIN, MESSAGE_SIZE_MAX) as u32;
        if let Ok(permit) = self.unsent.clone().acquire_many_owned(size).await {
            let _ = self.room.send(SeatEvent::Message(self.id, message, permit)).await;
        }
    }

    /// The next message for the client, or why there is none. Safe to cancel.
    pub async fn receive(&mut self) -> Result<Bytes, Closing> {
        let message = self.messages.recv().await;
        let message = message.ok_or_else(|| self.shared.closing.get().copied().unwrap_or(Closing::Again))?;
        self.shared.unread_size.fetch_sub(message.len(), Ordering::Relaxed);
        Ok(message)
    }
}

impl Drop for Seat {
    fn drop(&mut self) {
        // Otherwise the room notices within seconds.
        let _ = self.room.try_send(SeatEvent::Leave(self.id));
    }
}

impl Occupant {
    /// False if the client does not read.
    pub fn send(&self, message: Bytes) -> bool {
        let has_room = self.shared.unread_size.fetch_add(message.len(), Ordering::Relaxed) < UNREAD_SIZE_MAX;
        (has_room && self.messages.try_send(message).is_ok()) || self.has_left()
    }

    pub fn has_left(&self) -> bool {
        self.messages.is_closed()
    }

    pub fn close(self, closing: Closing) {
        let _ = self.shared.closing.set(closing);
    }
}
