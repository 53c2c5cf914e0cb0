//! WebDAV class 2 (RFC 4918) and Nextcloud's protocol, on a person's drive (decision 0063).
//!
//! Owns: their methods, endpoints, XML and conditions.
//! Knows nothing of: listening, sessions and transfers, which it shares with the web API.

mod address;
mod changes;
mod content;
#[cfg(any(test, fuzzing))]
pub mod fuzz;
mod gate;
mod if_header;
mod limits;
mod locks;
mod methods;
mod nextcloud;
mod properties;
mod propfind;
mod proppatch;
mod request;
mod resource;
mod safe_save;
mod xml;

use api::extension::SiteExtension;

/// Adds both protocols to the web address.
pub const EXTENSION: SiteExtension = SiteExtension {
    routes: |app| methods::router(app).merge(nextcloud::router(app)),
    describe: methods::describe,
};
