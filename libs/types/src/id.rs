//! Ids. Each is its own type, so that arguments cannot be swapped by accident.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::{Error, Result};

macro_rules! number_ids {
    ($($(#[$doc:meta])* $name:ident($inner:ty)),* $(,)?) => {$(
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        pub struct $name(pub $inner);

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result { self.0.fmt(f) }
        }

        impl $name {
            /// The next id.
            #[must_use]
            pub fn next(self) -> Self { Self(self.0 + 1) }
        }
    )*};
}

macro_rules! byte_ids {
    ($($(#[$doc:meta])* $name:ident[$len:literal]),* $(,)?) => {$(
        $(#[$doc])*
        #[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        pub struct $name(#[serde(with = "serde_bytes")] pub [u8; $len]);

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.0.iter().try_for_each(|b| write!(f, "{b:02x}"))
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result { fmt::Display::fmt(self, f) }
        }

        impl $name {
            /// Reads lower- or upper-case hexadecimal of the full length; anything else is `Invalid`.
            pub fn parse(text: &str) -> Result<Self> {
                let bytes = parse_hex(text).filter(|b| b.len() == $len).ok_or_else(|| {
                    Error::invalid(format!("{text:?} is not {} hexadecimal digits", $len * 2))
                })?;
                let mut id = [0; $len];
                id.copy_from_slice(&bytes);
                Ok(Self(id))
            }
        }
    )*};
}

number_ids! {
    /// A cluster node. Assigned by the root partition and never reused.
    NodeId(u64),
    /// A node's disk. Assigned by the root partition and never reused.
    DiskId(u32),
    /// A placement group: all chunks whose id starts with the same bits.
    PgId(u16),
    /// Identifies a node's metadata store within its Raft groups: the node id, plus a 1-based store number in
    /// the lower 16 bits. A node that loses its store rejoins as a new replica.
    ReplicaId(u64),
    /// A region of the cluster. Never reused; a cluster without regions is region 0.
    RegionId(u8),
    /// A metadata Raft group.
    PartitionId(u32),
    /// A directory tree that is shared and synced as a unit. Its upper bits are the slot it was created in.
    NamespaceId(u64),
    /// A file or directory. Unique in the cluster: its upper bits are the slot it was created in.
    InodeId(u64),
    /// A version of a file or link, numbered from 1 within each. The numbers jump at a restore from backup.
    VersionId(u64),
    /// A signed-in device or token. The upper bits are the account's slot.
    DeviceId(u64),
    /// Position in the cluster's revocation log, dense from 1. Every permission change gets one.
    RevocationId(u64),
    /// Position in a namespace's journal, dense from 1.
    Seq(u64),
    /// Version of the cluster map.
    Epoch(u64),
    /// Determines which commands a partition's log may hold. A build supports all levels up to its newest,
    /// and a partition's level never decreases.
    FeatureLevel(u32),
    /// Garbage collection cycle.
    GcEpoch(u32),
    /// One incarnation of a chunk's stored bytes. Upper 24 bits: the [`GcEpoch`] it was written in. Lower 40 bits: a
    /// fingerprint of the stored bytes.
    Generation(u64),
    /// The owner of data. One tenant's data can be made unreadable without affecting the others. 0 is the
    /// cluster itself.
    TenantId(u32),
    /// A key in the key ring. Never reused in a cluster; 0 is the key that unlocks the ring.
    KeyId(u32),
    /// A deduplication domain, one per tenant. A chunk's existence is never revealed outside its scope.
    Scope(u32),
    /// Identifies the cluster secret that authenticates a value.
    SecretId(u16),
    /// A certificate serial number. The root partition assigns them from 1; see [`Serial::is_counted`].
    Serial(u64),
}

byte_ids! {
    /// BLAKE3-256 of a chunk's plaintext, which identifies it everywhere.
    ChunkId[32],
    /// Proof that the holder has a chunk's bytes, not just its id.
    Possession[16],
    /// Created by `init`; written on every disk and in every certificate.
    ClusterId[16],
    /// Created when a disk is formatted; identifies the physical disk.
    DiskUuid[16],
    /// Idempotency key that a client chooses for one logical write, so that a retry is not applied twice.
    RequestId[16],
    /// Created with a metadata store; a copy of the store has it, too.
    StoreUuid[16],
    /// The public id of a join token: a prefix of its hash. Reveals nothing about the secret.
    TokenId[8],
}

impl Epoch {
    /// A restored cluster starts at a multiple of this many epochs: more than it normally uses in years.
    pub const HISTORY_SPAN: u64 = 1 << 18;

    /// Identifies the restore from backup that this map descends from; 0 for none. A later restore has a higher number.
    pub fn history(self) -> u64 {
        self.0 / Self::HISTORY_SPAN
    }

    /// Whether this map descends from a restore.
    pub fn is_restored(self) -> bool {
        self.history() > 0
    }

    /// The last epoch of a history, so that only a restored map is newer.
    pub fn last_of(history: u64) -> Self {
        Self(history.saturating_mul(Self::HISTORY_SPAN).saturating_add(Self::HISTORY_SPAN - 1))
    }
}

impl Serial {
    const OFFLINE: u64 = 1 << 63;

    /// A random serial for a certificate issued outside the root partition.
    pub fn uncounted(random: u64) -> Self {
        Self(random | Self::OFFLINE)
    }

    /// Whether the root partition issued the certificate, and so can list it.
    pub fn is_counted(self) -> bool {
        self.0 & Self::OFFLINE == 0
    }
}

impl ChunkId {
    /// The key of this chunk in `scope`.
    pub const fn within(self, scope: Scope) -> ChunkKey {
        ChunkKey { id: self, scope }
    }

    /// Placement group among `pg_count` (a power of two): the first bits of the id, so that the chunks of a group are
    /// one range of ids.
    pub fn pg(&self, pg_count: u16) -> PgId {
        assert!(pg_count.is_power_of_two(), "checked when a cluster map is built");
        let prefix = u16::from_be_bytes([self.0[0], self.0[1]]);
        // With one group every bit is shifted out, which `>>` refuses.
        PgId(prefix.checked_shr(16 - pg_count.trailing_zeros()).unwrap_or(0))
    }
}

/// Identifies a stored chunk. Scopes share no data, even for equal ids. Keys sort by id first, so a placement
/// group is a contiguous range.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ChunkKey {
    /// The hash of its plaintext.
    pub id: ChunkId,
    /// The deduplication scope.
    pub scope: Scope,
}

