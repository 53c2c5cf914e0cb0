//! A client's model of its private directories and the shared ones, used to pick its next target. Pure.
//!
//! Private names are never reused, so their state follows from the client's own actions. Shared names are
//! few, to provoke conflicts.

use std::collections::BTreeMap;

use env::Random;
use proto::namespace::Kind;
use types::{Name, Path, Seq};

use crate::history::Step;
use crate::mix::Mix;

/// Maximum number of directories per client, including its home.
const DIR_COUNT_MAX: usize = 6;
/// Maximum directory depth below the home.
const DIR_DEPTH_MAX: usize = 3;
/// Number of directory names, and of file names, in one shared directory.
const SHARED_NAME_COUNT: u64 = 3;
/// Maximum depth of shared directories.
const SHARED_DEPTH_MAX: u64 = 3;

/// One client's view of the tree.
#[derive(Clone, Debug)]
pub(crate) struct WorkArea {
    /// Name prefix of its home.
    prefix: String,
    /// Names are used once.
    name_count: u64,
    /// The expected entries, home first.
    own: BTreeMap<Path, Kind>,
    /// Removed paths, most recent last.
    removed: Vec<Path>,
    shared_percent: u64,
    file_count_max: usize,
}

impl WorkArea {
    /// Creates the state of a client that starts at a position.
    pub fn new(client: usize, began: Seq, mix: &Mix) -> Self {
        Self {
            prefix: format!("client{client}-{began}"),
            name_count: 0,
            own: BTreeMap::new(),
            removed: Vec::new(),
            shared_percent: mix.shared_percent,
            file_count_max: mix.file_count_max,
        }
    }

    /// Whether the client still lacks a home directory.
    pub fn needs_home(&self) -> bool {
        self.own.is_empty()
    }

    /// Whether the client has reached its file limit.
    pub fn is_full(&self) -> bool {
        self.paths(Kind::File).count() >= self.file_count_max
    }

    /// The parent of all shared directories.
    pub fn shared() -> Path {
        parse("/shared")
    }

    /// An unused home path.
    pub fn new_home(&mut self) -> Path {
        self.name_count += 1;
        parse(&format!("/{}-{}", self.prefix, self.name_count))
    }

    /// A file that may exist.
    pub fn file(&self, random: &Random) -> Path {
        let picked = self.pick(random, |_, kind| kind == Kind::File);
        picked.unwrap_or_else(|| shared_file(random))
    }

    /// A directory that may exist; with `movable`, not the home.
    pub fn dir(&self, movable: bool, random: &Random) -> Path {
        let home = self.own.keys().next();
        let is_match = |path: &Path, kind| kind == Kind::Dir && !(movable && Some(path) == home);
        self.pick(random, is_match).unwrap_or_else(|| shared_dir(1, random))
    }

    /// Two directories, neither in the other, and a free path.
    pub fn dirs_to_swap(&mut self, random: &Random) -> Option<[Path; 3]> {
        let (a, b) = (self.dir(true, random), self.dir(true, random));
        let (parent, _) = a.split_last()?;
        let aside = self.new_name(&parent, Kind::Dir);
        (!a.is_within(&b) && !b.is_within(&a)).then_some([a, b, aside])
    }

    /// A destination for an entry like the one at `old`, in the same area.
    pub fn target_for(&mut self, old: &Path, kind: Kind, random: &Random) -> Path {
        let is_shared = old.is_within(&Self::shared());
        match kind {
            Kind::File if is_shared => shared_file(random),
            Kind::Dir if is_shared => shared_dir(1, random),
            _ => self.new_path(kind, random),
        }
    }

    /// A free path for a new directory or file.
    pub fn free_path(&mut self, kind: Kind, random: &Random) -> Path {
        let is_crowded = kind == Kind::Dir && self.paths(Kind::Dir).count() >= DIR_COUNT_MAX;
        match kind {
            Kind::Dir if is_crowded || self.is_shared(random) => shared_dir(0, random),
            Kind::File if self.is_shared(random) => shared_file(random),
            _ => self.new_path(kind, random),
        }
    }

