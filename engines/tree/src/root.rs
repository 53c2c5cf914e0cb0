//! The root partition: the cluster map, tokens and certificates, and the encrypted key ring and secrets.

mod acme;
mod audit;
mod certificates;
mod change;
mod gc;
mod golden;
mod growth;
mod histories;
mod keys;
mod layout;
mod lineage;
mod plan;
mod profile;
mod protection;
mod readmit;
mod rebuild;
mod regions;
mod restore;
mod revocations;
mod row;
mod slots;
mod tokens;
mod voters;

#[cfg(test)]
pub mod tests;

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use kv::Read;
use proto::certificates::{Grant, Issued};
use proto::command::{
    Bootstrap, CertificateTerms, ChangeMap, MapChange, MapChanged, NewNode, Placed, RootCommand,
};
use proto::growth::GrowthChange;
use proto::keys::KeyRing;
use proto::layout::ClusterLayout;
use proto::location::Location;
use proto::map::{ClusterMap, NodeInfo, Partition, PartitionKind, ROOT, Role};
use proto::regions::FIRST_REGION;
use proto::retention::Retention;
use proto::slots::SlotMap;
use types::limits::PARTITION_COUNT_MAX;
use types::{
    ClusterId, Epoch, Error, FeatureLevel, GcEpoch, Identity, Millis, NodeId, PartitionId, RegionId, Result,
};

use crate::answer;
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse};
pub use crate::limits::REVOCATION_COUNT_MAX;
use crate::replica::Machine;
use crate::row::load;
pub use acme::acme_states;
pub use audit::next_audit_event;
pub use certificates::{check_voters, list_certificates, revoked};
use change::Registry;
pub use change::{check_disk_removal, check_removal};
pub use gc::gc_ledger;
pub use growth::{growth, split_room};
pub use histories::{on_same_site, with_ring};
pub use keys::{
    Draw, Secrets, add_tenant, initial_key_ring, keys_to_destroy, list_keys, merge_rings, open_ring,
    relock_ring, rotate_ring,
};
pub use layout::plan_layout;
pub use lineage::{is_rehearsal, restores};
pub use profile::check_profile;
pub use protection::{archive_ledger, destroy_keys, protection, relayed_people};
pub use readmit::would_readmit;
pub use rebuild::{NewSite, rebuilt_root};
pub use regions::{change_regions, check_region};
pub use restore::{Restorer, is_same_history, restored_epoch, restored_root};
pub use revocations::revocations_after;
use row::{SealedSecrets, TokenRow};
pub use slots::slot_ledger;
use tokens::TokenStatus;
pub use tokens::list_tokens;
pub use voters::{desired_regional_voters, desired_voters};

/// The state machine of the root partition.
#[derive(Debug, Default)]
pub struct RootMachine;

/// The map, once the cluster is bootstrapped.
pub fn map(state: &dyn Read) -> Result<Option<ClusterMap>> {
    load(state, row::MAP).map_err(Halt::into_error)
}

/// The map, if it is among these rows of the root partition.
pub fn map_among(rows: &[(Bytes, Bytes)]) -> Result<Option<ClusterMap>> {
    let found = rows.iter().find(|(key, _)| key == row::MAP);
    found.map(|(_, value)| crate::row::decode(value).map_err(Halt::into_error)).transpose()
}

/// The cluster's encrypted CA and secret ([`Secrets`]); `Unavailable` before bootstrap.
pub fn secrets(state: &dyn Read) -> Result<Bytes> {
    load(state, row::SECRETS)
        .map_err(Halt::into_error)?
        .map(|SealedSecrets(sealed)| sealed)
        .ok_or_else(not_bootstrapped)
}

/// See [`proto::imported_objects::FetchKeyAlias`].
pub fn key_alias(state: &dyn Read, id: &str) -> Result<Option<Bytes>> {
    Ok(load(state, &row::alias_key(id)).map_err(Halt::into_error)?.map(|SealedSecrets(sealed)| sealed))
}

/// The encrypted key ring; `Unavailable` before bootstrap.
pub fn key_ring(state: &dyn Read) -> Result<KeyRing> {
    load(state, row::KEY_RING).map_err(Halt::into_error)?.ok_or_else(not_bootstrapped)
}

/// The operator's layout.
pub fn cluster_layout(state: &dyn Read) -> Result<ClusterLayout> {
    Ok(load(state, row::LAYOUT).map_err(Halt::into_error)?.unwrap_or_default())
}

