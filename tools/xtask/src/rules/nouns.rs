//! A glossary term names one type, and no crate exports a type under a name that another crate exports.
//!
//! When two types share a name, every reader first has to work out which one is meant.

use std::collections::{BTreeMap, BTreeSet};

use super::arrows;
use crate::finding::Finding;
use crate::markdown;
use crate::rust;
use crate::tree::SourceFile;

/// Name of the rule.
pub const RULE: &str = "nouns";

const GLOSSARY: &str = "docs/reference/glossary.md";

/// Names that several crates export. `Config` is qualified by its crate by convention; the others should be renamed and
/// removed from this list.
const EXEMPT: &str = "Config Change Content Op Role";

/// Their types are public only because two programs share them.
const PROGRAM_PARTS: [&str; 3] = ["commands", "daemon", "device"];

/// Where a type is defined.
struct Definition<'a> {
    file: &'a SourceFile,
    line: usize,
}

/// Compares the product's types with the glossary and with each other.
pub fn check(files: &[SourceFile]) -> Vec<Finding> {
    let Some(page) = files.iter().find(|file| file.path == GLOSSARY) else {
        return vec![Finding::new(RULE, GLOSSARY, 1, "is missing; it says what the words mean")];
    };
    let nouns = nouns(&page.text);
    let types = types(files);
    types
        .iter()
        .flat_map(|(name, definitions)| {
            if nouns.contains(name) { shared(name, definitions) } else { redefined(name, definitions, files) }
        })
        .collect()
}

/// The glossary's bold terms, converted to type names.
fn nouns(glossary: &str) -> BTreeSet<String> {
    let words = markdown::first_cells(glossary).flat_map(markdown::bold).flat_map(|words| words.split('/'));
    words.map(camel_case).collect()
}

fn camel_case(words: &str) -> String {
    let capitalized = |word: &str| word[..1].to_uppercase() + &word[1..];
    words.split([' ', '-']).filter(|word| !word.is_empty()).map(capitalized).collect()
}

/// All product types by name. Lower crates come first, because their names take precedence.
fn types(files: &[SourceFile]) -> BTreeMap<String, Vec<Definition<'_>>> {
    let crates = arrows::crates_bottom_up(files);
    let height = |file: &SourceFile| {
        crates.iter().position(|krate| krate == file.crate_name()).unwrap_or(crates.len())
    };
    let mut sources: Vec<&SourceFile> = files.iter().filter(|file| file.is_rust()).collect();
    sources.sort_by_key(|file| height(file));
    let mut types: BTreeMap<String, Vec<Definition<'_>>> = BTreeMap::new();
    for file in sources {
        for (name, line) in rust::types(&file.product_code()) {
            types.entry(name).or_default().push(Definition { file, line });
        }
    }
    types
}

/// A noun may be defined once in the workspace.
fn shared(name: &str, definitions: &[Definition<'_>]) -> Vec<Finding> {
    let (first, others) = definitions.split_first().expect("a name has at least one definition");
    let finding = |other: &Definition<'_>| {
        let advice = format!(
            "{name} is a glossary term and already names the type at {}:{}: give the second a name of its own",
            first.file.path, first.line
        );
        Finding::new(RULE, &other.file.path, other.line, advice)
    };
    others.iter().map(finding).collect()
}

/// Any other name may be exported by one crate only.
fn redefined(name: &str, definitions: &[Definition<'_>], files: &[SourceFile]) -> Vec<Finding> {
    if definitions.len() == 1 || EXEMPT.split_whitespace().any(|exempt| exempt == name) {
        return Vec::new();
    }
    let in_libraries =
        definitions.iter().filter(|definition| !PROGRAM_PARTS.contains(&definition.file.crate_name()));
    let mut exported = in_libraries.filter(|definition| is_exported(name, definition, files));
    let Some(first) = exported.next() else { return Vec::new() };
    let finding = |other: &Definition<'_>| {
        let advice = format!(
            "{name} is already a public type at {}:{}: use that type or choose another name",
            first.file.path, first.line
        );
        Finding::new(RULE, &other.file.path, other.line, advice)
    };
    exported.filter(|other| other.file.crate_name() != first.file.crate_name()).map(finding).collect()
}

