//! Rows of all tables: a version, and an envelope around the fields that this version has. Format:
//! `docs/internals/formats/metadata-rows.md`.
//!
//! Adding a field requires a new row version. The partition's feature level determines which version is
//! written, so an older build never encounters an unknown one.

use std::ops::ControlFlow;

use bytes::Bytes;
use kv::{Order, Read};
use serde::Serialize;
use serde::de::DeserializeOwned;
use types::{Error, FeatureLevel, Result};

use crate::failure::Halt;

/// Key prefix of partition-wide rows, which sort after all slots.
pub const PARTITION: [u8; 2] = [0xff; 2];

/// The value of a row.
pub trait Row: Serialize + DeserializeOwned {
    /// The row's name in error messages.
    const NAME: &'static str;
    /// The newest version that this build reads; versions count from 1.
    const VERSION: u8 = 1;

    /// The version that is written at a feature level.
    fn version_at(_level: FeatureLevel) -> u8 {
        1
    }

    /// Deterministically encodes the fields of a version (I-DET).
    fn to_plain(&self, version: u8) -> Vec<u8> {
        assert_eq!(version, 1, "a row with several versions must define them");
        proto::encode_plain(self)
    }

    /// The canonical encoding, identical on every replica at this level. Omits text that builds may word
    /// differently.
    fn to_canonical(&self, level: FeatureLevel) -> Vec<u8> {
        self.to_plain(Self::version_at(level))
    }

    /// False for a row that consists mostly of ciphertext or hashes, which every replica would try to compress in vain.
    fn is_compressible(&self) -> bool {
        true
    }

    /// Reads the fields of a version.
    fn from_plain(_version: u8, plain: &[u8]) -> Result<Self> {
        proto::decode_plain(plain)
    }
}