    /// A path from which something was removed.
    pub fn removed(&self, random: &Random) -> Path {
        match self.removed.last().filter(|_| !self.is_shared(random)) {
            Some(path) => path.clone(),
            None if random.below(3) == 0 => shared_dir(1, random),
            None => shared_file(random),
        }
    }

    /// Records an acknowledged change.
    pub fn record_change(&mut self, step: &Step) {
        match step {
            Step::Mkdir(path) => self.add(path, Kind::Dir),
            Step::Commit { path, .. } => self.add(path, Kind::File),
            Step::Rename(source, target) => {
                for (path, kind) in self.take(source) {
                    let below = &path.names()[source.names().len()..];
                    let names = [target.names(), below].concat();
                    self.add(&Path::try_from(names).expect("own paths are short"), kind);
                }
            }
            Step::Remove(path, _) => {
                if !self.take(path).is_empty() {
                    self.removed.push(path.clone());
                }
            }
            Step::Undelete(path) => {
                if let Some(at) = self.removed.iter().rposition(|removed| removed == path) {
                    self.removed.remove(at);
                    self.add(path, kind_of(path));
                }
            }
            Step::Split(path) => drop(self.take(path)),
            Step::Restore(..) => {}
        }
    }

    /// Forgets the paths touched by a write with an unknown outcome.
    pub fn forget_paths(&mut self, step: &Step) {
        match step {
            Step::Mkdir(path) | Step::Commit { path, .. } | Step::Remove(path, _) => drop(self.take(path)),
            Step::Restore(path, _) | Step::Split(path) => drop(self.take(path)),
            Step::Rename(source, target) => drop((self.take(source), self.take(target))),
            Step::Undelete(path) => self.removed.retain(|removed| removed != path),
        }
    }

    fn is_shared(&self, random: &Random) -> bool {
        random.below(100) < self.shared_percent || self.own.is_empty()
    }

    /// Picks a private entry, unless the next operation should target the shared area.
    fn pick(&self, random: &Random, is_match: impl Fn(&Path, Kind) -> bool) -> Option<Path> {
        let all: Vec<&Path> =
            self.own.iter().filter(|(path, kind)| is_match(path, **kind)).map(|(path, _)| path).collect();
        if all.is_empty() || self.is_shared(random) {
            return None;
        }
        all.get(random.below(all.len() as u64) as usize).map(|path| (*path).clone())
    }

    fn paths(&self, kind: Kind) -> impl Iterator<Item = &Path> {
        self.own.iter().filter(move |(_, k)| **k == kind).map(|(path, _)| path)
    }

    /// A name that was never used before, in one of its own directories.
    fn new_path(&mut self, kind: Kind, random: &Random) -> Path {
        let depth_max = DIR_DEPTH_MAX + usize::from(kind == Kind::File);
        let fits = |dir: &&Path| dir.names().len() <= depth_max;
        let dirs: Vec<Path> = self.paths(Kind::Dir).filter(fits).cloned().collect();
        if dirs.is_empty() {
            return if kind == Kind::File { shared_file(random) } else { self.new_home() };
        }
        let dir = &dirs[random.below(dirs.len() as u64) as usize];
        self.new_name(dir, kind)
    }

    fn new_name(&mut self, dir: &Path, kind: Kind) -> Path {
        self.name_count += 1;
        let prefix = self.prefix.split('-').next().unwrap_or_default();
        let letter = if kind == Kind::Dir { 'd' } else { 'f' };
        join(dir, &format!("{letter}{}-{prefix}", self.name_count))
    }

    fn add(&mut self, path: &Path, kind: Kind) {
        if !path.is_within(&Self::shared()) {
            self.own.insert(path.clone(), kind);
        }
    }

    /// Removes and returns the entries at and below a path.
    fn take(&mut self, path: &Path) -> Vec<(Path, Kind)> {
        let within = self.own.range(path..).take_while(|(own, _)| own.is_within(path));
        let taken: Vec<(Path, Kind)> = within.map(|(own, kind)| (own.clone(), *kind)).collect();
        for (own, _) in &taken {
            self.own.remove(own);
        }
        taken
    }
}

