//! Rate-limits invitations, to prevent spam.

use std::collections::BTreeMap;
use std::sync::Mutex;

use env::time::{Instant, now};
use types::Login;

use crate::limits::{INVITATION_COUNT_MAX, INVITATION_PERIOD};
use crate::problem::{Problem, Reason, Result};

/// The window's start and the count per user.
#[derive(Debug, Default)]
pub struct InvitationLimiter(Mutex<(Option<Instant>, BTreeMap<Login, usize>)>);

impl InvitationLimiter {
    /// Counts an invitation; `busy` over the limit.
    pub fn count(&self, login: &Login) -> Result<()> {
        let mut guard = self.0.lock().expect("lock poisoned");
        let (window_start, counts) = &mut *guard;
        if window_start.is_none_or(|window_start| window_start.elapsed() >= INVITATION_PERIOD) {
            (*window_start, *counts) = (Some(now()), BTreeMap::new());
        }
        let count = counts.entry(login.clone()).or_default();
        if *count >= INVITATION_COUNT_MAX {
            let text = format!("you have invited {INVITATION_COUNT_MAX} people today: try again tomorrow");
            return Err(Problem::new(Reason::Busy, text));
        }
        *count += 1;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use env::time::sleep;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn invitations_per_user_are_limited() {
        let (ann, bob) = (Login::parse("ann").unwrap(), Login::parse("bob").unwrap());
        let inviters = InvitationLimiter::default();
        (0..INVITATION_COUNT_MAX).for_each(|_| assert!(inviters.count(&ann).is_ok()));
        assert_eq!(inviters.count(&ann).unwrap_err().code(), Reason::Busy);
        assert!(inviters.count(&bob).is_ok());
        sleep(INVITATION_PERIOD).await;
        assert!(inviters.count(&ann).is_ok());
    }
}
