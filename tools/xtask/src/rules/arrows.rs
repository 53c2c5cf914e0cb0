//! A crate may depend only on the lower crates that the layering diagram allows.
//!
//! The diagram is the `arrows` block in docs/internals/architecture.md: one line per crate, top down, as
//! `layer crate -> crate crate …`. `nothing` and `everything below` are also accepted.

use std::collections::BTreeMap;

use crate::finding::Finding;
use crate::markdown;
use crate::metadata::Crate;
use crate::tree::SourceFile;

/// Name of the rule.
pub const RULE: &str = "arrows";

/// The page with the layering diagram.
pub const DIAGRAM_PAGE: &str = "docs/internals/architecture.md";

/// Compares the diagram with cargo's dependencies.
pub fn check(files: &[SourceFile], crates: &[Crate]) -> Vec<Finding> {
    let Some(file) = files.iter().find(|file| file.path == DIAGRAM_PAGE) else {
        return vec![Finding::new(
            RULE,
            DIAGRAM_PAGE,
            1,
            "is missing; it holds the diagram of the allowed arrows",
        )];
    };
    let (diagram, mut findings) = parse(&file.text);
    findings.extend(mismatches(&diagram, crates));
    for krate in crates {
        let Some(entry) = diagram.iter().find(|entry| entry.krate == krate.name) else { continue };
        let manifest = krate.manifest();
        let text = files.iter().find(|file| file.path == manifest).map_or("", |file| file.text.as_str());
        for dependency in krate.dependencies.iter().filter(|dependency| !dependency.is_dev) {
            let Some(target) = &dependency.krate else { continue };
            if !entry.allowed.contains(target) {
                let line = line_of(text, &dependency.package);
                let advice = format!(
                    "{} may not import {target}: move the concept to a crate both may see, or change the \
                     diagram in {DIAGRAM_PAGE} and say why in docs/internals/decisions/",
                    krate.name
                );
                findings.push(Finding::new(RULE, &manifest, line, advice));
            }
        }
    }
    findings
}

/// One line of the diagram.
#[derive(Debug, PartialEq, Eq)]
struct Entry {
    layer: String,
    krate: String,
    line: usize,
    allowed: Vec<String>,
}

/// Crates missing from the diagram or from the workspace.
fn mismatches(diagram: &[Entry], crates: &[Crate]) -> Vec<Finding> {
    let unknown =
        crates.iter().filter(|krate| diagram.iter().all(|entry| entry.krate != krate.name)).map(|krate| {
            let advice = format!("{} is not in the diagram: add it to {DIAGRAM_PAGE}", krate.name);
            Finding::new(RULE, &krate.manifest(), 1, advice)
        });
    let gone =
        diagram.iter().filter(|entry| crates.iter().all(|krate| krate.name != entry.krate)).map(|entry| {
            let advice =
                format!("{} is not a member of the workspace: take it out of the diagram", entry.krate);
            Finding::new(RULE, DIAGRAM_PAGE, entry.line, advice)
        });
    unknown.chain(gone).collect()
}

/// Parses the diagram, top layer first.
fn parse(text: &str) -> (Vec<Entry>, Vec<Finding>) {
    let mut diagram: Vec<Entry> = Vec::new();
    let mut findings = Vec::new();
    // Bottom up, so that every allowed dependency is already known.
    let block = markdown::block(text, "arrows");
    if block.is_empty() {
        findings.push(Finding::new(RULE, DIAGRAM_PAGE, 1, "has no block that begins with ```arrows"));
    }
    for (line, row) in block.into_iter().rev() {
        let words: Vec<&str> = row.split_whitespace().collect();
        let [layer, krate, "->", targets @ ..] = &words[..] else {
            findings.push(Finding::new(RULE, DIAGRAM_PAGE, line, "write `layer crate -> crate crate …`"));
            continue;
        };
        let below: BTreeMap<&str, &str> =
            diagram.iter().map(|entry| (entry.krate.as_str(), entry.layer.as_str())).collect();
        let allowed: Vec<String> = match targets {
            ["nothing"] => Vec::new(),
            ["everything", "below"] => {
                below.iter().filter(|(_, l)| *l != layer).map(|(krate, _)| (*krate).to_owned()).collect()
            }
            crates => crates.iter().map(|krate| (*krate).to_owned()).collect(),
        };
        for target in allowed.iter().filter(|target| !below.contains_key(target.as_str())) {
            let advice =
                format!("{krate} -> {target} does not point down: list {target} further below, or drop it");
            findings.push(Finding::new(RULE, DIAGRAM_PAGE, line, advice));
        }
        diagram.push(Entry { layer: (*layer).to_owned(), krate: (*krate).to_owned(), line, allowed });
    }
    diagram.reverse();
    (diagram, findings)
}

