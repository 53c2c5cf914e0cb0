//! Goal: every disk is accounted for, and none is wrongly formatted or written. Method: tables of
//! directories.

use super::*;
use crate::disks::record::KnownDisk;

const CLUSTER: ClusterId = ClusterId([1; 16]);
const ME: NodeId = NodeId(2);

fn uuid(number: u8) -> DiskUuid {
    DiskUuid([number; 16])
}

fn disk(number: u8) -> Finding {
    let id = Some(DiskId(number.into()));
    Finding::Disk(DiskIdentity { cluster: CLUSTER, uuid: uuid(number), node: ME, disk: id })
}

fn foreign(number: u8, cluster: u8, node: u64) -> Finding {
    let (cluster, node) = (ClusterId([cluster; 16]), NodeId(node));
    Finding::Disk(DiskIdentity { cluster, uuid: uuid(number), node, disk: Some(DiskId(number.into())) })
}

/// Disks 1 to 3 of node 2, in /1 to /3; the map has them since epoch 5.
struct World {
    record: Record,
    findings: BTreeMap<PathBuf, Finding>,
    uses: BTreeMap<PathBuf, Use>,
    places: BTreeMap<PathBuf, PathBuf>,
    declined: BTreeMap<DiskUuid, Epoch>,
    map: ClusterMap,
}

impl World {
    fn new() -> Self {
        let mut map = client::testing::status(2).map;
        map.disks.clear();
        let (mut record, mut findings) = (Record::default(), BTreeMap::new());
        for number in 1..=3_u8 {
            let (path, id) = (PathBuf::from(format!("/{number}")), DiskId(number.into()));
            record.disks.insert(uuid(number), KnownDisk { path: path.clone(), id: Some((id, Epoch(5))) });
            record.seen.insert(path.clone(), uuid(number));
            findings.insert(path, disk(number));
            let info = proto::map::DiskInfo { node: ME, uuid: uuid(number), ..Default::default() };
            map.disks.insert(id, info);
        }
        Self {
            record,
            findings,
            uses: BTreeMap::new(),
            places: BTreeMap::new(),
            declined: BTreeMap::new(),
            map,
        }
    }

    fn find(mut self, path: &str, finding: Finding) -> Self {
        self.findings.insert(path.into(), finding);
        self
    }

    /// Adds another spelling of a directory.
    fn alias(mut self, path: &str, place: &str) -> Self {
        self.places.extend([(path.into(), place.into()), (place.into(), place.into())]);
        let finding = self.findings[Path::new(place)].clone();
        self.find(path, finding)
    }

    fn used(mut self, path: &str, used: Use) -> Self {
        self.uses.insert(path.into(), used);
        self
    }

    fn judge(&self) -> Judgement {
        let Self { record, findings, uses, places, declined, map } = self;
        judge(&Facts { cluster: CLUSTER, node: ME, record, findings, uses, places, declined, map })
    }

    /// Checks the actions taken, the unavailable disks with their reasons, and other problems.
    #[track_caller]
    fn check(self, doing: &[&str], away: &[&str], problems: &[&str]) {
        let judgement = self.judge();
        let mut done: Vec<String> = judgement
            .open
            .iter()
            .map(|(path, uuid)| format!("open {} {}", path.display(), uuid.0[0]))
            .collect();
        done.extend(judgement.format.iter().map(|path| format!("format {}", path.display())));
        done.extend(judgement.take.keys().map(|path| format!("take {}", path.display())));
        done.extend(judgement.claim.values().map(|(id, _)| format!("claim {id}")));
        done.extend(judgement.close.iter().map(|path| format!("close {}", path.display())));
        done.extend(judgement.forget.iter().map(|uuid| format!("forget {}", uuid.0[0])));
        assert_eq!(done, doing);
        let line = |(id, away): (&DiskId, &Away)| {
            format!("{id} {} {}: {}", away.state.name(), away.path.display(), away.why)
        };
        let lines: Vec<String> = judgement.away.iter().map(line).collect();
        fit(&lines, away);
        fit(&judgement.problems, problems);
        assert!(
            !lines.iter().chain(&judgement.problems).any(|line| line.contains("wipe")),
            "it may be the only copy"
        );
    }
}

