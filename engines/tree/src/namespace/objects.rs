//! Buckets of objects: namespaces that have keys instead of directories.
//!
//! Each version has two rows: one with the listing fields and one with the rest. Both sort by key, then
//! newest version first. A multipart object stays in parts, so completing an upload moves nothing.

mod bucket;
mod expiry;
pub mod file_details;
pub mod files;
mod golden;
pub mod horizon;
mod idle;
pub mod imported;
pub mod key;
mod list;
pub mod read;
pub mod row;

#[cfg(test)]
mod tests;

pub use bucket::{bucket_of, change_bucket, create_bucket, fetch_bucket, find_bucket, has_setting};
pub use expiry::{ExpiryAction, KeySweepState, fate, next_expiring};
pub use idle::{IdleUpload, idle_uploads};
pub use imported::{inspect_objects, translate_versions};
pub use list::{list_objects, list_parts, list_uploads};
pub use read::{open_object, upload_row};
