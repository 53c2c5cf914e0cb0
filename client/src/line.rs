//! Single-line encodings for copying values between terminals, with a recognizable prefix and a checksum
//! against truncation.

use std::net::SocketAddr;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use net::Trust;
use proto::accounts::DeviceToken;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use types::{Error, Result};

use crate::host::HostName;

/// Checksum size in bytes: enough to detect a line that was cut off or mistyped.
const SUM_SIZE: usize = 4;
/// Prefix of every device token.
const TOKEN: &str = "cloudsync-token-1-";
/// Prefix of every [`ClusterLine`].
const CLUSTER: &str = "cloudsync-at-1-";

/// Writes a value as one line that begins with `prefix`.
pub fn to_line<T: Serialize>(prefix: &str, value: &T) -> String {
    let mut bytes = postcard::to_vec(value).expect("a line is always serializable");
    bytes.extend_from_slice(&sum(&bytes));
    format!("{prefix}{}", URL_SAFE_NO_PAD.encode(bytes))
}

/// Parses the output of [`to_line`]. The error text completes the phrase "the line …".
pub fn from_line<T: DeserializeOwned>(prefix: &str, text: &str) -> std::result::Result<T, &'static str> {
    let encoded = text.trim().strip_prefix(prefix).ok_or("has the wrong prefix")?;
    let bytes = URL_SAFE_NO_PAD.decode(encoded).map_err(|_| "contains invalid characters")?;
    let (body, found) = bytes.split_last_chunk::<SUM_SIZE>().ok_or("is too short")?;
    if *found != sum(body) {
        return Err("is damaged");
    }
    postcard::from_bytes(body).map_err(|_| "is damaged")
}

fn sum(bytes: &[u8]) -> [u8; SUM_SIZE] {
    *blake3::hash(bytes).as_bytes().first_chunk().expect("a hash is longer than the sum")
}

/// Encodes a device token as one line. The prefix makes leaked tokens easy to find.
pub fn token_line(token: &DeviceToken) -> String {
    to_line(TOKEN, token)
}

/// Reads what [`token_line`] wrote. `Invalid` when it is cut off or damaged.
pub fn token_of(text: &str) -> Result<DeviceToken> {
    from_line(TOKEN, text).map_err(|why| {
        Error::invalid(format!("the token {why}: copy all of it, or sign in again with `cloudsync login`"))
    })
}

/// A cluster's endpoints and trust anchor. Holds no secret.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterLine {
    /// Some of its nodes.
    pub endpoints: Vec<SocketAddr>,
    /// The cluster CA's certificate, as PEM.
    pub authority: String,
}

impl ClusterLine {
    /// As one line of text.
    pub fn to_text(&self) -> String {
        to_line(CLUSTER, self)
    }

    /// Reads what [`ClusterLine::to_text`] wrote. `Invalid` when it is cut off or damaged.
    pub fn parse(text: &str) -> Result<Self> {
        from_line(CLUSTER, text).map_err(|why| {
            Error::invalid(format!(
                "the cluster connection string {why}: copy all of it, starting with `cloudsync-at-`"
            ))
        })
    }

    /// As one line of text that also carries host names. They follow the other fields, where
    /// [`ClusterLine::parse`] ignores them.
    pub fn to_text_with(&self, hosts: &[HostName]) -> String {
        if hosts.is_empty() { self.to_text() } else { to_line(CLUSTER, &(self, hosts)) }
    }

    /// Reads what [`ClusterLine::to_text_with`] wrote.
    pub fn parse_with_hosts(text: &str) -> Result<(Self, Vec<HostName>)> {
        from_line(CLUSTER, text).or_else(|_| Ok((Self::parse(text)?, Vec::new())))
    }

    /// The trust anchor for verifying the cluster's nodes.
    pub fn trust(&self) -> Result<Trust> {
        Trust::from_pem(&self.authority)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn host_names_do_not_disturb_a_reader_that_knows_only_addresses() {
        let line =
            ClusterLine { endpoints: vec!["10.0.0.1:7400".parse().unwrap()], authority: "CA".to_owned() };
        let hosts: Vec<HostName> = vec!["files.example.org:7400".parse().unwrap()];
        let text = line.to_text_with(&hosts);
        expect_test::expect!["cloudsync-at-1-AQAKAAAB6DkCQ0EBFmZpbGVzLmV4YW1wbGUub3JnOjc0MDAA9unj"]
            .assert_eq(&text);
        assert_eq!(ClusterLine::parse(&text), Ok(line.clone()));
        assert_eq!(ClusterLine::parse_with_hosts(&text), Ok((line.clone(), hosts)));
        assert_eq!(ClusterLine::parse_with_hosts(&line.to_text()), Ok((line, Vec::new())));
    }

    #[test]
    fn a_line_round_trips_or_is_rejected() {
        let endpoints = vec!["127.0.0.1:7400".parse().unwrap(), "[::1]:7402".parse().unwrap()];
        let line = ClusterLine { endpoints, authority: "-----BEGIN".to_owned() };
        let text = line.to_text();
        assert_eq!(ClusterLine::parse(&format!(" {text}\n")), Ok(line));
        for at in 0..text.len() {
            assert!(ClusterLine::parse(&text[..at]).is_err(), "{at}");
            assert!(ClusterLine::parse(&format!("{}{}", &text[..at], &text[at + 1..])).is_err(), "{at}");
        }
    }
}
