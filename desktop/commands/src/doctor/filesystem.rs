//! Checks that a file system does what sync relies on.

use std::path::Path;

use env::Env;
use sync::{VolumeCheck, check_volume};

use super::finding::Finding;

/// Runs the conformance checks in a scratch directory below `dir`.
pub async fn check(env: &Env, dir: &Path) -> Vec<Finding> {
    let (dir, random) = (dir.to_owned(), env.random.clone());
    match env::task::blocking(move || {
        check_volume(&*env::volume::real(), &std::path::absolute(dir)?, &random)
    })
    .await
    {
        Ok(checks) => checks.into_iter().map(finding).collect(),
        Err(e) => vec![Finding::error("directory", &e, "name an existing directory that you may write to")],
    }
}

fn finding(VolumeCheck { subject, found, is_essential }: VolumeCheck) -> Finding {
    match found {
        Ok(found) => Finding::good(subject, found),
        Err(e) if is_essential => Finding::bad(subject, e.to_string(), "sync refuses this disk: use another"),
        Err(e) => {
            Finding::bad(subject, e.to_string(), "sync may be late here, or skip files: prefer another disk")
        }
    }
}
