//! Goal: properties of every state machine: result or halt, equal digests, feature levels. Method: one log of
//! varied commands per kind, over stores that fail, are copied, or come from another build.

use std::ops::ControlFlow;
use std::sync::atomic::{AtomicUsize, Ordering};

use bytes::Bytes;
use kv::{Batch, Durability, Kv, MemKv, Order, Overlay, Read, Visit};
use proto::command::{
    LEVEL_BUCKETS, LEVEL_DRIVES, LEVEL_GC, LEVEL_NEWEST, LEVEL_PEOPLE, LEVEL_PROVIDERS, LEVEL_PUSH,
    LEVEL_REGIONS, LEVEL_RESTORE, LEVEL_SHARING, Logged, NamespaceCommand, Stamped,
};
use proto::map::PartitionKind;
use types::{Error, FeatureLevel, Millis, NamespaceName, PartitionId, Result, TenantId};

use crate::index::IndexMachine;
use crate::namespace::NamespaceMachine;
use crate::root::RootMachine;
use crate::{Digest, Halt, Machine, Replica, decode_answer, digest_of, index, namespace, root};

const PARTITION: PartitionId = PartitionId(3);

/// A store that fails one read, after yielding its data.
struct Failing<'a> {
    rows: &'a dyn Read,
    /// Zero-based index of the failing read.
    fails: usize,
    count: AtomicUsize,
}

impl<'a> Failing<'a> {
    fn new(rows: &'a dyn Read, fails: usize) -> Self {
        Self { rows, fails, count: AtomicUsize::new(0) }
    }

    fn count(&self) -> Result<()> {
        match self.count.fetch_add(1, Ordering::Relaxed) == self.fails {
            true => Err(Error::corrupt("a block does not match its checksum")),
            false => Ok(()),
        }
    }

    fn has_failed(&self) -> bool {
        self.count.load(Ordering::Relaxed) > self.fails
    }
}

impl Read for Failing<'_> {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>> {
        self.count()?;
        self.rows.get(key)
    }

    fn scan(&self, start: &[u8], end: &[u8], order: Order, visit: &mut Visit<'_>) -> Result<()> {
        self.rows.scan(start, end, order, visit)?;
        self.count()
    }
}

/// A kind of partition, with a log that has commands of all sorts.
struct Kind<M> {
    of: PartitionKind,
    machine: fn() -> M,
    log: fn() -> Vec<Bytes>,
}

const NAMESPACES: Kind<NamespaceMachine> =
    Kind { of: PartitionKind::Tree, machine: NamespaceMachine::default, log: namespace::tests::log };
/// With the commands of the newest level.
const RETENTION: Kind<NamespaceMachine> = Kind { log: namespace::tests::retention::log, ..NAMESPACES };
const INDEX: Kind<IndexMachine> =
    Kind { of: PartitionKind::Index, machine: IndexMachine::default, log: index::tests::log };
const ROOT: Kind<RootMachine> =
    Kind { of: PartitionKind::Root, machine: || RootMachine, log: root::tests::log };

impl<M: Machine> Kind<M> {
    fn replica(&self) -> Replica<M> {
        Replica::new(PARTITION, (self.machine)())
    }

    /// Applies a log and returns the state and all responses.
    fn after(&self, log: &[Bytes]) -> (MemKv, Vec<Bytes>) {
        let (kv, replica) = (MemKv::new(0), self.replica());
        let answers = (1..).zip(log).map(|(index, command)| step(&replica, &kv, index, command).unwrap());
        let answers = answers.collect();
        (kv, answers)
    }
}

/// Applies one command.
fn step<M: Machine>(replica: &Replica<M>, kv: &MemKv, index: u64, command: &[u8]) -> Result<Bytes, Halt> {
    let mut overlay = Overlay::new(kv);
    let answer = replica.apply(&mut overlay, index, command)?;
    kv.write(overlay.into_batch(), Durability::Buffered).unwrap();
    Ok(answer)
}

fn rows(read: &dyn Read) -> Vec<(Vec<u8>, Vec<u8>)> {
    let mut rows = Vec::new();
    let visit = &mut |key: &[u8], value: &[u8]| {
        rows.push((key.to_vec(), value.to_vec()));
        ControlFlow::Continue(())
    };
    read.scan(b"", b"", Order::Forward, visit).unwrap();
    rows
}

/// A store with these rows.
fn store(rows: impl IntoIterator<Item = (Vec<u8>, Vec<u8>)>) -> MemKv {
    let mut batch = Batch::new();
    rows.into_iter().for_each(|(key, value)| batch.put(&key, &value));
    let kv = MemKv::new(0);
    kv.write(batch, Durability::Buffered).unwrap();
    kv
}

fn digest<M: Machine>(kind: &Kind<M>, state: &dyn Read) -> Digest {
    digest_of(kind.of, state).unwrap()
}

