//! A Git repository as one thing (decision 0072).
//!
//! Objects and refs travel, in an order in which each state is a repository. The settings and hooks, the index and an
//! unfinished operation stay on their device. The index follows when a ref that another device has moved changes the
//! checked-out commit.

mod checkout;
mod deletion;
mod files;
mod format;
mod index;
mod inherited;
mod objects;
mod reach;
mod refs;
mod role;
mod stashes;
#[cfg(test)]
mod tests;
mod update;

pub use checkout::{clean_index, follow};
pub use deletion::{DeletedBy, GOES_WITH_HEAD, IndexBase, local_entries, outweighs_deletion};
pub use files::{GitFiles, checkouts};
pub use format::{UNKNOWN_EXTENSION, has_unknown_extension, write_format};
pub use inherited::{SET_ASIDE_SUFFIX, has_credentials, is_written_by};
pub use objects::ObjectId;
pub use reach::{is_whole, needed_files};
pub use refs::{
    follow_rename, head, is_only_packed, keep_tip, lock_refusal, loosen_branches, merge_packed_refs,
};
pub use role::{
    COMMON_DIR, CONFIG, GitPath, GitRole, INDEX, OPERATION_IN_PROGRESS, OPERATION_MARKS, PACKED_REFS,
    REFTABLE, REFTABLE_STAYS, REPOSITORY_DOUBTFUL, REPOSITORY_INCOMPLETE, Stage, awaits_repository,
    is_configuration, is_repository_mark, is_setting, locate,
};
pub use stashes::{STASH_LOG, merge_stashes};
pub use update::{finish_update, prepare_update};

/// For `make fuzz`: no content of Git's files causes a panic.
pub fn fuzz(bytes: &[u8]) {
    let (first, second) = bytes.split_at(bytes.len() / 2);
    _ = index::GitIndex::parse(bytes, 20).map(|index| index.to_bytes());
    _ = objects::apply_delta(first, second);
    _ = objects::tree_entries(bytes, 20);
    _ = merge_stashes(b"", first, second);
    _ = merge_packed_refs(b"", first, second);
}
