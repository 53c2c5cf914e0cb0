//! Computes the hardware and the cost of a cluster from its demand. Pure.
//!
//! Owns: the formulas. Knows nothing of: any cluster, the output.

use commands::args::PlanArgs;
use node::growth::{
    PARTITION_SIZE_MAX, PG_COUNT_DEFAULT, REVOCATION_COUNT_MAX, are_too_large, is_short_of_partitions,
    is_short_of_slots,
};
use proto::growth::PLACED_SLOT_COUNT_MAX;
use proto::regions::REGION_COUNT_MAX;
use types::limits::{
    FILE_SIZE_MAX, GC_PERIOD_DEFAULT, NODE_COUNT_MAX, NODE_DEVICE_COUNT_MAX, NODE_DISK_COUNT_MAX,
    PARTITION_COUNT_MAX, PG_COUNT_MAX,
};
use types::{Error, Result};

use super::devices::Devices;
use super::sizes::Mix;
use super::units::*;

const DAY_SECONDS: f64 = 86_400.0;
const MONTH_SECONDS: f64 = 30.0 * DAY_SECONDS;

/// A cluster that meets a demand. Counts cover all regions unless they say otherwise.
#[derive(Debug)]
pub struct Estimate {
    pub settings: Settings,
    pub machines: f64,
    /// The machines that each resource alone would take, the most first.
    pub needs: Vec<(&'static str, f64)>,
    pub disks: f64,
    pub tree_partitions: f64,
    pub index_partitions: f64,
    /// In each region.
    pub placement_groups: f64,
    pub space: Space,
    pub load: Load,
    pub upkeep: Upkeep,
    /// A month's, by item.
    pub costs: [(&'static str, f64); 4],
    pub exceeded: Vec<Excess>,
}

/// The settings that spare hard disks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Settings {
    /// `gc.stripe_after = 0`.
    pub keeps_copies: bool,
    /// `disk_index = "data"`.
    pub has_indexes_apart: bool,
}

impl Settings {
    /// For reading a shard. A disk's index is larger than the cache.
    fn seek_count(self) -> f64 {
        if self.has_indexes_apart { 1.0 } else { 2.0 }
    }
}

/// What is stored, in bytes and with all copies.
#[derive(Debug)]
pub struct Space {
    pub on_disks: f64,
    /// The part of that which erasure coding of small chunks would save.
    pub small_chunk_excess: f64,
    pub trees: f64,
    pub indexes: f64,
    pub search: f64,
    /// The indexes of the disks, if they are on the SSDs.
    pub disk_indexes: f64,
    /// Rows of the indexes of all regions.
    pub chunk_count: f64,
    pub shard_count: f64,
    /// The shards that are read to rebuild them all.
    pub repair_read_count: f64,
}

/// What users cause. Rates are per second, in the busiest hour.
#[derive(Debug)]
pub struct Load {
    pub devices: f64,
    pub commit_rate: f64,
    pub chunk_rate: f64,
    pub revocation_rate: f64,
    pub disk_operation_rate: f64,
    pub cores: f64,
    /// Bytes that the links of all machines carry, in the busier direction.
    pub byte_rate: f64,
    /// Bytes a month.
    pub to_clients: f64,
    /// Bytes a month.
    pub between_regions: f64,
}

/// The cluster's own work.
#[derive(Debug)]
pub struct Upkeep {
    pub mark_seconds: f64,
    pub backup_seconds: f64,
    /// On the machines of one region.
    pub restore_seconds: f64,
    /// The bytes of metadata that each of them loads.
    pub restored_size: f64,
    /// For one lost disk.
    pub repair_seconds: f64,
    /// For each disk.
    pub scrub_byte_rate: f64,
    /// Bytes of content and of the bases that are kept.
    pub archive_size: f64,
    /// A month's.
    pub archive_put_count: f64,
}

/// A limit of this release that a plan does not keep.
#[derive(Debug)]
pub struct Excess {
    pub what: &'static str,
    pub needed: f64,
    pub limit: f64,
}

/// The cheapest cluster, with default settings where others save nothing.
///
/// `Invalid` if the demand contradicts itself or the machine is too small for a node.
pub fn estimate(args: &PlanArgs) -> Result<Estimate> {
    let file_size = args.bytes as f64 / args.files as f64;
    if !(1.0..=FILE_SIZE_MAX as f64).contains(&file_size) {
        return Err(Error::invalid(
            "the average file must have from 1 B to 1 PiB: check --bytes and --files",
        ));
    }
    if spare_memory(args) < NODE_MEMORY_SIZE / 8.0 {
        return Err(Error::invalid("a plan needs machines with at least 7 GB of memory: raise --memory"));
    }
    let mix = Mix::log_normal(file_size / args.versions_per_file, args.size_spread);
    let plans = [(false, false), (false, true), (true, false), (true, true)].map(
        |(keeps_copies, has_indexes_apart)| {
            estimate_with(
                args,
                &mix,
                Settings { keeps_copies: keeps_copies || args.keep_copies, has_indexes_apart },
            )
        },
    );
    let cost = |plan: &Estimate| plan.costs.iter().map(|(_, cost)| cost).sum::<f64>();
    let cheapest = plans.into_iter().min_by(|a, b| cost(a).total_cmp(&cost(b))).expect("there are four");
    if cheapest.load.byte_rate * MONTH_SECONDS >= u64::MAX as f64 {
        return Err(Error::invalid("that is over 18 EB of traffic a month: check --operations and --files"));
    }
    Ok(cheapest)
}

fn estimate_with(args: &PlanArgs, mix: &Mix, settings: Settings) -> Estimate {
    let cold = if settings.keeps_copies { *mix } else { mix.cold() };
    let (space, load) = (space(args, &cold, settings), load(args, (mix, &cold), settings));
    let (regions, shards) = (f64::from(args.regions), args.profile.n() as f64);
    let in_each_region = |total: f64| (total / regions).ceil() * regions;
    let for_space = space.on_disks / (args.disk_size as f64 * DISK_FILL);
    let for_operations = load.disk_operation_rate * failover(args) / (args.disk_iops as f64 * PEAK_FILL);
    let mut needs = needs(args, &space, &load, for_space, for_operations);
    needs.sort_by(|a, b| b.1.total_cmp(&a.1));
    needs.iter_mut().for_each(|(_, machines)| *machines = in_each_region(*machines));
    let machines = needs[0].1;
    // Uploads go on while the machine with the most disks is down.
    let for_uploads = upload_disks(args) + (upload_disks(args) / (machines / regions - 1.0)).ceil();
    let disks = in_each_region(for_space.max(for_operations).max(shards.max(for_uploads) * regions));

    let (nodes, copies) = (machines / regions, args.regions as usize);
    let tree_partitions = grown_partitions(nodes, 1, load.commit_rate, space.trees / tree_voters(args));
    let mut estimate = Estimate {
        settings,
        machines,
        needs,
        disks,
        tree_partitions,
        index_partitions: grown_partitions(nodes, copies, load.chunk_rate, space.indexes / VOTER_COUNT),
        placement_groups: placement_groups(args, disks),
        upkeep: upkeep(args, (&space, &load), settings, (nodes, disks, tree_partitions)),
        costs: [
            ("machines", machines * args.machine_price),
            ("disks", disks * args.disk_size as f64 / 1e12 * args.disk_price),
            ("ssds", machines * args.ssd_size as f64 / 1e12 * args.ssd_price),
            ("traffic", (load.to_clients + load.between_regions) / 1e9 * args.traffic_price),
        ],
        space,
        load,
        exceeded: Vec::new(),
    };
    estimate.exceeded = exceeded(args, &estimate);
    estimate
}

fn space(args: &PlanArgs, mix: &Mix, settings: Settings) -> Space {
    let (files, versions, copies) = (args.files as f64, versions(args), region_copies(args));
    let (replicas, shards) = (args.profile.replicas() as f64, args.profile.n() as f64);
    let coded = shards / f64::from(args.profile.k);
    let content = mix.small_size * replicas + mix.striped_size * coded;
    let chunk_count = versions * mix.chunk_count() * copies;
    let all_shards = versions * copies * shard_count(args, mix);
    let rows = files * FILE_ROW_SIZE + (versions - files) * VERSION_ROW_SIZE;
    let inline = mix.inline_size + mix.inline_count * INLINE_OVERHEAD_SIZE;
    Space {
        on_disks: versions * copies * (content + shard_count(args, mix) * SHARD_OVERHEAD_SIZE),
        small_chunk_excess: versions * copies * mix.small_size * (replicas - coded),
        trees: (rows + versions * inline) * tree_voters(args),
        indexes: chunk_count * CHUNK_ROW_SIZE * VOTER_COUNT,
        search: files * NAME_INDEX_SIZE,
        disk_indexes: if settings.has_indexes_apart { all_shards * SHARD_ROW_SIZE } else { 0.0 },
        chunk_count,
        shard_count: all_shards,
        repair_read_count: versions
            * copies
            * (mix.small_count * replicas + mix.striped_count * shards * f64::from(args.profile.k)),
    }
}

fn load(args: &PlanArgs, (mix, cold): (&Mix, &Mix), settings: Settings) -> Load {
    let devices = Devices::of(args);
    let (copies, version_size) = (region_copies(args), args.bytes as f64 / versions(args));
    // Averages per second.
    let writes = args.operations as f64 / DAY_SECONDS * args.write_percent / 100.0;
    let reads = args.operations as f64 / DAY_SECONDS - writes;
    let uploaded = writes * version_size;
    let downloaded = args.downloads.map_or(reads * version_size, |size| size as f64 / MONTH_SECONDS);
    let keep_alive = devices.keep_alive();
    let revocations = args.users as f64 / (REVOCATION_DAY_COUNT * DAY_SECONDS);
    let devices_per_user = devices.count / args.users as f64;

    let chunks = writes * mix.chunk_count() * copies;
    let reads_of = |mix: &Mix| mix.small_count + mix.striped_count * f64::from(args.profile.k);
    let shard_reads = reads_of(mix) * (1.0 - COLD_READ_SHARE) + reads_of(cold) * COLD_READ_SHARE;
    // The archiver reads each new version once.
    let seeks = (downloaded / version_size * shard_reads + writes * reads_of(mix)) * settings.seek_count();
    let disk_operations = writes * shard_count(args, mix) * copies + seeks;
    let recoded = writes * (mix.small_count - cold.small_count) * copies;
    let cores = writes * COMMIT_SECONDS * tree_voters(args) / VOTER_COUNT
        + chunks * CHUNK_SECONDS
        // A device has a folder checked for the news, and again before it goes on waiting.
        + (reads + 2.0 * writes * devices_per_user * args.folders_per_device) * READ_SECONDS
        + uploaded * copies * PUT_BYTE_SECONDS
        + downloaded * GET_BYTE_SECONDS;
    // Content passes through a coordinator on its way between a client and the disks.
    let coded = args.profile.n() as f64 / f64::from(args.profile.k);
    let scattered = mix.small_size * args.profile.replicas() as f64 + mix.striped_size * coded;
    let moved = (uploaded + writes * scattered) * copies + 2.0 * downloaded;
    Load {
        devices: devices.count,
        revocation_rate: revocations * args.peak,
        commit_rate: writes * args.peak,
        chunk_rate: chunks * args.peak,
        disk_operation_rate: disk_operations * args.peak
            + recoded * (settings.seek_count() + args.profile.n() as f64),
        cores: cores * args.peak
            + recoded * CHUNK_SECONDS
            + (versions(args) / RETENTION_SECONDS / MARK_RATE)
                .min(SCAN_SHARE * f64::from(PARTITION_COUNT_MAX))
            + devices.cores(revocations * args.peak * devices_per_user),
        byte_rate: moved * args.peak + keep_alive,
        to_clients: (downloaded + keep_alive) * MONTH_SECONDS,
        between_regions: uploaded * (copies - 1.0) * MONTH_SECONDS,
    }
}

fn needs(
    args: &PlanArgs,
    space: &Space,
    load: &Load,
    disks_for_space: f64,
    disks_for_operations: f64,
) -> Vec<(&'static str, f64)> {
    let (failover, bays, shards) = (failover(args), f64::from(args.disks), args.profile.n() as f64);
    // No machine may hold more shards of a chunk than can be lost.
    let for_shards = (shards / f64::from(args.profile.m).min(bays)).max(upload_disks(args) / bays + 1.0);
    let filters = space.chunk_count * (FILTER_SIZE * VOTER_COUNT + MARK_SIZE);
    let devices = Devices::of(args);
    vec![
        ("redundancy", for_shards.ceil().max(VOTER_COUNT) * f64::from(args.regions)),
        ("disk space", disks_for_space / bays),
        ("disk operations", disks_for_operations / bays),
        (
            "metadata",
            (space.trees + space.indexes + space.search + space.disk_indexes)
                / (args.ssd_size as f64 * SSD_FILL),
        ),
        (
            "connections",
            failover * args.connections.map_or(devices.machines(), |count| devices.count / count as f64),
        ),
        ("processor", load.cores * failover / (f64::from(args.cores) * PEAK_FILL)),
        ("memory", (devices.memory() * failover + filters) / spare_memory(args)),
        ("network", load.byte_rate * failover / (args.gbits * 1e9 / 8.0 * PEAK_FILL)),
    ]
}

fn exceeded(args: &PlanArgs, estimate: &Estimate) -> Vec<Excess> {
    let (regions, partitions) = (f64::from(args.regions), f64::from(PARTITION_COUNT_MAX));
    let Estimate { load, space, upkeep, .. } = estimate;
    let gc_hours = GC_PERIOD_DEFAULT.as_secs_f64() / 3600.0;
    let connections = load.devices * failover(args) / estimate.machines;
    let (tree_size, index_size) = (space.trees / tree_voters(args), space.indexes / VOTER_COUNT);
    let needed = |size: f64, rate: f64| (size / PARTITION_SIZE_MAX as f64).max(rate / PARTITION_RATE);
    // Pruning reads every base, once for each time that it fills an eighth of all memory with the names of chunks.
    let inventory = space.chunk_count / region_copies(args) * INVENTORY_SIZE;
    let pass_count = (inventory / (estimate.machines * args.memory as f64 / 8.0)).ceil().max(1.0);
    let read_seconds = args.files as f64 / (BACKUP_READ_RATE * estimate.machines * NODE_TASK_COUNT);
    let prune_seconds = pass_count * ARCHIVE_BASE_COUNT * read_seconds;
    let limits = [
        ("regions", regions, f64::from(REGION_COUNT_MAX)),
        ("nodes", estimate.machines, NODE_COUNT_MAX as f64),
        ("disks per node", estimate.disks / estimate.machines, NODE_DISK_COUNT_MAX as f64),
        ("connections per node", connections, NODE_DEVICE_COUNT_MAX as f64),
        ("tree partitions", needed(tree_size, load.commit_rate), partitions),
        ("index partitions", needed(index_size, load.chunk_rate), partitions),
        ("revocations in an hour", load.revocation_rate * 3600.0, REVOCATION_COUNT_MAX as f64),
        ("placement groups", estimate.placement_groups, f64::from(PG_COUNT_MAX)),
        (
            "placement slots",
            estimate.placement_groups * args.profile.n() as f64 * regions,
            PLACED_SLOT_COUNT_MAX as f64,
        ),
        ("hours to mark for daily garbage collection", upkeep.mark_seconds / 3600.0, gc_hours),
        ("hours for the daily backup", upkeep.backup_seconds / 3600.0, gc_hours),
        ("commits a second through the archiver", load.commit_rate, ARCHIVE_RATE),
        (
            "chunks a second through the archiver",
            load.chunk_rate / region_copies(args),
            estimate.machines / failover(args) * ARCHIVE_COPY_COUNT / ARCHIVE_PUT_SECONDS,
        ),
        (
            "GB that a restore loads onto one machine",
            RESTORE_COPY_COUNT * upkeep.restored_size / 1e9,
            args.ssd_size as f64 / 1e9,
        ),
        ("hours to restore the metadata", upkeep.restore_seconds / 3600.0, RESTORE_HOUR_COUNT_MAX),
        ("hours to prune the archive", prune_seconds / 3600.0, PRUNE_HOUR_COUNT_MAX),
    ];
    let over = limits.into_iter().filter(|(_, needed, limit)| needed > limit);
    over.map(|(what, needed, limit)| Excess { what, needed: needed.ceil(), limit: limit.floor() }).collect()
}

/// Each version counts as content of its own.
fn versions(args: &PlanArgs) -> f64 {
    args.files as f64 * args.versions_per_file
}

/// Shards and copies of one version, in one region.
fn shard_count(args: &PlanArgs, mix: &Mix) -> f64 {
    mix.small_count * args.profile.replicas() as f64 + mix.striped_count * args.profile.n() as f64
}

/// The disks that an upload needs.
fn upload_disks(args: &PlanArgs) -> f64 {
    args.profile.write_quorum() as f64
}

fn tree_voters(args: &PlanArgs) -> f64 {
    match args.regions {
        1 => VOTER_COUNT,
        2 => WIDE_VOTER_COUNTS[0],
        _ => WIDE_VOTER_COUNTS[1],
    }
}

fn region_copies(args: &PlanArgs) -> f64 {
    f64::from(args.regions.min(2))
}

/// The factor by which a region's load grows when another fails. Fewer than three regions do not survive that.
fn failover(args: &PlanArgs) -> f64 {
    if args.regions < 3 { 1.0 } else { f64::from(args.regions) / f64::from(args.regions - 1) }
}

fn spare_memory(args: &PlanArgs) -> f64 {
    args.memory as f64 * PEAK_FILL - NODE_MEMORY_SIZE
}

/// The partitions that a cluster gives itself, of a kind that it has `copies` sets of, for `rate` commands a second and `size` bytes.
fn grown_partitions(nodes_per_region: f64, copies: usize, rate: f64, size: f64) -> f64 {
    let (mut count, count_max) = (FIRST_PARTITION_COUNT, PARTITION_COUNT_MAX as usize / copies);
    let is_busy = |count: usize| rate > PARTITION_RATE * (count * copies) as f64;
    let is_due = |count| {
        is_short_of_partitions(count, nodes_per_region as usize, is_busy(count))
            || are_too_large(count * copies, size as u64)
    };
    while count < count_max && is_due(count) {
        count = count_max.min(2 * count);
    }
    (count * copies) as f64
}

/// Those of each region that a cluster would give itself, if there were no limit.
fn placement_groups(args: &PlanArgs, disks: f64) -> f64 {
    let (mut count, disks) =
        (PG_COUNT_DEFAULT as usize, (disks / f64::from(args.regions)).min(1e12) as usize);
    // With many regions, an operator has to begin with fewer.
    while count > 1 && count * args.profile.n() * args.regions as usize > PLACED_SLOT_COUNT_MAX {
        count /= 2;
    }
    while is_short_of_slots(count * args.profile.n(), disks) {
        count *= 2;
    }
    count as f64
}

/// All leaders may be on the `nodes` of one region.
fn upkeep(
    args: &PlanArgs,
    (space, load): (&Space, &Load),
    settings: Settings,
    (nodes, disks, tree_partitions): (f64, f64, f64),
) -> Upkeep {
    let (regions, disk_content) = (f64::from(args.regions), space.on_disks / disks);
    // Each batch waits for every region's index.
    let round_trip = if args.regions == 1 { 0.0 } else { FAR_ROUND_TRIP_SECONDS };
    let row_seconds = 1.0 / SSD_MARK_RATE + round_trip / MARK_BATCH_COUNT;
    // The disks that share a lost one's groups rebuild it, with the operations that users leave them.
    let helpers =
        (placement_groups(args, disks) * args.profile.n() as f64 * regions / disks).min(disks / regions);
    let seeks = (space.repair_read_count * settings.seek_count() + space.shard_count) / disks;
    let base_size = space.trees / tree_voters(args) + space.indexes / VOTER_COUNT;
    let restored_size = base_size / tree_partitions * (tree_partitions / nodes).ceil();
    Upkeep {
        restore_seconds: restored_size / RESTORE_BYTE_RATE,
        restored_size,
        mark_seconds: versions(args) * row_seconds / tree_partitions.min(nodes * NODE_TASK_COUNT),
        backup_seconds: args.files as f64 / (BACKUP_RATE * tree_partitions.min(nodes)),
        repair_seconds: (disk_content / REPAIR_BYTE_RATE)
            .max(seeks / (helpers * args.disk_iops as f64 * (1.0 - PEAK_FILL))),
        scrub_byte_rate: disk_content / (SCRUB_DAY_COUNT * DAY_SECONDS),
        archive_size: args.bytes as f64 + ARCHIVE_BASE_COUNT * base_size,
        archive_put_count: load.chunk_rate / args.peak / region_copies(args) * MONTH_SECONDS,
    }
}
