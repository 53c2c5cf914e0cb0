//! Rewinds after other rewinds, and previews among locks.

use proto::command::LEVEL_KEEP;
use proto::locks::{LockKind, LockOp, LockTerms, LockToken};

use super::*;

const CARL: (&str, u64) = ("user/carl", 4);

fn by((person, _): (&str, u64)) -> Undoing {
    Undoing::Person(person.into())
}

/// Gives `/f` a size, and returns the time afterwards.
fn edit(drive: &mut Timed, who: (&str, u64), size: usize) -> Millis {
    drive.write(who, save("/f", Expect::Any, &"123"[..size]));
    drive.now()
}

/// Bob has done harm twice. Returns each time with its tree.
fn spoilt_twice() -> (Timed, Vec<(Millis, String)>) {
    let put = |path: &str, text: &'static str| save(path, Expect::Any, text);
    let rename = |from: &str, to: &str| replace(from, to, Expect::Absent);
    let (mut drive, mut states) = (Timed::new(), Vec::new());
    for (who, ops) in [
        (ANN, vec![put("/f", "1"), put("/g", "1"), put("/gone", "1")]),
        (BOB, vec![put("/f", "22"), rename("/g", "/h"), rm("/gone", false), mkdir("/d"), put("/d/a", "22")]),
        (BOB, vec![put("/f", "333"), rename("/h", "/d/i"), put("/d/b", "333")]),
    ] {
        ops.into_iter().for_each(|op| drive.write(who, op));
        states.push((drive.now(), drive.show()));
    }
    (drive, states)
}

#[test]
fn a_second_guess_gives_the_tree_of_its_time() {
    let device = Undoing::Device(DeviceId(BOB.1));
    for (first, second) in [(by(BOB), by(BOB)), (by(BOB), device.clone()), (Undoing::Everyone, device)] {
        for (one, two, is_undone) in [(1, 0, false), (0, 1, false), (0, 2, false), (1, 0, true), (0, 1, true)]
        {
            let (mut drive, states) = spoilt_twice();
            let (id, _) = drive.rewind("/", states[one].0, first.clone(), 1000);
            if is_undone {
                drive.rewind("/", states[one].0, Undoing::Rewind(id), 1000);
            }
            let (_, preview) = drive.rewind("/", states[two].0, second.clone(), 1);
            assert_eq!(drive.show(), states[two].1, "{first:?} {one}, {is_undone}, {second:?} {two}");
            assert_eq!(preview.tally.of(RewindAction::Keep), 0);
        }
    }
}

#[test]
fn what_another_rewind_has_undone_neither_returns_nor_stands_in_the_way() {
    let mut drive = Timed::new();
    let [good, _, worst] = [(ANN, 1), (BOB, 2), (CARL, 3)].map(|(who, size)| edit(&mut drive, who, size));
    let (id, _) = drive.rewind("/", good, by(CARL), 1000);
    for (time, undoing, want) in [
        (worst, by(BOB), "/f=2"),
        (good, Undoing::Own, "/f=2"),
        (good, by(BOB), "/f=1"),
        (good, Undoing::Rewind(id), "/f=3"),
        (good, by(BOB), "/f=3"),
    ] {
        drive.rewind("/", time, undoing.clone(), 1000);
        assert_eq!(drive.show(), want, "{undoing:?}");
    }
}

#[test]
fn a_rewind_that_is_no_longer_listed_is_still_recognised() {
    let mut drive = Timed::new();
    drive.0.apply_bytes(&Logged::set_level(LEVEL_KEEP)).unwrap();
    let [good, bad, _] = [(ANN, 1), (BOB, 2), (BOB, 3)].map(|(who, size)| edit(&mut drive, who, size));
    for _ in 0..=crate::limits::REWIND_JOB_COUNT {
        drive.rewind("/", bad, by(BOB), 1000);
    }
    drive.rewind("/", good, by(BOB), 1000);
    assert_eq!(drive.show(), "/f=1");
}

#[test]
fn a_preview_counts_what_a_lock_will_refuse() {
    let (mut drive, states) = spoilt_twice();
    drive.0.apply_bytes(&Logged::set_level(LEVEL_KEEP)).unwrap();
    for path in ["/f", "/d/a"] {
        let (token, kind, owner) = (LockToken([1; 16]), LockKind::Manual, String::new());
        let terms = LockTerms { token, kind, is_exclusive: true, is_deep: false, owner };
        drive.write(BOB, Op::Lock { path: p(path), op: LockOp::Take(terms, 1000) });
    }
    let request = RewindRequest { namespace: NS, path: Path::root(), time: states[0].0, undoing: by(BOB) };
    let scope = rewind_scope(&drive.0.kv, (request, ANN.0.into()), &|_| Ok(true), &|_| Ok(true), &|_| {
        Ok(Default::default())
    })
    .unwrap();
    for (who, ms, want) in [(ANN, 0, vec!["/f", "/d"]), (BOB, 0, vec![]), (ANN, 2000, vec![])] {
        let plan = plan_rewind(&drive.0.kv, &scope, None).unwrap();
        let preview = plan.foresee(&drive.0.kv, &scope, (who.0, drive.now().plus(ms))).unwrap();
        let skipped = preview.items.iter().filter(|item| item.action == RewindAction::Skip);
        assert_eq!(Vec::from_iter(skipped.map(|item| item.path.as_str())), want);
        assert_eq!(preview.tally.change_count(), 4 - want.len() as u64);
    }
}
