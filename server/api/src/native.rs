//! What native clients need of the web address.

pub mod desktop;
pub mod tunnel;
