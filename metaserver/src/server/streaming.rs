//! Passes the chunks of running uploads on to the devices that follow a namespace (decision 0060).

use std::sync::{Arc, Mutex, MutexGuard};

use access::Privilege;
use chunk::manifest::ChunkRef;
use env::time::now;
use net::Caller;
use proto::namespace::{Freshness, View};
use proto::streaming::{
    ANNOUNCED_CHUNK_COUNT_MAX, AnnounceChunks, Announced, FollowJournal, JournalNews, ListAnnounced,
};
use proto::waiting::{PartitionNews, WatchPartition};
use raft::State;
use tree::namespace;
use types::limits::CHUNK_SIZE_MAX;
use types::{ChunkId, Error, Result, Scope};

use super::audit::AuditLog;
use super::core::Metaserver;
use super::feed::Feeds;
use super::index::check_count;
use crate::announcements::{Announcements, Placed};

/// Serves announcements of uploads.
#[derive(Debug)]
pub(super) struct Streaming {
    server: Arc<Metaserver>,
    audit_log: Arc<AuditLog>,
    feeds: Arc<Feeds>,
    announcements: Mutex<Announcements>,
}

impl Streaming {
    pub(super) fn new(server: Arc<Metaserver>, audit_log: Arc<AuditLog>, feeds: Arc<Feeds>) -> Self {
        Self { server, audit_log, feeds, announcements: Mutex::default() }
    }

    /// Readers get tickets for these chunks, so the caller must prove that it has them, as for a commit (I-AUTH).
    pub(super) async fn announce_chunks(&self, caller: &Caller, request: AnnounceChunks) -> Result<()> {
        let AnnounceChunks { namespace, upload, first, chunks, is_last } = request;
        let scope =
            self.scope(caller, Privilege::Add, View { namespace, freshness: Freshness::Stale }).await?;
        check_count(chunks.len(), ANNOUNCED_CHUNK_COUNT_MAX)?;
        let place = |(offset, id, receipt): (u64, ChunkId, _)| -> Result<Placed> {
            self.server.secret.check_receipt(&id.within(scope), &receipt)?;
            match receipt.size <= CHUNK_SIZE_MAX as u64 {
                true => Ok((offset, ChunkRef { id, size: receipt.size as u32 })),
                false => Err(Error::invalid("only data chunks can be announced")),
            }
        };
        let chunks = chunks.into_iter().map(place).collect::<Result<_>>()?;
        let (key, mut announcements) = ((namespace, upload.id), self.lock());
        if first == 0 {
            announcements.begin(namespace, upload, &caller.identity, now());
        }
        announcements.extend(key, &caller.identity, (first, chunks), now())?;
        if is_last {
            announcements.end(key);
        } else if first == 0 {
            self.feeds.wake(namespace);
        }
        Ok(())
    }

    /// Like [`Feeds::pull_until`], with the running uploads.
    pub(super) async fn follow_until<T: Send + 'static>(
        &self,
        caller: &Caller,
        FollowJournal { pull, known }: FollowJournal,
        question: impl Fn(&State) -> Result<T> + Clone + Send + Sync + 'static,
        has_news: impl Fn(&T) -> bool,
    ) -> Result<(JournalNews, T)> {
        let namespace = pull.namespace;
        let has_upload = || self.lock().running(namespace, now()).any(|upload| !known.contains(&upload.id));
        let has_news = |answer: &T| has_news(answer) || has_upload();
        let (page, answer) = self.feeds.pull_until(caller, pull, question, has_news).await?;
        Ok((JournalNews { page, uploads: self.lock().running(namespace, now()).cloned().collect() }, answer))
    }

    pub(super) async fn watch_partition(
        &self,
        caller: &Caller,
        request: WatchPartition,
    ) -> Result<PartitionNews> {
        self.feeds.watch_partition(caller, request, |count| self.lock().begun_after(count)).await
    }

    pub(super) async fn list_announced(&self, caller: &Caller, request: ListAnnounced) -> Result<Announced> {
        let ListAnnounced { namespace, upload, first } = request;
        let view = View { namespace, freshness: Freshness::Linearizable };
        let scope = self.scope(caller, Privilege::Read, view).await?;
        if self.audit_log.audits_reads(caller, self.server.partition_of(namespace))? {
            return Err(Error::denied("reads are audited, so a file can be read only once it is complete"));
        }
        let (chunks, next) = self.lock().page((namespace, upload), first, now())?;
        let (reader, time) = (caller.reader(), self.server.env.clock.agreed());
        let with_ticket = |(offset, chunk): Placed| {
            (offset, chunk, self.server.secret.ticket(&reader, namespace, &chunk.id.within(scope), time))
        };
        Ok(Announced { chunks: chunks.into_iter().map(with_ticket).collect(), next })
    }

    /// The scope of a namespace's chunks, for a caller with this privilege.
    async fn scope(&self, caller: &Caller, privilege: Privilege, view: View) -> Result<Scope> {
        let scope = move |state: &State, _| Ok(Scope::of(namespace::head(state, view.namespace)?.tenant));
        self.server.ask_namespace(caller, privilege, view, scope).await
    }

    fn lock(&self) -> MutexGuard<'_, Announcements> {
        self.announcements.lock().expect("lock poisoned")
    }
}
