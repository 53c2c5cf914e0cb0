//! Diagnoses and their output.

use commands::exit::Exit;
use expect_test::expect;

use super::*;

#[test]
fn a_report_suggests_remedies() {
    let findings = [
        Finding::good("clock", "in sync with the cluster"),
        Finding::bad("open files", "at most 256", "raise it"),
    ];
    let outcome = report(&findings);
    expect![[r#"
          clock       in sync with the cluster
        ! open files  at most 256
                      -> raise it
    "#]]
    .assert_eq(&outcome.text);
    assert_eq!(outcome.exit, Exit::Degraded);
    assert_eq!(outcome.json[1]["remedy"], "raise it");
    assert_eq!(report(&findings[..1]).exit, Exit::Ok);
}

#[test]
fn limits_and_clocks() {
    let is_good = |finding: Finding| finding.remedy.is_none();
    assert!(is_good(descriptors(Some((1_024, 1 << 20)))), "a node raises its own");
    assert!(!is_good(descriptors(Some((256, 256)))));
    assert!(!is_good(descriptors(None)));
    assert!(is_good(clock(PLAUSIBLE_TIME, None)));
    assert!(!is_good(clock(Millis(0), None)));
}

#[test]
fn a_clock_is_not_in_sync_with_nodes_that_disagree() {
    for (ahead_ms, want) in [(0, "in sync with the cluster"), (3_600_000, "but not with all")] {
        let mut status = client::testing::status(3);
        for (node, ahead_ms) in status.nodes.values_mut().zip([0, 0, ahead_ms]) {
            node.last.as_mut().unwrap().wall = PLAUSIBLE_TIME.plus(ahead_ms);
            node.silent_ms = Some(0);
        }
        assert!(clock(PLAUSIBLE_TIME, Some(&status)).found.ends_with(want));
    }
}

#[test]
fn a_node_of_another_protocol_is_an_unfinished_upgrade() {
    let mut status = client::testing::status(2);
    assert_eq!(versions(&status).remedy, None);
    status.nodes.get_mut(&types::NodeId(2)).unwrap().has_other_protocol = true;
    assert_eq!(versions(&status).found, "node 2 runs a release with another protocol");
}

#[test]
fn ports() {
    let held = TcpListener::bind("127.0.0.1:0").unwrap();
    assert!(port(held.local_addr().unwrap()).found.ends_with("while the node is running"));
    assert!(port("192.0.2.1:7400".parse().unwrap()).remedy.is_some(), "an address that is not local");
}

#[test]
fn a_missing_program_is_reported_without_failing() {
    let outcome_of = |tool: ExternalTool| match tool.program {
        "ffmpeg" => Err(tool.missing()),
        "tesseract" => Err(ExtractError::Crashed("it hangs".into())),
        _ => Ok(()),
    };
    let outcome = report(&previews(TOOL_SAMPLES.map(|it| (it.tool, outcome_of(it.tool))).into(), Some(2)));
    assert!(outcome.text.contains("tesseract does not work for searching inside scans and photos: it hangs"));
    assert_eq!(outcome.exit, Exit::Ok);
    assert!(
        outcome.text.contains("ffmpeg is missing: a node needs it for playing videos"),
        "{}",
        outcome.text
    );
    assert!(outcome.text.contains("Landlock ABI 2") && outcome.text.contains("a sample with pdftotext"));
    let without = report(&previews(Vec::new(), None));
    assert!(without.text.contains("decodes no files, because Landlock is not available"), "{}", without.text);
    assert_eq!(without.exit, Exit::Ok);
}
