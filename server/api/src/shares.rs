//! Shared folders and links.

pub mod item_routes;
pub mod link_page;
pub mod links;
pub mod recent_downloads;
pub mod shared;
pub mod sharing;