/// The diagram's crates, bottom up.
pub fn crates_bottom_up(files: &[SourceFile]) -> Vec<String> {
    let diagram = files.iter().find(|file| file.path == DIAGRAM_PAGE).map(|file| parse(&file.text).0);
    diagram.unwrap_or_default().into_iter().rev().map(|entry| entry.krate).collect()
}

/// The line of a manifest that names this package.
fn line_of(manifest: &str, package: &str) -> usize {
    let names = |line: &str| line.strip_prefix(package).is_some_and(|rest| rest.starts_with(['.', ' ', '=']));
    manifest.lines().position(names).map_or(1, |index| index + 1)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::finding::expect;
    use crate::metadata::Dependency;

    const GOOD: &str = "# Map\n```arrows\ntools cli -> everything below\ntools bench -> everything below\n\
                        servers a -> kv types\nservers b -> kv\nengines kv -> types\nground types -> nothing\n```\n";

    fn crates(arrows: &[(&str, &str)]) -> Vec<Crate> {
        let dependencies = |name: &str| {
            let own = arrows.iter().filter(|(source, _)| *source == name);
            own.map(|(_, to)| Dependency { package: (*to).into(), krate: Some((*to).into()), is_dev: false })
                .collect()
        };
        let names = ["cli", "bench", "a", "b", "kv", "types"];
        names.iter().map(|name| Crate::new(name, dependencies(name))).collect()
    }

    #[track_caller]
    fn check_arrows(diagram: &str, arrows: &[(&str, &str)], want: &[&str]) {
        let files = [
            SourceFile::new(DIAGRAM_PAGE, diagram),
            SourceFile::new("a/Cargo.toml", "[dependencies]\nb.workspace = true\n"),
        ];
        expect(&check(&files, &crates(arrows)), want);
    }

    #[test]
    fn dependencies_in_the_diagram_are_allowed() {
        check_arrows(GOOD, &[("cli", "a"), ("cli", "types"), ("a", "kv"), ("kv", "types")], &[]);
    }

    #[test]
    fn other_dependencies_are_forbidden() {
        check_arrows(GOOD, &[("a", "b")], &["a/Cargo.toml:2 a may not import b"]);
        check_arrows(GOOD, &[("kv", "a")], &["kv may not import a"]);
        check_arrows(GOOD, &[("b", "types")], &["b may not import types"]);
        check_arrows(GOOD, &[("cli", "bench")], &["cli may not import bench"]);
        check_arrows(GOOD, &[("bench", "cli")], &["bench may not import cli"]);
    }

    #[test]
    fn dev_dependencies_are_ignored() {
        let mut crates = crates(&[("a", "b")]);
        crates
            .iter_mut()
            .flat_map(|krate| &mut krate.dependencies)
            .for_each(|dependency| dependency.is_dev = true);
        expect(&check(&[SourceFile::new(DIAGRAM_PAGE, GOOD)], &crates), &[]);
    }

    #[test]
    fn the_diagram_itself_is_checked() {
        check_arrows(
            &GOOD.replace("kv -> types", "kv -> a"),
            &[],
            &["architecture.md:7 kv -> a does not point down"],
        );
        check_arrows(
            &GOOD.replace("b -> kv", "b kv"),
            &[],
            &["write `layer crate ->", "b is not in the diagram"],
        );
        check_arrows(&GOOD.replace("servers b -> kv\n", ""), &[], &["b is not in the diagram"]);
        check_arrows(
            &GOOD.replace("tools cli", "tools x -> nothing\ntools cli"),
            &[],
            &["x is not a member"],
        );
        assert_eq!(check(&[], &crates(&[])).len(), 1);
    }
}
