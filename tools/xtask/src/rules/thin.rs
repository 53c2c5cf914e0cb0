//! The desktop client and the crates that it is made of depend on no server code, and so need no RocksDB.

use crate::finding::Finding;
use crate::metadata::Crate;

/// Name of the rule.
pub const RULE: &str = "thin";

/// Finds the client's crates that depend on any other crate, except in their tests.
pub fn check(crates: &[Crate]) -> Vec<Finding> {
    let mut findings = Vec::new();
    for krate in crates.iter().filter(|krate| is_client_side(krate)) {
        let needed = krate.dependencies.iter().filter(|dependency| !dependency.is_dev);
        for name in needed.filter_map(|dependency| dependency.krate.as_ref()) {
            if !crates.iter().any(|other| other.name == *name && is_client_side(other)) {
                let advice = format!("the desktop client would contain {name}: move what it needs to libs/");
                findings.push(Finding::new(RULE, &krate.manifest(), 1, advice));
            }
        }
    }
    findings
}

fn is_client_side(krate: &Crate) -> bool {
    krate.directory.starts_with("libs/")
        || krate.directory.starts_with("desktop/")
        || matches!(&*krate.directory, "apps/desktop" | "client" | "placement")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::finding::expect;
    use crate::metadata::Dependency;

    #[track_caller]
    fn check_arrow(source: &str, target: &str, is_dev: bool, want: &[&str]) {
        let target = Crate::new(target, Vec::new());
        let dependency =
            Dependency { package: target.name.clone(), krate: Some(target.name.clone()), is_dev };
        expect(&check(&[Crate::new(source, vec![dependency]), target]), want);
    }

    #[test]
    fn only_tests_lead_from_the_client_to_the_server() {
        check_arrow(
            "desktop/sync",
            "engines/kv",
            false,
            &["desktop/sync/Cargo.toml:1 the desktop client would contain kv"],
        );
        check_arrow("apps/desktop", "raft", false, &["would contain raft"]);
        check_arrow("client", "blockserver", false, &["would contain blockserver"]);
        check_arrow("desktop/sync", "engines/kv", true, &[]);
        check_arrow("desktop/sync", "client", false, &[]);
        check_arrow("server/node", "engines/kv", false, &[]);
    }
}
