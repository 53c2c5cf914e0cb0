//! Carries requests and replies between processes: over QUIC, TLS on TCP, and gRPC, between certified peers.
//!
//! Owns: frames, connections and their pools, certificates, deadlines on the wire, load shedding, and the words in
//! which a connection that fails is explained; the way to web servers that are not ours.
//! Knows nothing of: what a request means, who may do what, where a node lives.
//!
//! A room that serves implements [`Service`] and starts a [`Server`]; a room that calls holds an `Arc<dyn Dial>`,
//! which is a [`Client`] in a process and a [`testing::Switchboard`] in a simulation. No call ever hangs: each
//! returns by its timeout.

mod admission;
mod call;
mod client;
mod client_identity;
mod counters;
mod desk;
mod explain;
mod frame;
mod grpc;
mod hello;
mod http;
mod identity;
mod lane;
mod line;
mod pages;
pub mod pki;
mod quic;
mod revocation_cache;
mod seat;
mod server;
mod tcp;
pub mod testing;
mod tls;
mod web;

#[cfg(test)]
mod conformance;
#[cfg(test)]
mod refusals;
#[cfg(test)]
mod renewals;

use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use env::mutant::Mutant;
use env::time::{Duration, Instant};
use proto::session_token::SessionToken;
use types::{Error, Identity, NodeId, Result, RevocationId};

pub use admission::{Allowance, Load};
pub use call::Routes;
pub use client::{Client, ClientConfig};
pub use client_identity::ClientIdentity;
pub use counters::{BusyReason, Counters, LaneTraffic, Traffic};
pub use explain::is_turned_away;
pub use http::{HttpBody, HttpCertificate, HttpCounters, HttpPeer, HttpServer, HttpService};
pub use lane::Lane;
pub use line::HttpLine;
pub use pages::{Page, PageServer};
pub use pki::{Authority, Credentials, KeyPair, Terms, Trust};
pub use revocation_cache::{Guest, RevocationCache};
pub use seat::step_aside;
pub use server::{Server, ServerConfig};
pub use web::{Reach, Web, WebClient};

/// What a caller asks; [`Request::of`] builds one.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Request {
    /// Which verb; the numbers belong to `proto`.
    pub method: u16,
    /// The encoded message.
    pub header: Bytes,
    /// Raw bytes that go with it, a chunk for example.
    pub body: Bytes,
}

/// What a service answers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Reply {
    /// The encoded message.
    pub header: Bytes,
    /// Raw bytes that go with it.
    pub body: Bytes,
}

/// How bytes travel.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Transport {
    /// QUIC on UDP: the open internet.
    Quic,
    /// TLS on TCP: between nodes, and where UDP is blocked.
    Tcp,
    /// gRPC: control and administration.
    Grpc,
}

impl Transport {
    /// All transports.
    pub const ALL: [Transport; 3] = [Transport::Quic, Transport::Tcp, Transport::Grpc];
}

impl fmt::Display for Transport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Transport::Quic => "quic",
            Transport::Tcp => "tcp",
            Transport::Grpc => "grpc",
        })
    }
}

/// Where a request goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Target {
    /// Decides how to speak to the address.
    pub transport: Transport,
    /// The server's control port for gRPC, its native port otherwise.
    pub address: SocketAddr,
    /// The node that must answer there; `None` takes any of the cluster. Addresses change hands, certificates do not.
    pub node: Option<NodeId>,
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.transport, self.address)
    }
}

/// Who sent a request. The identity was proven with a certificate, or with a pass that the cluster has made.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Caller {
    /// What its certificate or its pass says; `Anonymous` without either.
    pub identity: Identity,
    /// What the cluster knew when its holder signed in; `None` for who has a certificate.
    pub pass: Option<Arc<SessionToken>>,
    /// From where.
    pub address: SocketAddr,
    /// How the request came.
    pub transport: Transport,
}

impl Caller {
    /// Who asks, for the room that decides what they may do.
    pub fn who(&self) -> (&Identity, Option<&SessionToken>) {
        (&self.identity, self.pass.as_deref())
    }

    /// For whom tickets are made that this caller can use.
    pub fn reader(&self) -> String {
        let Some(pass) = &self.pass else { return self.identity.to_string() };
        pass.reader(if Mutant::TicketUnbound.is_planted() { RevocationId(0) } else { pass.changed })
    }
}

/// What a server does with requests.
#[async_trait]
pub trait Service: Send + Sync + 'static {
    /// Answers one request. After `deadline` nobody is waiting any more; the call is not cancelled then, nor when the
    /// connection dies, so that a write that was received is completed. A panic is answered with `Internal`.
    async fn call(&self, caller: &Caller, request: Request, deadline: Instant) -> Result<Reply>;

    /// Finds out who shows a pass; `Denied` when it is worthless. Where nobody signs in every one is.
    fn recognise(&self, _pass: &[u8]) -> Result<Guest> {
        Err(Error::denied("nobody signs in here: present a certificate"))
    }
}

/// What a caller needs: [`Client`] and [`testing::Switchboard`] pass the same conformance suite.
#[async_trait]
pub trait Dial: Send + Sync + 'static {
    /// Sends one request and waits for its reply, for at most `timeout`.
    ///
    /// `Unavailable` means that the request may or may not have been carried out. It is never sent twice.
    async fn call(&self, target: &Target, request: Request, timeout: Duration) -> Result<Reply>;
}
