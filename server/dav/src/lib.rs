//! WebDAV class 2 (RFC 4918) and Nextcloud's protocol, on a person's drive (decision 0063).
//!
//! Owns: their methods, endpoints, XML and conditions.
//! Knows nothing of: listening, sessions and transfers, which it shares with the web API.

mod address;
mod changes;
mod content;
mod copy_map;
mod cors;
#[cfg(any(test, fuzzing))]
pub mod fuzz;
mod gate;
mod if_header;
mod known;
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
mod second_place;
mod xml;

use api::extension::SiteExtension;
use axum::middleware::from_fn_with_state;

/// Adds both protocols to the web address.
pub const EXTENSION: SiteExtension = SiteExtension {
    routes: |app| {
        methods::router(app)
            .merge(nextcloud::router(app))
            .route_layer(from_fn_with_state(app.clone(), cors::allow))
    },
    is_cookieless: |path| ["/dav", "/remote.php"].iter().any(|top| address::below(path, top).is_some()),
    describe: methods::describe,
};
