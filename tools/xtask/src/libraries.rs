//! The libraries that are compiled into a program, and their licences, from `cargo metadata`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::metadata;

/// The target platform of the shipped programs.
const PLATFORM: &str = "x86_64-unknown-linux-gnu";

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

/// Gets the libraries from cargo, sorted by name. Works offline once they have been fetched.
pub fn load(root: &Path, program: &str) -> Result<Vec<Library>, String> {
    parse(&metadata::run(root, &["--locked", "--filter-platform", PLATFORM])?, program)
}

/// Parses `cargo metadata` output into the binary's transitive runtime dependencies, excluding build scripts
/// and procedural macros.
fn parse(json: &str, program: &str) -> Result<Vec<Library>, String> {
    let value: Value = serde_json::from_str(json).map_err(|e| format!("cargo metadata is not JSON: {e}"))?;
    let list = |value: &Value| value.as_array().cloned().unwrap_or_default();
    let by_id = |values: &Value| -> BTreeMap<String, Value> {
        list(values)
            .into_iter()
            .map(|value| (value["id"].as_str().unwrap_or_default().to_owned(), value))
            .collect()
    };
    let (packages, nodes) = (by_id(&value["packages"]), by_id(&value["resolve"]["nodes"]));
    let first = packages.iter().find(|(_, package)| package["name"] == program);
    let mut waiting = vec![first.ok_or_else(|| format!("there is no package {program}"))?.0.clone()];
    let mut seen = BTreeSet::new();
    while let Some(id) = waiting.pop() {
        let is_macro = list(&packages[&id]["targets"]).iter().any(|target| target["kind"][0] == "proc-macro");
        if is_macro || !seen.insert(id.clone()) {
            continue;
        }
        let needed = list(&nodes[&id]["deps"])
            .into_iter()
            .filter(|dependency| list(&dependency["dep_kinds"]).iter().any(|kind| kind["kind"].is_null()));
        waiting.extend(needed.filter_map(|dependency| Some(dependency["pkg"].as_str()?.to_owned())));
    }
    let crates = list(&value["workspace_members"]);
    let mut libraries: Vec<Library> = seen
        .iter()
        .filter(|id| !crates.iter().any(|krate| krate == id.as_str()))
        .map(|id| library(&packages[id]))
        .collect();
    libraries.sort();
    Ok(libraries)
}

fn library(package: &Value) -> Library {
    let text = |key: &str| package[key].as_str().unwrap_or_default().to_owned();
    let directory = PathBuf::from(text("manifest_path")).parent().map(PathBuf::from).unwrap_or_default();
    Library { name: text("name"), version: text("version"), licence: text("license"), directory }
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

    const METADATA: &str = r#"{
        "workspace_members": ["c", "r"],
        "packages": [
            {"id": "c", "name": "cloudsync", "version": "1", "source": null, "license": "X", "targets": [{"kind": ["bin"]}]},
            {"id": "r", "name": "crate", "version": "1", "source": null, "license": "X", "targets": [{"kind": ["lib"]}]},
            {"id": "b", "name": "beta", "version": "2.0.1", "source": null, "license": "MIT", "targets": [{"kind": ["lib"]}]},
            {"id": "a", "name": "alpha", "version": "1.0.0", "source": "registry", "license": "MIT OR Apache-2.0", "targets": [{"kind": ["lib"]}]},
            {"id": "m", "name": "derive", "version": "1", "source": "registry", "license": "GPL", "targets": [{"kind": ["proc-macro"]}]},
            {"id": "t", "name": "tester", "version": "1", "source": "registry", "license": "GPL", "targets": [{"kind": ["lib"]}]}],
        "resolve": {"nodes": [
            {"id": "c", "deps": [{"pkg": "r", "dep_kinds": [{"kind": null}]}, {"pkg": "t", "dep_kinds": [{"kind": "dev"}]}]},
            {"id": "r", "deps": [{"pkg": "b", "dep_kinds": [{"kind": "build"}, {"kind": null}]}, {"pkg": "m", "dep_kinds": [{"kind": null}]}]},
            {"id": "b", "deps": [{"pkg": "a", "dep_kinds": [{"kind": null}]}]},
            {"id": "a", "deps": []},
            {"id": "m", "deps": [{"pkg": "t", "dep_kinds": [{"kind": null}]}]}]}}"#;

    #[test]
    fn libraries_in_the_binary_are_listed() {
        let libraries = parse(METADATA, "cloudsync").unwrap();
        assert_eq!(render(&libraries), "alpha 1.0.0  MIT OR Apache-2.0\nbeta 2.0.1   MIT\n");
        assert!(parse("{}", "cloudsync").unwrap_err().contains("no package cloudsync"));
    }
}
