//! Files that change while they are read. Only content that the file had at one time is committed.

use expect_test::expect;

use super::*;

#[test]
fn grown_beyond_inline_between_stat_and_read() {
    check(
        &FileState::Absent,
        "long 10@1; cut 0:5000; end; stored 0; look 5000@2; long 5000@2",
        expect![[r#"
            long 10@1              -> cut by rule 1
            cut 0:5000             -> store chunk 0
            end                    -> wait
            stored 0               -> recheck
            look 5000@2            -> inspect
            long 5000@2            -> cut by rule 1
        "#]],
    );
}

#[test]
fn grown_within_one_tick_of_the_file_system_s_clock() {
    check(
        &FileState::Absent,
        "long 10@1; cut 0:4097; end; stored 0; look 4097@1; long 4097@1; cut 0:4097; end; stored 0; look 4097@1",
        expect![[r#"
            long 10@1              -> cut by rule 1
            cut 0:4097             -> store chunk 0
            end                    -> wait
            stored 0               -> recheck
            look 4097@1            -> inspect
            long 4097@1            -> cut by rule 1
            cut 0:4097             -> store chunk 0
            end                    -> wait
            stored 0               -> recheck
            look 4097@1            -> commit /t on Absent changed at 1: 4097 bytes by rule 1, chunks [0], receipts [0], weight 78
        "#]],
    );
    check(
        &FileState::Absent,
        "short 10@1 20 20@1; short 20@1 20 20@1",
        expect![[r#"
            short 10@1 20 20@1     -> inspect
            short 20@1 20 20@1     -> commit /t on Absent changed at 1: 20 bytes by rule 1, 20 bytes inline, receipts [], weight 22
        "#]],
    );
}

#[test]
fn grown_after_it_was_read() {
    check(
        &FileState::Absent,
        "short 10@1 10 11@1; long 11@2",
        expect![[r#"
            short 10@1 10 11@1     -> inspect
            long 11@2              -> cut by rule 1
        "#]],
    );
    check(
        &FileState::Absent,
        "long 5000@1; cut 0:5000; end; stored 0; look 6000@2; long 6000@2",
        expect![[r#"
            long 5000@1            -> cut by rule 1
            cut 0:5000             -> store chunk 0
            end                    -> wait
            stored 0               -> recheck
            look 6000@2            -> inspect
            long 6000@2            -> cut by rule 1
        "#]],
    );
}

#[test]
fn shrunk_while_it_was_read() {
    check(
        &FileState::Absent,
        "long 5000@1; cut 0:4500; end; stored 0; look 4500@2; long 4500@2",
        expect![[r#"
            long 5000@1            -> cut by rule 1
            cut 0:4500             -> store chunk 0
            end                    -> wait
            stored 0               -> recheck
            look 4500@2            -> inspect
            long 4500@2            -> cut by rule 1
        "#]],
    );
    check(
        &FileState::Absent,
        "long 5000@1; end; look 0@2; short 0@2 0 0@2",
        expect![[r#"
            long 5000@1            -> cut by rule 1
            end                    -> recheck
            look 0@2               -> inspect
            short 0@2 0 0@2        -> commit /t on Absent changed at 2: 0 bytes by rule 1, 0 bytes inline, receipts [], weight 2
        "#]],
    );
    check(
        &FileState::Absent,
        "short 10@1 3 10@1",
        expect![[r#"
            short 10@1 3 10@1      -> inspect
        "#]],
    );
}

#[test]
fn rewritten_with_the_same_size() {
    check(
        &FileState::Absent,
        "short 10@1 10 10@2",
        expect![[r#"
            short 10@1 10 10@2     -> inspect
        "#]],
    );
}

#[test]
fn replaced_by_a_file_with_the_same_times() {
    let target = Path::parse("/t").unwrap();
    let mut script = Script::new(&target, &FileState::Absent);
    for other in [Metadata { stamp: (1, 2), ..metadata("10@1") }, Metadata { device: 7, ..metadata("10@1") }]
    {
        let short = Some((Bytes::from_static(b"0123456789"), other));
        let inspection = Inspection { before: metadata("10@1"), short };
        let step = script.plan.step(UploadFact::Inspected(inspection)).unwrap();
        assert!(matches!(step, UploadStep::Inspect), "{step:?}");
    }
}

#[test]
fn changed_twice_then_stable() {
    check(
        &FileState::Absent,
        "long 5000@1; cut 0:5000; end; stored 0; look 5000@2; short 10@3 10 10@4; long 5000@5; cut 1:5000; end; stored 1; look 5000@5; committed 9",
        expect![[r#"
            long 5000@1            -> cut by rule 1
            cut 0:5000             -> store chunk 0
            end                    -> wait
            stored 0               -> recheck
            look 5000@2            -> inspect
            short 10@3 10 10@4     -> inspect
            long 5000@5            -> cut by rule 1
            cut 1:5000             -> store chunk 1
            end                    -> wait
            stored 1               -> recheck
            look 5000@5            -> commit /t on Absent changed at 5: 5000 bytes by rule 1, chunks [1], receipts [1], weight 78
            committed 9            -> done: new version 9 of 5000 bytes, 0 inline
        "#]],
    );
}

#[test]
fn changing_all_the_time() {
    check(
        &FileState::Absent,
        "short 1@1 1 1@2; short 1@3 1 1@4; short 1@5 1 1@6",
        expect![[r#"
            short 1@1 1 1@2        -> inspect
            short 1@3 1 1@4        -> inspect
            short 1@5 1 1@6        -> refuse: conflict: it keeps changing while being read: try again when its writer is done, or store its current content with --allow-growing
        "#]],
    );
}

#[test]
fn grown_beyond_all_limits_between_two_tries() {
    let script = "long 5000@1; cut 0:5000; end; stored 0; look 6000@2; long 1125899906842625@3";
    check(
        &FileState::Absent,
        script,
        expect![[r#"
            long 5000@1            -> cut by rule 1
            cut 0:5000             -> store chunk 0
            end                    -> wait
            stored 0               -> recheck
            look 6000@2            -> inspect
            long 1125899906842625@3 -> refuse: invalid: it exceeds the maximum file size
        "#]],
    );
}

#[test]
fn equal_content_that_was_touched_while_it_was_read() {
    let there = present(chunk::chunk_id(b"xxx"), 3);
    let script = "short 3@1 3 3@2; short 3@2 3 3@2";
    check(
        &there,
        script,
        expect![[r#"
            short 3@1 3 3@2        -> inspect
            short 3@2 3 3@2        -> done: old version 4 of 3 bytes, 3 inline
        "#]],
    );
}

/// Like files in /proc, which report size zero, and in /sys, which report one page.
#[test]
fn misreported_sizes() {
    check(
        &FileState::Absent,
        "short 0@1 20 0@1; short 0@1 20 0@1",
        expect![[r#"
        short 0@1 20 0@1       -> inspect
        short 0@1 20 0@1       -> commit /t on Absent changed at 1: 20 bytes by rule 1, 20 bytes inline, receipts [], weight 22
    "#]],
    );
    check(
        &FileState::Absent,
        "short 4096@1 3 4096@1; short 4096@1 3 4096@1",
        expect![[r#"
        short 4096@1 3 4096@1  -> inspect
        short 4096@1 3 4096@1  -> commit /t on Absent changed at 1: 3 bytes by rule 1, 3 bytes inline, receipts [], weight 5
    "#]],
    );
    check(
        &FileState::Absent,
        "long 0@1; cut 0:9000; end; stored 0; look 0@1; long 0@1; cut 0:9000; end; stored 0; look 0@1",
        expect![[r#"
            long 0@1               -> cut by rule 1
            cut 0:9000             -> store chunk 0
            end                    -> wait
            stored 0               -> recheck
            look 0@1               -> inspect
            long 0@1               -> cut by rule 1
            cut 0:9000             -> store chunk 0
            end                    -> wait
            stored 0               -> recheck
            look 0@1               -> commit /t on Absent changed at 1: 9000 bytes by rule 1, chunks [0], receipts [0], weight 78
        "#]],
    );
    check(
        &FileState::Absent,
        "short 0@1 20 0@1; short 0@1 21 0@1; short 0@1 20 0@1",
        expect![[r#"
        short 0@1 20 0@1       -> inspect
        short 0@1 21 0@1       -> inspect
        short 0@1 20 0@1       -> refuse: conflict: it keeps changing while being read: try again when its writer is done, or store its current content with --allow-growing
    "#]],
    );
}

#[test]
fn files_that_may_grow() {
    let target = Path::parse("/t").unwrap();
    let file_options = FileOptions { allow_growing: true, ..FileOptions::default() };
    let mut trace = String::new();
    for script in [
        "short 10@1 12 15@2",
        "short 0@1 12 15@2",
        "short 10@1 12 11@2",
        "long 5000@1; cut 0:5000; end; stored 0; look 9000@2",
        "long 5000@1; cut 0:4000; end; stored 0; look 4000@2",
    ] {
        let mut feeder = Script::new(&target, &FileState::Absent);
        feeder.plan.file_options = file_options.clone();
        let last = script.split("; ").map(|line| feeder.feed(line).unwrap()).last().unwrap();
        trace += &format!("{script}: {}\n", show(&last));
    }
    expect![[r#"
        short 10@1 12 15@2: commit /t on Absent changed at 1: 12 bytes by rule 1, 12 bytes inline, receipts [], weight 14
        short 0@1 12 15@2: commit /t on Absent changed at 1: 12 bytes by rule 1, 12 bytes inline, receipts [], weight 14
        short 10@1 12 11@2: inspect
        long 5000@1; cut 0:5000; end; stored 0; look 9000@2: commit /t on Absent changed at 1: 5000 bytes by rule 1, chunks [0], receipts [0], weight 78
        long 5000@1; cut 0:4000; end; stored 0; look 4000@2: inspect
    "#]].assert_eq(&trace);
}

#[test]
fn no_file_is_read_forever() {
    let target = Path::parse("/t").unwrap();
    for (size, allow_growing, want) in [
        (5000, false, 5001),
        (5000, true, 5000),
        (0, false, LARGE_FILE_SIZE_MIN),
        (0, true, LARGE_FILE_SIZE_MIN),
    ] {
        let mut script = Script::new(&target, &FileState::Absent);
        script.plan.file_options.allow_growing = allow_growing;
        let step = script.feed(&format!("long {size}@1")).unwrap();
        let UploadStep::Cut(params) = step else { panic!("{step:?}") };
        assert_eq!((params.size, params.end), (size, want));
    }
}

#[test]
fn changed_attributes_alone_create_no_version() {
    let there = present(chunk::chunk_id(b"xxx"), 3);
    let target = Path::parse("/t").unwrap();
    let mut script = Script::new(&target, &there);
    script.plan.file_options.kept = Some(Attributes::default());
    let step = script.feed("short 3@8 3 3@8").unwrap();
    let UploadStep::Commit { op, .. } = step else { panic!("{step:?}") };
    let Op::SetAttributes { attributes, .. } = *op else { panic!("{op:?}") };
    assert_eq!(attributes.modified, Nanos(8));
    let done = script.feed("committed 4").unwrap();
    assert_eq!(show(&done), "done: old version 4 of 3 bytes, 3 inline");
}
