//! All that the rules need to know about other partitions, so that each can be restored on another machine.

use std::collections::BTreeSet;

use proto::protection::PartitionRules;
use serde::{Deserialize, Serialize};
use types::{InodeId, Login, Result};

use super::copies::LaterCopies;
use super::trees::Trees;
use crate::failure::Halt;
use crate::namespace::key::head_of;
use crate::namespace::people::row::SharedLinkRow;
use crate::namespace::protection::{self, restored};
use crate::namespace::table::Table;
use crate::row::decode;

/// What some partitions of a restored state and of a later one tell the others.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Hindsight {
    /// The targets of the restored links that lie in another partition than their target.
    pub(super) linked: BTreeSet<InodeId>,
    pub(super) copies: LaterCopies,
    /// The people who are under a legal hold later.
    pub(super) held: BTreeSet<Login>,
    pub(super) rules: PartitionRules,
}

impl Hindsight {
    /// Reads the slots that `then` has, which `later` must have too.
    pub fn of(then: &Trees<'_>, later: &Trees<'_>) -> Result<Self> {
        Self::read(then, later).map_err(Halt::into_error)
    }

    fn read(then: &Trees<'_>, later: &Trees<'_>) -> Result<Self, Halt> {
        let mut found = Self { copies: LaterCopies::of(then, later)?, ..Self::default() };
        then.each(
            Table::SharedLink,
            |_| true,
            |_, key, value| {
                let target = decode::<SharedLinkRow>(value)?.target.inode;
                let home = head_of(key).map(|(slot, _)| then.owners.partition(slot));
                found.linked.extend((home != Some(then.owners.partition(target.slot()))).then_some(target));
                Ok(())
            },
        )?;
        for rows in later.states.values() {
            found.held.extend(restored::held_people(*rows)?);
            found.take_rules(protection::partition_rules(*rows).map_err(Halt::new)?);
        }
        Ok(found)
    }

    /// Adds what other partitions tell.
    pub fn merge(&mut self, mut other: Self) {
        self.linked.append(&mut other.linked);
        self.copies.merge(other.copies);
        self.held.append(&mut other.held);
        self.take_rules(other.rules);
    }

    fn take_rules(&mut self, rules: PartitionRules) {
        if rules.version >= self.rules.version {
            self.rules = rules;
        }
    }
}
