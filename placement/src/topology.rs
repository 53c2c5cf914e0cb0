//! The solver's view of the disks: dense indexes, achievable limits and target slot counts.

use std::collections::BTreeMap;

use types::{DiskId, Profile};

use crate::Candidate;

/// Index of a disk in [`Topology::disks`].
pub(crate) type CandidateIndex = usize;
/// The disks of each node in a rack.
type Rack = Vec<Vec<CandidateIndex>>;

/// Maximum number of a group's slots that may share a node, a rack or a zone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Limits {
    pub(crate) node: usize,
    pub(crate) rack: usize,
    pub(crate) zone: usize,
}

#[derive(Debug)]
pub(crate) struct Topology<'a> {
    pub(crate) profile: Profile,
    /// Sorted by id.
    pub(crate) disks: Vec<&'a Candidate>,
    pub(crate) node_of: Vec<usize>,
    pub(crate) rack_of: Vec<usize>,
    pub(crate) zone_of: Vec<usize>,
    /// The per-group limits achievable with the disks that may keep slots.
    pub(crate) limits: Limits,
    index: BTreeMap<DiskId, CandidateIndex>,
    is_live: Vec<bool>,
}

impl<'a> Topology<'a> {
    pub(crate) fn new(profile: Profile, disks: &'a [Candidate]) -> Self {
        assert!(profile.k > 0 && profile.m > 0, "profile {profile}: decoding a map rejects such a profile");
        let disks: BTreeMap<DiskId, &Candidate> = disks.iter().map(|disk| (disk.id, disk)).collect();
        let disks: Vec<&Candidate> = disks.into_values().collect();
        // A node that claims two zones counts as two nodes.
        let node_of = number(disks.iter().map(|disk| (&disk.zone, disk.node)));
        let rack_of = number(
            disks.iter().map(|disk| (&disk.zone, &disk.rack, disk.rack.is_empty().then_some(disk.node))),
        );
        let zone_of = number(disks.iter().map(|disk| &disk.zone));
        let index = disks.iter().enumerate().map(|(index, disk)| (disk.id, index)).collect();
        let limits = Limits { node: profile.n(), rack: profile.n(), zone: profile.n() };
        let is_live = disks.iter().map(|disk| disk.usable && !disk.down && !disk.is_full).collect();
        let mut map = Self { profile, disks, node_of, rack_of, zone_of, limits, index, is_live };
        map.limits = map.tightest_limits();
        map
    }

    pub(crate) fn index(&self, disk: DiskId) -> Option<CandidateIndex> {
        self.index.get(&disk).copied()
    }

    /// May be given slots now.
    pub(crate) fn is_live(&self, index: CandidateIndex) -> bool {
        self.is_live[index]
    }

    /// Counts towards the spread of its groups: it is live, or only full.
    pub(crate) fn may_keep(&self, index: CandidateIndex) -> bool {
        self.disks[index].usable && !self.disks[index].down
    }

