//! What everybody reads at one moment, and where that is. Pure.

use std::collections::{BTreeMap, BTreeSet};

use types::{InodeId, Name, NamespaceId, Path};

/// The name of a person, a link or the group.
pub type Who = &'static str;
pub type Readers = BTreeSet<Who>;
/// Write `n` has `n` bytes, so every listing says which writes it shows.
pub type Writes = BTreeSet<u64>;

pub const GUEST: Who = "gus@example.org";
pub const ACTORS: [Who; 5] = ["ann", "bob", "cy", "dee", GUEST];
pub const GROUP: Who = "crew";
/// It is in the group and does nothing, so it reads exactly what the group was given.
pub const WITNESS: Who = "witness";
/// It manages both teams, and only admits members.
pub const KEEPER: Who = "keeper";
/// Every path begins with a home or a team.
pub const HOMES: [Who; 2] = ["ann", "bob"];
pub const TEAMS: [Who; 2] = ["red", "blue"];

/// How a write is read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Way {
    File,
    Version,
    Conflict,
    Trash,
    Journal,
}

/// All that one reader gets.
#[derive(Clone, Debug, Default)]
pub struct Sight {
    pub opens: BTreeSet<InodeId>,
    /// Each write with the place that it belongs to.
    pub seen: BTreeSet<(Way, u64, InodeId)>,
}

impl Sight {
    pub fn current(&self) -> Writes {
        self.seen.iter().filter(|seen| seen.0 == Way::File).map(|seen| seen.1).collect()
    }
}

/// A file or folder, where it was last seen.
#[derive(Clone, Debug)]
pub struct Place {
    pub parent: Option<InodeId>,
    pub name: Name,
    /// The one that holds it, or whose root it is.
    pub namespace: NamespaceId,
    pub is_root: bool,
    pub is_file: bool,
}

#[derive(Clone, Debug, Default)]
pub struct Scene {
    /// Also those that are gone.
    pub places: BTreeMap<InodeId, Place>,
    pub closed: BTreeSet<InodeId>,
    /// The places that somebody lists or opens.
    pub live: BTreeSet<InodeId>,
    pub paths: BTreeMap<Path, InodeId>,
    pub sights: BTreeMap<Who, Sight>,
    pub group: Readers,
    /// The person that each share of a single file is for.
    pub recipients: BTreeMap<Who, Who>,
}

/// A path and the folders above it.
pub fn upwards(path: &Path) -> impl Iterator<Item = Path> + use<> {
    std::iter::successors(Some(path.clone()), |path| path.split_last().map(|(parent, _)| parent))
}

impl Scene {
    /// A place and the folders above it.
    pub fn chain(&self, place: InodeId) -> impl Iterator<Item = InodeId> {
        std::iter::successors(Some(place), move |at| self.places.get(at)?.parent).take(self.places.len() + 1)
    }

    /// The same, up to the nearest closed folder.
    pub fn open_chain(&self, place: InodeId) -> impl Iterator<Item = InodeId> {
        let count = self.chain(place).position(|at| self.closed.contains(&at));
        self.chain(place).take(count.map_or(usize::MAX, |count| count + 1))
    }

    /// Whether whoever opens `folder` inherits `place`.
    pub fn is_open_from(&self, folder: InodeId, place: InodeId) -> bool {
        self.open_chain(place).any(|at| at == folder)
    }

    /// The nearest closed folder around a place.
    pub fn fence(&self, place: InodeId) -> Option<InodeId> {
        self.chain(place).find(|at| self.closed.contains(at))
    }

    /// The name of a place's home or team; empty if nobody has seen where it is.
    pub fn top(&self, place: InodeId) -> &str {
        self.chain(place).last().and_then(|top| self.places.get(&top)).map_or("", |top| top.name.as_str())
    }

    pub fn is_in_team(&self, place: InodeId) -> bool {
        TEAMS.iter().any(|team| *team == self.top(place))
    }

    pub fn path(&self, place: InodeId) -> Path {
        let mut names =
            Vec::from_iter(self.chain(place).filter_map(|at| Some(self.places.get(&at)?.name.clone())));
        names.reverse();
        Path::try_from(names).unwrap()
    }

    /// What is at a path, or else the nearest folder above it.
    pub fn nearest(&self, path: &Path) -> InodeId {
        upwards(path).find_map(|path| self.paths.get(&path).copied()).expect("homes and teams last")
    }

    pub fn opens(&self, who: Who, place: InodeId) -> bool {
        self.sights.get(who).is_some_and(|sight| sight.opens.contains(&place))
    }

    pub fn readers(&self, place: InodeId) -> Readers {
        self.sights.keys().copied().filter(|who| self.opens(who, place)).collect()
    }

    /// Whether somebody opens a place as a member of the group.
    pub fn group_opens(&self, who: Who, place: InodeId) -> bool {
        self.group.contains(who) && self.opens(WITNESS, place)
    }

    /// The person behind a reader.
    pub fn person(&self, who: Who) -> Who {
        self.recipients.get(who).copied().unwrap_or(who)
    }

    /// The present content of a file or folder, without that of the closed folders below it.
    pub fn content(&self, place: InodeId) -> Writes {
        let seen = self.sights.values().flat_map(|sight| &sight.seen);
        seen.filter(|seen| seen.0 == Way::File && self.is_open_from(place, seen.2))
            .map(|seen| seen.1)
            .collect()
    }
}
