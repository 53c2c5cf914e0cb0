//! Goal: one commit reaches every waiting device without a storm, although messages are lost. Method: devices that follow
//! the journal and download what it announces. `SIM_DEVICES` sets their number.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use env::task::JoinSet;
use env::time::Instant;
use net::testing::{LinkEvent, LinkEventKind, LinkFaults};
use proto::namespace::Entry;
use types::Seq;

use super::*;
use crate::trace::Event;
use crate::world::healthy_links;

const FILE_SIZE: usize = 600 * KIB;
/// The budget lets all devices download in this time.
const STORM_TIME: Duration = Duration::from_secs(20);

/// When a device learned of the commit, and when it had the file.
struct Arrival {
    is_in_use: bool,
    at_head: Instant,
    downloaded: Instant,
}

async fn follow(device: Device, after: Seq, is_in_use: bool, want: Bytes) -> Arrival {
    device.transfers.set_in_use(is_in_use);
    while !device.home.pull_journal(after, Duration::from_secs(30)).await.is_ok_and(|page| page.head > after)
    {
    }
    let (at_head, target) = (time::now(), file_of(b""));
    let download = async || {
        let Entry { inode, version, .. } = device.home.stat(&Path::parse("/f")?).await?.unwrap();
        device.transfers.fetch(&device.home, inode, version, None, target.clone()).await
    };
    while let Err(e) = download().await {
        assert!(e.is_transient(), "{e}");
    }
    assert!(bytes_of(&target) == want);
    Arrival { is_in_use, at_head, downloaded: time::now() }
}

/// Number of shard reads that nodes have started so far to serve chunks. Their audits read shards too.
fn shard_reads(trace: &Trace) -> usize {
    let (mut serving, mut count) = (BTreeMap::new(), 0);
    for line in trace.lines() {
        let Event::Link(LinkEvent { kind, packet, .. }) = line.event else { continue };
        match (kind, Method::from_number(packet.method)) {
            (LinkEventKind::Delivered, Some(Method::GetDelta)) => {
                serving.insert(packet.number, packet.to);
            }
            (LinkEventKind::Answered, Some(Method::GetDelta)) => {
                serving.remove(&packet.number);
            }
            (LinkEventKind::Sent, Some(Method::GetShard)) => {
                count += usize::from(serving.values().any(|node| node.ip() == packet.from.ip()));
            }
            _ => {}
        }
    }
    count
}

/// The median, the 99th percentile and the maximum.
fn spread(times: impl Iterator<Item = Instant>, start: Instant) -> [Duration; 3] {
    let mut times: Vec<Duration> = times.map(|time| time - start).collect();
    times.sort();
    [50, 99, 100].map(|percent| times[(times.len() - 1) * percent / 100])
}

#[test]
fn one_commit_reaches_all_devices_with_one_read_per_chunk() {
    let count: usize = std::env::var("SIM_DEVICES").map_or(100, |text| text.parse().unwrap());
    env::task::run_simulated(1, async move {
        let trace = Trace::new(true);
        let mut world = World::new(1, SHAPE, &trace);
        let mbps = (count * FILE_SIZE * 8).div_ceil(STORM_TIME.as_micros() as usize);
        world.configure(|config| config.sync_download_mbps = mbps as u32);
        // Both counts of reads must find the last chunk in the same form.
        world.configure(|config| config.gc_stripe_after = 0);
        world.bootstrap().await.unwrap();
        wait_until_healthy(&world).await;
        let writer = Device::new(&world, World::client_address(1)).await;
        let (bytes, head) =
            (Bytes::from(noise(1, FILE_SIZE)), writer.home.fetch_namespace().await.unwrap().seq);

        let addresses =
            (0..count).map(|number| SocketAddr::from(([10, 3, (number >> 8) as u8, number as u8], 1)));
        let lossy = LinkFaults { loss_per_million: 100_000, ..healthy_links() };
        let mut devices = JoinSet::new();
        let connected = join_all(addresses.clone().map(|address| Device::new(&world, address))).await;
        for (number, (device, address)) in connected.into_iter().zip(addresses).enumerate() {
            for node in world.ids().into_iter().map(|id| world.address(id)) {
                world.network.set_link(address, node, lossy);
                world.network.set_link(node, address, lossy);
            }
            devices.spawn(follow(device, head, number % 10 == 0, bytes.clone()));
        }
        time::sleep(Duration::from_secs(10)).await;

        let saved = writer.save("/f", file_of(&bytes), None).await;
        let (committed, reads_before, mut arrivals) = (time::now(), shard_reads(&trace), Vec::new());
        while let Some(arrival) = devices.join_next().await {
            arrivals.push(arrival.unwrap());
        }
        let storm_reads = shard_reads(&trace) - reads_before;
        // Once the caches are empty, a single download shows what one read of each chunk costs.
        time::sleep(Duration::from_secs(40)).await;
        let reads_before = shard_reads(&trace);
        writer.check_fetch(&saved, None, &bytes).await;
        let single_reads = shard_reads(&trace) - reads_before;

        let at_head = spread(arrivals.iter().map(|arrival| arrival.at_head), committed);
        let [in_use, idle] = [true, false].map(|is_in_use| {
            let of_kind = arrivals.iter().filter(|arrival| arrival.is_in_use == is_in_use);
            spread(of_kind.map(|arrival| arrival.downloaded), committed)
        });
        println!(
            "{count} devices, {mbps} Mbit/s, {} messages lost. p50, p99, max: at head {at_head:?}, downloaded in use \
             {in_use:?}, idle {idle:?}. Shard reads: {storm_reads}, for one device {single_reads}",
            world.network.counts().dropped
        );
        assert!(world.network.counts().dropped as usize > count / 2);
        assert!(single_reads > 0 && storm_reads == single_reads);
        assert!(at_head[2] < Duration::from_secs(20) && idle[2] < 3 * STORM_TIME);
        assert!(idle[0] > STORM_TIME / 4 && in_use[0] < idle[0] * 2 / 3, "staggered, devices in use first");
    });
}

/// Simulated nodes have no lag, so this shows the pacer's start, and who is exempt.
#[test]
fn a_crowd_hears_of_a_change_in_turn_and_others_at_once() {
    in_a_healthy_cluster(async |world, _, _| {
        let writer = Device::new(&world, World::client_address(2)).await;
        let hear = async |after| {
            assert_eq!(
                writer.home.pull_journal(after, Duration::from_secs(30)).await.unwrap().records.len(),
                1
            );
            time::now()
        };
        // A burst of 32, and 270 while the rate grows from 50 to 800.
        for (count, in_a_second) in [(60, 60..=60), (400, 270..=302)] {
            let head = writer.home.fetch_namespace().await.unwrap().seq;
            let change = async {
                time::sleep(Duration::from_secs(2)).await;
                writer.save(&format!("/{count}"), file_of(b"news"), None).await;
                let committed = time::now();
                assert_eq!(writer.home.pull_journal(head, Duration::ZERO).await.unwrap().records.len(), 1);
                assert!(committed.elapsed() < Duration::from_millis(500), "a plain read does not queue");
                (committed, hear(head).await)
            };
            let (heard, (committed, late)) = futures::join!(join_all((0..count).map(|_| hear(head))), change);
            let within =
                |seconds| heard.iter().filter(|at| **at < committed + Duration::from_secs(seconds)).count();
            assert!(in_a_second.contains(&within(1)), "{} of {count}", within(1));
            assert_eq!(within(4), count);
            assert!(
                heard.iter().all(|at| *at < late + Duration::from_millis(500)),
                "a late poll does not jump the line"
            );
        }
    });
}
