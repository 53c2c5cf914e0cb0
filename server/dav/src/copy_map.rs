//! What each path of a syncing app's copy stands for, and so where its changes may land (I-READERS). Pure.
//!
//! Owns: the rule that a change lands in the shared folder which the nearest known path was approved for.
//! Knows nothing of: requests, and whether an access has ended.

use std::collections::{BTreeMap, BTreeSet};

use env::mutant::Mutant;
use proto::known::{KnownEdit, KnownFolder, Pairing, known_size};
use types::{InodeId, NamespaceId, Path};

use crate::limits::{APP_KNOWN_DEPTH, APP_KNOWN_SIZE};

/// The volume that a path leads to now.
#[derive(Clone, Debug)]
pub struct Landing {
    pub namespace: NamespaceId,
    /// That volume's path in the drive.
    pub mount: Path,
}

/// A folder in a listing.
#[derive(Clone, Copy, Debug)]
pub struct ShownFolder {
    /// Its id, which it keeps when it is shared.
    pub inode: InodeId,
    /// Its namespace, if it is shared.
    pub mount: Option<NamespaceId>,
}

/// Whether a change may land.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Clearance {
    /// It stays in the drive's top, as the app expects.
    Free,
    /// It may, if the access that this path was approved under still lasts.
    Approved(Path, Pairing),
    /// Only once the owner has approved this path.
    Needed(Path),
}

/// What a listing leaves to find out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Inquiry {
    /// A folder that the app syncs has been shared.
    Shared(NamespaceId),
    /// A folder that it syncs has left its path, perhaps for other readers.
    Left(InodeId),
}

/// The stored paths, with the changes of one request.
#[derive(Clone, Debug, Default)]
pub struct CopyMap {
    folders: BTreeMap<Path, KnownFolder>,
    size: usize,
    /// What each changed path was read as.
    read: BTreeMap<Path, Option<KnownFolder>>,
}

impl CopyMap {
    pub fn new(folders: BTreeMap<Path, KnownFolder>) -> Self {
        Self { size: folders.keys().map(known_size).sum(), folders, read: BTreeMap::new() }
    }

    pub fn get(&self, path: &Path) -> Option<KnownFolder> {
        self.folders.get(path).copied()
    }

    pub fn set(&mut self, path: &Path, new: Option<KnownFolder>) {
        let old = match new {
            Some(new) => self.folders.insert(path.clone(), new),
            None => self.folders.remove(path),
        };
        self.size += known_size(path) * usize::from(new.is_some());
        self.size -= known_size(path) * usize::from(old.is_some());
        self.read.entry(path.clone()).or_insert(old);
    }

    /// Hands over the changes so far.
    pub fn take_edits(&mut self) -> Vec<KnownEdit> {
        let read = std::mem::take(&mut self.read).into_iter();
        let edits = read.map(|(path, old)| KnownEdit { new: self.get(&path), path, old });
        edits.filter(|edit| edit.old != edit.new).collect()
    }

    /// What is known at and below a path.
    pub fn within(&self, top: &Path) -> Vec<(Path, KnownFolder)> {
        let below = self.folders.range(top.clone()..).take_while(|(path, _)| path.is_within(top));
        below.map(|(path, folder)| (path.clone(), *folder)).collect()
    }

    /// The known paths that are directly in a folder.
    pub fn children(&self, dir: &Path) -> BTreeSet<Path> {
        let paths = self.within(dir).into_iter().map(|(path, _)| path);
        paths.filter(|path| path.names().len() == dir.names().len() + 1).collect()
    }

    /// Judges a change that puts something at a path, or changes what is in the folder there.
    pub fn clearance(&self, path: &Path, landing: &Landing) -> Clearance {
        let is_paired = |folder: &KnownFolder| matches!(folder, KnownFolder::Approved(it) if it.namespace == landing.namespace);
        let counts = |folder: &KnownFolder| match folder {
            KnownFolder::Plain(_) => false,
            _ => is_paired(folder) || !Mutant::ApprovalOutlivesPath.is_planted(),
        };
        let mut upwards = std::iter::successors(Some(path.clone()), |at| Some(at.split_last()?.0));
        match upwards.find_map(|at| self.get(&at).filter(counts).map(|folder| (at, folder))) {
            Some((at, KnownFolder::Approved(pairing))) if pairing.namespace == landing.namespace => {
                Clearance::Approved(at, pairing)
            }
            Some((at, _)) if at.is_within(&landing.mount) => Clearance::Needed(at),
            None if landing.mount.is_root() => Clearance::Free,
            _ => Clearance::Needed(landing.mount.clone()),
        }
    }

    /// Notes what a listing has at a path, in a folder of the volume `around`. The app may have unsent work for what
    /// it knew there before, or under that name, so nothing that is new is approved.
    pub fn see(&mut self, path: &Path, shown: Option<ShownFolder>, around: &Landing) -> Option<Inquiry> {
        let holder = shown.and_then(|shown| shown.mount).unwrap_or(around.namespace);
        match (self.get(path), shown) {
            (Some(KnownFolder::Doubtful), _) => None,
            (Some(KnownFolder::Approved(pairing) | KnownFolder::Waiting { pairing, .. }), _) => {
                if pairing.namespace != holder {
                    self.part(path);
                }
                None
            }
            (Some(KnownFolder::Plain(inode)), Some(shown)) if shown.inode == inode => {
                shown.mount.map(Inquiry::Shared)
            }
            (Some(KnownFolder::Plain(inode)), _) => {
                self.part(path);
                self.add(path, shown, around);
                Some(Inquiry::Left(inode))
            }
            (None, _) => {
                self.add(path, shown, around);
                None
            }
        }
    }