impl fmt::Display for ChunkKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} of scope {}", self.id, self.scope)
    }
}

impl ChunkKey {
    /// Encoded size in bytes.
    pub const SIZE: usize = 36;

    /// Order-preserving encoding for use in row keys.
    pub fn to_bytes(self) -> [u8; Self::SIZE] {
        let mut bytes = [0; Self::SIZE];
        bytes[..32].copy_from_slice(&self.id.0);
        bytes[32..].copy_from_slice(&self.scope.0.to_be_bytes());
        bytes
    }

    /// Decodes the row key encoding.
    pub fn from_bytes(bytes: &[u8; Self::SIZE]) -> Self {
        let (id, scope) = bytes.split_first_chunk::<32>().expect("the id has enough bytes");
        let scope = scope.first_chunk::<4>().expect("four bytes are left");
        Self { id: ChunkId(*id), scope: Scope(u32::from_be_bytes(*scope)) }
    }
}

impl Scope {
    /// The scope of the initial tenant.
    pub const FIRST: Self = Self::of(TenantId::FIRST);

    /// A tenant's default scope.
    pub const fn of(tenant: TenantId) -> Self {
        Self(tenant.0)
    }

    /// The tenant whose key encrypts this scope.
    pub const fn tenant(self) -> TenantId {
        TenantId(self.0)
    }
}

impl PgId {
    /// First and last chunk id of this group among `pg_count` groups.
    pub fn range(self, pg_count: u16) -> (ChunkId, ChunkId) {
        let shift = 16 - pg_count.trailing_zeros();
        let first = self.0.checked_shl(shift).unwrap_or(0);
        let last = first | u16::MAX.checked_shr(pg_count.trailing_zeros()).unwrap_or(0);
        let mut range = (ChunkId([0; 32]), ChunkId([0xff; 32]));
        range.0.0[..2].copy_from_slice(&first.to_be_bytes());
        range.1.0[..2].copy_from_slice(&last.to_be_bytes());
        range
    }
}

