//! Decides what an item needs, from the source, its note, and how it is here. Pure.

use std::collections::BTreeMap;

use proto::import::{ImportKey, ImportNote, ImportStamp, Whereabouts};
use proto::namespace::HIDDEN_DIR;
use types::limits::{NAME_SIZE_MAX, PATH_DEPTH_MAX, PATH_SIZE_MAX};
use types::{Error, InodeId, Name, Path, Result};

use crate::record::{Folder, Id, SourceVersion};

/// What to do about where an item is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Placement {
    /// The source has not moved it.
    Stay,
    /// Both have moved it to the same place.
    Note,
    Move,
    /// Both have moved it, and ours counts.
    Keep,
}

pub fn placement(wanted: ImportStamp, noted: ImportStamp, here: ImportStamp) -> Placement {
    match (wanted == noted, here == wanted, here == noted) {
        (true, ..) => Placement::Stay,
        (_, true, _) => Placement::Note,
        (.., true) => Placement::Move,
        _ => Placement::Keep,
    }
}

pub fn place_stamp(folder: InodeId, name: &str) -> ImportStamp {
    ImportStamp::of(&(folder, name))
}

pub fn place_of(here: &Whereabouts) -> ImportStamp {
    place_stamp(here.folder, here.path.names().last().map_or("", Name::as_str))
}

/// The versions that have yet to be imported. The last is always the source's newest.
pub fn pending<'a>(versions: &'a [SourceVersion], note: Option<&ImportNote>) -> &'a [SourceVersion] {
    let Some(note) = note else { return versions };
    let after_known = versions.iter().rposition(|it| it.stamp() == note.state).map(|at| at + 1);
    // The source has dropped or changed the version that came last.
    let newer = || versions.iter().position(|it| it.time.0 > note.saved).unwrap_or(versions.len() - 1);
    &versions[after_known.unwrap_or_else(newer)..]
}

/// The stamp of a file's history once it has another version. That of an empty one is the default.
pub fn extended(key: ImportKey, history: ImportStamp, version: &SourceVersion) -> ImportStamp {
    ImportStamp::of(&(key, history, version.stamp()))
}

/// The allowed name that is most like this one.
pub fn fit(name: &str) -> Name {
    let mut name = name.replace(['/', '\0'], "_");
    if matches!(name.as_str(), "" | "." | ".." | HIDDEN_DIR) {
        name.insert(0, '_');
    }
    let extension =
        name.rfind('.').filter(|at| name.len() - at < NAME_SIZE_MAX / 8).map(|at| name.split_off(at));
    let extension = extension.unwrap_or_default();
    while name.len() + extension.len() > NAME_SIZE_MAX {
        name.pop();
    }
    Name::parse(&(name + &extension)).expect("every flaw was mended")
}

/// How long a path is, which is all that a preview keeps of a folder that it has not made.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PathLength {
    depth: usize,
    size: usize,
}

impl PathLength {
    pub fn of(path: &Path) -> Self {
        Self {
            depth: path.names().len(),
            size: path.names().iter().map(|name| name.as_str().len() + 1).sum(),
        }
    }

    /// `Invalid` where [`Path::join`] would be.
    pub fn join(self, name: &Name) -> Result<Self> {
        let (depth, size) = (self.depth + 1, self.size + name.as_str().len() + 1);
        if depth > PATH_DEPTH_MAX || size > PATH_SIZE_MAX {
            return Err(Error::invalid(format!(
                "its path of {depth} components and {size} bytes is over the limit of {PATH_DEPTH_MAX} and {PATH_SIZE_MAX}"
            )));
        }
        Ok(Self { depth, size })
    }
}

