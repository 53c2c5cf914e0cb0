//! Recognises a repository, and what each of its files is to Git (gitrepository-layout(5)).

use client::loose_key;

/// The name of the repository's configuration.
pub const CONFIG: &str = "config";
/// The name of the file that makes Git take the configuration and hooks from another directory. [`locate`] finds it in every
/// directory in which something may have to stay on its device.
pub const COMMON_DIR: &str = "commondir";
/// The name of the index.
pub const INDEX: &str = "index";
/// The name of the list of refs that have no files of their own.
pub const PACKED_REFS: &str = "packed-refs";
/// The name of the directory that holds all refs in the reftable format, where two devices' changes cannot be told apart.
pub const REFTABLE: &str = "reftable";
/// Why such a repository is not synced.
pub const REFTABLE_STAYS: &str = "a Git repository in the reftable format stays on its device: run `git refs migrate \
    --ref-format=files` to sync it, or ignore its .git directory";
/// While one of these exists, a merge, rebase or the like is unfinished, and no ref travels in either direction.
pub const OPERATION_MARKS: [&str; 7] = [
    "rebase-merge",
    "rebase-apply",
    "sequencer",
    "MERGE_HEAD",
    "CHERRY_PICK_HEAD",
    "REVERT_HEAD",
    "BISECT_LOG",
];
/// Why a ref waits then.
pub const OPERATION_IN_PROGRESS: &str =
    "a merge, rebase or bisection is unfinished here: finish or abort it to continue";
/// Why a file waits that [`awaits_repository`].
pub const REPOSITORY_INCOMPLETE: &str = "it looks like a setting or hook of an incomplete Git repository, and these stay \
    on their device: complete the repository, or give this another name to sync it";
/// Why a file stays on its device in a directory that is not [certainly](GitPath::is_certain) a repository.
pub const REPOSITORY_DOUBTFUL: &str = "Git would take a directory with HEAD, objects and refs for a repository, in which \
    this stays on its device: run `git init --bare` there if it is one, or else rename one of the three";

/// What a path inside a Git directory is to Git.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GitRole {
    /// Objects and packs, which are named after their content.
    Object,
    /// `HEAD`, which says what the working tree was checked out from.
    Head,
    /// A branch, tag or other ref with a file of its own.
    Ref,
    /// See [`PACKED_REFS`].
    PackedRefs,
    /// Below `logs/`. Git only appends lines to it, so two are united.
    Log,
    /// It stays on its device: the settings and hooks, the index, locks, caches, and the state of the latest command.
    Local,
    /// Any part of a repository with a [`REFTABLE`]. It stays on its device too, but is no file that Git could make again.
    Unsupported,
    /// Anything else, such as the description.
    Other,
}

/// The order in which the changes to one repository travel.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Stage {
    /// Nothing may name an object that is missing.
    Objects,
    /// Refs and all other files.
    Refs,
    /// It may name a new branch.
    Head,
    /// What is removed may live on in `packed-refs`, or be what `HEAD` named.
    Removals,
    /// These go last, and only if nothing needs them.
    ObjectRemovals,
}

/// A path in a repository.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GitPath {
    /// The Git directory's path, which is empty or ends with `/`.
    pub dir: String,
    /// The path from that directory.
    pub inner: String,
    /// What that is.
    pub role: GitRole,
}

impl GitPath {
    /// Whether the entry is neither sent nor taken from the cluster. Git would write through a link, wherever that leads.
    pub fn stays_local(&self, is_link: bool) -> bool {
        is_link || !self.role.travels()
    }

    /// Whether the cluster's entry is unfit even to be read, which most of an unsupported repository is not.
    pub fn is_hidden(&self, is_link: bool) -> bool {
        // The index is replaced before it is read.
        is_link || GitRole::of(&self.inner) == GitRole::Local && self.inner != INDEX
    }

    /// Whether what stays on its device here needs no mention. `is_config` is as for [`awaits_repository`].
    pub fn is_certain(&self, is_config: impl Fn(&str) -> bool) -> bool {
        self.dir.contains(".git/")
            || [CONFIG, INDEX].iter().any(|name| is_config(&format!("{}{name}", self.dir)))
    }

    /// Whether the repository has a working tree, and so needs an index.
    pub fn has_work_tree(&self) -> bool {
        self.dir.split('/').any(|name| name == ".git")
    }

    /// What precedes the name if this is the index or `HEAD` of a working tree.
    pub fn checkout_of(&self, name: &str) -> Option<&str> {
        let prefix = self.inner.strip_suffix(name)?;
        let is_linked = matches!(Vec::from_iter(prefix.split('/'))[..], ["worktrees", _, ""]);
        (prefix.is_empty() || is_linked).then_some(prefix)
    }

    /// Whether a directory that has received this as an ordinary entry must not become a repository. Git never runs its sample
    /// hooks, and writes them so early that they may have been sent.
    pub fn is_unsafe_to_inherit(&self, is_link: bool) -> bool {
        self.stays_local(is_link) && (is_link || !self.inner.ends_with(".sample"))
    }
}

impl GitRole {
    /// Whether a change can move the checked-out commit.
    pub fn is_tip(self) -> bool {
        matches!(self, Self::Head | Self::Ref | Self::PackedRefs)
    }

    /// Whether it reaches other devices. A change to such a file outweighs the repository's deletion elsewhere.
    pub fn travels(self) -> bool {
        !matches!(self, Self::Local | Self::Unsupported)
    }

