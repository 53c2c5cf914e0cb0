//! Reads the tree partitions of a cluster as one.

use std::collections::BTreeMap;

use bytes::Bytes;
use kv::Read;
use proto::slots::SlotMap;
use types::{GroupName, Login, NamespaceId, PartitionId, Principal, Slot, TenantId};

use crate::draft::Draft;
use crate::failure::{Failure, Halt, split_refusal};
use crate::namespace::key::{head_of, of_namespace, split};
use crate::namespace::people::key::last_name;
use crate::namespace::read::each_in_table;
use crate::namespace::row::NamespaceRow;
use crate::namespace::table::Table;
use crate::row::{Row, decode};

/// All or some tree partitions of a cluster at one time. Each holds only the slots that it owns.
pub struct Trees<'a> {
    /// The owner of each slot.
    pub owners: &'a SlotMap,
    /// The rows of each partition.
    pub states: BTreeMap<PartitionId, &'a dyn Read>,
}

impl Trees<'_> {
    /// Whether the partition of a slot is among these.
    pub(super) fn has(&self, slot: Slot) -> bool {
        self.states.contains_key(&self.owners.partition(slot))
    }

    /// The partition that a key belongs in.
    pub(super) fn around(&self, key: &[u8]) -> Option<&dyn Read> {
        Some(*self.states.get(&self.owners.partition(head_of(key)?.0))?)
    }

    pub(super) fn get(&self, key: &[u8]) -> Result<Option<Bytes>, Halt> {
        self.around(key).map_or(Ok(None), |state| state.get(key).map_err(Halt::new))
    }

    pub(super) fn load<T: Row>(&self, key: &[u8]) -> Result<Option<T>, Halt> {
        self.get(key)?.map(|value| decode(&value)).transpose()
    }

    pub(super) fn namespace(&self, id: NamespaceId) -> Result<Option<NamespaceRow>, Halt> {
        self.load(&of_namespace(id))
    }

    /// Visits a table's rows in some slots, each with its partition, and passes over refusals.
    pub(super) fn each(
        &self,
        table: Table,
        has_slot: impl Fn(Slot) -> bool,
        mut visit: impl FnMut(&dyn Read, &[u8], &[u8]) -> Result<(), Failure>,
    ) -> Result<(), Halt> {
        self.states.values().try_for_each(|state| {
            each_in_table(*state, table, |key, value| match head_of(key) {
                Some((slot, _)) if has_slot(slot) => split_refusal(visit(*state, key, value)).map(drop),
                _ => Ok(()),
            })
        })
    }
}

pub fn put_if_changed<T: Row + PartialEq>(draft: &mut Draft<'_>, key: &[u8], old: &T, new: T) {
    if new != *old {
        draft.put(key, &new);
    }
}

/// The login that a key ends with, after a zero byte.
pub fn login_in(key: &[u8]) -> Option<Login> {
    Login::parse(last_name(key)?).ok()
}

/// The parts of a group member's key.
pub fn member_of(key: &[u8]) -> Option<(TenantId, GroupName, Principal)> {
    let (tenant, rest) = split(key)?.2.split_first_chunk()?;
    let (name, who) = std::str::from_utf8(rest.strip_prefix(&[0])?).ok()?.split_once('\0')?;
    let tenant = TenantId(u32::from_be_bytes(*tenant));
    Some((tenant, GroupName::parse(name).ok()?, Principal::parse(who).ok()?))
}
