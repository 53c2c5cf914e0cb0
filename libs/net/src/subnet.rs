//! Ranges of IP addresses, and which of them belong to the internet. Pure.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::str::FromStr;

use types::{Error, Result};

/// IANA's special-purpose ranges that are not globally reachable, and tunnels, which may end anywhere.
const PRIVATE: [Subnet; 17] = [
    Subnet::v4([0, 0, 0, 0], 8),
    Subnet::v4([10, 0, 0, 0], 8),
    Subnet::v4([100, 64, 0, 0], 10),
    Subnet::v4([127, 0, 0, 0], 8),
    Subnet::v4([169, 254, 0, 0], 16),
    Subnet::v4([172, 16, 0, 0], 12),
    Subnet::v4([192, 0, 0, 0], 24),
    Subnet::v4([192, 0, 2, 0], 24),
    Subnet::v4([192, 168, 0, 0], 16),
    Subnet::v4([198, 18, 0, 0], 15),
    Subnet::v4([198, 51, 100, 0], 24),
    Subnet::v4([203, 0, 113, 0], 24),
    Subnet::v4([224, 0, 0, 0], 3),
    Subnet::v6([0x2001, 0], 23),
    Subnet::v6([0x2001, 0xdb8], 32),
    Subnet::v6([0x2002, 0], 16),
    Subnet::v6([0x3fff, 0], 20),
];
const GLOBAL_UNICAST: Subnet = Subnet::v6([0x2000, 0], 3);
/// These addresses end with the IPv4 address that they are translated to.
const NAT64: Subnet = Subnet::v6([0x64, 0xff9b], 96);

/// A range such as `10.0.0.0/8`, or a single address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Subnet {
    address: IpAddr,
    prefix_bits: u32,
}

/// Whether an address is on the internet, rather than on this machine or in a private network.
pub fn is_public(address: IpAddr) -> bool {
    match address.to_canonical() {
        IpAddr::V6(v6) if NAT64.contains(address) => {
            is_public(Ipv4Addr::from_bits(v6.to_bits() as u32).into())
        }
        IpAddr::V6(_) if !GLOBAL_UNICAST.contains(address) => false,
        _ => !PRIVATE.iter().any(|network| network.contains(address)),
    }
}

impl Subnet {
    /// Whether the address is in this range.
    pub fn contains(&self, address: IpAddr) -> bool {
        let common_bits = match (self.address, address.to_canonical()) {
            (IpAddr::V4(own), IpAddr::V4(other)) => (own.to_bits() ^ other.to_bits()).leading_zeros(),
            (IpAddr::V6(own), IpAddr::V6(other)) => (own.to_bits() ^ other.to_bits()).leading_zeros(),
            _ => return false,
        };
        common_bits >= self.prefix_bits
    }

    const fn v4([a, b, c, d]: [u8; 4], prefix_bits: u32) -> Self {
        Self { address: IpAddr::V4(Ipv4Addr::new(a, b, c, d)), prefix_bits }
    }

    const fn v6([a, b]: [u16; 2], prefix_bits: u32) -> Self {
        Self { address: IpAddr::V6(Ipv6Addr::new(a, b, 0, 0, 0, 0, 0, 0)), prefix_bits }
    }
}

impl FromStr for Subnet {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self> {
        let bad = || Error::invalid(format!("{text:?} is not a network such as 10.0.0.0/8"));
        let (address, prefix) =
            text.split_once('/').map_or((text, None), |(address, bits)| (address, Some(bits)));
        let address: IpAddr = address.parse().map_err(|_| bad())?;
        let bits_max = if address.is_ipv4() { Ipv4Addr::BITS } else { Ipv6Addr::BITS };
        let prefix_bits = prefix.map_or(Some(bits_max), |bits| bits.parse().ok());
        Ok(Self { address, prefix_bits: prefix_bits.filter(|bits| *bits <= bits_max).ok_or_else(bad)? })
    }
}

impl fmt::Display for Subnet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.address, self.prefix_bits)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn private_addresses_are_recognised_in_every_spelling() {
        let private = "0.1.2.3 10.0.0.5 100.64.0.1 127.0.0.2 169.254.0.1 172.31.255.255 192.168.1.1 255.255.255.255 \
                       :: ::1 ::10.0.0.5 ::ffff:10.0.0.5 64:ff9b::10.0.0.5 64:ff9b:1::1 2002:a00:5::1 fd00::1 fe80::1";
        let public =
            "11.0.0.0 100.128.0.0 172.15.255.255 172.32.0.0 ::ffff:11.0.0.0 64:ff9b::11.0.0.0 2a00::1";
        for (addresses, want) in [(private, false), (public, true)] {
            for address in addresses.split(' ') {
                assert_eq!(is_public(address.parse().unwrap()), want, "{address}");
            }
        }
    }

    #[test]
    fn a_network_contains_its_addresses() {
        for (network, address, want) in [
            ("10.1.0.0/16", "10.1.255.1", true),
            ("10.1.0.0/16", "::ffff:10.1.0.1", true),
            ("10.1.0.0/16", "10.2.0.1", false),
            ("10.1.0.1", "10.1.0.1", true),
            ("10.1.0.1", "10.1.0.0", false),
            ("0.0.0.0/0", "10.1.0.1", true),
            ("0.0.0.0/0", "fd00::1", false),
            ("fd00::/8", "fd12::1", true),
        ] {
            let found = network.parse::<Subnet>().unwrap().contains(address.parse().unwrap());
            assert_eq!(found, want, "{network} {address}");
        }
        for text in ["", "10.0.0.0/", "10.0.0.0/33", "::/129", "10/8", "example.org"] {
            assert!(text.parse::<Subnet>().is_err(), "{text}");
        }
    }
}
