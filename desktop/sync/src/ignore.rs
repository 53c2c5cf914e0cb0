//! Which new local entries are left alone. As in git, an entry that is already synced stays synced.

use std::sync::LazyLock;

use client::IgnoreFiles;

/// A file of patterns in `.gitignore` syntax, for its directory and those below. `put` reads the same files.
pub const IGNORE_FILE: &str = ".cloudsyncignore";

/// Files that programs create while they work, and that make no sense on another computer.
const DEFAULTS: &str = "\
~$*
.~lock.*#
lu*.tmp
~WR*.tmp
.*.sw[a-px]
*~
.\\#*
\\#*#
.goutputstream-*
*.crdownload
*.part
*.moved-away
.org.chromium.*
.com.google.Chrome.*
.nfs*
.fuse_hidden*
.DS_Store
Thumbs.db
desktop.ini
.Trash-*/
.cloudsync-check-*/
/lost+found/
**/.git/**/*.lock
**/.git/**/*_EDITMSG
**/.git/objects/**/tmp_*
";

static DEFAULT_RULES: LazyLock<IgnoreFiles> =
    LazyLock::new(|| IgnoreFiles::default().with("", DEFAULTS).expect("the built-in patterns are valid"));

/// The built-in rules, which an ignore file can override with `!`.
pub fn default_rules() -> IgnoreFiles {
    DEFAULT_RULES.clone()
}

/// Whether the built-in rules match a file.
pub fn is_junk(path: &str) -> bool {
    !DEFAULT_RULES.takes(path, false)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn temporary_files_are_ignored_unless_the_user_says_otherwise() {
        let rules = default_rules();
        for path in ["~$a.docx", "d/.~lock.a.odt#", "d/.a.txt.swp", "a.txt~", "#a#", "d/.git/index.lock"] {
            assert!(!rules.takes(path, false), "{path}");
        }
        for path in ["a.docx", "Cargo.lock", "d/.git/index", "movie.swf", "4913", "notes.tmp"] {
            assert!(rules.takes(path, false), "{path}");
        }
        assert!(rules.with("", "!*.part").unwrap().takes("engine.part", false));
    }
}
