//! No logic may depend on an error's message. Use its kind and code, so that messages can be reworded.

use std::ops::Range;

use crate::finding::Finding;
use crate::rust::{self, LineIndex};
use crate::tree::SourceFile;

/// Name of the rule.
pub const RULE: &str = "sentences";

/// The accessor for an error's message.
const ACCESSOR: &str = ".message()";
/// String tests that imply a decision.
const STRING_TESTS: &[&str] =
    &[".contains(", ".starts_with(", ".ends_with(", ".find(", ".strip_prefix(", ".strip_suffix(", "==", "!="];

/// Checks product code. Tests may assert on messages.
pub fn check(files: &[SourceFile]) -> Vec<Finding> {
    files.iter().filter(|file| file.is_rust()).flat_map(check_file).collect()
}

fn check_file(file: &SourceFile) -> Vec<Finding> {
    let code = file.product_code();
    let lines = LineIndex::new(&code);
    let accesses = code.match_indices(ACCESSOR).map(|(at, _)| start_of(&code, at)..at + ACCESSOR.len());
    let accesses: Vec<Range<usize>> = accesses.collect();
    let named = accesses.iter().flat_map(|access| uses(&code, access));
    let mut found: Vec<usize> = accesses
        .iter()
        .cloned()
        .chain(named)
        .filter(|access| decides(&code, access))
        .map(|access| lines.line(access.end))
        .collect();
    found.sort_unstable();
    found.dedup();
    let advice = "this branches on an error's message: give the error a code (libs/types/src/error_code.rs)";
    found.into_iter().map(|line| Finding::new(RULE, &file.path, line, advice)).collect()
}

/// The start of the expression whose message is read.
fn start_of(code: &str, end: usize) -> usize {
    code[..end].trim_end_matches(|c: char| c.is_alphanumeric() || "_.:".contains(c)).len()
}

/// Uses of a variable bound to the message, up to the end of its block.
fn uses(code: &str, access: &Range<usize>) -> Vec<Range<usize>> {
    let variable = || {
        let before = code[..access.start].trim_end().strip_suffix('=')?.trim_end();
        let name = &before[start_of(before, before.len())..];
        let is_declared = before[..before.len() - name.len()].trim_end().ends_with("let");
        (is_declared && code[access.end..].starts_with(';')).then_some(name)
    };
    let Some(name) = variable() else { return Vec::new() };
    let block = &code[access.end..end_of_block(code, access.end)];
    rust::positions(block, name).map(|at| access.end + at..access.end + at + name.len()).collect()
}

fn end_of_block(code: &str, from: usize) -> usize {
    let mut depth = 0;
    let end = code[from..].bytes().position(|byte| {
        depth += i32::from(byte == b'{') - i32::from(byte == b'}');
        depth < 0
    });
    end.map_or(code.len(), |end| from + end)
}

fn decides(code: &str, access: &Range<usize>) -> bool {
    let (before, after) =
        (code[..access.start].trim_end_matches(['&', '*', ' ', '\n']), code[access.end..].trim_start());
    STRING_TESTS.iter().any(|question| after.starts_with(question))
        || ["==", "!="].iter().any(|operator| before.ends_with(operator))
        || (before.ends_with("match") && after.starts_with('{'))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::finding::expect;

    #[track_caller]
    fn check_code(code: &str, want: &[&str]) {
        let code = format!("fn f() {{\n{code}\n}}\nfn g(message: &str) -> bool {{ message == \"a\" }}\n");
        expect(&check(&[SourceFile::new("client/src/a.rs", &code)]), want);
        expect(&check(&[SourceFile::new("client/src/tests.rs", &code)]), &[]);
    }

    #[test]
    fn branching_on_a_message_is_forbidden() {
        for code in [
            "if e.message() == OLD {}",
            "if OLD != e.message() {}",
            "if e.kind() == Kind::Denied && e.message().contains(AGAIN) {}",
            "if all.iter().any(|known| error.message()\n.ends_with(known)) {}",
            "match error.message() { OLD => a, _ => b }",
            "let message = error.message(); let named = all.find(|known| message.ends_with(known));",
        ] {
            check_code(code, &["client/src/a.rs:"]);
        }
    }

    #[test]
    fn displaying_a_message_is_allowed() {
        for code in [
            "println!(\"{}\", e.message());",
            "Error::denied(e.message())",
            "let message = error.message(); if message.len() > 5 {}",
            "match Error::denied(e.message()) { a => b }",
            "if error.message().is_none() {}",
            "// e.message() == OLD",
            "if e.code() == Some(ErrorCode::ReceiptIsOld) {}",
        ] {
            check_code(code, &[]);
        }
    }
}
