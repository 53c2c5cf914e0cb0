//! Applies the rules for what stays on this computer, and for files that must neither be sent nor replaced for now.

use client::IgnoreFiles;
use proto::namespace::Kind;
use rules::database::{self, DATABASE_IN_USE, INDEX_SUFFIX, LOG_SUFFIXES, SideFile};
use rules::git::{GitRole, is_repository_mark, is_setting};
use rules::ignore::{IGNORE_FILE, default_rules, is_junk, is_unfinished, takes, with_file};
use types::{Error, Result};

use super::local_state::{RuleChain, SavedRules};
use super::{GitSettings, Overlay};
use crate::inode::{Dentry, Ino, InodeBody, Kept, MountInode, StoredVersion, TOP};
use crate::limits::VACATE_TIME;

impl Overlay {
    pub fn saved_rules(&self) -> &SavedRules {
        &self.local.saved
    }

    /// Continues with what was saved, or with another mounted directory.
    pub fn resume_rules(&mut self, saved: SavedRules) {
        self.local.unexamined.clone_from(&saved.own_work);
        (self.local.saved, self.local.compiled) = (saved, None);
        self.classify_all(|_, _| true);
    }

    /// Decides what an entry is to the rules, after it was created, named or first written here.
    pub(super) fn classify(&mut self, ino: Ino) {
        self.reclassify(ino);
        let git = self.get(ino).and_then(|inode| inode.live.git);
        if let Some((dir, _)) = git.filter(|(_, role)| *role != GitRole::Object) {
            self.note_own_work(dir);
        }
        let at = self.get(ino).filter(|inode| inode.remote().is_none()).and_then(|inode| inode.at.as_ref());
        if let Some(dir) = at.filter(|at| is_repository_mark(&at.name)).map(|at| at.dir) {
            self.classify_repository(dir);
        }
    }

    /// Judges anew what was written into a directory before it was a repository, or had its present format.
    fn classify_repository(&mut self, dir: Ino) {
        let mut next = Vec::from_iter(self.children(dir).map(|(_, child)| child));
        // This directory travels, but most of its files do not.
        if let Some(info) = self.find(&Dentry { dir, name: "info".to_owned() }) {
            next.extend(self.children(info).map(|(_, child)| child));
        }
        while let Some(ino) = next.pop() {
            self.adopt(ino);
            let was_kept = self.inodes[&ino].live.kept == Some(Kept::Reftable);
            if was_kept || self.git_place(ino).is_some_and(|(_, path)| path.stays_local(false)) {
                next.extend(self.children(ino).map(|(_, child)| child));
                if was_kept || self.pending.contains(&ino) {
                    self.reclassify(ino);
                }
            }
        }
    }

    fn reclassify(&mut self, ino: Ino) {
        if self.get(ino).is_none() {
            return;
        }
        let (place, is_link) = (self.git_place(ino), self.inodes[&ino].kind() == Kind::Symlink);
        let git = place.as_ref().map(|(dir, path)| (*dir, path.role));
        let kept = match place {
            Some((_, path)) if path.role == GitRole::Unsupported => Some(Kept::Reftable),
            Some((_, path)) if path.stays_local(is_link) => Some(Kept::Git),
            _ if self.side_file(ino).is_some() => Some(Kept::SideFile),
            _ => self.ignored(ino),
        };
        self.update_live(ino, |live| live.git = git);
        if self.inodes[&ino].live.kept != kept {
            self.unindex(ino);
            self.update_live(ino, |live| live.kept = kept);
            self.index(ino);
        }
    }

    /// Classifies a moved entry, and what it holds that the cluster does not have as it is.
    pub(super) fn classify_tree(&mut self, top: Ino) {
        self.classify(top);
        if self.inodes[&top].kind() == Kind::Dir {
            self.classify_all(|overlay, ino| overlay.ancestors(ino).any(|above| above == top));
            self.classify_repository(top);
        }
    }

