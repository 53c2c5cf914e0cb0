//! What a restore needs to know in order to keep later restrictions, and what it reports about them.

use proto::objects::Fields;
use serde::{Deserialize, Serialize};

/// Combines a bucket setting of this name as it was then and later.
pub type NarrowSetting = fn(&str, Option<&[u8]>, Option<&[u8]>) -> Option<Vec<u8>>;

/// The rules for S3's documents, which only the gateway can read. Each result allows no more than either state did.
#[derive(Clone, Copy, Debug)]
pub struct BucketNarrowing {
    /// For a bucket's settings.
    pub setting: NarrowSetting,
    /// For the fields of a version.
    pub fields: fn(&Fields, &Fields) -> Fields,
    /// For those of a version, and of the one that has replaced it, if any.
    pub successor: fn(&Fields, Option<&Fields>) -> Fields,
    /// The fields of an object that decide about access.
    pub access_fields: &'static [&'static str],
}

/// Something about access or protection that was not the same at the restored time, in the last state and now.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct AccessDifference {
    /// What it concerns.
    pub what: String,
    /// How it differs.
    pub how: String,
}