    pub(crate) fn live(&self) -> impl Iterator<Item = CandidateIndex> + '_ {
        (0..self.disks.len()).filter(|&index| self.is_live(index))
    }

    /// The target limits: one slot per node and `m` per zone. A single zone has no zone limit.
    pub(crate) fn promised_limits(&self) -> Limits {
        let first = self.disks.iter().find(|disk| disk.usable).map(|disk| &disk.zone);
        let one_zone = self.disks.iter().filter(|disk| disk.usable).all(|disk| Some(&disk.zone) == first);
        Limits {
            node: 1,
            rack: self.profile.n(),
            zone: if one_zone { self.profile.n() } else { self.profile.m.into() },
        }
    }

    /// The tightest limits every group can keep: rack limits are relaxed first, then zone, then node.
    fn tightest_limits(&self) -> Limits {
        let n = self.profile.n();
        let zone_min = usize::from(self.profile.m).min(n);
        let all = (1..=n).flat_map(|node| (zone_min..=n).map(move |zone| (node, zone)));
        let all = all.flat_map(|(node, zone)| {
            (zone_min..=zone).map(move |rack| Limits { node, rack: rack.max(node), zone })
        });
        let domains = self.domains((0..self.disks.len()).filter(|&disk| self.may_keep(disk)));
        all.into_iter()
            .find(|&limits| domains.iter().map(|racks| zone_capacity(racks, limits)).sum::<usize>() >= n)
            .unwrap_or(Limits { node: n, rack: n, zone: n })
    }

    /// These disks by zone, rack and node.
    fn domains(&self, disks: impl Iterator<Item = CandidateIndex>) -> Vec<Vec<Rack>> {
        let mut all = Vec::from_iter(disks);
        all.sort_by_key(|&disk| (self.zone_of[disk], self.rack_of[disk], self.node_of[disk]));
        let split = |disks: &[CandidateIndex], domain: &[usize]| {
            Vec::from_iter(disks.chunk_by(|&a, &b| domain[a] == domain[b]).map(<[_]>::to_vec))
        };
        let racks = |zone: &Vec<CandidateIndex>| {
            split(zone, &self.rack_of).iter().map(|rack| split(rack, &self.node_of)).collect()
        };
        split(&all, &self.zone_of).iter().map(racks).collect()
    }

    /// The live disks, ordered so that those of one node, and those of one zone, are adjacent.
    pub(crate) fn live_by_domain(&self) -> Vec<CandidateIndex> {
        self.domains(self.live()).into_iter().flatten().flatten().flatten().collect()
    }

    /// How many slots each disk should hold, by weight within what the limits allow. Where rounding leaves a
    /// choice, a disk that holds more now keeps the extra slot, so rounding never causes a move.
    pub(crate) fn targets(&self, pg_count: usize, held: &[usize]) -> Vec<usize> {
        let zones = self.domains(self.live());
        let claim = |disks: &[CandidateIndex], cap: usize| Claim {
            weight: disks.iter().map(|&d| u128::from(self.disks[d].weight.max(1))).sum(),
            cap: cap * pg_count,
            held: disks.iter().map(|&d| held[d]).sum(),
        };
        let mut targets = vec![0; self.disks.len()];
        let claims: Vec<Claim> = zones
            .iter()
            .map(|racks| claim(&racks.concat().concat(), zone_capacity(racks, self.limits)))
            .collect();
        let racks =
            zones.iter().zip(apportion(self.profile.n() * pg_count, &claims)).flat_map(|(racks, share)| {
                let claims = Vec::from_iter(
                    racks.iter().map(|nodes| claim(&nodes.concat(), rack_capacity(nodes, self.limits))),
                );
                racks.iter().zip(apportion(share, &claims))
            });
        for (nodes, share) in racks {
            let claims: Vec<Claim> =
                nodes.iter().map(|disks| claim(disks, disks.len().min(self.limits.node))).collect();
            for (disks, share_of_node) in nodes.iter().zip(apportion(share, &claims)) {
                let claims: Vec<Claim> = disks.iter().map(|&disk| claim(&[disk], 1)).collect();
                for (&disk, share_of_disk) in disks.iter().zip(apportion(share_of_node, &claims)) {
                    targets[disk] = share_of_disk;
                }
            }
        }
        targets
    }
}

/// Maximum number of a group's slots that a zone can take.
fn zone_capacity(racks: &[Rack], limits: Limits) -> usize {
    racks.iter().map(|nodes| rack_capacity(nodes, limits)).sum::<usize>().min(limits.zone)
}

fn rack_capacity(nodes: &Rack, limits: Limits) -> usize {
    nodes.iter().map(|disks| disks.len().min(limits.node)).sum::<usize>().min(limits.rack)
}

/// Numbers distinct keys in sorted order.
fn number<K: Ord>(keys: impl Iterator<Item = K> + Clone) -> Vec<usize> {
    let mut numbers: BTreeMap<K, usize> = keys.clone().map(|key| (key, 0)).collect();
    numbers.values_mut().enumerate().for_each(|(number, value)| *value = number);
    keys.map(|key| numbers[&key]).collect()
}

struct Claim {
    weight: u128,
    cap: usize,
    held: usize,
}

