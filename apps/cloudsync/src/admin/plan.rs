//! `admin plan`: the hardware and the cost of a cluster that does not exist yet.

mod devices;
mod estimate;
mod sizes;
#[cfg(test)]
mod tests;
mod units;

use commands::args::PlanArgs;
use commands::exit::{self, Failure};
use commands::output::{Outcome, Table, describe, size, span};
use serde_json::{Value, json};

use estimate::{Estimate, Excess, Settings, estimate};

/// Needs neither a cluster nor credentials. A plan that exceeds a limit is still a result.
pub fn run(args: &PlanArgs) -> exit::Result<Outcome> {
    let estimate = estimate(args).map_err(Failure::usage)?;
    Ok(Outcome::ok(as_text(args, &estimate), as_json(&estimate)))
}

fn as_text(args: &PlanArgs, estimate: &Estimate) -> String {
    let mut needs = Table::new(&["resource", ">machines"]);
    estimate.needs.iter().for_each(|(name, machines)| needs.row([(*name).to_owned(), grouped(*machines)]));

    let mut costs = Table::new(&["cost", ">a month"]);
    for (name, cost) in estimate.costs.into_iter().chain([("total", total_cost(estimate))]) {
        costs.row([name.to_owned(), format!("${}", grouped(cost))]);
    }

    let mut exceeded = Table::new(&["limit exceeded", ">needed", ">limit"]);
    for Excess { what, needed, limit } in &estimate.exceeded {
        exceeded.row([(*what).to_owned(), grouped(*needed), grouped(*limit)]);
    }
    let exceeded = match estimate.exceeded.is_empty() {
        true => "no limit is exceeded\n".to_owned(),
        false => exceeded.render(),
    };
    [summary(args, estimate), needs.render(), costs.render(), exceeded].join("\n")
}

fn summary(args: &PlanArgs, estimate: &Estimate) -> String {
    let Estimate { space, load, upkeep, .. } = estimate;
    let (bytes, time) = (|value| size(whole(value)), |seconds: f64| span(round_up(seconds)));
    let (trees, indexes) = (grouped(estimate.tree_partitions), grouped(estimate.index_partitions));
    let small_percent = 100.0 * space.small_chunk_excess / space.on_disks.max(1.0);
    let (devices, commits) = (grouped(load.devices), grouped(load.commit_rate));
    let (to_clients, between_regions) = (bytes(load.to_clients), bytes(load.between_regions));
    let (marking, backup) = (time(upkeep.mark_seconds), time(upkeep.backup_seconds));
    let (repair, scrub) = (time(upkeep.repair_seconds), bytes(upkeep.scrub_byte_rate));
    describe(&[
        ("machines", format!("{}, decided by {}", grouped(estimate.machines), estimate.needs[0].0)),
        ("disks", format!("{} of {}", grouped(estimate.disks), size(args.disk_size))),
        ("settings", settings(estimate)),
        ("content", format!("{} on disks, with {}", bytes(space.on_disks), args.profile)),
        ("small chunks", format!("{small_percent:.1}% of that, beyond what erasure coding would take")),
        (
            "metadata",
            format!("{}, and {} for search", bytes(space.trees + space.indexes), bytes(space.search)),
        ),
        ("partitions", format!("{trees} tree, {indexes} index")),
        ("placement groups", format!("{} per region", grouped(estimate.placement_groups))),
        (
            "peak",
            format!("{devices} devices, {commits} commits a second, {:.1} Gbit/s", load.byte_rate * 8e-9),
        ),
        ("monthly traffic", format!("{to_clients} to clients, {between_regions} between regions")),
        ("daily upkeep", format!("{marking} to mark what is in use, {backup} for a backup")),
        (
            "archive",
            format!(
                "{}, and {} objects a month",
                bytes(upkeep.archive_size),
                grouped(upkeep.archive_put_count)
            ),
        ),
        ("restore", format!("{} for the metadata, on one region's machines", time(upkeep.restore_seconds))),
        ("each disk", format!("{repair} to rebuild, {scrub}/s to scrub")),
    ])
}

/// The keys that differ from their defaults.
fn settings(estimate: &Estimate) -> String {
    let Settings { keeps_copies, has_indexes_apart } = estimate.settings;
    let keys = [(has_indexes_apart, "disk_index = \"data\""), (keeps_copies, "gc.stripe_after = 0")];
    let set = Vec::from_iter(keys.into_iter().filter_map(|(is_set, key)| is_set.then_some(key)));
    if set.is_empty() { "the defaults".to_owned() } else { set.join(", ") }
}

fn as_json(estimate: &Estimate) -> Value {
    let Estimate { space, load, upkeep, .. } = estimate;
    let need = |(name, machines): &(&str, f64)| json!({ "resource": name, "machines": whole(*machines) });
    let excess = |excess: &Excess| json!({ "what": excess.what, "needed": whole(excess.needed), "limit": whole(excess.limit) });
    let costs = estimate.costs.into_iter().chain([("total", total_cost(estimate))]);
    json!({
        "machines": whole(estimate.machines),
        "decided_by": estimate.needs[0].0,
        "needs": Vec::from_iter(estimate.needs.iter().map(need)),
        "disks": whole(estimate.disks),
        "keep_copies": estimate.settings.keeps_copies,
        "disk_index": if estimate.settings.has_indexes_apart { "data" } else { "disk" },
        "content_bytes": whole(space.on_disks),
        "small_chunk_excess_bytes": whole(space.small_chunk_excess),
        "metadata_bytes": whole(space.trees + space.indexes),
        "search_bytes": whole(space.search),
        "tree_partitions": whole(estimate.tree_partitions),
        "index_partitions": whole(estimate.index_partitions),
        "placement_groups": whole(estimate.placement_groups),
        "peak": {
            "devices": whole(load.devices),
            "commits_per_s": whole(load.commit_rate),
            "bytes_per_s": whole(load.byte_rate),
            "disk_operations_per_s": whole(load.disk_operation_rate),
        },
        "monthly_bytes": { "to_clients": whole(load.to_clients), "between_regions": whole(load.between_regions) },
        "upkeep": {
            "mark_s": whole(upkeep.mark_seconds),
            "backup_s": whole(upkeep.backup_seconds),
            "restore_s": whole(upkeep.restore_seconds),
            "repair_s": whole(upkeep.repair_seconds),
            "scrub_bytes_per_s": whole(upkeep.scrub_byte_rate),
        },
        "archive": { "bytes": whole(upkeep.archive_size), "monthly_objects": whole(upkeep.archive_put_count) },
        "monthly_cost": Value::from_iter(costs.map(|(name, cost)| (name, cost.round()))),
        "exceeded": Vec::from_iter(estimate.exceeded.iter().map(excess)),
    })
}

/// The sum of the items as they are shown.
fn total_cost(estimate: &Estimate) -> f64 {
    estimate.costs.iter().map(|(_, cost)| cost.round()).sum()
}

/// Rounds many hours up to whole ones, as the exceeded limits do.
fn round_up(seconds: f64) -> u64 {
    whole(if seconds < 7200.0 { seconds.ceil() } else { (seconds / 3600.0).ceil() * 3600.0 })
}

fn whole(value: f64) -> u64 {
    value.round() as u64
}

/// `1,234,567`.
fn grouped(value: f64) -> String {
    let mut text = format!("{:.0}", value.round());
    for at in (1..text.len()).rev().skip(2).step_by(3) {
        text.insert(at, ',');
    }
    text
}
