//! Forbids dependency cycles between the files of a crate.
//!
//! No file in a cycle can be understood, tested or moved alone. Declaring a module or re-exporting its names
//! is not a dependency.

mod graph;
mod modules;

use graph::{FileEdge, Graph};

use crate::finding::Finding;
use crate::tree::SourceFile;

/// Name of the rule.
pub const RULE: &str = "circles";

const THIS_FILE: &str = "tools/xtask/src/rules/circles.rs";

/// Tolerated edges that close a cycle. The list may only shrink.
const KNOWN: &[(&str, &str)] = &[];

/// Checks every crate.
pub fn check(files: &[SourceFile]) -> Vec<Finding> {
    check_with(files, KNOWN)
}

fn check_with(files: &[SourceFile], known: &[(&str, &str)]) -> Vec<Finding> {
    let graph = Graph::new(modules::edges(files));
    let is_known = |edge: &FileEdge| known.iter().any(|(from, to)| *from == edge.from && *to == edge.to);
    let others = graph.without(is_known);
    let stale = known.iter().filter(|(from, to)| !graph.has(from, to) || others.route(to, from).is_none());
    let stale = stale.map(|(from, to)| {
        let advice = format!("{from} -> {to} no longer closes a cycle: take it off the list");
        Finding::new(RULE, THIS_FILE, 1, advice)
    });
    others.cycles().iter().map(|cycle| finding(cycle)).chain(stale).collect()
}

/// Reports a cycle at the source of its first edge.
fn finding(cycle: &[FileEdge]) -> Finding {
    let steps: Vec<String> = cycle.iter().map(|edge| format!("{}:{}", edge.from, edge.line)).collect();
    let (first, route) = (&cycle[0], steps.join(" -> "));
    let advice = format!(
        "{route} -> {} is a cycle: move the shared code into a module that both can import",
        first.from
    );
    Finding::new(RULE, &first.from, first.line, advice)
}

#[cfg(test)]
mod tests;