    /// Classifies the chosen ones among the unsent entries, each after its directory.
    pub(super) fn classify_all(&mut self, is_chosen: impl Fn(&Self, Ino) -> bool) {
        let mut all =
            Vec::from_iter(self.pending.union(&self.local.kept).copied().filter(|ino| is_chosen(self, *ino)));
        all.sort_by_cached_key(|ino| self.ancestors(*ino).count());
        for ino in all {
            let (was_kept, due) = (self.inodes[&ino].stays_local(), self.now + VACATE_TIME);
            self.reclassify(ino);
            // An editor may be about to write the ignore file again.
            self.update_live(ino, |live| live.due = if was_kept { due } else { live.due });
        }
    }

    /// The ignore files that have to be read before anything new below them is sent.
    pub fn unread_rule_files(&self) -> Vec<Ino> {
        let is_wanted = !self.pending.is_empty() || !self.local.kept.is_empty();
        let files = self.local.rule_files.iter().copied().filter(|_| is_wanted);
        files.filter(|ino| !self.is_read(*ino) && self.inodes[ino].is_saved()).collect()
    }

    /// Takes in the content that an ignore file had at `stamp`.
    pub fn read_rule_file(&mut self, ino: Ino, stamp: u64, content: Result<Vec<u8>>) {
        let Some(dir) = self.get(ino).and_then(|inode| Some(inode.at.as_ref()?.dir)) else { return };
        self.local.read_rule_files.insert(dir, (ino, stamp));
        let content = content.map_err(|error| error.message().to_owned());
        if self.local.saved.ignore_files.insert(dir, content.clone()) != Some(content) {
            self.rules_changed(dir);
        }
    }

    /// Notes that the user has removed or renamed an entry. Only then do the rules of an ignore file end.
    pub(super) fn name_vacated(&mut self, at: &Dentry) {
        if at.name == IGNORE_FILE && self.local.saved.ignore_files.remove(&at.dir).is_some() {
            self.local.read_rule_files.remove(&at.dir);
            self.rules_changed(at.dir);
        }
    }

    /// Whether a new entry waits for an ignore file above it.
    pub(super) fn awaits_rules(&self, at: &Dentry) -> bool {
        let mut unread = self.local.rule_files.iter().filter(|ino| !self.is_read(**ino));
        unread.any(|ino| {
            self.inodes[ino].at.as_ref().is_some_and(|file| self.dirs_above(at).any(|dir| dir == file.dir))
        })
    }

    /// Forgets the rules that no longer protect anything.
    pub(super) fn prune_rules(&mut self) {
        let is_needed = |dir: &Ino| {
            self.find(&Dentry { dir: *dir, name: IGNORE_FILE.to_owned() }).is_some()
                || self.local.kept.iter().any(|ino| self.ancestors(*ino).any(|above| above == *dir))
        };
        for dir in Vec::from_iter(self.local.saved.ignore_files.keys().copied().filter(|dir| !is_needed(dir)))
        {
            self.local.saved.ignore_files.remove(&dir);
            self.local.read_rule_files.remove(&dir);
        }
        self.local.saved.index_commits.retain(|dir, _| self.inodes.contains_key(dir));
        self.local.saved.own_work.retain(|dir| self.inodes.contains_key(dir));
    }

    /// Records a file's first bytes.
    pub fn note_head(&mut self, ino: Ino, head: Vec<u8>) {
        self.update_live(ino, |live| live.set_head(&head));
        if self.database_beside(ino).is_some() {
            self.classify(ino);
        }
    }

    /// A file in the cluster with the name of a side file, whose first bytes have not been seen.
    pub fn unseen_side_file(&self, at: &Dentry) -> Option<(Ino, StoredVersion)> {
        let ino = self
            .find(at)
            .filter(|ino| self.database_beside(*ino).is_some_and(|at| self.find(&at).is_some()))?;
        match &self.inodes[&ino] {
            MountInode { body: InodeBody::Stored(version), live, .. } if live.head.is_none() => {
                Some((ino, *version))
            }
            _ => None,
        }
    }

    /// Whether such a file would damage the database beside it.
    pub fn is_foreign_side_file(&self, ino: Ino) -> bool {
        let database = self.database_beside(ino).and_then(|at| self.get(self.find(&at)?));
        self.get(ino).zip(database).is_some_and(|(side, database)| {
            let name = side.at.as_ref().map_or("", |at| &at.name);
            self.side_file(ino) == Some(SideFile::Live)
                && !database::belongs_to(name, side.attributes.modified, database.attributes.modified)
        })
    }

