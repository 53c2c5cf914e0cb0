//! Access attempts on shared folders while permissions were stable, and their results.

use std::fmt;

use types::{ErrorCode, ErrorKind, NodeId, Result};

use super::rights::{Folder, Participant, ShareAction};

/// The route of an attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AccessRoute {
    /// By folder id, through a front end.
    Direct,
    /// Through a mount in the user's home.
    Mount,
    /// Directly at one node, possibly with an old session token.
    Node {
        /// The node's id.
        node: NodeId,
        /// A stale read was allowed.
        is_stale: bool,
    },
}

/// One access attempt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShareAttempt {
    /// The acting user.
    pub who: Participant,
    /// The target folder.
    pub folder: Folder,
    /// The attempted action.
    pub action: ShareAction,
    /// The route that the attempt took.
    pub route: AccessRoute,
    /// Whether the model allows it.
    pub is_allowed: bool,
    /// Whether it succeeded.
    pub is_done: bool,
    /// Time from the last acknowledged permission change to its start.
    pub after_ms: u64,
}

/// Classifies a response as success or denial; `None` if inconclusive.
pub fn decision<T>(is_allowed: bool, answer: &Result<T>) -> Option<bool> {
    match answer {
        Ok(_) => Some(true),
        // A renewed session token would succeed.
        Err(e) if is_allowed && e.code() == Some(ErrorCode::SignInAgain) => None,
        Err(e) if e.kind() == ErrorKind::Denied => Some(false),
        Err(_) => None,
    }
}

impl fmt::Display for ShareAttempt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { who, folder, action, route, after_ms, .. } = self;
        write!(
            f,
            "{who:?} tried to {action:?} in {folder:?} by {route:?}, {after_ms} ms after the last change"
        )
    }
}
