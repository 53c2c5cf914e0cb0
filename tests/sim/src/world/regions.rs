//! A world with regions: node locations, the links between regions, and faults that affect a whole region.

use std::net::SocketAddr;

use client::Cluster;
use client::health::{Complement, leader, missing};
use env::disk::DiskFaults;
use env::time::{self, Duration};
use net::testing::LinkFaults;
use proto::cluster::ClusterStatus;
use proto::regions::{ChangeRegions, RegionChange};
use types::limits::{SIM_HEAL_PERIOD, SIM_HEAL_TIMEOUT};
use types::{Error, Profile, RegionId, Result};

use super::{Shape, World, healthy_links};
use crate::plan::RegionFault;
use crate::trace::Trace;

/// The regions' names, by id.
pub const REGION_NAMES: [&str; 4] = ["us-east", "us-west", "europe", "asia"];
/// Number of nodes per region, each in a zone of its own.
const NODE_COUNT: u64 = 3;
/// Number of client addresses that are assigned to regions.
const CLIENT_COUNT: u64 = 36;

impl Shape {
    /// Three meta nodes in each of this many regions.
    pub fn regional(region_count: u8) -> Self {
        let nodes = NODE_COUNT * u64::from(region_count);
        Self { nodes, meta: nodes, profile: Profile { k: 2, m: 1 }, pg_count: 8 }
    }
}

impl World {
    /// A world of [`Shape::regional`] in which nothing runs yet. Nodes 1 to 3 are in region 0, and so on; client `n` is in
    /// region `n % region_count`.
    pub fn regional(seed: u64, region_count: u8, trace: &Trace) -> Self {
        let mut world = Self { region_count, ..Self::new(seed, Shape::regional(region_count), trace) };
        for ((nodes, name), id) in world.nodes.chunks_mut(NODE_COUNT as usize).zip(REGION_NAMES).zip(0..) {
            for node in nodes {
                node.region = RegionId(id);
                node.config.region = name.to_owned();
                node.config.cluster.index_partitions = 1;
            }
        }
        world.regions().for_each(|region| world.set_links(region, |healthy| healthy));
        world
    }

    pub(super) async fn add_regions(&self, admin: &Cluster) -> Result<()> {
        for name in &REGION_NAMES[1..self.region_count.into()] {
            let change = RegionChange::Add { name: (*name).to_owned(), first: None };
            admin.ask_root(&ChangeRegions { change, dry_run: false }).await?;
        }
        Ok(())
    }

    /// Waits until all nodes are up, voters and leaders are in place, and the map has stopped changing.
    pub async fn settle(&self) -> Result<()> {
        let (admin, deadline) = (self.client(0).await?, time::now() + SIM_HEAL_TIMEOUT);
        let mut epochs = Vec::new();
        loop {
            let status = admin.fetch_status().await;
            let open = status.as_ref().map_or_else(|e| vec![e.to_string()], |status| self.unsettled(status));
            epochs.push(status.ok().filter(|_| open.is_empty()).map(|status| status.map.epoch));
            if matches!(epochs[..], [.., Some(first), _, Some(last)] if first == last) {
                return Ok(());
            }
            if time::now() >= deadline {
                return Err(Error::unavailable(format!("the regions do not settle: {open:?}")));
            }
            time::sleep(SIM_HEAL_PERIOD).await;
        }
    }

    fn unsettled(&self, status: &ClusterStatus) -> Vec<String> {
        let nodes = self.nodes.len();
        let mut open = missing(status, Complement { nodes, disks: nodes, voters: 0 });
        for partition in &status.map.partitions {
            if leader(status, partition.id) != Some(partition.preferred_leader()) {
                open.push(format!("partition {} is not led by its preferred leader", partition.id));
            }
        }
        open
    }

    /// All regions.
    pub fn regions(&self) -> impl Iterator<Item = RegionId> + use<> {
        (0..self.region_count).map(RegionId)
    }

    /// The round trip of a healthy link.
    pub fn round_trip(from: RegionId, to: RegionId) -> Duration {
        let ms = [[0, 80, 90, 180], [80, 0, 140, 110], [90, 140, 0, 200], [180, 110, 200, 0]];
        Duration::from_millis(ms[usize::from(from.0)][usize::from(to.0)])
    }

    /// Begins a fault. Network faults affect the region's clients too.
    pub fn fail_region(&mut self, region: RegionId, fault: RegionFault) {
        let nodes = self.nodes_in(region).into_iter();
        let links = self.links_of(region).into_iter();
        match fault {
            RegionFault::Crash => nodes.for_each(|node| self.crash(node)),
            RegionFault::CutOff => links.for_each(|(near, far, _)| self.network.cut(near, far)),
            RegionFault::CutFrom(other) => {
                links.filter(|(.., to)| *to == other).for_each(|(near, far, _)| self.network.cut(near, far))
            }
            RegionFault::CutOutbound => links.for_each(|(near, far, _)| self.network.cut_one_way(near, far)),
            RegionFault::CutInbound => links.for_each(|(near, far, _)| self.network.cut_one_way(far, near)),
            RegionFault::Links { round_trip_ms, loss_per_million } => self.set_links(region, |healthy| {
                let delay = healthy.delay.max(Duration::from_millis(round_trip_ms / 2));
                LinkFaults { delay, loss_per_million, ..healthy }
            }),
            RegionFault::ClockOffset(ms) => nodes.for_each(|node| self.jump_clock(node, ms)),
            RegionFault::Full => nodes.for_each(|node| self.disk(node).set_capacity(0)),
        }
    }

    /// Ends a fault.
    pub async fn restore_region(&mut self, region: RegionId, fault: RegionFault) -> Result<()> {
        match fault {
            RegionFault::Crash => {
                for node in self.nodes_in(region) {
                    self.start(node).await?;
                }
            }
            RegionFault::CutOff
            | RegionFault::CutFrom(_)
            | RegionFault::CutOutbound
            | RegionFault::CutInbound => {
                self.links_of(region).into_iter().for_each(|(near, far, _)| self.network.heal(near, far));
            }
            RegionFault::Links { .. } => self.set_links(region, |healthy| healthy),
            RegionFault::ClockOffset(ms) => self.fail_region(region, RegionFault::ClockOffset(-ms)),
            RegionFault::Full => self
                .nodes_in(region)
                .into_iter()
                .for_each(|node| self.disk(node).set_faults(DiskFaults::default())),
        }
        Ok(())
    }

    fn set_links(&self, region: RegionId, change: impl Fn(LinkFaults) -> LinkFaults) {
        for (near, far, other) in self.links_of(region) {
            let faults = change(LinkFaults { delay: Self::round_trip(region, other) / 2, ..healthy_links() });
            self.network.set_link(near, far, faults);
            self.network.set_link(far, near, faults);
        }
    }

    /// Every pair of machines with one inside the region and one outside, along with the outside machine's region.
    fn links_of(&self, region: RegionId) -> Vec<(SocketAddr, SocketAddr, RegionId)> {
        let mut links = Vec::new();
        for other in self.regions().filter(|other| *other != region) {
            for near in self.machines_in(region) {
                links.extend(self.machines_in(other).map(|far| (near, far, other)));
            }
        }
        links
    }

    fn machines_in(&self, region: RegionId) -> impl Iterator<Item = SocketAddr> {
        let clients =
            (region.0.into()..CLIENT_COUNT).step_by(self.region_count.into()).map(Self::client_address);
        self.nodes_in(region).into_iter().map(|node| self.address(node)).chain(clients)
    }
}
