//! Arguments for `admin slot`.

use clap::Subcommand;
use device::NamespaceRef;
use proto::slot_moves::BALANCE_RATE_DEFAULT;
use types::Slot;

use super::values::namespace_ref;

/// Commands of `admin slot`.
#[derive(Debug, Subcommand)]
pub enum AdminSlot {
    /// List the tree partitions with their load, and the move in progress
    List,
    /// Show a slot's partition and namespaces
    Show {
        /// slot:NUMBER, or a namespace in the slot: a name, ~LOGIN or id:NUMBER
        #[arg(value_parser = slot_ref)]
        slot: SlotRef,
    },
    /// Move a slot to another partition while it is in use
    Move {
        /// slot:NUMBER, or a namespace in the slot: a name, ~LOGIN or id:NUMBER
        #[arg(value_parser = slot_ref)]
        slot: SlotRef,
        /// A tree partition from `admin slot list`
        partition: u32,
    },
    /// Abort the move in progress, unless it is already committed
    Cancel,
    /// Turn automatic moves of busy slots on or off
    Balance {
        /// Whether the balancer runs
        #[arg(value_parser = ["on", "off"])]
        state: String,
        /// Move slots only off nodes that apply at least this many commits per second
        #[arg(long, value_name = "RATE", default_value_t = BALANCE_RATE_DEFAULT)]
        above: u32,
    },
}

/// A tree slot on the command line.
#[derive(Clone, Debug)]
pub enum SlotRef {
    /// By its number.
    Number(Slot),
    /// By a namespace in it.
    Of(NamespaceRef),
}

fn slot_ref(text: &str) -> Result<SlotRef, String> {
    let Some(number) = text.strip_prefix("slot:") else { return namespace_ref(text).map(SlotRef::Of) };
    let slot = number.parse().ok().and_then(Slot::new);
    slot.map(SlotRef::Number).ok_or_else(|| format!("slots are numbered from 0 to {}", Slot::COUNT - 1))
}