/// Any failed read yields no result and no change, and applying then continues normally.
fn check_halts<M: Machine>(kind: &Kind<M>) {
    let log = (kind.log)();
    let (reference, answers) = kind.after(&log);
    let (kv, replica) = (MemKv::new(0), kind.replica());
    let mut halts = 0;
    for ((index, command), want) in (1..).zip(&log).zip(&answers) {
        for fails in 0.. {
            let failing = Failing::new(&kv, fails);
            let mut overlay = Overlay::new(&failing);
            match replica.apply(&mut overlay, index, command) {
                Ok(answer) => {
                    assert_eq!(answer, *want);
                    assert!(
                        !failing.has_failed(),
                        "read {fails} of command {index} failed, yet the command produced a result"
                    );
                    break;
                }
                Err(halt) => {
                    let (halt, place) =
                        (halt.to_string(), format!("partition 3 stops before command {index}"));
                    assert!(halt.contains(&place) && halt.contains("checksum"), "{halt}");
                    assert!(overlay.is_empty(), "command {index} halted but left changes");
                    halts += 1;
                }
            }
        }
        assert_eq!(step(&replica, &kv, index, command).unwrap(), *want, "command {index} after a halt");
    }
    assert!(halts > log.len(), "every command reads something");
    assert_eq!(rows(&kv), rows(&reference));
}

#[test]
fn a_failed_read_is_a_halt_and_never_an_outcome() {
    check_halts(&NAMESPACES);
    check_halts(&RETENTION);
    check_halts(&INDEX);
    check_halts(&ROOT);
}

fn check_digests<M: Machine>(kind: &Kind<M>) {
    let log = (kind.log)();
    let (kv, _) = kind.after(&log);
    let want = digest(kind, &kv);
    assert_eq!(digest(kind, &kind.after(&log).0), want, "one log, applied twice");
    // All commands as one batch.
    let (batched, replica) = (MemKv::new(0), kind.replica());
    let mut overlay = Overlay::new(&batched);
    for (index, command) in (1..).zip(&log) {
        replica.apply(&mut overlay, index, command).unwrap();
    }
    assert_eq!(digest(kind, &overlay), want, "applied as one batch");
    // A snapshot that another build has stored without compression.
    let plain = |(key, value): (Vec<u8>, Vec<u8>)| {
        let plain = proto::open(&value[1..]).unwrap();
        (key, [&value[..1], &[1, 0], &plain].concat())
    };
    let copy = store(rows(&kv).into_iter().map(plain));
    assert_eq!(digest(kind, &copy), want, "stored uncompressed");
    for (at, (key, value)) in rows(&kv).iter().enumerate() {
        let mut others = rows(&kv);
        others.remove(at);
        assert_ne!(digest(kind, &store(others.clone())), want, "without {}", key.escape_ascii());
        let mut moved = key.clone();
        *moved.last_mut().unwrap() ^= 1;
        if others.iter().all(|(other, _)| *other != moved) {
            others.push((moved, value.clone()));
            if let Ok(found) = digest_of(kind.of, &store(others)) {
                assert_ne!(found, want, "{} has another key", key.escape_ascii());
            }
        }
    }
}

/// I-DET
#[test]
fn equal_states_have_equal_digests_and_others_do_not() {
    check_digests(&NAMESPACES);
    check_digests(&RETENTION);
    check_digests(&INDEX);
    check_digests(&ROOT);
}

/// Every row byte matters: changing one makes the row unreadable or changes the digest. Only the message text
/// of a cached response, which follows the request, may differ between builds.
fn check_fields<M: Machine>(kind: &Kind<M>) {
    let (kv, _) = kind.after(&(kind.log)());
    let want = digest(kind, &kv);
    let all = rows(&kv);
    for at in 0..all.len() {
        let plain = proto::open(&all[at].1[1..]).unwrap().into_owned();
        let significant = if all[at].0.get(2) == Some(&b'r') { 16 } else { plain.len().min(200) };
        for byte in 0..significant {
            let mut damaged = plain.clone();
            damaged[byte] ^= 1;
            let mut others = all.clone();
            others[at].1 = [&all[at].1[..1], &[1, 0], &damaged].concat();
            if let Ok(found) = digest_of(kind.of, &store(others)) {
                assert_ne!(found, want, "byte {byte} of {}", all[at].0.escape_ascii());
            }
        }
    }
}

#[test]
fn every_field_of_every_row_is_in_the_digest() {
    check_fields(&NAMESPACES);
    check_fields(&RETENTION);
    check_fields(&INDEX);
    check_fields(&ROOT);
}

/// A state's feature level.
fn at_level(kv: &MemKv) -> FeatureLevel {
    crate::level(kv).unwrap()
}

