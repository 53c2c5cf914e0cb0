//! The client side: one identity at one address.

use std::net::SocketAddr;
use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use env::time::{self, Duration};
use types::{Error, Identity, Result};

use super::attached::{Attachments, CallerIdentity};
use super::event::{LinkEventKind, Packet};
use super::fabric::{Fabric, Side};
use crate::frame::{Frame, check_size};
use crate::limits::PEER_SILENCE_MS_MAX;
use crate::{Caller, Dial, Reply, Request, Target, explain};

/// Spawns no tasks, so dropping a call leaves nothing behind.
pub(super) struct Port {
    pub fabric: Arc<Fabric>,
    pub attachments: Arc<Attachments>,
    pub address: SocketAddr,
    pub identity: Identity,
    /// The session token presented instead of a certificate.
    pub pass: Option<Bytes>,
}

impl Port {
    async fn exchange(
        &self,
        target: &Target,
        packet: &Packet,
        request: Request,
        timeout: Duration,
    ) -> Result<Frame> {
        self.fabric.note(LinkEventKind::Sent, packet);
        let Some(server) = self.attachments.find(target.address) else {
            return Err(self.send_to_closed_port(packet).await);
        };
        let ms = u32::try_from(timeout.as_millis()).unwrap_or(u32::MAX).max(1);
        let (identity, address, transport) = (self.identity.clone(), self.address, target.transport);
        let caller =
            Caller { identity, pass: None, acts_for: None, address, transport, is_in_process: false };
        let caller_identity = CallerIdentity { caller, pass: self.pass.clone() };
        let Some(receiver) =
            server.send_request(*packet, caller_identity, Frame::request(packet.number, request, ms))
        else {
            return Err(self.wait_for_timeout(packet).await);
        };
        // Otherwise a waiting caller would keep a dead server alive.
        drop(server);
        match receiver.await {
            Ok(Some(answer)) if self.fabric.arrive(&answer.packet, answer.arrival).await => {
                self.fabric.note(LinkEventKind::Returned, &answer.packet);
                Ok(answer.frame)
            }
            Ok(_) => Err(self.wait_for_timeout(packet).await),
            Err(_) => Err(self.await_failure(LinkEventKind::Closed, explain::closed(), packet).await),
        }
    }

    /// Sends `packet` to an address where nothing listens.
    async fn send_to_closed_port(&self, packet: &Packet) -> Error {
        match self.fabric.send(packet) {
            Some(arrival) if self.fabric.arrive(packet, arrival).await => {
                self.await_failure(LinkEventKind::Refused, explain::refused(), packet).await
            }
            _ => self.wait_for_timeout(packet).await,
        }
    }

    /// Waits for the failure notification for `packet`, which travels like a response.
    async fn await_failure(&self, kind: LinkEventKind, error: Error, packet: &Packet) -> Error {
        let failure_notice = packet.failure_notice();
        match self.fabric.send(&failure_notice) {
            Some(arrival) if self.fabric.arrive(&failure_notice, arrival).await => {
                self.fabric.note(kind, packet);
                error
            }
            _ => self.wait_for_timeout(packet).await,
        }
    }

    /// Waits for the idle timeout.
    async fn wait_for_timeout(&self, packet: &Packet) -> Error {
        time::sleep(Duration::from_millis(PEER_SILENCE_MS_MAX)).await;
        self.fabric.note(LinkEventKind::TimedOut, packet);
        explain::silent()
    }
}

#[async_trait]
impl Dial for Port {
    async fn call(&self, target: &Target, request: Request, timeout: Duration) -> Result<Reply> {
        check_size(request.header.len(), request.body.len())?;
        let packet = self.fabric.packet(self.address, target.address, &request);
        let _open = self.fabric.open_call(self.address, Side::Calling);
        match time::timeout(timeout, self.exchange(target, &packet, request, timeout)).await {
            Ok(Ok(answer)) => answer.into_result(),
            Ok(Err(e)) => Err(e.context(target)),
            Err(time::Elapsed) => {
                self.fabric.note(LinkEventKind::TimedOut, &packet);
                Err(explain::late().context(target))
            }
        }
    }
}
