//! Reads refs, and keeps every branch's tip when two devices have moved it.

use std::collections::{BTreeMap, BTreeSet};

use types::{Error, Result};

use super::files::{GitFiles, checkouts, read};
use super::objects::{ObjectId, Objects, linked};
use super::role::PACKED_REFS;
use crate::limits::{GIT_ANCESTOR_COUNT_MAX, GIT_OBJECT_SIZE_MAX, GIT_SYMBOLIC_COUNT_MAX};

/// What the locks that a device takes begin with.
pub(super) const LOCK_MARK: &str = "cloudsync";

/// The refs in `packed-refs`, each with its id and, for an annotated tag, the line with its commit.
type Packed<'a> = BTreeMap<String, (&'a str, Option<&'a str>)>;

/// The commit that a checkout's `HEAD` leads to; `None` on a branch without commits.
pub async fn head(files: &dyn GitFiles, checkout: &str) -> Result<Option<ObjectId>> {
    let mut name = format!("{checkout}HEAD");
    for _ in 0..GIT_SYMBOLIC_COUNT_MAX {
        let Some(content) = read(files, &name, GIT_OBJECT_SIZE_MAX).await? else {
            return Ok(packed_refs(files).await?.remove(&name));
        };
        match content
            .trim_ascii()
            .strip_prefix(b"ref:")
            .map(|target| String::from_utf8_lossy(target.trim_ascii()))
        {
            Some(target) if is_ref_name(&target) => name = target.into_owned(),
            _ => return Ok(ObjectId::parse(content.trim_ascii())),
        }
    }
    Ok(None)
}

/// Whether removing a ref's file would only leave its branch to `packed-refs`, as `git gc` does.
///
/// There, another device's file would hide it without a conflict. So every branch keeps a file.
pub async fn is_only_packed(files: &dyn GitFiles, name: &str) -> Result<bool> {
    Ok(is_branch(name) && packed_refs(files).await?.contains_key(name))
}

/// Gives the branches their files back that [`is_only_packed`] would have kept. Returns their paths.
pub async fn loosen_branches(files: &dyn GitFiles) -> Result<Vec<String>> {
    let mut written = Vec::new();
    for name in packed_refs(files).await?.into_keys().filter(|name| is_branch(name)) {
        if files.read_at(&name, 0, 0).await?.is_some() {
            continue;
        }
        let lock = format!("{name}.lock");
        take_lock(files, &lock, "").await?;
        let write = async {
            match (files.read_at(&name, 0, 0).await?, packed_refs(files).await?.get(&name)) {
                (None, Some(id)) => files.write(&name, format!("{id}\n").as_bytes()).await,
                _ => Ok(()),
            }
        };
        write.await.and(files.remove(&lock).await)?;
        written.push(name);
    }
    Ok(written)
}

/// Saves the tip in a ref or in `HEAD` under a new name, before the file takes the content `theirs`. Returns that name,
/// unless nothing would be lost. The same tip always gets the same name.
pub async fn keep_tip(
    files: &dyn GitFiles,
    name: &str,
    theirs: &[u8],
    device: &str,
) -> Result<Option<String>> {
    let content = read(files, name, GIT_OBJECT_SIZE_MAX).await?.unwrap_or_default();
    let Some(mine) = ObjectId::parse(content.trim_ascii()).filter(|_| !name.starts_with("refs/remotes/"))
    else {
        return Ok(None);
    };
    if let Some(theirs) = ObjectId::parse(theirs.trim_ascii()).filter(|_| !name.starts_with("refs/tags/"))
        && is_ancestor(files, mine, theirs).await.unwrap_or(false)
    {
        return Ok(None);
    }
    let (dir, last) = name.rsplit_once('/').unwrap_or(("", "detached"));
    let dir =
        if name.starts_with("refs/heads/") || name.starts_with("refs/tags/") { dir } else { "refs/heads" };
    let device: String = device.chars().filter(char::is_ascii_alphanumeric).take(32).collect();
    let kept = format!(
        "{dir}/{}-conflict-{device}-{}",
        String::from_iter(last.chars().take(50)),
        &mine.to_string()[..8]
    );
    if files.read_at(&kept, 0, 0).await?.is_none() {
        files.write(&kept, format!("{mine}\n").as_bytes()).await?;
    }
    Ok(Some(kept))
}

/// Keeps a branch checked out after it, or a directory of branches, has had to take another name. Returns the changed files.
pub async fn follow_rename(files: &dyn GitFiles, from: &str, new_name: &str) -> Result<Vec<String>> {
    let (dir, mut changed) = (from.rsplit_once('/').map_or("", |(dir, _)| dir), Vec::new());
    for name in checkouts(files).await?.into_iter().map(|checkout| checkout + "HEAD") {
        let content = read(files, &name, GIT_OBJECT_SIZE_MAX).await?.unwrap_or_default();
        let content = String::from_utf8_lossy(&content);
        let rest = content.strip_prefix("ref:").and_then(|target| target.trim().strip_prefix(from));
        if let Some(rest) = rest.filter(|rest| rest.is_empty() || rest.starts_with('/')) {
            files.write(&name, format!("ref: {dir}/{new_name}{rest}\n").as_bytes()).await?;
            changed.push(name);
        }
    }
    Ok(changed)
}

