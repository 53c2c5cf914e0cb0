//! Who is behind a connection that comes through a tunnel. Password limits and the audit log need that address.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::sync::Mutex;

use bytes::Bytes;
use proto::approvals::AnnounceTunnel;
use types::{Error, Result};

use crate::limits::ANNOUNCED_TUNNEL_COUNT_MAX;
use crate::{Caller, Reply, Request, Transport};

/// The tunnels that other nodes have announced and whose hello is still to come.
#[derive(Default)]
pub(crate) struct AnnouncedTunnels(Mutex<VecDeque<AnnounceTunnel>>);

impl AnnouncedTunnels {
    /// Handles an announcement. Nodes only.
    pub(crate) fn announce(&self, caller: &Caller, request: &Request) -> Result<Reply> {
        if !caller.identity.is_node() {
            return Err(Error::denied("only a node can say who is behind a connection"));
        }
        let tunnel: AnnounceTunnel = proto::decode(&request.header)?;
        let mut tunnels = self.0.lock().expect("lock poisoned");
        tunnels.retain(|known| known.relay != tunnel.relay);
        if tunnels.len() == ANNOUNCED_TUNNEL_COUNT_MAX {
            tunnels.pop_front();
        }
        tunnels.push_back(tunnel);
        Ok(Reply { header: proto::encode(&()), body: Bytes::new() })
    }

    /// Gives a caller its own address in place of the relay's.
    pub(crate) fn trace(&self, caller: Caller) -> Caller {
        let mut tunnels = self.0.lock().expect("lock poisoned");
        let from = SocketAddr::new(caller.address.ip().to_canonical(), caller.address.port());
        let at = tunnels.iter().position(|tunnel| tunnel.relay == from && caller.transport == Transport::Tcp);
        match at.and_then(|at| tunnels.remove(at)) {
            Some(tunnel) => Caller { address: SocketAddr::new(tunnel.client, from.port()), ..caller },
            None => caller,
        }
    }
}

#[cfg(test)]
mod tests {
    use types::{ErrorKind, Identity, NodeId};

    use super::*;

    #[test]
    fn only_a_node_can_name_the_client_and_only_for_one_connection() {
        let (relay, client) = ("10.0.0.1:5000".parse().unwrap(), "203.0.113.7".parse().unwrap());
        let caller = |identity| Caller {
            identity,
            pass: None,
            acts_for: None,
            address: relay,
            transport: Transport::Tcp,
            is_in_process: false,
        };
        let (tunnels, request) =
            (AnnouncedTunnels::default(), Request::of(&AnnounceTunnel { relay, client }, Bytes::new()));
        let seen = || tunnels.trace(caller(Identity::Anonymous)).address.ip();

        let refused = tunnels.announce(&caller(Identity::Admin("ann".into())), &request);
        assert_eq!((refused.unwrap_err().kind(), seen()), (ErrorKind::Denied, relay.ip()));
        tunnels.announce(&caller(Identity::Node(NodeId(1))), &request).unwrap();
        assert_eq!([seen(), seen()], [client, relay.ip()]);
    }
}
