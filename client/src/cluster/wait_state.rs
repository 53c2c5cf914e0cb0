//! What a device remembers between its waits.

use std::collections::BTreeMap;

use env::time::Instant;
use proto::notices::{FolderNews, WatchFolder};
use tokio::sync::oneshot;
use types::{InodeId, NamespaceId, NodeId, Result};

/// How a folder's wait at a node has ended.
pub(crate) enum Waited {
    News(Box<FolderNews>),
    Unchanged,
    /// The caller must poll a voter.
    Declined,
}

#[derive(Default)]
pub(super) struct Waits {
    /// They join the next request.
    pub gathered: Vec<Waiter>,
    pub marks: BTreeMap<(NamespaceId, Option<InodeId>), u64>,
    pub node: Option<NodeId>,
    /// All requests end at this time, so that those which news have split up become one again.
    pub round_end: Option<Instant>,
    /// Until when a node keeps this device informed.
    pub informed_until: Option<Instant>,
    pub declined_until: Option<Instant>,
    /// In a row, and when the last was.
    pub tcp_failures: Option<(u32, Instant)>,
}

pub(super) struct Waiter {
    pub folder: WatchFolder,
    pub deadline: Instant,
    pub reply: oneshot::Sender<Result<Waited>>,
}

impl Waiter {
    pub(super) fn key(&self) -> (NamespaceId, Option<InodeId>) {
        (self.folder.follow.pull.namespace, self.folder.top)
    }
}