impl ReplicaId {
    /// The largest node id that fits in a replica id.
    pub const NODE_MAX: NodeId = NodeId((1 << 48) - 1);

    /// The `store`-th store of `node`.
    pub fn new(node: NodeId, store: u16) -> Self {
        assert!(
            node <= Self::NODE_MAX,
            "node ids are assigned from 1, and larger ones are rejected on decoding"
        );
        Self(node.0 << 16 | u64::from(store))
    }

    /// The node that hosts the replica.
    pub fn node(self) -> NodeId {
        NodeId(self.0 >> 16)
    }

    /// The store's number within its node.
    pub fn store(self) -> u16 {
        self.0 as u16
    }
}

impl TenantId {
    /// The cluster itself, which owns the internal secrets.
    pub const CLUSTER: Self = Self(0);
    /// Every cluster's initial tenant.
    pub const FIRST: Self = Self(1);
}

impl FeatureLevel {
    /// The initial level of every partition.
    pub const FIRST: Self = Self(1);
}

/// The bits of a generation that hold the fingerprint.
const FINGERPRINT_MASK: u64 = (1 << 40) - 1;

impl Generation {
    /// Combines `epoch` with the lower 40 bits of the stored bytes' fingerprint.
    pub fn new(epoch: GcEpoch, fingerprint: u64) -> Self {
        Self((u64::from(epoch.0) << 40) | (fingerprint & FINGERPRINT_MASK))
    }

    /// Whether both have the same stored bytes, which makes their shards interchangeable.
    pub fn is_interchangeable(self, other: Self) -> bool {
        self.0 & FINGERPRINT_MASK == other.0 & FINGERPRINT_MASK
    }

    /// The cycle in which this generation was written.
    pub fn epoch(self) -> GcEpoch {
        GcEpoch((self.0 >> 40) as u32)
    }
}

fn parse_hex(text: &str) -> Option<Vec<u8>> {
    let digits = text.as_bytes();
    if !digits.len().is_multiple_of(2) {
        return None;
    }
    let nibble = |d: u8| u8::try_from((d as char).to_digit(16)?).ok();
    digits.as_chunks().0.iter().map(|&[high, low]| Some(nibble(high)? * 16 + nibble(low)?)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn chunk_keys_sort_like_their_encodings() {
        let key = |id: u8, scope| ChunkKey { id: ChunkId([id; 32]), scope: Scope(scope) };
        let keys = [key(1, 1), key(1, 2), key(1, 256), key(2, 1)];
        assert!(keys.is_sorted() && keys.map(ChunkKey::to_bytes).is_sorted());
        assert_eq!(keys.map(|key| ChunkKey::from_bytes(&key.to_bytes())), keys);
    }

    #[test]
    fn hex_round_trips_and_bad_hex_is_refused() {
        let id = ChunkId([0xab; 32]);
        assert_eq!(ChunkId::parse(&id.to_string()), Ok(id));
        for bad in ["", "ab", &"x".repeat(64), &"a".repeat(63), &"é".repeat(32)] {
            assert!(ChunkId::parse(bad).is_err(), "{bad:?}");
        }
    }

    #[test]
    fn a_generation_encodes_its_epoch() {
        let generation = Generation::new(GcEpoch(7), u64::MAX);
        assert_eq!(generation.epoch(), GcEpoch(7));
        assert!(generation.is_interchangeable(Generation::new(GcEpoch(8), u64::MAX)));
        assert!(!generation.is_interchangeable(Generation::new(GcEpoch(7), u64::MAX - 1)));
    }

    #[test]
    fn a_pg_is_a_range_of_ids() {
        let mut id = ChunkId([0; 32]);
        id.0[0] = 0xff;
        id.0[1] = 0x0f;
        assert_eq!(id.pg(4096), PgId(0xff0));
        assert_eq!(id.pg(1), PgId(0));
        assert_eq!(PgId(0xff0).range(4096).0.0[..3], [0xff, 0, 0]);
        assert_eq!(PgId(0xff0).range(4096).1.0[..3], [0xff, 0x0f, 0xff]);
    }
}
