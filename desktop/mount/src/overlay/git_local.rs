//! Hides what the cluster has of the files that Git keeps for each device, above all settings and hooks (decision 0072).
//!
//! That is decided at each use, since a directory can become a repository after its files have been seen.

use proto::namespace::Kind;
use rules::git::COMMON_DIR;

use super::Overlay;
use crate::inode::{Authorship, Dentry, Ino, InodeBody, StoredVersion};

impl Overlay {
    /// Whether programs must not see an entry.
    pub fn is_hidden(&self, ino: Ino) -> bool {
        let is_link = match self.get(ino).map(|inode| &inode.body) {
            Some(InodeBody::Stored(_)) => false,
            Some(InodeBody::Link(_)) if self.remote(ino).is_some() => true,
            _ => return false,
        };
        self.inodes[&ino].live.authorship != Authorship::Adopted
            && self.git_place(ino).is_some_and(|(_, path)| path.is_hidden(is_link))
    }

    /// Keeps an entry from being hidden if it was written here, before a program here made a repository around it.
    pub(super) fn adopt(&mut self, ino: Ino) {
        let inode = &self.inodes[&ino];
        let is_own = inode.live.authorship == Authorship::Own || matches!(inode.body, InodeBody::Spooled(_));
        let (is_link, is_shared) =
            (inode.kind() == Kind::Symlink, inode.remote().is_some() || self.pending.contains(&ino));
        if is_own && is_shared && self.git_place(ino).is_some_and(|(_, path)| path.is_hidden(is_link)) {
            self.edit(ino, |inode| inode.live.authorship = Authorship::Adopted);
        }
    }

    /// Notes the settings that programs here could see under an earlier release.
    pub fn note_inherited(&mut self) {
        let is_obeyed = |ino: &Ino| self.git_place(*ino).is_some_and(|(_, path)| path.is_obeyed());
        self.local.inherited = self.visible.values().copied().filter(is_obeyed).collect();
    }

    /// The next of those that is hidden. It stays until [`Self::judge_inherited`].
    pub fn next_inherited(&mut self) -> Option<(Ino, StoredVersion)> {
        loop {
            let ino = *self.local.inherited.last()?;
            match self.get(ino).map(|inode| &inode.body) {
                Some(InodeBody::Stored(version)) if self.is_hidden(ino) => return Some((ino, *version)),
                _ => _ = self.local.inherited.pop(),
            }
        }
    }

    /// Takes it back into the spool if nobody else has written it.
    pub fn judge_inherited(&mut self, ino: Ino, is_own: bool) {
        let is_listed = self.local.inherited.pop_if(|last| *last == ino).is_some();
        if is_own && is_listed && self.is_hidden(ino) {
            self.update_live(ino, |live| live.authorship = Authorship::Own);
            self.adopt(ino);
            self.classify(ino);
        }
    }

    /// Whether the state directory has yet to say that all of that is done, although it is.
    pub fn may_part(&self) -> bool {
        !self.local.has_parted
            && self.local.inherited.is_empty()
            && !self.pending.iter().any(|ino| self.inodes[ino].awaits_spool())
    }

    pub fn set_parted(&mut self) {
        self.local.has_parted = true;
    }

    /// Notes that another device has moved an entry. It could otherwise make a hook of any script that was written here.
    pub(super) fn disown(&mut self, top: Ino) {
        let mut next = vec![top];
        while let Some(ino) = next.pop() {
            next.extend(self.children(ino).map(|(_, child)| child));
            self.local.inherited.retain(|other| *other != ino);
            if self.inodes[&ino].live.authorship == Authorship::Own {
                self.update_live(ino, |live| live.authorship = Authorship::Foreign);
            }
        }
    }

    /// The entry that programs find under a name.
    pub fn find_shown(&self, at: &Dentry) -> Option<Ino> {
        self.find(at).filter(|ino| !self.is_hidden(*ino) && !self.is_closed(*ino))
    }

    /// The entries that programs find in a directory, by name. The others are noted for [`Self::hidden_entries`].
    pub fn list_shown(&mut self, dir: Ino) -> Vec<(Ino, Kind, String)> {
        let is_gits = self.git_place_at(&Dentry { dir, name: COMMON_DIR.to_owned() }).is_some();
        let entry = |(name, ino): (&str, Ino)| (ino, self.inodes[&ino].kind(), name.to_owned());
        let mut entries = Vec::from_iter(self.children(dir).map(entry));
        entries.retain(|(ino, ..)| {
            let is_hidden = is_gits && self.is_hidden(*ino);
            self.update_live(*ino, |live| live.hidden_in = is_hidden.then_some(dir));
            !is_hidden && !self.is_closed(*ino)
        });
        entries
    }

    /// The entries of a directory that looks empty, which go with it. `rm -r` lists a repository before it removes `HEAD`, so
    /// what was hidden then counts too.
    pub(super) fn hidden_entries(&self, dir: Ino) -> Vec<Dentry> {
        let is_hidden = |ino: Ino| self.inodes[&ino].live.hidden_in == Some(dir) || self.is_hidden(ino);
        let entry = |(name, ino): (&str, Ino)| is_hidden(ino).then(|| Dentry { dir, name: name.to_owned() });
        self.children(dir).map(entry).collect::<Option<Vec<_>>>().unwrap_or_default()
    }

    /// Whether a file under this name stays on its device, so that the cluster's could not be moved there.
    pub(super) fn is_gits_local_place(&self, at: &Dentry) -> bool {
        self.git_place_at(at).is_some_and(|(_, path)| path.stays_local(false))
    }
}
