//! Side-by-side results. Pure.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use crate::figure::{cell, median, number};

/// A row of the table, in the table's order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Metric {
    /// Single-file commits per second with this many clients.
    Rate(usize),
    /// Median commit latency in milliseconds.
    P50(usize),
    /// p99 commit latency in milliseconds.
    P99(usize),
    /// CPU seconds of the servers per 1,000 commits.
    Cpu(usize),
    /// Files committed per second in batches.
    BatchRate,
    /// p99 batch latency in milliseconds.
    BatchP99,
    /// CPU seconds per 1,000 files committed in batches.
    BatchCpu,
    /// Files per second while the store was filled.
    Fill,
    /// Median latency of a full listing, in milliseconds.
    ListP50,
    /// p99 latency of a full listing, in milliseconds.
    ListP99,
    /// Median latency of the first page, in milliseconds.
    PageP50,
    /// p99 latency of the first page, in milliseconds.
    PageP99,
    /// Server memory in MB with all files stored.
    Memory,
    /// Seconds from starting the killed servers to the first page of a directory.
    Restart,
    /// Server memory in MB after the restart.
    MemoryAfter,
}

/// Everything that was measured.
pub struct Comparison {
    /// The systems; ours is the first.
    systems: Vec<&'static str>,
    /// Number of files in the store, in a directory and in a page.
    counts: [usize; 3],
    samples: BTreeMap<Metric, Vec<Vec<f64>>>,
}

impl Comparison {
    /// Creates an empty comparison. `counts` are the numbers of files in the store, in a directory and in a
    /// page.
    pub fn new(systems: Vec<&'static str>, counts: [usize; 3]) -> Self {
        Self { systems, counts, samples: BTreeMap::new() }
    }

    /// Adds a sample for a system.
    pub fn add(&mut self, metric: Metric, system: usize, value: f64) {
        let all = self.samples.entry(metric).or_insert_with(|| vec![Vec::new(); self.systems.len()]);
        all[system].push(value);
    }

    /// A Markdown table with the ratio to each peer.
    pub fn render(&self) -> String {
        let mut text = String::new();
        let peers = &self.systems[1..];
        let heads: Vec<String> = self.systems.iter().map(|name| format!(" {name} |")).collect();
        let ratios: Vec<String> = peers.iter().map(|name| format!(" to {name} |")).collect();
        let _ = writeln!(text, "| | unit |{}{}", heads.concat(), ratios.concat());
        let _ = writeln!(text, "|---|---|{}", "---:|".repeat(heads.len() + ratios.len()));
        for (metric, all) in &self.samples {
            let cells: Vec<String> = all.iter().map(|samples| format!(" {} |", cell(samples))).collect();
            let ratios: Vec<String> = (1..all.len())
                .map(|peer| format!(" {} |", self.ratio(*metric, peer).map_or(String::new(), times)))
                .collect();
            let (title, unit) = self.title(*metric);
            let _ = writeln!(text, "| {title} | {unit} |{}{}", cells.concat(), ratios.concat());
        }
        text
    }

    /// Our advantage over a peer, as a factor. Higher is better for rates, lower for everything else.
    fn ratio(&self, metric: Metric, peer: usize) -> Option<f64> {
        let median_of = |system: usize| {
            let samples = self.samples.get(&metric)?.get(system).filter(|samples| !samples.is_empty())?;
            Some(median(samples))
        };
        let (ours_median, theirs_median) = (median_of(0)?, median_of(peer)?);
        let is_rate = matches!(metric, Metric::Rate(_) | Metric::BatchRate | Metric::Fill);
        let ratio = if is_rate { ours_median / theirs_median } else { theirs_median / ours_median };
        ratio.is_finite().then_some(ratio)
    }

    fn title(&self, metric: Metric) -> (String, &'static str) {
        let [files, in_dir, in_page] = self.counts;
        let clients = |n: usize| format!("{n} client{}", if n == 1 { "" } else { "s" });
        match metric {
            Metric::Rate(n) => (format!("commits, {}", clients(n)), "per s"),
            Metric::P50(n) => (format!("commit, {}: p50", clients(n)), "ms"),
            Metric::P99(n) => (format!("commit, {}: p99", clients(n)), "ms"),
            Metric::Cpu(n) => (format!("servers' processor time, {}", clients(n)), "s per 1000"),
            Metric::BatchRate => ("commits in batches, 4 clients".to_owned(), "per s"),
            Metric::BatchP99 => ("batch: p99".to_owned(), "ms"),
            Metric::BatchCpu => ("servers' processor time in batches".to_owned(), "s per 1000"),
            Metric::Fill => (format!("filling with {files} files in batches"), "per s"),
            Metric::ListP50 => (format!("list {in_dir} entries: p50"), "ms"),
            Metric::ListP99 => (format!("list {in_dir} entries: p99"), "ms"),
            Metric::PageP50 => (format!("first page of {in_page}: p50"), "ms"),
            Metric::PageP99 => (format!("first page of {in_page}: p99"), "ms"),
            Metric::Memory => (format!("memory with {files} files"), "MB"),
            Metric::Restart => ("restart until the first answer".to_owned(), "s"),
            Metric::MemoryAfter => ("memory after that".to_owned(), "MB"),
        }
    }
}

fn times(ratio: f64) -> String {
    format!("{}x", number(ratio))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn results() -> Comparison {
        let mut results = Comparison::new(vec!["CloudSync", "etcd", "PostgreSQL"], [1000, 100, 10]);
        for (system, rate, p99, batch) in
            [(0, 300.0, 8.0, 4000.0), (1, 100.0, 4.0, 1000.0), (2, 200.0, 2.0, 1500.0)]
        {
            results.add(Metric::Rate(64), system, rate);
            results.add(Metric::P99(256), system, p99);
            results.add(Metric::BatchRate, system, batch);
        }
        results.add(Metric::Restart, 0, 4.0);
        results
    }

    #[test]
    fn systems_are_shown_side_by_side() {
        let want = "| | unit | CloudSync | etcd | PostgreSQL | to etcd | to PostgreSQL |\n\
                    |---|---|---:|---:|---:|---:|---:|\n\
                    | commits, 64 clients | per s | 300 | 100 | 200 | 3.00x | 1.50x |\n\
                    | commit, 256 clients: p99 | ms | 8.00 | 4.00 | 2.00 | 0.50x | 0.25x |\n\
                    | commits in batches, 4 clients | per s | 4000 | 1000 | 1500 | 4.00x | 2.67x |\n\
                    | restart until the first answer | s | 4.00 |  |  |  |  |\n";
        assert_eq!(results().render(), want);
    }

    #[test]
    fn a_single_system_has_no_comparison() {
        let mut alone = Comparison::new(vec!["CloudSync"], [1, 1, 1]);
        alone.add(Metric::Rate(1), 0, 10.0);
        alone.add(Metric::Rate(1), 0, 20.0);
        assert!(alone.render().ends_with("| commits, 1 client | per s | 15.0 (10.0..20.0) |\n"));
    }
}
