//! Requests about one node's own replicas and disks.

use bytes::Bytes;
use net::Request;
use proto::cluster::{FetchDigest, PartitionDigest};
use proto::disks::{AdoptDisk, ControlScrub, DiskAdopted, FetchHealing, Healing, Scrubbed};
use types::limits::{DISK_ADOPT_TIMEOUT, LEADER_ATTEMPT_TIMEOUT};
use types::{NodeId, PartitionId, Result};

use super::Cluster;
use crate::limits::DIGEST_TIMEOUT;

impl Cluster {
    /// Fetches the digest of one node's replica of a partition. Administrators only.
    pub async fn fetch_digest(&self, node: NodeId, partition: PartitionId) -> Result<PartitionDigest> {
        let request = Request::of(&FetchDigest { partition }, Bytes::new());
        self.call_node(node, request, DIGEST_TIMEOUT).await?.answer::<FetchDigest>()
    }

    /// Gives a node a directory to use as a disk. Administrators only.
    pub async fn adopt_disk(&self, node: NodeId, path: String) -> Result<DiskAdopted> {
        let left = self.deadline.max(DISK_ADOPT_TIMEOUT * 2);
        self.call_node(node, Request::of(&AdoptDisk { path }, Bytes::new()), left)
            .await?
            .answer::<AdoptDisk>()
    }

    /// Controls a node's scrub and returns its progress. Administrators only.
    pub async fn control_scrub(&self, node: NodeId, question: ControlScrub) -> Result<Scrubbed> {
        let request = Request::of(&question, Bytes::new());
        self.call_node(node, request, LEADER_ATTEMPT_TIMEOUT).await?.answer::<ControlScrub>()
    }

    /// Fetches a node's repair progress.
    pub async fn fetch_healing(&self, node: NodeId) -> Result<Healing> {
        let request = Request::of(&FetchHealing {}, Bytes::new());
        self.call_node(node, request, LEADER_ATTEMPT_TIMEOUT).await?.answer::<FetchHealing>()
    }
}
