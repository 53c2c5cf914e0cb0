//! Resolves a crate's paths, through re-exports, to the defining files.

use std::collections::{BTreeMap, BTreeSet};

use super::graph::FileEdge;
use crate::rust::{self, CodePath};
use crate::tree::SourceFile;

/// Maximum length of a re-export chain; a longer one would be a cycle.
const REEXPORT_DEPTH_MAX: usize = 8;

/// A path from the crate root.
type ModulePath = Vec<String>;

/// All dependencies between files of the same crate.
pub fn edges(files: &[SourceFile]) -> Vec<FileEdge> {
    let product = || files.iter().filter(|file| file.is_in_src() && !file.is_test());
    let crates: BTreeSet<&str> = product().map(SourceFile::crate_name).collect();
    crates
        .into_iter()
        .flat_map(|krate| Modules::new(product().filter(|file| file.crate_name() == krate)).edges())
        .collect()
}

/// A crate's file modules.
struct Modules<'a>(BTreeMap<ModulePath, Module<'a>>);

struct Module<'a> {
    file: &'a SourceFile,
    code: String,
    paths: Vec<CodePath>,
}

impl<'a> Modules<'a> {
    fn new(files: impl Iterator<Item = &'a SourceFile>) -> Self {
        let module = |file: &'a SourceFile| {
            let code = file.product_code();
            (module_path(file), Module { file, paths: rust::paths(&code), code })
        };
        Self(files.map(module).collect())
    }

    fn edges(&self) -> Vec<FileEdge> {
        self.0.iter().flat_map(|(own, module)| self.edges_of(own, module)).collect()
    }

    fn edges_of(&self, own: &ModulePath, module: &Module<'a>) -> Vec<FileEdge> {
        let inline = rust::modules(&module.code);
        let rest = rust::without_imports(&module.code);
        let mut edges: BTreeMap<&str, usize> = BTreeMap::new();
        for path in module.paths.iter().filter(|path| is_needed(path, &rest)) {
            let around = inline.iter().filter(|(_, body)| body.contains(&path.position));
            let place: ModulePath = own.iter().cloned().chain(around.map(|(name, _)| name.clone())).collect();
            let target = self.absolute(&path.segments, &place).and_then(|path| self.defining_file(&path, 0));
            if let Some(target) = target.filter(|target| *target != module.file.path) {
                let line = edges.entry(target).or_insert(path.line);
                *line = path.line.min(*line);
            }
        }
        let edge =
            |(to, line): (&str, usize)| FileEdge { from: module.file.path.clone(), to: to.to_owned(), line };
        edges.into_iter().map(edge).collect()
    }

    /// The path from the crate root; `None` if it leaves the crate.
    fn absolute(&self, segments: &[String], place: &[String]) -> Option<ModulePath> {
        let (first, rest) = segments.split_first()?;
        match first.as_str() {
            "crate" => Some(rest.to_vec()),
            "self" => self.absolute_below(rest, place),
            "super" => self.absolute_below(rest, place.split_last()?.1),
            _ => {
                let path = [place, segments].concat();
                self.0.contains_key(&path[..place.len() + 1]).then_some(path)
            }
        }
    }

    /// What follows `self` or `super` may be another `super`.
    fn absolute_below(&self, rest: &[String], place: &[String]) -> Option<ModulePath> {
        match rest.first() {
            Some(first) if first == "super" => self.absolute(rest, place),
            _ => Some([place, rest].concat()),
        }
    }

    /// The file that defines the item; `None` if it is in another crate.
    fn defining_file(&self, path: &[String], depth: usize) -> Option<&str> {
        let len = (0..=path.len()).rev().find(|len| self.0.contains_key(&path[..*len]))?;
        let (own, rest) = path.split_at(len);
        let module = &self.0[own];
        // `a::*` depends on `a` itself, wherever its names come from.
        let Some(name) = rest.first().filter(|name| *name != "*" && depth < REEXPORT_DEPTH_MAX) else {
            return Some(&module.file.path);
        };
        let import = module.paths.iter().find(|path| path.alias.as_ref() == Some(name));
        match import {
            Some(import) => {
                let target = self.absolute(&import.segments, own)?;
                self.defining_file(&[&target, &rest[1..]].concat(), depth + 1)
            }
            None => Some(self.glob_defining_file(own, name, depth).unwrap_or(&module.file.path)),
        }
    }

    /// The file from which a `pub use x::*` of this module takes the name.
    fn glob_defining_file(&self, own: &[String], name: &String, depth: usize) -> Option<&str> {
        let globs =
            self.0[own].paths.iter().filter(|path| path.is_export && path.alias.as_deref() == Some("*"));
        let targets = globs.filter_map(|glob| self.absolute(&glob.segments[..glob.segments.len() - 1], own));
        targets
            .filter_map(|target| {
                let defining_file = self.0.get(&target).filter(|module| declares(&module.code, name))?;
                let path = [&target[..], std::slice::from_ref(name)].concat();
                self.defining_file(&path, depth + 1).or(Some(&defining_file.file.path))
            })
            .next()
    }
}

/// `libs/net/src/client/tcp.rs` is `client::tcp`.
fn module_path(file: &SourceFile) -> ModulePath {
    file.module_directory().split('/').skip(2).map(str::to_owned).collect()
}

/// A re-export is a dependency only if the file also uses the name.
fn is_needed(path: &CodePath, rest: &str) -> bool {
    let is_use = |at: usize| !["::", ".", "mod "].iter().any(|before| rest[..at].ends_with(before));
    !path.is_export || path.alias.as_ref().is_some_and(|alias| rust::positions(rest, alias).any(is_use))
}

fn declares(code: &str, name: &str) -> bool {
    const KEYWORDS: &[&str] = &["struct", "enum", "trait", "type", "fn", "const", "static", "mod", "union"];
    rust::positions(code, name).any(|at| {
        let before = code[..at].trim_end();
        KEYWORDS.iter().any(|keyword| before.ends_with(keyword))
    })
}
