//! Benchmarks space reclamation: marking, GC cycles, compaction, and their effect on user latency.
//!
//! Owns: what is measured and in which order.
//! Knows nothing of: garbage detection.

mod compact;
mod cycles;
mod history;
mod marks;

use types::Result;

use crate::context::Bench;
use crate::figure::Figure;

/// Measures everything.
pub async fn measure(bench: &Bench) -> Result<Vec<Figure>> {
    let mut figures = marks::measure(bench).await?;
    figures.extend(compact::measure(bench).await?);
    figures.extend(Box::pin(cycles::measure(bench)).await?);
    figures.extend(Box::pin(history::measure(bench)).await?);
    Ok(figures)
}
