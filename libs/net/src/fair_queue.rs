//! Starts clients' requests no faster than the node finishes them, and in fair turns (decision 0074).
//!
//! Owns: how many requests run at once, who is next, and who is refused.
//! Knows nothing of: what a request does, connections.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::fmt;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, MutexGuard};

use env::time::{self, Duration, Instant};
use tokio::sync::oneshot;
use types::{Identity, NamespaceId, TenantId};

use crate::Caller;
use crate::fair_line::FairLine;
use crate::limits::{CROWDED_PEOPLE_COUNT_MIN, REQUEST_TIME_MIN};

/// The shape of a queue.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Pace {
    /// As many requests run at once as the node has lately finished in this time, which is then about what each takes.
    pub target: Duration,
    /// Never more than this.
    pub running_count_max: usize,
    /// Beyond this, whoever has the most requests waiting loses one.
    pub waiting_count_max: usize,
}

/// One of those among whom a node is shared.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Party {
    Tenant(TenantId),
    /// All who have a certificate.
    Certified,
    /// All who have not signed in.
    Strangers,
    Person(Identity),
    Address(IpAddr),
    Namespace(NamespaceId),
    /// One that a front end tells apart.
    Named(String),
}

impl Party {
    /// The group of a caller, and the caller within it.
    pub(crate) fn of(caller: &Caller) -> (Self, Self) {
        match &caller.pass {
            Some(pass) => (Self::Tenant(pass.tenant), Self::Person(caller.identity.clone())),
            None if caller.identity.is_anonymous() => (Self::Strangers, Self::Address(caller.address.ip())),
            None => (Self::Certified, Self::Person(caller.identity.clone())),
        }
    }
}

impl fmt::Display for Party {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Tenant(id) => write!(f, "tenant {id}"),
            Self::Certified => f.write_str("holders of certificates"),
            Self::Strangers => f.write_str("callers who have not signed in"),
            Self::Person(who) => who.fmt(f),
            Self::Address(address) => write!(f, "address {address}"),
            Self::Namespace(id) => write!(f, "namespace {id}"),
            Self::Named(name) => f.write_str(name),
        }
    }
}

#[derive(Debug)]
pub(crate) struct FairQueue {
    pace: Pace,
    running_count_min: usize,
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    running_count: usize,
    finished: Finished,
    line: FairLine<Party, u64>,
    /// Tells each request in the line that it may run. One that has been evicted finds its sender gone.
    bells: BTreeMap<u64, oneshot::Sender<()>>,
    ticket_count: u64,
    /// How many requests each person has waiting for a namespace.
    crowds: BTreeMap<NamespaceId, BTreeMap<Party, usize>>,
}

/// The durations of the requests finished, in seconds, each fading with the target time.
#[derive(Clone, Copy, Debug)]
struct Finished {
    sum: f64,
    sum_of_squares: f64,
    as_of: Instant,
}

impl Finished {
    fn now(self, target: Duration) -> Self {
        let (as_of, Self { sum, sum_of_squares, .. }) = (time::now(), self);
        let kept = (-as_of.saturating_duration_since(self.as_of).div_duration_f64(target)).exp();
        Self { sum: sum * kept, sum_of_squares: sum_of_squares * kept, as_of }
    }

    /// Their number, in which quick ones count for little beside slow ones. Otherwise a flood of trifles would let so many
    /// of the slow ones run that none finished in time.
    fn count(self) -> usize {
        (self.sum * self.sum / self.sum_of_squares) as usize
    }
}

/// The right to run, until it is dropped.
#[derive(Debug)]
pub(crate) struct Turn {
    queue: Arc<FairQueue>,
    began: Instant,
    /// Whether the request has done its work.
    pub is_finished: bool,
}

/// A place in the line, until it is dropped.
struct Place {
    queue: Arc<FairQueue>,
    path: [Party; 3],
    namespace: Option<NamespaceId>,
    ticket: u64,
    bell: oneshot::Receiver<()>,
}

impl FairQueue {
    pub(crate) fn new(pace: Pace, running_count_min: usize) -> Arc<Self> {
        let (line, bells, crowds) = Default::default();
        let finished = Finished { sum: 0.0, sum_of_squares: 0.0, as_of: time::now() };
        let state = State { running_count: 0, finished, line, bells, ticket_count: 0, crowds };
        Arc::new(Self { pace, running_count_min, state: Mutex::new(state) })
    }