/// Merges two edits of `packed-refs`. If both have changed a tag, mine gets another name. A branch's own file decides.
pub fn merge_packed_refs(base: &[u8], mine: &[u8], theirs: &[u8]) -> Option<Vec<u8>> {
    let [base, mine, theirs] =
        [str::from_utf8(base).ok()?, str::from_utf8(mine).ok()?, str::from_utf8(theirs).ok()?];
    // Git then trusts that a ref without a second line is no annotated tag.
    let is_peeled = [mine, theirs]
        .iter()
        .all(|text| text.lines().next().is_some_and(|line| line.contains(" fully-peeled")));
    let ([base, mine], mut merged) = ([base, mine].map(parse), parse(theirs));
    for name in BTreeSet::from_iter(base.keys().chain(mine.keys())) {
        match (base.get(name), mine.get(name), merged.get(name)) {
            (base, mine, theirs) if mine == base || mine == theirs => {}
            (base, None, theirs) if theirs == base => _ = merged.remove(name),
            (base, Some(mine), theirs) if theirs == base || theirs.is_none() => {
                merged.insert(name.clone(), *mine);
            }
            (_, Some(mine), _) if !is_branch(name) && !name.starts_with("refs/remotes/") => {
                merged.insert(format!("{name}-conflict-{}", &mine.0[..8]), *mine);
            }
            _ => {}
        }
    }
    let mut text =
        format!("# pack-refs with: {}sorted \n", if is_peeled { "peeled fully-peeled " } else { "" });
    for (name, (id, peeled)) in merged {
        text += &format!("{id} {name}\n");
        text.extend(peeled.map(|line| format!("{line}\n")));
    }
    Some(text.into_bytes())
}

/// The ids of the refs in `packed-refs`.
pub(super) async fn packed_refs(files: &dyn GitFiles) -> Result<BTreeMap<String, ObjectId>> {
    let bytes = read(files, PACKED_REFS, GIT_OBJECT_SIZE_MAX).await?.unwrap_or_default();
    let text = String::from_utf8_lossy(&bytes);
    Ok(parse(&text)
        .into_iter()
        .filter_map(|(name, (id, _))| Some((name, ObjectId::parse(id.as_bytes())?)))
        .collect())
}

/// Takes one of Git's locks, or one that this device has left behind. The file holds [`LOCK_MARK`] and a note.
pub(super) async fn take_lock(files: &dyn GitFiles, path: &str, note: &str) -> Result<()> {
    if files.create(path, format!("{LOCK_MARK} {note}").as_bytes()).await?
        || own_note(files, path).await?.is_some()
    {
        return Ok(());
    }
    Err(Error::conflict(lock_refusal(path)))
}

/// Why a ref waits for the lock at this path.
pub fn lock_refusal(path: &str) -> String {
    format!("Git is using this repository: if no Git command is running, delete its file {path}")
}

/// The note in a lock that this device has taken.
pub(super) async fn own_note(files: &dyn GitFiles, path: &str) -> Result<Option<Vec<u8>>> {
    let content = files.read_at(path, 0, 128).await?.unwrap_or_default();
    Ok(content.strip_prefix(LOCK_MARK.as_bytes()).map(|note| note.trim_ascii().to_vec()))
}

fn parse(text: &str) -> Packed<'_> {
    let (mut refs, mut lines) = (Packed::new(), text.lines().peekable());
    while let Some(line) = lines.next() {
        let peeled = lines.next_if(|next| next.starts_with('^'));
        let is_valid =
            |(id, name): &(&str, &str)| ObjectId::parse(id.as_bytes()).is_some() && is_ref_name(name);
        refs.extend(line.split_once(' ').filter(is_valid).map(|(id, name)| (name.to_owned(), (id, peeled))));
    }
    refs
}

fn is_branch(name: &str) -> bool {
    name.starts_with("refs/heads/") || name == "refs/stash"
}

/// Whether a name from a file is safe to use as a path.
fn is_ref_name(name: &str) -> bool {
    name.starts_with("refs/")
        && name.split('/').all(|part| !part.is_empty() && !part.starts_with('.'))
        && !name.contains(|c: char| c.is_ascii_control() || "\\:".contains(c))
}

async fn is_ancestor(files: &dyn GitFiles, older: ObjectId, newer: ObjectId) -> Result<bool> {
    let mut objects = Objects::open(files, newer.bytes().len()).await?;
    let (mut next, mut seen) = (std::collections::VecDeque::from([newer]), BTreeSet::new());
    while let Some(commit) = next.pop_front().filter(|_| seen.len() < GIT_ANCESTOR_COUNT_MAX) {
        if commit == older {
            return Ok(true);
        }
        next.extend(
            linked(&objects.read(commit).await?.1, "parent ")
                .into_iter()
                .filter(|parent| seen.insert(*parent)),
        );
    }
    Ok(false)
}
