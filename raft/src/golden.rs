//! Golden and corruption tests for a store's bookkeeping rows and labels, and for messages.
#![cfg(test)]

use std::fmt::Write;
use std::ops::ControlFlow;
use std::path::Path;
use std::sync::Arc;

use env::Disk;
use env::disk::SimDisk;
use expect_test::expect;
use kv::{Batch, Durability, Kv, MemKv, Order, Overlay, Read};
use openraft::Membership;
use openraft::raft::{TransferLeaderError, TransferLeaderRequest, VoteRequest, VoteResponse};
use proptest::prelude::*;
use proptest::sample::Index;
use types::{ErrorKind, NodeId, PartitionId, ReplicaId, Result, Stamp, Start, StoreUuid};

use crate::append_answer::AppendAnswer;
use crate::engine::{LogId, StoredMembership, TypeConfig, Vote};
use crate::log::EntryId;
use crate::message::Message;
use crate::roster::{self, Roster};
use crate::state::{self, Meta, StateStore};
use crate::{Last, codec, label, message, skip};

const GROUP: PartitionId = PartitionId(0x0506);
const LABEL: &str = "/log/STORE";
const START: Start = Start { store: StoreUuid([0xaa; 16]), count: 300, nonce: 5 };
/// The node's record of the store labelled `START`.
const LAST: Last = Last { count: 300, mark: 0 };

fn stamp() -> Stamp {
    Stamp { replica: ReplicaId::new(NodeId(7), 2), start: START, mark: 400 }
}

fn put(kv: &MemKv, key: &[u8], value: &[u8]) {
    let mut batch = Batch::new();
    batch.put(key, value);
    kv.write(batch, Durability::Synced).unwrap();
}

/// A store with a row of every kind.
fn filled() -> (MemKv, SimDisk) {
    let (kv, disk) = (MemKv::new(1), SimDisk::new(1));
    disk.create_dir_all(Path::new("/log")).unwrap();
    label::write(&disk, Path::new("/log"), &kv, &START).unwrap();
    let mut batch = Batch::new();
    roster::write(&mut batch, &stamp());
    kv.write(batch, Durability::Synced).unwrap();
    skip::skip(&kv, GROUP, 9, "why").unwrap();
    let store = StateStore::open(Arc::new(kv.clone()), GROUP).unwrap();
    let members = Membership::new_with_defaults(vec![[1, 2].into(), [3].into()], [9]);
    let at = |index| Some(EntryId { term: 3, index }.into());
    let meta =
        Meta { generation: 0, log: at(301), membership: StoredMembership::new(at(4), members), commands: 8 };
    let state = store.read();
    let mut changes = Overlay::new(&state);
    changes.put(&b"key"[..], &b"value"[..]);
    store.commit(&changes, meta).unwrap();
    (kv, disk)
}

fn rows(kv: &dyn Read) -> Vec<(Vec<u8>, Vec<u8>)> {
    let mut rows = Vec::new();
    kv.scan(b"", b"", Order::Forward, &mut |key, value| {
        rows.push((key.to_vec(), value.to_vec()));
        ControlFlow::Continue(())
    })
    .unwrap();
    rows
}

fn hex(bytes: &[u8]) -> String {
    let digits: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
    digits.replace(&"aa".repeat(16), "(store)")
}

