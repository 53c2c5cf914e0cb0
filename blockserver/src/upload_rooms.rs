//! Remembers how much each sender was last allowed to add, which decides whether a write waits for its count.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard};

use env::time::{Instant, now};
use types::{DeviceId, Identity, NamespaceId, Result};

use crate::limits::{UPLOAD_ROOM_COUNT_MAX, UPLOAD_ROOM_TIME};

/// A caller, its device, whom it acts for, and the namespace that it names.
pub(crate) type RoomKey = (Identity, Option<DeviceId>, Option<String>, Option<NamespaceId>);
type Rooms = BTreeMap<RoomKey, (Instant, Option<u64>)>;

/// What senders were last told that they may still send; `None` without a quota.
#[derive(Debug, Default)]
pub(crate) struct UploadRooms(Mutex<Rooms>);

/// When a chunk is counted.
pub(crate) enum Counting {
    Never,
    WhileStored,
    First,
}

impl UploadRooms {
    fn lock(&self) -> MutexGuard<'_, Rooms> {
        self.0.lock().expect("lock poisoned")
    }

    pub(crate) fn take(&self, key: &RoomKey, size: u64) -> Counting {
        match self.lock().get_mut(key) {
            Some((since, None)) if since.elapsed() < UPLOAD_ROOM_TIME => Counting::Never,
            Some((_, None)) => Counting::WhileStored,
            Some((_, Some(room))) if *room >= size => {
                *room -= size;
                Counting::WhileStored
            }
            _ => Counting::First,
        }
    }

    pub(crate) fn note(&self, key: RoomKey, answer: &Result<Option<u64>>) {
        let mut rooms = self.lock();
        if rooms.len() >= UPLOAD_ROOM_COUNT_MAX {
            rooms.clear();
        }
        rooms.insert(key, (now(), *answer.as_ref().unwrap_or(&Some(0))));
    }
}
