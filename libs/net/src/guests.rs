//! The connected users of a process, indexed by what can end their sessions.
//!
//! Owns: finding those that a revocation or the time concerns, so that all others cost nothing.
//! Knows nothing of: whether a session token is stale.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use proto::revocations::{About, RevocationPage};
use proto::session_token::SessionToken;
use tokio::sync::Semaphore;
use types::{Millis, RevocationId};

use crate::limits::LATCH_PERMIT_COUNT;

/// A seat's place in the table: when its session token expires, and a serial number.
type Key = (Millis, u64);

#[derive(Debug, Default)]
pub(crate) struct Guests {
    seats: BTreeMap<Key, Arc<Seat>>,
    subjects: BTreeSet<(About, Key)>,
    noticed: BTreeSet<(RevocationId, Key)>,
    seat_count: u64,
}

/// One connection.
#[derive(Debug)]
pub(crate) struct Seat {
    pub pass: Arc<SessionToken>,
    key: Key,
    latch: Semaphore,
}

impl Seat {
    pub(crate) async fn dismissed(&self) {
        let _closed = self.latch.acquire().await;
    }
}

impl Guests {
    pub(crate) fn seat(&mut self, pass: Arc<SessionToken>) -> Arc<Seat> {
        self.seat_count += 1;
        let key = (pass.expires, self.seat_count);
        self.subjects.extend(pass.subjects().map(|about| (about, key)));
        self.noticed.insert((pass.noticed, key));
        self.seats
            .entry(key)
            .or_insert(Arc::new(Seat { pass, key, latch: Semaphore::new(LATCH_PERMIT_COUNT) }))
            .clone()
    }

    /// The seats that a page may end: those of its subjects, and those from before its floor.
    pub(crate) fn concerned_by(&self, page: &RevocationPage) -> Vec<Arc<Seat>> {
        let subjects = page.revocations.iter().map(|(_, revocation)| &revocation.about);
        [self.about(subjects), self.noticed_before(page.floor)].concat()
    }

    fn noticed_before(&self, id: RevocationId) -> Vec<Arc<Seat>> {
        self.noticed.range(..(id, (Millis(0), 0))).map(|(_, key)| self.seats[key].clone()).collect()
    }

    /// The seats with any of these subjects, once for each.
    fn about<'a>(&self, subjects: impl Iterator<Item = &'a About>) -> Vec<Arc<Seat>> {
        let keys =
            |about: &About| (about.clone(), (Millis(0), 0))..=(about.clone(), (Millis(u64::MAX), u64::MAX));
        let found =
            BTreeSet::from_iter(subjects).into_iter().flat_map(|about| self.subjects.range(keys(about)));
        found.map(|(_, key)| self.seats[key].clone()).collect()
    }

    /// Removes a seat and wakes its waiters. False if it was already gone.
    pub(crate) fn dismiss(&mut self, seat: &Seat) -> bool {
        seat.latch.close();
        for about in seat.pass.subjects() {
            self.subjects.remove(&(about, seat.key));
        }
        self.noticed.remove(&(seat.pass.noticed, seat.key));
        self.seats.remove(&seat.key).is_some()
    }

    pub(crate) fn dismiss_expired(&mut self, now: Millis) {
        for seat in Vec::from_iter(self.seats.range(..(now, 0)).map(|(_, seat)| seat.clone())) {
            self.dismiss(&seat);
        }
    }
}
