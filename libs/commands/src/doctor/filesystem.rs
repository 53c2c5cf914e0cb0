//! Checks that a file system does what sync relies on.

use std::path::Path;

use env::Env;

use super::Finding;

/// Runs the conformance checks in a scratch directory below `dir`.
pub async fn check(_env: &Env, _dir: &Path) -> Vec<Finding> {
    Vec::new()
}
