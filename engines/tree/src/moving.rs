//! A partition's side of slot moves, for the trees and the chunk index alike (I-SLOT, decision 0044).
//!
//! Owns: custody, pages and digests. Knows nothing of: what the rows mean, which [`Slotted`] supplies.

mod admission;
pub(crate) mod custody;
mod export;
mod import;
mod page;
mod served;
pub(crate) mod slotted;
mod transfer;

pub(crate) use admission::admit_to;
pub use custody::{Holdings, holdings, is_importing, latest_span, moved_slots};
pub use served::ServedSlots;
pub use slotted::Slotted;
pub(crate) use transfer::carry_out;
