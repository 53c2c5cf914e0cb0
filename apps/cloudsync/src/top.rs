//! `top`: a live view of the cluster.
//!
//! Owns: the layout, and rates computed from consecutive samples.
//! Knows nothing of: health rules (`client::health`).

mod screen;

use std::io::IsTerminal;
use std::time::Duration;

use client::health::{Health, disk_report};
use commands::output::{Format, Outcome, Table, json_line, size, write_out};
use device::Session;
use env::time::Instant;
use proto::cluster::{ClusterStatus, DiskReport};
use proto::disks::DiskHealing;
use proto::map::Role;
use serde_json::{Value, json};
use types::{NodeId, Result, escape_control_chars};

use screen::Screen;

/// One sample of cluster state.
struct Sample {
    at: Instant,
    status: ClusterStatus,
    /// Per repairing node: bytes per second and slots left to fill.
    healing: Vec<(NodeId, u64, u64)>,
}

/// The refresh interval and count.
#[derive(Clone, Copy, Debug)]
pub struct Refresh {
    /// Time between samples.
    pub period: Duration,
    /// `None` runs until interrupted on a terminal, and once otherwise.
    pub count: Option<u64>,
}

/// Shows nodes, disks, throughput and repair until stopped.
pub async fn top(session: &Session, refresh: Refresh, format: Format) -> Result<Outcome> {
    let Refresh { period, count } = refresh;
    let is_interactive = std::io::stdout().is_terminal() && format == Format::Table && count.is_none();
    if is_interactive {
        // Draw from the top left and clear the previous frame.
        let draw = |before: &Sample, now: &Sample| format!("\x1b[H\x1b[J{}", render_frame(before, now));
        Screen::enter().show(watch(session, period, u64::MAX, draw)).await?;
        return Ok(Outcome::default());
    }
    let draw = |before: &Sample, now: &Sample| match format {
        Format::Json => json_line(json(before, now)),
        Format::Table => render_frame(before, now),
    };
    watch(session, period, count.unwrap_or(1), draw).await?;
    Ok(Outcome::default())
}

async fn watch(
    session: &Session,
    period: Duration,
    count: u64,
    draw: impl Fn(&Sample, &Sample) -> String,
) -> Result<()> {
    let mut before = take_sample(session).await?;
    for _ in 0..count {
        env::time::sleep(period).await;
        let now = take_sample(session).await?;
        write_out(draw(&before, &now).as_bytes())?;
        before = now;
    }
    Ok(())
}

async fn take_sample(session: &Session) -> Result<Sample> {
    let status = session.cluster.fetch_status().await?;
    let nodes = status.map.nodes.iter().filter(|(_, node)| node.roles.contains(&Role::Block) && node.up);
    let requests = nodes.map(|(id, _)| async move { (*id, session.cluster.fetch_healing(*id).await) });
    let reports = futures::future::join_all(requests).await;
    let sum = |disks: Vec<DiskHealing>| {
        let rate = disks.iter().map(|disk| disk.bytes_per_second).sum();
        (rate, disks.iter().map(|disk| u64::from(disk.slots)).sum())
    };
    let healing = reports.into_iter().filter_map(|(id, healing)| {
        let (rate, slots) = sum(healing.ok()?.disks.into_values().collect());
        (slots > 0).then_some((id, rate, slots))
    });
    let healing = healing.collect();
    Ok(Sample { at: env::time::now(), status, healing })
}

/// A node's client traffic in and out since the previous sample, in bytes per second.
fn rates(before: &Sample, now: &Sample, node: NodeId) -> (u64, u64) {
    let report = |sample: &Sample| sample.status.nodes.get(&node).and_then(|node| node.last.clone());
    let (Some(old), Some(new)) = (report(before), report(now)) else { return (0, 0) };
    let ms = now.at.saturating_duration_since(before.at).as_millis().max(1) as u64;
    // A restart resets the node's counters.
    let rate = |old: u64, new: u64| new.saturating_sub(old) * 1000 / ms;
    (rate(old.bytes_received, new.bytes_received), rate(old.bytes_sent, new.bytes_sent))
}

