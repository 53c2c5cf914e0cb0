//! The root partition's state machine in memory, with nodes that exist only in its map.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};

use bytes::Bytes;
use kv::{Durability, Kv, MemKv, Overlay};
use proto::certificates::Grant;
use proto::cluster::FilledSlot;
use proto::command::{
    Bootstrap, CertificateTerms, FirstCertificate, LEVEL_NEWEST, Logged, MapChange, MapChanged, NewNode,
    NodeChange, RootCommand, Stamped,
};
use proto::keys::UnlockKey;
use proto::map::{ClusterMap, ROOT, Role};
use tree::Replica;
use tree::root::{self, RootMachine};
use types::limits::{COMMAND_SIZE_MAX, PARTITION_COUNT_MAX, PG_COUNT_MAX};
use types::{ClusterId, DiskUuid, Error, Identity, Millis, NodeId, PgId, Profile, Result, StoreUuid};

pub const ZONE_COUNT: u64 = 5;
const NODE_DISK_COUNT: u64 = 12;
const DISK_SIZE: u64 = 16_000_000_000_000;
const TOKEN: [u8; 32] = [9; 32];
const NOW: Millis = Millis(1);
const NEVER: Millis = Millis(1 << 50);

pub struct Root(MemKv);

impl Root {
    /// A cluster with `4+2` and the partitions and groups that it would have grown to. Only node 1 is up, and only
    /// that one lacks its disks, so there is no placement table yet.
    pub fn found(node_count: u64) -> Result<Self> {
        let (root, size) = (Self(MemKv::new(0)), node_count.next_power_of_two());
        let partitions = PARTITION_COUNT_MAX.min(size as u32);
        let certificate = |identity| FirstCertificate { identity, issued: NOW, expires: NEVER };
        let bootstrap = Bootstrap {
            cluster: ClusterId([1; 16]),
            profile: Profile { k: 4, m: 2 },
            pg_count: (16 * size).min(PG_COUNT_MAX.into()) as u16,
            tree_partitions: partitions,
            index_partitions: partitions,
            secrets: Bytes::new(),
            keys: root::initial_key_ring(&UnlockKey([1; 32]), &mut || [2; 32], NOW),
            node: new_node(NodeId(1)),
            certificates: [Identity::Node(NodeId(1)), Identity::Admin("admin".into())]
                .map(certificate)
                .into(),
        };
        tree::decode_answer::<ClusterId>(&root.propose(RootCommand::Bootstrap(Box::new(bootstrap)))?)?;
        root.apply(&Logged::set_level(LEVEL_NEWEST))?;
        let (grant, uses) = (Grant::Join(Role::Meta), node_count as u32);
        tree::decode_answer::<()>(&root.propose(RootCommand::AddToken {
            hash: TOKEN,
            grant,
            uses,
            expires: NEVER,
        })?)?;
        for id in (2..=node_count).map(NodeId) {
            let terms = CertificateTerms { request: scattered(id.0), expires: NEVER };
            root.change(MapChange::AddNode {
                node: new_node(id),
                token_hash: TOKEN,
                terms,
                level: LEVEL_NEWEST,
            })?;
        }
        (2..=node_count).try_for_each(|id| root.change(register_disks(NodeId(id))))?;
        Ok(root)
    }

    pub fn map(&self) -> Result<ClusterMap> {
        root::map(&self.0)?.ok_or_else(|| Error::internal("the root has no map"))
    }

    /// Plans a change and applies it, as the leader does.
    pub fn change(&self, change: MapChange) -> Result<()> {
        tree::decode_answer::<MapChanged>(&self.propose(root::plan_change(&self.0, change)?)?).map(drop)
    }

    fn propose(&self, command: RootCommand) -> Result<Bytes> {
        match (Stamped { time: NOW, command }).encode() {
            logged if logged.len() <= COMMAND_SIZE_MAX => self.apply(&logged),
            logged => {
                Err(Error::invalid(format!("a command of {} bytes does not fit into the log", logged.len())))
            }
        }
    }

    fn apply(&self, logged: &[u8]) -> Result<Bytes> {
        let mut overlay = Overlay::new(&self.0);
        let answer =
            Replica::new(ROOT, RootMachine).apply(&mut overlay, 1, logged).map_err(tree::Halt::into_error)?;
        self.0.write(overlay.into_batch(), Durability::Synced)?;
        Ok(answer)
    }
}

pub fn register_disks(node: NodeId) -> MapChange {
    let disk = |number| (DiskUuid(scattered(node.0 << 32 | number)), DISK_SIZE);
    MapChange::RegisterDisks { node, disks: (0..NODE_DISK_COUNT).map(disk).collect() }
}

pub fn set_up(nodes: &[NodeId], up: bool) -> MapChange {
    let change = |&node| {
        let NewNode { native, control, .. } = new_node(node);
        NodeChange { node, up, native, control, disks: BTreeMap::new() }
    };
    MapChange::SetNodes { changes: nodes.iter().map(change).collect() }
}

pub fn set_out(map: &ClusterMap, nodes: &[NodeId], is_out: bool) -> MapChange {
    let disks = map.disks.iter().filter(|(_, disk)| nodes.contains(&disk.node));
    MapChange::SetOut { disks: disks.map(|(id, _)| (*id, is_out)).collect() }
}

/// What the holders report once they have filled all their slots.
pub fn filled_slots(map: &ClusterMap) -> Vec<FilledSlot> {
    let mut filled = Vec::new();
    for (slots, pg) in map.placement_groups().zip((0..).map(PgId)) {
        let unfilled = slots.iter().zip(0..).filter(|(held, _)| !held.is_serving());
        filled.extend(unfilled.map(|(held, slot)| FilledSlot {
            pg,
            slot,
            disk: held.disk,
            since: held.since,
        }));
    }
    filled
}

fn new_node(NodeId(id): NodeId) -> NewNode {
    let address = |port| SocketAddr::from((Ipv4Addr::from(u32::from(Ipv4Addr::LOCALHOST) + id as u32), port));
    NewNode {
        zone: format!("z{}", id % ZONE_COUNT),
        roles: vec![Role::Meta, Role::Block],
        native: address(7400),
        control: address(7401),
        store: Some(StoreUuid(scattered(id))),
    }
}

/// Bytes that compress as badly as a real id.
fn scattered<const N: usize>(number: u64) -> [u8; N] {
    let hash = blake3::hash(&number.to_le_bytes());
    std::array::from_fn(|at| hash.as_bytes()[at])
}
