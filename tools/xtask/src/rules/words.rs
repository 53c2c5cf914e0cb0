//! Forbids meaningless file names, markers of unfinished work, and machine-specific paths.

use crate::finding::Finding;
use crate::rust;
use crate::tree::SourceFile;

/// Name of the rule.
pub const RULE: &str = "words";

/// This file has to spell the words.
const THIS_FILE: &str = "tools/xtask/src/rules/words.rs";

const VAGUE_NAMES: &[&str] = &["util", "utils", "common", "manager", "helper", "helpers", "misc"];
const UNFINISHED: &[&str] = &["todo!", "unimplemented!", "#[ignore", "TODO", "FIXME", "XXX"];
/// Top-level directories that hold homes and checkouts, and so differ between machines.
const PERSONAL_DIRS: &[&str] = &["root", "Users", "work"];
/// Compiles a checkout's path into a program, which the cache then hands to other checkouts.
const CHECKOUT_PATH: &str = "env!(\"CARGO_MANIFEST_DIR\")";

/// Checks file names and contents. `home` is the current user's home directory.
pub fn check(files: &[SourceFile], home: &str) -> Vec<Finding> {
    // A single-component home is either too short to search for or already listed.
    let home = home.trim_end_matches('/');
    let home = (home.matches('/').count() > 1).then(|| format!("{home}/"));
    let machine_paths: Vec<String> = PERSONAL_DIRS.iter().map(|dir| format!("/{dir}/")).chain(home).collect();
    let texts = files.iter().filter(|file| file.path != THIS_FILE && file.path != "Cargo.lock");
    let names = files.iter().filter_map(check_name);
    names.chain(texts.flat_map(|file| check_text(file, &machine_paths))).collect()
}

fn check_name(file: &SourceFile) -> Option<Finding> {
    let mut words = file.path.split(['/', '_', '-', '.']);
    let empty = words.find(|word| VAGUE_NAMES.contains(word))?;
    Some(Finding::new(
        RULE,
        &file.path,
        1,
        format!("'{empty}' says nothing: name the file after its concept"),
    ))
}

fn check_text(file: &SourceFile, machine_paths: &[String]) -> Vec<Finding> {
    let lines = file.text.lines().enumerate();
    lines
        .filter_map(|(index, line)| {
            Some(Finding::new(RULE, &file.path, index + 1, advice(line, machine_paths)?))
        })
        .collect()
}

fn advice(line: &str, machine_paths: &[String]) -> Option<String> {
    if let Some(word) = UNFINISHED.iter().find(|word| has_word(line, word)) {
        return Some(format!("'{word}': finish it or leave it out"));
    }
    if line.contains(CHECKOUT_PATH) {
        return Some("a cached program outlives its checkout: use a path relative to the package".into());
    }
    let path = machine_paths.iter().find(|path| has_word(line, path))?;
    Some(format!("'{path}' is a machine-specific path: derive it, or take it from the environment"))
}

/// Whether the line contains `word` as a whole word.
fn has_word(line: &str, word: &str) -> bool {
    let bytes = line.as_bytes();
    line.match_indices(word).any(|(at, _)| {
        let end = at + word.len();
        let ends_word = !rust::is_word(bytes[end - 1]) || bytes.get(end).is_none_or(|&b| !rust::is_word(b));
        let starts_word = at == 0 || !(rust::is_word(bytes[at - 1]) || bytes[at - 1] == b'.');
        starts_word && ends_word
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::finding::expect;

    #[track_caller]
    fn check_one(path: &str, text: &str, want: &[&str]) {
        expect(&check(&[SourceFile::new(path, text)], "/home/anna"), want);
    }

    #[test]
    fn names_say_something() {
        for path in ["kv/src/utils.rs", "kv/common/a.rs", "kv/src/disk_helpers.rs", "scripts/misc.sh"] {
            check_one(path, "", &["says nothing"]);
        }
        for path in ["kv/src/commit.rs", "docs/commons.md", "chaos/src/uncommon.rs"] {
            check_one(path, "", &[]);
        }
    }

    #[test]
    fn nothing_is_left_for_later() {
        check_one("a.rs", "x\n    todo!()\n", &["a.rs:2 'todo!'"]);
        check_one("a.rs", "#[ignore = \"slow\"]", &["#[ignore"]);
        check_one("a.sh", "# FIXME: later", &["FIXME"]);
        check_one("a.md", "(TODO)", &["TODO"]);
        check_one("a.sh", "mktemp /tmp/a.XXXXXX", &[]);
        check_one("a.rs", "let todo = my_todo!(); // todos", &[]);
    }

    #[test]
    fn machine_specific_paths_are_forbidden() {
        for path in ["root", "Users", "work"].map(|dir| format!("/{dir}/")) {
            check_one("a.sh", &format!("cd {path}x"), &[&path]);
            check_one("a.rs", &format!("// chroot{path}x .{path}x"), &[]);
            check_one("Cargo.lock", &path, &[]);
        }
        check_one("a.rs", CHECKOUT_PATH, &["outlives its checkout"]);
        check_one("a.sh", "cd /home/anna/x", &["/home/anna/"]);
        check_one("a.rs", "Path::parse(\"/home/berta/x\")", &[]);
        expect(&check(&[SourceFile::new("a.sh", "cd /x")], "/"), &[]);
    }
}
