//! An operation keeps its name through all layers, so that one search shows its whole path.
//!
//! The operations are listed in the `verbs` block of docs/internals/architecture.md, one per line, as
//! `verb crate crate …`.

use super::arrows::DIAGRAM_PAGE;
use crate::finding::Finding;
use crate::markdown;
use crate::rust;
use crate::tree::SourceFile;

/// Name of the rule.
pub const RULE: &str = "verbs";

/// Checks that each listed crate has a function with the operation's name.
pub fn check(files: &[SourceFile]) -> Vec<Finding> {
    let page = files.iter().find(|file| file.path == DIAGRAM_PAGE).map_or("", |file| file.text.as_str());
    let block = markdown::block(page, "verbs");
    if block.is_empty() {
        return vec![Finding::new(RULE, DIAGRAM_PAGE, 1, "has no block that begins with ```verbs")];
    }
    block.into_iter().flat_map(|(line, row)| check_row(files, line, row)).collect()
}

fn check_row(files: &[SourceFile], line: usize, row: &str) -> Vec<Finding> {
    let words: Vec<&str> = row.split_whitespace().collect();
    let [verb, crates @ ..] = &words[..] else { return Vec::new() };
    if crates.is_empty() {
        return vec![Finding::new(RULE, DIAGRAM_PAGE, line, "write `verb crate crate …`")];
    }
    let missing = crates.iter().filter(|krate| !has_function(files, krate, verb));
    let finding = |krate: &&str| {
        let advice = format!(
            "{krate} has no function {verb}: give that name to its part of the operation, or take {krate} off the line"
        );
        Finding::new(RULE, DIAGRAM_PAGE, line, advice)
    };
    missing.map(finding).collect()
}

fn has_function(files: &[SourceFile], krate: &str, verb: &str) -> bool {
    let sources = files.iter().filter(|file| file.is_in_src() && file.crate_name() == krate);
    sources
        .filter(|file| file.text.contains(verb))
        .any(|file| rust::declared_functions(&file.product_code()).any(|name| name == verb))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::finding::expect;

    #[track_caller]
    fn check_verbs(block: &str, sources: &[(&str, &str)], want: &[&str]) {
        let page = format!("# Map\n```verbs\n{block}\n```\n");
        let sources = sources.iter().map(|(path, text)| SourceFile::new(path, text));
        let files: Vec<SourceFile> =
            std::iter::once(SourceFile::new(DIAGRAM_PAGE, &page)).chain(sources).collect();
        expect(&check(&files), want);
    }

    #[test]
    fn a_verb_is_a_function_of_its_crates() {
        let client = ("client/src/blocks.rs", "impl Blocks { pub async fn put_chunk(&self) {} }");
        let server = ("blockserver/src/lib.rs", "trait Service { fn put_chunk(&self); }");
        check_verbs("put_chunk client blockserver", &[client, server], &[]);
        let want = ["docs/internals/architecture.md:4 blockserver has no function put_chunk"];
        check_verbs("put_chunk client\nput_chunk blockserver", &[client], &want);
    }

    #[test]
    fn other_words_do_not_count_as_functions() {
        for (path, code) in [
            ("client/src/a.rs", "fn put_chunks() { put_chunk() }"),
            ("client/src/a.rs", "// fn put_chunk()"),
            ("client/src/a.rs", "#[cfg(test)]\nfn put_chunk() {}"),
            ("client/tests/a.rs", "fn put_chunk() {}"),
            ("cli/src/a.rs", "fn put_chunk() {}"),
        ] {
            check_verbs("put_chunk client", &[(path, code)], &["client has no function put_chunk"]);
        }
    }

    #[test]
    fn the_block_itself_is_checked() {
        check_verbs("", &[], &["has no block"]);
        check_verbs("put_chunk", &[], &["write `verb crate"]);
        expect(&check(&[]), &["docs/internals/architecture.md:1 has no block"]);
    }
}
