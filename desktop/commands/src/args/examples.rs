//! Notes and examples shown at the end of each command's help.
//!
//! Each paragraph is one line, which clap wraps to the terminal width.

/// The end of `cloudsync put --help`.
pub const PUT_HELP: &str = "\
The contents of DIR go into PATH, with or without a trailing '/' on either. FILE is stored as PATH, or inside it if \
PATH is a directory or ends with '/'. Multiple sources go into the directory PATH under their own names. \
Permissions, times and symbolic links are preserved. Files whose content is already there are skipped.

A .cloudsyncignore file excludes entries in and below its directory, using .gitignore syntax; --exclude and \
--include take precedence. If the file is unreadable, its directory is skipped. Entries that cannot be stored are \
reported, the rest are stored, and the exit code is 1.

--delete moves entries to the trash, but none that is excluded, or that DIR has and that cannot be read or stored. If \
DIR has no files or lacks very many, as when its disk is not mounted, nothing is changed and the exit code is 4, \
unless you pass --allow-mass-delete.

Examples:
  cloudsync put notes.txt /notes.txt
  cloudsync put --delete --exclude '*.tmp' ~/docs /docs
  pg_dump shop | cloudsync put - /dumps/shop.sql";

/// The end of `cloudsync get --help`.
pub const GET_HELP: &str = "\
The contents of the directory PATH go into DEST, which is created if necessary. A file is saved as DEST, or inside \
it if DEST is a directory. Files whose content is already there are skipped, and for other files only the changes are \
downloaded. An interrupted download resumes.

New files get their stored permissions and time, but not their owner or setuid and setgid bits. A replaced file \
keeps its permissions. Devices, pipes and symbolic links are never replaced, and links inside DEST are not followed. \
Your read-only directories are made writable temporarily. Entries that cannot be downloaded are reported, the rest \
are downloaded, and the exit code is 1.

--delete removes local files permanently. It keeps entries excluded by a local or downloaded .cloudsyncignore, and \
other file systems mounted under DEST. If PATH is empty, nothing is removed and the exit code is 4, unless you pass \
--allow-empty.

Examples:
  cloudsync get /notes.txt .
  cloudsync get --version 7 /notes.txt old-notes.txt
  cloudsync get --delete --dry-run /docs ~/docs";

/// The end of `cloudsync ls --help`.
pub const LS_HELP: &str = "\
Examples:
  cloudsync ls -l /docs
  cloudsync ls --sort size --reverse /photos";

/// The end of `cloudsync find --help`.
pub const FIND_HELP: &str = "\
Searches your home and every folder shared with you. Names match by their start, their middle, a word inside them, \
or despite a typo. Words in double quotes must be adjacent in the text. Matching names are listed first.

Examples:
  cloudsync find tax 2024
  cloudsync find --text '\"notice period\"' --kind pdf --in /contracts
  cloudsync find --kind video --larger 1GB --before 2020-01-01";

/// The end of `cloudsync cat --help`.
pub const CAT_HELP: &str = "\
Examples:
  cloudsync cat /notes.txt
  cloudsync cat --version 7 /notes.txt | diff - notes.txt";

/// The end of `cloudsync mv --help`.
pub const MV_HELP: &str = "\
Examples:
  cloudsync mv /notes.txt /ideas.txt
  cloudsync mv /a.jpg /b.jpg /photos/";

/// The end of `cloudsync rm --help`.
pub const RM_HELP: &str = "\
Examples:
  cloudsync rm /notes.txt /ideas.txt
  cloudsync rm -r /photos/2019";

/// The end of `cloudsync cp --help`.
pub const CP_HELP: &str = "\
Examples:
  cloudsync cp --version 7 /notes.txt /notes-7.txt
  cloudsync cp -r /photos /album";

/// The end of `cloudsync history --help`.
pub const HISTORY_HELP: &str = "\
Examples:
  cloudsync history /notes.txt
  cloudsync history ~/CloudSync/notes.txt
  cloudsync cat --version 7 /notes.txt";

/// The end of `cloudsync restore --help`.
pub const RESTORE_HELP: &str = "\
Examples:
  cloudsync restore /notes.txt
  cloudsync restore --version 7 /notes.txt";

/// The end of `cloudsync access --help`.
pub const ACCESS_HELP: &str = "\
Examples:
  cloudsync access grant viewer bob
  cloudsync --namespace team access grant editor group/design";

/// The end of `cloudsync share --help`.
pub const SHARE_HELP: &str = "\
Examples:
  cloudsync share /photos bob
  cloudsync share /photos group/family --role editor";

/// The end of `cloudsync link --help`.
pub const LINK_HELP: &str = "\
Examples:
  cloudsync link create /photos --valid 30d
  cloudsync link create /inbox --role uploader --password";
