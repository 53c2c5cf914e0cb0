//! The calling side: one identity at one address.

use std::net::SocketAddr;
use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use env::time::{self, Duration};
use types::{Error, Identity, Result};

use super::attached::{Attachments, CallerIdentity};
use super::event::{Letter, LinkEventKind};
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
        letter: &Letter,
        request: Request,
        timeout: Duration,
    ) -> Result<Frame> {
        self.fabric.note(LinkEventKind::Sent, letter);
        let Some(server) = self.attachments.find(target.address) else {
            return Err(self.send_to_closed_port(letter).await);
        };
        let ms = u32::try_from(timeout.as_millis()).unwrap_or(u32::MAX).max(1);
        let (identity, address, transport) = (self.identity.clone(), self.address, target.transport);
        let caller = Caller { identity, pass: None, address, transport };
        let caller_identity = CallerIdentity { caller, pass: self.pass.clone() };
        let Some(inlet) = server.ask(*letter, caller_identity, Frame::request(letter.number, request, ms))
        else {
            return Err(self.wait_for_timeout(letter).await);
        };
        // Otherwise a waiting caller would keep a dead server alive.
        drop(server);
        match inlet.await {
            Ok(Some(answer)) if self.fabric.arrive(&answer.letter, answer.arrival).await => {
                self.fabric.note(LinkEventKind::Returned, &answer.letter);
                Ok(answer.frame)
            }
            Ok(_) => Err(self.wait_for_timeout(letter).await),
            Err(_) => Err(self.hear(LinkEventKind::Closed, explain::closed(), letter).await),
        }
    }

    /// Sends `letter` to an address where nothing listens.
    async fn send_to_closed_port(&self, letter: &Letter) -> Error {
        match self.fabric.send(letter) {
            Some(arrival) if self.fabric.arrive(letter, arrival).await => {
                self.hear(LinkEventKind::Refused, explain::refused(), letter).await
            }
            _ => self.wait_for_timeout(letter).await,
        }
    }

    /// Waits for the failure notification for `letter`, which travels like a response.
    async fn hear(&self, kind: LinkEventKind, error: Error, letter: &Letter) -> Error {
        let failure_notice = letter.failure_notice();
        match self.fabric.send(&failure_notice) {
            Some(arrival) if self.fabric.arrive(&failure_notice, arrival).await => {
                self.fabric.note(kind, letter);
                error
            }
            _ => self.wait_for_timeout(letter).await,
        }
    }

    /// Waits for the idle timeout.
    async fn wait_for_timeout(&self, letter: &Letter) -> Error {
        time::sleep(Duration::from_millis(PEER_SILENCE_MS_MAX)).await;
        self.fabric.note(LinkEventKind::TimedOut, letter);
        explain::silent()
    }
}

#[async_trait]
impl Dial for Port {
    async fn call(&self, target: &Target, request: Request, timeout: Duration) -> Result<Reply> {
        check_size(request.header.len(), request.body.len())?;
        let letter = self.fabric.letter(self.address, target.address, &request);
        let _open = self.fabric.open_call(self.address, Side::Asked);
        match time::timeout(timeout, self.exchange(target, &letter, request, timeout)).await {
            Ok(Ok(answer)) => answer.into_result(),
            Ok(Err(e)) => Err(e.context(target)),
            Err(time::Elapsed) => {
                self.fabric.note(LinkEventKind::TimedOut, &letter);
                Err(explain::late().context(target))
            }
        }
    }
}
