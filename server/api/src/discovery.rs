//! Finding files and seeing what is in them, from data that the search nodes derive.

pub mod photos;
pub mod previews;
pub mod search;
pub mod thumbnails;
pub mod videos;
