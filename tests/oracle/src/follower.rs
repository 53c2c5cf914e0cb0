//! Follows the journal as a sync client would: from the beginning, page by page, waiting for more.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use types::Seq;

use crate::history::{ClientRequest, Followed, Operation, Outcome, ReplyBody, Via};
use crate::session::Session;
use crate::worker::{Shared, unanswered};

/// How long a pull waits for the next record.
const WAIT: Duration = Duration::from_millis(700);
/// Pause after an error and between immediately available pages.
const PAUSE: Duration = Duration::from_millis(50);
/// Number of failed pulls tolerated after the writers have stopped.
const LAST_TRY_COUNT: usize = 10;

/// A cursor and the records received so far.
pub(crate) struct Follower {
    session: Arc<Session>,
    shared: Arc<Shared>,
    /// True once the writers have stopped.
    quiet: watch::Receiver<bool>,
    followed: Followed,
    operations: Vec<Operation>,
}

impl Follower {
    /// At the beginning of the journal.
    pub fn new(
        client: usize,
        session: Arc<Session>,
        shared: Arc<Shared>,
        quiet: watch::Receiver<bool>,
    ) -> Self {
        let followed = Followed { client, ..Followed::default() };
        Self { session, shared, quiet, followed, operations: Vec::new() }
    }

    /// Follows until the writers have stopped and the journal is drained.
    pub async fn run(mut self) -> (Followed, Vec<Operation>) {
        let mut tries_left = LAST_TRY_COUNT;
        while tries_left > 0 {
            let is_quiet = *self.quiet.borrow();
            // A lagging replica also returns nothing, so use the head position to find the end.
            let end = if is_quiet { self.session.namespace.fetch_namespace().await.ok() } else { None };
            let count = self.pull().await;
            let at = self.followed.records.last().map_or(Seq(0), |record| record.seq);
            self.followed.is_at_end = end.is_some_and(|end| at >= end.seq);
            if self.followed.is_at_end {
                break;
            }
            tries_left -= usize::from(is_quiet && count.is_none_or(|count| count == 0));
            env::time::sleep(PAUSE).await;
        }
        (self.followed, self.operations)
    }

    /// Pulls a page; `None` on failure.
    async fn pull(&mut self) -> Option<usize> {
        let cursor = self.followed.records.last().map_or(Seq(0), |record| record.seq);
        let allowed = self.shared.allowed(&self.session, 1) + WAIT;
        let unfinished = unanswered(self.followed.client, allowed, Via::Session, ClientRequest::Pull(cursor));
        let mut records = Vec::new();
        let work = async {
            let page = self.session.namespace.pull_journal(cursor, WAIT).await;
            let page = page.map(|page| {
                records = page.records;
                (ReplyBody::Records(records.len()), Some(page.head))
            });
            Outcome::of(page)
        };
        let done = self.shared.timed(unfinished, work).await;
        let count = done.is_done().then_some(records.len());
        self.operations.push(done);
        self.followed.records.append(&mut records);
        count
    }
}
