//! Block layer benchmarks, each against its raw limit: erasure coding, a single disk, and cluster chunk I/O.
//!
//! Owns: what is measured and in which order.
//! Knows nothing of: disk and cluster internals.

mod append;
mod chunks;
mod cluster;
mod coding;
mod filter;
mod have;
mod index;
pub mod own_disk;
mod reads;
mod recorder;
mod repair;
mod segment_files;
mod slow;
mod table;

use types::Result;

use crate::context::Bench;
use crate::limits;
pub use index::occupy;
use repair::Speeds;
pub use table::Section;

/// Measures everything.
pub async fn measure(bench: &Bench) -> Result<Vec<Section>> {
    let coding = coding::measure(bench).await?;
    let append = append::measure(bench).await?;
    let reads = reads::measure(bench).await?;
    let index = index::measure(bench).await?;
    let speeds = Speeds {
        network: limits::measure_tcp(bench).await?.median(),
        append: append.limit,
        read: reads.limit,
        rebuild: coding.rebuild,
    };
    let mut sections = vec![coding.section, append.section, reads.section, index];
    sections.extend(Box::pin(cluster::measure(bench, speeds)).await?);
    Ok(sections)
}
