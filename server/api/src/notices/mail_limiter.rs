//! Limits the emails that are sent because of one account, to prevent spam.

use std::collections::BTreeMap;
use std::sync::Mutex;

use env::time::{Instant, now};
use types::Login;

use crate::limits::MAIL_PERIOD;

/// Counts emails of one kind.
#[derive(Debug)]
pub struct MailLimiter {
    count_max: usize,
    /// The window's start and the count per account.
    window: Mutex<(Option<Instant>, BTreeMap<Login, usize>)>,
}

impl MailLimiter {
    pub fn new(count_max: usize) -> Self {
        Self { count_max, window: Mutex::default() }
    }

    /// Counts an email; false over the limit.
    pub fn admit(&self, login: &Login) -> bool {
        let mut guard = self.window.lock().expect("lock poisoned");
        let (window_start, counts) = &mut *guard;
        if window_start.is_none_or(|window_start| window_start.elapsed() >= MAIL_PERIOD) {
            (*window_start, *counts) = (Some(now()), BTreeMap::new());
        }
        let count = counts.entry(login.clone()).or_default();
        *count += 1;
        *count <= self.count_max
    }
}

#[cfg(test)]
mod tests {
    use env::time::sleep;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn emails_per_account_are_limited() {
        let (ann, bob) = (Login::parse("ann").unwrap(), Login::parse("bob").unwrap());
        let limiter = MailLimiter::new(2);
        assert_eq!([&ann, &ann, &ann, &bob].map(|login| limiter.admit(login)), [true, true, false, true]);
        sleep(MAIL_PERIOD).await;
        assert!(limiter.admit(&ann));
    }
}
