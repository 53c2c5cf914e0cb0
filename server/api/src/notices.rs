//! The ways in which people and programs learn of events.

pub mod hooks;
pub mod inbox;
pub mod live;
pub mod mail;
pub mod mail_limiter;
pub mod push;
