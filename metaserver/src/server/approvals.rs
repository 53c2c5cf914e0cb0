//! The devices that wait for a person to approve their sign-in.
//!
//! Owns: matching a device's secret with a person's code, and the limits on waiting devices.
//! Knows nothing of: who may approve. Nothing is stored: a device that still polls is known again after a failover.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use access::acting_node;
use net::Caller;
use proto::approvals::{Approval, ApprovalCode, TrackApproval};
use types::{Error, Millis, Result};

use super::core::Metaserver;
use super::sign_in::check_label;
use crate::limits::{
    APP_APPROVAL_MS_MAX, APPROVAL_COUNT_MAX, APPROVAL_PER_ADDRESS_COUNT_MAX, APPROVAL_SILENCE_MS_MAX,
};

#[derive(Debug)]
pub(super) struct Approvals {
    server: Arc<Metaserver>,
    waiting: Mutex<WaitingDevices>,
}

impl Approvals {
    pub(super) fn new(server: Arc<Metaserver>) -> Self {
        Self { server, waiting: Mutex::default() }
    }

    pub(super) async fn track(&self, caller: &Caller, request: TrackApproval) -> Result<Approval> {
        acting_node(&caller.identity)?;
        self.server.require_root_leader()?;
        self.waiting.lock().expect("lock poisoned").track(self.server.env.clock.agreed(), request)
    }
}

#[derive(Default)]
struct WaitingDevices(BTreeMap<ApprovalCode, WaitingDevice>);

impl std::fmt::Debug for WaitingDevices {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "WaitingDevices({})", self.0.len())
    }
}

struct WaitingDevice {
    /// The hash of its secret, which compares in constant time.
    secret: blake3::Hash,
    polled: Millis,
    approval: Approval,
}

impl WaitingDevice {
    fn is_there(&self, now: Millis) -> bool {
        self.approval.until.map_or(now.since(self.polled) <= APPROVAL_SILENCE_MS_MAX, |until| now <= until)
    }
}

impl WaitingDevices {
    fn track(&mut self, now: Millis, request: TrackApproval) -> Result<Approval> {
        let (code, decision) = match request {
            TrackApproval::Poll { secret, device, from } => {
                return self
                    .poll(&secret, Approval { device, from, started: now, decision: None, until: None });
            }
            TrackApproval::Begin { secret, device, from } => {
                let until = Some(now.plus(APP_APPROVAL_MS_MAX));
                return self.poll(&secret, Approval { device, from, started: now, decision: None, until });
            }
            TrackApproval::Collect(secret) => return self.collect(&secret, now),
            TrackApproval::Find(code) => (code, None),
            TrackApproval::Decide(code, decision) => (code, Some(decision)),
        };
        // The same decision again is a retry.
        let is_open = |known: &&mut WaitingDevice| {
            known.is_there(now) && (known.approval.decision.is_none() || known.approval.decision == decision)
        };
        let known = self.0.get_mut(&code).filter(is_open).ok_or_else(|| {
            Error::not_found("no device is waiting with this code: check it, or begin again on the device")
        })?;
        known.approval.decision = decision;
        Ok(known.approval.clone())
    }

    fn collect(&mut self, secret: &[u8; 32], now: Millis) -> Result<Approval> {
        let code = ApprovalCode::of(secret);
        let known =
            self.0.get(&code).filter(|known| known.secret == blake3::hash(secret) && known.is_there(now));
        let approval =
            known.ok_or_else(|| Error::not_found("this sign-in has ended: begin again"))?.approval.clone();
        if approval.decision.is_some() {
            self.0.remove(&code);
        }
        Ok(approval)
    }

    fn poll(&mut self, secret: &[u8; 32], new: Approval) -> Result<Approval> {
        let (code, secret, now) = (ApprovalCode::of(secret), blake3::hash(secret), new.started);
        if !self.0.contains_key(&code) {
            check_label(&new.device)?;
            self.0.retain(|_, known| known.is_there(now));
            let neighbours = self.0.values().filter(|known| known.approval.from == new.from).count();
            if self.0.len() >= APPROVAL_COUNT_MAX || neighbours >= APPROVAL_PER_ADDRESS_COUNT_MAX {
                return Err(Error::conflict(
                    "too many devices are waiting to sign in: try again in a minute",
                ));
            }
        }
        let known = self.0.entry(code).or_insert(WaitingDevice { secret, polled: now, approval: new });
        if known.secret != secret {
            return Err(Error::conflict("another device has this code: begin again"));
        }
        known.polled = now;
        Ok(known.approval.clone())
    }
}

#[cfg(test)]
mod tests {
    use proto::accounts::DeviceToken;
    use proto::approvals::Decision;
    use types::{DeviceId, ErrorKind};

    use super::*;

    const APPROVED: Decision = Decision::Approved(DeviceToken { id: DeviceId(1), secret: [9; 32] });

    fn poll(secret: u8, address: u8) -> TrackApproval {
        TrackApproval::Poll {
            secret: [secret; 32],
            device: "laptop".into(),
            from: [10, 0, 0, address].into(),
        }
    }

    fn refusal(result: Result<Approval>) -> Option<ErrorKind> {
        result.err().map(|error| error.kind())
    }

    #[test]
    fn only_the_device_learns_the_decision_and_only_the_first_counts() {
        let (mut waiting, code) = (WaitingDevices::default(), ApprovalCode::of(&[1; 32]));
        let mut track = |request| waiting.track(Millis(0), request);
        assert_eq!(refusal(track(TrackApproval::Find(code))), Some(ErrorKind::NotFound));
        assert!(track(poll(1, 1)).unwrap().decision.is_none());
        assert_eq!(track(TrackApproval::Find(code)).unwrap().device, "laptop");
        for _retry in 0..2 {
            assert_eq!(refusal(track(TrackApproval::Decide(code, APPROVED))), None);
        }
        assert_eq!(refusal(track(TrackApproval::Decide(code, Decision::Denied))), Some(ErrorKind::NotFound));
        assert_eq!(refusal(track(TrackApproval::Find(code))), Some(ErrorKind::NotFound));
        assert!(track(poll(2, 1)).unwrap().decision.is_none());
        assert!(track(poll(1, 2)).unwrap().decision == Some(APPROVED), "also from another network");
    }

    #[test]
    fn devices_that_have_gone_cannot_be_approved_and_free_their_places() {
        let mut waiting = WaitingDevices::default();
        for secret in 0..APPROVAL_PER_ADDRESS_COUNT_MAX {
            assert_eq!(refusal(waiting.track(Millis(0), poll(secret as u8, 1))), None);
        }
        assert_eq!(refusal(waiting.track(Millis(0), poll(255, 1))), Some(ErrorKind::Conflict));
        assert_eq!(refusal(waiting.track(Millis(0), poll(254, 2))), None);
        let (later, approve) = (
            Millis(APPROVAL_SILENCE_MS_MAX + 1),
            TrackApproval::Decide(ApprovalCode::of(&[0; 32]), APPROVED),
        );
        assert_eq!(refusal(waiting.track(later, approve)), Some(ErrorKind::NotFound));
        assert_eq!(refusal(waiting.track(later, poll(255, 1))), None);
    }
}
