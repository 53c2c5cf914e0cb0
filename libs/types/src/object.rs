//! Object keys and version selectors.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::limits::OBJECT_KEY_SIZE_MAX;
use crate::{Error, Result, VersionId};

/// An object's key: 1 to 1,024 bytes of UTF-8 without NUL. Keys are opaque: `a//b` and `a/../b` are ordinary
/// keys, and `a` can coexist with `a/b`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct ObjectKey(String);

impl ObjectKey {
    /// Checks a key; `Invalid` says what is wrong with it.
    pub fn parse(text: &str) -> Result<Self> {
        let problem = if text.is_empty() {
            "is empty"
        } else if text.len() > OBJECT_KEY_SIZE_MAX {
            "is longer than 1024 bytes"
        } else if text.contains('\0') {
            "contains a NUL byte"
        } else {
            return Ok(Self(text.to_owned()));
        };
        Err(Error::invalid(format!("the key {problem}")))
    }

    /// The text as it was parsed.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for ObjectKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl TryFrom<String> for ObjectKey {
    type Error = Error;
    fn try_from(text: String) -> Result<Self> {
        Self::parse(&text)
    }
}

impl From<ObjectKey> for String {
    fn from(key: ObjectKey) -> String {
        key.0
    }
}

/// Selects a version of an object.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ObjectVersion {
    /// The version written while versioning was off; there is at most one.
    Null,
    /// The parts uploaded so far in an incomplete multipart upload.
    Upload(VersionId),
    /// The one with this id.
    Id(VersionId),
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_are_opaque_text() {
        for good in ["a", "a//b", "/", "a/../b", ".", "\u{1}", "ä\n", &"x".repeat(1024)] {
            assert_eq!(ObjectKey::parse(good).unwrap().as_str(), good);
        }
        for (bad, want) in [("", "empty"), ("a\0b", "NUL"), (&"ä".repeat(513)[..], "longer than 1024")] {
            assert!(ObjectKey::parse(bad).unwrap_err().message().contains(want), "{want}");
        }
    }
}