fn check_levels<M: Machine>(kind: &Kind<M>) {
    let newest = FeatureLevel(7);
    let (new, old) = (kind.replica().with_max_level(newest), kind.replica().with_max_level(FeatureLevel(4)));
    let (kv, behind) = (MemKv::new(0), MemKv::new(0));
    let mut log = (kind.log)();
    log.insert(1, Logged::set_level(FeatureLevel(4)));
    log.push(Logged::set_level(FeatureLevel(3)));
    for (index, command) in (1..).zip(&log) {
        assert_eq!(step(&new, &kv, index, command), step(&old, &behind, index, command));
        assert_eq!(digest(kind, &kv), digest(kind, &behind), "two builds after command {index}");
    }
    assert_eq!(at_level(&kv), FeatureLevel(4), "a level is never lowered");
    let index = log.len() as u64 + 1;
    let raise = Logged::set_level(FeatureLevel(5));
    let halt = step(&old, &behind, index, &raise).unwrap_err().to_string();
    assert!(halt.contains("knows levels up to 4: update this node"), "{halt}");
    assert_eq!(at_level(&behind), FeatureLevel(4));
    assert_eq!(decode_answer(&step(&new, &kv, index, &raise).unwrap()), Ok(FeatureLevel(5)));
    // An older build can neither continue a newer build's log nor open its state.
    let halt = step(&old, &kv, index + 1, &log[0]).unwrap_err().to_string();
    assert!(halt.contains("is at feature level 5"), "{halt}");
    assert!(old.restored(&kv).is_err() && new.restored(&kv).is_ok() && old.restored(&behind).is_ok());
}

#[test]
fn an_old_build_follows_a_new_one_up_to_its_level_and_halts_there() {
    check_levels(&NAMESPACES);
    check_levels(&INDEX);
    check_levels(&ROOT);
}

/// Builds that know a command and builds that do not must agree about it until the level is reached.
#[test]
fn a_command_above_the_level_is_refused_by_every_build() {
    let future = [&[1, 1, 6, 0, 0, 0], &b"a command of level 6"[..]].concat();
    let kv = MemKv::new(0);
    for newest in [1, 6, 9].map(FeatureLevel) {
        let replica = NAMESPACES.replica().with_max_level(newest);
        let error = decode_answer::<()>(&step(&replica, &kv, 1, &future).unwrap()).unwrap_err();
        assert!(error.message().contains("needs feature level 6, partition 3 is at 1"), "{error}");
        assert!(rows(&kv).is_empty());
    }
}

#[test]
fn an_unreadable_command_halts_with_a_remedy() {
    let create = NamespaceCommand::Create {
        name: NamespaceName::parse("a").unwrap(),
        owner: "a".into(),
        tenant: TenantId::FIRST,
    };
    let good = Stamped { time: Millis(1), command: create }.encode();
    let mut level_zero = good.to_vec();
    level_zero[2] = 0;
    let log = [&b"rubbish"[..], b"", &good[..good.len() - 1], &[&good[..], &[0]].concat(), &level_zero];
    for command in log {
        let kv = MemKv::new(0);
        let halt = step(&NAMESPACES.replica(), &kv, 77, command).unwrap_err().to_string();
        for part in ["partition 3 stops before command 77", "update this node", "skip it"] {
            assert!(halt.contains(part), "{halt}");
        }
        assert!(rows(&kv).is_empty());
    }
}

/// A row from a future build or a damaged disk halts any command that reads it.
#[test]
fn a_row_that_cannot_be_read_is_a_halt() {
    let log = (NAMESPACES.log)();
    let (kv, _) = NAMESPACES.after(&log[..1]);
    for value in [&[9, 1, 0][..], &[1, 1, 0], &[]] {
        let kv = store(rows(&kv).into_iter().map(|(key, _)| (key, value.to_vec())));
        let before = rows(&kv);
        let halt = step(&NAMESPACES.replica(), &kv, 2, &log[1]).unwrap_err().to_string();
        assert!(halt.contains("partition 3 stops before command 2"), "{halt}");
        assert_eq!(rows(&kv), before);
    }
}

/// Level numbers are persisted in logs and states, so they are never reassigned.
#[test]
fn levels_keep_their_numbers() {
    let levels = [
        LEVEL_PEOPLE,
        LEVEL_PROVIDERS,
        LEVEL_BUCKETS,
        LEVEL_GC,
        LEVEL_SHARING,
        LEVEL_PUSH,
        LEVEL_REGIONS,
        LEVEL_RESTORE,
        LEVEL_DRIVES,
        proto::command::LEVEL_TEAMS,
        proto::command::LEVEL_DOCUMENTS,
        proto::command::LEVEL_REWIND,
        proto::command::LEVEL_LOCKS,
        proto::command::LEVEL_GROWTH,
        proto::command::LEVEL_KEEP,
    ];
    assert_eq!(levels, [2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16].map(FeatureLevel));
    assert_eq!((proto::PROTOCOL, LEVEL_NEWEST.0), (3, 17), "a new level needs a new protocol number");
}
