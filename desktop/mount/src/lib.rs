//! A namespace as a local file system that downloads what is read (docs/guide/mount.md, decision 0048).
//!
//! Owns: the view that programs get (`overlay`), the spool and state log (`state`), the chunk cache (`cache`,
//! `reader`), the tasks that follow and update the cluster (`drive`), the report on unsent changes (`status`), and
//! the FUSE shell (`fuse`, `session`).
//! Knows nothing of: credentials, terminals, synced folders.

mod allowance;
mod cache;
mod drive;
mod fault;
mod fuse;
mod inode;
mod limits;
mod names;
mod origin;
mod overlay;
mod reader;
mod session;
mod state;
mod status;

pub use limits::CACHE_SIZE_MIN;
pub use origin::{MountConnection, MountConnector};
pub use session::{Mount, MountConfig, MountControl, state_name};
pub use state::last_mount_point;
pub use status::{
    MountRequest, MountStatus, UnsentAction, UnsentChange, UnsentKind, UnsentReason, inspect_state,
};
