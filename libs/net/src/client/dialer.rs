//! Shared configuration for opening connections on any transport.

use std::net::SocketAddr;
use std::sync::Arc;

use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use types::Result;
use types::limits::{CONNECT_MS_MAX, HANDSHAKE_MS_MAX};

use super::roaming::Roaming;
use crate::frame::Hello;
use crate::limits::{ROAMING_CONNECT_MS_MAX, SLOW_HANDSHAKE_MS_MAX};
use crate::socket::Socket;
use crate::{ClientIdentity, Counters, LocalPort, explain, hello, pki};

/// Shared configuration for opening connections on any transport.
#[derive(Clone)]
pub(super) struct Dialer {
    /// The identity presented to servers.
    pub(super) own: ClientIdentity,
    pub(super) native: TlsConnector,
    pub(super) control: TlsConnector,
    pub(super) quic: quinn::ClientConfig,
    pub(super) counters: Arc<Counters>,
    pub(super) roaming: Option<Roaming>,
    pub(super) local: Option<LocalPort>,
}

impl Dialer {
    /// Opens TCP.
    pub(super) async fn connect(&self, address: SocketAddr) -> Result<Socket> {
        let connect = async { TcpStream::connect(address).await.map_err(|e| explain::from_io(&e)) };
        explain::within(self.connect_ms(), connect).await.map(Socket::new)
    }

    /// Starts TLS with a node.
    pub(super) async fn secure<S: AsyncRead + AsyncWrite + Unpin>(
        &self,
        connector: &TlsConnector,
        socket: S,
    ) -> Result<TlsStream<S>> {
        let name = pki::NODE_DNS_NAME.try_into().expect("the constant is a DNS name");
        let handshake = async { connector.connect(name, socket).await.map_err(|e| explain::from_io(&e)) };
        explain::within(self.handshake_ms(), handshake).await
    }

    pub(super) fn hello(&self) -> Hello {
        hello::ours(self.own.trust().cluster(), self.roaming.is_some())
    }

    pub(super) fn connect_ms(&self) -> u64 {
        if self.roaming.is_some() { ROAMING_CONNECT_MS_MAX } else { CONNECT_MS_MAX }
    }

    pub(super) fn handshake_ms(&self) -> u64 {
        if self.roaming.is_some() { SLOW_HANDSHAKE_MS_MAX } else { HANDSHAKE_MS_MAX }
    }
}
