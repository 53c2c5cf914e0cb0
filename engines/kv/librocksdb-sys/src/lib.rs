//! The C interface of RocksDB.
//!
//! `bindings.rs` is made from the header of the version that the manifest names:
//! `bindgen include/rocksdb/c.h --allowlist-item 'rocksdb_.*' --no-layout-tests --ctypes-prefix libc`

#[cfg(feature = "lz4")]
extern crate lz4_sys;

#[allow(clippy::all, non_camel_case_types, non_snake_case, non_upper_case_globals)]
#[rustfmt::skip]
mod bindings;

pub use bindings::*;
