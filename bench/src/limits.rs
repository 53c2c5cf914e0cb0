//! The machine's raw disk, network and CPU limits, each measured without CloudSync.

mod disk;
mod kernel;
mod network;
pub mod passes;

use types::Result;

use crate::context::{Bench, log_progress};
use crate::figure::Figure;

pub use disk::AMPLIFICATION;
pub use kernel::Kernel;

/// The raw limits measured in one run.
pub struct Limits {
    /// Write throughput to six files, with an fdatasync after every 1 MiB, in MB/s.
    pub disk: Figure,
    /// Six files written with page cache eviction, MB/s.
    pub disk_uncached: Figure,
    /// Like `disk`, but with a single file.
    pub disk_single: Figure,
    /// Number of 4 KiB appends per second, with an fdatasync after each.
    pub disk_syncs: Figure,
    /// QUIC throughput with 1 MiB requests, in MB/s.
    pub quic_in: Figure,
    /// QUIC throughput with 1 MiB responses, in MB/s.
    pub quic_out: Figure,
    /// Throughput of TLS over TCP, as used between nodes, in MB/s.
    pub tcp_in: Figure,
    /// Throughput of chunking, hashing and encoding in sequence on one core, in MB/s.
    pub cpu: Figure,
    /// CPU seconds per GB, by step.
    pub kernels: Vec<(Kernel, Figure)>,
}

impl Limits {
    /// All figures, in the order of the table.
    pub fn figures(&self) -> Vec<&Figure> {
        vec![
            &self.disk,
            &self.disk_uncached,
            &self.disk_single,
            &self.disk_syncs,
            &self.quic_in,
            &self.quic_out,
            &self.tcp_in,
            &self.cpu,
        ]
    }
}

/// Measures all limits, `runs` times each.
pub async fn measure(bench: &Bench) -> Result<Limits> {
    log_progress("measuring the raw limits: disk, network, arithmetic");
    let disk = disk::measure(bench).await?;
    let network = network::measure(bench).await?;
    let arithmetic = kernel::measure(bench).await?;
    let mut kernels = arithmetic.steps;
    kernels.push((Kernel::Disk, disk.cpu));
    kernels.push((Kernel::Quic, network.quic_cpu));
    kernels.push((Kernel::Tcp, network.tcp_cpu));
    Ok(Limits {
        disk: disk.six,
        disk_uncached: disk.uncached,
        disk_single: disk.single,
        disk_syncs: disk.syncs,
        quic_in: network.quic_in,
        quic_out: network.quic_out,
        tcp_in: network.tcp_in,
        cpu: arithmetic.chain,
        kernels,
    })
}

/// Measures only node-to-node throughput with 1 MiB requests, in MB/s.
pub async fn measure_tcp(bench: &Bench) -> Result<Figure> {
    network::measure_tcp(bench).await
}
