//! Golden row encodings of moves, of feature level 17.
#![cfg(test)]

use bytes::Bytes;
use expect_test::expect;
use proptest::prelude::*;
use proto::locks::LockToken;
use proto::moves::{MoveCargo, MoveCursor, MoveOrder};
use proto::namespace::{Attributes, Done, Expect, Kind, Mode, WriteNamespace};
use proto::sharing::Accessor;
use types::{DeviceId, InodeId, Millis, NamespaceId, Path, Principal, RequestId, Seq, Slot, TenantId};

use super::row::{
    ArrivalRow, DepartureRow, DepartureStage, FormerRow, StagedCargo, move_number, of_arrival, of_departure,
    of_former,
};
use crate::golden::{self, GoldenRow, row};
use crate::namespace::NamespaceMachine;
use crate::namespace::row::DirentRow;

fn rows() -> Vec<GoldenRow> {
    let (source, target, slot) = (NamespaceId(1), NamespaceId(2), Slot::new(0x0102).unwrap());
    let (top, dir, request) = (InodeId(3), InodeId(4), RequestId([0xbb; 16]));
    let (accessor, device) = (Some(Accessor::of(Principal::parse("user/a").unwrap(), [])), Some(DeviceId(5)));
    let (number, names) = (move_number(target, request, "a"), vec!["n".to_owned()]);
    let cargo = MoveCargo { source, owner: "o".into(), top, kind: Kind::Dir, count: 6, bytes: 7, depth: 8 };
    let cursor = MoveCursor::At(names.clone(), Some(vec![9]));
    let staged =
        StagedCargo { cargo: cargo.clone(), dir, cursor, count: 10, way: vec![top], latest: Millis(11) };
    let arrival = ArrivalRow {
        author: "a".into(),
        write: WriteNamespace { namespace: target, request, mode: Mode::Atomic, ops: Vec::new() },
        accessor: accessor.clone(),
        device,
        dir,
        touched: Millis(12),
        staging: Some(staged),
        landed: Some(Done { inode: top, version: None, seq: Seq(13), namespace: None }),
    };
    let order = MoveOrder {
        author: "a".into(),
        mover: Bytes::from_static(b"m"),
        path: Path::parse("/p").unwrap(),
        expect: Expect::Inode(top),
        tokens: vec![LockToken([0xbb; 16])],
        target,
        owner: "t".into(),
        tenant: TenantId::FIRST,
        may_share: true,
    };
    let departure = DepartureRow {
        order,
        cargo,
        folders: vec![NamespaceId(14)],
        stage: DepartureStage::Copying,
        accessor,
        device,
        name: "p".into(),
        top: DirentRow::dir(top, Millis(15), Attributes::default()),
        locked: top,
        digest: 300,
    };
    let at =
        |name, stage| row(name, of_departure((source, number)), &DepartureRow { stage, ..departure.clone() });
    let former = FormerRow { ids: vec![top, dir], by: "a".into(), time: Millis(16), is_veiled: true };
    vec![
        row("arrival", of_arrival((target, number)), &arrival),
        at("copying", DepartureStage::Copying),
        at("forwarding", DepartureStage::Forwarding(dir, 17, names)),
        at("sharing", DepartureStage::Sharing(dir)),
        at("kept", DepartureStage::Kept),
        row("former ids", of_former(InodeId::new(slot, 5)), &former),
    ]
}

#[test]
fn move_rows_are_frozen() {
    golden::check::<NamespaceMachine>(&rows(), expect![[""]]);
}

proptest! {
    #[test]
    fn damaged_move_rows_are_handled_safely(damage in golden::damage()) {
        golden::check_corruption::<NamespaceMachine>(&rows(), &damage);
    }
}
