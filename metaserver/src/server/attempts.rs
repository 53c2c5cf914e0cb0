//! Keeps an abandoned attempt at a change from taking effect after its retry was acknowledged (I-ACL).
//!
//! A request is served to its end even if its caller has gone. A grant that was held up could thus undo a revocation that
//! followed its retry. Writes to files need none of this: they have request ids.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use bytes::Bytes;
use net::{Caller, Reply, Request};
use raft::Group;
use types::{Error, PartitionId, Result};

/// A caller, a method and its message. A retry has the same.
type Signature = (String, u16, Bytes);

/// The count of all arrivals, and the numbers of those that are open.
type Numbered = (u64, BTreeMap<Signature, Vec<u64>>);

/// The attempts that may still take effect.
#[derive(Clone, Debug, Default)]
pub(super) struct OpenAttempts(Arc<Mutex<Numbered>>);

struct ServedAttempt {
    all: OpenAttempts,
    signature: Signature,
    number: u64,
    /// Those at its arrival. After an election, another node may have served the retry.
    terms: BTreeMap<PartitionId, u64>,
    has_proposed: Cell<bool>,
}

tokio::task_local! {
    static ATTEMPT: ServedAttempt;
}

impl OpenAttempts {
    /// Serves a request, whose success ends all earlier attempts at the same change.
    pub(super) async fn serve(
        &self,
        groups: &[Arc<Group>],
        caller: &Caller,
        request: &Request,
        work: impl Future<Output = Result<Reply>>,
    ) -> Result<Reply> {
        let signature = (caller.identity.to_string(), request.method, request.header.clone());
        let number = {
            let (count, open) = &mut *self.lock();
            *count += 1;
            open.entry(signature.clone()).or_default().push(*count);
            *count
        };
        let terms = groups.iter().map(|group| (group.id(), group.status().term)).collect();
        let attempt = ServedAttempt {
            all: self.clone(),
            signature: signature.clone(),
            number,
            terms,
            has_proposed: Cell::new(false),
        };
        ATTEMPT.scope(attempt, work).await.inspect(|_| self.retain(&signature, |other| *other > number))
    }

    fn retain(&self, signature: &Signature, stays: impl Fn(&u64) -> bool) {
        let (_, open) = &mut *self.lock();
        if let Some(numbers) = open.get_mut(signature) {
            numbers.retain(stays);
            if numbers.is_empty() {
                open.remove(signature);
            }
        }
    }

    fn lock(&self) -> MutexGuard<'_, Numbered> {
        self.0.lock().expect("lock poisoned")
    }
}

impl Drop for ServedAttempt {
    fn drop(&mut self) {
        self.all.retain(&self.signature, |other| *other != self.number);
    }
}

/// Refuses the first command of an attempt that may have been overtaken. A caller who still waits tries again.
pub(super) fn check(group: &Group) -> Result<()> {
    let may_propose = ATTEMPT.try_with(|attempt| {
        let is_open =
            attempt.all.lock().1.get(&attempt.signature).is_some_and(|open| open.contains(&attempt.number));
        let is_current =
            is_open && attempt.terms.get(&group.id()).is_none_or(|term| *term == group.status().term);
        attempt.has_proposed.set(attempt.has_proposed.get() || is_current);
        attempt.has_proposed.get()
    });
    match may_propose {
        Ok(false) => Err(Error::unavailable("this change was held up, and was not made: try again")),
        _ => Ok(()),
    }
}
