//! The byte that ends some stored types.

use serde::{Deserialize, Serialize};

/// A zero, which logs, rows and archives hold at the end of these types.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reserved(u8);
