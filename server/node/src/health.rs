//! A node's monitoring endpoints: `/healthz`, `/readyz` and `/metrics`.
//!
//! Owns: the readiness conditions and metric names.
//! Knows nothing of: HTTP.

mod disks;
mod protection;
mod text;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use metaserver::Protection;
use net::{BusyReason, Counters, HttpCounters, Lane, Page, Slowdowns, Transport};
use proto::cluster::DiskReport;
use proto::disks::{DiskHealing, ScrubStatus};
use proto::index::IndexStats;
use proto::overload::Shortage;
use proto::search::NodeJobs;
use raft::{GroupStatus, Role};
use types::limits::NODE_SILENCE_MS_MAX;
use types::{DiskId, Epoch, PartitionId};

use text::Metrics;

/// A snapshot of a node's health.
#[derive(Clone, Debug)]
pub struct Health {
    /// Configured services that have not started yet.
    pub starting: Vec<&'static str>,
    /// Status of its replicas.
    pub partitions: BTreeMap<PartitionId, GroupStatus>,
    /// Its map epoch; 0 if it has no map.
    pub epoch: Epoch,
    /// Time since the root leader last acknowledged a heartbeat, if ever.
    pub last_heartbeat: Option<Duration>,
    /// The report on each disk.
    pub disks: BTreeMap<DiskId, DiskReport>,
    /// Problems not tied to a single disk.
    pub disk_problems: Vec<String>,
    /// Repair progress per disk.
    pub healing: BTreeMap<DiskId, DiskHealing>,
    /// Scrub progress per disk.
    pub scrubs: BTreeMap<DiskId, ScrubStatus>,
    /// Statistics of the index partitions that it leads.
    pub indexes: BTreeMap<PartitionId, IndexStats>,
    /// Pending journal long polls.
    pub polls: usize,
    /// Total number of long poll wake-ups.
    pub polls_woken: u64,
    /// The state of backups, garbage collection and regions, as far as it leads them.
    pub protection: Protection,
    /// Time until each of its certificates expires.
    pub certificates: BTreeMap<&'static str, Duration>,
    /// Orders by ACME that have failed since the last certificate.
    pub failed_order_count: u32,
    /// Progress of search and thumbnails, if the node indexes.
    pub jobs: Option<NodeJobs>,
    /// S3 response counters.
    pub s3_responses: Arc<HttpCounters>,
    /// Web response counters.
    pub web_responses: Arc<HttpCounters>,
}

impl Health {
    /// Why the node is not ready to serve; empty when it is.
    pub fn reasons(&self) -> Vec<String> {
        let mut reasons: Vec<String> =
            self.starting.iter().map(|service| format!("the {service} is starting")).collect();
        if self.epoch == Epoch(0) {
            reasons.push("no cluster map is known".into());
        }
        match self.last_heartbeat {
            None => reasons.push("this node has not reached a leader of the root partition yet".into()),
            Some(ago) if ago > Duration::from_millis(NODE_SILENCE_MS_MAX) => {
                reasons.push(format!(
                    "this node has not reached a leader of the root partition for {} s",
                    ago.as_secs()
                ));
            }
            Some(_) => {}
        }
        for (id, status) in &self.partitions {
            if status.role == Role::Stopped {
                reasons.push(format!("partition {id} has stopped here"));
            } else if status.leader.is_none() {
                reasons.push(format!("partition {id} has no leader"));
            }
        }
        reasons
    }

    /// The page at a path, if there is one.
    pub fn page(&self, path: &str, counters: &Counters) -> Option<Page> {
        let page = |is_good, text| Some(Page { is_good, text });
        match path {
            "/healthz" => page(true, "ok\n".into()),
            "/readyz" => {
                let reasons = self.reasons();
                let lines = reasons.iter().map(|reason| format!("{reason}\n")).collect();
                page(reasons.is_empty(), if reasons.is_empty() { "ready\n".into() } else { lines })
            }
            "/metrics" => page(true, self.metrics(counters)),
            _ => None,
        }
    }

