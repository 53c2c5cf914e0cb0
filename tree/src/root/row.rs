//! Rows of the root partition. Format: `docs/formats/metadata-rows.md`.

use std::collections::BTreeMap;

use bytes::Bytes;
use proto::certificates::Grant;
use proto::gc::GcLedger;
use proto::keys::KeyRing;
use proto::map::ClusterMap;
use proto::retention::Retention;
use proto::revocations::Revocation;
use serde::{Deserialize, Serialize};
use types::{Error, FeatureLevel, Identity, Millis, NodeId, Result, RevocationId, Serial};

use crate::failure::Halt;
use crate::replica::unknown_table;
use crate::row::{canonical, rows};

/// Key of the cluster map.
pub const MAP: &[u8] = b"m";
/// Key of [`SealedSecrets`].
pub const SECRETS: &[u8] = b"b";
/// Key of the key ring.
pub const KEY_RING: &[u8] = b"k";
/// Key of the number of nodes there have been.
pub const NODE_COUNT: &[u8] = b"cn";
/// Key of the number of disks there have been.
pub const DISK_COUNT: &[u8] = b"cd";

/// Key of the number of certificates that were issued.
pub const CERTIFICATE_COUNT: &[u8] = b"ci";
/// Key of who is not accepted any more.
pub const REVOKED: &[u8] = b"r";
/// Key of how often that has changed.
pub const REVOKED_VERSION: &[u8] = b"cr";
/// What the keys of certificates begin with.
pub const CERTIFICATES: &[u8] = b"i";
/// Key of which notices there are.
pub const REVOCATION_PLACES: &[u8] = b"p";
/// Key of what is remembered of garbage collection.
pub const GC_LEDGER: &[u8] = b"g";
/// What the keys of notices begin with.
pub const REVOCATIONS: &[u8] = b"n";
/// Key of the policy of namespaces that have none of their own.
pub const RETENTION: &[u8] = b"h";
/// What the keys of tokens begin with.
pub const TOKENS: &[u8] = b"t";

/// A certificate that was issued.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CertificateRow {
    /// Who its holder is.
    pub identity: Identity,
    /// BLAKE3 of the request that it answers.
    pub request: [u8; 32],
    /// When it was issued.
    pub issued: Millis,
    /// When it ends.
    pub expires: Millis,
}

/// The certificates that nobody accepts although they have not run out, each with the time when it ends anyway.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RevokedRow(pub BTreeMap<Serial, Millis>);

/// A token: its key has the hash of its secret, which is nowhere.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TokenRow {
    /// What it is good for.
    pub grant: Grant,
    /// How often.
    pub uses: u32,
    /// Not valid after this time.
    pub expires: Millis,
    /// By whom it was used, in order.
    pub used: Vec<TokenUse>,
}

/// One use of a token.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TokenUse {
    /// BLAKE3 of the request that came with it: the same one again is the same use.
    pub request: [u8; 32],
    /// The node that was let in.
    pub node: NodeId,
    /// The certificate that it was given.
    pub certificate: Serial,
}

/// What lets a meta node admit others ([`super::Secrets`]), sealed by the unlock key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SealedSecrets(pub Bytes);

/// A change of people's rights.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RevocationRow {
    /// When it was told, by the leader's clock.
    pub time: Millis,
    /// What was told.
    pub revocation: Revocation,
}

/// Which notices there are: numbered without gaps.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RevocationsRow {
    /// Up to here they are forgotten.
    pub floor: RevocationId,
    /// The last one.
    pub newest: RevocationId,
}

rows! {
    "notices" = RevocationRow;
    "known notices" = RevocationsRow;
    "cluster map" = ClusterMap;
    "secrets" = SealedSecrets;
    "key ring" = KeyRing;
    "tokens" = TokenRow;
    "certificates" = CertificateRow;
    "revoked certificates" = RevokedRow;
    "garbage collection" = GcLedger;
    "policy" = Retention;
}

/// A row as every replica at this level has it.
pub fn canonical_of(key: &[u8], value: &[u8], level: FeatureLevel) -> Result<Vec<u8>, Halt> {
    let canonical = match key {
        MAP => canonical::<ClusterMap>,
        SECRETS => canonical::<SealedSecrets>,
        KEY_RING => canonical::<KeyRing>,
        NODE_COUNT | DISK_COUNT | CERTIFICATE_COUNT | REVOKED_VERSION => canonical::<u64>,
        REVOKED => canonical::<RevokedRow>,
        REVOCATION_PLACES => canonical::<RevocationsRow>,
        GC_LEDGER => canonical::<GcLedger>,
        RETENTION => canonical::<Retention>,
        [b'n', ..] => canonical::<RevocationRow>,
        [b't', ..] => canonical::<TokenRow>,
        [b'i', ..] => canonical::<CertificateRow>,
        _ => return Err(unknown_table(key)),
    };
    canonical(value, level)
}

/// Key of a token.
pub fn token_key(hash: &[u8; 32]) -> Vec<u8> {
    [TOKENS, hash].concat()
}

/// The hash in the key of a token.
pub fn hash_of(key: &[u8]) -> [u8; 32] {
    let mut hash = [0; 32];
    key.iter().skip(TOKENS.len()).zip(&mut hash).for_each(|(from, to)| *to = *from);
    hash
}

/// Key of a notice: in their order.
pub fn revocation_key(id: RevocationId) -> Vec<u8> {
    [REVOCATIONS, &id.0.to_be_bytes()].concat()
}

/// Place in the key of a notice.
pub fn revocation_of(key: &[u8]) -> Result<RevocationId, Halt> {
    match key.strip_prefix(REVOCATIONS).and_then(|id| id.try_into().ok()) {
        Some(id) => Ok(RevocationId(u64::from_be_bytes(id))),
        None => Err(Halt::new(Error::corrupt(format!("a notice has the key {}", key.escape_ascii())))),
    }
}

/// Key of a certificate: in the order of the serials.
pub fn certificate_key(serial: Serial) -> Vec<u8> {
    [CERTIFICATES, &serial.0.to_be_bytes()].concat()
}

/// The serial in the key of a certificate.
pub fn serial_of(key: &[u8]) -> Result<Serial, Halt> {
    match key.strip_prefix(CERTIFICATES).and_then(|serial| serial.try_into().ok()) {
        Some(serial) => Ok(Serial(u64::from_be_bytes(serial))),
        None => Err(Halt::new(Error::corrupt(format!("a certificate has the key {}", key.escape_ascii())))),
    }
}
