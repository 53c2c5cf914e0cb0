//! What keeps history from being destroyed: the protection window, alarms and legal holds (I-WINDOW).
//!
//! Owns: whether data may be destroyed, which `gate` alone decides.
//! Knows nothing of: who asks.

pub(super) mod alarm;
mod extent;
pub(super) mod gate;
mod golden;
pub(super) mod hidden;
mod hidden_row;
mod history;
pub(super) mod legal_hold;
mod obstacles;
pub(crate) mod restored;
mod rules;
pub(super) mod tops;

use proto::holds::HeldPeople;
use proto::protection::{Alarm, LegalHold, PartitionRules};
use types::{FeatureLevel, Result};

use super::key::table_of;
use crate::failure::Halt;
use crate::namespace::table::Table;
use crate::row::{canonical, rows};
pub use alarm::{alarms_about, expired_alarms, list_alarms};
pub(crate) use gate::DeletePermit;
pub use hidden::{HiddenPage, scan_hidden};
pub use history::{HistoryContent, MetadataSize, history_content, metadata_size, releases};
pub use legal_hold::{correct_held_people, held_people, is_home, list_holds};
pub use obstacles::find_obstacles;
pub use rules::partition_rules;
pub(super) use rules::set_rules;

rows! {
    "protection rules" = PartitionRules;
    "alarms" = Alarm;
    "legal holds" = LegalHold;
    "held people" = HeldPeople;
}

/// The canonical encoding of a row at this feature level; `None` for other tables.
pub(super) fn canonical_of(key: &[u8], value: &[u8], level: FeatureLevel) -> Option<Result<Vec<u8>, Halt>> {
    Some(match table_of(key)? {
        Table::Rules => canonical::<PartitionRules>(value, level),
        Table::Hidden => canonical::<hidden::HiddenRow>(value, level),
        Table::Alarm => canonical::<Alarm>(value, level),
        Table::LegalHold => canonical::<LegalHold>(value, level),
        Table::HeldPeople => canonical::<HeldPeople>(value, level),
        _ => return None,
    })
}
