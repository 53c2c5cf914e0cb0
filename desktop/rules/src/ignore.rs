//! Which new local entries are left alone. As in git, an entry that is already synced stays synced.

use std::sync::LazyLock;

use client::IgnoreFiles;
use types::{Error, Result, decode_text_file};

use crate::git::GitRole;
use crate::limits::IGNORE_FILE_SIZE_MAX;

/// A file of patterns in `.gitignore` syntax, for its directory and those below. `put` reads the same files.
pub const IGNORE_FILE: &str = ".cloudsyncignore";

/// The files of a program that is still at work. One that is left over may hold the only copy of that work.
const UNFINISHED: &str = "\
~$*
.~lock.*#
lu[0-9]*.tmp
~WR*.tmp
.*.sw[a-px]
.goutputstream-*
*.crdownload
*.part
*~
\\#*#
.org.chromium.*
.com.google.Chrome.*
";

/// The other files that make no sense on another computer.
const LITTER: &str = "\
.\\#*
.nfs*
.fuse_hidden*
.DS_Store
Thumbs.db
desktop.ini
**/.git/**/*.lock
**/.git/**/*_EDITMSG
";

/// The only patterns that match directories: the first line takes back what those above say about them.
const DIRECTORIES: &str = "\
!*/
*.moved-away
.Trash-*/
.cloudsync-check-*/
/lost+found/
**/.git/objects/**/tmp_*
";

static UNFINISHED_RULES: LazyLock<IgnoreFiles> =
    LazyLock::new(|| IgnoreFiles::default().with("", UNFINISHED).expect("the built-in patterns are valid"));
static DEFAULT_RULES: LazyLock<IgnoreFiles> = LazyLock::new(|| {
    UNFINISHED_RULES.with("", &[LITTER, DIRECTORIES].concat()).expect("the built-in patterns are valid")
});

/// The built-in rules, which an ignore file can override with `!`.
pub fn default_rules() -> IgnoreFiles {
    DEFAULT_RULES.clone()
}

/// The built-in rules of a device that can wait for a [provisional](is_provisional) file to rest.
pub fn waiting_rules() -> IgnoreFiles {
    DEFAULT_RULES.with("", "!*.part\n!*~").expect("the built-in patterns are valid")
}

/// Whether both people and programs at work give this name to files.
pub fn is_provisional(name: &str) -> bool {
    name.ends_with('~') || name.ends_with(".part")
}

/// Whether a synced file stays synced under this name, which the built-in rules match. Not so under a name by which a file
/// system hides an open file that was deleted.
pub fn stays_synced_as(name: &str) -> bool {
    is_junk(name)
        && !(name.starts_with(".nfs") || name.starts_with(".fuse_hidden") || name.ends_with(".moved-away"))
}

/// Whether a new entry is uploaded. A pattern can leave out a whole repository, but none of its objects or refs. `git`
/// says what the entry is to Git.
pub fn takes(rules: &IgnoreFiles, path: &str, is_dir: bool, git: impl FnOnce() -> Option<GitRole>) -> bool {
    rules.takes(path, is_dir) || git().is_some_and(|role| role.travels() && role != GitRole::Other)
}

/// Whether the built-in rules match a file.
pub fn is_junk(path: &str) -> bool {
    !DEFAULT_RULES.takes(path, false)
}

/// Whether a file has the name of a lock, swap or partial file.
pub fn is_unfinished(path: &str) -> bool {
    !UNFINISHED_RULES.takes(path, false)
}

/// Fails for an ignore file of this size, before it is read.
pub fn check_size(size: u64) -> Result<()> {
    if size > IGNORE_FILE_SIZE_MAX {
        Err(Error::invalid("it is too large for a list of patterns"))
    } else {
        Ok(())
    }
}

/// Adds the ignore file of a directory, whose path is empty or ends with `/`. After an error, nothing new below it may be
/// uploaded, since the file may have been meant to keep secrets.
pub fn with_file(rules: &IgnoreFiles, dir: &str, content: Result<&[u8]>) -> Result<IgnoreFiles> {
    let added = content.and_then(decode_text_file).and_then(|text| rules.with(dir, &text));
    added.map_err(|error| error.context(format!("{dir}{IGNORE_FILE}")))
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
        assert!(rules.takes("engine.part", true) && rules.takes("lunch.tmp", false));
        assert!(["gear.part", "a.txt~"].into_iter().all(|name| waiting_rules().takes(name, false)));
        assert!(stays_synced_as("~$a.docx") && !stays_synced_as(".nfs0001"));
    }

    #[test]
    fn a_pattern_for_files_matches_no_directory() {
        for pattern in UNFINISHED.lines().chain(LITTER.lines()) {
            let path = [("**/", ""), ("[0-9]", "1"), ("[a-px]", "p"), ("\\", ""), ("*", "x")]
                .into_iter()
                .fold(pattern.to_owned(), |path, (token, text)| path.replace(token, text));
            assert!(is_junk(&path), "{path}");
            assert!(default_rules().takes(&path, true) && waiting_rules().takes(&path, true), "{path}");
        }
        for path in [".Trash-1000", "lost+found", "d.moved-away", "d/.git/objects/tmp_objdir-incoming-a"] {
            assert!(!default_rules().takes(path, true), "{path}");
        }
        assert!(!default_rules().with("", "\\#*#").unwrap().takes("#dir#", true), "the user's patterns do");
    }

    #[test]
    fn an_accent_matches_in_either_form() {
        for (pattern, name) in
            [("B\u{fc}ro/", "Bu\u{308}ro"), ("Bu\u{308}ro/", "B\u{fc}ro"), ("B?ro/", "Bu\u{308}ro")]
        {
            assert!(
                !with_file(&default_rules(), "", Ok(pattern.as_bytes())).unwrap().takes(name, true),
                "{pattern}"
            );
        }
    }
}
