//! Finds the web app that `tools/web.sh` has built. Without one, as in `cargo install`, builds a copy in cargo's output
//! directory. If that is impossible too, the binary gets a placeholder page and says what was missing.
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "a build script, not part of the product"
)]

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{fs, io};

const WEB: &str = "../../apps/web";
const SOURCES: [&str; 8] = [
    "build",
    "index.html",
    "package.json",
    "package-lock.json",
    "public",
    "src",
    "tsconfig.json",
    "vite.config.ts",
];
/// The list of files that a build writes.
const LIST: &str = "dist/app/files.rs";
const NODE_VERSION_MIN: (u32, u32) = (20, 19);

fn main() {
    println!("cargo::rustc-check-cfg=cfg(web_app, values(\"prebuilt\", \"copied\"))");
    println!("cargo::rerun-if-changed={WEB}/dist");
    if Path::new(WEB).join(LIST).exists() {
        return println!("cargo::rustc-cfg=web_app=\"prebuilt\"");
    }
    // Node.js may have been installed since.
    println!("cargo::rerun-if-env-changed=PATH");
    SOURCES.iter().for_each(|name| println!("cargo::rerun-if-changed={WEB}/{name}"));
    match build_copy() {
        Ok(()) => println!("cargo::rustc-cfg=web_app=\"copied\""),
        Err(reason) => {
            println!("cargo::warning=the web app is left out: {reason}");
            println!("cargo::rustc-env=WEB_APP_MISSING={reason}");
        }
    }
}

fn build_copy() -> Result<(), String> {
    let copy =
        PathBuf::from(std::env::var_os("OUT_DIR").ok_or("cargo names no output directory")?).join("web");
    let (major, minor) = NODE_VERSION_MIN;
    if node_version().is_none_or(|version| version < NODE_VERSION_MIN) {
        return Err(format!("it needs Node.js {major}.{minor} or later, with npm"));
    }
    let _ = fs::remove_dir_all(&copy); // There may be none yet.
    let copied = SOURCES.iter().try_for_each(|name| copy_tree(&Path::new(WEB).join(name), &copy.join(name)));
    copied.map_err(|e| format!("its source cannot be copied: {e}"))?;
    run_npm(&copy, &["ci", "--ignore-scripts", "--no-audit", "--no-fund"])?;
    run_npm(&copy, &["run", "build"])
}

fn node_version() -> Option<(u32, u32)> {
    let printed = String::from_utf8(Command::new("node").arg("--version").output().ok()?.stdout).ok()?;
    let mut numbers = printed.trim_start_matches('v').split('.').map(str::parse);
    Some((numbers.next()?.ok()?, numbers.next()?.ok()?))
}

fn copy_tree(source: &Path, target: &Path) -> io::Result<()> {
    if source.is_file() {
        target.parent().map_or(Ok(()), fs::create_dir_all)?;
        return fs::copy(source, target).map(drop);
    }
    fs::read_dir(source)?.try_for_each(|entry| {
        let name = entry?.file_name();
        copy_tree(&source.join(&name), &target.join(&name))
    })
}

fn run_npm(directory: &Path, arguments: &[&str]) -> Result<(), String> {
    let done = Command::new("npm").args(arguments).current_dir(directory).output();
    let done = done.map_err(|e| format!("npm cannot be started: {e}"))?;
    if done.status.success() {
        return Ok(());
    }
    let problem = String::from_utf8_lossy(&done.stderr);
    Err(format!("`npm {}` failed: {}", arguments.join(" "), problem.lines().next().unwrap_or_default()))
}
