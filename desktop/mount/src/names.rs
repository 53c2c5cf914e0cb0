//! Names with a special meaning. Pure.

use types::InodeId;

/// The directory at the root of a namespace that holds CloudSync's own data.
pub const RESERVED: &str = ".cloudsync";

/// Lock, swap and partial-download files, which are never uploaded.
pub fn stays_local(name: &str) -> bool {
    const PREFIXES: [&str; 4] = ["~$", ".~lock", ".org.chromium.Chromium.", ".com.google.Chrome."];
    const SUFFIXES: [&str; 5] = [".swp", ".swo", ".swx", ".crdownload", ".part"];
    // LibreOffice keeps its temporary file beside the document.
    (name.starts_with("lu") && name.ends_with(".tmp"))
        || PREFIXES.iter().any(|prefix| name.starts_with(prefix))
        || SUFFIXES.iter().any(|end| name.ends_with(end))
}

/// Names that programs usually remove or rename within moments.
pub fn looks_temporary(name: &str) -> bool {
    ["~", ".tmp", ".lock"].iter().any(|end| name.ends_with(end))
}

/// The name that an entry has in the cluster for a moment, between two steps of a move.
pub fn moved_aside(inode: InodeId) -> String {
    format!(".cloudsync-move-{inode}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_working_files_stay_local() {
        for name in ["~$a.docx", ".~lock.a.odt#", ".a.txt.swp", "a.zip.crdownload", "a.iso.part"] {
            assert!(stays_local(name), "{name}");
        }
        for name in ["a.txt", "Cargo.lock", "part", "a.parts", "a~"] {
            assert!(!stays_local(name), "{name}");
        }
    }
}