    /// A request that takes longer than this is waiting for something else, and should give up its turn.
    pub(crate) fn turn_time(&self) -> Duration {
        2 * self.pace.target
    }

    /// Until when a request can begin and still be expected to finish by its deadline.
    pub(crate) fn latest_start(&self, deadline: Instant) -> Instant {
        let left = deadline.saturating_duration_since(time::now());
        time::now() + left.saturating_sub((left / 2).max(self.pace.target))
    }

    pub(crate) fn has_line(&self) -> bool {
        self.lock().line.len() > 0
    }

    /// A turn that needs no waiting.
    pub(crate) fn try_enter(self: &Arc<Self>) -> Option<Turn> {
        let mut state = self.lock();
        (state.line.len() == 0 && self.has_room(&state)).then(|| {
            state.running_count += 1;
            self.turn()
        })
    }

    /// Waits for a turn. `Err` names the party whose share did not bring one in time. Those who crowd into one namespace
    /// have one share together.
    pub(crate) async fn enter(
        self: &Arc<Self>,
        (group, person): (Party, Party),
        namespace: Option<NamespaceId>,
        until: Instant,
    ) -> Result<Turn, Party> {
        let mut place = {
            let mut state = self.lock();
            let mut share = person.clone();
            if let Some(id) = namespace {
                let crowd = state.crowds.entry(id).or_default();
                *crowd.entry(person.clone()).or_default() += 1;
                if crowd.len() >= CROWDED_PEOPLE_COUNT_MIN {
                    share = Party::Namespace(id);
                }
            }
            state.ticket_count += 1;
            let (path, ticket, (ring, bell)) =
                ([group, share, person], state.ticket_count, oneshot::channel());
            state.line.push(&path, ticket);
            state.bells.insert(ticket, ring);
            self.advance(&mut state);
            if state.line.len() > self.pace.waiting_count_max
                && let Some(evicted) = state.line.evict()
            {
                state.bells.remove(&evicted);
            }
            Place { queue: self.clone(), path, namespace, ticket, bell }
        };
        match time::timeout_at(until, &mut place.bell).await {
            Ok(Ok(())) => Ok(self.turn()),
            _ => Err(place.path[1].clone()),
        }
    }

    fn turn(self: &Arc<Self>) -> Turn {
        Turn { queue: self.clone(), began: time::now(), is_finished: false }
    }

    fn has_room(&self, state: &State) -> bool {
        state.running_count < self.running_count_min
            || state.running_count
                < state.finished.now(self.pace.target).count().min(self.pace.running_count_max)
    }

    fn advance(&self, state: &mut State) {
        while state.line.len() > 0 && self.has_room(state) {
            let bell = state.line.pop().and_then(|ticket| state.bells.remove(&ticket));
            state.running_count += usize::from(bell.is_some_and(|bell| bell.send(()).is_ok()));
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("lock poisoned")
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        let mut state = self.queue.lock();
        state.running_count -= 1;
        if self.is_finished {
            let seconds = self.began.elapsed().max(REQUEST_TIME_MIN).as_secs_f64();
            state.finished = state.finished.now(self.queue.pace.target);
            state.finished.sum += seconds;
            state.finished.sum_of_squares += seconds * seconds;
        }
        self.queue.advance(&mut state);
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        let mut state = self.queue.lock();
        if state.bells.remove(&self.ticket).is_some() {
            state.line.remove(&self.path, &self.ticket);
        } else if self.bell.try_recv().is_ok() {
            // Its turn came as it left.
            state.running_count -= 1;
            self.queue.advance(&mut state);
        }
        let Some(Entry::Occupied(mut crowd)) = self.namespace.map(|id| state.crowds.entry(id)) else {
            return;
        };
        match crowd.get_mut().get_mut(&self.path[2]) {
            Some(count) if *count > 1 => *count -= 1,
            _ => drop(crowd.get_mut().remove(&self.path[2])),
        }
        if crowd.get().is_empty() {
            crowd.remove();
        }
    }
}