#[track_caller]
fn fit(lines: &[String], want: &[&str]) {
    let fits = lines.len() == want.len() && lines.iter().zip(want).all(|(line, want)| line.contains(want));
    assert!(fits, "{lines:#?} is not {want:#?}");
}

const ALL: [&str; 3] = ["open /1 1", "open /2 2", "open /3 3"];
const OPENING: [&str; 3] = ["1 missing /1: is being", "2 missing /2: is being", "3 missing /3: is being"];

#[test]
fn disks_are_identified_by_superblock_not_by_path() {
    World::new().check(&ALL, &OPENING, &[]);
    let exchanged = World::new().find("/1", disk(2)).find("/2", disk(1));
    exchanged.check(
        &["open /1 2", "open /2 1", "open /3 3"],
        &["1 missing /2", "2 missing /1", OPENING[2]],
        &[],
    );
    let moved = World::new().find("/1", Finding::Empty).find("/9", disk(1));
    moved.check(&["open /2 2", "open /3 3", "open /9 1"], &["1 missing /9", OPENING[1], OPENING[2]], &[]);
    // With an older record or none, the superblock and the map still identify the disk.
    let mut old = World::new();
    old.record.disks.clear();
    old.check(&ALL, &[], &[]);
    let mut old = World::new().find("/1", Finding::Empty);
    old.record.disks.get_mut(&uuid(1)).unwrap().id = None;
    old.check(&ALL[1..], &["1 missing /1: its directory is empty", OPENING[1], OPENING[2]], &[]);
}

#[test]
fn an_absent_disk_is_missing_and_is_not_formatted() {
    for (finding, want) in [
        (Finding::Absent, "1 missing /1: its directory is not there: mount it"),
        (
            Finding::Empty,
            "1 missing /1: its directory is empty: mount it, or if it is permanently lost run `cloudsync",
        ),
        (Finding::Unusable("rubbish".into()), "1 failed /1: rubbish"),
        (Finding::Silent, "1 failed /1: does not answer"),
    ] {
        World::new().find("/1", finding).check(&ALL[1..], &[want, OPENING[1], OPENING[2]], &[]);
    }
    let mut unseen = World::new();
    unseen.findings.remove(Path::new("/1"));
    unseen.check(&ALL[1..], &["1 missing /1: has not been found yet", OPENING[1], OPENING[2]], &[]);
}

#[test]
fn new_directories_are_formatted_and_only_those() {
    World::new().find("/9", Finding::Empty).check(&[&ALL[..], &["format /9"]].concat(), &OPENING, &[]);
    World::new().find("/9", Finding::Absent).check(&[&ALL[..], &["format /9"]].concat(), &OPENING, &[]);
    let opening = World::new().find("/9", Finding::Empty).used("/9", Use::Opening);
    opening.check(&ALL, &OPENING, &[]);
    let failed = World::new().find("/9", Finding::Empty).used("/9", Use::Failed("no room".into()));
    failed.check(&ALL, &OPENING, &["/9: no room"]);
    // The disk was removed or moved. Formatting a new one there must be requested explicitly.
    let mut removed = World::new().find("/1", Finding::Empty);
    removed.map.disks.remove(&DiskId(1));
    removed.check(
        &["open /2 2", "open /3 3", "forget 1"],
        &OPENING[1..],
        &["/1: is empty, but previously held a disk"],
    );
    let mut cleared = World::new().find("/1", Finding::Empty);
    cleared.record.cleared.insert("/1".into());
    let missing = "1 missing /1: its directory is empty";
    cleared.check(&["open /2 2", "open /3 3", "format /1"], &[missing, OPENING[1], OPENING[2]], &[]);
}

#[test]
fn no_disk_is_made_inside_another() {
    let inside = |path: &str, finding| World::new().find(path, finding);
    for finding in [Finding::Empty, Finding::Absent] {
        inside("/1/x", finding).check(&ALL, &OPENING, &["/1/x: is inside /1, which is another disk"]);
    }
    // Two new disks, or one whose directory is not mounted.
    let new = World::new().find("/9", Finding::Empty).find("/9/x/y", Finding::Absent);
    new.check(&[&ALL[..], &["format /9"]].concat(), &OPENING, &["/9/x/y: is inside /9"]);
    let away = inside("/1/x", Finding::Empty).find("/1", Finding::Absent);
    away.check(&ALL[1..], &["1 missing", OPENING[1], OPENING[2]], &["/1/x: is inside /1"]);
    // An existing disk keeps working.
    let mut there = inside("/1/x", disk(4));
    there.map.disks.insert(DiskId(4), proto::map::DiskInfo { node: ME, uuid: uuid(4), ..Default::default() });
    there.check(&["open /1 1", "open /1/x 4", "open /2 2", "open /3 3"], &OPENING, &[]);
    World::new().find("/11", Finding::Empty).check(&[&ALL[..], &["format /11"]].concat(), &OPENING, &[]);
}

