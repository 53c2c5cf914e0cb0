//! Limits for single sign-on: requests to the identity provider and user timeouts.

use std::time::Duration;

use super::RIGHTS_ATTEMPT_TIMEOUT;

/// Timeout for an outbound HTTP request, from DNS lookup to the last byte. A user is waiting for it.
pub const WEB_TIMEOUT: Duration = Duration::from_secs(8);
/// Maximum number of concurrent outbound requests per node; further callers are told to retry.
pub const WEB_REQUEST_COUNT_MAX: usize = 16;

/// Timeout for a code exchange at one node, which makes up to five provider requests.
pub const EXCHANGE_TIMEOUT: Duration = Duration::from_secs(60);

const _: () =
    assert!(EXCHANGE_TIMEOUT.as_secs() > 5 * WEB_TIMEOUT.as_secs() + RIGHTS_ATTEMPT_TIMEOUT.as_secs());
