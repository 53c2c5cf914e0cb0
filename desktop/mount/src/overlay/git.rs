//! Finds Git repositories among the entries, and sends their changes in order (decision 0072).

use std::collections::{BTreeMap, BTreeSet};

use proto::namespace::Kind;
use rules::git::{
    self, GitPath, GitRole, INDEX, OPERATION_IN_PROGRESS, OPERATION_MARKS, ObjectId, REFTABLE,
    REFTABLE_STAYS, Stage,
};
use types::limits::PATH_DEPTH_MAX;
use types::{ChunkId, Path, Seq};

use super::Overlay;
use crate::inode::{Dentry, Ino};

impl Overlay {
    /// The Git directory that a name is in, and its path there.
    pub fn git_place_at(&self, at: &Dentry) -> Option<(Ino, GitPath)> {
        let (path, places) = self.places_of(at);
        let found = git::locate(&path, |other| self.has_beside(&places, other))?;
        Some((places[found.inner.matches('/').count()].dir, found))
    }

    /// The path of a name, and the names on it from the last to the first.
    fn places_of<'a>(&'a self, at: &'a Dentry) -> (String, Vec<&'a Dentry>) {
        let places = std::iter::successors(Some(at), |at| self.shown_at(at.dir)).take(PATH_DEPTH_MAX);
        let places = Vec::from_iter(places);
        (Vec::from_iter(places.iter().rev().map(|at| &*at.name)).join("/"), places)
    }

    /// The name at a path, which must be that of an entry of a directory on the way to `places`.
    fn beside(places: &[&Dentry], path: &str) -> Dentry {
        let dir = places[places.len() - 1 - path.matches('/').count()].dir;
        Dentry { dir, name: path.rsplit('/').next().unwrap_or(path).to_owned() }
    }

    fn has_beside(&self, places: &[&Dentry], path: &str) -> bool {
        let at = Self::beside(places, path);
        self.visible.contains_key(&at) || self.stored.contains_key(&at)
    }

    fn is_git_config(&self, at: &Dentry) -> bool {
        self.find(at).is_some_and(|ino| self.inodes[&ino].live.is_git_config)
    }

    /// See [`git::awaits_repository`].
    fn awaits_repository_at(&self, at: &Dentry) -> bool {
        let (path, places) = self.places_of(at);
        let is_config = |other: &str| self.is_git_config(&Self::beside(&places, other));
        git::awaits_repository(&path, |other| self.has_beside(&places, other), is_config)
    }

    fn awaits_repository(&self, ino: Ino) -> bool {
        let edited = self.get(ino).filter(|inode| inode.is_edited());
        edited.and_then(|inode| inode.at.as_ref()).is_some_and(|at| self.awaits_repository_at(at))
    }

    /// Whether an entry is, or holds, a file of this device's that would be sent if another device could move it.
    pub(super) fn is_own_setting(&self, ino: Ino, at: &Dentry) -> bool {
        let is_edited = |ino: Ino| self.inodes[&ino].is_edited();
        (is_edited(ino) || self.children(ino).any(|(_, child)| is_edited(child)))
            && (self.is_gits_local_place(at) || self.awaits_repository_at(at))
    }

    /// Why the user has to hear of a file that is kept for Git's sake, unless that goes without saying.
    pub(super) fn git_doubt(&self, ino: Ino) -> Option<&'static str> {
        let Some((dir, path)) = self.git_place(ino) else { return Some(git::REPOSITORY_INCOMPLETE) };
        let is_config =
            |other: &str| self.is_git_config(&Dentry { dir, name: other[path.dir.len()..].to_owned() });
        (!path.is_certain(is_config)).then_some(git::REPOSITORY_DOUBTFUL)
    }

    pub fn git_place(&self, ino: Ino) -> Option<(Ino, GitPath)> {
        self.git_place_at(self.shown_at(ino)?)
    }

    /// The commit that the index in a directory was made for, if that is known.
    pub fn index_commit(&self, dir: Ino) -> Option<Option<ObjectId>> {
        self.local.saved.index_commits.get(&dir).copied()
    }

    pub fn set_index_commit(&mut self, dir: Ino, commit: Option<ObjectId>) {
        self.local.saved.index_commits.insert(dir, commit);
    }

    /// The Git directories whose refs have all been sent, but not their index.
    pub fn unindexed(&self) -> Vec<Ino> {
        let stages = if self.local.unindexed.is_empty() { BTreeMap::new() } else { self.git_stages() };
        self.local
            .unindexed
            .iter()
            .copied()
            .filter(|dir| stages.get(dir).is_none_or(|stage| *stage >= Stage::Removals))
            .collect()
    }

    /// Where the cluster keeps the index of a Git directory, and the content that it has there.
    pub fn index_target(&self, dir: Ino) -> Option<(Ino, Path, Option<ChunkId>)> {
        let at = Dentry { dir, name: INDEX.to_owned() };
        let is_wanted = self.git_place_at(&at)?.1.has_work_tree() || self.find(&at).is_some();
        let known =
            self.stored.get(&at).and_then(|ino| self.remote(*ino)).map(|remote| remote.entry.content_root);
        Some((self.volume_of(dir)?, self.path(&at).filter(|_| is_wanted)?, known))
    }

    pub fn indexed(&mut self, dir: Ino) {
        self.local.unindexed.remove(&dir);
    }

    /// The removals from a repository that wait for [`Self::judge_objects`].
    pub fn removed_objects(&self, dir: Ino) -> Vec<Ino> {
        let is_judged = |ino: &Ino| {
            self.git_stage(*ino).is_some_and(|(own, stage)| own == dir && self.needs_check(dir, stage))
        };
        self.pending.iter().copied().filter(is_judged).collect()
    }

    /// Objects may be needed by a ref from another device, and so may all of a repository that was deleted.
    pub(super) fn needs_check(&self, dir: Ino, stage: Stage) -> bool {
        stage == Stage::ObjectRemovals
            || stage == Stage::Removals && self.find(&Dentry { dir, name: "HEAD".to_owned() }).is_none()
    }

    /// Lets such removals be sent, or brings the objects back.
    pub fn judge_objects(&mut self, objects: Vec<Ino>, are_needed: bool) {
        for ino in objects {
            if are_needed { self.undo(ino) } else { self.update_live(ino, |live| live.is_unneeded = true) }
        }
    }

    /// Notes a name that an entry has to give up, in case it is a checked-out branch's.
    pub(super) fn note_renamed_ref(&mut self, from: &Dentry, to: Option<&Dentry>) {
        let found = self.git_place_at(from).filter(|(_, path)| path.role == GitRole::Ref);
        self.local
            .renamed_refs
            .extend(found.zip(to).map(|((dir, path), to)| (dir, path.inner, to.name.clone())));
    }

    pub fn take_renamed_ref(&mut self) -> Option<(Ino, String, String)> {
        self.local.renamed_refs.pop()
    }

    /// Notes that another device may have pruned objects on which an unsent ref builds.
    pub(super) fn note_removal(&mut self, volume: Ino, seq: Seq) {
        let tips =
            self.pending.iter().filter_map(|ino| self.inodes[ino].live.git).filter(|(_, role)| role.is_tip());
        for (dir, _) in Vec::from_iter(tips.filter(|(dir, _)| self.volume_of(*dir) == Some(volume))) {
            self.local.saved.removals.entry(dir).or_insert(seq);
        }
    }

    /// Likewise for an object that is removed elsewhere, if an index or a linked worktree here may need it.
    pub(super) fn note_pruned(&mut self, ino: Ino, seq: Seq) {
        let is_object =
            |(_, path): &(Ino, GitPath)| path.role == GitRole::Object && self.inodes[&ino].at.is_some();
        let Some((dir, _)) = self.git_place(ino).filter(is_object) else { return };
        if self.local.saved.index_commits.keys().any(|own| self.ancestors(*own).any(|above| above == dir)) {
            self.local.saved.removals.entry(dir).or_insert(seq);
        }
    }

    /// Takes such a note, once the cluster has its Git directory: that directory, and the first removal.
    pub fn take_removal(&mut self) -> Option<(Ino, Seq)> {
        let is_due = |dir: &Ino| {
            self.get(*dir).is_none_or(|inode| inode.at.is_none()) || self.git_target(*dir, "HEAD").is_some()
        };
        let dir =
            self.local.saved.removals.keys().copied().find(|dir| is_due(dir) && self.is_restore_due(*dir))?;
        self.local.saved.removals.remove_entry(&dir)
    }

    /// Puts it back after a failure.
    pub fn keep_removal(&mut self, dir: Ino, seq: Seq) {
        self.local.saved.removals.insert(dir, seq);
    }

    /// Where the cluster keeps an entry of a Git directory.
    pub fn git_target(&self, dir: Ino, name: &str) -> Option<(Ino, Path)> {
        self.volume_of(dir).zip(self.path(&Dentry { dir, name: name.to_owned() }))
    }

    /// The earliest stage of each repository's unsent changes.
    pub fn git_stages(&self) -> BTreeMap<Ino, Stage> {
        let mut stages = BTreeMap::new();
        for (dir, stage) in self.pending.iter().filter_map(|ino| self.git_stage(*ino)) {
            stages.entry(dir).and_modify(|earliest| *earliest = stage.min(*earliest)).or_insert(stage);
        }
        stages
    }

    /// Removed directories have none, since they wait for their entries anyway.
    pub(super) fn git_stage(&self, ino: Ino) -> Option<(Ino, Stage)> {
        let inode = self.get(ino).filter(|inode| inode.at.is_some() || inode.kind() == Kind::File)?;
        // A submodule that is never completed must not hold back the repository around it.
        let git = inode.live.git.filter(|(_, role)| *role != GitRole::Other || !self.awaits_repository(ino));
        git.map(|(dir, role)| (dir, role.stage(inode.at.is_none())))
    }

    /// Holds the refs in these Git directories, and releases those in all others.
    pub fn set_unknown_formats(&mut self, dirs: BTreeSet<Ino>) {
        self.local.unknown_formats = dirs;
    }

    /// Why a file waits for Git on this computer, if it does.
    pub(super) fn git_operation(&self, ino: Ino) -> Option<&'static str> {
        if self.awaits_repository(ino) {
            return Some(git::REPOSITORY_INCOMPLETE);
        }
        let (dir, path) = self.git_place(ino)?;
        if !path.role.is_tip() {
            // Converting a repository removes the files of its refs, which other devices still need.
            let is_removal = path.role == GitRole::Unsupported && self.inodes[&ino].at.is_none();
            let is_held = is_removal && self.find(&Dentry { dir, name: REFTABLE.to_owned() }).is_some();
            return is_held.then_some(REFTABLE_STAYS);
        }
        if self.local.unknown_formats.contains(&dir) {
            return Some(git::UNKNOWN_EXTENSION);
        }
        let mut marks =
            OPERATION_MARKS.iter().filter_map(|name| self.find(&Dentry { dir, name: (*name).to_owned() }));
        marks
            .any(|mark| self.remote(mark).is_none() || self.inodes[&mark].is_edited())
            .then_some(OPERATION_IN_PROGRESS)
    }

    /// Whether a rename commits one of Git's locks over a version that arrived after it was taken, and that Git has
    /// therefore not seen. Inode numbers tell the order.
    pub(super) fn overwrites_unseen(&self, (source, ino): (&Dentry, Ino), target: &Dentry) -> bool {
        source.name.strip_suffix(".lock") == Some(&target.name)
            && self.find(target).is_some_and(|other| other > ino && !self.inodes[&other].is_edited())
            && self.git_place_at(target).is_some()
    }
}
