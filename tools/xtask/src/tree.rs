//! The workspace's files.

use std::ops::Range;
use std::path::Path;

use crate::rust::{self, TestCode};

/// The top-level directories that hold several crates.
const GROUPS: [&str; 7] = ["apps/", "desktop/", "engines/", "libs/", "server/", "tests/", "tools/"];

/// One file. Paths use `/` and are relative to the workspace root.
#[derive(Clone, Debug)]
pub struct SourceFile {
    /// For example `engines/kv/src/lib.rs`.
    pub path: String,
    /// The content; empty for a file that is not text.
    pub text: String,
    /// For Rust: the text with comments, strings and characters blanked. Otherwise empty.
    pub code: String,
    /// The test-only parts; a single range if the whole file is test code.
    test_ranges: Vec<Range<usize>>,
}

impl SourceFile {
    /// A file with this content.
    pub fn new(path: &str, text: &str) -> Self {
        let code = if path.ends_with(".rs") { rust::strip(text) } else { String::new() };
        let mut file = Self { path: path.to_owned(), text: text.to_owned(), code, test_ranges: Vec::new() };
        if file.is_named_as_test() {
            file.mark_as_test();
        } else {
            file.test_ranges = rust::regions(&file.code).into_iter().map(|region| region.range).collect();
        }
        file
    }

    /// The directory of the file's crate, such as `raft` or `libs/env`.
    pub fn crate_directory(&self) -> &str {
        let depth = if GROUPS.iter().any(|group| self.path.starts_with(group)) { 1 } else { 0 };
        self.path.match_indices('/').nth(depth).map_or("", |(end, _)| &self.path[..end])
    }

    /// The file's crate: the name of its directory.
    pub fn crate_name(&self) -> &str {
        self.crate_directory().rsplit('/').next().unwrap_or_default()
    }

    /// The path below the crate's directory, such as `src/lib.rs`.
    pub fn path_in_crate(&self) -> &str {
        self.path[self.crate_directory().len()..].trim_start_matches('/')
    }

    /// True for Rust source.
    pub fn is_rust(&self) -> bool {
        self.path.ends_with(".rs")
    }

    /// Whether it is in its crate's `src` directory.
    pub fn is_in_src(&self) -> bool {
        self.is_rust() && self.path_in_crate().starts_with("src/")
    }

    /// The file name.
    pub fn name(&self) -> &str {
        self.path.rsplit('/').next().unwrap_or_default()
    }

    /// The directory that holds the modules that this file declares.
    pub fn module_directory(&self) -> &str {
        let own = self.path.strip_suffix(".rs").unwrap_or(&self.path);
        let around = own.rsplit_once('/').map_or("", |(around, _)| around);
        if matches!(self.name(), "lib.rs" | "main.rs" | "mod.rs") { around } else { own }
    }

    /// Whether the whole file is outside the product: tests, test fixtures and examples.
    pub fn is_test(&self) -> bool {
        self.test_ranges.contains(&(0..self.text.len()))
    }

    /// The product code, with everything else blanked.
    pub fn product_code(&self) -> String {
        blank(&self.code, &self.test_ranges)
    }

    /// The product text, with everything else blanked.
    pub fn product_text(&self) -> String {
        blank(&self.text, &self.test_ranges)
    }

    /// The text that only tests need.
    pub fn test_text(&self) -> impl Iterator<Item = &str> {
        self.test_ranges.iter().map(|range| &self.text[range.clone()])
    }

    fn is_named_as_test(&self) -> bool {
        let is_below =
            |directory: &str| self.path_in_crate().split('/').rev().skip(1).any(|part| part == directory);
        let is_named = matches!(self.name(), "tests.rs" | "conformance.rs" | "testing.rs");
        self.is_rust() && (is_named || is_below("tests") || is_below("examples"))
    }

    fn mark_as_test(&mut self) {
        self.test_ranges = std::iter::once(0..self.text.len()).collect();
    }
}

fn blank(text: &str, ranges: &[Range<usize>]) -> String {
    let mut bytes = text.as_bytes().to_vec();
    for range in ranges {
        bytes[range.clone()].iter_mut().filter(|byte| **byte != b'\n').for_each(|byte| *byte = b' ');
    }
    String::from_utf8(bytes).expect("whole characters are blanked")
}

/// Marks files as tests if their module, or an ancestor, is declared behind `#[cfg(test)]`.
fn mark_declared_tests(files: &mut [SourceFile]) {
    let declared = |file: &SourceFile| {
        let directory = file.module_directory().to_owned();
        let modules = rust::regions(&file.code).into_iter().filter_map(|TestCode { module, .. }| module);
        modules.map(|module| format!("{directory}/{module}")).collect::<Vec<_>>()
    };
    for module in files.iter().flat_map(declared).collect::<Vec<_>>() {
        let belongs =
            |path: &str| path.strip_prefix(&module).is_some_and(|rest| rest.starts_with(['.', '/']));
        files.iter_mut().filter(|file| belongs(&file.path)).for_each(SourceFile::mark_as_test);
    }
}

/// Replaces a third-party library, so the rules do not apply.
const STAND_IN: &str = "engines/kv/librocksdb-sys";

/// Reads all files below `root` except `.git`, files matched by `.gitignore`, and that library, sorted by
/// path.
///
/// Does not use git, so exported trees and untracked files are checked too.
pub fn load(root: &Path) -> Result<Vec<SourceFile>, String> {
    let ignored = Ignored::parse(&std::fs::read_to_string(root.join(".gitignore")).unwrap_or_default());
    let mut files = Vec::new();
    walk(root, "", &ignored, &mut files)?;
    files.sort_by(|a, b| a.path.cmp(&b.path));
    mark_declared_tests(&mut files);
    Ok(files)
}

