//! Signing in, credentials, and the people that one can name.

pub mod account;
pub mod addresses;
pub mod approvals;
pub mod devices;
pub mod groups;
pub mod invitations;
pub mod keys;
pub mod people;
pub mod provider;
pub mod session;
