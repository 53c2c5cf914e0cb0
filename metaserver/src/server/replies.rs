//! Gives the retry of an audited change the reply to the attempt that has made it.
//!
//! A reply may be lost, or come after its caller has tried again. Served anew, a removal would then find nothing to remove,
//! and a creation would find its name taken or create a second key. The attempts share a [`RequestId`], which is their body.
//! Replies are kept in memory only: they may hold secrets.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex};

use env::time::{Instant, now};
use net::{Caller, Reply, Request};
use tokio::sync::OnceCell;
use types::{RequestId, Result};

use crate::limits::{KEPT_REPLIES_SIZE_MAX, KEPT_REPLY_OVERHEAD, KEPT_REPLY_TIME};

/// A caller, a method and the id that the caller has chosen.
type RequestKey = (String, u16, RequestId);

/// The changes that are being made or were made lately, newest first.
#[derive(Default)]
pub(super) struct KeptReplies(Mutex<VecDeque<KeptReply>>);

struct KeptReply {
    key: RequestKey,
    arrived: Instant,
    reply: Arc<OnceCell<Reply>>,
}

impl std::fmt::Debug for KeptReplies {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("KeptReplies").finish_non_exhaustive()
    }
}

impl KeptReplies {
    /// Waits for the earlier attempts of a request, and does the work unless one of them has succeeded.
    pub(super) async fn once(
        &self,
        caller: &Caller,
        request: &Request,
        work: impl Future<Output = Result<Reply>>,
    ) -> Result<Reply> {
        let Ok(id) = <[u8; 16]>::try_from(&request.body[..]) else { return work.await };
        let reply = self.reply_to((caller.identity.to_string(), request.method, RequestId(id)));
        reply.get_or_try_init(|| work).await.cloned()
    }

    fn reply_to(&self, key: RequestKey) -> Arc<OnceCell<Reply>> {
        let mut all = self.0.lock().expect("lock poisoned");
        if let Some(kept) = all.iter().find(|kept| kept.key == key) {
            return kept.reply.clone();
        }
        let mut size = 0;
        all.retain(|kept| match kept.reply.get() {
            Some(reply) => {
                size += KEPT_REPLY_OVERHEAD + reply.header.len();
                size <= KEPT_REPLIES_SIZE_MAX && kept.arrived.elapsed() < KEPT_REPLY_TIME
            }
            None => Arc::strong_count(&kept.reply) > 1,
        });
        let reply = Arc::new(OnceCell::new());
        all.push_front(KeptReply { key, arrived: now(), reply: reply.clone() });
        reply
    }
}
