//! Forbids dependency cycles between the files of a crate.
//!
//! No file in a cycle can be understood, tested or moved alone. Declaring a module or re-exporting its names
//! is not a dependency.

mod graph;
mod modules;

use graph::{Arrow, Graph};

use crate::finding::Finding;
use crate::tree::SourceFile;

/// Name of the rule.
pub const RULE: &str = "circles";

const ITSELF: &str = "xtask/src/rules/circles.rs";

/// Tolerated edges that close a cycle. The list may only shrink.
const KNOWN: &[(&str, &str)] = &[];

/// Checks every crate.
pub fn check(files: &[SourceFile]) -> Vec<Finding> {
    check_with(files, KNOWN)
}

fn check_with(files: &[SourceFile], known: &[(&str, &str)]) -> Vec<Finding> {
    let graph = Graph::new(modules::arrows(files));
    let is_known = |arrow: &Arrow| known.iter().any(|(from, to)| *from == arrow.from && *to == arrow.to);
    let others = graph.without(is_known);
    let stale = known.iter().filter(|(from, to)| !graph.has(from, to) || others.route(to, from).is_none());
    let stale = stale.map(|(from, to)| {
        let advice = format!("{from} -> {to} closes no circle any more: take it off the list");
        Finding::new(RULE, ITSELF, 1, advice)
    });
    others.circles().iter().map(|circle| finding(circle)).chain(stale).collect()
}

/// Reports a cycle at the source of its first edge.
fn finding(circle: &[Arrow]) -> Finding {
    let steps: Vec<String> = circle.iter().map(|arrow| format!("{}:{}", arrow.from, arrow.line)).collect();
    let (first, route) = (&circle[0], steps.join(" -> "));
    let advice = format!("{route} -> {} is a circle: move what both need below both", first.from);
    Finding::new(RULE, &first.from, first.line, advice)
}

#[cfg(test)]
mod tests;
