//! Web Push notifications about shared folders (`docs/guide/notifications.md`).
//!
//! Owns: who is notified of what, how changes are coalesced, and the protocol spoken to push services.
//! Knows nothing of: partitions, subscription storage.

mod backlog;
mod crypto;
mod event;
mod sender;

pub use backlog::Backlog;
pub use event::{Audience, FolderEvent, recent_changes};
pub use sender::{Delivery, PushConfig, PushSender};
