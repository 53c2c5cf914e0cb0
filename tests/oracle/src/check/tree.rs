//! I-TREE: always a tree. Pure.

use std::collections::BTreeSet;

use proto::namespace::{Entry, Kind};
use types::Path;

use crate::replay::Tree;
use crate::survey::Survey;
use crate::verdict::{CheckResult, Invariant};

/// I-TREE: every record is valid for the tree it applies to. In listings, names and inodes are unique and
/// parent directories exist.
pub fn always_a_tree(survey: &Survey) -> CheckResult {
    let mut verdict = CheckResult::new(Invariant::Tree, "always a tree");
    verdict.exercised = (survey.journal.len() + survey.tree.len()) as u64;
    verdict.violations = Tree::after(survey.root, &survey.journal).1;
    for listing in [&survey.early_tree, &survey.tree] {
        verdict.violations.extend(listing_violations(survey, listing));
    }
    verdict
}

fn listing_violations(survey: &Survey, listing: &[(Path, Entry)]) -> Vec<String> {
    let dirs = listing.iter().filter(|(_, entry)| entry.kind == Kind::Dir).map(|(path, _)| path.clone());
    let dirs: BTreeSet<Path> = dirs.chain([Path::root()]).collect();
    let mut inodes = BTreeSet::from([survey.root]);
    let mut names = BTreeSet::new();
    let mut listing_violations = Vec::new();
    for (path, entry) in listing {
        if !names.insert(path) {
            listing_violations.push(format!("{path} is listed twice"));
        }
        if !inodes.insert(entry.inode) {
            listing_violations.push(format!("inode {} at {path} is in the tree twice", entry.inode));
        }
        if path.split_last().is_none_or(|(parent, _)| !dirs.contains(&parent)) {
            listing_violations.push(format!("{path} has no parent directory"));
        }
    }
    listing_violations
}
