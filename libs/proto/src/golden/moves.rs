//! Golden encodings of the steps of a move's job, of feature level 17.

use super::*;
use crate::locks::LockToken;
use crate::moves::{ArrivalStep, MoveCargo, MoveCommand, MoveCursor, MoveOrder, MovePage, MovedRow};

#[test]
fn move_commands_are_frozen() {
    let (source, target, top) = (NamespaceId(1), NamespaceId(2), InodeId(3));
    let step = |name, step| command(name, NamespaceCommand::Move(target, 4, Box::new(step)));
    let receive = |name, received| step(name, MoveCommand::Receive(received));
    let write = WriteNamespace {
        namespace: target,
        request: RequestId([0; 16]),
        mode: Mode::Atomic,
        ops: Vec::new(),
    };
    let cargo = MoveCargo { source, owner: "o".into(), top, kind: Kind::Dir, count: 5, bytes: 6, depth: 7 };
    let rows = vec![
        MovedRow::Entry { depth: 8, name: "n".into(), row: Bytes::from_static(b"e"), ids: vec![top] },
        MovedRow::Part { table: b'v', suffix: vec![9], row: Bytes::from_static(b"p") },
    ];
    let from = MoveCursor::At(vec!["n".into()], Some(vec![10]));
    let page = MovePage { from, next: MoveCursor::End, rows, fence: Some(GcEpoch(11)) };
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
    let lines = [
        step("open", MoveCommand::Open("a".into(), write)),
        receive("claim", ArrivalStep::Claim(cargo)),
        receive("page", ArrivalStep::Page(page)),
        receive("land", ArrivalStep::Land(12)),
        receive("abort", ArrivalStep::Abort(Error::conflict("c").because(types::reason::move_interrupted()))),
        receive("close", ArrivalStep::Close(None)),
        step("begin", MoveCommand::Begin(order)),
        step("remove", MoveCommand::Remove(top)),
        step("forward", MoveCommand::Forward),
        step("end", MoveCommand::End),
    ];
    expect![[""]].assert_eq(&lines.concat());
}
