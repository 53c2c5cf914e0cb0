//! Finds a live node among seed addresses, even if a whole region is unresponsive.

use std::net::SocketAddr;
use std::time::Duration;

use bytes::Bytes;
use env::Random;
use futures::stream::{FuturesUnordered, StreamExt};
use net::{Dial, Reply, Request, Target, Transport};
use proto::cluster::FetchMap;
use proto::map::{ClusterMap, ROOT, Role};
use types::limits::LEADER_ATTEMPT_TIMEOUT;
use types::{Epoch, Error, ErrorKind, RegionId, Result};

use crate::limits::{KNOWN_NODE_COUNT_MAX, NETWORK_PATH_COUNT, SEED_HEAD_START};
use crate::retry::delay_of;

/// The cheapest request that every node answers.
pub(crate) fn ping() -> Request {
    Request::of(&FetchMap { have: Epoch(u64::MAX) }, Bytes::new())
}

/// The addresses at which a client can sign in and fetch the map. The root's voters come first, because they
/// span the failure domains.
pub fn entry_points(map: &ClusterMap) -> Vec<SocketAddr> {
    let mut metas = Vec::from_iter(map.nodes.iter().filter(|(_, node)| node.roles.contains(&Role::Meta)));
    metas.sort_by_key(|(id, _)| !map.voters(ROOT).contains(id));
    metas.into_iter().map(|(_, node)| node.native).take(KNOWN_NODE_COUNT_MAX).collect()
}

/// The addresses of all meta nodes in a random order, the live ones first, and among those the ones in `region`.
pub(crate) fn shuffled_metas(map: &ClusterMap, region: RegionId, random: &Random) -> Vec<SocketAddr> {
    let mut metas = Vec::from_iter(map.nodes.iter().filter(|(_, node)| node.roles.contains(&Role::Meta)));
    metas.sort_by_cached_key(|(id, node)| (!node.up, map.region_of(**id) != region, random.u64()));
    metas.into_iter().map(|(_, node)| node.native).collect()
}

/// One device's entry points. In a cluster with more meta nodes than it remembers, it draws its own, half of them nearby,
/// and keeps those `known` while they last.
pub(crate) fn own_entry_points(
    map: &ClusterMap,
    (region, random): (RegionId, &Random),
    known: &[SocketAddr],
) -> Vec<SocketAddr> {
    let common = entry_points(map);
    if common.len() < KNOWN_NODE_COUNT_MAX {
        return common;
    }
    let mut drawn = shuffled_metas(map, region, random);
    drawn[KNOWN_NODE_COUNT_MAX / 2..].sort_by_cached_key(|_| random.u64());
    let kept =
        Vec::from_iter(known.iter().copied().filter(|address| known != common && drawn.contains(address)));
    merge(&kept, &drawn).into_iter().take(KNOWN_NODE_COUNT_MAX).collect()
}

/// The `given` addresses and the cluster's `current` ones, each once. Those that have left the cluster come last.
pub(crate) fn merge(given: &[SocketAddr], current: &[SocketAddr]) -> Vec<SocketAddr> {
    let mut seeds = Vec::new();
    for address in given.iter().chain(current) {
        if !seeds.contains(address) {
            seeds.push(*address);
        }
    }
    seeds.sort_by_key(|address| !current.contains(address));
    seeds
}

/// Returns the first success, or else the last error, unless one says what to install or when to return. Each address
/// is tried once the previous one has failed or had its head start.
pub(crate) async fn race<T, F: Future<Output = Result<T>>>(
    addresses: &[SocketAddr],
    ask: impl Fn(SocketAddr) -> F,
) -> Result<T> {
    let mut error = Error::invalid("no address of the cluster is known: set CLOUDSYNC_CREDENTIALS");
    let (mut waiting, mut running) = (addresses.iter(), FuturesUnordered::new());
    loop {
        running.extend(waiting.next().copied().map(&ask));
        match env::time::timeout(SEED_HEAD_START, running.next()).await {
            // A credential error applies to every address and is more useful than "unreachable".
            Ok(Some(Err(e))) if e.kind() != ErrorKind::Denied => {
                let is_kept = error.is_other_protocol() || delay_of(&error).is_some();
                error = if is_kept { error } else { e };
            }
            Ok(Some(outcome)) => return outcome,
            Ok(None) => return Err(error),
            Err(_) => {}
        }
    }
}

/// Sends a request that may run twice. If its connection falls silent, the other network paths get their turn.
pub(crate) async fn call_on_any_path(
    dial: &dyn Dial,
    target: &Target,
    request: &Request,
    timeout: Duration,
) -> Result<Reply> {
    for _ in 1..NETWORK_PATH_COUNT {
        let stall_count = dial.stall_count();
        match dial.call(target, request.clone(), timeout).await {
            Err(e) if e.is_transient() && dial.stall_count() > stall_count => {}
            answer => return answer,
        }
    }
    dial.call(target, request.clone(), timeout).await
}

/// The first address at which a node answers. A refusal counts as an answer.
pub async fn first_live(
    dial: &dyn Dial,
    transport: Transport,
    addresses: &[SocketAddr],
) -> Result<SocketAddr> {
    let ask = |address| async move {
        let target = Target { transport, address, node: None };
        match call_on_any_path(dial, &target, &ping(), LEADER_ATTEMPT_TIMEOUT).await {
            Err(e) if e.is_transient() && delay_of(&e).is_none() => Err(e),
            _ => Ok(address),
        }
    };
    race(addresses, ask).await
}

/// Moves an address that answers to the front, for a request that must not run twice at once.
pub(crate) async fn prefer_live(dial: &dyn Dial, transport: Transport, addresses: &mut [SocketAddr]) {
    if let Ok(live) = first_live(dial, transport, addresses).await {
        addresses.sort_by_key(|address| *address != live);
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proto::regions::FIRST_REGION;

    use super::*;

    #[test]
    fn the_devices_of_a_large_cluster_begin_at_different_nodes_and_keep_them() {
        let mut map = crate::testing::status(40).map;
        for (port, node) in (1..).zip(map.nodes.values_mut()) {
            (node.roles, node.native) = (vec![Role::Meta], SocketAddr::from(([10, 0, 0, 1], port)));
        }
        let draw =
            |seed, known: &[SocketAddr]| own_entry_points(&map, (FIRST_REGION, &Random::seeded(seed)), known);
        let lists = Vec::from_iter((0..400).map(|seed| draw(seed, &entry_points(&map))));
        assert_eq!(BTreeSet::from_iter(lists.iter().map(|list| list[0])).len(), 40);
        assert_eq!(draw(999, &lists[0]), lists[0]);
    }
}
