//! Keeps the downloads of all a node's HTTP ports within its memory budget, however slowly they are read (I-BOUND).
//!
//! Owns: what a download is charged, the part that one address may take, and which stalled download gives way.
//! Knows nothing of: what is sent, who may read it.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, MutexGuard};

use bytes::Bytes;
use env::time::{Instant, now, sleep};
use http::{Extensions, Response};
use http_body::Frame;
use http_body_util::BodyExt;
use net::{Hangup, HttpBody, HttpCounters, HttpPeer};
use tokio::sync::Semaphore;
use types::limits::LARGE_FILE_SIZE_MIN;
use types::{Error, Result};

use crate::limiter::network_of;
use crate::limits::{
    DOWNLOAD_CHARGE, DOWNLOAD_CHARGE_LARGE, DOWNLOAD_CHARGE_MIN, DOWNLOAD_MODEST_DIVISOR,
    DOWNLOAD_RESERVE_DIVISOR, DOWNLOAD_RETRY_MS, DOWNLOAD_ROOM_SIZE, DOWNLOAD_STALL_TIME,
    DOWNLOAD_WAIT_COUNT_MAX, DOWNLOAD_WAIT_PERIOD, DOWNLOAD_WAIT_TIME_MAX,
};

static ROOM: Mutex<Room> = Mutex::new(Room::new());
static WAITING: Semaphore = Semaphore::const_new(DOWNLOAD_WAIT_COUNT_MAX);

/// Whoever will read the response to a request. Clones share state.
#[derive(Clone, Debug)]
pub struct HttpReader {
    network: IpAddr,
    hangup: Hangup,
    counters: Arc<HttpCounters>,
    admitted: Arc<Mutex<Option<Admitted>>>,
}

/// What a response keeps in memory while it waits for its reader.
#[derive(Clone, Copy, Debug)]
pub enum Payload {
    /// A few chunks of a file at a time.
    Streamed {
        /// Number of bytes that are sent.
        size: u64,
        /// That of the whole file, which decides how large its chunks are.
        file_size: u64,
    },
    /// Chunks, and their copies in an archive.
    Archive,
    /// All of its bytes.
    Whole(usize),
}

impl Payload {
    fn charge(self) -> usize {
        let charge = match self {
            Self::Streamed { size, file_size } => {
                let most =
                    if file_size < LARGE_FILE_SIZE_MIN { DOWNLOAD_CHARGE } else { DOWNLOAD_CHARGE_LARGE };
                size.min(most as u64) as usize
            }
            Self::Archive => DOWNLOAD_CHARGE_LARGE,
            Self::Whole(size) => size,
        };
        charge.max(DOWNLOAD_CHARGE_MIN)
    }
}

impl HttpReader {
    pub(crate) fn new(from: HttpPeer, extensions: &Extensions, counters: Arc<HttpCounters>) -> Self {
        let (network, hangup) = (network_of(from.address.ip()), extensions.get::<Hangup>().cloned());
        Self { network, hangup: hangup.unwrap_or_default(), counters, admitted: Arc::default() }
    }

    /// A request's reader, which `Front` has put there.
    pub fn of(extensions: &Extensions) -> Result<Self> {
        extensions.get::<Self>().cloned().ok_or_else(|| Error::internal("the request has no reader"))
    }

    /// Waits for room for the response, which it keeps until its last byte is sent. `Busy` if there is none in time.
    pub async fn admit(&self, payload: Payload) -> Result<()> {
        let (deadline, mut turn) = (now() + DOWNLOAD_WAIT_TIME_MAX, None);
        while !self.try_admit(payload) {
            turn = turn.or_else(|| WAITING.try_acquire().ok());
            if turn.is_none() || now() >= deadline {
                self.counters.count_refusal("HTTP downloads".to_owned());
                return Err(Error::busy("too many downloads are in progress: try again", DOWNLOAD_RETRY_MS));
            }
            sleep(DOWNLOAD_WAIT_PERIOD).await;
        }
        Ok(())
    }

    fn try_admit(&self, payload: Payload) -> bool {
        let (network, hangup) = (self.network, self.hangup.clone());
        let holding = Holding { network, size: payload.charge(), moved: now(), hangup };
        let Some(id) = room().take(holding, env::budget::scaled(DOWNLOAD_ROOM_SIZE)) else { return false };
        *self.admitted.lock().expect("lock poisoned") = Some(Admitted(id));
        true
    }