#[test]
fn foreign_disks_are_reported_and_left_alone() {
    let other = "/9: belongs to cluster 09";
    World::new().find("/9", foreign(9, 9, 2)).check(&ALL, &OPENING, &[other]);
    World::new().find("/9", foreign(9, 1, 3)).check(
        &ALL,
        &OPENING,
        &["/9: belongs to node 3, not 2: put it back"],
    );
    World::new().find("/9", Finding::Unusable("holds \"x\"".into())).check(
        &ALL,
        &OPENING,
        &["/9: holds \"x\""],
    );
    let instead = World::new().find("/1", foreign(9, 9, 2));
    let away = ["1 missing /1: another disk is in its place", OPENING[1], OPENING[2]];
    instead.check(&ALL[1..], &away, &["/1: belongs to cluster 09"]);
    // A removed disk reappears.
    World::new().find("/9", disk(9)).check(&ALL, &OPENING, &["/9: disk 9 was removed from the cluster"]);
    let mut adopted = World::new().find("/9", foreign(9, 1, 3));
    adopted.record.adopted.insert("/9".into(), uuid(9));
    adopted.check(&[&ALL[..], &["take /9"]].concat(), &OPENING, &[]);
    let mut another = World::new().find("/9", foreign(8, 1, 3));
    another.record.adopted.insert("/9".into(), uuid(9));
    another.check(&ALL, &OPENING, &["/9: belongs to node 3"]);
}

#[test]
fn copies_of_a_disk_are_not_used() {
    World::new().find("/9", disk(1)).check(
        &ALL,
        &OPENING,
        &["/9 is a copy of the disk in /1, or a second mount"],
    );
    let neither = World::new().find("/1", Finding::Empty).find("/8", disk(1)).find("/9", disk(1));
    let away = ["1 missing /1: several directories contain this disk", OPENING[1], OPENING[2]];
    neither.check(&ALL[1..], &away, &["/8 is a copy of the disk in /9", "/9 is a copy of the disk in /8"]);
    let open = World::new().find("/1", disk(1)).find("/9", disk(1)).used("/9", Use::Open(uuid(1)));
    open.check(&ALL[1..], &OPENING[1..], &["/1 is a copy of the disk in /9"]);
}

#[test]
fn an_open_disk_stays_open_while_present() {
    let open = || World::new().used("/1", Use::Open(uuid(1)));
    open().check(&ALL[1..], &OPENING[1..], &[]);
    open().find("/1", Finding::Silent).check(&ALL[1..], &OPENING[1..], &[]);
    let damaged = open().find("/1", Finding::Unusable("both superblocks are damaged".into()));
    damaged.check(&ALL[1..], &OPENING[1..], &["the disk in /1 will not open again: both superblocks"]);
    let closed = ["open /2 2", "open /3 3", "close /1"];
    let away = |why: &'static str| [why, OPENING[1], OPENING[2]];
    open().find("/1", Finding::Absent).check(&closed, &away("1 missing /1: its directory is not there"), &[]);
    open().find("/1", Finding::Empty).check(&closed, &away("1 missing /1: its directory is empty"), &[]);
    let exchanged = open().find("/1", disk(2)).find("/2", disk(1));
    exchanged.check(
        &["open /2 1", "open /3 3", "close /1"],
        &["1 missing /2", "2 missing /1", OPENING[2]],
        &[],
    );
    let mut removed = open();
    removed.map.disks.remove(&DiskId(1));
    removed.check(&["open /2 2", "open /3 3", "close /1", "forget 1"], &OPENING[1..], &[]);
    // Another node has it now.
    let mut adopted = open();
    adopted.map.disks.get_mut(&DiskId(1)).unwrap().node = NodeId(7);
    adopted.check(&["open /2 2", "open /3 3", "close /1", "forget 1"], &OPENING[1..], &[]);
    // The map is older than the disk.
    let mut young = open();
    young.map.disks.remove(&DiskId(1));
    young.map.epoch = Epoch(4);
    young.check(&ALL[1..], &OPENING[1..], &[]);
}

