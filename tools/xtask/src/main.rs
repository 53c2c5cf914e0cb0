//! Project checks beyond the compiler's (`cargo xtask tidy`), and the list of libraries and their licences.
//!
//! Owns: the rules on layering, module cycles, external dependencies, headers, sizes, limits, docs, invariant
//! coverage and names; their reporting; the list of libraries in the binary.
//! Knows nothing of: the product; it reads the tree as text and writes only the lists that it checks.
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "a development tool, not part of the product"
)]
#![allow(clippy::print_stdout, reason = "printing is what it is for")]

mod finding;
mod libraries;
mod markdown;
mod metadata;
mod rules;
mod rust;
mod tidy;
mod tree;

use std::path::{Path, PathBuf};
use std::process::ExitCode;

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let outcome = match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["tidy"] => root().and_then(|root| tidy::run(&root, None)),
        ["tidy", "--rule", rule] => root().and_then(|root| tidy::run(&root, Some(rule))),
        ["licences"] => root().and_then(|root| write_licences(&root)),
        ["licences", "--texts"] => print_licence_texts("cloudsync"),
        ["licences", "--texts", program] => print_licence_texts(program),
        _ => Err("usage: cargo xtask tidy [--rule NAME] | licences [--texts [PROGRAM]]".to_owned()),
    };
    match outcome {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::from(1),
        Err(problem) => {
            eprintln!("xtask: {problem}");
            ExitCode::from(2)
        }
    }
}

fn print_licence_texts(program: &str) -> Result<bool, String> {
    print!("{}", libraries::texts(&libraries::load(&root()?, program)?)?);
    Ok(true)
}

/// Writes the lists of libraries, which a tidy rule checks.
fn write_licences(root: &Path) -> Result<bool, String> {
    for (program, path) in rules::licences::LISTS {
        let list = libraries::render(&libraries::load(root, program)?);
        std::fs::write(root.join(path), list).map_err(|e| format!("cannot write {path}: {e}"))?;
    }
    Ok(true)
}

/// The workspace root. Cargo provides it at run time, because one build cache may serve many checkouts.
fn root() -> Result<PathBuf, String> {
    let package = std::env::var_os("CARGO_MANIFEST_DIR").ok_or("start it with `cargo xtask`")?;
    let root = PathBuf::from(package).ancestors().nth(2).map(PathBuf::from);
    root.ok_or_else(|| "tools/xtask is not in a workspace".to_owned())
}