    /// Nothing at or below the path is what the app knew.
    fn part(&mut self, top: &Path) {
        for (path, folder) in self.within(top) {
            self.set(&path, (!matches!(folder, KnownFolder::Plain(_))).then_some(KnownFolder::Doubtful));
        }
    }

    fn add(&mut self, path: &Path, shown: Option<ShownFolder>, around: &Landing) {
        let Some(ShownFolder { inode, mount }) = shown else { return };
        let room = APP_KNOWN_SIZE * if path.names().len() <= APP_KNOWN_DEPTH { 2 } else { 1 };
        if mount.is_some() {
            self.set(path, Some(KnownFolder::Doubtful));
        } else if self.size < room && !matches!(self.clearance(path, around), Clearance::Needed(_)) {
            self.set(path, Some(KnownFolder::Plain(inode)));
        }
    }

    /// The app itself has moved or deleted a folder, and with it whatever it had there.
    pub fn carry(&mut self, source: &Path, target: Option<&Path>) {
        for (path, folder) in self.within(source) {
            self.set(&path, None);
            if let Some(moved) = target.zip(path.below(source)).and_then(|(top, rest)| top.concat(&rest).ok())
            {
                self.set(&moved, Some(folder));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use proto::seen::Seen;
    use types::Millis;

    use super::*;

    const HOME: u64 = 1;
    const TEAM: u64 = 2;
    const PAY: u64 = 3;

    fn p(text: &str) -> Path {
        Path::parse(text).unwrap()
    }

    fn at(id: u64, mount: &str) -> Landing {
        Landing { namespace: NamespaceId(id), mount: p(mount) }
    }

    fn approved(id: u64) -> KnownFolder {
        KnownFolder::Approved(Pairing { namespace: NamespaceId(id), seen: Seen(Millis(1)) })
    }

    fn shown(inode: u64, mount: Option<u64>) -> Option<ShownFolder> {
        Some(ShownFolder { inode: InodeId(inode), mount: mount.map(NamespaceId) })
    }

    fn team() -> CopyMap {
        CopyMap::new([(p("/team"), approved(TEAM)), (p("/team/pay"), approved(PAY))].into())
    }

    /// The path whose approval a change needs.
    fn needed(map: &CopyMap, path: &str, landing: &Landing) -> Option<String> {
        match map.clearance(&p(path), landing) {
            Clearance::Needed(path) => Some(path.to_string()),
            _ => None,
        }
    }

    #[test]
    fn an_approval_ends_when_path_and_folder_part() {
        let (mut map, open, closed) = (team(), at(TEAM, "/team"), at(PAY, "/team/pay"));
        assert_eq!((needed(&map, "/team/a", &open), needed(&map, "/team/pay/a", &closed)), (None, None));
        assert_eq!(
            needed(&map, "/team/pay/a", &open).as_deref(),
            Some("/team/pay"),
            "an open one has its name"
        );
        assert_eq!(needed(&map, "/team/old/a", &at(PAY, "/team/old")).as_deref(), Some("/team/old"));
        map.see(&p("/team"), None, &at(HOME, "/"));
        map.see(&p("/team"), shown(20, Some(TEAM)), &at(HOME, "/"));
        assert_eq!(
            needed(&map, "/team/pay/a", &closed).as_deref(),
            Some("/team/pay"),
            "its return revives nothing"
        );
    }

    #[test]
    fn being_shown_a_shared_folder_approves_nothing() {
        let (mut map, sales) = (CopyMap::default(), at(TEAM, "/Sales"));
        assert_eq!(needed(&map, "/Sales/a", &at(HOME, "/")), None);
        assert_eq!(map.see(&p("/Sales"), shown(20, Some(TEAM)), &at(HOME, "/")), None);
        assert_eq!(needed(&map, "/Sales/sub/a", &sales).as_deref(), Some("/Sales"));
        map.see(&p("/Sales/sub"), shown(21, None), &sales);
        assert_eq!(
            map.see(&p("/Sales/sub"), shown(21, Some(PAY)), &sales),
            None,
            "nor what is shared inside it"
        );
    }

    #[test]
    fn a_synced_folder_is_known_again_when_it_is_shared() {
        let (mut map, home) = (CopyMap::default(), at(HOME, "/"));
        map.see(&p("/a"), shown(20, None), &home);
        assert_eq!(map.take_edits().len(), 1);
        assert_eq!(map.see(&p("/a"), shown(20, Some(TEAM)), &home), Some(Inquiry::Shared(NamespaceId(TEAM))));
        assert_eq!(map.take_edits(), []);
        assert_eq!(map.see(&p("/a"), shown(30, Some(PAY)), &home), Some(Inquiry::Left(InodeId(20))));
        assert_eq!(map.get(&p("/a")), Some(KnownFolder::Doubtful));
    }

    #[test]
    fn approvals_follow_the_apps_own_moves() {
        let mut map = team();
        map.carry(&p("/team"), Some(&p("/jobs")));
        assert_eq!(needed(&map, "/jobs/pay/a", &at(PAY, "/jobs/pay")), None);
        assert_eq!(map.within(&p("/team")), []);
    }
}
