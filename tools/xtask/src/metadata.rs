//! The workspace's crates and their dependencies, from `cargo metadata`.

use std::path::Path;

use cargo_metadata::{DependencyKind, Metadata, MetadataCommand, Package};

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
    let metadata = run(root, &["--no-deps"])?;
    metadata.packages.iter().map(|package| krate(&metadata, package)).collect()
}

/// The output of `cargo metadata`.
pub fn run(root: &Path, options: &[&str]) -> Result<Metadata, String> {
    let options = Vec::from_iter(options.iter().map(|option| (*option).to_owned()));
    MetadataCommand::new().current_dir(root).other_options(options).exec().map_err(|e| e.to_string())
}

fn krate(metadata: &Metadata, package: &Package) -> Result<Crate, String> {
    let root = &metadata.workspace_root;
    let directory = package.manifest_path.parent().and_then(|path| path.strip_prefix(root).ok());
    let directory = directory.ok_or_else(|| format!("{} lies outside of the workspace", package.name))?;
    let dependency = |found: &cargo_metadata::Dependency| Dependency {
        package: found.name.clone(),
        krate: found.path.as_ref().filter(|path| path.starts_with(root)).map(|path| last_name(path.as_str())),
        is_dev: found.kind == DependencyKind::Development,
    };
    Ok(Crate::new(directory.as_str(), package.dependencies.iter().map(dependency).collect()))
}

fn last_name(directory: &str) -> String {
    directory.rsplit('/').next().unwrap_or_default().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn crates_are_named_by_their_directory() {
        let crates = load(Path::new(".")).unwrap();
        let find = |directory| crates.iter().find(|krate| krate.directory == directory).unwrap();
        assert_eq!(find("apps/desktop").name, "desktop");
        for (package, krate, is_dev) in [("types", Some("types".into()), false), ("proptest", None, true)] {
            assert!(find("libs/chunk").dependencies.contains(&Dependency {
                package: package.into(),
                krate,
                is_dev
            }));
        }
    }

    #[test]
    fn a_directory_without_a_workspace_is_an_error() {
        assert!(load(Path::new("/")).is_err());
    }
}
