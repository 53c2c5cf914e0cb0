//! Limits that sync and the mount share.

use std::time::Duration;

use types::limits::MIB;

/// Deletions are judged once nothing has vanished for this long. The file may be half way through a save or a move, or be
/// the first of a mass deletion.
pub const DELETION_DELAY: Duration = Duration::from_secs(1);
/// Deletions are judged after this long even if files keep vanishing.
pub const DELETION_DELAY_MAX: Duration = Duration::from_secs(30);
/// The user is asked before this many files are deleted in the cluster,
pub const MASS_DELETION_COUNT: usize = 1000;
/// or this many if they are more than half of the folder.
pub const MAJORITY_DELETION_COUNT: usize = 50;
/// For this long after the user has confirmed a mass deletion, an alarm about it needs no second answer.
pub const CONFIRMATION_TIME: Duration = Duration::from_secs(600);

/// Larger text files are not merged.
pub const MERGE_SIZE_MAX: u64 = 4 * MIB as u64;
/// Text files with more lines are not merged: comparing them takes quadratic time in the worst case.
pub const MERGE_LINE_COUNT_MAX: usize = 50_000;
/// An ignore file is a list of patterns; anything larger is a mistake.
pub const IGNORE_FILE_SIZE_MAX: u64 = MIB as u64;

/// A database that is newer than its rollback journal by more than this has been replaced since.
pub const TRANSACTION_TIME_MAX: Duration = Duration::from_secs(10);

/// How long the lock on an open document outlasts a device that has gone.
pub const OFFICE_LOCK_TIME: Duration = Duration::from_secs(15 * 60);
/// How often that lock is renewed, or asked for again after a refusal.
pub const OFFICE_LOCK_PERIOD: Duration = Duration::from_secs(5 * 60);
const _: () = assert!(2 * OFFICE_LOCK_PERIOD.as_secs() < OFFICE_LOCK_TIME.as_secs());
/// Maximum number of locks that a status lists.
pub const SHOWN_LOCK_COUNT_MAX: usize = 100;

/// How long after writing the index a Git command is expected to write its refs. None is replaced meanwhile.
pub const GIT_FINISH_TIME: Duration = Duration::from_secs(1);
/// How many bytes of a file tell whether it is Git's configuration. What shows that is in its first sections.
pub const GIT_CONFIG_HEAD_SIZE: usize = 1024;
/// Maximum size of one of Git's commits, trees or lists of refs, and of the trees that are kept in memory.
pub const GIT_OBJECT_SIZE_MAX: usize = 64 * MIB;
/// Maximum number of files in a checkout, and of objects that are examined before some are deleted.
pub const GIT_ENTRY_COUNT_MAX: usize = 2_000_000;
/// Maximum size of Git's index. It holds the most files with paths of 200 bytes.
pub const GIT_INDEX_SIZE_MAX: usize = 270 * GIT_ENTRY_COUNT_MAX;
/// Maximum length of a chain of deltas, as in Git.
pub const GIT_DELTA_COUNT_MAX: usize = 4095;
/// Maximum number of symbolic refs in a row, as in Git.
pub const GIT_SYMBOLIC_COUNT_MAX: usize = 5;
/// Maximum number of commits that are searched for an ancestor. One that is not found gets a branch of its own.
pub const GIT_ANCESTOR_COUNT_MAX: usize = 10_000;
