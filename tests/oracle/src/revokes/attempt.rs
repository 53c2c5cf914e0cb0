//! Access attempts made after a revocation, and their results.

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use types::{ErrorKind, NodeId, Result};

/// A revocable prerequisite for access.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Right {
    /// The reader may use the namespace.
    Grant,
    /// The reader is in a group that has access.
    Membership,
    /// The reader's device is signed in.
    Device,
    /// The reader's account is not disabled.
    Account,
}

impl Right {
    /// Every kind of revocation.
    pub const ALL: [Self; 4] = [Self::Membership, Self::Grant, Self::Device, Self::Account];
}

/// The kind of access attempted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AccessKind {
    /// A metadata read.
    Metadata,
    /// A chunk read with an old ticket.
    Chunk,
    /// A sign-in request.
    SignIn,
}

/// An attempt made after a revocation was acknowledged.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attempt {
    /// The kind of access attempted.
    pub access_kind: AccessKind,
    /// The target node; `None` for any.
    pub node: Option<NodeId>,
    /// The revoked right.
    pub lost: Right,
    /// Time from the acknowledgement to the start of the attempt.
    pub after_ms: u64,
    /// Whether access was granted.
    pub is_granted: bool,
}

impl Attempt {
    /// Classifies a response. A timeout counts as neither granted nor denied.
    pub fn of<T>(
        access_kind: AccessKind,
        node: Option<NodeId>,
        lost: Right,
        after: Duration,
        answer: &Result<T>,
    ) -> Option<Self> {
        let is_granted = match answer {
            Ok(_) => true,
            Err(e) if e.kind() == ErrorKind::Denied => false,
            Err(_) => return None,
        };
        Some(Self { access_kind, node, lost, after_ms: after.as_millis() as u64, is_granted })
    }
}

impl fmt::Display for Attempt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Attempt { access_kind, node, lost, after_ms, .. } = self;
        write!(f, "{access_kind:?} tried")?;
        node.iter().try_for_each(|node| write!(f, " at node {node}"))?;
        write!(f, " {after_ms} ms after the revocation of {lost:?} was acknowledged")
    }
}
