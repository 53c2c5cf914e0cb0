//! Looks at a database and its side files on disk, for [`rules::database`]. Blocking.

use std::path::{Path, PathBuf};

use env::volume::Volume;
use env::{FileKind, OpenMode};
use rules::database::{self, DATABASE_MAGIC, HEAD_SIZE, LOG_SUFFIXES, SideFile};

/// Whether the file at `content` would be a side file under the name `path`.
pub fn side_file(volume: &dyn Volume, path: &Path, content: &Path) -> Option<SideFile> {
    let name = path.file_name()?.to_str()?;
    let database = path.with_file_name(database::database_of(name)?);
    database::side_file(name, &head(volume, content)?, head(volume, &database).as_deref())
}

/// The side file without which the file at `path` is incomplete.
pub fn live_side_file(volume: &dyn Volume, path: &Path) -> Option<PathBuf> {
    let with = |suffix| {
        let mut name = path.as_os_str().to_owned();
        name.push(suffix);
        PathBuf::from(name)
    };
    LOG_SUFFIXES.into_iter().map(with).find(|side| side_file(volume, side, side) == Some(SideFile::Live))
}

/// Whether the file is an unencrypted SQLite database.
pub fn is_database(volume: &dyn Volume, path: &Path) -> bool {
    head(volume, path).is_some_and(|head| head == DATABASE_MAGIC)
}

/// The first bytes of a readable file.
fn head(volume: &dyn Volume, path: &Path) -> Option<Vec<u8>> {
    let status = volume.stat(path).ok().filter(|status| status.kind == FileKind::File)?;
    let mut head = vec![0; status.size.min(HEAD_SIZE as u64) as usize];
    volume.open(path, OpenMode::ReadEntry).ok()?.read_exact_at(&mut head, 0).ok().map(|()| head)
}

#[cfg(test)]
mod tests {
    use env::testing::temp_dir;
    use rusqlite::Connection;

    use super::*;

    #[test]
    fn a_real_database_is_complete_only_between_transactions_and_after_its_checkpoint() {
        let (dir, volume) = (temp_dir(), env::volume::real());
        let kind = |name: &str| side_file(&*volume, &dir.join(name), &dir.join(name));
        let is_complete = || live_side_file(&*volume, &dir.join("n")).is_none();
        let database = Connection::open(dir.join("n")).unwrap();
        database
            .execute_batch("PRAGMA journal_mode = PERSIST; PRAGMA cache_size = 1; CREATE TABLE t (x)")
            .unwrap();
        assert_eq!((kind("n-journal"), is_complete()), (Some(SideFile::Spent), true));
        database.execute_batch("BEGIN; INSERT INTO t VALUES (zeroblob(1000000))").unwrap();
        assert_eq!((kind("n-journal"), is_complete()), (Some(SideFile::Live), false));
        database.execute_batch("COMMIT; PRAGMA journal_mode = WAL; INSERT INTO t VALUES (1)").unwrap();
        assert_eq!([kind("n-wal"), kind("n-shm")], [Some(SideFile::Live), Some(SideFile::Spent)]);
        assert!(!is_complete());
        drop(database);
        assert!(is_complete());
    }

    #[test]
    fn a_diary_is_no_side_file() {
        let (dir, volume) = (temp_dir(), env::volume::real());
        for name in ["travel", "travel-journal"] {
            volume.create(&dir.join(name)).unwrap().write_at(&[b"Day one"], 0).unwrap();
        }
        assert_eq!(side_file(&*volume, &dir.join("travel-journal"), &dir.join("travel-journal")), None);
    }
}
