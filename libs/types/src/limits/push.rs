//! Limits of Web Push notifications.

/// Browsers per account that can have notifications turned on.
pub const PUSH_SUBSCRIPTION_COUNT_MAX: usize = 20;
