//! Goal: what idle devices cost the voters does not depend on their number. Method: a stand-in for the voters that counts
//! its calls, on a paused clock.

use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use async_trait::async_trait;
use client::{Cluster, Endpoints};
use env::Env;
use env::task::JoinSet;
use net::{Dial, Reply, Target, Transport};
use proto::namespace::{JournalPage, PullJournal};
use proto::streaming::{FollowJournal, JournalNews};
use proto::waiting::{PartitionNews, WatchPartition};
use types::{DeviceId, Millis, NamespaceId, RevocationId, Seq, Slot, TenantId};

use super::*;

const WAIT: Duration = Duration::from_secs(50);

/// Nothing ever changes.
#[derive(Default)]
struct Voters(AtomicUsize);

#[async_trait]
impl Dial for Voters {
    async fn call(&self, _: &Target, request: Request, _: Duration) -> Result<Reply> {
        self.0.fetch_add(1, Relaxed);
        let header = match proto::decode::<WatchPartition>(&request.header) {
            Ok(question) => {
                time::sleep(Duration::from_millis(question.wait_ms.into())).await;
                proto::encode(&PartitionNews::default())
            }
            Err(_) => {
                let page = JournalPage { records: Vec::new(), head: Seq(0), floor: Seq(0) };
                let journal = JournalNews { page, uploads: Vec::new() };
                proto::encode(&FolderNews { journal, notices: Default::default() })
            }
        };
        Ok(Reply { header, body: Bytes::new() })
    }
}

fn session(number: u64) -> SessionToken {
    SessionToken {
        login: Login::parse(&format!("user{number}")).unwrap(),
        tenant: TenantId::FIRST,
        device: DeviceId(number),
        bounds: Default::default(),
        groups: Vec::new(),
        joined: Vec::new(),
        noticed: RevocationId(0),
        changed: RevocationId(0),
        expires: Millis(u64::MAX),
        scope: Default::default(),
        recipient: None,
    }
}

/// Waits for a folder of its own, again and again.
async fn device(waits: Arc<DeviceWaits>, number: u64) {
    let namespace =
        NamespaceId::new(Slot::new((number * 997 % u64::from(Slot::COUNT)) as u16).unwrap(), number);
    let follow = FollowJournal {
        pull: PullJournal { namespace, after: Seq(0), limit: 1, wait_ms: 0 },
        known: Vec::new(),
    };
    let question = WatchFolder { follow, top: None, seen: Default::default(), applied: None };
    let (pass, mut mark) = (session(number), 0);
    loop {
        let (folders, wait_ms) = (vec![(question.clone(), mark)], WAIT.as_millis() as u32);
        let request = WatchFolders { folders, wait_ms, epoch: Epoch(1) };
        let [WaitOutcome::Unchanged(new)] = waits.watch_folders(&pass, request).await.unwrap().folders[..]
        else {
            panic!()
        };
        mark = new;
    }
}

fn start(map: ClusterMap) -> (Arc<Voters>, Arc<DeviceWaits>, JoinSet<()>) {
    let (voters, map) = (Arc::new(Voters::default()), watch::Sender::new(Arc::new(map)));
    let endpoints = Endpoints { addresses: Vec::new(), transport: Transport::Tcp };
    let follower =
        Follower::new(Arc::new(Cluster::new(Env::simulated(1), voters.clone(), endpoints, map, WAIT)));
    let mut running = JoinSet::new();
    running.spawn(follower.clone().run());
    (voters, Arc::new(DeviceWaits::new(follower, ClusterSecret::first([1; 32]))), running)
}

/// The calls upstream in the two minutes after all have been checked once.
async fn idle_call_count(device_count: u64) -> usize {
    let ((voters, waits, _running), mut devices) = (start(client::testing::status(3).map), JoinSet::new());
    (0..device_count).for_each(|number| devices.spawn(device(waits.clone(), number)));
    time::sleep(WAIT + Duration::from_secs(5)).await;
    let before = voters.0.load(Relaxed);
    time::sleep(Duration::from_secs(120)).await;
    assert_eq!(waits.count(), device_count as usize);
    voters.0.load(Relaxed) - before
}

#[tokio::test(start_paused = true)]
async fn idle_devices_cost_the_voters_the_same_whatever_their_number() {
    let (few, many) = match std::env::var_os("ALL_WAITERS") {
        Some(_) => (5_000, 500_000),
        None => (20, 1_000),
    };
    if many > WAIT_COUNT_MAX as u64 {
        env::budget::set(64 * 1024);
    }
    let counts = [idle_call_count(few).await, idle_call_count(many).await];
    println!("calls upstream in two minutes, with {few} and {many} devices: {counts:?}");
    assert!(counts[0] == counts[1] && counts[0] > 0, "{counts:?}");
}

/// Its last check may have gone to the new partition before this node followed that for it.
#[tokio::test(start_paused = true)]
async fn a_folder_is_checked_again_when_its_slot_has_moved() {
    let mut map = client::testing::status(3).map;
    let source = map.tree_partition(Slot::default());
    let mut added = map.partition(source).unwrap().clone();
    added.id = PartitionId(map.partitions.len() as u32);
    map.tree.assign(Slot::new(997).unwrap(), added.id);
    map.partitions.push(added.clone());
    let (voters, waits, _running) = start(map.clone());
    let mut devices = JoinSet::new();
    [0, 1, 2].into_iter().for_each(|number| devices.spawn(device(waits.clone(), number)));
    time::sleep(Duration::from_secs(1)).await;
    let before = voters.0.load(Relaxed);
    map.tree.assign(Slot::default(), added.id);
    map.epoch.0 += 1;
    waits.follower.0.node.offer_map(map);
    time::sleep(Duration::from_secs(1)).await;
    assert_eq!(voters.0.load(Relaxed) - before, 1);
}