/// The folders' indexes by depth, and those that lie in a circle or below one. A folder whose parent is unknown is at the top.
pub fn levels<'a>(folders: impl Iterator<Item = &'a Folder> + Clone) -> (Vec<Vec<usize>>, Vec<usize>) {
    let mut children = BTreeMap::<&Id, Vec<usize>>::from_iter(folders.clone().map(|it| (&it.id, Vec::new())));
    let (ids, mut level, mut all) =
        (Vec::from_iter(folders.clone().map(|it| &it.id)), Vec::new(), Vec::new());
    for (at, folder) in folders.enumerate() {
        folder.parent.as_ref().and_then(|id| children.get_mut(id)).unwrap_or(&mut level).push(at);
    }
    while !level.is_empty() {
        let next = level.iter().filter_map(|at| children.remove(ids[*at])).flatten().collect();
        all.push(std::mem::replace(&mut level, next));
    }
    (all, children.into_values().flatten().collect())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use types::Millis;

    use super::*;
    use crate::record::Time;

    #[test]
    fn a_move_that_was_made_here_stands() {
        let of = |places: [&str; 3]| {
            let [wanted, noted, here] = places.map(|name| place_stamp(InodeId(0), name));
            placement(wanted, noted, here)
        };
        let cases = [["a", "a", "a"], ["a", "a", "b"], ["b", "a", "b"], ["b", "a", "a"], ["b", "a", "c"]];
        assert_eq!(
            cases.map(of),
            [Placement::Stay, Placement::Stay, Placement::Note, Placement::Move, Placement::Keep]
        );
    }

    #[test]
    fn the_newest_version_arrives_whatever_the_source_has_dropped() {
        let version = |number: u64| SourceVersion {
            number,
            time: Time(Millis(10 * number)),
            ..SourceVersion::default()
        };
        let note = ImportNote { state: version(3).stamp(), saved: Millis(30), ..ImportNote::default() };
        let left = |numbers: &[u64], note| {
            let versions = Vec::from_iter(numbers.iter().copied().map(version));
            Vec::from_iter(pending(&versions, note).iter().map(|it| it.number))
        };
        assert_eq!(left(&[1, 2], None), [1, 2]);
        assert_eq!(left(&[2, 3], Some(&note)), [0; 0]);
        assert_eq!(left(&[2, 3, 4, 5], Some(&note)), [4, 5]);
        assert_eq!(left(&[1, 4, 5], Some(&note)), [4, 5]);
        assert_eq!(left(&[1, 2], Some(&note)), [2]);
    }

    #[test]
    fn parents_come_first_and_circles_never() {
        let folder = |(id, parent): (&str, &str)| Folder {
            id: Id(id.into()),
            parent: (!parent.is_empty()).then(|| Id(parent.into())),
            ..Folder::default()
        };
        let all = [("c", "b"), ("b", "a"), ("a", ""), ("x", "y"), ("y", "x"), ("z", "y"), ("o", "unknown")]
            .map(folder);
        assert_eq!(levels(all.iter()), (vec![vec![2, 6], vec![1], vec![0]], vec![4, 3, 5]));
    }

    #[test]
    fn a_preview_refuses_the_paths_that_a_pass_would() {
        for name in [fit("a"), fit(&"a".repeat(NAME_SIZE_MAX))] {
            let mut path = Path::root();
            while let Ok(longer) = path.join(name.clone()) {
                assert_eq!(PathLength::of(&path).join(&name), Ok(PathLength::of(&longer)));
                path = longer;
            }
            assert!(PathLength::of(&path).join(&name).is_err());
        }
    }

    #[test]
    fn a_name_keeps_what_it_can() {
        for (name, want) in
            [("a/b", "a_b"), ("..", "_.."), ("", "_"), (".cloudsync", "_.cloudsync"), (".x", ".x")]
        {
            assert_eq!(fit(name).as_str(), want);
        }
        assert_eq!(fit(&format!("{}.txt", "ä".repeat(200))).as_str(), format!("{}.txt", "ä".repeat(125)));
    }

    proptest! {
        #[test]
        fn every_name_fits_and_an_allowed_one_stays(name in "[./ä\0a]{0,300}") {
            prop_assert_eq!(fit(&name).as_str() == name, Name::parse(&name).is_ok());
        }
    }
}
