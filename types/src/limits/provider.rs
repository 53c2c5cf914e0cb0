//! Limits for single sign-on: requests to the identity provider and user timeouts.

use std::time::Duration;

use super::{DAY_MS, KIB, MIB, RIGHTS_ATTEMPT_TIMEOUT};

/// Timeout for an outbound HTTP request, from DNS lookup to the last byte. A user is waiting for it.
pub const WEB_TIMEOUT: Duration = Duration::from_secs(8);
/// Maximum response size. The largest providers' key sets take a few dozen KiB.
pub const WEB_ANSWER_SIZE_MAX: usize = MIB;
/// Maximum number of concurrent outbound requests per node; further callers are told to retry.
pub const WEB_REQUEST_COUNT_MAX: usize = 16;
/// Retry delay when that limit is reached.
pub const WEB_RETRY_MS: u32 = 1_000;
/// How long a provider's discovery document is cached.
pub const PROVIDER_KNOWN_TIME: Duration = Duration::from_secs(3600);
/// Minimum interval between refreshes caused by an unknown signing key, which any caller can trigger.
pub const PROVIDER_LOOK_PAUSE: Duration = Duration::from_secs(10);
/// Maximum length of a string exchanged with a provider. Some authorization codes take 2 KiB.
pub const PROVIDER_TEXT_SIZE_MAX: usize = 4 * KIB;
/// Maximum number of groups read from a provider; the rest are ignored.
pub const PROVIDER_GROUP_COUNT_MAX: usize = 1_000;
/// How long an account stays open for linking to a provider identity.
pub const LINK_OPEN_MS: u64 = 7 * DAY_MS;
/// How long the CLI waits for a browser sign-in.
pub const BROWSER_PATIENCE: Duration = Duration::from_secs(600);

/// Timeout for a code exchange at one node, which makes up to five provider requests.
pub const EXCHANGE_TIMEOUT: Duration = Duration::from_secs(60);

const _: () =
    assert!(EXCHANGE_TIMEOUT.as_secs() > 5 * WEB_TIMEOUT.as_secs() + RIGHTS_ATTEMPT_TIMEOUT.as_secs());
