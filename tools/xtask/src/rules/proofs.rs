//! Every invariant in docs/internals/invariants.md must be cited by a test, an `oracle` checker or a script.

use std::collections::BTreeSet;

use super::invariants::{PAGE, citations};
use crate::finding::Finding;
use crate::tree::SourceFile;

/// Name of the rule.
pub const RULE: &str = "proofs";

/// Compares the headings of the page with the checkers' citations. A page that is missing is reported by
/// `invariants`.
pub fn check(files: &[SourceFile]) -> Vec<Finding> {
    let cited: BTreeSet<&str> =
        files.iter().flat_map(checkers).flat_map(str::lines).flat_map(cited_invariants).collect();
    let page = files.iter().find(|file| file.path == PAGE).map_or("", |page| page.text.as_str());
    let headings = page.lines().enumerate().filter(|(_, line)| line.starts_with("## "));
    let defined = headings.filter_map(|(index, line)| Some((index + 1, *citations(line).first()?)));
    let finding = |(line, id)| {
        let advice = format!("no test and no checker cites {id}: name it in the one that would fail");
        Finding::new(RULE, PAGE, line, advice)
    };
    defined.filter(|(_, id)| !cited.contains(id)).map(finding).collect()
}

/// The parts of a file that run checks. Excludes examples and the tests of these rules, whose citations are
/// only samples.
fn checkers(file: &SourceFile) -> Vec<&str> {
    let is_checker =
        file.path.starts_with("tests/oracle/src/check") || file.path == "tests/oracle/src/survey.rs";
    let is_end_to_end = file.path.starts_with("tests/e2e/test_");
    if is_end_to_end || (is_checker && file.is_rust()) {
        vec![&file.text]
    } else if file.crate_name() == "xtask" || file.path.contains("/examples/") {
        Vec::new()
    } else {
        file.test_text().collect()
    }
}

/// The invariants that a line cites. A step such as `I-DISK-1` also counts for its parent.
fn cited_invariants(line: &str) -> impl Iterator<Item = &str> {
    citations(line)
        .into_iter()
        .map(|id| id.trim_end_matches(|c: char| c.is_ascii_digit()).trim_end_matches('-'))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::finding::expect;

    #[track_caller]
    fn check_cited(path: &str, text: &str, is_proof: bool) {
        let page = SourceFile::new(PAGE, "# Invariants\n\n## I-GC: nothing is lost\n\nLike I-LIN.\n");
        let want: &[&str] = if is_proof {
            &[]
        } else {
            &["docs/internals/invariants.md:3 no test and no checker cites I-GC"]
        };
        expect(&check(&[page, SourceFile::new(path, text)]), want);
    }

    #[test]
    fn a_test_that_runs_is_a_proof() {
        check_cited("kv/src/tests.rs", "//! Goal: I-GC holds.", true);
        check_cited("kv/tests/a.rs", "/// I-GC-1.\n#[test]\nfn a() {}", true);
        check_cited("kv/src/a.rs", "#[cfg(test)]\nmod tests {\n    // I-GC\n}", true);
        check_cited("kv/src/conformance.rs", "// I-GC", true);
        check_cited("tests/oracle/src/check.rs", "//! Checks I-GC.", true);
        check_cited("tests/oracle/src/check/tree.rs", "//! Checks I-GC.", true);
        check_cited("tests/oracle/src/survey.rs", "// I-GC", true);
        check_cited("tests/e2e/test_space.py", "# I-GC", true);
    }

    #[test]
    fn code_that_does_not_run_is_not_a_proof() {
        check_cited("kv/src/a.rs", "// Keeps I-GC.\n#[cfg(test)]\nmod tests { }", false);
        check_cited("kv/src/tests.rs", "// I-GCX, I-LIN", false);
        check_cited("tests/oracle/src/worker.rs", "// I-GC", false);
        check_cited("net/examples/a.rs", "// I-GC", false);
        check_cited("xtask/src/rules/tests.rs", "// I-GC", false);
        check_cited("docs/tests.md", "I-GC", false);
    }
}
