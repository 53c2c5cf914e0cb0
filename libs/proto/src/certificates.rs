//! Messages for join tokens, certificates and certificate revocation.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use types::{Identity, Millis, NodeId, RegionId, Result, Serial, TokenId};

use crate::map::Role;

/// The action that a token authorizes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Grant {
    /// Join as a node. [`Role::Block`] admits only nodes without metadata. [`Role::Meta`] admits any, since a
    /// meta node can read everything anyway.
    Join(Role),
    /// Replace this node's expired or revoked certificate.
    Renew(NodeId),
    /// Like [`Grant::Join`], but only in this region. Level 8.
    JoinRegion(Role, RegionId),
}

impl Grant {
    /// Whether it admits a node with these roles.
    pub fn admits(self, roles: &[Role]) -> bool {
        match self {
            Grant::Join(Role::Meta) => true,
            Grant::Join(Role::Block) => !roles.contains(&Role::Meta),
            Grant::Renew(_) => false,
            Grant::JoinRegion(role, _) => Grant::Join(role).admits(roles),
        }
    }
}

impl std::fmt::Display for Grant {
    /// Completes the phrase "the token is good for …".
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Grant::Join(Role::Meta) => f.write_str("joining as a node with any role"),
            Grant::Join(Role::Block) => f.write_str("joining as a node with role block"),
            Grant::Renew(node) => write!(f, "renewing the certificate of node {node}"),
            Grant::JoinRegion(role, region) => write!(f, "{} in region {region}", Grant::Join(*role)),
        }
    }
}

/// Creates a join token. Administrators only.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CreateToken {
    /// The action it authorizes.
    pub grant: Grant,
    /// Maximum number of uses.
    pub uses: u32,
    /// Milliseconds from now until it expires.
    pub valid_ms: u64,
}

/// Response to [`CreateToken`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TokenCreated {
    /// The token's secret. The cluster stores only its hash.
    #[serde(with = "serde_bytes")]
    pub secret: [u8; 32],
    /// The id used to list and revoke it.
    pub id: TokenId,
}

/// The id of the token with this hash.
pub fn token_id(hash: &[u8; 32]) -> TokenId {
    TokenId(*hash.first_chunk().expect("a hash is longer than an id"))
}

/// Requests all tokens that have not expired. Administrators only.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListTokens {}

/// Response to [`ListTokens`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TokenList {
    /// In id order.
    pub tokens: Vec<TokenInfo>,
}

/// The non-secret details of a token.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TokenInfo {
    /// The id used to list and revoke it.
    pub id: TokenId,
    /// The action it authorizes.
    pub grant: Grant,
    /// Maximum number of uses.
    pub uses: u32,
    /// The nodes that have used the token, in order.
    pub used_by: Vec<NodeId>,
    /// Not valid after this time.
    pub expires: Millis,
}

/// Revokes a token. Administrators only; `NotFound` if it does not exist.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RevokeToken {
    /// The token's id.
    pub id: TokenId,
}

/// Renews a node's certificate with a new key. `Denied` unless the caller is that node or has a renewal token
/// for it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RenewCertificate {
    /// The node: the caller, or the one that the token names.
    pub node: NodeId,
    /// Certificate signing request, PEM. Repeating it returns the same certificate.
    pub request: String,
    /// A renewal token's secret, needed once the node's certificate is invalid.
    pub secret: Option<[u8; 32]>,
}

/// Response to [`RenewCertificate`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CertificateRenewed {
    /// The certificate, PEM.
    pub certificate: String,
}

/// Requests a certificate for a person or a program. For administrators; nodes get theirs by joining.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct IssueCertificate {
    /// The holder's identity.
    pub identity: Identity,
    /// Certificate signing request, PEM.
    pub request: String,
    /// Lifetime in milliseconds.
    pub valid_ms: u64,
}

/// Response to [`IssueCertificate`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CertificateIssued {
    /// The certificate, PEM.
    pub certificate: String,
    /// Its serial and expiry.
    pub issued: Issued,
}

/// A certificate recorded by the root partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Issued {
    /// The id used to list and revoke it.
    pub serial: Serial,
    /// Expiry time.
    pub expires: Millis,
}

/// Lists all unexpired certificates. Administrators only.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListCertificates {}

/// Response to [`ListCertificates`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CertificateList {
    /// In serial order.
    pub certificates: Vec<CertificateInfo>,
}

/// Details of a certificate.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CertificateInfo {
    /// The id used to list and revoke it.
    pub serial: Serial,
    /// The holder's identity.
    pub identity: Identity,
    /// Issue time.
    pub issued: Millis,
    /// Expiry time.
    pub expires: Millis,
    /// Whether it has been revoked.
    pub revoked: bool,
}

/// Selects certificates.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Which {
    /// The one with this serial.
    Serial(Serial),
    /// All certificates of this holder.
    Of(Identity),
}

impl Which {
    /// Parses a serial such as `17`, an identity such as `node/3`, or an administrator's name. Anything else
    /// is `Invalid`.
    pub fn parse(text: &str) -> Result<Self> {
        if let Ok(serial) = text.parse() {
            return Ok(Which::Serial(Serial(serial)));
        }
        holder(text).map(Which::Of)
    }
}

/// Reads an identity, such as `user/ann`, or the name of an administrator.
pub fn holder(text: &str) -> Result<Identity> {
    match text.contains('/') {
        true => Identity::parse(text),
        false => Identity::parse(&format!("admin/{text}")),
    }
}

/// Revokes certificates on every node, including on open connections. Administrators only. `NotFound` if none
/// match; `Conflict` if no administrator would remain.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RevokeCertificates {
    /// The certificates to revoke.
    pub which: Which,
    /// The caller's own certificate; `Conflict` if it would be revoked.
    pub own: Option<Serial>,
    /// Skips the safety checks.
    pub force: bool,
}

/// Response to [`RevokeCertificates`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CertificatesRevoked {
    /// All matching certificates, including those already revoked.
    pub serials: Vec<Serial>,
}

/// The revocation list: revoked certificates that have not expired.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Revoked {
    /// Grows by one with every change.
    pub version: u64,
    /// Each serial with its expiry time.
    pub until: BTreeMap<Serial, Millis>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn certificates_are_named_by_serial_holder_or_administrator() {
        let of = |identity| Ok(Which::Of(identity));
        assert_eq!(Which::parse("17"), Ok(Which::Serial(Serial(17))));
        assert_eq!(Which::parse("node/3"), of(Identity::Node(NodeId(3))));
        assert_eq!(Which::parse("user/ann"), of(Identity::User("ann".into())));
        assert_eq!(Which::parse("bob"), of(Identity::Admin("bob".into())));
        for bad in ["", "node/x", "root/x", "a b", "-1"] {
            // "-1" is a name like any other.
            assert_eq!(Which::parse(bad).is_err(), bad != "-1", "{bad}");
        }
    }

    #[test]
    fn a_token_admits_only_within_its_binding() {
        let (meta, block, renew) =
            (Grant::Join(Role::Meta), Grant::Join(Role::Block), Grant::Renew(NodeId(1)));
        let roles = [&[Role::Meta, Role::Block][..], &[Role::Meta], &[Role::Block]];
        assert_eq!(roles.map(|roles| meta.admits(roles)), [true; 3]);
        assert_eq!(roles.map(|roles| block.admits(roles)), [false, false, true]);
        assert_eq!(roles.map(|roles| renew.admits(roles)), [false; 3]);
    }
}
