//! The library list that `cloudsync version --licenses` prints must match this build.

use crate::finding::Finding;
use crate::libraries::{Library, render};
use crate::tree::SourceFile;

/// Name of the rule.
pub const RULE: &str = "licences";

/// The list, as it is compiled in.
pub const FILE: &str = "apps/cloudsync/src/licences.txt";

/// Compares the list with cargo's metadata.
pub fn check(files: &[SourceFile], libraries: &[Library]) -> Vec<Finding> {
    let want = render(libraries);
    match files.iter().find(|file| file.path == FILE) {
        Some(file) if file.text == want => Vec::new(),
        _ => vec![Finding::new(
            RULE,
            FILE,
            1,
            "the list of libraries is out of date: run `cargo xtask licences`",
        )],
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::finding::expect;

    #[test]
    fn an_old_list_is_found() {
        let (name, version, licence) = ("a".to_owned(), "1".to_owned(), "MIT".to_owned());
        let libraries = [Library { name, version, licence, directory: Default::default() }];
        expect(&check(&[SourceFile::new(FILE, "a 1  MIT\n")], &libraries), &[]);
        expect(&check(&[SourceFile::new(FILE, "a 0  MIT\n")], &libraries), &["run `cargo xtask licences`"]);
        expect(&check(&[], &libraries), &["run `cargo xtask licences`"]);
    }
}