fn walk(
    root: &Path,
    relative_path: &str,
    ignored: &Ignored,
    files: &mut Vec<SourceFile>,
) -> Result<(), String> {
    let directory = root.join(relative_path);
    let problem = |e: std::io::Error| format!("cannot read {}: {e}", directory.display());
    for entry in std::fs::read_dir(&directory).map_err(problem)? {
        let entry = entry.map_err(problem)?;
        let name = entry.file_name().to_string_lossy().into_owned();
        let path = if relative_path.is_empty() { name } else { format!("{relative_path}/{name}") };
        let kind = entry.file_type().map_err(problem)?;
        if ignored.matches(&path) || path == STAND_IN {
            continue;
        } else if kind.is_dir() {
            walk(root, &path, ignored, files)?;
        } else if kind.is_file() {
            match std::fs::read(entry.path()) {
                Ok(bytes) => {
                    files.push(SourceFile::new(&path, &String::from_utf8(bytes).unwrap_or_default()))
                }
                // Removed during the scan.
                Err(e) if e.kind() == std::io::ErrorKind::NotFound => {}
                Err(e) => return Err(format!("cannot read {path}: {e}")),
            }
        }
    }
    Ok(())
}

/// The three shapes of `.gitignore` lines that this repository uses: `/path`, `*.ending` and `name/`.
struct Ignored {
    paths: Vec<String>,
    endings: Vec<String>,
    names: Vec<String>,
}

impl Ignored {
    fn parse(text: &str) -> Self {
        let mut ignored = Self { paths: vec![".git".to_owned()], endings: Vec::new(), names: Vec::new() };
        for line in text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#')) {
            match (line.strip_prefix('/'), line.strip_prefix('*')) {
                (Some(path), _) => ignored.paths.push(path.trim_end_matches('/').to_owned()),
                (_, Some(ending)) => ignored.endings.push(ending.to_owned()),
                _ => ignored.names.push(line.trim_end_matches('/').to_owned()),
            }
        }
        ignored
    }

    fn matches(&self, path: &str) -> bool {
        let name = path.rsplit('/').next().unwrap_or_default();
        self.paths.iter().any(|p| p == path)
            || self.endings.iter().any(|ending| name.ends_with(ending))
            || self.names.iter().any(|n| n == name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ignored_shapes() {
        let ignored = Ignored::parse("# made here\n/target\n*.log\nnode_modules/\n");
        for path in [".git", "target", "a/b.log", "web/node_modules"] {
            assert!(ignored.matches(path), "{path}");
        }
        for path in ["a/target", "a/log.rs", ".gitignore", "node_modules.md"] {
            assert!(!ignored.matches(path), "{path}");
        }
    }

    #[test]
    fn a_file_knows_its_crate() {
        let file = SourceFile::new("kv/src/real.rs", "a /* b */");
        assert_eq!((file.crate_name(), file.name(), file.is_in_src()), ("kv", "real.rs", true));
        assert!(!SourceFile::new("kv/tests/src.rs", "").is_in_src());
        let grouped = SourceFile::new("tests/sim/src/run.rs", "fn a() {}");
        assert_eq!((grouped.crate_name(), grouped.is_in_src(), grouped.is_test()), ("sim", true, false));
        assert_eq!(file.code, "a        ");
        assert_eq!(file.module_directory(), "kv/src/real");
        assert_eq!(SourceFile::new("kv/src/lib.rs", "").module_directory(), "kv/src");
    }

    #[test]
    fn product_and_test_code_are_distinguished() {
        let file = SourceFile::new("kv/src/a.rs", "/// A.\nfn a() {}\n#[cfg(test)]\nfn b() { \"I-GC\" }\n");
        assert_eq!(file.product_code().trim(), "fn a() {}");
        assert_eq!(file.product_text().trim(), "/// A.\nfn a() {}");
        assert_eq!(file.test_text().collect::<Vec<_>>(), ["#[cfg(test)]\nfn b() { \"I-GC\" }"]);
        for (path, is_test) in [
            ("kv/src/a.rs", false),
            ("kv/src/tests.rs", true),
            ("kv/src/tests/a.rs", true),
            ("kv/tests/a/mod.rs", true),
            ("kv/src/conformance.rs", true),
            ("net/src/testing.rs", true),
            ("net/examples/a.rs", true),
            ("net/src/latest.rs", false),
            ("net/src/testing/a.rs", false),
        ] {
            assert_eq!(SourceFile::new(path, "fn a() {}").is_test(), is_test, "{path}");
        }
        assert!(SourceFile::new("kv/src/golden.rs", "//! Bytes.\n#![cfg(test)]\n").is_test());
    }

    #[test]
    fn a_module_declared_for_tests_is_test_code() {
        let lib = "#[cfg(test)]\nmod refusals;\n#[cfg(test)]\npub(crate) mod deep;\nmod a;\n";
        let paths = ["net/src/refusals.rs", "net/src/deep/b.rs", "net/src/a.rs", "net/src/refusals_of.rs"];
        let mut files: Vec<SourceFile> = paths.iter().map(|path| SourceFile::new(path, "x")).collect();
        files.push(SourceFile::new("net/src/lib.rs", lib));
        mark_declared_tests(&mut files);
        let tests: Vec<bool> = files.iter().map(SourceFile::is_test).collect();
        assert_eq!(tests, [true, true, false, false, false]);
    }
}
