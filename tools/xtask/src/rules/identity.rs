//! Only the `access` crate may branch on the kind of a caller's identity.
//!
//! Any crate may construct an identity; matching on or comparing one counts as authorization.

use std::ops::Range;

use crate::finding::Finding;
use crate::rust::{self, LineIndex};
use crate::tree::SourceFile;

/// Name of the rule.
pub const RULE: &str = "identity";

const CRATE: &str = "access";
/// The file that defines the type and its text form.
const HOME: &str = "libs/types/src/identity.rs";
const TYPE: &str = "Identity";

/// Checks product code in all other crates.
pub fn check(files: &[SourceFile]) -> Vec<Finding> {
    let elsewhere = |file: &&SourceFile| file.is_rust() && file.crate_name() != CRATE && file.path != HOME;
    files.iter().filter(elsewhere).flat_map(check_file).collect()
}

fn check_file(file: &SourceFile) -> Vec<Finding> {
    let code = file.product_code();
    let lines = LineIndex::new(&code);
    let decisions = variants(&code).into_iter().filter(|variant| decides(&code, variant.clone()));
    let mut lines: Vec<usize> = decisions.map(|variant| lines.line(variant.start)).collect();
    lines.dedup();
    let advice = format!("only {CRATE} may branch on an identity: ask it to authorize the caller");
    lines.into_iter().map(|line| Finding::new(RULE, &file.path, line, advice.clone())).collect()
}

/// Every `Identity::Variant`, including its leading path and trailing fields.
fn variants(code: &str) -> Vec<Range<usize>> {
    let imports =
        rust::paths(code).into_iter().filter(|path| path.segments.last().is_some_and(|s| s == TYPE));
    let mut names: Vec<String> = imports.filter_map(|import| import.alias).collect();
    names.push(TYPE.to_owned());
    names.sort();
    names.dedup();
    let variant = |name: &str, at: usize| {
        let rest = code[at + name.len()..].strip_prefix("::")?;
        // Associated functions begin with a lowercase letter.
        let is_variant = rest.starts_with(|c: char| c.is_ascii_uppercase());
        let end = code.len() - rest.trim_start_matches(|c: char| c.is_alphanumeric() || c == '_').len();
        let fields = code.len() - code[end..].trim_start().len();
        let end = if code[fields..].starts_with('(') { rust::after_bracket(code, fields) } else { end };
        is_variant.then(|| path_start(code, at)..end)
    };
    let positions =
        |name: &String| rust::positions(code, name).filter_map(|at| variant(name, at)).collect::<Vec<_>>();
    let mut variants: Vec<Range<usize>> = names.iter().flat_map(positions).collect();
    variants.sort_by_key(|variant| variant.start);
    variants
}

/// The start of the path that has a segment at `at`: before `net::`, for example.
fn path_start(code: &str, at: usize) -> usize {
    code[..at].trim_end_matches(|c: char| c.is_alphanumeric() || c == '_' || c == ':').len()
}

/// True when the variant is a pattern or an operand of a comparison.
fn decides(code: &str, variant: Range<usize>) -> bool {
    is_compared(code, variant.clone())
        || is_pattern(code, variant.end)
        || is_in_matches(&code[..variant.start])
}

fn is_compared(code: &str, Range { start, end }: Range<usize>) -> bool {
    let before = code[..start].trim_end_matches(|c: char| c.is_whitespace() || "&*".contains(c));
    let after = code[end..].trim_start();
    let is_operator = |text: Option<&str>| matches!(text, Some("==" | "!="));
    if is_operator(after.get(..2)) || is_operator(before.len().checked_sub(2).and_then(|at| before.get(at..)))
    {
        return true;
    }
    // `Some(Identity::Anonymous) == caller` compares as well.
    let wrapper = before.strip_suffix("Some(").filter(|_| after.starts_with(')'));
    wrapper.is_some_and(|outside| is_compared(code, outside.len()..code.len() - after.len() + 1))
}

/// Whether the expression that ends at `end` is a pattern or part of one.
fn is_pattern(code: &str, end: usize) -> bool {
    let rest = code[end..].trim_start();
    let end = code.len() - rest.len();
    let is_alternative = rest.starts_with('|') && !rest.starts_with("||");
    let is_let = rest.starts_with('=') && !rest.starts_with("==");
    let is_guarded = rest.starts_with("if ") && ends_with_arrow(rest);
    match rest.bytes().next() {
        _ if is_alternative || is_let || is_guarded => true,
        // Possibly part of a larger pattern, so check what follows the enclosing bracket.
        Some(b')' | b']' | b'}') => is_pattern(code, end + 1),
        Some(b',') => closing(code, end).is_some_and(|close| is_pattern(code, close)),
        _ => false,
    }
}

