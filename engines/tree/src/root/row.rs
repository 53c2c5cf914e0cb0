//! Rows of the root partition. Format: `docs/internals/formats/metadata-rows.md`.

use std::collections::BTreeMap;

use bytes::Bytes;
use proto::acme::AcmeState;
use proto::archive::ArchiveLedger;
use proto::audit::AuditEvent;
use proto::certificates::Grant;
use proto::gc::GcLedger;
use proto::growth::Growth;
use proto::holds::HeldPeople;
use proto::keys::KeyRing;
use proto::layout::ClusterLayout;
use proto::map::ClusterMap;
use proto::protection::ProtectionSettings;
use proto::retention::Retention;
use proto::revocations::Revocation;
use proto::slot_moves::SlotLedger;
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
/// Key of the node id counter.
pub const NODE_COUNT: &[u8] = b"cn";
/// Key of the disk id counter.
pub const DISK_COUNT: &[u8] = b"cd";

/// Key of the issued certificate counter.
pub const CERTIFICATE_COUNT: &[u8] = b"ci";
/// Key of the certificate revocation list.
pub const REVOKED: &[u8] = b"r";
/// Key of the revocation list's version.
pub const REVOKED_VERSION: &[u8] = b"cr";
/// Key prefix of certificates.
pub const CERTIFICATES: &[u8] = b"i";
/// Key of the revocation log's bounds.
pub const REVOCATION_BOUNDS: &[u8] = b"p";
/// Key of the persistent GC state.
pub const GC_LEDGER: &[u8] = b"g";
/// Key of the ledger of slot moves.
pub const SLOT_LEDGER: &[u8] = b"s";
/// Key prefix of revocations.
pub const REVOCATIONS: &[u8] = b"n";
/// Key of the default retention policy.
pub const RETENTION: &[u8] = b"h";
/// Key of the operator's layout.
pub const LAYOUT: &[u8] = b"l";
/// Key of the protection settings.
pub const PROTECTION: &[u8] = b"w";
/// Key of the record of the archive.
pub const ARCHIVE: &[u8] = b"a";
/// Key of the record of growth in progress.
pub const GROWTH: &[u8] = b"x";
/// Key of the list of held people.
pub const HELD_PEOPLE: &[u8] = b"e";
/// Key prefix of the audit events that have yet to reach the audit log.
pub const AUDIT_QUEUE: &[u8] = b"o";
/// Key of their counter.
pub const AUDIT_COUNT: &[u8] = b"co";
/// Key of the time at which a rehearsal began. Level 16.
pub const REHEARSAL: &[u8] = b"y";
/// Key of the [`HistoriesRow`].
pub const HISTORIES: &[u8] = b"z";
/// Key of the [`AcmeRow`].
pub const ACME: &[u8] = b"f";
/// Key prefix of the aliases of access keys. Level 16.
pub const ALIASES: &[u8] = b"j";
/// Key prefix of tokens.
pub const TOKENS: &[u8] = b"t";
/// Key of the [`UnclaimedRow`].
pub const UNCLAIMED: &[u8] = b"u";

/// The ids that may have been assigned in a history that a restore discarded, as inclusive ranges. Level 9.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnclaimedRow {
    /// Node ids.
    pub nodes: Vec<(u64, u64)>,
    /// Disk ids.
    pub disks: Vec<(u64, u64)>,
}

/// When each restored history began, oldest first. Level 16.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HistoriesRow(pub Vec<(u64, Millis)>);

/// The states of ACME certificates, the last changed first. Level 16.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AcmeRow(pub Vec<AcmeState>);

/// A certificate that was issued.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CertificateRow {
    /// The holder's identity.
    pub identity: Identity,
    /// BLAKE3 of its signing request.
    pub request: [u8; 32],
    /// Issue time.
    pub issued: Millis,
    /// Expiry time.
    pub expires: Millis,
}

/// The revoked, unexpired certificates with their expiry times.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RevokedRow(pub BTreeMap<Serial, Millis>);

/// A token, keyed by the hash of its secret. The secret itself is not stored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TokenRow {
    /// The action it authorizes.
    pub grant: Grant,
    /// Maximum number of uses.
    pub uses: u32,
    /// Not valid after this time.
    pub expires: Millis,
    /// Its uses, in order.
    pub used: Vec<TokenUse>,
}

/// One use of a token.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TokenUse {
    /// BLAKE3 of the signing request. A retry counts as the same use.
    pub request: [u8; 32],
    /// The admitted node.
    pub node: NodeId,
    /// The certificate that it was given.
    pub certificate: Serial,
}

/// The cluster's [`super::Secrets`], encrypted with the unlock key, or an alias, encrypted with one of those.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SealedSecrets(pub Bytes);

/// A revocation log entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RevocationRow {
    /// Publication time, by the leader's clock.
    pub time: Millis,
    /// The revocation itself.
    pub revocation: Revocation,
}

/// Bounds of the revocation log, which is numbered without gaps.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RevocationsRow {
    /// Entries up to here have been pruned.
    pub floor: RevocationId,
    /// The newest entry.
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
    "slot moves" = SlotLedger;
    "growth" = Growth;
    "policy" = Retention;
    "layout" = ClusterLayout;
    "protection" = ProtectionSettings;
    "archive" = ArchiveLedger;
    "unclaimed ids" = UnclaimedRow;
    "histories" = HistoriesRow;
    "ACME certificates" = AcmeRow;
}

