//! Golden encodings of retention rows.
#![cfg(test)]

use expect_test::expect;
use proptest::prelude::*;
use proto::retention::Retention;
use types::{InodeId, Millis, NamespaceId, Slot, VersionId};

use super::key::{self, PendingErase};
use super::row::{PinRow, RetentionRow};
use crate::golden::{self, GoldenRow, row};
use crate::namespace::NamespaceMachine;
use crate::namespace::row::Pointer;

fn rows() -> Vec<GoldenRow> {
    let slot = Slot::new(0x0102).unwrap();
    let (inode, id) = (InodeId::new(slot, 5), NamespaceId::new(slot, 7));
    let own = Retention {
        every_ms: 1,
        hourly_ms: 2,
        daily_ms: 3,
        weekly_ms: 300,
        newest_count: 10,
        trash_ms: Some(5),
    };
    let pin = PinRow { name: "a".into(), author: "user/ann".into(), time: Millis(300) };
    vec![
        row("policy", key::of_retention(id), &RetentionRow { own: Some(own), is_held: false }),
        row("hold", key::of_retention(id), &RetentionRow { own: None, is_held: true }),
        row("pin", key::of_pin(inode, VersionId(2)), &pin),
        row("doomed inode", key::of_pending_erase(PendingErase::Inode(inode)), &Pointer),
        row("doomed namespace", key::of_pending_erase(PendingErase::Namespace(id)), &Pointer),
    ]
}

#[test]
fn retention_rows_are_frozen() {
    golden::check::<NamespaceMachine>(
        &rows(),
        expect![[r#"
        policy: 010248000000000007 = 01010001010203ac020a010500
        hold: 010248000000000007 = 0101000001
        pin: 01024b000000000005fffffffffffffffd = 010100016108757365722f616e6eac02
        doomed inode: 01025800000000000005 = 010100
        doomed namespace: 01025801000000000007 = 010100
    "#]],
    );
}

proptest! {
    #[test]
    fn damaged_retention_rows_are_handled_safely(damage in golden::damage()) {
        golden::check_corruption::<NamespaceMachine>(&rows(), &damage);
    }
}
