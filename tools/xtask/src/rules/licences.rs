//! The library list that `cloudsync version --licenses` prints must match this build.

use crate::finding::Finding;
use crate::libraries::{Library, render};
use crate::tree::SourceFile;

/// Name of the rule.
pub const RULE: &str = "licences";

/// Each program's package, and its list as it is compiled in.
pub const LISTS: [(&str, &str); 2] = [
    ("cloudsync", "apps/cloudsync/src/licences.txt"),
    ("cloudsync-desktop", "apps/desktop/src/licences.txt"),
];

/// Compares the list at `path` with cargo's metadata.
pub fn check(files: &[SourceFile], path: &str, libraries: &[Library]) -> Vec<Finding> {
    let want = render(libraries);
    match files.iter().find(|file| file.path == path) {
        Some(file) if file.text == want => Vec::new(),
        _ => vec![Finding::new(
            RULE,
            path,
            1,
            "the list of libraries is out of date: run `cargo xtask licences`",
        )],
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::finding::expect;

    const FILE: &str = "licences.txt";

    #[test]
    fn an_old_list_is_found() {
        let (name, version, licence) = ("a".to_owned(), "1".to_owned(), "MIT".to_owned());
        let libraries = [Library { name, version, licence, directory: Default::default() }];
        expect(&check(&[SourceFile::new(FILE, "a 1  MIT\n")], FILE, &libraries), &[]);
        expect(
            &check(&[SourceFile::new(FILE, "a 0  MIT\n")], FILE, &libraries),
            &["run `cargo xtask licences`"],
        );
        expect(&check(&[], FILE, &libraries), &["run `cargo xtask licences`"]);
    }
}
