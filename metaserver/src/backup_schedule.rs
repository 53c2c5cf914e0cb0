//! Decides when the next automatic backup is due: once a period, and after every change of the layout.
//!
//! Owns: what counts as a change of the layout, and the backoff after failures.
//! Knows nothing of: taking, storing or pruning backups. Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use placement::SlotState;
use proto::backup::BackupStatus;
use proto::map::{ClusterMap, NodeInfo};
use types::{DiskId, Epoch, Millis, NodeId, PartitionId, RegionId};

use crate::clock_trust::{Clocks, age_ms};
use crate::limits::{BACKUP_DELAY_MAX, BACKUP_RETRY_RANGE, BACKUP_SETTLE_TIME};

/// The parts of a map that say where metadata and shards are. A backup with another layout looks for them in
/// the wrong places.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Layout {
    /// Without whether they are up.
    nodes: BTreeMap<NodeId, NodeInfo>,
    disks: BTreeMap<DiskId, NodeId>,
    voters: Vec<BTreeSet<NodeId>>,
    /// Whether each is evacuating.
    regions: BTreeMap<RegionId, bool>,
    /// A backup takes the others from its predecessor.
    live_indexes: Vec<PartitionId>,
    slots: Vec<DiskId>,
    /// Shards or regional copies have yet to reach their places.
    is_moving: bool,
}

impl Layout {
    fn of(map: &ClusterMap) -> Self {
        let slots = || map.placement_groups().flatten();
        Self {
            nodes: map.nodes.iter().map(|(id, node)| (*id, NodeInfo { up: true, ..node.clone() })).collect(),
            disks: map.disks.iter().map(|(id, disk)| (*id, disk.node)).collect(),
            voters: map
                .partitions
                .iter()
                .map(|partition| partition.voters.iter().copied().collect())
                .collect(),
            regions: map.regions.all.iter().map(|(id, region)| (*id, region.is_evacuating)).collect(),
            live_indexes: map.live_index_partitions(),
            slots: slots().map(|slot| slot.disk).collect(),
            is_moving: !map.is_audited() || slots().any(|slot| slot.state == SlotState::Syncing),
        }
    }
}

/// What a root leader knows about its backups. Durations are readings of the boot-time clock.
#[derive(Debug, Default)]
pub struct BackupSchedule {
    /// The time and layout of the newest backup.
    newest: Option<(Millis, Layout)>,
    epoch: Epoch,
    layout: Layout,
    layout_since: Duration,
    due_since: Option<Duration>,
    failure_count: u32,
    /// The time and cause of the last failure.
    failure: Option<(Duration, String)>,
    /// The map has changed since that failure, which may have removed its cause.
    has_new_map: bool,
}

impl BackupSchedule {
    /// Takes the current map, and returns whether to make a backup now.
    pub fn is_due(&mut self, map: &ClusterMap, (boot, now): Clocks, period: Duration) -> bool {
        if std::mem::replace(&mut self.epoch, map.epoch) != map.epoch {
            let layout = Layout::of(map);
            if layout != self.layout {
                (self.layout, self.layout_since) = (layout, boot);
            }
            self.has_new_map = true;
        }
        if !self.is_outdated() && self.age_ms(now).is_some_and(|age| u128::from(age) < period.as_millis()) {
            (self.due_since, self.failure_count, self.failure) = (None, 0, None);
            return false;
        }
        let due_since = *self.due_since.get_or_insert(boot);
        let is_settled = boot >= (self.layout_since + BACKUP_SETTLE_TIME).min(due_since + BACKUP_DELAY_MAX);
        let doublings = if self.has_new_map { 0 } else { self.failure_count.saturating_sub(1) };
        let pause = BACKUP_RETRY_RANGE.start().saturating_mul(2_u32.saturating_pow(doublings));
        is_settled
            && self.failure.as_ref().is_none_or(|(at, _)| boot >= *at + pause.min(*BACKUP_RETRY_RANGE.end()))
    }

    /// Records the time and the map of the newest backup, or that there is none.
    pub fn set_newest(&mut self, newest: Option<(Millis, &ClusterMap)>) {
        self.newest = newest.map(|(made, map)| (made, Layout::of(map)));
    }

    /// Records a backup that has just been made.
    pub fn succeed(&mut self, made: Millis, map: &ClusterMap) {
        self.set_newest(Some((made, map)));
        (self.due_since, self.failure_count, self.failure) = (None, 0, None);
    }

    /// Records a failed attempt. Returns whether its cause is new.
    pub fn fail(&mut self, boot: Duration, problem: &str) -> bool {
        (self.failure_count, self.has_new_map) = (self.failure_count.saturating_add(1), false);
        self.failure.replace((boot, problem.to_owned())).is_none_or(|(_, before)| before != problem)
    }

    /// The state for operators.
    pub fn status(&self, (boot, now): Clocks) -> BackupStatus {
        BackupStatus {
            age_ms: self.age_ms(now),
            is_outdated: self.is_outdated(),
            overdue_ms: self.due_since.map_or(0, |since| boot.saturating_sub(since).as_millis() as u64),
            failure_count: self.failure_count,
            problem: self.failure.as_ref().map(|(_, problem)| problem.clone()),
        }
    }