    /// All metrics in the Prometheus text format.
    fn metrics(&self, counters: &Counters) -> String {
        let mut text = Metrics::default();
        text.family("up", "gauge", "1 while the node serves").add("", 1);
        text.family("ready", "gauge", "1 while the node is ready").add("", self.reasons().is_empty().into());
        text.family("map_epoch", "gauge", "Epoch of the cluster map").add("", self.epoch.0);
        text.family("polls", "gauge", "Journal readers waiting for a change").add("", self.polls as u64);
        text.family("polls_woken_total", "counter", "Readers woken by a change").add("", self.polls_woken);
        self.add_partitions(&mut text);
        disks::add(&mut text, &self.disks, self.disk_problems.len());
        disks::add_healing(&mut text, &self.healing);
        disks::add_scrubs(&mut text, &self.scrubs);
        disks::add_chunks(&mut text, &self.indexes);
        protection::add(&mut text, &self.protection);
        protection::add_certificates(&mut text, &self.certificates);
        text.family(
            "acme_failed_orders",
            "gauge",
            "Orders by ACME that have failed since the last certificate",
        )
        .add("", self.failed_order_count.into());
        self.jobs.iter().for_each(|jobs| add_jobs(&mut text, jobs));
        add_traffic(&mut text, counters);
        add_slowdowns(&mut text, counters.slowdowns());
        add_responses(&mut text, ("s3", "S3"), &self.s3_responses);
        add_responses(&mut text, ("web", "the web"), &self.web_responses);
        text.finish()
    }

    fn add_partitions(&self, text: &mut Metrics) {
        type Number = fn(&GroupStatus) -> u64;
        let numbers: [(&str, &str, Number); 7] = [
            ("leading", "1 on the leader of the partition", |s| (s.role == Role::Leader).into()),
            ("leader_known", "1 while the node knows a leader", |s| s.leader.is_some().into()),
            ("stopped", "1 when the replica has stopped", |s| (s.role == Role::Stopped).into()),
            ("term", "Raft term", |s| s.term),
            ("log_last", "Index of the newest log entry", |s| s.log_last),
            ("applied", "Commands applied", |s| s.applied),
            ("lag", "Log entries not yet applied", |s| s.log_last.saturating_sub(s.log_applied)),
        ];
        for (name, help, number) in numbers {
            text.family(&format!("partition_{name}"), "gauge", help);
            for (id, status) in &self.partitions {
                text.add(&format!("partition=\"{id}\""), number(status));
            }
        }
    }
}

fn add_responses(text: &mut Metrics, (name, endpoint): (&str, &str), s3_responses: &HttpCounters) {
    let about = format!("Requests to {endpoint}, by status class");
    text.family(&format!("{name}_requests_total"), "counter", &about);
    for (class, count) in (1..).zip(s3_responses.answers()) {
        text.add(&format!("status=\"{class}xx\""), count);
    }
    let about = format!("Time spent preparing responses for {endpoint}");
    text.family(&format!("{name}_request_microseconds_total"), "counter", &about)
        .add("", s3_responses.micros());
}

fn add_jobs(text: &mut Metrics, jobs: &NodeJobs) {
    text.family("jobs_waiting", "gauge", "Files waiting to be read for search or thumbnails");
    for (lane, count) in ["viewed", "new", "backfill"].into_iter().zip(jobs.waiting) {
        text.add(&format!("lane=\"{lane}\""), count);
    }
    text.family("jobs_done_total", "counter", "Jobs finished").add("", jobs.done);
    text.family("jobs_oldest_seconds", "gauge", "Age of the oldest waiting work")
        .add("", jobs.oldest_ms / 1000);
    text.family("search_buckets", "gauge", "Index buckets owned").add("", jobs.buckets.into());
    text.family("search_names", "gauge", "Files and folders in the index").add("", jobs.names);
    text.family("search_behind", "gauge", "Namespaces with unindexed changes")
        .add("", jobs.namespaces_behind);
    text.family("search_paused", "gauge", "1 while indexing is stuck")
        .add("", (!jobs.problem.is_empty()).into());
    text.family("search_cache_bytes", "gauge", "Cached thumbnails and text").add("", jobs.cache_bytes);
}

fn add_slowdowns(text: &mut Metrics, slowdowns: &Slowdowns) {
    text.family(
        "slowed_total",
        "counter",
        "Requests and connections refused in an overload, by what was short",
    );
    for shortage in Shortage::ALL {
        text.add(&format!("reason=\"{}\"", shortage.name()), slowdowns.total(shortage));
    }
    // This page has no sign-in, so it names nobody.
    text.family("slowed_recently", "gauge", "Those of the last ten seconds");
    for same in slowdowns.recent().chunk_by(|a, b| a.shortage == b.shortage) {
        let count: u64 = same.iter().map(|slowdown| slowdown.count).sum();
        text.add(&format!("reason=\"{}\"", same[0].shortage.name()), count);
    }
}