/// Rows with one version so far.
macro_rules! rows {
    ($($name:literal = $row:ty;)*) => { $(impl $crate::row::Row for $row { const NAME: &'static str = $name; })* };
}
pub(crate) use rows;

rows! {
    "count" = u64;
    "feature level" = FeatureLevel;
}

/// Encodes a row for storage.
pub fn encode<T: Row>(row: &T, level: FeatureLevel) -> Bytes {
    let version = T::version_at(level);
    proto::wrap_plain(&[version], &row.to_plain(version), row.is_compressible())
}

/// Reads a stored row.
pub fn decode<T: Row>(bytes: &[u8]) -> Result<T, Halt> {
    let Some((&version, envelope)) = bytes.split_first() else { return Err(damaged::<T>("it is empty")) };
    if version > T::VERSION {
        return Err(Halt::new(Error::unavailable(format!(
            "a row of the table '{}' has version {version}, this build knows {}: update this node",
            T::NAME,
            T::VERSION
        ))));
    }
    if version == 0 {
        return Err(damaged::<T>("its version is 0"));
    }
    let plain = proto::open(envelope).map_err(|e| damaged::<T>(e.message()))?;
    T::from_plain(version, &plain).map_err(|e| damaged::<T>(e.message()))
}

/// Reads a row; `None` when there is none.
pub fn load<T: Row>(state: &dyn Read, key: &[u8]) -> Result<Option<T>, Halt> {
    let found = state.get(key).map_err(Halt::new)?;
    found.map(|bytes| decode(&bytes).map_err(|halt| halt.context(key.escape_ascii()))).transpose()
}

/// The first key of a range; `None` when it is empty.
pub fn first_key(state: &dyn Read, start: &[u8], end: &[u8]) -> Result<Option<Vec<u8>>, Halt> {
    let mut found = None;
    let scanned = state.scan(start, end, Order::Forward, &mut |key, _| {
        found = Some(key.to_vec());
        ControlFlow::Break(())
    });
    scanned.map_err(Halt::new)?;
    Ok(found)
}

/// Visits at most `limit` rows of a range; returns true if more follow.
pub fn scan_page(
    state: &dyn Read,
    (start, end, order): (&[u8], &[u8], Order),
    limit: usize,
    mut visit: impl FnMut(&[u8], &[u8]) -> Result<(), Halt>,
) -> Result<bool, Halt> {
    assert!(limit > 0, "page() allows at least one row: otherwise pagination would never end");
    let mut count = 0;
    let mut outcome = Ok(());
    let scanned = state.scan(start, end, order, &mut |key, value| {
        count += 1;
        if count > limit {
            return ControlFlow::Break(());
        }
        outcome = visit(key, value);
        if outcome.is_ok() { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    });
    scanned.map_err(Halt::new)?;
    outcome.map(|()| count > limit)
}

/// The canonical encoding of a row at this feature level, independent of compression and stored version.
pub fn canonical<T: Row>(bytes: &[u8], level: FeatureLevel) -> Result<Vec<u8>, Halt> {
    Ok(decode::<T>(bytes)?.to_canonical(level))
}

/// The halt for a row that no build could have written.
pub fn damaged<T: Row>(what: &str) -> Halt {
    Halt::new(Error::corrupt(format!(
        "a row of the table '{}' cannot be read ({what}): the state on this node is damaged, let it be replaced",
        T::NAME
    )))
}

#[cfg(test)]
mod tests {
    use expect_test::expect;

    use super::*;

    /// Version 2 represents the data of version 1 differently.
    #[derive(Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
    struct Extended {
        name: String,
        count: u64,
    }

    impl Row for Extended {
        const NAME: &'static str = "extended";
        const VERSION: u8 = 2;

        fn version_at(level: FeatureLevel) -> u8 {
            if level < FeatureLevel(3) { 1 } else { 2 }
        }

        fn to_plain(&self, version: u8) -> Vec<u8> {
            if version == 1 { proto::encode_plain(&(&self.name,)) } else { proto::encode_plain(self) }
        }

        fn from_plain(version: u8, plain: &[u8]) -> Result<Self> {
            if version > 1 {
                return proto::decode_plain(plain);
            }
            let (name,) = proto::decode_plain(plain)?;
            Ok(Self { name, count: 0 })
        }
    }

    fn extended(count: u64) -> Extended {
        Extended { name: "a".into(), count }
    }

    #[test]
    fn rows_are_frozen() {
        assert_eq!(encode(&7u64, FeatureLevel(1))[..], [1, 1, 0, 7]);
        assert_eq!(encode(&extended(5), FeatureLevel(2))[..], [1, 1, 0, 1, b'a']);
        assert_eq!(encode(&extended(5), FeatureLevel(3))[..], [2, 1, 0, 1, b'a', 5]);
    }

    #[test]
    fn all_versions_up_to_the_newest_are_read() {
        for (level, want) in [(1, 0), (2, 0), (3, 5), (9, 5)] {
            assert_eq!(
                decode::<Extended>(&encode(&extended(5), FeatureLevel(level))),
                Ok(extended(want)),
                "{level}"
            );
        }
    }

    /// Equal rows have equal bytes, however they were stored.
    #[test]
    fn the_canonical_form_does_not_depend_on_storage() {
        let (old, new) = (encode(&extended(0), FeatureLevel(1)), encode(&extended(0), FeatureLevel(3)));
        assert_ne!(old, new);
        for level in [1, 3].map(FeatureLevel) {
            assert_eq!(canonical::<Extended>(&old, level), canonical::<Extended>(&new, level));
        }
        let long = Extended { name: "a".repeat(2000), count: 0 };
        let plain = [&[1][..], &[1, 0], &long.to_plain(1)].concat();
        assert_ne!(plain, encode(&long, FeatureLevel(1)), "stored rows are compressed");
        assert_eq!(canonical::<Extended>(&plain, FeatureLevel(1)), Ok(long.to_plain(1)));
    }

    #[test]
    fn bad_rows_halt_with_a_remedy() {
        let error_of = |bytes: &[u8]| decode::<Extended>(bytes).unwrap_err().to_string() + "\n";
        let lines = [&[][..], &[0, 1, 0, 1, b'a'], &[3, 1, 0], &[1, 1, 0, 9], &[2, 9, 0]].map(error_of);
        expect![[r#"
            corrupt: a row of the table 'extended' cannot be read (it is empty): the state on this node is damaged, let it be replaced
            corrupt: a row of the table 'extended' cannot be read (its version is 0): the state on this node is damaged, let it be replaced
            unavailable: a row of the table 'extended' has version 3, this build knows 2: update this node
            corrupt: a row of the table 'extended' cannot be read (message cannot be read: it is cut short or malformed (Pop)): the state on this node is damaged, let it be replaced
            corrupt: a row of the table 'extended' cannot be read (message cannot be read: its version is 9, this program knows 1; update this program): the state on this node is damaged, let it be replaced
        "#]]
        .assert_eq(&lines.concat());
    }
}
