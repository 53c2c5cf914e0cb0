//! Reads from the names of a server's packages whether a newer desktop client is available. Pure.

use serde::Deserialize;

#[derive(Deserialize)]
struct Offer {
    desktop_packages: Vec<Package>,
}

#[derive(Deserialize)]
struct Package {
    name: String,
    system: String,
}

/// The newest version for `system` in the answer of `/api/v1/connection`, if it is above `own`.
pub fn newer_version(answer: &[u8], system: &str, own: &str) -> Option<String> {
    let packages = serde_json::from_slice::<Offer>(answer).ok()?.desktop_packages;
    let versions = packages
        .iter()
        .filter(|package| package.system == system)
        .filter_map(|package| version_in(&package.name));
    let [major, minor, patch] = versions.max().filter(|newest| Some(*newest) > version_in(own))?;
    Some(format!("{major}.{minor}.{patch}"))
}

/// The first three numbers with dots between them.
fn version_in(name: &str) -> Option<[u32; 3]> {
    name.split(|c: char| !c.is_ascii_digit() && c != '.').find_map(|word| {
        let mut numbers = word.split('.').map(|number| number.parse().ok());
        Some([numbers.next()??, numbers.next()??, numbers.next()??])
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_higher_version_for_this_system_is_newer() {
        let offer = |names: &[(&str, &str)]| {
            let packages =
                Vec::from_iter(names.iter().map(|(name, system)| json!({ "name": name, "system": system })));
            newer_version(json!({ "desktop_packages": packages }).to_string().as_bytes(), "linux", "0.9.0")
        };
        let (old, new) = (
            ("cloudsync-desktop-0.9.0-linux-x86_64.tar.gz", "linux"),
            ("cloudsync_0.10.1_amd64.deb", "linux"),
        );
        assert_eq!(offer(&[new, old]).as_deref(), Some("0.10.1"));
        assert_eq!(offer(&[old, ("cloudsync-2.0.0.msi", "windows"), ("cloudsync.deb", "linux")]), None);
        assert_eq!(newer_version(b"{}", "linux", "0.9.0"), None);
    }
}