fn render_frame(before: &Sample, now: &Sample) -> String {
    let map = &now.status.map;
    let health = Health::of(&now.status);
    let (up, live) = (
        map.nodes.values().filter(|node| node.up).count(),
        map.disks.keys().filter(|id| map.is_live(**id)).count(),
    );
    let state = if health.is_good() { "healthy" } else { "degraded" };
    let mut text = format!(
        "{state}: {up} of {} nodes up, {live} of {} disks writable, profile {}\n\n",
        map.nodes.len(),
        map.disks.len(),
        map.profile
    );
    let mut table =
        Table::new(&["node", "zone", "state", ">in", ">out", ">disks", ">used", ">free", "healing"]);
    for (id, node) in &map.nodes {
        let (received, sent) = rates(before, now, *id);
        let disks: Vec<_> =
            map.disks.iter().filter(|(_, disk)| disk.node == *id).map(|(id, _)| *id).collect();
        let reports = || disks.iter().filter_map(|id| disk_report(&now.status, *id));
        let healing = now.healing.iter().find(|(node, ..)| node == id);
        table.row([
            id.to_string(),
            node.zone.clone(),
            if node.up { "up" } else { "down" }.to_owned(),
            format!("{}/s", size(received)),
            format!("{}/s", size(sent)),
            disks.len().to_string(),
            size(reports().map(|report| report.used_bytes).sum()),
            size(free(
                disks.iter().filter_map(|id| Some((map.disks[id].capacity, disk_report(&now.status, *id)?))),
            )),
            healing.map_or(String::new(), |(_, rate, slots)| format!("{slots} slots, {}/s", size(*rate))),
        ]);
    }
    text.push_str(&table.render());
    health
        .problems
        .iter()
        .for_each(|problem| text.push_str(&format!("! {}\n", escape_control_chars(problem))));
    text
}

/// A node's free bytes, given each disk's file system size. Directories on one file system count once. They are
/// recognised by equal size and free space, with more space used than the disk itself stores.
fn free<'a>(disks: impl Iterator<Item = (u64, &'a DiskReport)>) -> u64 {
    let mut counted: Vec<(u64, u64)> = Vec::new();
    for (capacity, report) in disks {
        let taken = capacity.saturating_sub(report.free_bytes);
        let has_others = taken > report.used_bytes / 2 * 3 + capacity / 20;
        let is_same = |(size, free): &(u64, u64)| {
            *size == capacity && free.abs_diff(report.free_bytes) <= capacity / 100
        };
        if !(has_others && counted.iter().any(is_same)) {
            counted.push((capacity, report.free_bytes));
        }
    }
    counted.into_iter().map(|(_, free)| free).sum()
}

fn json(before: &Sample, now: &Sample) -> Value {
    let map = &now.status.map;
    let nodes = map.nodes.iter().map(|(id, node)| {
        let (received, sent) = rates(before, now, *id);
        let healing = now.healing.iter().find(|(node, ..)| node == id);
        json!({
            "node": id.0,
            "up": node.up,
            "received_per_second": received,
            "sent_per_second": sent,
            "healing_slots": healing.map_or(0, |(_, _, slots)| *slots),
            "healing_per_second": healing.map_or(0, |(_, rate, _)| *rate),
        })
    });
    json!({ "nodes": nodes.collect::<Vec<_>>(), "problems": Health::of(&now.status).problems })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn directories_on_one_file_system_are_counted_once() {
        const GB: u64 = 1_000_000_000;
        let report = |free: u64, used: u64| DiskReport {
            free_bytes: free * GB,
            used_bytes: used * GB,
            ..Default::default()
        };
        let check =
            |capacity: u64, disks: &[DiskReport]| free(disks.iter().map(|disk| (capacity * GB, disk))) / GB;
        // Six directories on a shared file system; six new disks; two equally full disks.
        assert_eq!(check(100, &[report(67, 1), report(67, 1), report(67, 2), report(67, 1)]), 67);
        assert_eq!(check(100, &[report(99, 0), report(99, 0), report(99, 0)]), 297);
        assert_eq!(check(100, &[report(50, 49), report(50, 48)]), 100);
    }
}