/// Distinguishes a match guard from an `if` statement that follows a block.
fn ends_with_arrow(guard: &str) -> bool {
    let statement = guard.find(['{', ';']).unwrap_or(guard.len());
    guard.find("=>").is_some_and(|arrow| arrow < statement)
}

/// The bracket that closes the one around `at`.
fn closing(code: &str, at: usize) -> Option<usize> {
    let mut depth = 0;
    let offset = code[at..].bytes().position(|byte| {
        depth += bracket(byte);
        depth < 0
    })?;
    Some(at + offset)
}

/// True when one of the parentheses that are open at the end of `before` belongs to `matches!`.
fn is_in_matches(before: &str) -> bool {
    let mut depth = 0;
    before.bytes().enumerate().rev().any(|(at, byte)| {
        depth += bracket(byte);
        let is_open = depth > 0;
        depth = depth.min(0);
        is_open && before[..at].ends_with("matches!")
    })
}

/// The change in nesting depth caused by this byte.
fn bracket(byte: u8) -> i32 {
    match byte {
        b'(' | b'[' | b'{' => 1,
        b')' | b']' | b'}' => -1,
        _ => 0,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::finding::expect;

    #[track_caller]
    fn check_code(code: &str, want: &[&str]) {
        let code = format!("use types::Identity;\nuse net::Identity as Who;\nfn f() {{\n{code}\n}}\n");
        expect(&check(&[SourceFile::new("cli/src/a.rs", &code)]), want);
        for path in ["access/src/lib.rs", "libs/types/src/identity.rs", "cli/src/tests.rs"] {
            expect(&check(&[SourceFile::new(path, &code)]), &[]);
        }
    }

    #[test]
    fn patterns_are_decisions() {
        for code in [
            "match caller { Identity::Anonymous => a, _ => b }",
            "match caller { Identity::Node(NodeId(id)) => a, _ => b }",
            "match caller { net::Identity::Node(_) => a, _ => b }",
            "match caller { Who::Node(_) => a, _ => b }",
            "match caller { Identity::Node(id) if id == own => a, _ => b }",
            "match caller { Identity::User(_) | Other => a, _ => b }",
            "match (caller, action) { (Identity::Node(_), _) => true, _ => false }",
            "match caller { Some(Caller { identity: Identity::User(_), .. }) if a => true, _ => false }",
            "if let Identity::Node(id) = caller {}",
            "let Some(Identity::Node(id)) = caller else { return };",
            "if matches!(caller, Identity::Node(_)) {}",
            "if !matches!((a, f(b)), (Some(Identity::Node(_)), _)) {}",
        ] {
            check_code(code, &["cli/src/a.rs:4 only access may branch on an identity"]);
        }
    }

    #[test]
    fn comparisons_are_decisions() {
        for code in [
            "if caller.identity == Identity::Anonymous {}",
            "if *caller != &Identity::Node(node) {}",
            "if net::Identity::Anonymous == caller {}",
            "if caller == types::Identity::Anonymous {}",
            "if caller == Some(Identity::Anonymous) {}",
            "if Some(&Identity::Node(node)) != caller {}",
            "let is = all.iter().any(|identity| *identity == Identity::Admin(name));",
        ] {
            check_code(code, &["cli/src/a.rs:4 only access may branch on an identity"]);
        }
    }

    #[test]
    fn constructing_an_identity_is_allowed() {
        for code in [
            "let identity = Identity::Node(NodeId(1));",
            "match role { a => Identity::User(name), b => Identity::Anonymous, _ => return }",
            "let a = match role { a => { Identity::User(name) } _ if b => { c } };\nif a == b {}",
            "issue(&Identity::User(name), HOUR) == known",
            "issue(Identity::User(name), |b| b); let c = matches!(a, B);",
            "if a { Identity::Anonymous } else { Identity::Node(id) }",
            "Caller { identity: Identity::Anonymous, cluster }",
            "identity == Identity::parse(text)",
            "if other == Peer::Identity || kind == Kind::Node {}",
            "// Identity::Node(_) => a",
        ] {
            check_code(code, &[]);
        }
        check_code("fn g() {}\n}\n#[cfg(test)]\nmod tests { fn t() { a == Identity::Anonymous; }", &[]);
    }
}
