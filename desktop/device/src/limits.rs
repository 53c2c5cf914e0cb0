//! Limits that only this crate uses, each with its reason (I-BOUND). Shared limits are in `types::limits`.

use std::time::Duration;

/// How long the CLI waits for a browser sign-in.
pub const BROWSER_SIGN_IN_TIMEOUT: Duration = Duration::from_secs(600);
/// How often a device asks whether it is approved. The server forgets it after 30 s without a poll.
pub const APPROVAL_POLL_PERIOD: Duration = Duration::from_secs(1);
/// Number of leading parts of a pasted address's path that are tried as the web app's own.
pub const ADDRESS_PART_COUNT_MAX: usize = 4;
/// How long before credentials expire the CLI starts warning.
pub const CREDENTIALS_WARN_BEFORE: Duration = Duration::from_secs(30 * 24 * 3600);
/// How long a desktop may take to accept a notification.
pub const NOTIFY_TIMEOUT: Duration = Duration::from_secs(10);
