//! Rewinds of buckets (I-REWIND).

use proto::audit::Actor;
use proto::command::{LEVEL_KEEP, Logged};
use proto::protection::PartitionRules;
use proto::rewind::{
    RewindAction, RewindCommand, RewindJob, RewindPreview, RewindRequest, RewindScope, Undoing,
};

use super::*;
use crate::namespace::{plan_rewind, rewind_scope, scan_hidden};

const ANN: &str = "user/ann";

fn protected(change: BucketChange) -> Bench {
    let mut bench = Bench::new(vec![change]);
    let _: Result<()> = bench.log(&Logged::set_level(LEVEL_KEEP));
    let rules = PartitionRules { version: 1, is_protected: true, audits_reads: false };
    bench.ask::<()>(NamespaceCommand::Protect(rules)).unwrap();
    bench
}

fn versioned() -> Bench {
    protected(BucketChange::Versioning(Versioning::On))
}

/// Applies changes, and returns a time between them and the next.
fn run(bench: &mut Bench, ops: impl IntoIterator<Item = ObjectOp>) -> Millis {
    for op in ops {
        bench.apply(op).unwrap();
    }
    bench.time += 2;
    Millis(bench.time - 1)
}

fn scope_of(bench: &Bench, path: &str, time: Millis, undoing: Undoing) -> Result<RewindScope> {
    let request = RewindRequest { namespace: bench.id, path: Path::parse(path).unwrap(), time, undoing };
    rewind_scope(&bench.kv, (request, ANN.into()), &|_| Ok(true), &|_| Ok(true), &|_| Ok(Default::default()))
}

/// Also checks that the preview was right, and that a new leader would find nothing left to do.
fn go_back(bench: &mut Bench, path: &str, time: Millis, undoing: Undoing) -> RewindJob {
    let namespace = bench.id;
    let command = |command| NamespaceCommand::Rewind(namespace, Box::new(command));
    let scope = scope_of(bench, path, time, undoing).unwrap();
    let plan = plan_rewind(&bench.kv, &scope, None).unwrap();
    let preview = plan.clone().foresee(&bench.kv, &scope, (ANN, Millis(bench.time))).unwrap();
    let (request, by) = (RequestId([bench.index as u8; 16]), Actor { who: ANN.into(), from: None });
    let RewindJob { id, .. } =
        bench.ask(command(RewindCommand::Begin { scope: scope.clone(), request, by })).unwrap();
    bench.ask::<bool>(command(RewindCommand::Advance { id, steps: plan.steps, left: 0 })).unwrap();
    let left = plan_rewind(&bench.kv, &scope, Some(id)).unwrap().steps.len() as u64;
    bench.ask::<()>(command(RewindCommand::End(id, RewindPreview::default()))).unwrap();
    let job = crate::namespace::list_rewinds(&bench.kv, namespace).unwrap().remove(0);
    assert_eq!((job.tally, job.tally.of(RewindAction::Skip)), (preview.tally, left));
    bench.time += 1;
    job
}

fn current(bench: &Bench) -> String {
    let line =
        |name: &String| format!("{name}={}", bench.open(name, None, Span::Nothing).unwrap().entry.etag);
    Vec::from_iter(bench.names("", "").iter().map(line)).join(" ")
}

fn put_with(object: &str, text: &str, name: &str, value: &str) -> ObjectOp {
    let about = Details { fields: [(name.to_owned(), value.to_owned())].into(), ..about(text) };
    ObjectOp::Put { key: key(object), condition: Condition::default(), content: content(text), about }
}

fn purge_current(bench: &Bench, object: &str) -> ObjectOp {
    delete(object, Some(ObjectVersion::Id(bench.open(object, None, Span::Nothing).unwrap().entry.version)))
}

#[test]
fn every_change_of_the_current_version_is_undone_and_redone() {
    for versioning in [Versioning::On, Versioning::Suspended] {
        let mut bench = versioned();
        run(&mut bench, ["d/purged", "d/unmarked"].map(|name| put(name, "1")));
        run(&mut bench, [delete("d/unmarked", None)]);
        bench.change(BucketChange::Versioning(versioning)).unwrap();
        let time = run(&mut bench, ["d/changed", "d/marked", "dx"].map(|name| put(name, "1")));
        let purges = ["d/purged", "d/unmarked"].map(|name| purge_current(&bench, name));
        run(&mut bench, purges);
        run(&mut bench, [put("d/changed", "2"), delete("d/marked", None), put("d/new", "2"), put("dx", "2")]);
        let spoilt = current(&bench);
        let job = go_back(&mut bench, "/d", time, Undoing::Own);
        assert_eq!(current(&bench), "d/changed=1 d/marked=1 d/purged=1 dx=2", "{versioning:?}");
        go_back(&mut bench, "/d", time, Undoing::Rewind(job.id));
        assert_eq!(current(&bench), spoilt, "{versioning:?}");
    }
}

#[test]
fn a_second_guess_keeps_every_version() {
    let mut bench = protected(BucketChange::Lockable);
    let times = ["0", "1", "2"].map(|text| run(&mut bench, [put("k", text)]));
    for guess in [1, 0, 2, 1] {
        go_back(&mut bench, "/", times[guess], Undoing::Person(ANN.into()));
        assert_eq!(current(&bench), format!("k={guess}"));
    }
    assert_eq!(bench.list("", "", true, 100).len(), 3 + 4);
}