    fn age_ms(&self, now: Millis) -> Option<u64> {
        age_ms(self.newest.as_ref()?.0, now)
    }

    fn is_outdated(&self) -> bool {
        self.newest.as_ref().is_some_and(|(_, layout)| *layout != self.layout)
    }
}

#[cfg(test)]
mod tests {
    use placement::{PgSlot, Table};
    use proto::map::DiskInfo;
    use proto::regions::Region;

    use super::*;

    const DAY: Duration = Duration::from_secs(86_400);

    fn map() -> ClusterMap {
        let disks =
            (1..=3).map(|id| (DiskId(id), DiskInfo { node: NodeId(id.into()), ..DiskInfo::default() }));
        let table =
            Some(Table { pgs: vec![vec![PgSlot::serving(DiskId(1)), PgSlot::serving(DiskId(2))]; 2] });
        ClusterMap { disks: disks.collect(), table, ..crate::balancer::tests::map_of(&[[1, 3, 4]]) }
    }

    fn at(second: u64) -> Clocks {
        (Duration::from_secs(second), Millis(second * 1000))
    }

    /// The seconds at which backups are made, given the newest one's date and the map at each second.
    fn backups(newest: Option<u64>, end: u64, change: impl Fn(u64, &mut ClusterMap)) -> Vec<u64> {
        let (mut schedule, mut map) = (BackupSchedule::default(), map());
        schedule.set_newest(newest.map(|second| (at(second).1, &map)));
        let is_made = |second: &u64| {
            let before = map.clone();
            change(*second, &mut map);
            map.epoch = if map == before { map.epoch } else { map.epoch.next() };
            let is_due = schedule.is_due(&map, at(*second), Duration::from_secs(1000));
            if is_due {
                schedule.succeed(at(*second).1, &map);
            }
            is_due
        };
        (0..end).filter(is_made).collect()
    }

    fn first_slot(map: &mut ClusterMap) -> &mut PgSlot {
        &mut map.table.as_mut().unwrap().pgs[0][0]
    }

    #[test]
    fn a_backup_is_made_every_period_even_after_a_wrong_clock() {
        assert_eq!(backups(None, 2500, |_, _| {}), [5, 1005, 2005]);
        assert_eq!(backups(Some(0), 2500, |_, _| {}), [1000, 2000], "a restart needs no backup");
        assert_eq!(backups(Some(1100 * DAY.as_secs()), 1500, |_, _| {}), [5, 1005]);
    }

    #[test]
    fn every_change_of_the_layout_is_followed_by_a_backup() {
        let after = |change: fn(&mut ClusterMap)| {
            backups(Some(0), 100, |second, map| {
                if second == 50 {
                    change(map);
                }
            })
        };
        assert_eq!(after(|map| map.nodes.retain(|id, _| id.0 != 3)), [55]);
        assert_eq!(after(|map| map.disks.retain(|id, _| id.0 != 3)), [55]);
        assert_eq!(after(|map| map.partitions[1].voters.push(NodeId(2))), [55]);
        assert_eq!(after(|map| first_slot(map).disk = DiskId(3)), [55]);
        assert_eq!(after(|map| map.regions.all.extend([(RegionId(1), Region::default())])), [55]);
        assert_eq!(after(|map| map.nodes.values_mut().for_each(|node| node.up = false)), [0; 0]);
        assert_eq!(after(|map| map.gc_epoch = map.gc_epoch.next()), [0; 0]);
    }

    #[test]
    fn moving_data_is_backed_up_again_at_its_end_and_a_burst_only_once() {
        let moving = |second, map: &mut ClusterMap| {
            first_slot(map).state =
                if (10..60).contains(&second) { SlotState::Syncing } else { SlotState::Serving };
        };
        assert_eq!(backups(Some(0), 100, moving), [15, 65]);
        let until = |end: u64| {
            move |second: u64, map: &mut ClusterMap| {
                first_slot(map).disk = DiskId(10 + second.min(end) as u32)
            }
        };
        assert_eq!(backups(Some(0), 100, until(20)), [25]);
        assert_eq!(
            backups(Some(0), 700, until(700)),
            [300, 601],
            "endless changes delay a backup only so long"
        );
    }

    #[test]
    fn failures_back_off_until_the_map_changes() {
        let (mut schedule, mut map) = (BackupSchedule::default(), map());
        let is_tried = |second: &u64| {
            map.epoch = if *second == 100 { map.epoch.next() } else { map.epoch };
            let is_due = schedule.is_due(&map, at(*second), DAY);
            if is_due {
                assert_eq!(schedule.fail(at(*second).0, "no room"), *second == 5);
            }
            is_due
        };
        assert_eq!(Vec::from_iter((0..120).filter(is_tried)), [5, 7, 11, 19, 35, 65, 95, 100]);
        let want = BackupStatus {
            overdue_ms: 120_000,
            failure_count: 8,
            problem: Some("no room".into()),
            ..Default::default()
        };
        assert_eq!(schedule.status(at(120)), want);
    }
}
