//! The settings and hooks that both a device and the cluster have, because an earlier release has synced them.

use proto::namespace::Version;
use types::{Login, VersionId};

use super::role::{COMMON_DIR, CONFIG, GitPath};

/// What is added to the name of one that somebody else has written, so that Git no longer obeys it.
pub const SET_ASIDE_SUFFIX: &str = ".from-sync";

impl GitPath {
    /// Whether Git runs this file, or what it names.
    pub fn is_obeyed(&self) -> bool {
        let is_hook = self.inner.strip_prefix("hooks/").is_some_and(|name| !name.contains(['/', '.']));
        is_hook || self.inner == CONFIG || self.inner == COMMON_DIR
    }
}

/// Whether nobody but this person has written a file, up to one of its versions. The cluster does not say on which device.
pub fn is_written_by(login: &Login, versions: &[Version], newest: VersionId) -> bool {
    let author = format!("user/{login}");
    versions.iter().filter(|version| version.id <= newest).all(|version| version.author == author)
}

/// Whether a configuration has a user or token in an HTTP address, or a header for one.
pub fn has_credentials(config: &[u8]) -> bool {
    let text = String::from_utf8_lossy(config).to_lowercase();
    let has_user = |rest: &str| rest.split(['/', '\n']).next().is_some_and(|host| host.contains('@'));
    text.contains("extraheader")
        || ["http://", "https://"].iter().any(|scheme| text.split(*scheme).skip(1).any(has_user))
}
