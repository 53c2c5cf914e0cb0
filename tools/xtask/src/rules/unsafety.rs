//! Unsafe code is confined to a few files, and every use is justified.

use crate::finding::Finding;
use crate::rust::{self, LineIndex};
use crate::tree::SourceFile;

/// Name of the rule.
pub const RULE: &str = "unsafe";

/// The files allowed to use it. The list grows only for a new operating system.
const FILES: &[&str] = &[
    "libs/chunk/src/erasure/kernel.rs",
    "libs/env/src/disk/real.rs",
    "libs/env/src/disk/real/entry.rs",
    "libs/env/src/disk/real/inherit.rs",
    "libs/env/src/memory.rs",
    "libs/env/src/process.rs",
    "libs/env/src/process/linux.rs",
    "libs/env/src/process/unix.rs",
    "libs/env/src/windows/files.rs",
    "libs/env/src/windows/inherit.rs",
    "libs/env/src/windows/pipe.rs",
    "libs/env/src/windows/process.rs",
    "libs/env/src/windows/shell.rs",
    "libs/env/src/windows/stores.rs",
    "libs/env/src/windows/tray.rs",
    "libs/env/src/windows/volume.rs",
    "engines/kv/src/rocks.rs",
];

const THIS_FILE: &str = "tools/xtask/src/rules/unsafety.rs";

/// Maximum number of lines between a justification and its `unsafe`.
const REASON_LINES_MAX: usize = 6; // A reason of three lines, above attributes and the head of a statement.

/// Looks for the keyword, in tests as well.
pub fn check(files: &[SourceFile]) -> Vec<Finding> {
    check_with(files, FILES)
}

fn check_with(files: &[SourceFile], allowed: &[&str]) -> Vec<Finding> {
    let positions: Vec<(&SourceFile, Vec<usize>)> =
        files.iter().filter(|file| file.is_rust()).map(|file| (file, positions(file))).collect();
    let stale = allowed
        .iter()
        .filter(|path| !positions.iter().any(|(file, lines)| file.path == **path && !lines.is_empty()));
    let stale = stale.map(|path| {
        let advice = format!("{path} has nothing unsafe: take it off the list");
        Finding::new(RULE, THIS_FILE, 1, advice)
    });
    let found = positions
        .iter()
        .flat_map(|(file, lines)| lines.iter().filter_map(|line| judge(file, *line, allowed)));
    found.chain(stale).collect()
}

/// The lines that contain the keyword.
fn positions(file: &SourceFile) -> Vec<usize> {
    let lines = LineIndex::new(&file.code);
    rust::positions(&file.code, "unsafe").map(|at| lines.line(at)).collect()
}

fn judge(file: &SourceFile, line: usize, allowed: &[&str]) -> Option<Finding> {
    let advice = if !allowed.contains(&file.path.as_str()) {
        "this file may not use `unsafe`: use what env, chunk or kv offer"
    } else if !has_reason(file, line) {
        "say above it in a comment why this is sound: `// SAFETY: …`"
    } else {
        return None;
    };
    Some(Finding::new(RULE, &file.path, line, advice))
}

fn has_reason(file: &SourceFile, line: usize) -> bool {
    let is_reason = |text: &str| {
        text.split_once("//").is_some_and(|(_, comment)| {
            comment.contains("SAFETY:") || comment.trim_start_matches('/').trim() == "# Safety"
        })
    };
    let first = line.saturating_sub(1 + REASON_LINES_MAX);
    file.text.lines().take(line).skip(first).any(is_reason)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::finding::expect;

    #[track_caller]
    fn check_text(path: &str, text: &str, want: &[&str]) {
        expect(&check_with(&[SourceFile::new(path, text)], &["kv/src/rocks.rs"]), want);
    }

    #[test]
    fn a_justification_must_precede_it() {
        let path = "kv/src/rocks.rs";
        check_text(path, "// SAFETY: it outlives us.\nlet a =\n    unsafe { b() };", &[]);
        check_text(path, "unsafe { b() } // SAFETY: no pointers.", &[]);
        check_text(path, "/// # Safety\n///\n/// Needs AVX2.\n#[inline]\nunsafe fn a() {}", &[]);
        check_text(path, "unsafe { b() }", &["kv/src/rocks.rs:1 say above it"]);
        check_text(path, "unsafe impl Send for A {}", &["rocks.rs:1 say above it"]);
        check_text(path, "unsafe extern \"C\" {}", &["rocks.rs:1 say above it"]);
        check_text(path, "unsafe { \"SAFETY:\" }", &["rocks.rs:1 say above it"]);
        let far = format!("// SAFETY: once.\n{}unsafe {{ b() }}", "\n".repeat(6));
        check_text(path, &far, &["rocks.rs:8 say above it"]);
        check_text(path, &far.replacen("\n\n", "\n", 1), &[]);
    }

    #[test]
    fn unlisted_files_may_not_use_it() {
        let known = "// SAFETY: a.\nunsafe { b() }";
        let files = |path| [SourceFile::new("kv/src/rocks.rs", known), SourceFile::new(path, known)];
        expect(
            &check_with(&files("kv/src/a.rs"), &["kv/src/rocks.rs"]),
            &["kv/src/a.rs:2 this file may not"],
        );
        expect(&check_with(&files("kv/src/tests.rs"), &["kv/src/rocks.rs"]), &["this file may not"]);
        expect(&check_with(&files("kv/a.md"), &["kv/src/rocks.rs"]), &[]);
    }

    #[test]
    fn the_list_only_shrinks() {
        check_text(
            "kv/src/rocks.rs",
            "// unsafe\nfn a() { is_unsafe() }",
            &["kv/src/rocks.rs has nothing unsafe"],
        );
        check_text("kv/src/a.rs", "", &["take it off the list"]);
    }
}
