//! Benchmark sizes and counts. Pure.

mod block;

use std::time::Duration;

use types::limits::{GIB, KIB, MIB};

pub use block::BlockPlan;

/// A part that can be measured on its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Part {
    /// Disk, network and CPU without CloudSync
    Limits,
    /// The CPU time that a put and a get through S3 cannot do without
    Passes,
    /// Eight nodes, 4+2
    Cluster,
    /// One process, six disks, 4+2
    Embedded,
    /// Metadata on three nodes, compared with etcd and PostgreSQL
    Meta,
    /// Accounts and permissions on three nodes, compared with PostgreSQL
    People,
    /// Listings, live updates and downloads through the web API
    Web,
    /// Marking, garbage collection, compaction, long histories
    Space,
    /// The map of 1,000 nodes with 12,000 disks, without running them
    Map,
    /// Disks and chunks: coding, one disk through its engine, faults and repair on eight nodes
    Block,
}

/// Sizes and counts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Plan {
    /// Number of runs.
    pub runs: usize,
    /// Number of bytes that a network probe transfers.
    pub probe_size: u64,
    /// Input size of the CPU measurements.
    pub kernel_size: usize,
    /// Size of the large file in bytes.
    pub file_size: u64,
    /// Number of small files.
    pub small_count: usize,
    /// Size of each small file in bytes.
    pub small_size: usize,
    /// Concurrent client counts for the commit benchmark, one measurement each.
    pub commit_clients: Vec<usize>,
    /// How long they commit.
    pub commit_time: Duration,
    /// How long clients write before and after the leader is killed.
    pub failover_time: (Duration, Duration),
    /// Number of files stored for the metadata listing, memory and restart measurements.
    pub meta_files: usize,
    /// Number of those files in each directory.
    pub meta_dir_count: usize,
    /// Number of users in one bulk grant.
    pub people_count: usize,
    /// Number of grants on the namespace used for permission queries.
    pub grant_count: usize,
    /// Number of entries in the folder that browsers list.
    pub folder_count: usize,
    /// Number of browsers with a live connection.
    pub live_count: usize,
    /// Size in bytes of the file that browsers download.
    pub download_size: usize,
    /// Number of rows to mark.
    pub mark_count: u64,
    /// Number of chunks in the garbage collection benchmark.
    pub collect_count: usize,
    /// Number of bytes on the disk to be compacted.
    pub compact_size: usize,
    /// Number of versions in the long history.
    pub version_count: usize,
    /// Number of nodes in the large map.
    pub map_node_count: u64,
    /// Whether etcd and PostgreSQL are measured, too.
    pub peers: bool,
    /// Whether commits are traced instead of compared.
    pub trace: bool,
    /// Block layer parameters.
    pub block: BlockPlan,
    /// Whether the sizes are large enough to measure speed.
    pub is_full: bool,
    parts: Vec<Part>,
}

const ALL: [Part; 10] = [
    Part::Limits,
    Part::Passes,
    Part::Cluster,
    Part::Embedded,
    Part::Meta,
    Part::People,
    Part::Web,
    Part::Space,
    Part::Map,
    Part::Block,
];
/// Disk space per file's metadata, across all replicas and logs of the three systems.
const META_SPACE: u64 = 10 * KIB as u64;

impl Plan {
    /// The plan of `make bench`.
    pub fn full(runs: usize) -> Self {
        Self {
            runs,
            probe_size: GIB / 2,
            kernel_size: 64 * MIB,
            file_size: GIB,
            small_count: 10_000,
            small_size: 4 * KIB,
            commit_clients: vec![1, 64, 256],
            commit_time: Duration::from_secs(3),
            failover_time: (Duration::from_secs(1), Duration::from_secs(8)),
            meta_files: 1_000_000,
            meta_dir_count: 10_000,
            people_count: 1_000,
            grant_count: 10_000,
            folder_count: 100_000,
            live_count: 3_000,
            download_size: 256 * MIB,
            mark_count: 50_000_000,
            collect_count: 40_000,
            compact_size: 512 * MIB,
            version_count: 10_000,
            map_node_count: 1_000,
            peers: true,
            trace: false,
            block: BlockPlan::full(),
            is_full: true,
            parts: ALL.to_vec(),
        }
    }

    /// A plan that runs everything once, in a few seconds.
    pub fn smoke() -> Self {
        Self {
            runs: 1,
            probe_size: 8 * MIB as u64,
            kernel_size: 4 * MIB,
            file_size: 20 * MIB as u64,
            small_count: 100,
            small_size: 4 * KIB,
            commit_clients: vec![1, 8],
            commit_time: Duration::from_millis(200),
            failover_time: (Duration::from_millis(100), Duration::from_secs(3)),
            meta_files: 1_000,
            meta_dir_count: 600,
            people_count: 10,
            grant_count: 20,
            folder_count: 600,
            live_count: 20,
            download_size: 4 * MIB,
            mark_count: 100_000,
            collect_count: 200,
            compact_size: 32 * MIB,
            version_count: 600,
            map_node_count: 20,
            peers: false,
            trace: false,
            block: BlockPlan::smoke(),
            is_full: false,
            parts: ALL.to_vec(),
        }
    }

    /// Restricts the plan to these parts; an empty list selects all.
    #[must_use]
    pub fn only(mut self, parts: &[Part]) -> Self {
        if !parts.is_empty() {
            self.parts = parts.to_vec();
        }
        self
    }

    /// Sets the number of metadata files.
    #[must_use]
    pub fn with_meta_files(mut self, count: Option<usize>) -> Self {
        self.meta_files = count.unwrap_or(self.meta_files);
        self
    }

    /// Sets the record count for the index rebuild.
    #[must_use]
    pub fn with_block_records(mut self, count: Option<usize>) -> Self {
        self.block.record_count = count.unwrap_or(self.block.record_count);
        self
    }

    /// Whether this part is selected.
    pub fn has(&self, part: Part) -> bool {
        self.parts.contains(&part)
    }

    /// Peak disk usage. Uploaded data stays until its cluster is removed, the disk probe writes three times
    /// as much, the local file exists twice, and logs and databases need space too.
    pub fn space_needed(&self) -> u64 {
        let stripes = self.file_size * 3 / 2 * self.runs as u64;
        let has_files = [Part::Limits, Part::Cluster, Part::Embedded].iter().any(|part| self.has(*part));
        let files = if has_files { 3 * stripes + 2 * self.file_size } else { 0 };
        let meta = if self.has(Part::Meta) { META_SPACE * self.meta_files as u64 } else { 0 };
        let block = if self.has(Part::Block) { self.block.space_needed(self.runs) } else { 0 };
        files.max(block) + 2 * GIB + meta
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn naming_no_part_means_all() {
        assert!(ALL.iter().all(|part| Plan::smoke().only(&[]).has(*part)));
        let one = Plan::smoke().only(&[Part::Cluster]);
        assert!(one.has(Part::Cluster) && !one.has(Part::Limits) && !one.has(Part::Embedded));
    }

    #[test]
    fn the_full_plan_has_the_documented_sizes() {
        let plan = Plan::full(3);
        assert_eq!((plan.file_size, plan.small_count, plan.small_size), (GIB, 10_000, 4096));
        assert_eq!(plan.commit_clients, [1, 64, 256]);
        assert!(plan.space_needed() > 6 * GIB);
        assert!(plan.clone().only(&[Part::Block]).space_needed() < plan.space_needed());
    }
}
