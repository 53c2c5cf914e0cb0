//! The regions of a development cluster, and the links between them. Pure.

use std::net::Ipv4Addr;

use env::network::NetworkNamespace;
use proto::location::is_domain_name;
use serde::{Deserialize, Serialize};
use types::{Error, Result};

use crate::limits::DEV_REGION_COUNT_MAX;

/// The regions of a development cluster; empty without any.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Wan {
    /// The regions' names.
    pub regions: Vec<String>,
    /// The link from each region to each other.
    pub links: Vec<Vec<WanLink>>,
    /// Name prefix of the regions' network namespaces; `None` if the transport delays messages instead.
    pub namespaces: Option<String>,
    /// The process that carries packets between the namespaces.
    pub router: Option<u32>,
}

/// One direction of a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WanLink {
    /// One-way delay.
    pub delay_ms: u16,
    /// Share of packets that are dropped.
    pub loss_percent: u8,
}

impl Wan {
    /// Regions as far apart as the American coasts and Europe. `Invalid` for bad or repeated names.
    pub fn new(regions: Vec<String>) -> Result<Self> {
        let count = regions.len();
        let are_good = regions
            .iter()
            .enumerate()
            .all(|(at, name)| is_domain_name(name) && !regions[..at].contains(name));
        if count == 1 || count > DEV_REGION_COUNT_MAX || !are_good {
            return Err(Error::invalid(format!(
                "name 2 to {DEV_REGION_COUNT_MAX} different regions, such as us-east,us-west,europe"
            )));
        }
        let links =
            (0..count).map(|from| (0..count).map(|to| WanLink::between(from, to)).collect()).collect();
        Ok(Self { regions, links, ..Self::default() })
    }

    /// The index of a region; `Invalid` if no region has that name.
    pub fn find(&self, name: &str) -> Result<usize> {
        let unknown =
            || Error::invalid(format!("the cluster has no region {name:?}; it has {:?}", self.regions));
        self.regions.iter().position(|region| region == name).ok_or_else(unknown)
    }

    /// A region's network namespace, if regions have them.
    pub fn namespace(&self, region: usize) -> Option<NetworkNamespace> {
        self.namespaces.as_ref().map(|prefix| NetworkNamespace(format!("{prefix}-{region}")))
    }

    /// The address of a region's nodes.
    pub fn address(&self, region: usize) -> Ipv4Addr {
        if self.namespaces.is_some() { Ipv4Addr::new(10, 77, region as u8, 1) } else { Ipv4Addr::LOCALHOST }
    }

    /// The region that an IP packet is addressed to.
    pub fn destination(&self, packet: &[u8]) -> Option<usize> {
        let address = packet.get(16..20).filter(|_| packet[0] >> 4 == 4)?;
        (0..self.regions.len()).find(|region| self.address(*region).octets() == address)
    }
}

impl WanLink {
    /// The default link between the regions at two indexes.
    pub fn between(from: usize, to: usize) -> Self {
        let round_trip_ms = match (from.min(to), from.max(to)) {
            _ if from == to => 0,
            (0, 1) => 80,
            (0, 2) => 90,
            _ => 140,
        };
        Self { delay_ms: round_trip_ms / 2, loss_percent: 0 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn wan(names: &str) -> Result<Wan> {
        Wan::new(names.split(',').map(str::to_owned).collect())
    }

    #[test]
    fn regions_need_distinct_plain_names() {
        for bad in ["a", "a,a", "a,", "a,b c", "a,b/c", "a,b,c,d,e,f"] {
            assert!(wan(bad).is_err(), "{bad}");
        }
        assert_eq!(wan("a,b,c").unwrap().find("c"), Ok(2));
    }

    #[test]
    fn only_packets_for_a_region_are_routed() {
        let wan = Wan { namespaces: Some("test".into()), ..wan("a,b").unwrap() };
        let packet = |version: u8, to: [u8; 4]| [&[version << 4; 16][..], &to].concat();
        assert_eq!(wan.destination(&packet(4, [10, 77, 1, 1])), Some(1));
        assert_eq!(wan.destination(&packet(4, [10, 77, 2, 1])), None);
        assert_eq!(wan.destination(&packet(6, [10, 77, 1, 1])), None);
        assert_eq!(wan.destination(&[]), None);
    }
}