/// Directory names and file names begin with different letters.
fn kind_of(path: &Path) -> Kind {
    let is_file = path.names().last().is_some_and(|name| name.as_str().starts_with('f'));
    if is_file { Kind::File } else { Kind::Dir }
}

/// A shared directory, at least `depth_min` levels below `/shared`.
fn shared_dir(depth_min: u64, random: &Random) -> Path {
    let depth = depth_min + random.below(SHARED_DEPTH_MAX + 1 - depth_min);
    let deeper = |dir: Path, _| join(&dir, &format!("d{}", random.below(SHARED_NAME_COUNT)));
    (0..depth).fold(WorkArea::shared(), deeper)
}

fn shared_file(random: &Random) -> Path {
    let dir = shared_dir(0, random);
    join(&dir, &format!("f{}", random.below(SHARED_NAME_COUNT)))
}

fn join(dir: &Path, name: &str) -> Path {
    let name = Name::parse(name).expect("letters, digits and a hyphen form a valid name");
    dir.join(name).expect("these directories are not deep")
}

fn parse(path: &str) -> Path {
    Path::parse(path).expect("letters, digits, hyphens and slashes form a valid path")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at_home(shared_percent: u64) -> (WorkArea, Random) {
        let mix = Mix { shared_percent, ..Mix::default() };
        let mut work_area = WorkArea::new(3, Seq(40), &mix);
        assert!(work_area.needs_home());
        let home = work_area.new_home();
        assert_eq!(home.to_string(), "/client3-40-1");
        work_area.record_change(&Step::Mkdir(home));
        (work_area, Random::seeded(1))
    }

    #[test]
    fn acknowledged_entries_are_found_again() {
        let (mut work_area, random) = at_home(0);
        let dir = work_area.free_path(Kind::Dir, &random);
        work_area.record_change(&Step::Mkdir(dir.clone()));
        let path = join(&dir, "f9");
        work_area.record_change(&Step::Commit { path, base: None, content: test_content() });
        let moved = work_area.target_for(&dir, Kind::Dir, &random);
        work_area.record_change(&Step::Rename(dir, moved.clone()));
        assert_eq!(work_area.file(&random), join(&moved, "f9"));
        work_area.record_change(&Step::Remove(join(&moved, "f9"), false));
        assert_eq!(work_area.removed(&random), join(&moved, "f9"));
        assert!(work_area.file(&random).is_within(&WorkArea::shared()), "it has no file any more");
        work_area.record_change(&Step::Undelete(join(&moved, "f9")));
        assert_eq!(work_area.file(&random), join(&moved, "f9"));
        work_area.forget_paths(&Step::Remove(moved.clone(), true));
        assert!(work_area.file(&random).is_within(&WorkArea::shared()), "its existence is unknown");
    }

    fn test_content() -> crate::content::KnownContent {
        let recipe = crate::content::Recipe { seed: 1, client: 3, number: 1, prefix_size: 0, size: 20 };
        crate::content::KnownContent::make(recipe).1
    }

    #[test]
    fn clients_work_in_the_shared_area_as_configured() {
        let (mut work_area, random) = at_home(100);
        let files: std::collections::BTreeSet<Path> = (0..2_000).map(|_| work_area.file(&random)).collect();
        assert_eq!(files.len() as u64, 3 * (1 + 3 + 9 + 27));
        assert!(work_area.free_path(Kind::Dir, &random).is_within(&WorkArea::shared()));
        assert!((0..100).all(|_| work_area.dir(true, &random) != WorkArea::shared()));
    }

    #[test]
    fn a_home_is_not_moved() {
        let (work_area, random) = at_home(0);
        assert!((0..20).all(|_| work_area.dir(true, &random).is_within(&WorkArea::shared())));
        assert_eq!(work_area.dir(false, &random).to_string(), "/client3-40-1");
    }
}
