//! Digests of local replicas, for comparing them across nodes (I-DET).

use std::sync::Arc;

use access::{Action, acting_node, authorize};
use net::Caller;
use proto::cluster::{FetchDigest, PartitionDigest};
use raft::State;
use tree::Halt;
use types::{Error, Result};

use super::core::Metaserver;

/// Computes digests of partitions, one at a time.
#[derive(Debug)]
pub(super) struct Digests {
    server: Arc<Metaserver>,
    digesting: tokio::sync::Mutex<()>,
}

impl Digests {
    pub(super) fn new(server: Arc<Metaserver>) -> Self {
        Self { server, digesting: tokio::sync::Mutex::default() }
    }

    /// Reads all rows of one snapshot; `Busy` while another digest is computed.
    pub(super) async fn fetch_digest(
        &self,
        caller: &Caller,
        request: FetchDigest,
    ) -> Result<PartitionDigest> {
        match acting_node(&caller.identity) {
            Ok(node) => self.server.require_meta_node(node)?,
            Err(_) => authorize(&caller.identity, Action::AdministerCluster)?,
        }
        let group = self.server.group(request.partition)?;
        let kind = self.server.map().partition(request.partition)?.kind;
        let busy = |_| Error::busy("this node is already computing a digest", 100);
        let _one = self.digesting.try_lock().map_err(busy)?;
        let compute = move |state: &State, applied| {
            let digest = tree::digest_of(kind, state).map_err(Halt::into_error)?;
            Ok(PartitionDigest { applied, digest: digest.to_bytes() })
        };
        env::task::blocking(move || group.read_snapshot(compute)).await
    }
}