#[test]
fn an_unopenable_disk_reports_why() {
    let failed = World::new().used("/1", Use::Failed("in use by another process".into()));
    failed.check(&ALL[1..], &["1 failed /1: in use by another process", OPENING[1], OPENING[2]], &[]);
}

#[test]
fn a_node_without_a_disk_says_so() {
    let mut world = World::new();
    world.findings.values_mut().for_each(|finding| *finding = Finding::Absent);
    let away = ["1 missing", "2 missing", "3 missing"];
    world.check(&[], &away, &["no disk was found: mount one"]);
}

#[test]
fn two_spellings_of_a_directory_are_one_disk() {
    World::new().alias("/0", "/1").alias("/9/../1", "/1").check(&ALL, &OPENING, &[]);
    let open = World::new().alias("/9", "/1").used("/9", Use::Open(uuid(1)));
    open.check(&ALL[1..], &OPENING[1..], &[]);
    // An unmounted disk's directory is not formatted under another name, and a new one only once.
    let unmounted = World::new().find("/1", Finding::Empty).alias("/0", "/1");
    unmounted.check(&ALL[1..], &["1 missing /1: its directory is empty", OPENING[1], OPENING[2]], &[]);
    let new = World::new().find("/8", Finding::Empty).alias("/9", "/8");
    new.check(&[&ALL[..], &["format /8"]].concat(), &OPENING, &[]);
    // Whether one directory is inside another depends on where they are.
    let mut world = World::new().find("/1/../8", Finding::Empty).find("/9", Finding::Empty);
    world.places.extend([("/1/../8".into(), "/8".into()), ("/9".into(), "/1/x".into())]);
    world.check(&[&ALL[..], &["format /1/../8"]].concat(), &OPENING, &["/9: is inside /1"]);
}

#[test]
fn all_spellings_of_a_path_lead_to_one_place() {
    let env = env::Env::simulated(1);
    let at = |path: &str| crate::disks::probe::place_of(&*env.disk, &Path::new("/top").join(path));
    env.disk.create_dir_all(Path::new("/top/a/disk")).unwrap();
    for (target, link) in [("a/disk", "link"), ("link", "again"), ("loop", "loop"), ("/top/a", "absolute")] {
        env.disk.symlink(Path::new(target), &Path::new("/top").join(link)).unwrap();
    }
    for path in ["a/disk/", "./a/../a/disk", "link", "again/.", "link/../disk", "absolute/disk"] {
        assert_eq!(at(path), at("a/disk"), "{path}");
    }
    assert_eq!(at("link/absent"), at("a/disk").join("absent"));
    assert_ne!(at("loop"), at("a/disk"));
}

#[test]
fn a_restored_cluster_is_asked_about_a_disk_that_it_lacks() {
    let restored = |declined: Option<u64>| {
        let mut world = World::new().find("/9", disk(9));
        world.map.epoch = Epoch(Epoch::HISTORY_SPAN + 1);
        world.declined.extend(declined.map(|epoch| (uuid(9), Epoch(Epoch::HISTORY_SPAN + epoch))));
        world
    };
    let asking = [&ALL[..], &["claim 9"]].concat();
    restored(None).check(&asking, &OPENING, &["/9: disk 9 is not in the restored backup"]);
    restored(Some(1)).check(&ALL, &OPENING, &["/9: disk 9 was removed from the cluster: keep it until"]);
    let opened_meanwhile = restored(None).used("/9", Use::Open(uuid(9)));
    opened_meanwhile.check(&[&ALL[..], &["close /9"]].concat(), &OPENING, &[]);
    restored(Some(0)).check(&asking, &OPENING, &["/9: disk 9 was removed"]);
}

#[test]
fn a_disk_that_only_the_map_knows_is_missing() {
    let mut world = World::new();
    world.record = Record::default();
    world.findings.remove(Path::new("/1"));
    world.check(&ALL[1..], &["1 missing : is in none of the node's directories"], &[]);
}
