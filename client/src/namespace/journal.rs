//! Reads a namespace's journal.

use std::time::Duration;

use env::time::Instant;
use proto::namespace::{JournalPage, ListOwnChanges, PullJournal, Record};
use proto::notices::{FolderNews, NoticeCursor, NoticeUpdate, WatchFolder};
use proto::streaming::{FollowJournal, JournalNews};
use types::limits::LEADER_ATTEMPT_TIMEOUT;
use types::{InodeId, Result, Seq};

use super::Namespace;
use crate::cluster::Waited;
use crate::limits::{POLL_RETRY_PAUSE, POLL_RETRY_TIME};

impl Namespace {
    /// The changes after a position; waits up to `wait` for the first.
    pub async fn pull_journal(&self, after: Seq, wait: Duration) -> Result<JournalPage> {
        self.pull_until(after, wait, self.cluster.deadline() + wait).await
    }

    /// Like [`Namespace::pull_journal`], but fails soon after the cluster has stopped answering, however long the wait.
    /// After a change of leader it may return early, without records.
    pub async fn poll_journal(&self, after: Seq, wait: Duration) -> Result<JournalPage> {
        let (question, attempt) = (self.journal_question(after, wait), wait + LEADER_ATTEMPT_TIMEOUT);
        match self.cluster.ask_once(self.id.slot(), &question, attempt).await {
            Err(e) if e.is_transient() => self.pull_after_failure(after).await,
            page => page.inspect(|page| self.see_page(after, page)),
        }
    }

    /// Like [`Namespace::poll_journal`], but also returns when there is a running upload whose id is not `known`, and brings
    /// the notices of a folder, or of the whole namespace, up to date from `seen`. A wait below a second is retried like
    /// [`Namespace::pull_journal`].
    pub async fn watch_folder(
        &self,
        (after, wait, known): (Seq, Duration, Vec<u64>),
        top: Option<InodeId>,
        seen: NoticeCursor,
    ) -> Result<(JournalNews, NoticeUpdate)> {
        let question = |wait| {
            let follow = FollowJournal { pull: self.journal_question(after, wait), known: known.clone() };
            WatchFolder { follow, top, seen, applied: None }
        };
        let (slot, attempt, is_poll) = (self.id.slot(), wait + LEADER_ATTEMPT_TIMEOUT, wait.as_secs() > 0);
        let answer = match is_poll {
            true => self.wait_for_news(question(Duration::ZERO), wait).await,
            false => {
                self.cluster.ask_until(slot, &question(wait), attempt, self.cluster.deadline() + wait).await
            }
        };
        let answer = match answer {
            Err(e) if e.is_transient() && is_poll => {
                let deadline = self.pause_after_failure().await;
                self.cluster
                    .ask_until(slot, &question(Duration::ZERO), LEADER_ATTEMPT_TIMEOUT, deadline)
                    .await
            }
            answer => answer,
        };
        let FolderNews { journal, notices, .. } = answer?;
        self.see_page(after, &journal.page);
        Ok((journal, notices))
    }

    /// Waits with the device's other folders, or else at a voter.
    async fn wait_for_news(&self, mut question: WatchFolder, wait: Duration) -> Result<FolderNews> {
        let (began, after, seen) = (env::time::now(), question.follow.pull.after, question.seen);
        match self.cluster.wait_at_node(question.clone(), wait).await? {
            Waited::News(news) => Ok(*news),
            Waited::Unchanged => Ok(FolderNews {
                journal: JournalNews {
                    page: JournalPage { records: Vec::new(), head: after, floor: Seq(0) },
                    uploads: Vec::new(),
                },
                notices: NoticeUpdate::new(seen, seen.digest, Default::default()),
            }),
            Waited::Declined => {
                let wait = wait.saturating_sub(began.elapsed()).max(POLL_RETRY_PAUSE);
                question.follow.pull = self.journal_question(after, wait);
                self.cluster.ask_once(self.id.slot(), &question, wait + LEADER_ATTEMPT_TIMEOUT).await
            }
        }
    }

    async fn pull_after_failure(&self, after: Seq) -> Result<JournalPage> {
        self.pull_until(after, Duration::ZERO, self.pause_after_failure().await).await
    }

    /// Returns the deadline of the next request.
    async fn pause_after_failure(&self) -> Instant {
        // A node with too many polls refuses each at once, and would be asked again without a pause.
        env::time::sleep(POLL_RETRY_PAUSE).await;
        self.cluster.deadline().min(env::time::now() + POLL_RETRY_TIME)
    }

    async fn pull_until(&self, after: Seq, wait: Duration, deadline: Instant) -> Result<JournalPage> {
        let (question, attempt) = (self.journal_question(after, wait), wait + LEADER_ATTEMPT_TIMEOUT);
        let page = self.cluster.ask_until(self.id.slot(), &question, attempt, deadline).await?;
        self.see_page(after, &page);
        Ok(page)
    }

    fn journal_question(&self, after: Seq, wait: Duration) -> PullJournal {
        let wait_ms = u32::try_from(wait.as_millis()).unwrap_or(u32::MAX);
        PullJournal { namespace: self.id, after, limit: u32::MAX, wait_ms }
    }

    /// Later reads must reflect the changes that were returned.
    fn see_page(&self, after: Seq, page: &JournalPage) {
        self.see(page.records.last().map_or(after, |record| record.seq));
    }

    /// What this device has changed among the latest `count` records, oldest first.
    pub async fn list_own_changes(&self, count: u32) -> Result<Vec<Record>> {
        self.cluster.ask(self.id.slot(), &ListOwnChanges { namespace: self.id, count }).await
    }

    /// One record of the journal; `None` if it has been trimmed.
    pub(crate) async fn record_at(&self, seq: Seq) -> Result<Option<Record>> {
        let question = PullJournal { namespace: self.id, after: Seq(seq.0 - 1), limit: 1, wait_ms: 0 };
        let page = self.cluster.ask(self.id.slot(), &question).await?;
        Ok(page.records.into_iter().next())
    }
}