/// These contain openraft's types, whose layout an upgrade of it can change.
#[test]
fn messages_are_frozen() {
    let (leader, candidate) = (Vote::new_committed(7, 1), Vote::new(8, 2));
    let last = Some(LogId::from(EntryId { term: 7, index: 9 }));
    let candidacy = |from| VoteRequest { vote: candidate, last_log_id: last, leadership_transfer_from: from };
    let transfer = |error: TransferLeaderError<TypeConfig>| codec::encode(&Err::<(), _>(error));
    let messages = [
        ("vote", codec::encode(&Message::Vote(candidacy(Some(leader))))),
        ("pre-vote", codec::encode(&Message::PreVote(candidacy(None)))),
        ("granted", codec::encode(&VoteResponse::<TypeConfig>::new(candidate, last, true))),
        ("transfer", codec::encode(&Message::TransferLeader(TransferLeaderRequest::new(leader, 2, last)))),
        ("vote changed", transfer(TransferLeaderError::VoteChanged { expected: leader, actual: candidate })),
        ("not flushed", transfer(TransferLeaderError::LogNotFlushed { expected: last, actual: None })),
        ("success", codec::encode(&AppendAnswer::Success)),
        ("conflict", codec::encode(&AppendAnswer::Conflict)),
        ("higher vote", codec::encode(&AppendAnswer::HigherVote(leader))),
    ];
    let lines = messages.map(|(name, bytes)| format!("{name} = {}\n", hex(&bytes))).concat();
    expect![[r#"
        vote = 0101080102000107090107010101
        pre-vote = 01020801020001070900
        granted = 010801020001010709
        transfer = 01030701010102010709
        vote changed = 0101000701010108010200
        not flushed = 01010101070900
        success = 0100
        conflict = 0101
        higher vote = 010207010101
    "#]]
    .assert_eq(&lines);
}

#[test]
fn bookkeeping_rows_are_frozen() {
    let (kv, disk) = filled();
    crate::recover::declare_lost(&kv, &[NodeId(2), NodeId(9)].into()).unwrap();
    let mut lines = String::new();
    for (key, value) in rows(&kv) {
        let _ = writeln!(lines, "{} {} = {}", char::from(key[0]), hex(&key[1..]), hex(&value));
    }
    let _ = writeln!(lines, "STORE = {}", hex(&disk.read(Path::new(LABEL)).unwrap()));
    expect![[r#"
        i 0000000000000007 = 0182801c10(store)ac02059003
        k 000005060000000000000009 = 776879
        l  = 0110(store)ac0205
        m 00000506 = 01000103ad02010304020201020103040102030908
        r  = 01020209
        s 00000506000000006b6579 = 76616c7565
        STORE = 0110(store)ac0205
    "#]]
    .assert_eq(&lines);
}

/// Reads all bookkeeping rows and uses the readable ones, checking that nothing overflows.
fn use_all(kv: &MemKv) -> Result<()> {
    state::groups(kv)?;
    let store = StateStore::open(Arc::new(kv.clone()), GROUP)?;
    let meta = store.meta();
    let next = meta.commands + 1;
    let state = store.read();
    let log = meta
        .log
        .as_ref()
        .map(EntryId::from)
        .map_or(EntryId::default(), |last| EntryId { index: last.index + 1, ..last });
    store.commit(&Overlay::new(&state), Meta { commands: next, log: Some(log.into()), ..meta })?;
    (0..3).for_each(|_| drop(store.stage()));
    skip::load(kv, GROUP)?;
    skip::skip(kv, GROUP, next + 1, "why")?;
    let roster = Roster::open(Arc::new(kv.clone()))?;
    for replica in roster.others(NodeId(1)) {
        let known = roster.newest(replica.node()).expect("it was just named");
        roster::contradiction(&known, &Stamp { replica, ..stamp() });
    }
    roster.save()?;
    label::check("state", label::of_state(kv)?, LAST, &START)
}

/// Errors must be reported as corruption, which peers repair, unless a later build may have written the data.
#[track_caller]
fn check<T>(result: Result<T>) -> Option<T> {
    result
        .map_err(|e| {
            let is_newer = e.kind() == ErrorKind::Invalid && e.message().contains("update the older node");
            assert!(e.kind() == ErrorKind::Corrupt || is_newer, "{e}");
        })
        .ok()
}

/// A label is accepted only for this store, at the previous start or one left unrecorded by a crash.
fn check_label(found: Result<Option<Start>>) {
    let Some(found) = check(found) else { return };
    assert_eq!(found.map(|label| codec::decode(&codec::encode(&label))), found.map(Ok));
    if check(label::check("log", found, LAST, &START)).is_some() {
        let label = found.expect("a missing label is detected");
        assert!(label.store == START.store && (LAST.count..=LAST.count + 1).contains(&label.count));
    }
}

/// Variants in which garbage replaces or corrupts valid bytes.
fn damaged(good: &[u8], at: Index, garbage: &[u8]) -> [Vec<u8>; 5] {
    let at = at.index(good.len() + 1);
    let (before, after) = good.split_at(at);
    let over = after.get(garbage.len()..).unwrap_or_default();
    [
        garbage.to_vec(),
        [&[1], garbage].concat(),
        [before, garbage].concat(),
        [before, garbage, over].concat(),
        [before, garbage, after].concat(),
    ]
}

proptest! {
    #[test]
    fn damaged_bookkeeping_rows_are_handled_safely(
        row: Index, at: Index, garbage in proptest::collection::vec(any::<u8>(), 0..60)
    ) {
        let (kv, _) = filled();
        let rows = rows(&kv);
        let (key, value) = row.get(&rows);
        for bad in damaged(value, at, &garbage) {
            let (kv, _) = filled();
            put(&kv, key, &bad);
            check(use_all(&kv));
        }
        for bad in damaged(key, at, &garbage).iter().filter(|bad| !bad.is_empty()) {
            let (kv, _) = filled();
            put(&kv, bad, value);
            check(use_all(&kv));
        }
    }

    #[test]
    fn a_damaged_label_never_names_another_store(
        at: Index, garbage in proptest::collection::vec(any::<u8>(), 0..40)
    ) {
        let (_, disk) = filled();
        let good = disk.read(Path::new(LABEL)).unwrap();
        for bad in damaged(&good, at, &garbage) {
            disk.write_atomic(Path::new(LABEL), &bad).unwrap();
            check_label(label::of_log(&disk, Path::new("/log")));
        }
    }

    /// Peer input is accepted or rejected, but never causes a panic.
    #[test]
    fn garbage_from_other_nodes_is_handled_safely(garbage in proptest::collection::vec(any::<u8>(), 0..300)) {
        for bytes in [&garbage[..], &[&[1], &garbage[..]].concat()] {
            let _ = message::Answer::decode(bytes);
            let heard = message::Envelope::decode(bytes);
            if let Ok(message::Envelope { body: message::Body::Heartbeats(all), .. }) = heard {
                for (_, append) in all {
                    let _ = append.into_request();
                }
            }
        }
    }
}
