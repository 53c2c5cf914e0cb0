//! The join token: the one line that a new node needs to become part of a cluster, or an existing node needs
//! to renew its certificate.
//!
//! Owns: the token's text format. It holds a temporary secret, the endpoints and the trust anchor, so that
//! the node reveals the secret only to the right cluster.
//! Knows nothing of: the join procedure.

use std::net::SocketAddr;

use client::{Cluster, CredentialFile, line};
use proto::certificates::{CreateToken, TokenCreated};
use proto::map::{ClusterMap, ROOT, Role};
use serde::{Deserialize, Serialize};
use types::{Error, Result, TokenId};

/// Token prefix, which makes it recognizable and versions the format.
const PREFIX: &str = "cloudsync-join-1-";

/// The contents of a join token.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct JoinToken {
    /// The secret that the joining node presents.
    pub secret: [u8; 32],
    /// Control addresses of nodes that can admit others.
    pub control: Vec<SocketAddr>,
    /// The cluster CA's certificate, as PEM.
    pub authority: String,
}

impl std::fmt::Debug for JoinToken {
    /// Omits the secret.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("JoinToken").field("control", &self.control).finish_non_exhaustive()
    }
}

impl JoinToken {
    /// Creates a token in the cluster and returns it with its id.
    pub async fn create(
        cluster: &Cluster,
        credentials: &CredentialFile,
        question: &CreateToken,
    ) -> Result<(Self, TokenId)> {
        let TokenCreated { secret, id } = cluster.ask_root(question).await?;
        let authority = credentials.credentials()?.trust().to_pem();
        Ok((Self { secret, control: join_addresses(&cluster.map()), authority }, id))
    }

    /// The token as one line of text.
    pub fn to_text(&self) -> String {
        line::to_line(PREFIX, self)
    }

    /// Reads what [`JoinToken::to_text`] wrote. `Invalid` when it is cut off or damaged.
    pub fn parse(text: &str) -> Result<Self> {
        line::from_line(PREFIX, text).map_err(|why| {
            Error::invalid(format!(
                "the join token {why}: copy all of it, or create a new one with `cloudsync admin token create`"
            ))
        })
    }
}

/// Control addresses of the nodes that can admit others: voters of the root first, because one of them is the
/// leader.
fn join_addresses(map: &ClusterMap) -> Vec<SocketAddr> {
    let ids = map.voters(ROOT);
    let voters = ids.iter().filter_map(|id| map.nodes.get(id));
    let others = map.nodes.iter().filter(|(id, node)| !ids.contains(id) && node.roles.contains(&Role::Meta));
    voters.chain(others.map(|(_, node)| node)).map(|node| node.control).collect()
}

#[cfg(test)]
mod tests {
    use expect_test::expect;
    use proptest::prelude::*;
    use proptest::sample::Index;
    use types::{ErrorKind, NodeId};

    use super::*;

    fn token() -> JoinToken {
        let control = vec!["127.0.0.1:7401".parse().unwrap(), "[::1]:7403".parse().unwrap()];
        JoinToken { secret: [7; 32], control, authority: "-----BEGIN CERTIFICATE-----".to_owned() }
    }

    #[test]
    fn a_token_round_trips() {
        assert_eq!(JoinToken::parse(&token().to_text()), Ok(token()));
        assert_eq!(JoinToken::parse(&format!(" {}\n", token().to_text())), Ok(token()));
    }

    #[test]
    fn the_text_is_frozen() {
        expect!["cloudsync-join-1-BwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcCAH8AAAHpOQEAAAAAAAAAAAAAAAAAAAAB6zkbLS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tElkUVQ"].assert_eq(&token().to_text());
    }

    #[track_caller]
    fn is_refused(text: &str) -> bool {
        let found = JoinToken::parse(text);
        found.is_err_and(|e| {
            assert_eq!(e.kind(), ErrorKind::Invalid, "{e}");
            true
        })
    }

    proptest! {
        #[test]
        fn a_damaged_token_is_refused(at: Index, text in "[A-Za-z0-9_-]{0,40}|.{0,20}") {
            let good = token().to_text();
            let (before, after) = good.split_at(at.index(good.len()));
            let over = after.get(text.len()..).unwrap_or_default();
            for bad in [text.clone(), format!("{PREFIX}{text}"), format!("{before}{text}"), format!("{before}{text}{over}"), format!("{before}{text}{after}")] {
                prop_assert!(bad.trim() == good || is_refused(&bad), "{}", bad);
            }
        }
    }

    #[test]
    fn damage_is_noticed() {
        let text = token().to_text();
        let swapped = format!("{}A{}", &text[..30], &text[31..]);
        assert_ne!(swapped, text);
        for bad in
            ["", "x", PREFIX, &text[1..], &text[..text.len() - 1], &text[..30], &format!("{text}ä"), &swapped]
        {
            let error = JoinToken::parse(bad).unwrap_err();
            assert!(error.message().contains("admin token create"), "{error}");
        }
    }

    #[test]
    fn the_secret_is_not_in_logs() {
        assert_eq!(format!("{:?}", token()), "JoinToken { control: [127.0.0.1:7401, [::1]:7403], .. }");
    }

    #[test]
    fn tokens_name_the_nodes_that_can_admit() {
        let mut map = client::testing::status(3).map;
        map.partitions[0].voters = vec![NodeId(2)];
        map.nodes.get_mut(&NodeId(1)).unwrap().roles = vec![Role::Block];
        let ports: Vec<u16> = join_addresses(&map).iter().map(SocketAddr::port).collect();
        assert_eq!(ports, [7404, 7406]);
    }
}
