//! Goal: each resource and limit can decide a plan, and the figures are those of `docs/scale.md`. Method: command lines.

use clap::Parser;
use expect_test::expect;

use super::sizes::Mix;
use super::units::{FILE_ROW_SIZE, INLINE_OVERHEAD_SIZE, VERSION_ROW_SIZE};
use super::*;

const SCENARIO: &str = "--users 50M --bytes 5PB --files 50B --operations 2B --regions 3";
const OFFICE: &str = "--users 200 --bytes 20TB --files 10M --operations 100k";

/// A later flag replaces an earlier one.
#[derive(Parser)]
#[command(args_override_self = true)]
struct Line {
    #[command(flatten)]
    args: PlanArgs,
}

fn parse(base: &str, more: &str) -> PlanArgs {
    Line::try_parse_from(format!("plan {base} {more}").split_whitespace()).unwrap().args
}

fn plan(base: &str, more: &str) -> Estimate {
    estimate(&parse(base, more)).unwrap()
}

#[test]
fn the_scenario_is_described() {
    let args = parse(SCENARIO, "");
    expect![[r#"
        machines          192, decided by disk operations
        disks             2,286 of 16 TB
        settings          disk_index = "data", gc.stripe_after = 0
        content           18 PB on disks, with 4+2
        small chunks      14.4% of that, beyond what erasure coding would take
        metadata          232 TB, and 8.7 TB for search
        partitions        256 tree, 192 index
        placement groups  8,192 per region
        peak              45,000,000 devices, 6,944 commits a second, 137.4 Gbit/s
        monthly traffic   7.6 PB to clients, 600 TB between regions
        daily upkeep      79 min to mark what is in use, 5 h for a backup
        archive           11 PB, and 4,749,045,852 objects a month
        restore           12 h for the metadata, on one region's machines
        each disk         49 h to rebuild, 3.0 MB/s to scrub

        resource         machines
        disk operations       192
        connections           135
        disk space            117
        metadata               69
        memory                 45
        processor              42
        network                12
        redundancy              9

        cost       a month
        machines   $57,600
        disks      $54,864
        ssds       $15,360
        traffic    $82,356
        total     $210,180

        no limit is exceeded
    "#]]
    .assert_eq(&as_text(&args, &estimate(&args).unwrap()));
}

#[test]
fn connections_decide_only_where_a_machine_takes_few() {
    assert_eq!(plan(SCENARIO, "").needs[0].0, "disk operations");
    assert_eq!(plan(SCENARIO, "--connections 1k").needs[0].0, "connections");
}

#[test]
fn hard_disks_are_spared_only_where_that_saves_money() {
    let settings = |base, more| plan(base, more).settings;
    assert_eq!(settings(SCENARIO, ""), Settings { keeps_copies: true, has_indexes_apart: true });
    for defaults in [settings(SCENARIO, "--disk-iops 1M"), settings(OFFICE, "")] {
        assert_eq!(defaults, Settings { keeps_copies: false, has_indexes_apart: false });
    }
}

#[test]
fn partitions_follow_the_size_of_the_metadata() {
    let counts = ["--files 1B", "--files 5B"]
        .map(|more| plan(OFFICE, &format!("{more} --ssd-size 1PB")).tree_partitions);
    assert_eq!(counts.map(whole), [8, 32]);
}

#[test]
fn each_resource_can_decide() {
    for (more, resource) in [
        ("", "redundancy"),
        ("--bytes 2PB", "disk space"),
        ("--operations 200M", "disk operations"),
        ("--files 20B", "metadata"),
        ("--users 10M", "connections"),
        ("--operations 200M --disk-iops 1M --cores 1", "processor"),
        ("--users 1M --connections 1M --memory 8GB", "memory"),
        ("--operations 10M --gbits 0.1", "network"),
    ] {
        assert_eq!(plan(OFFICE, more).needs[0].0, resource, "{more}");
    }
}

#[test]
fn machines_and_disks_can_be_counted_by_hand() {
    // Files of 2 GB have no small chunks, and a disk holds 12.8 TB.
    let large = "--bytes 1PB --files 500k --size-spread 0 --operations 1";
    for (base, more, machines, disks) in [
        ("", "", 3, 8),
        ("", "--disks 2", 4, 7),
        ("", "--profile 10+4", 4, 15),
        ("", "--disks 1", 6, 6),
        ("", "--regions 3", 9, 24),
        ("", "--users 71,680 --devices-per-user 1 --online-percent 100 --connections 7168", 10, 6),
        ("", "--users 60k --devices-per-user 1 --online-percent 100 --connections 1k --regions 3", 90, 18),
        (large, "", 10, 118),
        (large, "--profile 1+1", 14, 157),
        (large, "--regions 2", 20, 236),
        (large, "--regions 3", 21, 237),
    ] {
        let found = plan(OFFICE, &format!("{base} {more}"));
        assert_eq!((whole(found.machines), whole(found.disks)), (machines, disks), "{base} {more}");
    }
}

#[test]
fn rows_can_be_counted_by_hand() {
    let inline = "--bytes 1GB --files 1M --size-spread 0";
    let (first, further) = (FILE_ROW_SIZE + INLINE_OVERHEAD_SIZE, VERSION_ROW_SIZE + INLINE_OVERHEAD_SIZE);
    for (more, size_per_file) in [
        ("", 3.0 * (1000.0 + first)),
        ("--regions 3", 5.0 * (1000.0 + first)),
        ("--versions-per-file 2", 3.0 * (1000.0 + first + further)),
    ] {
        let Estimate { space, .. } = plan(OFFICE, &format!("{inline} {more}"));
        assert_eq!(
            [space.trees / 1e6, space.indexes, space.on_disks].map(whole),
            [whole(size_per_file), 0, 0]
        );
    }
}

#[test]
fn costs_follow_the_prices() {
    let prices = "--machine-price 100 --disk-price 2 --ssd-price 5 --traffic-price 0.5";
    let found = plan(OFFICE, &format!("{prices} --downloads 1TB --online-percent 0"));
    assert_eq!(found.costs.map(|(_, cost)| whole(cost)), [3 * 100, 8 * 16 * 2, 3 * 8 * 5, 500]);
}

#[test]
fn each_limit_can_be_exceeded() {
    assert!(plan(OFFICE, "--regions 15").exceeded.is_empty());
    for (more, what) in [
        ("--regions 16", "regions"),
        ("--users 5M --connections 1k", "nodes"),
        ("--bytes 10PB --disks 500", "disks per node"),
        ("--users 10M --connections 1M --memory 1TB --cores 256", "connections per node"),
        ("--files 200B", "tree partitions"),
        ("--users 200M", "revocations in an hour"),
        ("--operations 20M --disk-iops 1M", "chunks a second through the archiver"),
        ("--files 20B --regions 15 --ssd-size 1TB", "GB that a restore loads onto one machine"),
        ("--files 20B", "hours to restore the metadata"),
        ("--bytes 100PB --files 100B", "index partitions"),
        ("--bytes 20PB", "placement groups"),
        ("--files 200B --ssd-size 1PB", "hours to mark for daily garbage collection"),
        ("--files 20B --ssd-size 1PB", "hours for the daily backup"),
        ("--operations 10B", "commits a second through the archiver"),
        ("--files 200B --ssd-size 1PB", "hours to prune the archive"),
    ] {
        assert!(plan(OFFICE, more).exceeded.iter().any(|excess| excess.what == what), "{more}");
    }
}

#[test]
fn impossible_demands_are_refused() {
    for (more, want) in [
        ("--bytes 1MB", "average file"),
        ("--bytes 100PB --files 1", "average file"),
        ("--memory 6GB", "--memory"),
        ("--files 1 --operations 10T", "18 EB"),
    ] {
        let error = estimate(&parse(OFFICE, more)).unwrap_err();
        assert!(error.message().contains(want), "{more}: {error}");
    }
    plan(OFFICE, "--memory 7GB");
    plan(OFFICE, "--users 1 --bytes 1 --files 1 --operations 1");
}

#[test]
fn a_mix_keeps_every_byte() {
    for (mean, spread) in [(1.0, 0.0), (1e5, 0.0), (2e5, 0.0), (1e5, 2.4), (1e7, 4.0), (1e12, 1.0)] {
        let mix = Mix::log_normal(mean, spread);
        let sum = mix.inline_size + mix.small_size + mix.striped_size;
        assert!((sum / mean - 1.0).abs() < 1e-6, "{mean} {spread}: {mix:?}");
    }
}

#[test]
fn equal_files_are_inline_copied_or_striped() {
    for (size, want) in [(4096, [4096, 0, 0]), (4097, [0, 4097, 0]), (1 << 30, [0, 0, 1 << 30])] {
        let mix = Mix::log_normal(size as f64, 0.0);
        assert_eq!([mix.inline_size, mix.small_size, mix.striped_size].map(whole), want, "{size}");
    }
}

#[test]
fn cold_small_chunks_trade_space_for_reads() {
    let small = "--bytes 40GB --files 1M --size-spread 0 --write-percent 0";
    let [coded, copied] = ["", "--keep-copies"].map(|more| plan(OFFICE, &format!("{small} {more}")));
    assert_eq!(
        [&coded, &copied].map(|plan| whole(plan.space.on_disks / 1e6)),
        [60_000 + 6 * 232, 120_000 + 3 * 232]
    );
    assert_eq!(whole(100.0 * coded.load.disk_operation_rate / copied.load.disk_operation_rate), 175);
}

#[test]
fn digits_are_grouped() {
    assert_eq!(
        [0.0, 999.4, 999.5, 123_456.0, 1_234_567.0].map(grouped),
        ["0", "999", "1,000", "123,456", "1,234,567"]
    );
}
