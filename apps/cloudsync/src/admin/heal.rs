//! `admin heal`: repair progress.

use client::health::{Health, Slots, disk_problem, disk_report, storm};
use commands::exit::{self, Exit};
use commands::output::{Outcome, Table, size};
use device::Session;
use proto::cluster::ClusterStatus;
use proto::disks::{DiskHealing, HealLimit};
use proto::index::IndexStats;
use proto::map::{DiskState, Role};
use serde_json::{Value, json};
use types::{DiskId, NodeId, counted};

/// A node's repair status, or the error from requesting it.
type NodeHealing = (NodeId, Result<Vec<(DiskId, DiskHealing)>, String>);

/// Queries all live storage nodes.
pub async fn status(session: &Session, status: &ClusterStatus) -> exit::Result<Outcome> {
    let nodes = status.map.nodes.iter().filter(|(_, node)| node.roles.contains(&Role::Block) && node.up);
    let requests = nodes.map(|(id, _)| async move {
        let healing = session.cluster.fetch_healing(*id).await;
        (*id, healing.map(|healing| healing.disks.into_iter().collect()).map_err(|e| e.to_string()))
    });
    let reports = futures::future::join_all(requests).await;
    let left = [chunks_left(session.blocks().stats().await), disks_left(status)].concat();
    Ok(describe(&reports, storm(&status.map).as_deref(), &left))
}

/// What the chunk index lists as lost or short of shards. No node's progress shows what it has given up on.
fn chunks_left(stats: types::Result<IndexStats>) -> Vec<String> {
    let mut health = Health::default();
    match stats {
        Ok(stats) => health.judge_chunks(&stats),
        Err(e) => health.problems.push(format!("the chunk index did not say what is missing: {e}")),
    }
    health.problems
}

/// The disks in use that are away, or may lack shards.
fn disks_left(status: &ClusterStatus) -> Vec<String> {
    let map = &status.map;
    let in_use = map.disks.keys().copied().filter(|id| Slots::on_disk(map, *id) > 0);
    let problem = |id: DiskId| match disk_report(status, id).map(|report| report.state) {
        _ if !map.is_readable(id) => Some(format!("disk {id} is away, and its shards have not been rebuilt")),
        Some(DiskState::Healthy) => disk_problem(status, id),
        _ => None,
    };
    in_use.filter_map(problem).collect()
}

/// Describes a repair bottleneck.
fn limit_label(limit: HealLimit) -> &'static str {
    match limit {
        HealLimit::Nothing => "-",
        HealLimit::Index => "the index",
        HealLimit::Users => "users come first",
        HealLimit::Sources => "reading other disks",
        HealLimit::Write => "writing this disk",
        HealLimit::Missing => "disks that are away",
    }
}

fn format_remaining(seconds: u64) -> String {
    match seconds {
        0..60 => format!("{seconds} s"),
        60..7200 => format!("{} min", seconds.div_ceil(60)),
        _ => format!("{} h", seconds.div_ceil(3600)),
    }
}

fn describe(reports: &[NodeHealing], storm: Option<&str>, left: &[String]) -> Outcome {
    let mut table = Table::new(&[
        "disk", "node", ">slots", ">done", ">aside", ">made", ">bytes", ">rate", "limit", "left",
    ]);
    let (mut values, mut warnings) = (Vec::new(), Vec::new());
    let (mut slots, mut aside) = (0, 0);
    warnings.extend(storm.map(str::to_owned));
    for (node, healing) in reports {
        let disks = match healing {
            Ok(disks) => disks,
            Err(e) => {
                warnings.push(format!("node {node} did not report its progress: {e}"));
                continue;
            }
        };
        for (disk, healing) in disks {
            slots += healing.slots;
            aside += healing.aside;
            table.row(row(*disk, *node, healing));
            values.push(value(*disk, *node, healing));
        }
    }
    if aside > 0 {
        let shards = counted(aside, "shard");
        warnings
            .push(format!("{shards} could not be rebuilt yet: check the disks that are away or have errors"));
    }
    warnings.extend_from_slice(left);
    let is_complete = slots == 0 && warnings.is_empty();
    let text = match (values.is_empty(), is_complete) {
        (true, true) => "nothing to repair, and no repairs since the nodes started".to_owned(),
        (true, false) => String::new(),
        (false, true) => format!("{}nothing to repair", table.render()),
        (false, false) => table.render(),
    };
    let exit = if is_complete { Exit::Ok } else { Exit::Degraded };
    let json =
        json!({ "disks": values, "slots": slots, "aside": aside, "storm": storm, "problems": warnings });
    Outcome { text, json, warnings, exit, left: Vec::new() }
}

