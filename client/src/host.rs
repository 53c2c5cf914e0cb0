//! A host name and port that stand for some nodes of a cluster.

use std::fmt;
use std::net::{SocketAddr, ToSocketAddrs};
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use types::{Error, Result};

use crate::limits::{HOST_NAME_SIZE_MAX, KNOWN_NODE_COUNT_MAX};

/// `NAME:PORT`. Nodes are authenticated by the cluster's CA, so the name need not be trusted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct HostName {
    name: String,
    port: u16,
}

impl HostName {
    /// Asks the system's resolver, which blocks.
    pub(crate) fn resolve(&self) -> Result<Vec<SocketAddr>> {
        let found = (self.name.as_str(), self.port).to_socket_addrs();
        let found = found.map_err(|e| Error::unavailable(format!("{self} cannot be resolved: {e}")))?;
        Ok(found.take(KNOWN_NODE_COUNT_MAX).collect())
    }
}

impl FromStr for HostName {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self> {
        let is_label = |label: &str| {
            !label.is_empty()
                && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
        };
        let parse = || {
            let (name, port) = text.rsplit_once(':')?;
            let labels = name.strip_suffix('.').unwrap_or(name);
            // The resolver would read a mistyped address such as 10.0.5 as another address.
            let is_number = labels.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
            let is_name = name.len() <= HOST_NAME_SIZE_MAX && labels.split('.').all(is_label) && !is_number;
            is_name.then_some(Self { name: name.to_owned(), port: port.parse().ok()? })
        };
        parse().ok_or_else(|| {
            Error::invalid(format!(
                "endpoint {text:?} must be an address or a host name with a port, such as \"files.example.org:7400\""
            ))
        })
    }
}

impl TryFrom<String> for HostName {
    type Error = Error;

    fn try_from(text: String) -> Result<Self> {
        text.parse()
    }
}

impl From<HostName> for String {
    fn from(host: HostName) -> Self {
        host.to_string()
    }
}

impl fmt::Display for HostName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.name, self.port)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_is_a_name_and_a_port() {
        for text in ["localhost:7400", "files.example.org:1", "files.example.org.:7400", "node_1.9z:7400"] {
            assert_eq!(text.parse::<HostName>().unwrap().to_string(), text);
        }
        let long = format!("{}:1", "a".repeat(HOST_NAME_SIZE_MAX + 1));
        for text in
            ["", "a", "a:", ":1", "a:65536", "a..b:1", "a b:1", "a\":1", "10.0.5:1", "https://a:1", &long]
        {
            assert!(text.parse::<HostName>().is_err(), "{text}");
        }
    }
}
