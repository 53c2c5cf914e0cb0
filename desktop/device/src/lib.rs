//! This computer as a client: its sign-in, its connection to the cluster and its desktop.
//!
//! Owns: what the commands and the sync daemon both need of these.
//! Knows nothing of: arguments, exit codes, sync.

pub mod credentials;
pub mod service;
pub mod system;
pub mod text;

mod enrolment;
mod entrance;
mod limits;
mod options;
mod session;
mod update;

pub use enrolment::{Approved, Enrolment};
pub use entrance::Entrance;
pub use limits::BROWSER_SIGN_IN_TIMEOUT;
pub use options::{NamespaceRef, SessionOptions};
pub use session::Session;
