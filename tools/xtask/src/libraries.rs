//! The libraries that are compiled into a program, and their licences, from `cargo metadata`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use cargo_metadata::{DependencyKind, NodeDep, Package};

use crate::metadata;

/// The platforms of the desktop client. The full program is shipped for the first.
const PLATFORMS: [&str; 4] = [
    "x86_64-unknown-linux-gnu",
    "aarch64-unknown-linux-gnu",
    "x86_64-pc-windows-gnu",
    "aarch64-apple-darwin",
];

/// A bundled library.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Library {
    /// The name on crates.io.
    pub name: String,
    /// The version in `Cargo.lock`.
    pub version: String,
    /// The SPDX expression that its authors declare.
    pub licence: String,
    /// Its source directory on this machine.
    pub directory: PathBuf,
}

/// The program's transitive runtime dependencies, without build scripts and procedural macros, sorted by name. Works
/// offline once they have been fetched.
pub fn load(root: &Path, program: &str) -> Result<Vec<Library>, String> {
    let platforms = if program == "cloudsync-desktop" { &PLATFORMS[..] } else { &PLATFORMS[..1] };
    let filters = platforms.iter().flat_map(|platform| ["--filter-platform", platform]);
    let metadata = metadata::run(root, &Vec::from_iter(filters.chain(["--locked"])))?;
    let resolve = metadata.resolve.as_ref().ok_or("cargo metadata resolves no dependencies")?;
    let first = metadata.packages.iter().find(|package| *package.name == program);
    let mut waiting = vec![&first.ok_or_else(|| format!("there is no package {program}"))?.id];
    let mut seen = BTreeSet::new();
    let is_needed = |edge: &&NodeDep| edge.dep_kinds.iter().any(|info| info.kind == DependencyKind::Normal);
    while let Some(id) = waiting.pop() {
        if !metadata[id].targets.iter().any(|target| target.is_proc_macro()) && seen.insert(id) {
            waiting.extend(resolve[id].deps.iter().filter(is_needed).map(|edge| &edge.pkg));
        }
    }
    let foreign = seen.into_iter().filter(|id| !metadata.workspace_members.contains(id));
    let mut libraries: Vec<Library> = foreign.map(|id| library(&metadata[id])).collect();
    libraries.sort();
    Ok(libraries)
}

fn library(package: &Package) -> Library {
    Library {
        name: package.name.to_string(),
        version: package.version.to_string(),
        licence: package.license.clone().unwrap_or_default(),
        directory: package.manifest_path.parent().map(PathBuf::from).unwrap_or_default(),
    }
}

/// The list that `cloudsync version --licenses` prints.
pub fn render(libraries: &[Library]) -> String {
    let names: Vec<String> = libraries.iter().map(|one| format!("{} {}", one.name, one.version)).collect();
    let width = names.iter().map(String::len).max().unwrap_or_default();
    let lines = names.iter().zip(libraries).map(|(name, one)| format!("{name:width$}  {}\n", one.licence));
    lines.collect()
}

/// The licence texts shipped with the packages. Each appears once, below the libraries that use it.
pub fn texts(libraries: &[Library]) -> Result<String, String> {
    let mut texts: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for library in libraries {
        let problem = |e: std::io::Error| format!("cannot read {}: {e}", library.directory.display());
        for entry in std::fs::read_dir(&library.directory).map_err(problem)? {
            let path = entry.map_err(problem)?.path();
            let name = path.file_name().unwrap_or_default().to_string_lossy().to_uppercase();
            if ["LICEN", "COPY", "NOTICE"].iter().any(|begin| name.starts_with(begin)) && path.is_file() {
                let text = String::from_utf8_lossy(&std::fs::read(&path).map_err(problem)?).trim().to_owned();
                texts.entry(text).or_default().push(format!("{} {}", library.name, library.version));
            }
        }
    }
    let mut parts: Vec<String> =
        texts.into_iter().map(|(text, names)| format!("{}\n\n{text}\n", names.join(", "))).collect();
    parts.sort();
    Ok(parts.join(&format!("\n{}\n\n", "-".repeat(80))))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn libraries_in_the_binary_are_listed() {
        let root = Path::new(".");
        let libraries = load(root, "cloudsync").unwrap();
        let has = |name| libraries.iter().any(|library| library.name == name);
        assert!(has("tokio") && has("librocksdb-sys"), "libraries count, also from a local path");
        assert!(!has("client"), "our own crates do not");
        assert!(
            !["serde_derive", "cc", "proptest"].into_iter().any(has),
            "nor do tools for builds and tests"
        );
        assert!(load(root, "nothing").unwrap_err().contains("no package nothing"));
    }

    #[test]
    fn licences_are_aligned() {
        let library = |name: &str, version: &str, licence: &str| Library {
            name: name.into(),
            version: version.into(),
            licence: licence.into(),
            directory: PathBuf::new(),
        };
        let libraries = [library("alpha", "1.0.0", "MIT OR Apache-2.0"), library("beta", "2.0.1", "MIT")];
        assert_eq!(render(&libraries), "alpha 1.0.0  MIT OR Apache-2.0\nbeta 2.0.1   MIT\n");
    }
}
