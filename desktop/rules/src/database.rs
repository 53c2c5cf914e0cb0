//! Recognises SQLite's side files, which are valid only beside the very database file that they were written for.
//!
//! They never travel. A database travels, and is replaced, only while it is complete without them (I-SYNC).

use types::Nanos;

use crate::limits::TRANSACTION_TIME_MAX;

/// The endings of the side files that hold data.
pub const LOG_SUFFIXES: [&str; 2] = ["-wal", "-journal"];
/// The ending of the index of `-wal`.
pub const INDEX_SUFFIX: &str = "-shm";

/// How an unencrypted database begins.
pub const DATABASE_MAGIC: &[u8] = b"SQLite format 3\0";
/// How many bytes of a file tell what it is.
pub const HEAD_SIZE: usize = DATABASE_MAGIC.len();
/// How a write-ahead log, a rollback journal and an index begin, even if the database is encrypted.
const SIDE_MAGICS: [&[u8]; 4] =
    [b"\x37\x7f\x06\x82", b"\x37\x7f\x06\x83", b"\xd9\xd5\x05\xf9\x20\xa1\x63\xd7", b"\x18\xe2\x2d\x00"];

/// Why a database waits.
pub const DATABASE_IN_USE: &str =
    "the database is in use or was not closed: it is synced once its program has closed it";
/// Why a side file that holds data stays on its device.
pub const SIDE_FILE_IN_USE: &str = "it holds changes of a database that is in use or was not closed: they are synced once \
    its program has closed the database";

/// What a side file holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SideFile {
    /// Nothing that the database needs.
    Spent,
    /// Transactions that the database lacks, or what is needed to undo half of one.
    Live,
}

/// The name of the database that a file of this name would belong to.
pub fn database_of(name: &str) -> Option<&str> {
    LOG_SUFFIXES.into_iter().chain([INDEX_SUFFIX]).find_map(|suffix| name.strip_suffix(suffix))
}

/// Whether a file with this name and head is a side file. `database` is the head of [`database_of`], if that exists.
pub fn side_file(name: &str, head: &[u8], database: Option<&[u8]>) -> Option<SideFile> {
    database_of(name)?;
    let is_blank = head.iter().all(|byte| *byte == 0);
    let is_side_file = SIDE_MAGICS.iter().any(|magic| head.starts_with(magic))
        || database.is_some_and(|database| is_blank || database == DATABASE_MAGIC);
    let is_spent = is_blank || name.ends_with(INDEX_SUFFIX);
    is_side_file.then_some(if is_spent { SideFile::Spent } else { SideFile::Live })
}

/// Whether a side file that an earlier release has uploaded was written for the database that the cluster has now, by
/// their modification times. A log is written after its database, and a journal shortly before it.
pub fn belongs_to(name: &str, side_file: Nanos, database: Nanos) -> bool {
    let slack = if name.ends_with("-journal") { TRANSACTION_TIME_MAX.as_nanos() as i64 } else { 0 };
    database.0 <= side_file.0.saturating_add(slack)
}
