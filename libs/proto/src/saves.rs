//! What a save is, in every protocol. Pure.

use types::ChunkId;

use crate::namespace::Attributes;

/// Begins the names of the extended attributes that hold WebDAV clients' own properties.
pub const DAV_PROPERTY_PREFIX: &str = "user.dav.";

/// Holds a content's id and its contributors, one per line. Some clients copy attributes to the next version.
pub const CONTRIBUTORS_ATTRIBUTE: &str = "cloudsync.contributors";

/// The identities of those who typed some content; empty unless it was written from a live document.
pub fn contributors_of(attributes: &Attributes, content: ChunkId) -> Vec<&str> {
    let mark = attributes.xattrs.get(CONTRIBUTORS_ATTRIBUTE).and_then(|mark| str::from_utf8(mark).ok());
    let mut lines = mark.unwrap_or_default().lines();
    if lines.next().is_some_and(|id| id == content.to_string()) { lines.collect() } else { Vec::new() }
}

/// Whether programs give such a path to the old file while they save. A person's own renames move the history.
pub fn is_backup(path: &str) -> bool {
    const ENDINGS: [&str; 9] =
        ["~", ".tmp", ".bak", ".blend1", ".fcbak", ".fcstd1", ".skb", ".3dmbak", "___jb_old___"];
    let name = path.rsplit('/').next().unwrap_or_default().to_ascii_lowercase();
    let is_from_excel = name.len() == 8 && name.bytes().all(|byte| byte.is_ascii_hexdigit());
    let is_from_macos = path.contains(".sb-") || path.contains("/.TemporaryItems/");
    is_from_excel || is_from_macos || name.starts_with('~') || ENDINGS.iter().any(|end| name.ends_with(end))
}
