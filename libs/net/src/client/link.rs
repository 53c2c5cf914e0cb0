//! One connection, whatever its transport.

use env::time::{self, Instant};
use proto::Method;
use types::{Error, Result};

use super::attempt::{Failure, deadline_ms};
use super::dialer::Dialer;
use super::grpc::GrpcLink;
use super::liveness::{Liveness, Probe};
use super::quic::QuicLink;
use super::roaming::{NetworkPath, Roaming};
use super::tcp::TcpLink;
use crate::frame::Frame;
use crate::local::LocalLink;
use crate::{Request, Target, Transport, explain, tunnel};

/// One connection that is ready for requests.
pub(super) enum Link {
    Tcp(TcpLink),
    Quic(QuicLink),
    Grpc(GrpcLink),
    Local(LocalLink),
}

impl Link {
    /// Opens a connection and greets the server.
    pub(super) async fn open(dialer: &Dialer, target: Target) -> Result<Self> {
        let local = dialer.local.as_ref().zip(target.node).filter(|_| target.transport == Transport::Tcp);
        if let Some(link) = local.and_then(|(port, node)| port.open(node, &dialer.own)) {
            return link.map(Link::Local);
        }
        let link = match (target.transport, &dialer.roaming) {
            (Transport::Quic, Some(roaming)) => {
                roaming.race(|path| Box::pin(Self::open_path(dialer, roaming, target, path))).await?
            }
            (Transport::Quic, None) => Link::Quic(QuicLink::open(dialer, target.address).await?),
            // It is no detour, and says nothing about the other paths.
            (Transport::Tcp, Some(_)) => {
                let dialer = Dialer { roaming: Some(Roaming::default()), ..dialer.clone() };
                Link::Tcp(TcpLink::open(&dialer, target.address).await?)
            }
            (Transport::Tcp, None) => Link::Tcp(TcpLink::open(dialer, target.address).await?),
            (Transport::Grpc, _) => Link::Grpc(GrpcLink::open(dialer, target.address).await?),
        };
        link.check_server(target)?;
        Ok(link)
    }

    async fn open_path(
        dialer: &Dialer,
        roaming: &Roaming,
        target: Target,
        path: NetworkPath,
    ) -> Result<Self> {
        match (path, roaming.web()) {
            (NetworkPath::Quic, _) => QuicLink::open(dialer, target.address).await.map(Link::Quic),
            (NetworkPath::Tunnel, Some(web)) => {
                TcpLink::over(dialer, tunnel::open(web, target.node).await?, path).await.map(Link::Tcp)
            }
            _ => TcpLink::open(dialer, target.address).await.map(Link::Tcp),
        }
    }

    /// `StaleEpoch` if another node now has this address.
    fn check_server(&self, target: Target) -> Result<()> {
        let server = match self {
            Link::Tcp(link) => &link.server,
            Link::Quic(link) => &link.server,
            // For joining and administration, where any node will do.
            Link::Grpc(_) => return Ok(()),
            // It was found by the node's id.
            Link::Local(_) => return Ok(()),
        };
        match target.node {
            Some(node) if !server.is_of(node) => {
                Err(Error::stale_epoch(format!("{server} answers at {}, not node {node}", target.address)))
            }
            _ => Ok(()),
        }
    }

    pub(super) async fn call(&self, request: Request, deadline: Instant) -> Result<Frame, Failure> {
        let (liveness, is_work) = (self.liveness(), !Method::is_poll(request.method));
        let exchange = async {
            match self {
                Link::Tcp(link) => link.call(request, deadline).await,
                Link::Quic(link) => link.call(request, deadline).await,
                // Boxed because it is rare, and far larger than the others.
                Link::Grpc(link) => Box::pin(link.call(request, deadline)).await,
                Link::Local(link) => match link.start(Frame::request(1, request, deadline_ms(deadline))) {
                    Some(answer) => answer.await.map_err(Failure::broken),
                    None => Err(Failure::unsent(explain::closed())),
                },
            }
        };
        let answer = match liveness {
            Some((liveness, probe)) => liveness.attend(probe, is_work, deadline, exchange).await,
            None => time::timeout_at(deadline, exchange).await,
        };
        let answer = answer.unwrap_or_else(|time::Elapsed| Err(Failure::broken(explain::late())));
        answer.map_err(|failure| match liveness {
            Some((liveness, _)) if liveness.has_stalled() => Failure { error: explain::silent(), ..failure },
            _ => failure,
        })
    }

    fn liveness(&self) -> Option<(&Liveness, &dyn Probe)> {
        match self {
            Link::Tcp(link) => link.liveness(),
            Link::Quic(link) => link.liveness(),
            Link::Grpc(_) | Link::Local(_) => None,
        }
    }

    /// Whether further calls should use it.
    pub(super) fn is_usable(&self) -> bool {
        let is_alive = match self {
            Link::Tcp(link) => link.is_alive(),
            Link::Quic(link) => link.is_alive(),
            Link::Grpc(link) => link.is_alive(),
            Link::Local(link) => link.is_alive(),
        };
        is_alive
            && !self.liveness().is_some_and(|(liveness, _)| liveness.has_stalled() || liveness.is_detour())
    }
}