fn row(disk: DiskId, node: NodeId, healing: &DiskHealing) -> [String; 10] {
    [
        disk.to_string(),
        node.to_string(),
        healing.slots.to_string(),
        format!("{:.1} %", f64::from(healing.per_mille) / 10.0),
        healing.aside.to_string(),
        healing.made.to_string(),
        size(healing.bytes),
        format!("{}/s", size(healing.bytes_per_second)),
        limit_label(healing.limit).to_owned(),
        healing.seconds_left.map_or("-".to_owned(), format_remaining),
    ]
}

fn value(disk: DiskId, node: NodeId, healing: &DiskHealing) -> Value {
    json!({
        "disk": disk.0,
        "node": node.0,
        "slots": healing.slots,
        "done": f64::from(healing.per_mille) / 1000.0,
        "aside": healing.aside,
        "made": healing.made,
        "bytes": healing.bytes,
        "bytes_per_second": healing.bytes_per_second,
        "limit": limit_label(healing.limit),
        "seconds_left": healing.seconds_left,
    })
}

#[cfg(test)]
mod tests {
    use expect_test::{Expect, expect};

    use super::*;

    fn healing(slots: u32, aside: u64, limit: HealLimit) -> DiskHealing {
        DiskHealing {
            slots,
            per_mille: 250,
            aside,
            made: 30,
            bytes: 5_000_000,
            bytes_per_second: 2_000_000,
            seconds_left: (slots > 0).then_some(90),
            limit,
        }
    }

    #[track_caller]
    fn check(reports: &[NodeHealing], storm: Option<&str>, exit: Exit, want: Expect) {
        let outcome = describe(reports, storm, &[]);
        let warnings: String = outcome.warnings.iter().map(|line| format!("! {line}\n")).collect();
        assert_eq!(outcome.exit, exit);
        want.assert_eq(&format!("{}\n{warnings}", outcome.text.trim_end()));
    }

    #[test]
    fn the_status_shows_progress_and_cause() {
        check(
            &[(NodeId(1), Ok(vec![]))],
            None,
            Exit::Ok,
            expect![[r#"
            nothing to repair, and no repairs since the nodes started
        "#]],
        );
        let busy = healing(12, 0, HealLimit::Users);
        let stuck = healing(2, 7, HealLimit::Missing);
        let done = healing(0, 0, HealLimit::Nothing);
        let reports = [
            (NodeId(1), Ok(vec![(DiskId(1), busy), (DiskId(2), stuck)])),
            (NodeId(2), Ok(vec![(DiskId(3), done)])),
            (NodeId(3), Err("unavailable: no answer".to_owned())),
        ];
        check(
            &reports,
            Some("repair waits: 3 disks in 3 nodes are unavailable at once"),
            Exit::Degraded,
            expect![[r#"
            disk  node  slots    done  aside  made   bytes      rate  limit                left
            1     1        12  25.0 %      0    30  5.0 MB  2.0 MB/s  users come first     2 min
            2     1         2  25.0 %      7    30  5.0 MB  2.0 MB/s  disks that are away  2 min
            3     2         0  25.0 %      0    30  5.0 MB  2.0 MB/s  -                    -
            ! repair waits: 3 disks in 3 nodes are unavailable at once
            ! node 3 did not report its progress: unavailable: no answer
            ! 7 shards could not be rebuilt yet: check the disks that are away or have errors
        "#]],
        );
        check(
            &reports[1..2],
            None,
            Exit::Ok,
            expect![[r#"
            disk  node  slots    done  aside  made   bytes      rate  limit  left
            3     2         0  25.0 %      0    30  5.0 MB  2.0 MB/s  -      -
            nothing to repair
        "#]],
        );
    }

    #[test]
    fn what_could_not_be_repaired_is_not_called_finished() {
        let idle = [(NodeId(1), Ok(vec![(DiskId(1), healing(0, 0, HealLimit::Nothing))]))];
        assert_eq!(describe(&idle, None, &chunks_left(Ok(IndexStats::default()))).exit, Exit::Ok);
        for (stats, want) in [
            (Ok(IndexStats { lost: 2, ..IndexStats::default() }), "2 chunks cannot be read"),
            (Ok(IndexStats { thin: 1, ..IndexStats::default() }), "1 chunk having lost shards"),
            (Err(types::Error::unavailable("no answer")), "did not say what is missing"),
        ] {
            let outcome = describe(&idle, None, &chunks_left(stats));
            assert_eq!(outcome.exit, Exit::Degraded, "{want}");
            assert!(outcome.warnings[0].contains(want), "{:?}", outcome.warnings);
            assert!(!outcome.text.contains("nothing to repair"), "{}", outcome.text);
        }
    }

    #[test]
    fn times_are_short() {
        let times = [0, 59, 60, 61, 7199, 7200, 86_400].map(format_remaining);
        assert_eq!(times, ["0 s", "59 s", "1 min", "2 min", "120 min", "2 h", "24 h"]);
    }
}