/// The policy of namespaces that have none of their own.
pub fn retention(state: &dyn Read) -> Result<Retention> {
    Ok(load(state, row::RETENTION).map_err(Halt::into_error)?.unwrap_or_default())
}

/// `Denied` unless the token is valid at `now` for this request. It is checked again on use, but only this
/// check rejects a token dated by a clock that ran ahead.
pub fn check_token(state: &dyn Read, hash: &[u8; 32], request: &[u8; 32], now: Millis) -> Result<()> {
    let verify = || {
        tokens::validate(state, hash, request, now)?;
        tokens::check_lifetime(state, hash, now)
    };
    verify().map_err(Failure::into_error)
}

/// Whether any tokens or certificates have expired.
pub fn has_expired(state: &dyn Read, now: Millis) -> Result<bool> {
    let expired = || Ok(tokens::has_expired(state, now)? || certificates::has_expired(state, now)?);
    expired().map_err(Halt::into_error)
}

fn is_new_enough(newest: FeatureLevel, level: FeatureLevel) -> Result<()> {
    if newest >= level {
        return Ok(());
    }
    Err(Error::invalid(format!(
        "the cluster is at feature level {level}, the node's build knows levels up to {newest}: update the node"
    )))
}

/// Computes a map change and its consequences from the proposer's state. The resulting command fails with
/// `Conflict` if the map changes first.
pub fn plan_change(state: &dyn Read, change: MapChange) -> Result<RootCommand> {
    let mut registry = registry(state).map_err(Failure::into_error)?;
    let (base, profile) = (registry.map.epoch, registry.map.profile);
    // A change rejected here may be valid in a newer state; if not, it is rejected there with the same
    // message.
    let outcome = registry.change(&change);
    let Registry { map, layout, growth, .. } = registry;
    let is_repeated = change == MapChange::Grow(GrowthChange::Profile(profile));
    let terms = plan::Terms { excluded: &layout.applied, former: growth.former };
    let place = |region| Some((region, plan::recompute_table(map.within(region), &change, terms)?));
    let mut placed = BTreeMap::from_iter(
        map.stores().filter(|_| outcome.is_ok() && !is_repeated).filter_map(|store| place(store.region)),
    );
    Ok(match map.has_regions() {
        true => RootCommand::ChangeRegionalMap(Box::new(ChangeMap { base, change, placed: None }), placed),
        false => {
            RootCommand::ChangeMap(Box::new(ChangeMap { base, change, placed: placed.remove(&FIRST_REGION) }))
        }
    })
}

fn registry(state: &dyn Read) -> Result<Registry, Failure> {
    let Some(map) = load(state, row::MAP)? else { return refuse(not_bootstrapped()) };
    let count = |key| Ok::<u64, Halt>(load(state, key)?.unwrap_or(0));
    let layout = load(state, row::LAYOUT)?.unwrap_or_default();
    let (node_count, disk_count) = (count(row::NODE_COUNT)?, count(row::DISK_COUNT)?);
    let growth = load(state, row::GROWTH)?.unwrap_or_default();
    Ok(Registry { map, layout, growth, node_count, disk_count, unclaimed: load(state, row::UNCLAIMED)? })
}

/// The initial map, which contains only the cluster's first node.
pub fn bootstrap_map(bootstrap: &Bootstrap) -> ClusterMap {
    let kinds = std::iter::once(PartitionKind::Root)
        .chain((0..bootstrap.tree_partitions).map(|_| PartitionKind::Tree))
        .chain((0..bootstrap.index_partitions).map(|_| PartitionKind::Index));
    let partition = |(kind, id)| Partition { id: PartitionId(id), kind, voters: vec![NodeId(1)] };
    let partitions: Vec<Partition> = kinds.zip(ROOT.0..).map(partition).collect();
    let shared_out = |kind| {
        let of_kind = partitions.iter().filter(|partition| partition.kind == kind);
        SlotMap::shared_out(&of_kind.map(|partition| partition.id).collect::<Vec<_>>())
    };
    ClusterMap {
        cluster: bootstrap.cluster,
        epoch: Epoch(1),
        gc_epoch: GcEpoch(0),
        profile: bootstrap.profile,
        pg_count: bootstrap.pg_count,
        nodes: BTreeMap::from([(
            NodeId(1),
            NodeInfo { up: true, confirmed: true, ..change::node(&bootstrap.node) },
        )]),
        disks: BTreeMap::new(),
        table: None,
        relaxed_count: 0,
        regions: Default::default(),
        tree: shared_out(PartitionKind::Tree),
        index: shared_out(PartitionKind::Index),
        partitions,
    }
}

