//! Goal: an event that matches no pending step panics. Method: scripts whose last line is unsolicited.

use std::panic::{AssertUnwindSafe, catch_unwind};

use super::*;

/// Runs `work` and returns its panic message.
#[track_caller]
fn message(work: impl FnOnce()) -> String {
    let payload = catch_unwind(AssertUnwindSafe(work)).expect_err("a panic");
    let text = payload.downcast_ref::<String>().map(String::as_str);
    text.or_else(|| payload.downcast_ref::<&str>().copied()).expect("a text").to_owned()
}

#[track_caller]
fn check_broken(script: &str, want: &str) {
    let target = Path::parse("/t").unwrap();
    let mut feeder = Script::new(&target, &FileState::Absent);
    let (before, last) = script.rsplit_once("; ").unwrap_or(("", script));
    before.split_terminator("; ").for_each(|line| drop(feeder.feed(line).unwrap()));
    let message = message(|| drop(feeder.feed(last)));
    assert!(message.contains(want), "{message}");
}

#[test]
fn facts_out_of_order() {
    check_broken("look 1@1", "upload to /t: unexpected Rechecked");
    check_broken("end", "unexpected Ended");
    check_broken("committed 1", "unexpected Committed");
    check_broken("long 1@1; look 1@1", "unexpected Rechecked");
    check_broken("long 5000@1; short 1@1 1 1@1", "unexpected Inspected");
    check_broken("cut 0:1", "unexpected Cut");
    check_broken("long 5000@1; look 5000@1", "unexpected Rechecked");
    check_broken("long 5000@1; cut 0:5000; end; stored 0; stored 0", "unexpected Stored");
    check_broken("short 1@1 1 1@1; committed 1; committed 1", "unexpected Committed");
}

#[test]
fn chunks_out_of_order() {
    check_broken("long 5000@1; stored 0", "unexpected receipt for chunk 0000");
    check_broken("long 5000@1; cut 0..2:2500; stored 1", "unexpected receipt for chunk 0100");
    check_broken("long 5000@1; cut 0:2500; stored 0; stored 0", "unexpected receipt for chunk 0000");
    check_broken("long 5000@1; cut 0:2500; end; end", "a file ends once");
    check_broken("long 5000@1; cut 0:2500; end; cut 1:2500", "after the end of the file");
}

#[test]
fn chunks_of_impossible_sizes() {
    check_broken("long 5000@1; cut 0:0", "cut to 0 bytes");
    check_broken("long 5000@1; cut 0:4194305", "cut to 4194305 bytes");
    check_broken("long 5000@1; cut 0:4294967295", "cut to 4294967295 bytes");
}

#[test]
fn nodes_out_of_order() {
    check_broken(
        "long 65000@1; cut 0..65:1000; end; stored 0..65; stored 0",
        "unexpected receipt for node 0000",
    );
    check_broken(
        "long 65000@1; cut 0..65:1000; end; stored 0..65; stored node; stored node",
        "unexpected Stored",
    );
}

#[test]
fn an_error_ends_the_plan() {
    let target = Path::parse("/t").unwrap();
    let mut script = Script::new(&target, &FileState::Absent);
    script.feed("long 1125899906842625@1").unwrap_err();
    assert!(message(|| drop(script.feed("long 1@1"))).contains("unexpected Inspected"));
}

#[test]
fn an_upload_begins_once() {
    let target = Path::parse("/t").unwrap();
    let mut script = Script::new(&target, &FileState::Absent);
    assert_eq!(message(|| drop(script.plan.begin())), "an upload begins once");
    script.feed("long 1125899906842625@1").unwrap_err();
    assert_eq!(message(|| drop(script.plan.begin())), "an upload begins once");
}

#[test]
fn every_chunk_of_a_tree_has_a_receipt() {
    let chunk = ChunkRef { id: id(0), size: 1 };
    let message = message(|| drop(TreePlan::new(&[chunk; 65], vec![receipt(0); 64])));
    assert!(message.contains("every chunk of a tree has a receipt"), "{message}");
}
