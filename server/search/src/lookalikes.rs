//! Finds the files that may have the same content as others, by their size and time. Blocks.

use std::collections::BTreeMap;

use proto::lookalikes::{FileLook, LOOKALIKE_COUNT_MAX};
use proto::pictures::IndexedFile;
use proto::search::SearchFilter;
use types::{InodeId, Millis, NamespaceId, Result};

use crate::names::NAMES;
use crate::view::BucketView;

/// The lookalikes in these views, each with the position of the file that it resembles.
pub fn find(views: &[BucketView], files: &[FileLook]) -> Result<Vec<(u32, IndexedFile)>> {
    let mut by_size = BTreeMap::from_iter(files.iter().map(|file| (file.size, Vec::new())));
    for view in views {
        let columns = [NAMES.size, NAMES.modified, NAMES.namespace, NAMES.inode];
        view.for_each_file(&SearchFilter::default(), columns, |[size, modified, namespace, inode]| {
            if let Some(same) = by_size.get_mut(&size) {
                same.push((Millis(modified), (NamespaceId(namespace), InodeId(inode))));
            }
        })?;
    }
    by_size.values_mut().for_each(|same| same.sort_unstable());
    let chosen = |(at, file): (u32, &FileLook)| {
        choose(&by_size[&file.size], file.modified).iter().map(move |(_, found)| (at, *found))
    };
    Ok((0..).zip(files).flat_map(chosen).collect())
}

/// All of a few files of one size, sorted by time. Many, such as the volumes of an archive, have it by design, and
/// then the time must match too.
fn choose<T>(same: &[(Millis, T)], modified: Millis) -> &[(Millis, T)] {
    if same.len() <= LOOKALIKE_COUNT_MAX {
        return same;
    }
    let rest = &same[same.partition_point(|(time, _)| *time < modified)..];
    &rest[..rest.partition_point(|(time, _)| *time == modified).min(LOOKALIKE_COUNT_MAX)]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn among_many_files_of_one_size_the_time_decides() {
        let same = [1, 2, 2, 3, 5, 5, 5, 5, 5].map(|time| (Millis(time), time));
        let chosen =
            |count: usize, time| Vec::from_iter(choose(&same[..count], Millis(time)).iter().map(|it| it.1));
        assert_eq!(chosen(4, 9), [1, 2, 2, 3]);
        assert_eq!([2, 4, 5].map(|time| chosen(9, time)), [vec![2, 2], vec![], vec![5; LOOKALIKE_COUNT_MAX]]);
    }
}