impl Machine for RootMachine {
    type Command = RootCommand;

    fn carry_out(&self, draft: &mut Draft<'_>, command: RootCommand) -> Result<Bytes, Halt> {
        match command {
            RootCommand::Bootstrap(bootstrap) => answer::of(apply_bootstrap(draft, &bootstrap)),
            RootCommand::ChangeMap(change) => {
                answer::of(atomically(draft, |draft| change_map(draft, *change, BTreeMap::new())))
            }
            RootCommand::ChangeRegionalMap(change, placed) => {
                answer::of(atomically(draft, |draft| change_map(draft, *change, placed)))
            }
            RootCommand::AddToken { hash, grant, uses, expires } => {
                let token = TokenRow { grant, uses, expires, used: Vec::new() };
                answer::of(tokens::add(draft, &hash, token))
            }
            RootCommand::ChangeKeys(ring) => answer::of(change_keys(draft, &ring)),
            RootCommand::Relock(ring, secrets) => answer::of(
                change_keys(draft, &ring).map(|()| draft.put(row::SECRETS, &row::SealedSecrets(secrets))),
            ),
            RootCommand::RevokeToken { id } => answer::of(tokens::revoke(draft, id)),
            RootCommand::IssueCertificate { identity, terms, token_hash } => {
                answer::of(atomically(draft, |draft| issue(draft, &identity, &terms, token_hash)))
            }
            RootCommand::RevokeCertificates { which, own, force } => {
                answer::of(registry(draft).and_then(|registry| {
                    let sole_voter_nodes = sole_voters(&registry.map);
                    certificates::revoke(
                        draft,
                        &which,
                        &certificates::Safeguards { own, sole_voter_nodes, force },
                    )
                }))
            }
            RootCommand::ForgetExpired => {
                answer::of(tokens::forget(draft).and_then(|()| certificates::forget(draft)))
            }
            RootCommand::Announce(revocations) => answer::of(revocations::announce(draft, revocations)),
            RootCommand::Slots(change) => {
                answer::of(registry(draft).and_then(|known| slots::change(draft, known.map, change)))
            }
            RootCommand::Audited(entry, command) => {
                audit::apply(draft, (*entry, command.map(|command| *command)), |draft, command| {
                    self.carry_out(draft, command)
                })
            }
            RootCommand::ChangeAcme(next) => answer::of(acme::change(draft, *next)),
            RootCommand::SetKeyAlias(id, sealed) => {
                draft.put(row::alias_key(&id), &SealedSecrets(sealed));
                answer::of(Ok(()))
            }
            RootCommand::DateHistory => answer::of(lineage::record_start(draft).map_err(Failure::from)),
            RootCommand::AuditDelivered(number) => audit::forget(draft, number),
            RootCommand::HoldPeople(held) => answer::of(protection::hold_people(draft, &held)),
            RootCommand::Protect(settings) => answer::of(protection::protect(draft, settings)),
            RootCommand::Archive(change) => answer::of(protection::change_archive(draft, change)),
            RootCommand::Collect(change) => answer::of(gc::change(draft, change)),
            RootCommand::SetRetention(retention) => answer::of(
                retention.check().map_err(Failure::Refused).map(|()| draft.put(row::RETENTION, &retention)),
            ),
        }
    }

    fn raised(&self, draft: &mut Draft<'_>, _from: FeatureLevel) -> Result<(), Halt> {
        protection::add_window(draft)
    }

    fn canonical(key: &[u8], value: &[u8], level: FeatureLevel) -> Result<Vec<u8>, Halt> {
        row::canonical_of(key, value, level)
    }
}

