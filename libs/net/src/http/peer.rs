//! Where an HTTP request comes from, as far as its connection and trusted proxies tell. Pure.

use std::net::{IpAddr, SocketAddr};

use http::HeaderMap;

use crate::Subnet;

/// An unauthenticated HTTP peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HttpPeer {
    /// Where the connection comes from.
    pub address: SocketAddr,
    /// Whether the connection is encrypted.
    pub is_secure: bool,
    /// The address is that of a proxy, and the client's is unknown.
    pub is_relayed: bool,
}

impl HttpPeer {
    /// The client behind trusted proxies: the last forwarded address that is not itself a trusted proxy.
    /// What any other peer says about its clients shows only that it is a proxy.
    #[must_use]
    pub fn behind(self, proxies: &[Subnet], headers: &HeaderMap) -> Self {
        let is_ours = |ip: IpAddr| proxies.iter().any(|network| network.contains(ip));
        if !is_ours(self.address.ip()) {
            let is_from_proxy = |name: &str| {
                name.starts_with("x-forwarded-") || ["forwarded", "via", "x-real-ip"].contains(&name)
            };
            return Self { is_relayed: headers.keys().any(|name| is_from_proxy(name.as_str())), ..self };
        }
        let forwarded = forwarded_for(headers);
        let known = forwarded.iter().rev().copied().map_while(parse_forwarded);
        let (mut last, mut count) = (self.address.ip(), 0);
        for ip in known {
            (last, count) = (ip, count + 1);
            if !is_ours(ip) {
                break;
            }
        }
        let is_relayed = count == 0 || count < forwarded.len();
        Self { address: SocketAddr::new(last, self.address.port()), is_relayed, ..self }
    }
}

/// The client, and then the proxies on its way but the last.
pub(super) fn forwarded_for(headers: &HeaderMap) -> Vec<&str> {
    let lines = headers.get_all("x-forwarded-for").into_iter().map(|line| line.to_str().unwrap_or_default());
    lines.flat_map(|line| line.split(',')).map(str::trim).collect()
}

pub(super) fn parse_forwarded(text: &str) -> Option<IpAddr> {
    text.parse().ok().or_else(|| text.parse::<SocketAddr>().ok().map(|address| address.ip()))
}
