//! Names, in each of a node's requests, the caller whom a bucket's policy or an ACL has admitted (I-AUDIT).

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use net::{Dial, Reply, Request, Target};
use proto::Method;
use proto::audit::Actor;
use proto::session_token::{AskFor, Represented};
use types::{NodeId, Result};

use super::Cluster;

impl Cluster {
    /// A node's view whose requests have the node's rights and this caller's name. It is cheap enough to make for one
    /// request.
    pub fn for_admitted(&self, actor: Actor) -> Self {
        let dial = Arc::new(AdmittedDial { node: self.dial.clone(), actor });
        Self { leaders: self.leaders.clone(), ..self.for_caller(dial, self.deadline) }
    }
}

struct AdmittedDial {
    node: Arc<dyn Dial>,
    actor: Actor,
}

#[async_trait]
impl Dial for AdmittedDial {
    async fn call(&self, target: &Target, request: Request, timeout: Duration) -> Result<Reply> {
        let Request { method, header, body } = request;
        let named = AskFor { who: Represented::Admitted(self.actor.clone()), method, header };
        let named = Request { method: Method::AskFor as u16, header: proto::encode(&named), body };
        self.node.call(target, named, timeout).await
    }

    fn own_node(&self) -> Option<NodeId> {
        self.node.own_node()
    }
}
