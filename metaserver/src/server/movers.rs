//! Carries a mover's session between the partitions of a move, so that each judges them as for a request of their own.

use std::net::SocketAddr;
use std::sync::Arc;

use access::acting_node;
use bytes::Bytes;
use net::Caller;
use proto::audit::Actor;
use proto::indexing::Requestor;
use proto::session_token::SessionScope;
use types::{Login, Result};

use super::core::Metaserver;

/// A requestor, and what that leaves out.
type Packed = (Requestor, SessionScope, Option<Login>, Option<Actor>, SocketAddr);

pub(super) fn pack(caller: &Caller) -> Bytes {
    let pass = caller.pass.as_deref();
    let packed: Packed = (
        Requestor::new(caller.who()),
        pass.map(|pass| pass.scope).unwrap_or_default(),
        pass.and_then(|pass| pass.recipient.clone()),
        caller.acts_for.as_deref().cloned(),
        caller.address,
    );
    proto::encode(&packed)
}

/// Only a metaserver can vouch for a mover.
pub(super) fn unpack(server: &Metaserver, node: &Caller, mover: &[u8]) -> Result<Caller> {
    server.require_meta_node(acting_node(&node.identity)?)?;
    let (requestor, scope, recipient, actor, address): Packed = proto::decode(mover)?;
    let (identity, mut pass) = requestor.into_parts();
    if let Some(pass) = &mut pass {
        (pass.scope, pass.recipient) = (scope, recipient);
    }
    Ok(Caller { identity, pass: pass.map(Arc::new), acts_for: actor.map(Arc::new), address, ..node.clone() })
}