/// What a key names, and where a restore onto surviving disks takes it from.
#[derive(Clone, Copy, PartialEq, Eq)]
enum RootKey {
    /// A row about machines or chunk indexes, which belongs with a backup's indexes.
    Site,
    /// A row that is as last known.
    Newest,
    /// Many such rows.
    Prefix,
}

type Canonical = fn(&[u8], FeatureLevel) -> Result<Vec<u8>, Halt>;

/// A row that is missing here fails every digest.
const KEYS: &[(&[u8], RootKey, Canonical)] = &[
    (MAP, RootKey::Site, canonical::<ClusterMap>),
    (SECRETS, RootKey::Newest, canonical::<SealedSecrets>),
    (KEY_RING, RootKey::Newest, canonical::<KeyRing>),
    (NODE_COUNT, RootKey::Site, canonical::<u64>),
    (DISK_COUNT, RootKey::Site, canonical::<u64>),
    (CERTIFICATE_COUNT, RootKey::Newest, canonical::<u64>),
    (REVOKED_VERSION, RootKey::Newest, canonical::<u64>),
    (AUDIT_COUNT, RootKey::Newest, canonical::<u64>),
    (REVOKED, RootKey::Newest, canonical::<RevokedRow>),
    (REVOCATION_BOUNDS, RootKey::Newest, canonical::<RevocationsRow>),
    (GC_LEDGER, RootKey::Site, canonical::<GcLedger>),
    (SLOT_LEDGER, RootKey::Site, canonical::<SlotLedger>),
    (GROWTH, RootKey::Site, canonical::<Growth>),
    (RETENTION, RootKey::Newest, canonical::<Retention>),
    (LAYOUT, RootKey::Site, canonical::<ClusterLayout>),
    (PROTECTION, RootKey::Newest, canonical::<ProtectionSettings>),
    (REHEARSAL, RootKey::Newest, canonical::<u64>),
    (HISTORIES, RootKey::Newest, canonical::<HistoriesRow>),
    (ACME, RootKey::Newest, canonical::<AcmeRow>),
    (ARCHIVE, RootKey::Newest, canonical::<ArchiveLedger>),
    (UNCLAIMED, RootKey::Site, canonical::<UnclaimedRow>),
    (HELD_PEOPLE, RootKey::Newest, canonical::<HeldPeople>),
    (AUDIT_QUEUE, RootKey::Prefix, canonical::<AuditEvent>),
    (REVOCATIONS, RootKey::Prefix, canonical::<RevocationRow>),
    (ALIASES, RootKey::Prefix, canonical::<SealedSecrets>),
    (TOKENS, RootKey::Prefix, canonical::<TokenRow>),
    (CERTIFICATES, RootKey::Prefix, canonical::<CertificateRow>),
];

/// The keys of the rows that describe machines and chunk indexes.
pub fn of_the_site() -> impl Iterator<Item = &'static [u8]> {
    KEYS.iter().filter(|(_, kind, _)| *kind == RootKey::Site).map(|(key, ..)| *key)
}

/// The canonical encoding of a row at this feature level.
pub fn canonical_of(key: &[u8], value: &[u8], level: FeatureLevel) -> Result<Vec<u8>, Halt> {
    let found = KEYS
        .iter()
        .find(|(known, kind, _)| key == *known || (*kind == RootKey::Prefix && key.starts_with(known)));
    let (.., canonical) = found.ok_or_else(|| unknown_table(key))?;
    canonical(value, level)
}

/// Key of an alias.
pub fn alias_key(id: &str) -> Vec<u8> {
    [ALIASES, id.as_bytes()].concat()
}

/// Key of a token.
pub fn token_key(hash: &[u8; 32]) -> Vec<u8> {
    [TOKENS, hash].concat()
}

/// The hash in a token's key.
pub fn hash_of(key: &[u8]) -> [u8; 32] {
    let mut hash = [0; 32];
    key.iter().skip(TOKENS.len()).zip(&mut hash).for_each(|(from, to)| *to = *from);
    hash
}

/// Key of a revocation; sorts by id.
pub fn revocation_key(id: RevocationId) -> Vec<u8> {
    [REVOCATIONS, &id.0.to_be_bytes()].concat()
}

/// The id in a revocation's key.
pub fn revocation_of(key: &[u8]) -> Result<RevocationId, Halt> {
    match key.strip_prefix(REVOCATIONS).and_then(|id| id.try_into().ok()) {
        Some(id) => Ok(RevocationId(u64::from_be_bytes(id))),
        None => Err(Halt::new(Error::corrupt(format!("a revocation has the key {}", key.escape_ascii())))),
    }
}

/// Key of a certificate; sorts by serial.
pub fn certificate_key(serial: Serial) -> Vec<u8> {
    [CERTIFICATES, &serial.0.to_be_bytes()].concat()
}

/// The serial in a certificate's key.
pub fn serial_of(key: &[u8]) -> Result<Serial, Halt> {
    match key.strip_prefix(CERTIFICATES).and_then(|serial| serial.try_into().ok()) {
        Some(serial) => Ok(Serial(u64::from_be_bytes(serial))),
        None => Err(Halt::new(Error::corrupt(format!("a certificate has the key {}", key.escape_ascii())))),
    }
}