    /// Hands the room over to the response's bytes, since the connection may hold those for longer than the body.
    pub(crate) fn attach(&self, response: Response<HttpBody>) -> Response<HttpBody> {
        let admitted = self.admitted.lock().expect("lock poisoned").take();
        let Some(admitted) = admitted.map(Arc::new) else { return response };
        let hold = move |frame: Frame<Bytes>| {
            room().note_progress(admitted.0, now());
            frame.map_data(|bytes| Bytes::from_owner(Unsent { bytes, _admitted: admitted.clone() }))
        };
        response.map(|body| body.map_frame(hold).boxed_unsync())
    }
}

/// A download's part of the room, until it is dropped.
#[derive(Debug)]
struct Admitted(u64);

impl Drop for Admitted {
    fn drop(&mut self) {
        room().remove(self.0);
    }
}

struct Unsent {
    bytes: Bytes,
    _admitted: Arc<Admitted>,
}

impl AsRef<[u8]> for Unsent {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

fn room() -> MutexGuard<'static, Room> {
    ROOM.lock().expect("lock poisoned")
}

/// The downloads in progress.
struct Room {
    holdings: BTreeMap<u64, Holding>,
    used_size: usize,
    last_id: u64,
}

struct Holding {
    network: IpAddr,
    size: usize,
    /// When its connection last took bytes.
    moved: Instant,
    hangup: Hangup,
}

impl Room {
    const fn new() -> Self {
        Self { holdings: BTreeMap::new(), used_size: 0, last_id: 0 }
    }

    /// Adds a download if it fits, or fits once stalled ones are cut off. An address that has much already leaves a
    /// reserve to the others, and displaces only its own.
    fn take(&mut self, mut new: Holding, room_size: usize) -> Option<u64> {
        let reserve_size = room_size / DOWNLOAD_RESERVE_DIVISOR;
        new.size = new.size.min(reserve_size);
        if self.used_size + new.size > room_size - reserve_size {
            let own = self.holdings.values().filter(|held| held.network == new.network);
            let is_modest = own.map(|held| held.size).sum::<usize>() < room_size / DOWNLOAD_MODEST_DIVISOR;
            let size_max = if is_modest { room_size } else { room_size - reserve_size };
            while self.used_size + new.size > size_max {
                let others =
                    self.holdings.iter().filter(|(_, held)| is_modest || held.network == new.network);
                let (moved, id) = others.map(|(id, held)| (held.moved, *id)).min()?;
                if new.moved.saturating_duration_since(moved) < DOWNLOAD_STALL_TIME {
                    return None;
                }
                self.remove(id)?.hangup.hang_up();
            }
        }
        self.used_size += new.size;
        self.last_id += 1;
        self.holdings.insert(self.last_id, new);
        Some(self.last_id)
    }

    fn note_progress(&mut self, id: u64, now: Instant) {
        if let Some(held) = self.holdings.get_mut(&id) {
            held.moved = now;
        }
    }

    fn remove(&mut self, id: u64) -> Option<Holding> {
        let held = self.holdings.remove(&id)?;
        self.used_size -= held.size;
        Some(held)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Starts downloads from an address until one is refused, in a room for 64 of them.
    fn fill(room: &mut Room, address: u8, moved: Instant) -> Vec<u64> {
        let network = IpAddr::from([192, 0, 2, address]);
        let holding = || Holding { network, size: 1, moved, hangup: Hangup::default() };
        std::iter::from_fn(|| room.take(holding(), 64)).collect()
    }

    #[test]
    fn one_address_leaves_room_for_others() {
        let (mut room, start) = (Room::new(), now());
        let counts = Vec::from_iter((1..=10).map(|address| fill(&mut room, address, start).len()));
        assert_eq!(counts, [48, 2, 2, 2, 2, 2, 2, 2, 2, 0]);
        room.remove(1);
        assert_eq!([1, 10].map(|address| fill(&mut room, address, start).len()), [0, 1]);
    }

    #[test]
    fn only_stalled_downloads_give_way_and_only_when_room_is_short() {
        let (mut room, start) = (Room::new(), now());
        let ids = Vec::from_iter((1..=9).flat_map(|address| fill(&mut room, address, start)));
        let later = start + DOWNLOAD_STALL_TIME;
        room.note_progress(ids[0], later);
        assert_eq!(fill(&mut room, 10, later).len(), 2, "with more, it would have to displace its own");
        let gone = Vec::from_iter(ids.iter().copied().filter(|id| !room.holdings.contains_key(id)));
        assert_eq!(gone, ids[1..3]);
        assert_eq!(room.used_size, 64);
    }
}
