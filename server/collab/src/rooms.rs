//! A node's rooms.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, Weak};

use client::Cluster;
use tokio::sync::mpsc;
use types::{InodeId, PartitionId};

use crate::limits::ROOM_QUEUE_COUNT_MAX;
use crate::room;
use crate::seat::{RoomVisit, Seat, SeatEvent, SeatId};
use crate::store::DocumentStore;
use crate::uplink::Uplink;

/// The documents that are open at one node.
#[derive(Debug)]
pub struct Rooms {
    store: Arc<DocumentStore>,
    open: Arc<Mutex<OpenRooms>>,
}

#[derive(Debug, Default)]
struct OpenRooms {
    rooms: BTreeMap<InodeId, mpsc::Sender<SeatEvent>>,
    uplinks: BTreeMap<PartitionId, Weak<Uplink>>,
    last_seat: SeatId,
}

impl Rooms {
    /// `cluster` is a view with the node's own permissions.
    pub fn new(cluster: Arc<Cluster>) -> Self {
        Self { store: Arc::new(DocumentStore::new(cluster)), open: Arc::default() }
    }

    /// Seats an authorized client. If the file cannot be edited, the seat is closed with the reason.
    pub async fn enter(&self, file: InodeId, visit: RoomVisit) -> Seat {
        let (id, room) = {
            let mut open = self.open.lock().expect("lock poisoned");
            open.last_seat += 1;
            let room = open.rooms.get(&file).filter(|room| !room.is_closed()).cloned();
            (open.last_seat, room.unwrap_or_else(|| self.start(&mut open, file, &visit)))
        };
        Seat::take(id, room, visit).await
    }

    fn start(&self, open: &mut OpenRooms, file: InodeId, visit: &RoomVisit) -> mpsc::Sender<SeatEvent> {
        let partition = self.store.cluster.map().tree_partition(file.slot());
        let uplink = open.uplinks.get(&partition).and_then(Weak::upgrade);
        let uplink = uplink.unwrap_or_else(|| Uplink::start(self.store.cluster.clone(), partition));
        open.uplinks.insert(partition, Arc::downgrade(&uplink));
        let (room, events) = mpsc::channel(ROOM_QUEUE_COUNT_MAX);
        open.rooms.insert(file, room.clone());
        let (store, hint, open) = (self.store.clone(), visit.namespace, Arc::downgrade(&self.open));
        env::task::spawn(async move {
            Box::pin(room::run(store, uplink, (file, hint), events)).await;
            let Some(open) = open.upgrade() else { return };
            let rooms = &mut open.lock().expect("lock poisoned").rooms;
            if rooms.get(&file).is_some_and(mpsc::Sender::is_closed) {
                rooms.remove(&file);
            }
        });
        room
    }

    pub(crate) fn store(&self) -> &DocumentStore {
        &self.store
    }
}
