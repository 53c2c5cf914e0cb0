//! Golden encodings of the operations of feature level 14.

use super::*;
use crate::locks::{LockKind, LockOp, LockTerms, LockToken};

#[test]
fn lock_commands_are_frozen() {
    let (path, token) = (Path::parse("/a").unwrap(), LockToken([7; 16]));
    let write = |op| {
        let write = WriteNamespace {
            namespace: NamespaceId(1),
            request: RequestId([0; 16]),
            mode: Mode::Atomic,
            ops: vec![op],
        };
        command("write", NamespaceCommand::Write { author: "a".into(), write })
    };
    let lock = |op| write(Op::Lock { path: path.clone(), op });
    let terms = |kind| LockTerms { token, kind, is_exclusive: true, is_deep: false, owner: "o".into() };
    let xattrs = [("x".into(), Some(Bytes::from_static(b"y"))), ("z".into(), None)].into();
    let lines = [
        lock(LockOp::Take(terms(LockKind::Manual), 300)),
        lock(LockOp::Take(terms(LockKind::Program), 300)),
        lock(LockOp::Refresh(token, 300)),
        lock(LockOp::Release(token)),
        lock(LockOp::Break),
        write(Op::PresentTokens(vec![token])),
        write(Op::PatchAttributes {
            path: path.clone(),
            expect: Expect::Any,
            modified: Some(Nanos(5)),
            xattrs,
        }),
    ];
    expect![[r#"
        write 01010e00000001000101016101100000000000000000000000000000000000010e010161001007070707070707070707070707070707000100016fac02
        write 01010e00000001000101016101100000000000000000000000000000000000010e010161001007070707070707070707070707070707010100016fac02
        write 01010e00000001000101016101100000000000000000000000000000000000010e010161011007070707070707070707070707070707ac02
        write 01010e00000001000101016101100000000000000000000000000000000000010e010161021007070707070707070707070707070707
        write 01010e00000001000101016101100000000000000000000000000000000000010e01016103
        write 01010e00000001000101016101100000000000000000000000000000000000010f011007070707070707070707070707070707
        write 01010e00000001000101016101100000000000000000000000000000000000011001016100010a020178010179017a00
    "#]].assert_eq(&lines.concat());
}
