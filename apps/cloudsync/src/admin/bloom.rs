//! `admin bloom`: statistics for the chunk index's Bloom filters.

use commands::output::{Outcome, Table, size};
use device::Session;
use proto::index::FilterStats;
use serde_json::json;
use types::{PartitionId, Result};

/// Shows each filter's size and false-positive rate.
pub async fn status(session: &Session) -> Result<Outcome> {
    Ok(describe(&session.blocks().filters().await?))
}

fn describe(filters: &[(PartitionId, FilterStats)]) -> Outcome {
    let headings = [
        "partition",
        ">chunks",
        ">room for",
        ">memory",
        ">negatives",
        ">positives",
        ">false positives",
        ">false rate",
    ];
    let mut table = Table::new(&headings);
    let mut values = Vec::new();
    for (partition, stats) in filters {
        let FilterStats { chunks, capacity, size: bytes, negatives, positives, false_positives } = *stats;
        let rate = false_rate(stats);
        let shown = rate.map(|rate| format!("{:.2} %", rate * 100.0)).unwrap_or_default();
        table.row([
            partition.to_string(),
            chunks.to_string(),
            capacity.to_string(),
            size(bytes),
            negatives.to_string(),
            positives.to_string(),
            false_positives.to_string(),
            shown,
        ]);
        values.push(json!({
            "partition": partition.0,
            "chunks": chunks,
            "capacity": capacity,
            "bytes": bytes,
            "negatives": negatives,
            "positives": positives,
            "false_positives": false_positives,
            "false_positive_rate": rate,
        }));
    }
    Outcome::ok(table.render(), values.into())
}

/// The false-positive rate; `None` before the first lookup of an absent chunk.
fn false_rate(stats: &FilterStats) -> Option<f64> {
    let absent = stats.negatives + stats.false_positives;
    (absent > 0).then(|| stats.false_positives as f64 / absent as f64)
}

#[cfg(test)]
mod tests {
    use expect_test::expect;

    use super::*;

    #[test]
    fn filters_are_described() {
        let stats = FilterStats {
            chunks: 900,
            capacity: 65536,
            size: 78_000,
            negatives: 990,
            positives: 40,
            false_positives: 10,
        };
        let outcome = describe(&[(PartitionId(5), stats), (PartitionId(6), FilterStats::default())]);
        expect![[r#"
            partition  chunks  room for  memory  negatives  positives  false positives  false rate
            5             900     65536   78 kB        990         40               10      1.00 %
            6               0         0     0 B          0          0                0
        "#]]
        .assert_eq(&outcome.text);
        assert_eq!(outcome.json[0]["false_positive_rate"], 0.01);
        assert_eq!(outcome.json[1]["false_positive_rate"], serde_json::Value::Null);
    }
}
