//! Shared support for golden row tests. Each partition kind has its rows in its own `golden.rs`.
#![cfg(test)]

use std::fmt::Debug;

use bytes::Bytes;
use expect_test::{Expect, expect};
use proptest::prelude::*;
use proptest::sample::Index;
use proto::command::LEVEL_NEWEST;
use types::FeatureLevel;

use crate::level::LEVEL;
use crate::replica::Machine;
use crate::row::{Row, decode, encode};

/// A row as it is stored.
pub struct GoldenRow {
    name: &'static str,
    key: Vec<u8>,
    value: Bytes,
    /// Decodes bytes as a row of this table and checks that valid rows round-trip.
    read: fn(&[u8]),
}

/// Random bytes that replace or corrupt a row.
#[derive(Debug)]
pub struct Damage {
    row: Index,
    at: Index,
    garbage: Vec<u8>,
}

/// A row of a table.
pub fn row<T: Row + Debug + PartialEq>(name: &'static str, key: impl Into<Vec<u8>>, value: &T) -> GoldenRow {
    let bytes = encode(value, FeatureLevel::FIRST);
    assert_eq!(decode::<T>(&bytes).as_ref(), Ok(value), "{name}");
    GoldenRow { name, key: key.into(), value: bytes, read: read::<T> }
}

fn read<T: Row + Debug + PartialEq>(bytes: &[u8]) {
    if let Ok(row) = decode::<T>(bytes) {
        assert_eq!(decode::<T>(&encode(&row, LEVEL_NEWEST)), Ok(row));
    }
}

/// Compares keys and values in hexadecimal, and checks that the machine knows all their tables.
#[track_caller]
pub fn check<M: Machine>(rows: &[GoldenRow], want: Expect) {
    for GoldenRow { name, key, value, .. } in rows {
        assert!(M::canonical(key, value, FeatureLevel::FIRST).is_ok(), "{name}");
    }
    want.assert_eq(&rows.iter().map(line).collect::<String>());
}

fn line(row: &GoldenRow) -> String {
    let hex = |bytes: &[u8]| bytes.iter().map(|b| format!("{b:02x}")).collect::<String>();
    let repeated = |text: String| text.replace(&"aa".repeat(32), "(hash)").replace(&"bb".repeat(16), "(id)");
    format!("{}: {} = {}\n", row.name, repeated(hex(&row.key)), repeated(hex(&row.value)))
}

/// Random damage for [`check_corruption`].
pub fn damage() -> impl Strategy<Value = Damage> {
    let garbage = proptest::collection::vec(any::<u8>(), 0..80);
    (any::<Index>(), any::<Index>(), garbage).prop_map(|(row, at, garbage)| Damage { row, at, garbage })
}

/// A corrupt row must not panic. It may halt or decode as another row, since only disk checksums protect
/// rows.
pub fn check_corruption<M: Machine>(rows: &[GoldenRow], Damage { row, at, garbage }: &Damage) {
    let GoldenRow { key, value, read, .. } = row.get(rows);
    let at = at.index(value.len());
    let (before, after) = value.split_at(at);
    let over = after.get(garbage.len()..).unwrap_or_default();
    for bad in [
        garbage.clone(),
        // Garbage inside a valid envelope, appended, overwriting, and prepended.
        [&[1, 1, 0], &garbage[..]].concat(),
        [before, garbage].concat(),
        [before, garbage, over].concat(),
        [before, garbage, after].concat(),
    ] {
        read(&bad);
        let _ = M::canonical(key, &bad, FeatureLevel::FIRST);
    }
    let at = at.min(key.len());
    for bad in [garbage.clone(), [&key[..at], garbage].concat()] {
        let _ = M::canonical(&bad, value, FeatureLevel::FIRST);
    }
}

#[test]
fn feature_levels_are_frozen() {
    let row = row("level", LEVEL, &FeatureLevel(300));
    expect![[r#"
        level: ffff6c = 010100ac02
    "#]]
    .assert_eq(&line(&row));
}