    /// When a change or a removal travels.
    pub fn stage(self, is_removal: bool) -> Stage {
        match (self, is_removal) {
            (Self::Object, false) => Stage::Objects,
            (Self::Object, true) => Stage::ObjectRemovals,
            (_, true) => Stage::Removals,
            (Self::Head, false) => Stage::Head,
            (_, false) => Stage::Refs,
        }
    }

    pub(super) fn of(inner: &str) -> Self {
        let (names, name) = (Vec::from_iter(inner.split('/')), inner.rsplit('/').next().unwrap_or(inner));
        let is_temporary = name.starts_with("tmp_") || name.starts_with(".tmp-");
        let is_cache = name.starts_with("multi-pack-index") || name.ends_with(".bitmap");
        match names[..] {
            _ if name.ends_with(".lock") => Self::Local,
            ["objects", "info"] | ["objects", "info", "alternates" | "http-alternates"] => Self::Other,
            ["objects", "info", ..] => Self::Local,
            ["objects", dir, ..] if is_temporary || is_cache || dir.starts_with("tmp_") => Self::Local,
            ["objects", ..] => Self::Object,
            ["refs", "bisect" | "rewritten" | "worktree", ..] => Self::Local,
            ["refs", ..] => Self::Ref,
            ["logs", ..] => Self::Log,
            ["HEAD"] => Self::Head,
            [PACKED_REFS] => Self::PackedRefs,
            [REFTABLE, ..] => Self::Unsupported,
            ["info"] | ["info", "exclude"] => Self::Other,
            [first, ..] if is_setting(first) || is_local_name(first) => Self::Local,
            _ => Self::Other,
        }
    }
}

/// Whether a name at the top of a Git directory can give Git a program to run or an address to call, or is a backup of such
/// a one. Letter case does not count, since some file systems ignore it.
pub fn is_setting(name: &str) -> bool {
    let name = loose_key(name);
    [CONFIG, "hooks"].iter().any(|start| name.starts_with(start))
        || [COMMON_DIR, "info", "remotes", "branches"].contains(&name.as_str())
}

/// Whether an entry of this name can make a repository of the directory that it is in, or change its format.
pub fn is_repository_mark(name: &str) -> bool {
    matches!(loose_key(name).as_str(), "head" | "objects" | "refs" | REFTABLE)
}

/// Whether a file that begins with these [`crate::limits::GIT_CONFIG_HEAD_SIZE`] bytes is a repository's configuration. One
/// that `git remote add` has begun on a second device names no format. An index counts too, since such a device may have no other.
pub fn is_configuration(head: &[u8]) -> bool {
    let text = String::from_utf8_lossy(head);
    text.contains("repositoryformatversion") || text.contains("[remote \"") || head.starts_with(b"DIRC\0")
}

/// Whether an entry is not sent, because it is a setting beside Git's configuration in a directory that is no repository: one
/// that is still being copied, or has been taken apart. Hooks can come first, so for them the directory's name is enough.
///
/// `exists` is as for [`locate`]. `is_config` says whether the file at such a path [`is_configuration`].
pub fn awaits_repository(
    path: &str,
    exists: impl Fn(&str) -> bool,
    is_config: impl Fn(&str) -> bool,
) -> bool {
    let is_awaited = splits(path).any(|(dir, inner)| {
        let first = inner.split('/').next().unwrap_or(inner);
        let is_named = || first == "hooks" && dir.ends_with(".git/") && !exists(&format!("{dir}.git"));
        is_setting(first)
            && !GitRole::of(inner).travels()
            && (is_named() || is_config(&format!("{dir}{CONFIG}")))
    });
    is_awaited && locate(path, exists).is_none_or(|found| found.role == GitRole::Other)
}

/// Each directory above a path with the rest of the path, the nearest first.
fn splits(path: &str) -> impl Iterator<Item = (&str, &str)> {
    path.rmatch_indices('/').map(|(slash, _)| slash + 1).chain([0]).map(move |start| path.split_at(start))
}

fn is_local_name(name: &str) -> bool {
    const NAMES: [&str; 6] = [INDEX, "AUTO_MERGE", "SQUASH_MSG", "gc.pid", "gc.log", "packed-refs.new"];
    const STARTS: [&str; 7] =
        ["MERGE_", "BISECT_", "NOTES_MERGE_", "index.", "sharedindex", "next-index-", "fsmonitor"];
    // A rebase has a list of commands to run, and a linked worktree has settings.
    let key = loose_key(name);
    NAMES.contains(&name)
        || key == "worktrees"
        || OPERATION_MARKS.iter().any(|mark| mark.eq_ignore_ascii_case(&key))
        || STARTS.iter().any(|start| name.starts_with(start))
        || ["_HEAD", "_EDITMSG"].iter().any(|end| name.ends_with(end))
}

/// The repository that a path is in. `exists` is asked about other paths from the same top, rarely for one in none.
pub fn locate(path: &str, exists: impl Fn(&str) -> bool) -> Option<GitPath> {
    splits(path).find_map(|(dir, inner)| {
        let (role, has) = (GitRole::of(inner), |name| exists(&format!("{dir}{name}")));
        let is_repository = match dir.strip_suffix(".git/") {
            Some(above) if above.is_empty() || above.ends_with('/') => true,
            // With this file, Git looks for the objects and refs elsewhere.
            _ if inner.eq_ignore_ascii_case(COMMON_DIR) && has("HEAD") => true,
            Some(_) => has("objects"),
            None => role != GitRole::Other && has("HEAD") && has("objects") && has("refs"),
        };
        is_repository.then(|| GitPath {
            dir: dir.to_owned(),
            inner: inner.to_owned(),
            role: if has(REFTABLE) { GitRole::Unsupported } else { role },
        })
    })
}
