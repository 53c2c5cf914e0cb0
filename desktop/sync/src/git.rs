//! The roles of the files in a `.git` directory. Pure.

use std::collections::BTreeSet;

use types::ChunkId;

/// What a path inside a `.git` directory is to Git.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GitFile {
    /// Objects and packs, which are named after their content.
    Object,
    /// The tip of a branch.
    Branch,
    /// A reflog. Git keeps every commit that one names.
    Log,
    /// The index and other notes on the latest command, which the next one rewrites.
    Scratch,
    /// Anything else, such as the configuration or a tag.
    Other,
}

/// The role of a path, given relative to the synced folder. `None` outside a `.git` directory.
pub fn git_file(path: &str) -> Option<GitFile> {
    let inner = path.rsplit_once("/.git/").map(|(_, inner)| inner).or_else(|| path.strip_prefix(".git/"))?;
    let names: Vec<&str> = inner.split('/').collect();
    // A submodule has the same layout below `modules/NAME`, and its name may have slashes.
    let start = match names[0] {
        "modules" | "worktrees" => names.iter().position(|name| matches!(*name, "objects" | "refs" | "logs")),
        _ => Some(0),
    };
    Some(match names[start.unwrap_or(names.len() - 1)..] {
        ["objects", ..] => GitFile::Object,
        ["refs", "heads", _, ..] => GitFile::Branch,
        ["logs", ..] => GitFile::Log,
        ["refs", "remotes", ..]
        | ["info", "refs"]
        | ["index" | "HEAD" | "ORIG_HEAD" | "FETCH_HEAD" | "COMMIT_EDITMSG"] => GitFile::Scratch,
        _ => GitFile::Other,
    })
}

/// A valid name for the branch that keeps a losing tip. The same tip always gets the same name.
pub fn rescue_branch(name: &str, device: &str, content: &ChunkId) -> String {
    let device: String = device.chars().filter(char::is_ascii_alphanumeric).take(32).collect();
    let name: String = name.chars().take(50).collect();
    format!("{name}-conflict-{device}-{}", &content.to_string()[..8])
}

/// The Git directory and the branch of a branch's reflog.
pub fn branch_of_log(path: &str) -> Option<(&str, &str)> {
    path.split_once("/logs/refs/heads/").filter(|_| git_file(path) == Some(GitFile::Log))
}

/// The two tips at which a united reflog ends, if it forks. A line says from which commit to which the branch moved.
pub fn forked_tips(log: &str) -> Vec<&str> {
    let is_id = |id: &str| matches!(id.len(), 40 | 64) && id.bytes().all(|byte| byte.is_ascii_hexdigit());
    let moves = log.lines().filter_map(|line| line.split(' ').next().zip(line.split(' ').nth(1)));
    let moves: Vec<_> = moves.filter(|(from, to)| from != to && is_id(to)).collect();
    let mut seen: BTreeSet<&str> = moves.iter().map(|(from, _)| *from).collect();
    let tips: Vec<_> = moves.iter().rev().map(|(_, to)| *to).filter(|to| seen.insert(to)).take(2).collect();
    if tips.len() == 2 { tips } else { Vec::new() }
}

#[cfg(test)]
mod tests {
    use super::GitFile::{Branch, Log, Object, Other, Scratch};
    use super::*;

    #[test]
    fn a_reflog_forks_only_where_two_moves_start_from_one_commit() {
        let id = |digit: char| digit.to_string().repeat(40);
        let tips = |moves: &[(char, char)]| {
            let lines: Vec<_> =
                moves.iter().map(|(from, to)| format!("{} {} Ann\n", id(*from), id(*to))).collect();
            forked_tips(&lines.concat()).iter().map(|tip| &tip[..1]).collect::<String>()
        };
        assert_eq!(tips(&[('0', '1'), ('1', '2'), ('2', '1'), ('1', '3')]), "");
        assert_eq!(tips(&[('0', '1'), ('1', 'a'), ('1', '2'), ('2', 'b')]), "ba");
        assert_eq!(forked_tips("../x ../y\n../x ../z\n\n "), [""; 0]);
    }

    #[test]
    fn files_are_known_by_their_place() {
        for (path, want) in [
            (".git/objects/ab/cd", Some(Object)),
            ("p/.git/refs/heads/objects/x", Some(Branch)),
            ("p/.git/logs/refs/heads/main", Some(Log)),
            ("p/.git/index", Some(Scratch)),
            ("p/.git/modules/a/b/refs/heads/main", Some(Branch)),
            ("p/.git/modules/a/index", Some(Scratch)),
            ("p/.git/config", Some(Other)),
            ("p/.git", None),
            ("p.git/index", None),
        ] {
            assert_eq!(git_file(path), want, "{path}");
        }
        assert_eq!(rescue_branch("main", "Ann's PC", &ChunkId([0xab; 32])), "main-conflict-AnnsPC-abababab");
    }
}
