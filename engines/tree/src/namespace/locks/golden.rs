//! Golden row encodings of feature level 14.
#![cfg(test)]

use expect_test::expect;
use proptest::prelude::*;
use proto::command::LEVEL_LOCKS;
use proto::locks::{LockKind, LockTerms, LockToken};
use proto::namespace::Kind;

use super::*;
use crate::golden::{self, GoldenRow, row};
use crate::namespace::NamespaceMachine;
use crate::namespace::row::Below;
use crate::row::{decode, encode};

fn rows() -> Vec<GoldenRow> {
    let slot = Slot::new(0x0102).unwrap();
    let (file, dir) = (InodeId::new(slot, 5), InodeId::new(slot, 4));
    let (token, kind) = (LockToken([0xbb; 16]), LockKind::Program);
    let terms = LockTerms { token, kind, is_exclusive: true, is_deep: false, owner: "o".into() };
    let lock = FileLock { terms, holder: "a".into(), taken: Millis(3), expires: Millis(300) };
    vec![
        row("locks", of_locks(file), &LocksRow { devices: vec![], locks: vec![lock], above: vec![dir] }),
        row("locked below", of_locked_below(dir, file), &Pointer),
        row("locked entries", of_locked_count(slot), &2u64),
    ]
}

#[test]
fn lock_rows_are_frozen() {
    golden::check::<NamespaceMachine>(
        &rows(),
        expect![[r#"
        locks: 01023f000000000005 = 0101000110(id)010100016f016103ac0201848080808080808101
        locked below: 0102400000000000040102000000000005 = 010100
        locked entries: 01025b = 01010002
    "#]],
    );
}

#[test]
fn a_directory_with_a_change_count_is_frozen() {
    let below = Some(Below { change_count: 300, ..Below::default() });
    let row = InodeRow { parent: InodeId(1), name: "n".into(), kind: Kind::Dir, below };
    let bytes = encode(&row, LEVEL_LOCKS);
    expect!["02010001016e00010000000010000000000000000000000000000000000000ac02"]
        .assert_eq(&bytes.iter().map(|byte| format!("{byte:02x}")).collect::<String>());
    assert_eq!(decode(&bytes), Ok(row));
}

proptest! {
    #[test]
    fn damaged_lock_rows_are_handled_safely(damage in golden::damage()) {
        golden::check_corruption::<NamespaceMachine>(&rows(), &damage);
    }
}