/// Whether a type is `pub` and can be reached from the crate root, through public modules or a re-export by one of them.
fn is_exported(name: &str, definition: &Definition<'_>, files: &[SourceFile]) -> bool {
    let is_pub =
        definition.file.code.lines().nth(definition.line - 1).is_some_and(|line| line.starts_with("pub "));
    let mut directory = format!("{}/src", definition.file.crate_directory());
    let mut parent_path = format!("{directory}/lib.rs");
    for module in definition.file.path_in_crate().trim_end_matches(".rs").split('/').skip(1) {
        let Some(parent) = files.iter().find(|file| file.path == parent_path) else { return false };
        if module == "lib" || reexports(parent, name) {
            break;
        }
        if !parent.code.contains(&format!("pub mod {module};")) {
            return false;
        }
        directory = format!("{directory}/{module}");
        parent_path = format!("{directory}.rs");
    }
    is_pub
}

fn reexports(file: &SourceFile, name: &str) -> bool {
    let lists = file.code.split("pub use ").skip(1).filter_map(|rest| rest.split(';').next());
    lists.flat_map(|list| list.split(|c: char| !c.is_alphanumeric())).any(|word| word == name)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::finding::expect;

    const WORDS: &str = "# Glossary\n| word | meaning |\n|---|---|\n| **shard** | A piece of a **stripe**. |\n\
                         | **placement group**, PG | Chunks. |\n| **zone / rack** | Domains. |\n";
    const DIAGRAM: &str =
        "```arrows\ntools cli -> everything below\nengines kv -> types\nground types -> nothing\n```\n";

    #[track_caller]
    fn check_types(sources: &[(&str, &str)], want: &[&str]) {
        let pages = [(GLOSSARY, WORDS), (arrows::DIAGRAM_PAGE, DIAGRAM)];
        let files = pages.iter().chain(sources).map(|(path, text)| SourceFile::new(path, text));
        expect(&check(&files.collect::<Vec<_>>()), want);
    }

    #[test]
    fn a_noun_is_one_type() {
        check_types(
            &[("cli/src/a.rs", "\nstruct Shard;"), ("types/src/id.rs", "pub struct Shard(u32);")],
            &["cli/src/a.rs:2 Shard is a glossary term and already names the type at types/src/id.rs:1"],
        );
        check_types(
            &[("kv/src/a.rs", "enum Rack {}"), ("cli/src/a.rs", "trait Rack {}")],
            &["cli/src/a.rs:1"],
        );
        check_types(
            &[("kv/src/a.rs", "struct Zone;"), ("cli/src/a.rs", "type Zone = u8;")],
            &["cli/src/a.rs:1"],
        );
        let both = [("kv/src/a.rs", "struct PlacementGroup;"), ("cli/src/a.rs", "struct PlacementGroup;")];
        check_types(&both, &["PlacementGroup"]);
        check_types(&[("kv/src/a.rs", "struct Rack;\nmod b { struct Rack; }")], &["kv/src/a.rs:2"]);
    }

    #[test]
    fn code_that_defines_no_type_is_allowed() {
        check_types(
            &[("kv/src/a.rs", "struct Shard;"), ("cli/src/a.rs", "struct Stripe; fn shard() {}")],
            &[],
        );
        let associated = "impl T for U { type Shard = u8; }\ntrait T { type Shard; }";
        check_types(&[("kv/src/a.rs", "struct Shard;"), ("cli/src/a.rs", associated)], &[]);
        check_types(&[("kv/src/a.rs", "struct Shard;"), ("kv/src/tests.rs", "struct Shard;")], &[]);
        let tests = "#[cfg(test)]\nmod tests { struct Shard; }";
        check_types(&[("kv/src/a.rs", "struct Shard;"), ("cli/src/a.rs", tests)], &[]);
    }

    #[test]
    fn a_public_type_is_not_defined_again_in_another_crate() {
        let check_row = |root, definition, want: &[&str]| {
            check_types(
                &[
                    ("types/src/lib.rs", "pub struct Row;"),
                    ("kv/src/lib.rs", root),
                    ("kv/src/a.rs", definition),
                ],
                want,
            );
        };
        let want = ["kv/src/a.rs:1 Row is already a public type at types/src/lib.rs:1"];
        check_row("pub mod a;", "pub struct Row;", &want);
        check_row("mod a;\npub use a::{Key, Row};", "pub enum Row {}", &want);
        check_row("mod a;\npub use a::Rows;", "pub struct Row;", &[]);
        check_row("pub mod a;", "pub(crate) struct Row;", &[]);
        check_types(&[("kv/src/a.rs", "struct Row;"), ("kv/src/b.rs", "struct Row;")], &[]);
    }

    #[test]
    fn the_glossary_is_needed() {
        expect(&check(&[]), &["docs/reference/glossary.md:1 is missing"]);
    }
}
