//! What another protocol on the web address builds on, so that it shares the API's sessions, limits and rules.

pub use crate::app::App;
pub use crate::discovery::thumbnails::{passive_type, snap};
pub use crate::files::content::{Served, length_of, serve, upload_bytes};
pub use crate::files::entries::{etag, media_type, modified};
pub use crate::files::items::ItemFinder;
pub use crate::files::marks::set_favourite;
pub use crate::identity::people::{Cards, suggest};
pub use crate::limits::{
    LIVE_BUFFER_SIZE, LIVE_RETRY_PAUSE, LIVE_SEND_TIMEOUT, WEB_HIT_COUNT_DEFAULT, WEB_LOOKUP_IN_FLIGHT_MAX,
};
pub use crate::problem::{Problem, Reason, Result};
pub use crate::recovery::history::login_of;
pub use crate::recovery::trash::purge_own;
pub use crate::request::checksums::StatedChecksums;
pub use crate::request::cookie::token_in;
pub use crate::request::input::read_body;
pub use crate::request::origin::public_url_of;
pub use crate::request::person::{Person, Space};
pub use crate::request::sub_path::SubPath;
pub use crate::request::visitor::Visitor;
pub use crate::shares::links::link_url;
pub use crate::shares::sharing::read_principal;
pub use crate::site::SiteExtension;
