//! The workspace's crates and their dependencies, from `cargo metadata`.

use std::path::Path;
use std::process::Command;

use serde_json::Value;

/// One member of the workspace.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Crate {
    /// The name of its directory, which is its name in the layering diagram. The package name may differ.
    pub name: String,
    /// Its directory, from the workspace root.
    pub directory: String,
    /// The crate's dependencies.
    pub dependencies: Vec<Dependency>,
}

impl Crate {
    /// The crate in this directory.
    pub fn new(directory: &str, dependencies: Vec<Dependency>) -> Self {
        Self { name: last_name(directory), directory: directory.to_owned(), dependencies }
    }

    /// The path of its `Cargo.toml`.
    pub fn manifest(&self) -> String {
        format!("{}/Cargo.toml", self.directory)
    }
}

/// One line of `[dependencies]`, `[build-dependencies]` or `[dev-dependencies]`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Dependency {
    /// Name of the package.
    pub package: String,
    /// The crate's name, if it is a workspace member.
    pub krate: Option<String>,
    /// True when only tests use it.
    pub is_dev: bool,
}

/// Gets the crates from cargo. Works offline once the libraries have been fetched.
pub fn load(root: &Path) -> Result<Vec<Crate>, String> {
    parse(&run(root, &["--no-deps"])?)
}

/// The output of `cargo metadata`.
pub fn run(root: &Path, options: &[&str]) -> Result<String, String> {
    let cargo = std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into());
    let output = Command::new(cargo)
        .args(["metadata", "--format-version", "1"])
        .args(options)
        .current_dir(root)
        .output()
        .map_err(|e| format!("cannot start cargo metadata: {e}"))?;
    if !output.status.success() {
        return Err(format!("cargo metadata failed: {}", String::from_utf8_lossy(&output.stderr)));
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Parses the output of `cargo metadata`.
pub fn parse(json: &str) -> Result<Vec<Crate>, String> {
    let value: Value = serde_json::from_str(json).map_err(|e| format!("cargo metadata is not JSON: {e}"))?;
    let root = value["workspace_root"].as_str().ok_or("cargo metadata names no workspace_root")?;
    let packages = value["packages"].as_array().ok_or("cargo metadata lists no packages")?;
    packages.iter().map(|package| krate(root, package)).collect()
}

fn krate(root: &str, package: &Value) -> Result<Crate, String> {
    let manifest = package["manifest_path"].as_str().ok_or("a package without manifest_path")?;
    let directory = manifest.strip_suffix("/Cargo.toml").unwrap_or(manifest);
    let dependencies = package["dependencies"].as_array().ok_or("a package without dependencies")?;
    let directory =
        relative_path(root, directory).ok_or_else(|| format!("{directory} lies outside of the workspace"))?;
    Ok(Crate::new(&directory, dependencies.iter().map(|value| dependency(root, value)).collect()))
}

fn dependency(root: &str, value: &Value) -> Dependency {
    Dependency {
        package: value["name"].as_str().unwrap_or_default().to_owned(),
        krate: value["path"].as_str().and_then(|path| relative_path(root, path)).map(|path| last_name(&path)),
        is_dev: value["kind"] == "dev",
    }
}

fn relative_path(root: &str, path: &str) -> Option<String> {
    Some(path.strip_prefix(root)?.trim_matches('/').to_owned())
}

fn last_name(directory: &str) -> String {
    directory.rsplit('/').next().unwrap_or_default().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn crates_are_named_by_their_directory() {
        let crates = parse(
            r#"{"workspace_root": "/w", "packages": [{"name": "cloudsync", "manifest_path": "/w/apps/cli/Cargo.toml",
                "dependencies": [{"name": "client", "path": "/w/client", "kind": null},
                                 {"name": "serde", "kind": "dev"}]}]}"#,
        );
        let dependency = |package: &str, krate: Option<&str>, is_dev| Dependency {
            package: package.into(),
            krate: krate.map(Into::into),
            is_dev,
        };
        let dependencies = vec![dependency("client", Some("client"), false), dependency("serde", None, true)];
        assert_eq!(
            crates,
            Ok(vec![Crate { name: "cli".into(), directory: "apps/cli".into(), dependencies }])
        );
    }

    #[test]
    fn an_answer_of_another_shape_is_an_error() {
        for bad in ["", "{}", r#"{"workspace_root": "/w"}"#, r#"{"workspace_root": "/w", "packages": [{}]}"#]
        {
            assert!(parse(bad).is_err(), "{bad}");
        }
    }
}
