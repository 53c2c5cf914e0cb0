//! Which files are merged, how, and the mark that a merge leaves in the history.

use std::collections::BTreeSet;

use bytes::Bytes;
use merge::{Grain, Mergeable, Touching};
use proto::namespace::{Attributes, Version};
use types::{ChunkId, VersionId};

use crate::git::{GitRole, STASH_LOG, merge_packed_refs, merge_stashes};
use crate::ignore::IGNORE_FILE;
use crate::limits::{MERGE_LINE_COUNT_MAX, MERGE_SIZE_MAX};

/// Holds the merged version's number and the device. Some clients copy attributes to the next version.
const MERGED_ATTRIBUTE: &str = "cloudsync.merged";

/// How two edits of a file are combined.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Merge {
    /// Edits to different words both apply.
    Words(Mergeable),
    /// Edits to different lines both apply, and otherwise the result has every line of either side.
    Union,
    /// The cluster's side stays, and the other is not uploaded. A ref is first given to [`crate::git::keep_tip`].
    Theirs,
    /// Git's list of refs is merged ref by ref.
    PackedRefs,
    /// Git's list of stashes gets those of both sides.
    Stashes,
}

impl Merge {
    /// How the file at `path` is merged, if at all. Ignore files and Git's own files are merged even without
    /// `merges_text`, since dropping a side would upload secrets or lose commits.
    pub fn of(path: &str, git: Option<GitRole>, merges_text: bool) -> Option<Self> {
        let name = path.rsplit('/').next().unwrap_or(path);
        match git {
            Some(GitRole::Log) if path.ends_with(STASH_LOG) => Some(Merge::Stashes),
            Some(GitRole::Log) => Some(Merge::Union),
            Some(GitRole::Object | GitRole::Head | GitRole::Ref | GitRole::Local) => Some(Merge::Theirs),
            Some(GitRole::PackedRefs) => Some(Merge::PackedRefs),
            Some(GitRole::Unsupported | GitRole::Other) => None,
            None if name == IGNORE_FILE => Some(Merge::Union),
            None => Mergeable::of(name).filter(|_| merges_text).map(Merge::Words),
        }
    }

    /// Combines two edits of `base`; `None` if that is not safe.
    pub fn apply(self, base: Option<&[u8]>, mine: &[u8], theirs: &[u8]) -> Option<Vec<u8>> {
        let base = base.filter(|base| are_compatible(&[base, mine, theirs]));
        match self {
            Merge::Theirs => Some(theirs.to_vec()),
            Merge::PackedRefs => merge_packed_refs(base.unwrap_or_default(), mine, theirs),
            Merge::Stashes => merge_stashes(base.unwrap_or_default(), mine, theirs),
            Merge::Words(format) => format.merge(base?, [mine, theirs], Touching::Collide),
            Merge::Union => base
                .and_then(|base| merge::merge(base, [mine, theirs], Grain::Lines, Touching::Collide))
                .or_else(|| unite(mine, theirs)),
        }
    }
}

/// How an edit relates to the newer versions that the cluster has of its file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lineage {
    /// The edit is one of them, as after a crash or a restored backup. Nothing is lost by replacing it.
    Outdated,
    /// Both come from this version, of this size, if it is still there and small enough to merge.
    Forked(Option<(VersionId, u64)>),
}

impl Lineage {
    /// `history` has the versions, newest first, and `base` is the content from which the edit started.
    pub fn of(history: &[Version], base: Option<ChunkId>, mine: Option<ChunkId>) -> Self {
        let ancestor = history.iter().position(|older| Some(older.content_root) == base);
        if history[..ancestor.unwrap_or(history.len())].iter().any(|newer| Some(newer.content_root) == mine) {
            return Self::Outdated;
        }
        Self::Forked(
            ancestor.map(|at| (history[at].id, history[at].size)).filter(|(_, size)| *size <= MERGE_SIZE_MAX),
        )
    }
}

/// Marks the attributes of the version that holds a merge.
pub fn mark_merged(attributes: &mut Attributes, version: VersionId, device: &str) {
    let device: String = device.chars().take(64).collect();
    attributes.xattrs.insert(MERGED_ATTRIBUTE.to_owned(), Bytes::from(format!("{} {device}", version.0)));
}

/// The device that made this version by merging two edits.
pub fn merged_on(version: &Version) -> Option<&str> {
    let mark = str::from_utf8(version.attributes.xattrs.get(MERGED_ATTRIBUTE)?).ok()?;
    mark.split_once(' ').filter(|(number, _)| number.parse() == Ok(version.id.0)).map(|(_, device)| device)
}

