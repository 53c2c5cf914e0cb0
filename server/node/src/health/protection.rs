//! Metrics for backups, the archive, garbage collection, regions and certificates.

use std::collections::BTreeMap;
use std::time::Duration;

use metaserver::{GcFigures, Protection, RegionFigures};
use proto::archive::ArchiveStatus;
use proto::backup::BackupStatus;

use super::text::Metrics;

/// A gauge with its name and help text. It has no sample where its value is unknown.
type Gauge<T> = (&'static str, &'static str, fn(&T) -> Option<u64>);

const BACKUPS: [Gauge<BackupStatus>; 4] = [
    ("backup_age_seconds", "Age of the newest automatic backup", |b| Some(b.age_ms? / 1000)),
    ("backup_outdated", "1 if the layout has changed since that backup", |b| Some(b.is_outdated.into())),
    ("backup_overdue_seconds", "How long the next backup has been due", |b| Some(b.overdue_ms / 1000)),
    ("backup_failures", "Failed attempts since the last backup", |b| Some(b.failure_count.into())),
];

const ARCHIVE: [Gauge<ArchiveStatus>; 9] = [
    ("archive_enabled", "1 if the cluster has a continuous archive", |a| Some(a.target.is_some().into())),
    ("archive_problems", "Problems that `admin archive status` reports", |a| Some(a.problems().len() as u64)),
    ("archive_metadata_lag_milliseconds", "Age of the newest point that can be restored", |a| {
        a.progress.metadata_lag_ms
    }),
    ("archive_content_lag_milliseconds", "Age of the newest point with all its content", |a| {
        a.progress.content_lag_ms
    }),
    ("archive_refilling", "1 while a restored cluster fetches its content", |a| {
        Some(a.source.is_some().into())
    }),
    ("drill_age_seconds", "Time since a recovery drill passed", |a| Some(a.drill_age_ms? / 1000)),
    ("drill_metadata_rpo_milliseconds", "Largest metadata lag that it found", |a| {
        Some(a.last_passed()?.metadata_rpo_ms)
    }),
    ("drill_content_rpo_milliseconds", "Largest content lag that it found", |a| {
        Some(a.last_passed()?.content_rpo_ms)
    }),
    ("drill_rto_milliseconds", "How long that drill took to restore the metadata", |a| {
        Some(a.last_passed()?.rto_ms)
    }),
];

const GC: [Gauge<GcFigures>; 5] = [
    ("gc_age_seconds", "Time since the last garbage collection cycle", |gc| Some(gc.age_ms? / 1000)),
    ("gc_overdue_seconds", "How long the next cycle has been due", |gc| Some(gc.overdue_ms / 1000)),
    ("gc_paused", "1 while garbage collection is paused", |gc| Some(gc.is_paused.into())),
    ("gc_failing", "1 while a cycle cannot finish", |gc| Some(gc.is_failing.into())),
    ("gc_excess_bytes", "Unexpected garbage that has stopped collection", |gc| Some(gc.excess)),
];

const REGIONS: [Gauge<RegionFigures>; 3] = [
    ("regions_writable", "Regions that take new content", |all| Some(all.writable_count)),
    ("region_audit_pending", "1 until content is copied after a change", |all| Some(all.is_auditing.into())),
    ("region_missing_chunks", "Chunks that the last audit found in no region", |all| Some(all.missing)),
];

/// Adds the root leader's metrics, and the copy lag of the namespaces that this node leads.
pub fn add(text: &mut Metrics, protection: &Protection) {
    let Protection { backups, archive, gc, regions, copy_lags } = protection;
    add_gauges(text, backups.as_ref(), &BACKUPS);
    add_gauges(text, archive.as_ref(), &ARCHIVE);
    add_gauges(text, gc.as_ref(), &GC);
    add_gauges(text, regions.as_ref(), &REGIONS);
    text.family("region_up", "gauge", "1 while a region's index and disks respond");
    for (name, is_up) in regions.iter().flat_map(|regions| &regions.are_up) {
        text.add(&format!("region=\"{name}\""), (*is_up).into());
    }
    text.family("copy_lag_namespaces", "gauge", "Namespaces with content that awaits its second region")
        .add("", copy_lags.len() as u64);
    text.family("copy_lag_seconds", "gauge", "How long the oldest such content has waited")
        .add("", copy_lags.iter().max().map_or(0, Duration::as_secs));
}

/// Adds the time that each certificate has left.
pub fn add_certificates(text: &mut Metrics, certificates: &BTreeMap<&'static str, Duration>) {
    text.family("certificate_expiry_seconds", "gauge", "Time until a certificate of this node expires");
    for (name, left) in certificates {
        text.add(&format!("certificate=\"{name}\""), left.as_secs());
    }
}

fn add_gauges<T>(text: &mut Metrics, figures: Option<&T>, gauges: &[Gauge<T>]) {
    for (name, help, value) in gauges {
        text.family(name, "gauge", help);
        if let Some(value) = figures.and_then(value) {
            text.add("", value);
        }
    }
}
