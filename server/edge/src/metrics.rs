//! An edge's counters, and their Prometheus text.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

/// A value that tasks share.
#[derive(Debug, Default)]
pub struct Counter(AtomicU64);

impl Counter {
    pub fn add(&self, count: usize) {
        self.0.fetch_add(count as u64, Relaxed);
    }

    pub fn get(&self) -> u64 {
        self.0.load(Relaxed)
    }
}

/// Totals since the process started; [`Metrics::text`] describes each.
#[derive(Debug, Default)]
pub struct Metrics {
    pub served_bytes: Counter,
    pub origin_reads: Counter,
    pub origin_bytes: Counter,
    pub evictions: Counter,
    pub damaged: Counter,
    pub write_failures: Counter,
    pub http_requests: Counter,
    pub http_failures: Counter,
}

impl Metrics {
    /// Renders the counters and the given gauges: name, help and value.
    pub fn text(&self, gauges: &[(&str, &str, u64)]) -> String {
        let counters = [
            ("served_bytes_total", "Bytes read through the cache, hits and misses", self.served_bytes.get()),
            ("origin_reads_total", "Chunks fetched from the cluster", self.origin_reads.get()),
            ("origin_bytes_total", "Bytes of the chunks fetched from the cluster", self.origin_bytes.get()),
            ("evictions_total", "Chunks removed to make room", self.evictions.get()),
            ("damaged_total", "Cached chunks that were unreadable or damaged", self.damaged.get()),
            (
                "write_failures_total",
                "Chunks not kept because the disk was full, slow or failing",
                self.write_failures.get(),
            ),
            ("http_requests_total", "S3 and web requests", self.http_requests.get()),
            (
                "http_failures_total",
                "Requests that the edge itself answered with 503",
                self.http_failures.get(),
            ),
        ];
        let family = |kind: &str, (name, help, value): &(&str, &str, u64)| {
            let name = format!("cloudsync_edge_{name}");
            format!("# HELP {name} {help}.\n# TYPE {name} {kind}\n{name} {value}\n")
        };
        counters
            .iter()
            .map(|row| family("counter", row))
            .chain(gauges.iter().map(|row| family("gauge", row)))
            .collect()
    }
}