fn add_traffic(text: &mut Metrics, counters: &Counters) {
    let lane_label = |lane: Lane| format!("lane=\"{}\"", lane.name());
    text.family("requests_total", "counter", "Requests received, by transport");
    Transport::ALL.iter().for_each(|t| text.add(&format!("transport=\"{t}\""), counters.of(*t).requests));
    text.family("errors_total", "counter", "Requests answered with an error, by transport");
    Transport::ALL.iter().for_each(|t| text.add(&format!("transport=\"{t}\""), counters.of(*t).errors));
    text.family("bytes_total", "counter", "Bytes, by transport and direction");
    for transport in Transport::ALL {
        let traffic = counters.of(transport);
        for (direction, bytes) in [("received", traffic.received), ("sent", traffic.sent)] {
            text.add(&format!("transport=\"{transport}\",direction=\"{direction}\""), bytes);
        }
    }
    text.family("lane_requests_total", "counter", "Requests admitted, by lane");
    Lane::ALL.iter().for_each(|lane| text.add(&lane_label(*lane), counters.lane(*lane).requests));
    text.family("lane_errors_total", "counter", "Requests admitted and answered with an error, by lane");
    Lane::ALL.iter().for_each(|lane| text.add(&lane_label(*lane), counters.lane(*lane).errors));
    text.family("lane_bytes_total", "counter", "Request and response bytes, by lane and direction");
    for lane in Lane::ALL {
        let traffic = counters.lane(lane);
        for (direction, bytes) in [("received", traffic.received), ("sent", traffic.sent)] {
            text.add(&format!("{},direction=\"{direction}\"", lane_label(lane)), bytes);
        }
    }
    text.family(
        "refused_total",
        "counter",
        "Requests and connections rejected immediately, by lane and reason",
    );
    for lane in Lane::ALL {
        for (reason, count) in BusyReason::ALL.iter().zip(counters.lane(lane).refused) {
            text.add(&format!("{},reason=\"{}\"", lane_label(lane), reason.name()), count);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use metaserver::{GcFigures, RegionFigures};
    use proto::backup::BackupStatus;
    use proto::map::DiskState;
    use types::{NodeId, ReplicaId};

    use super::*;

    fn replica(node: u64) -> ReplicaId {
        ReplicaId::new(NodeId(node), 1)
    }

    fn group(role: Role, leader: Option<u64>) -> GroupStatus {
        GroupStatus {
            role,
            leader: leader.map(replica),
            term: 3,
            log_last: 10,
            log_applied: 8,
            applied: 7,
            voters: [replica(1)].into(),
            learners: [].into(),
            is_short_of_space: false,
            problem: None,
            restarts: 0,
        }
    }

    fn disk() -> DiskReport {
        let (state, read_micros) = (DiskState::Slow, 900);
        let errors = proto::cluster::DiskErrors { damaged: 2, ..Default::default() };
        DiskReport { state, free_bytes: 12, read_micros, errors, ..DiskReport::default() }
    }

    fn healing() -> DiskHealing {
        let (per_mille, bytes_per_second, seconds_left) = (10, 0, None);
        let limit = proto::disks::HealLimit::Users;
        DiskHealing {
            slots: 4,
            per_mille,
            aside: 5,
            made: 6,
            bytes: 7,
            bytes_per_second,
            seconds_left,
            limit,
        }
    }

    fn protection() -> Protection {
        let backups = BackupStatus { age_ms: Some(61_000), failure_count: 2, ..BackupStatus::default() };
        let gc = GcFigures { is_paused: true, overdue_ms: 5_000, ..GcFigures::default() };
        let regions =
            RegionFigures { are_up: [("west".into(), false)].into(), missing: 2, ..Default::default() };
        let (backups, gc, regions) = (Some(backups), Some(gc), Some(regions));
        let progress = proto::archive::ArchiveProgress { metadata_lag_ms: Some(900), ..Default::default() };
        let archive = Some(proto::archive::ArchiveStatus { progress, ..Default::default() });
        Protection {
            backups,
            archive,
            gc,
            regions,
            copy_lags: vec![Duration::from_secs(3), Duration::from_secs(7)],
        }
    }

    fn healthy() -> Health {
        let mode = proto::disks::ScrubMode::Scheduled;
        let scrub = ScrubStatus { mode, checked: 8, found: 9, passes: 10, last_pass: None };
        Health {
            starting: vec![],
            partitions: [(PartitionId(0), group(Role::Leader, Some(1)))].into(),
            epoch: Epoch(5),
            last_heartbeat: Some(Duration::from_millis(300)),
            disks: [(DiskId(7), disk())].into(),
            disk_problems: vec!["/x: no disk".into()],
            healing: [(DiskId(7), healing())].into(),
            scrubs: [(DiskId(7), scrub)].into(),
            indexes: [(PartitionId(2), IndexStats { lost: 3, ..IndexStats::default() })].into(),
            polls: 4,
            polls_woken: 9,
            protection: protection(),
            certificates: [("web", Duration::from_secs(86_400))].into(),
            failed_order_count: 3,
            jobs: None,
            s3_responses: Arc::default(),
            web_responses: Arc::default(),
        }
    }

    #[track_caller]
    fn check(health: Health, want: &[&str]) {
        assert_eq!(health.reasons(), want);
        let page = health.page("/readyz", &Counters::default()).unwrap();
        assert_eq!(page.is_good, want.is_empty());
        assert_eq!(page.text.lines().count(), want.len().max(1));
    }

    #[test]
    fn a_node_that_is_not_ready_says_why() {
        check(healthy(), &[]);
        check(Health { starting: vec!["metaserver"], ..healthy() }, &["the metaserver is starting"]);
        check(Health { epoch: Epoch(0), ..healthy() }, &["no cluster map is known"]);
        let unheard = "this node has not reached a leader of the root partition";
        check(Health { last_heartbeat: None, ..healthy() }, &[&format!("{unheard} yet")]);
        check(
            Health { last_heartbeat: Some(Duration::from_secs(9)), ..healthy() },
            &[&format!("{unheard} for 9 s")],
        );
        let partitions = [
            (PartitionId(1), group(Role::Follower, None)),
            (PartitionId(2), group(Role::Stopped, Some(1))),
            (PartitionId(3), group(Role::Learner, Some(1))),
        ];
        let health = Health { partitions: partitions.into(), ..healthy() };
        check(health, &["partition 1 has no leader", "partition 2 has stopped here"]);
    }

    #[test]
    fn numbers_are_in_the_text_format() {
        let text = healthy().page("/metrics", &Counters::default()).unwrap().text;
        for line in [
            "# TYPE cloudsync_up gauge",
            "cloudsync_up 1",
            "cloudsync_polls 4",
            "cloudsync_partition_leading{partition=\"0\"} 1",
            "cloudsync_partition_lag{partition=\"0\"} 2",
            "cloudsync_disk_state{disk=\"7\",state=\"slow\"} 1",
            "cloudsync_disk_state{disk=\"7\",state=\"healthy\"} 0",
            "cloudsync_disk_free_bytes{disk=\"7\"} 12",
            "cloudsync_disk_read_micros{disk=\"7\"} 900",
            "cloudsync_disk_errors_total{disk=\"7\",kind=\"damaged\"} 2",
            "cloudsync_disk_problems 1",
            "cloudsync_heal_slots{disk=\"7\"} 4",
            "cloudsync_heal_aside{disk=\"7\"} 5",
            "cloudsync_heal_parts_total{disk=\"7\"} 6",
            "cloudsync_heal_bytes_total{disk=\"7\"} 7",
            "cloudsync_scrub_checked_bytes{disk=\"7\"} 8",
            "cloudsync_scrub_found_total{disk=\"7\"} 9",
            "cloudsync_scrub_passes_total{disk=\"7\"} 10",
            "cloudsync_chunks_flagged{partition=\"2\",flag=\"lost\"} 3",
            "cloudsync_backup_age_seconds 61",
            "cloudsync_backup_failures 2",
            "cloudsync_gc_paused 1",
            "cloudsync_gc_overdue_seconds 5",
            "cloudsync_region_up{region=\"west\"} 0",
            "cloudsync_region_missing_chunks 2",
            "cloudsync_copy_lag_namespaces 2",
            "cloudsync_copy_lag_seconds 7",
            "cloudsync_certificate_expiry_seconds{certificate=\"web\"} 86400",
            "cloudsync_acme_failed_orders 3",
            "cloudsync_requests_total{transport=\"quic\"} 0",
            "cloudsync_lane_bytes_total{lane=\"consensus\",direction=\"sent\"} 0",
            "cloudsync_refused_total{lane=\"clients\",reason=\"share\"} 0",
        ] {
            assert!(text.lines().any(|found| found == line), "{line} is not in\n{text}");
        }
        let is_valid = |line: &str| {
            line.starts_with("# ") || line.rsplit(' ').next().is_some_and(|n| n.parse::<u64>().is_ok())
        };
        assert!(text.lines().all(is_valid), "{text}");
    }
    /// The names of all metrics in a text.
    fn metrics_in(text: &str) -> BTreeSet<&str> {
        let is_part = |c: char| c.is_ascii_alphanumeric() || c == '_';
        let words = text.split(|c| !is_part(c)).filter(|word| word.starts_with("cloudsync_"));
        words.collect()
    }

    /// Every metric used in the operator examples exists.
    #[test]
    fn every_metric_of_the_examples_exists() {
        let page = healthy().page("/metrics", &Counters::default()).unwrap().text;
        let known = metrics_in(&page);
        for name in ["prometheus/alerts.yml", "grafana/dashboard.json"] {
            let text = &env::testing::project_file(&format!("../../deploy/{name}"));
            let unknown: Vec<_> =
                metrics_in(text).into_iter().filter(|metric| !known.contains(metric)).collect();
            assert_eq!(unknown, [""; 0], "{name}");
            assert!(metrics_in(text).len() > 5, "{name} is about our metrics");
        }
    }
}