/// Runs a multi-row change atomically.
fn atomically<T>(
    draft: &mut Draft<'_>,
    rule: impl FnOnce(&mut Draft<'_>) -> Result<T, Failure>,
) -> Result<T, Failure> {
    let mut attempt = draft.attempt();
    let done = rule(&mut attempt)?;
    let changes = attempt.into_changes();
    draft.absorb(changes);
    Ok(done)
}

fn apply_bootstrap(draft: &mut Draft<'_>, bootstrap: &Bootstrap) -> Result<ClusterId, Failure> {
    if let Some(map) = load::<ClusterMap>(draft, row::MAP)? {
        return Ok(map.cluster);
    }
    check_partition_counts(bootstrap).map_err(Failure::Refused)?;
    let first = bootstrap_map(bootstrap);
    first.check().map_err(Failure::Refused)?;
    draft.put(row::SECRETS, &SealedSecrets(bootstrap.secrets.clone()));
    draft.put(row::KEY_RING, &bootstrap.keys);
    draft.put(row::NODE_COUNT, &1u64);
    draft.put(row::MAP, &first);
    certificates::record_initial(draft, &bootstrap.certificates);
    Ok(bootstrap.cluster)
}

/// Validates the counts before allocating lists of that length.
fn check_partition_counts(bootstrap: &Bootstrap) -> Result<()> {
    for count in [bootstrap.tree_partitions, bootstrap.index_partitions] {
        if !(1..=PARTITION_COUNT_MAX).contains(&count) {
            return Err(Error::invalid(format!(
                "{count} partitions of one kind: the count must be 1 to {PARTITION_COUNT_MAX}"
            )));
        }
    }
    Ok(())
}

/// Installs the proposer's result if it was based on the current map. Reapplies the cheap part of the change
/// and validates the outcome.
fn change_map(
    draft: &mut Draft<'_>,
    command: ChangeMap,
    regional: BTreeMap<RegionId, Placed>,
) -> Result<MapChanged, Failure> {
    let ChangeMap { base, change, placed } = command;
    let mut registry = registry(draft)?;
    let epoch = registry.map.epoch;
    if epoch != base {
        return refuse(Error::conflict(format!(
            "the change was computed from the map of epoch {base}, the map is at {epoch}: compute it again"
        )));
    }
    if let MapChange::AddNode { node, token_hash, terms, level } = &change {
        is_new_enough(*level, draft.at.level).map_err(Failure::Refused)?;
        if let Some(joined) = admit(draft, &registry.map, node, token_hash, terms)? {
            return Ok(joined);
        }
    }
    let before = registry.clone();
    let mut changed = registry.change(&change).map_err(Failure::Refused)?;
    match (&change, changed.node) {
        (MapChange::AddNode { token_hash, terms, .. }, Some(id)) => {
            let issued = certificates::issue(draft, &Identity::Node(id), terms)?;
            tokens::record_use(draft, token_hash, terms.request, id, issued.serial)?;
            changed.certificate = Some(issued);
        }
        (MapChange::Regions(_), _) => {
            for node in before.map.nodes.keys().filter(|node| !registry.map.nodes.contains_key(node)) {
                certificates::revoke_all_of(draft, &Identity::Node(*node))?;
            }
        }
        (MapChange::RemoveNode { node, .. }, _) => {
            certificates::revoke_all_of(draft, &Identity::Node(*node))?;
        }
        _ => {}
    }
    if let Some(placed) = placed {
        registry.map.table = Some(placed.table);
        registry.map.relaxed_count = placed.relaxed_count;
    }
    for (id, Placed { table, relaxed_count }) in regional {
        registry
            .map
            .regions
            .all
            .entry(id)
            .and_modify(|region| (region.table, region.relaxed_count) = (Some(table), relaxed_count));
    }
    if registry.layout != before.layout {
        draft.put(row::LAYOUT, &registry.layout);
    }
    if registry.growth != before.growth {
        draft.put(row::GROWTH, &registry.growth);
    }
    if let Some(unclaimed) = registry.unclaimed.as_ref().filter(|_| registry.unclaimed != before.unclaimed) {
        draft.put(row::UNCLAIMED, unclaimed);
    }
    if registry == before {
        return Ok(changed);
    }
    check_table(&registry.map).map_err(Failure::Refused)?;
    assert_eq!(registry.map.cluster, before.map.cluster, "it is fixed at bootstrap");
    assert_eq!(registry.map.epoch, epoch, "a change leaves the epoch to this function (I-PLACE)");
    registry.map.epoch = epoch.next();
    changed.epoch = registry.map.epoch;
    draft.put(row::MAP, &registry.map);
    draft.put(row::NODE_COUNT, &registry.node_count);
    draft.put(row::DISK_COUNT, &registry.disk_count);
    Ok(changed)
}

/// The earlier result for a repeated join, or `None` if the node may join now. `Denied` without a token for
/// the requested roles.
fn admit(
    draft: &Draft<'_>,
    map: &ClusterMap,
    new: &NewNode,
    token_hash: &[u8; 32],
    terms: &CertificateTerms,
) -> Result<Option<MapChanged>, Failure> {
    let used = match tokens::validate(draft, token_hash, &terms.request, draft.at.time)? {
        TokenStatus::Valid(Grant::JoinRegion(_, region))
            if map.regions.find(Location::parse(&new.zone).region) != Some(region) =>
        {
            let name = map.regions.name(region);
            return refuse(Error::denied(format!(
                "the token admits nodes only in region {name}: check the key `region`"
            )));
        }
        TokenStatus::Valid(grant) if grant.admits(&new.roles) => return Ok(None),
        TokenStatus::Valid(grant) => {
            return refuse(Error::denied(format!(
                "the token is good for {grant}, not for roles {:?}: create one with `cloudsync admin token create --role meta`",
                new.roles
            )));
        }
        TokenStatus::UsedBySame(used) => used,
    };
    let id = used.node;
    let store = new.store.filter(|_| new.roles.contains(&Role::Meta));
    match map.nodes.get(&id) {
        None => refuse(Error::denied(format!(
            "this node has joined before, as node {id}, which was since removed or forgotten: choose an \
             empty directory and another token"
        ))),
        Some(known) if known.roles != new.roles || known.store.map(|store| store.uuid) != store => {
            refuse(Error::conflict(format!(
                "node {id} has joined with this request and other roles: choose an empty directory"
            )))
        }
        Some(_) => {
            let again = certificates::find(draft, &Identity::Node(id), used.certificate)?;
            Ok(Some(MapChanged {
                epoch: map.epoch,
                node: Some(id),
                certificate: Some(again),
                ..MapChanged::default()
            }))
        }
    }
}

/// Records a certificate for an authenticated node, a node with a renewal token, or a holder that the
/// proposer has authorized.
fn issue(
    draft: &mut Draft<'_>,
    identity: &Identity,
    terms: &CertificateTerms,
    token_hash: Option<[u8; 32]>,
) -> Result<Issued, Failure> {
    let map = registry(draft)?.map;
    let node = map.nodes.keys().copied().find(|node| identity.is_of(*node));
    if identity.is_node() && node.is_none() {
        return refuse(Error::denied(format!(
            "{identity} was removed from the cluster: join again with a new data directory"
        )));
    }
    let Some(hash) = token_hash else {
        if node.is_some() {
            certificates::check_renewal(draft, identity, draft.at.time)?;
        }
        return certificates::issue(draft, identity, terms);
    };
    match tokens::validate(draft, &hash, &terms.request, draft.at.time)? {
        TokenStatus::UsedBySame(used) => certificates::find(draft, identity, used.certificate),
        TokenStatus::Valid(Grant::Renew(renewed)) if node == Some(renewed) => {
            let issued = certificates::issue(draft, identity, terms)?;
            tokens::record_use(draft, &hash, terms.request, renewed, issued.serial)?;
            Ok(issued)
        }
        TokenStatus::Valid(grant) => refuse(Error::denied(format!(
            "the token is good for {grant}, not for renewing the certificate of {identity}"
        ))),
    }
}

/// Nodes that are the only voter of some partition.
fn sole_voters(map: &ClusterMap) -> Vec<NodeId> {
    let voters = map.partitions.iter().map(|partition| &partition.voters[..]);
    voters.filter_map(|voters| if let [only] = voters { Some(*only) } else { None }).collect()
}

/// Checks the map's invariants, and that no placement group has two slots on one disk (I-PLACE).
fn check_table(map: &ClusterMap) -> Result<()> {
    map.check()?;
    for (pg, slots) in map.placement_groups().enumerate() {
        let disks: BTreeSet<_> = slots.iter().map(|slot| slot.disk).collect();
        if let Some(disk) = disks.iter().find(|disk| !map.disks.contains_key(disk)) {
            return Err(change::no_substitute(map, &format!("disk {disk}")));
        }
        if disks.len() < slots.len() {
            return Err(Error::invalid(format!("the slots of group {pg} are not on distinct disks")));
        }
    }
    Ok(())
}

fn change_keys(draft: &mut Draft<'_>, next: &KeyRing) -> Result<(), Failure> {
    let Some(ring) = load::<KeyRing>(draft, row::KEY_RING)? else { return refuse(not_bootstrapped()) };
    keys::check_next(&ring, next).map_err(Failure::Refused)?;
    draft.put(row::KEY_RING, next);
    Ok(())
}

fn not_bootstrapped() -> Error {
    Error::unavailable("the cluster is not initialised yet: its first node is still starting")
}