/// Divides `total` by weight, capping each claim and redistributing the excess.
fn apportion(total: usize, claims: &[Claim]) -> Vec<usize> {
    let mut shares = vec![0; claims.len()];
    let mut rest = total as u128;
    let mut uncapped: Vec<usize> = (0..claims.len()).collect();
    let weight = loop {
        let weight: u128 = uncapped.iter().map(|&i| claims[i].weight).sum();
        let (capped, others): (Vec<usize>, Vec<usize>) =
            uncapped.iter().partition(|&&i| rest * claims[i].weight >= claims[i].cap as u128 * weight);
        if capped.is_empty() {
            break weight;
        }
        for i in capped {
            shares[i] = claims[i].cap.min(total);
            rest -= shares[i] as u128;
        }
        uncapped = others;
    };
    for &i in &uncapped {
        shares[i] = usize::try_from(rest * claims[i].weight / weight).expect("a share is at most `total`");
    }
    let assigned: usize = uncapped.iter().map(|&i| shares[i]).sum();
    assert!(assigned as u128 <= rest, "rounding down never exceeds the total");
    uncapped.sort_by_key(|&i| (claims[i].held <= shares[i], u128::MAX - rest * claims[i].weight % weight, i));
    for &i in uncapped.iter().take(usize::try_from(rest).expect("`rest` is at most `total`") - assigned) {
        shares[i] += 1;
    }
    debug_assert_eq!(
        shares.iter().sum::<usize>(),
        total.min(claims.iter().map(|claim| claim.cap).sum()),
        "everything is allocated, or every member is at capacity"
    );
    shares
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Divides `total` among claims given as (weight, cap, currently held).
    #[track_caller]
    fn check(total: usize, claims: &[(u128, usize, usize)], want: &[usize]) {
        let claims: Vec<Claim> =
            claims.iter().map(|&(weight, cap, held)| Claim { weight, cap, held }).collect();
        assert_eq!(apportion(total, &claims), want);
    }

    #[test]
    fn shares_follow_weight_as_far_as_caps_allow() {
        check(0, &[], &[]);
        check(5, &[], &[]);
        check(0, &[(1, 9, 0)], &[0]);
        check(10, &[(1, 100, 0), (1, 100, 0)], &[5, 5]);
        check(10, &[(1, 100, 0), (4, 100, 0)], &[2, 8]);
        check(10, &[(u128::from(u64::MAX), 100, 0), (1, 100, 0)], &[10, 0]);
        // Excess over a cap goes to the others, which may reach their own caps.
        check(12, &[(100, 4, 0), (1, 100, 0), (1, 100, 0)], &[4, 4, 4]);
        check(12, &[(100, 4, 0), (10, 5, 0), (1, 100, 0)], &[4, 5, 3]);
        // The remainder fits nowhere.
        check(12, &[(1, 4, 0), (1, 5, 0)], &[4, 5]);
        // A rounding remainder goes to the largest fraction, then to the first claim.
        check(10, &[(1, 100, 0), (1, 100, 0), (1, 100, 0)], &[4, 3, 3]);
        check(10, &[(3, 100, 0), (4, 100, 0)], &[4, 6]);
        // Rounding never causes a move: the current holder keeps the extra slot.
        check(10, &[(1, 100, 3), (1, 100, 3), (1, 100, 4)], &[3, 3, 4]);
    }

    #[test]
    fn keys_are_numbered_in_their_order() {
        assert_eq!(number(["b", "a", "b", "c"].iter()), [1, 0, 1, 2]);
        assert_eq!(number([0; 0].iter()), [0; 0]);
    }

    #[test]
    fn a_zone_takes_what_its_nodes_and_its_limit_allow() {
        let capacity = |nodes: &[usize], node, zone| {
            let nodes: Vec<Vec<CandidateIndex>> = nodes.iter().map(|&disks| vec![0; disks]).collect();
            zone_capacity(&[nodes], Limits { node, rack: zone, zone })
        };
        assert_eq!(capacity(&[], 1, 9), 0);
        assert_eq!(capacity(&[4, 4, 1], 1, 9), 3);
        assert_eq!(capacity(&[4, 4, 1], 2, 9), 5);
        assert_eq!(capacity(&[4, 4, 1], 2, 2), 2);
    }
}
