//! When deletions look like an accident.

use crate::limits::{MAJORITY_DELETION_COUNT, MASS_DELETION_COUNT};

/// Whether the user must confirm that so many files are deleted or emptied. `None` if that depends on the number of
/// files that the folder had, and it is not given. Directories and Git's own files do not count.
pub fn needs_consent(count: usize, file_count: Option<usize>) -> Option<bool> {
    match count {
        MASS_DELETION_COUNT.. => Some(true),
        ..MAJORITY_DELETION_COUNT => Some(false),
        _ => file_count.map(|file_count| 2 * count > file_count),
    }
}
