//! The protocol number, which two programs must share to talk to each other (decision 0087).

/// Names all bytes on the wire, and the newest feature level. A change to either needs a number that no release has.
pub const PROTOCOL: u16 = 3;
/// The version of this program, for people.
pub const RELEASE: &str = env!("CARGO_PKG_VERSION");
