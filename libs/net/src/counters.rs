//! Live traffic counters.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use crate::lane::Lane;
use crate::{Slowdowns, Transport};

/// A process's counters in one role (server or client): per transport, and in a server per lane.
#[derive(Debug, Default)]
pub struct Counters {
    transports: [Tally; Transport::ALL.len()],
    lanes: [LaneTally; Lane::ALL.len()],
    slowdowns: Arc<Slowdowns>,
}

/// Why a request, or a connection, was refused at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum BusyReason {
    /// Clients have too many connections.
    Connections,
    /// Its connection has too many requests in progress.
    Connection,
    /// The lane has too many requests in flight.
    Requests,
    /// Its lane has too many bytes in flight.
    Bytes,
    /// The caller exceeds its share of the lane.
    Share,
}

impl BusyReason {
    /// All reasons.
    pub const ALL: [BusyReason; 5] = [
        BusyReason::Connections,
        BusyReason::Connection,
        BusyReason::Requests,
        BusyReason::Bytes,
        BusyReason::Share,
    ];

    /// The label used in metrics.
    pub fn name(self) -> &'static str {
        match self {
            BusyReason::Connections => "connections",
            BusyReason::Connection => "connection",
            BusyReason::Requests => "requests",
            BusyReason::Bytes => "bytes",
            BusyReason::Share => "share",
        }
    }
}

/// Counters for one lane.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LaneTraffic {
    /// Requests admitted.
    pub requests: u64,
    /// Requests that failed.
    pub errors: u64,
    /// Total size of admitted requests in bytes.
    pub received: u64,
    /// Response bytes.
    pub sent: u64,
    /// Requests refused, in the order of [`BusyReason::ALL`].
    pub refused: [u64; BusyReason::ALL.len()],
}

#[derive(Debug, Default)]
struct LaneTally {
    requests: AtomicU64,
    errors: AtomicU64,
    received: AtomicU64,
    sent: AtomicU64,
    refused: [AtomicU64; BusyReason::ALL.len()],
}

/// Counters for one transport.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Traffic {
    /// Requests received (server) or made (client).
    pub requests: u64,
    /// Requests that failed or got no response.
    pub errors: u64,
    /// Frame bytes received, including incomplete requests. For gRPC, HTTP/2 bytes.
    pub received: u64,
    /// Frame bytes sent.
    pub sent: u64,
}

#[derive(Debug, Default)]
pub(crate) struct Tally {
    pub requests: AtomicU64,
    pub errors: AtomicU64,
    pub received: AtomicU64,
    pub sent: AtomicU64,
}

impl Counters {
    /// The totals for one transport.
    pub fn of(&self, transport: Transport) -> Traffic {
        let tally = self.tally(transport);
        Traffic {
            requests: tally.requests.load(Relaxed),
            errors: tally.errors.load(Relaxed),
            received: tally.received.load(Relaxed),
            sent: tally.sent.load(Relaxed),
        }
    }

    /// The totals across all transports.
    pub fn total(&self) -> Traffic {
        Transport::ALL.iter().map(|t| self.of(*t)).fold(Traffic::default(), |a, b| Traffic {
            requests: a.requests + b.requests,
            errors: a.errors + b.errors,
            received: a.received + b.received,
            sent: a.sent + b.sent,
        })
    }

    /// The totals for one lane.
    pub fn lane(&self, lane: Lane) -> LaneTraffic {
        let tally = &self.lanes[lane as usize];
        LaneTraffic {
            requests: tally.requests.load(Relaxed),
            errors: tally.errors.load(Relaxed),
            received: tally.received.load(Relaxed),
            sent: tally.sent.load(Relaxed),
            refused: tally.refused.each_ref().map(|count| count.load(Relaxed)),
        }
    }

    /// Whom a server refuses for lack of capacity.
    pub fn slowdowns(&self) -> &Arc<Slowdowns> {
        &self.slowdowns
    }

    pub(crate) fn tally(&self, transport: Transport) -> &Tally {
        &self.transports[transport as usize]
    }

    pub(crate) fn count_admitted(&self, lane: Lane, bytes: usize) {
        let tally = &self.lanes[lane as usize];
        tally.requests.fetch_add(1, Relaxed);
        tally.received.fetch_add(bytes as u64, Relaxed);
    }

    pub(crate) fn count_answer(&self, lane: Lane, bytes: usize, is_error: bool) {
        let tally = &self.lanes[lane as usize];
        tally.errors.fetch_add(u64::from(is_error), Relaxed);
        tally.sent.fetch_add(bytes as u64, Relaxed);
    }

    pub(crate) fn count_refusal(&self, lane: Lane, reason: BusyReason) {
        self.lanes[lane as usize].refused[reason as usize].fetch_add(1, Relaxed);
    }
}

impl Tally {
    pub(crate) fn count_request(&self) {
        self.requests.fetch_add(1, Relaxed);
    }

    pub(crate) fn count_error(&self) {
        self.errors.fetch_add(1, Relaxed);
    }

    pub(crate) fn count_received(&self, bytes: usize) {
        self.received.fetch_add(bytes as u64, Relaxed);
    }

    pub(crate) fn count_sent(&self, bytes: usize) {
        self.sent.fetch_add(bytes as u64, Relaxed);
    }
}