    /// Why a file is neither sent nor replaced, although no program may have it open.
    pub(super) fn in_use(&self, ino: Ino) -> Option<&'static str> {
        let inode = self.get(ino).filter(|inode| inode.kind() == Kind::File)?;
        let side =
            |at: &Dentry, suffix| self.find(&Dentry { dir: at.dir, name: format!("{}{suffix}", at.name) });
        let mut sides = inode.at.iter().flat_map(|at| LOG_SUFFIXES.map(|suffix| side(at, suffix))).flatten();
        match sides.any(|side| self.side_file(side) == Some(SideFile::Live)) {
            true => Some(DATABASE_IN_USE),
            false => self.git_operation(ino),
        }
    }

    /// The number of files that show an older version because they are in use.
    pub fn outdated_count(&self) -> usize {
        self.local.in_use.len()
    }

    /// Their paths.
    pub fn outdated_paths(&self) -> impl Iterator<Item = String> {
        self.local.in_use.iter().filter(|ino| self.get(**ino).is_some()).map(|ino| self.shown_path(*ino))
    }

    /// Lets the files that were in use catch up.
    pub(super) fn settle_used(&mut self) {
        std::mem::take(&mut self.local.in_use).into_iter().for_each(|ino| self.settle(ino));
    }

    /// Keeps a database's side files beside it when another device has moved it.
    pub(super) fn move_side_files(&mut self, from: &Dentry, to: &Dentry) {
        for suffix in LOG_SUFFIXES.into_iter().chain([INDEX_SUFFIX]) {
            let [from, to] =
                [from, to].map(|at| Dentry { dir: at.dir, name: format!("{}{suffix}", at.name) });
            let is_own = |ino: &Ino| {
                self.inodes[ino].live.kept == Some(Kept::SideFile) && self.inodes[ino].is_edited()
            };
            if let Some(side) = self.find(&from).filter(is_own) {
                self.free_name(&to);
                self.relocate(side, Some(to));
            }
        }
    }

    /// Drops the files of a removed directory if none of them is worth keeping it for. Git's settings are set aside.
    pub(super) fn drop_leftovers(&mut self, dir: Ino) {
        // This device's hooks do not go with the cluster's.
        if self.children(dir).next().is_some()
            && self.git_place(dir).is_some_and(|(_, path)| path.stays_local(false))
        {
            return self.reclassify(dir);
        }
        let is_disposable = |(name, ino): (&str, Ino)| {
            let inode = &self.inodes[&ino];
            let is_worthless = match inode.live.kept {
                Some(Kept::Git) => inode.kind() != Kind::Dir || is_setting(name),
                Some(Kept::SideFile) => self.side_file(ino) != Some(SideFile::Live),
                Some(Kept::Ignored) => inode.kind() == Kind::File && is_junk(name) && !is_unfinished(name),
                _ => false,
            };
            is_worthless && inode.stays_local() && inode.live.writers == 0
        };
        if self.children(dir).all(is_disposable) && !self.awaits_restore(dir) {
            self.drop_children(dir);
        }
    }

    fn drop_children(&mut self, dir: Ino) {
        for ino in Vec::from_iter(self.children(dir).map(|(_, ino)| ino)) {
            self.drop_children(ino);
            self.set_aside_setting(ino);
            self.relocate(ino, None);
            self.settle(ino);
        }
    }

    /// Has the next save copy an entry if it is one of this device's settings or hooks, which the cluster has never had.
    fn set_aside_setting(&mut self, ino: Ino) {
        let inode = &self.inodes[&ino];
        let is_own = inode.live.kept == Some(Kept::Git)
            && matches!(inode.body, InodeBody::Spooled(_) | InodeBody::Link(_));
        // A bare repository that has lost `HEAD` is no longer known by its names.
        let Some((dir, _)) = inode.live.git.filter(|_| is_own) else { return };
        let way = self.ancestors(ino).take_while(|above| *above != dir);
        let mut names = Vec::from_iter(way.filter_map(|step| Some(self.shown_at(step)?.name.clone())));
        names.reverse();
        if !names.first().is_some_and(|name| is_setting(name)) {
            return;
        }
        let is_free =
            |(other, _): &(Vec<String>, InodeBody)| !other.starts_with(&names) && !names.starts_with(other);
        let known = self.dropped.settings.iter().position(|it| it.dir == dir && it.files.iter().all(is_free));
        let (path, file) = (self.shown_path(dir), (names, inode.body.clone()));
        if let Some(index) = known {
            self.dropped.settings[index].files.push(file);
        } else {
            let name = path.rsplit('/').find(|name| !matches!(*name, "" | ".git")).unwrap_or("repository");
            self.dropped.settings.push(GitSettings { dir, name: name.to_owned(), files: vec![file] });
        }
    }

    pub(super) fn side_file(&self, ino: Ino) -> Option<SideFile> {
        let (inode, database) = (self.get(ino)?, self.find(&self.database_beside(ino)?));
        let database =
            database.map(|database| self.inodes[&database].live.head.as_deref().unwrap_or_default());
        database::side_file(&inode.at.as_ref()?.name, inode.live.head.as_ref()?, database)
    }

    /// The place of the database that a file would belong to, by its name.
    fn database_beside(&self, ino: Ino) -> Option<Dentry> {
        let at = self.get(ino)?.at.as_ref()?;
        Some(Dentry { dir: at.dir, name: database::database_of(&at.name)?.to_owned() })
    }

    fn is_read(&self, rule_file: Ino) -> bool {
        let inode = &self.inodes[&rule_file];
        let read = inode.at.as_ref().and_then(|at| self.local.read_rule_files.get(&at.dir));
        read == Some(&(rule_file, inode.live.stamp))
    }

    fn rules_changed(&mut self, dir: Ino) {
        self.local.compiled = None;
        self.classify_all(|overlay, ino| overlay.ancestors(ino).any(|above| above == dir));
    }

    /// The directories above a name, up to the mounted one.
    fn dirs_above(&self, at: &Dentry) -> impl Iterator<Item = Ino> {
        let (root, mut is_past) = (self.local.saved.root.unwrap_or(TOP), false);
        self.ancestors(at.dir).take_while(move |dir| !std::mem::replace(&mut is_past, *dir == root))
    }

    fn ignored(&mut self, ino: Ino) -> Option<Kept> {
        let (at, is_dir) = (self.inodes[&ino].at.clone()?, self.inodes[&ino].kind() == Kind::Dir);
        if let Some(dir) = self.get(at.dir).filter(|dir| dir.stays_local()) {
            return dir.live.kept.clone();
        }
        let (mut prefix, mut chain) = (String::new(), RuleChain::new());
        for (depth, dir) in Vec::from_iter(self.dirs_above(&at)).into_iter().rev().enumerate() {
            prefix.extend(self.get(dir)?.at.iter().filter(|_| depth > 0).map(|at| format!("{}/", at.name)));
            chain.extend(self.local.saved.ignore_files.contains_key(&dir).then(|| (dir, prefix.clone())));
        }
        let path = prefix + &at.name;
        match self.compile(chain) {
            Err(error) => Some(Kept::Unjudged(error.message().to_owned())),
            Ok(rules) if takes(&rules, &path, is_dir, || Some(self.git_place(ino)?.1.role)) => None,
            Ok(_) => Some(if !is_dir && is_unfinished(&path) { Kept::Unfinished } else { Kept::Ignored }),
        }
    }

    fn compile(&mut self, chain: RuleChain) -> Result<IgnoreFiles> {
        if let Some((_, rules)) = self.local.compiled.as_ref().filter(|(known, _)| *known == chain) {
            return rules.clone();
        }
        let rules = chain.iter().try_fold(default_rules(), |rules, (dir, prefix)| {
            with_file(&rules, prefix, self.local.saved.ignore_files[dir].as_deref().map_err(Error::invalid))
        });
        self.local.compiled.insert((chain, rules)).1.clone()
    }
}
