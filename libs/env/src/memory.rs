//! The global allocator of every program in the workspace.
//!
//! Chunks and shards are large, live for milliseconds, and are freed on a different thread from the one that
//! allocated them. The system allocator returns such memory to the kernel immediately, which must then zero
//! it again page by page.

use std::ffi::{c_int, c_long};

use mimalloc::MiMalloc;

use crate::limits::PURGE_DELAY_MS;

#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

// SAFETY: matches mimalloc's declaration.
unsafe extern "C" {
    fn mi_option_set(option: c_int, value: c_long);
    fn mi_collect(force: bool);
}

/// `mi_option_purge_delay` in the header of mimalloc 3: milliseconds until freed memory goes back to the kernel.
const PURGE_DELAY: c_int = 15;

/// Tunes the allocator. Call it first in every program.
pub(crate) fn tune() {
    refuse_huge_pages();
    keep_freed(true);
}

/// Sets whether freed memory is kept for reuse. If not, what has been kept goes back to the kernel too.
/// With the allocator's own `MIMALLOC_PURGE_DELAY=0` it is never kept, so that a measurement sees only what is in use.
pub(crate) fn keep_freed(keeps: bool) {
    let keeps = keeps && std::env::var_os("MIMALLOC_PURGE_DELAY").is_none_or(|delay| delay != "0");
    if !keeps {
        // SAFETY: it may be called at any time. It does nothing once the delay is 0.
        unsafe { mi_collect(true) };
    }
    // SAFETY: the allocator reads the option at every use; an unknown one is ignored.
    unsafe { mi_option_set(PURGE_DELAY, c_long::from(if keeps { PURGE_DELAY_MS } else { 0 })) };
}

/// Makes the kernel give this process and its children small pages only. A huge page is zeroed as a whole when its
/// first byte is touched, and chunks use much memory for milliseconds: with huge pages a put of 1 GiB to eight nodes
/// took a tenth longer, and its client used 311 MB instead of 134.
fn refuse_huge_pages() {
    // SAFETY: changes a flag of the process; the unused arguments must be zero. An old kernel refuses, which does no harm.
    unsafe { libc::prctl(libc::PR_SET_THP_DISABLE, 1, 0, 0, 0) };
}

#[cfg(test)]
mod tests {
    use super::*;

    // SAFETY: matches mimalloc's declaration.
    unsafe extern "C" {
        fn mi_option_get(option: c_int) -> c_long;
    }

    #[test]
    fn the_option_number_matches_mimalloc() {
        // SAFETY: as in `tune`.
        let get = || unsafe { mi_option_get(PURGE_DELAY) };
        assert_eq!(
            get(),
            1_000,
            "the allocator's default; another number means that the options were renumbered"
        );
        tune();
        assert_eq!(get(), c_long::from(PURGE_DELAY_MS));
    }
}
