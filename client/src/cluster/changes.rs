//! The attempts at an audited change. They share an id, by which a leader gives a retry the reply that its caller has missed.

use access::{AuditDuty, duties_of};
use bytes::Bytes;
use env::Random;
use net::Request;
use proto::Method;
use types::{Error, ErrorKind};

/// What is known about the attempts of one request.
pub(super) struct ChangeAttempts {
    is_change: bool,
    is_in_doubt: bool,
}

impl ChangeAttempts {
    /// Gives a change its id. Writes to files carry their own, and each sign-in counts.
    pub(super) fn begin(request: &mut Request, random: &Random) -> Self {
        let is_change = Method::from_number(request.method).is_some_and(|method| {
            method != Method::SignIn && matches!(duties_of(method).0, AuditDuty::Entries(_))
        });
        if is_change {
            let id: [u8; 16] = random.bytes();
            request.body = Bytes::copy_from_slice(&id);
        }
        Self { is_change, is_in_doubt: false }
    }

    pub(super) fn note_failure(&mut self, error: &Error) {
        self.is_in_doubt |= self.is_change && error.kind() == ErrorKind::Unavailable;
    }

    /// A new leader does not know the replies of the last one, so it may refuse a change for having been made.
    pub(super) fn explain(&self, refusal: Error) -> Error {
        match refusal.kind() {
            ErrorKind::NotFound | ErrorKind::Exists | ErrorKind::Conflict if self.is_in_doubt => {
                refusal.context("an earlier attempt got no answer, and may have made the change")
            }
            _ => refusal,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::{Arc, Mutex};
    use std::time::Duration;

    use async_trait::async_trait;
    use env::Env;
    use net::{Dial, Reply, Target, Transport};
    use proto::disks::RemoveDisk;
    use tokio::sync::watch;
    use types::{DiskId, Result};

    use super::*;
    use crate::cluster::{Cluster, Endpoints};

    /// Its first reply is lost, and it refuses all later removals. It records their bodies.
    #[derive(Default)]
    struct ForgetfulNode(Mutex<Vec<Bytes>>);

    #[async_trait]
    impl Dial for ForgetfulNode {
        async fn call(&self, _: &Target, request: Request, _: Duration) -> Result<Reply> {
            if request.method != Method::RemoveDisk as u16 {
                return Err(Error::unavailable("no reply"));
            }
            let mut bodies = self.0.lock().unwrap();
            bodies.push(request.body);
            Err(if bodies.len() == 1 { Error::unavailable("no reply") } else { Error::not_found("no disk") })
        }
    }

    #[tokio::test(start_paused = true)]
    async fn attempts_share_an_id_and_a_refusal_mentions_one_that_got_no_answer() {
        let node = Arc::new(ForgetfulNode::default());
        let endpoints = Endpoints { addresses: Vec::new(), transport: Transport::Tcp };
        let (map, _) = watch::channel(Arc::new(crate::testing::status(1).map));
        let cluster = Cluster::new(Env::simulated(1), node.clone(), endpoints, map, Duration::from_secs(30));
        let remove = RemoveDisk { disk: DiskId(2), force: true, dry_run: false };
        for said in ["an earlier attempt got no answer, and may have made the change: no disk", "no disk"] {
            assert_eq!(cluster.ask_root(&remove).await.unwrap_err().message(), said);
        }
        let bodies = node.0.lock().unwrap();
        assert_eq!((bodies.len(), bodies[0].len()), (3, 16));
        assert!(bodies[0] == bodies[1] && bodies[1] != bodies[2], "{bodies:?}");
    }
}
