//! Carries requests and replies between processes: over QUIC, TLS on TCP, and gRPC, between certified peers.
//!
//! Owns: frames, connections and pools, certificates, wire deadlines, load shedding, connection error
//! messages, and the clients for external web and LDAP servers.
//! Knows nothing of: request semantics, authorization, node addresses.
//!
//! A serving crate implements [`Service`] and starts a [`Server`]. A calling crate holds an `Arc<dyn Dial>`,
//! which is a [`Client`] in production and a `testing::Switchboard` in the simulator. Every call returns by
//! its timeout.

mod admission;
mod announced_tunnels;
mod call;
mod client;
mod client_identity;
mod congestion;
mod counters;
mod dispatcher;
mod explain;
mod fair_line;
mod fair_queue;
mod frame;
#[cfg(any(test, fuzzing))]
pub mod fuzz;
mod grpc;
mod guests;
mod hello;
mod http;
mod http_certificate;
mod identity;
mod lane;
mod ldap;
mod limits;
mod line;
mod local;
pub mod own_certificate;
mod pacer;
mod pages;
mod permit_slot;
pub mod pki;
mod proxy;
mod quic;
mod reroute;
mod revocation_cache;
mod self_signed;
mod server;
mod slowdowns;
mod socket;
mod stall;
mod subnet;
mod tcp;
#[cfg(any(test, feature = "testing"))]
pub mod testing;
mod tls;
pub mod tunnel;
mod upstream;
mod web;
mod web_connector;
mod web_entry;

#[cfg(test)]
mod conformance;
#[cfg(test)]
mod refusals;
#[cfg(test)]
mod renewals;

use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use env::mutant::Mutant;
use env::time::{Duration, Instant};
use proto::audit::Actor;
use proto::session_token::SessionToken;
use types::{Error, Identity, NodeId, Result, RevocationId};

pub use admission::{Allowance, Load};
pub use call::Routes;
pub use client::{Client, ClientConfig, DELAYS_VARIABLE, NetworkPath, Roaming};
pub use client_identity::ClientIdentity;
pub use counters::{BusyReason, Counters, LaneTraffic, Traffic};
pub use explain::is_certificate_rejection;
pub use http::{Hangup, HttpBody, HttpCounters, HttpLimits, HttpPeer, HttpServer, HttpService, socket_count};
pub use http_certificate::{AcmeChallenges, HttpCertificate};
pub use lane::Lane;
pub use ldap::{LdapAnswer, LdapConnection, LdapEntry, LdapServer};
pub use limits::{CROWD_COUNT_MIN, HTTP_DESCRIPTOR_COUNT, QUIC_CLIENT_COUNT_MAX};
pub use line::HttpConnection;
pub use local::LocalPort;
pub use pacer::Pacer;
pub use pages::{Page, PageServer};
pub use permit_slot::{in_turn, without_permit};
pub use pki::{Authority, Credentials, KeyPair, Terms, Trust};
pub use reroute::rerouted;
pub use revocation_cache::{Guest, RevocationCache};
pub use self_signed::ServerTrust;
pub use server::{Server, ServerConfig};
pub use slowdowns::Slowdowns;
pub use subnet::{Subnet, is_public};
pub use upstream::Upstream;
pub use web::{PublicOnly, Reach, Web, WebClient};
pub use web_connector::look_up;
pub use web_entry::WebEntry;

/// An encoded request; see [`Request::of`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Request {
    /// The method number, defined in `proto`.
    pub method: u16,
    /// The encoded message.
    pub header: Bytes,
    /// The raw payload, such as a chunk.
    pub body: Bytes,
}

/// An encoded response.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Reply {
    /// The encoded message.
    pub header: Bytes,
    /// The raw payload.
    pub body: Bytes,
}

/// A transport protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Transport {
    /// QUIC on UDP: the open internet. A roaming client falls back to other paths.
    Quic,
    /// TLS on TCP: between nodes, and where UDP is blocked.
    Tcp,
    /// gRPC: joining, and renewing a certificate by token.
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

/// A request's destination.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Target {
    /// The transport to use.
    pub transport: Transport,
    /// The server's control port for gRPC, its native port otherwise.
    pub address: SocketAddr,
    /// The node expected there; `None` accepts any in the cluster. Addresses can be reassigned, but
    /// certificates cannot.
    pub node: Option<NodeId>,
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.transport, self.address)
    }
}

/// The sender of a request, authenticated by a certificate or a session token.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Caller {
    /// The identity from the certificate or session token; `Anonymous` without either.
    pub identity: Identity,
    /// The session token's claims; `None` for a certificate holder.
    pub pass: Option<Arc<SessionToken>>,
    /// Whom a node has admitted to this request. Journals and the audit log name them, not the node.
    pub acts_for: Option<Arc<Actor>>,
    /// The caller's address.
    pub address: SocketAddr,
    /// The transport used.
    pub transport: Transport,
    /// The request was made by this very program, in this process.
    pub is_in_process: bool,
}

impl Caller {
    /// The inputs for authorization.
    pub fn who(&self) -> (&Identity, Option<&SessionToken>) {
        (&self.identity, self.pass.as_deref())
    }

    /// The reader name that this caller's tickets are bound to.
    pub fn reader(&self) -> String {
        let Some(pass) = &self.pass else { return self.identity.to_string() };
        pass.reader(if Mutant::TicketUnbound.is_planted() { RevocationId(0) } else { pass.changed })
    }
}

/// A server's request handler.
#[async_trait]
pub trait Service: Send + Sync + 'static {
    /// Handles one request. The caller stops waiting at `deadline`, but neither that nor a lost connection
    /// cancels the call, so a received write always completes. A panic becomes `Internal`.
    async fn call(&self, caller: &Caller, request: Request, deadline: Instant) -> Result<Reply>;

    /// Authenticates a session token; `Denied` if it is invalid. By default all are rejected.
    fn recognise(&self, _pass: &[u8]) -> Result<Guest> {
        Err(Error::denied("this server does not accept sign-ins: present a certificate"))
    }

    /// Whether new connections from this address take turns when there are many. By default none do.
    fn paces(&self, _address: IpAddr) -> bool {
        false
    }

    /// The web page that offers this release, for a caller that speaks another protocol.
    fn download_page(&self) -> Option<String> {
        None
    }

    /// Learns that a caller was refused because it speaks another protocol.
    fn note_other_protocol(&self, _who: &Identity) {}
}

/// The client interface. [`Client`] and `testing::Switchboard` pass the same conformance suite.
#[async_trait]
pub trait Dial: Send + Sync + 'static {
    /// Sends one request and waits for its reply, for at most `timeout`.
    ///
    /// `Unavailable` means that the request may or may not have run. It is never sent twice.
    async fn call(&self, target: &Target, request: Request, timeout: Duration) -> Result<Reply>;

    /// A target that can be asked without opening a connection, if one is known.
    fn open_target(&self) -> Option<Target> {
        None
    }

    /// Whether a long wait should name [`Transport::Tcp`], which costs a node less than the path that is in use.
    fn waits_over_tcp(&self) -> bool {
        false
    }

    /// The node that this process is. Calls to it cross no trust boundary.
    fn own_node(&self) -> Option<NodeId> {
        None
    }

    /// How many connections have fallen silent. After each, calls take another network path.
    fn stall_count(&self) -> usize {
        0
    }
}
