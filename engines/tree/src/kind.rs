//! Digests for partitions of any kind.

use kv::Read;
use proto::map::PartitionKind;
use types::{FeatureLevel, Result};

use crate::digest::{self, Digest};
use crate::failure::Halt;
use crate::index::IndexMachine;
use crate::level::{self, LEVEL};
use crate::namespace::NamespaceMachine;
use crate::replica::Machine;
use crate::root::RootMachine;
use crate::row;

/// The digest of a partition's state.
pub fn digest_of(kind: PartitionKind, state: &dyn Read) -> Result<Digest, Halt> {
    let level = level::level(state)?;
    digest::of_state(state, |key, value| canonical(kind, key, value, level))
}

/// The contribution of rows to a partition's digest at this feature level. `Corrupt` for a foreign row.
pub fn digest_rows<'a>(
    kind: PartitionKind,
    level: FeatureLevel,
    rows: impl IntoIterator<Item = (&'a [u8], &'a [u8])>,
) -> Result<Digest> {
    let mut digest = Digest::default();
    for (key, value) in rows {
        digest.add(key, &canonical(kind, key, value, level).map_err(Halt::into_error)?);
    }
    Ok(digest)
}

fn canonical(kind: PartitionKind, key: &[u8], value: &[u8], level: FeatureLevel) -> Result<Vec<u8>, Halt> {
    match (key, kind) {
        (LEVEL, _) => row::canonical::<FeatureLevel>(value, level),
        (_, PartitionKind::Root) => RootMachine::canonical(key, value, level),
        (_, PartitionKind::Tree) => NamespaceMachine::canonical(key, value, level),
        (_, PartitionKind::Index) => IndexMachine::canonical(key, value, level),
    }
}
