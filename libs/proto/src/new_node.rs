//! What a node says of itself when it founds, joins or reclaims its place in a cluster.

use std::net::SocketAddr;

use serde::{Deserialize, Serialize};
use types::StoreUuid;

use crate::map::Role;

/// A joining node's description.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewNode {
    /// Its [`crate::location::Location`].
    pub zone: String,
    /// The node's roles.
    pub roles: Vec<Role>,
    /// Its native protocol address.
    pub native: SocketAddr,
    /// Its gRPC address.
    pub control: SocketAddr,
    /// Its metadata store, on a meta node.
    pub store: Option<StoreUuid>,
}