/// Their lines, then those of mine that they lack.
fn unite(mine: &[u8], theirs: &[u8]) -> Option<Vec<u8>> {
    fn lines(text: &[u8]) -> impl Iterator<Item = &[u8]> {
        let text = text.strip_prefix("\u{feff}".as_bytes()).unwrap_or(text);
        text.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii_end).filter(|line| !line.is_empty())
    }
    let (known, mut united) = (lines(theirs).collect::<BTreeSet<_>>(), theirs.to_vec());
    united.extend(theirs.last().filter(|last| **last != b'\n').map(|_| b'\n'));
    lines(mine).filter(|line| !known.contains(line)).for_each(|line| united.extend([line, b"\n"].concat()));
    are_compatible(&[mine, theirs]).then_some(united)
}

/// Whether all are short texts, and not some in UTF-8 and some in a code page. UTF-16 does not count as text.
fn are_compatible(sides: &[&[u8]]) -> bool {
    let is_text = |bytes: &[u8]| bytes.iter().all(|byte| *byte >= 0x20 || b"\t\n\r\x0c\x1b".contains(byte));
    let is_short = |bytes: &[u8]| bytes.iter().filter(|byte| **byte == b'\n').count() <= MERGE_LINE_COUNT_MAX;
    let encodings: BTreeSet<bool> =
        sides.iter().filter(|bytes| !bytes.is_ascii()).map(|bytes| str::from_utf8(bytes).is_ok()).collect();
    encodings.len() <= 1 && sides.iter().all(|bytes| is_text(bytes) && is_short(bytes))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_disjoint_edits_of_text_merge() {
        type Case = ([&'static [u8]; 3], Option<&'static [u8]>);
        let cases: [Case; 8] = [
            ([b"a\nb\nc\n", b"\xe4\nb\nc\n", b"a\nb\n\xc3\xa4\n"], None),
            ([b"a\nb\nc\n", b"A\nb\nc\n", b"a\nb\nC\n"], Some(b"A\nb\nC\n")),
            ([b"a\r\nb\r\nc", b"A\r\nb\r\nc", b"a\r\nb\r\nC"], Some(b"A\r\nb\r\nC")),
            ([b"\xe4\nb\nc\n", b"\xc4\nb\nc\n", b"\xe4\nb\nC\n"], Some(b"\xc4\nb\nC\n")),
            (
                [b"\xef\xbb\xbfa\nb\nc\n", b"\xef\xbb\xbfA\nb\nc\n", b"\xef\xbb\xbfa\nb\n"],
                Some(b"\xef\xbb\xbfA\nb\n"),
            ),
            ([b"a\nb\n", b"A\nb\n", b"X\nb\n"], None),
            ([b"a\n", b"a\nmine\n", b"a\ntheirs\n"], None),
            ([b"a\0\nb\0\nc\0", b"A\0\nb\0\nc\0", b"a\0\nb\0\nC\0"], None),
        ];
        for ([base, mine, theirs], want) in cases {
            let merged = Merge::Words(Mergeable::Prose).apply(Some(base), mine, theirs);
            assert_eq!(merged.as_deref(), want, "{}", mine.escape_ascii());
        }
    }

    #[test]
    fn only_listed_formats_are_merged() {
        for path in ["Makefile", "txt", "a.rs", "a.csv", "a.json", "a.yaml", "Cargo.lock"] {
            assert_eq!(Merge::of(path, None, true), None, "{path}");
        }
        assert_eq!(Merge::of(".git/a.txt", Some(GitRole::Other), true), None);
        assert_eq!(
            [Merge::of("d/notes.MD", None, true), Merge::of("notes.md", None, false)],
            [Some(Merge::Words(Mergeable::Prose)), None]
        );
        assert_eq!(Merge::of("d/.cloudsyncignore", None, false), Some(Merge::Union));
    }

    #[test]
    fn merged_toml_must_parse() {
        let merge = |last: &str| {
            let (base, mine) = ("a = 1\nb = 2\n", "port = 80\na = 1\nb = 2\n");
            Merge::Words(Mergeable::Toml).apply(
                Some(base.as_bytes()),
                mine.as_bytes(),
                format!("{base}{last}").as_bytes(),
            )
        };
        assert!(merge("host = 1\n").is_some() && merge("port = 443\n").is_none());
    }

    #[test]
    fn a_union_keeps_every_line_once() {
        let united = Merge::Union.apply(None, b"\xef\xbb\xbf.env\r\nraw/\r\n", b"raw/\n*.o");
        assert_eq!(united.unwrap(), b"raw/\n*.o\n.env\n");
    }
}
