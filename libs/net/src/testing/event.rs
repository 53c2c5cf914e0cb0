//! Per-message network events, for traces, diagrams and coverage counts.

use std::fmt;
use std::net::SocketAddr;

use env::time::Duration;
use proto::Method;

use crate::Request;
use crate::frame::{Frame, PREFIX_SIZE};

/// One message, without its content.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Packet {
    /// The call number, from 1. Shared by a request, its duplicate and its response.
    pub number: u64,
    /// The sender's address.
    pub from: SocketAddr,
    /// The recipient's address.
    pub to: SocketAddr,
    /// The request's method, also set on its response; see [`Method::from_number`].
    pub method: u16,
    /// Size of the encoded message in bytes.
    pub header_size: usize,
    /// Size of the raw payload in bytes.
    pub body_size: usize,
    /// True for a response.
    pub is_answer: bool,
}

/// Something that happened to a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LinkEvent {
    /// Simulated time since the network was made.
    pub at: Duration,
    /// The event type.
    pub kind: LinkEventKind,
    /// The affected message.
    pub packet: Packet,
}

/// Message event types. Every call begins with `Sent` and, unless its caller is killed or cancels, ends with
/// `Returned`, `Refused`, `Closed` or `TimedOut`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LinkEventKind {
    /// A request left its caller.
    Sent,
    /// A duplicate of the request was sent.
    Duplicated,
    /// A request, or its copy, reached the service.
    Delivered,
    /// A request, or its copy, got lost.
    Lost,
    /// The service sent its response. A late one, or one for a duplicate, is dropped without a further event.
    Answered,
    /// The response or failure notification was lost.
    AnswerLost,
    /// The response reached the caller.
    Returned,
    /// The caller learned that nothing listens at that address.
    Refused,
    /// The caller learned that the service was killed while it had the request.
    Closed,
    /// The caller gave up: its timeout expired, or the peer was silent for too long.
    TimedOut,
}

macro_rules! counts {
    ($($(#[$doc:meta])* $name:ident),* $(,)?) => {
        /// Event counts since the network was created.
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
        pub struct LinkCounts { $($(#[$doc])* pub $name: u64),* }

        impl LinkCounts {
            /// All counts with their names, in a fixed order.
            pub fn rows(&self) -> Vec<(&'static str, u64)> {
                vec![$((stringify!($name), self.$name)),*]
            }
        }
    };
}

counts! {
    /// [`LinkEventKind::Sent`].
    sent,
    /// [`LinkEventKind::Duplicated`].
    duplicated,
    /// [`LinkEventKind::Delivered`].
    delivered,
    /// [`LinkEventKind::Lost`].
    lost,
    /// [`LinkEventKind::Answered`].
    answered,
    /// [`LinkEventKind::AnswerLost`].
    answers_lost,
    /// [`LinkEventKind::Returned`].
    returned,
    /// [`LinkEventKind::Refused`].
    refused,
    /// [`LinkEventKind::Closed`].
    closed,
    /// [`LinkEventKind::TimedOut`].
    timed_out,
    /// Messages lost at random, in either direction.
    dropped,
    /// Messages that were lost because of a cut.
    cut,
    /// Messages lost because a slow link's queue was full.
    crowded,
    /// Messages that waited for a slow link.
    slowed,
    /// Messages that were held back.
    late,
    /// Messages that arrived before an earlier one of the same direction.
    overtaken,
}

impl Packet {
    pub(super) fn request(number: u64, from: SocketAddr, to: SocketAddr, request: &Request) -> Self {
        let (header_size, body_size) = (request.header.len(), request.body.len());
        Self { number, from, to, method: request.method, header_size, body_size, is_answer: false }
    }

    /// The response message that carries `frame`.
    pub(super) fn answer(&self, frame: &Frame) -> Self {
        let (header_size, body_size) = (frame.prefix.header_size, frame.prefix.body_size);
        Self { header_size, body_size, ..self.failure_notice() }
    }

    /// A failure notification from the remote machine rather than its service.
    pub(super) fn failure_notice(&self) -> Self {
        Self { from: self.to, to: self.from, header_size: 0, body_size: 0, is_answer: true, ..*self }
    }

    /// Size on the wire in bytes.
    pub(super) fn size(&self) -> usize {
        PREFIX_SIZE + self.header_size + self.body_size
    }

    pub(super) fn loss(&self) -> LinkEventKind {
        if self.is_answer { LinkEventKind::AnswerLost } else { LinkEventKind::Lost }
    }
}

impl LinkCounts {
    pub(super) fn of(&mut self, kind: LinkEventKind) -> &mut u64 {
        match kind {
            LinkEventKind::Sent => &mut self.sent,
            LinkEventKind::Duplicated => &mut self.duplicated,
            LinkEventKind::Delivered => &mut self.delivered,
            LinkEventKind::Lost => &mut self.lost,
            LinkEventKind::Answered => &mut self.answered,
            LinkEventKind::AnswerLost => &mut self.answers_lost,
            LinkEventKind::Returned => &mut self.returned,
            LinkEventKind::Refused => &mut self.refused,
            LinkEventKind::Closed => &mut self.closed,
            LinkEventKind::TimedOut => &mut self.timed_out,
        }
    }
}

/// One line of a trace: `0.150 #7 Delivered Stat 10.0.0.1:1 > 10.0.0.2:1 12+0`.
impl fmt::Display for LinkEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { at, kind, packet } = self;
        write!(f, "{}.{:03} #{} {kind:?} ", at.as_secs(), at.subsec_millis(), packet.number)?;
        match Method::from_number(packet.method) {
            Some(method) => write!(f, "{method:?}")?,
            None => write!(f, "method {}", packet.method)?,
        }
        write!(f, " {} > {} {}+{}", packet.from, packet.to, packet.header_size, packet.body_size)
    }
}
