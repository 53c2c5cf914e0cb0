//! Mounts: entries that refer to a namespace. Sharing a folder leaves a mount in its place.
//!
//! A mount is a symlink whose target names the namespace, so builds without mount support read, list and copy
//! it like any link. It grants no access: the target namespace checks permissions.

use types::NamespaceId;

use crate::entry::{Entry, Kind};

/// Prefix of a mount's target. No real file system path looks like this.
const PREFIX: &str = "cloudsync:namespace/";

/// The symlink target for a mount of this namespace.
pub fn mount_target(namespace: NamespaceId) -> String {
    format!("{PREFIX}{}", namespace.0)
}

/// The namespace that a symlink target names; `None` for an ordinary link.
pub fn mounted(target: &str) -> Option<NamespaceId> {
    let id = target.strip_prefix(PREFIX)?.parse().ok().map(NamespaceId)?;
    // Accept only the canonical form.
    (mount_target(id) == target).then_some(id)
}

impl Entry {
    /// The namespace that this entry mounts, if any.
    pub fn mount(&self) -> Option<NamespaceId> {
        (self.kind == Kind::Symlink).then(|| mounted(&self.target)).flatten()
    }

    /// Whether people see a folder here: a directory or a mount.
    pub fn is_folder(&self) -> bool {
        self.is_dir() || self.mount().is_some()
    }
}

#[cfg(test)]
mod tests {
    use types::InodeId;

    use super::*;

    #[test]
    fn mounts_are_frozen() {
        let id = NamespaceId(0x0102_0000_0000_0003);
        assert_eq!(mount_target(id), "cloudsync:namespace/72620543991349251");
        assert_eq!(mounted(&mount_target(id)), Some(id));
        for other in ["", "a", "cloudsync:namespace/", "cloudsync:namespace/x", "cloudsync:namespace/+1"] {
            assert_eq!(mounted(other), None, "{other}");
        }
        assert_eq!(mounted("cloudsync:namespace/01"), None, "one namespace, one text");
    }

    #[test]
    fn only_links_are_mounts() {
        let entry =
            |kind| Entry { target: mount_target(NamespaceId(7)), ..Entry::new("n", InodeId(1), kind) };
        assert_eq!(entry(Kind::Symlink).mount(), Some(NamespaceId(7)));
        assert_eq!(entry(Kind::File).mount(), None);
    }
}
