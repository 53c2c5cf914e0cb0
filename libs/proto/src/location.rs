//! A node's failure domains. Messages and the map carry them as one path: `zone`, `region/zone` or `region/zone/rack`.

use std::fmt;

use crate::limits::DOMAIN_NAME_SIZE_MAX;

/// A node's location.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Location<'a> {
    /// The region's name; empty for the cluster's first region.
    pub region: &'a str,
    /// The zone's name within its region.
    pub zone: &'a str,
    /// The rack's name within its zone; empty if the node shares no rack with another.
    pub rack: &'a str,
}

impl<'a> Location<'a> {
    /// Splits a path.
    pub fn parse(path: &'a str) -> Self {
        let (region, rest) = path.split_once('/').unwrap_or(("", path));
        let (zone, rack) = rest.split_once('/').unwrap_or((rest, ""));
        Self { region, zone, rack }
    }
}

impl fmt::Display for Location<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self { region: "", zone, rack: "" } => f.write_str(zone),
            Self { region, zone, rack: "" } => write!(f, "{region}/{zone}"),
            Self { region, zone, rack } => write!(f, "{region}/{zone}/{rack}"),
        }
    }
}

/// Whether the text can name a region, zone or rack.
pub fn is_domain_name(name: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
    (1..=DOMAIN_NAME_SIZE_MAX).contains(&name.len()) && name.bytes().all(is_allowed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_round_trip() {
        for (path, region, zone, rack) in [
            ("a", "", "a", ""),
            ("eu/a", "eu", "a", ""),
            ("eu/a/r1", "eu", "a", "r1"),
            ("/a/r1", "", "a", "r1"),
        ] {
            assert_eq!(Location::parse(path), Location { region, zone, rack });
            assert_eq!(Location::parse(path).to_string(), path);
        }
    }
}
