//! Detects whether `tools/web.sh` has built the web application. Never builds it, so that working on the
//! rest of CloudSync needs no Node.js.

use std::path::Path;

fn main() {
    println!("cargo::rustc-check-cfg=cfg(web_is_built)");
    println!("cargo::rerun-if-changed=../../apps/web/dist");
    if Path::new("../../apps/web/dist/app/files.rs").exists() {
        println!("cargo::rustc-cfg=web_is_built");
    }
}
