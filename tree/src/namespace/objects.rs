//! Buckets of objects: namespaces that have keys instead of directories.
//!
//! Every version is two rows, both in the order of keys and of versions from the newest to the oldest: what a listing shows,
//! and what it does not. What was uploaded in parts stays in parts, so that completing an upload moves nothing.

mod bucket;
mod expiry;
pub mod files;
mod golden;
pub mod key;
mod list;
pub mod read;
pub mod row;

#[cfg(test)]
mod tests;

pub use bucket::{bucket_of, change_bucket, create_bucket, fetch_bucket};
pub use expiry::{ExpiryAction, Passed, fate, next_expiring};
pub use list::{list_objects, list_parts, list_uploads};
pub use read::{open_object, upload_row};