#[test]
fn an_object_is_public_only_if_it_was_and_still_is() {
    for (then, now, want) in
        [("public", "public", Some("public")), ("public", "own", None), ("own", "public", None)]
    {
        let mut bench = versioned();
        let time = run(&mut bench, [put_with("kept", "1", ACL, then), put_with("purged", "1", ACL, then)]);
        let version = ObjectVersion::Id(bench.open("purged", None, Span::Nothing).unwrap().entry.version);
        run(&mut bench, [put_with("kept", "2", ACL, now), put_with("purged", "2", ACL, now)]);
        run(&mut bench, [delete("kept", None), delete("purged", Some(version))]);
        go_back(&mut bench, "/", time, Undoing::Own);
        assert_eq!(current(&bench), "kept=1 purged=1");
        for (name, version) in [("kept", None), ("purged", None), ("purged", Some(version))] {
            let fields = bench.open(name, version, Span::Nothing).unwrap().fields;
            assert_eq!(fields.get(ACL).map(String::as_str), want, "{then} {now} {name}");
        }
    }
}

#[test]
fn tags_that_a_policy_looks_at_do_not_return() {
    let mut bench = versioned();
    let time = run(&mut bench, [put_with("k", "1", proto::expiry::TAGGING, "public=yes")]);
    run(&mut bench, [put("k", "2")]);
    for (policy, want) in [("s3:ExistingObjectTag/public", "k=2"), ("s3:prefix", "k=1")] {
        bench.change(BucketChange::Set(POLICY.into(), Some(policy.into()))).unwrap();
        go_back(&mut bench, "/", time, Undoing::Own);
        assert_eq!(current(&bench), want);
    }
}

fn set_window(bench: &mut Bench, is_protected: bool) {
    let rules = PartitionRules { version: 1, is_protected, audits_reads: false };
    bench.ask::<()>(NamespaceCommand::Protect(rules)).unwrap();
}

fn unversioned() -> Bench {
    let mut bench = Bench::new(Vec::new());
    let _: Result<()> = bench.log(&Logged::set_level(LEVEL_NEWEST));
    set_window(&mut bench, true);
    bench
}

fn append(object: &str, offset: u64, text: &str) -> ObjectOp {
    ObjectOp::Append { key: key(object), offset, content: content(text), about: about(text) }
}

/// Deletes for good what was hidden until this time.
fn release_until(bench: &mut Bench, time: Millis) {
    let page = scan_hidden(&bench.kv, b"", |since| since <= time).unwrap();
    let command = RetentionCommand::Release { slot: page.slot, rows: page.expired };
    bench.ask::<Purged>(NamespaceCommand::Retention(command)).unwrap();
}

/// Each key with the manifests of its content.
fn contents(bench: &Bench) -> Vec<(String, Vec<Manifest>)> {
    let manifests = |name: String| {
        let pieces = bench.open(&name, None, Span::Range(0, 100)).unwrap().pieces;
        (name, Vec::from_iter(pieces.into_iter().map(|piece| piece.manifest)))
    };
    bench.names("", "").into_iter().map(manifests).collect()
}

#[test]
fn the_window_undoes_every_change_in_a_bucket_without_versioning() {
    let mut bench = unversioned();
    let names = ["changed", "deleted", "early", "grown", "log", "moved", "replaced"];
    run(&mut bench, names.map(|name| put(name, "1")));
    let before = [put("early", "2"), delete("early", None), append("log", 1, "2"), append("moved", 1, "2")];
    let (time, good) = (run(&mut bench, before), contents(&bench));
    let (condition, replace) = (Condition::default(), Condition::default());
    run(&mut bench, [ObjectOp::Rename { source: key("moved"), condition, target: key("replaced"), replace }]);
    run(&mut bench, [put("changed", "2"), put("changed", "3"), delete("deleted", None), put("early", "3")]);
    run(&mut bench, [append("grown", 1, "2"), append("log", 2, "3"), delete("log", None), put("new", "1")]);
    let spoilt = contents(&bench);
    let job = go_back(&mut bench, "/", time, Undoing::Own);
    assert_eq!(contents(&bench), good);
    assert_eq!(bench.list("", "", true, 100).len(), good.len(), "no version or marker shows");
    go_back(&mut bench, "/", time, Undoing::Rewind(job.id));
    assert_eq!(contents(&bench), spoilt);
    release_until(&mut bench, Millis(u64::MAX));
    assert_eq!(contents(&bench), spoilt, "a hidden object shares no part with a present one");
}

#[test]
fn a_bucket_without_versioning_is_not_rewound_past_what_it_has_lost() {
    let refusal = |bench: &Bench, time| scope_of(bench, "/", time, Undoing::Own).unwrap_err().to_string();
    for cause in ["the upgrade", "no window", "the window's end"] {
        let mut bench = if cause == "the upgrade" { Bench::new(Vec::new()) } else { unversioned() };
        if cause == "no window" {
            set_window(&mut bench, false);
        }
        let times = ["1", "2"].map(|text| run(&mut bench, [put("k", text)]));
        match cause {
            "the upgrade" => drop(bench.log::<()>(&Logged::set_level(LEVEL_NEWEST))),
            "no window" => assert!(refusal(&bench, times[1]).contains("no protection window")),
            _ => release_until(&mut bench, times[1]),
        }
        set_window(&mut bench, true);
        run(&mut bench, [put("k", "3")]);
        assert!(refusal(&bench, times[0]).contains("reaches back only"), "{cause}");
        go_back(&mut bench, "/", times[1], Undoing::Own);
        assert_eq!(current(&bench), "k=2", "{cause}");
    }
}

#[test]
fn a_deleted_object_returns_no_more_open_than_it_last_was() {
    let mut bench = unversioned();
    let time = run(&mut bench, [put_with("k", "1", ACL, "public")]);
    run(&mut bench, [put("k", "2"), delete("k", None)]);
    go_back(&mut bench, "/", time, Undoing::Own);
    assert_eq!(current(&bench), "k=1");
    assert_eq!(bench.open("k", None, Span::Nothing).unwrap().fields.get(ACL), None);
}
