//! Handles Raft messages from a group's peers.

use std::sync::atomic::Ordering;

use bytes::Bytes;
use env::time::now;
use openraft::async_runtime::WatchReceiver;
use openraft::errors::Fatal;
use openraft::raft::VoteRequest;
use openraft::storage::Snapshot;
use types::{Error, Result};

use super::Group;
use crate::append_answer::AppendAnswer;
use crate::engine::TypeConfig;
use crate::limits::APPEND_TIMEOUT;
use crate::log::{EntryId, Headroom};
use crate::message::{Append, Message, Piece, PieceAnswer};
use crate::snapshot::SnapshotData;
use crate::{blocking, codec, error};

const FILLING: &str = "is still being filled here";

impl Group {
    /// Handles one message from a peer.
    pub(crate) async fn handle(&self, message: Message) -> Result<Bytes> {
        if let Some(gap) = self.gap.as_ref().filter(|_| !message.needs_log_only()) {
            return Err(gap.problem());
        }
        match message {
            Message::Append(append) => self.handle_append(append).await,
            Message::EarlyAppend(append) => {
                let (wait, prev) = (self.raft.wait(Some(APPEND_TIMEOUT)), append.prev().map(|id| id.index()));
                let arrived =
                    wait.metrics(|metrics| metrics.last_log_index >= prev, "preceding entries").await;
                arrived.map_err(|_| self.unavailable("lacks the preceding entries"))?;
                self.handle_append(append).await
            }
            Message::Vote(request) => {
                let answer = self.raft.vote(self.vote_request(request)?).await;
                if answer.as_ref().is_ok_and(|answer| answer.vote_granted) {
                    self.postpone_election();
                }
                self.answer(answer.map_err(|e| e.unwrap_fatal()))
            }
            Message::PreVote(request) => {
                let request = self.vote_request(request)?;
                self.answer(self.raft.pre_vote(request).await.map_err(|e| e.unwrap_fatal()))
            }
            Message::TransferLeader(_) if !self.may_campaign() => Err(self.unavailable(FILLING)),
            Message::TransferLeader(request) => self.answer(self.raft.handle_transfer_leader(request).await),
            Message::HasMember(replica) => Ok(codec::encode(&self.has_member(replica).await?)),
            Message::HasSpace => Ok(codec::encode(&(self.log.headroom() == Headroom::Everything))),
            Message::Receive(snapshot) => {
                self.check_headroom(Headroom::Freeing)?;
                let received = self.receiver.lock().await.begin(&self.store, snapshot);
                Ok(codec::encode(&received))
            }
            Message::Piece(piece) => Ok(codec::encode(&self.take_piece(piece).await?)),
            Message::Fetch(fetch) => Ok(codec::encode(&self.serve_piece(&fetch)?)),
        }
    }

    /// Handles an append or heartbeat from the leader.
    pub(crate) async fn handle_append(&self, append: Append) -> Result<Bytes> {
        // Never acknowledge entries that cannot be written, but still accept heartbeats.
        let has_entries = !append.is_heartbeat();
        if has_entries {
            self.check_headroom(Headroom::Freeing)?;
        }
        self.check_history(&append)?;
        if !self.catch_up.note_leader(append.committed()) {
            return Err(self.unavailable(FILLING));
        }
        let answer = self.raft.append_entries(append.into_request()?).await;
        if answer.as_ref().is_ok_and(|answer| answer.is_ok()) {
            self.postpone_election();
        }
        if has_entries {
            tracing::trace!(target: "commit", "acknowledged");
        }
        self.answer(answer.map(AppendAnswer::new).map_err(|e| e.unwrap_fatal()))
    }

    fn answer<T: serde::Serialize>(&self, answer: Result<T, Fatal<TypeConfig>>) -> Result<Bytes> {
        answer.map(|answer| codec::encode(&answer)).map_err(|e| error::fatal(self.id, &e))
    }

    /// Rejects a leader whose log lacks an entry that is applied here. Following it would destroy the only
    /// record of one of two histories.
    fn check_history(&self, append: &Append) -> Result<()> {
        let (term, applied) = {
            let metrics = self.raft.metrics();
            let metrics = metrics.borrow_watched();
            (metrics.current_term, metrics.last_applied.as_ref().map(EntryId::from))
        };
        // Metrics may lag, so the log has the last word on the term.
        let contradicts = |term| applied.is_some_and(|applied| append.contradicts(term, applied));
        let is_forked =
            contradicts(term) && self.log.state(self.id).vote.is_some_and(|vote| contradicts(vote.term));
        if is_forked || !append.is_heartbeat() {
            self.is_forked.store(is_forked, Ordering::Relaxed);
        }
        self.fork().filter(|_| is_forked).map_or(Ok(()), Err)
    }

    /// `Unavailable` if this replica may not vote on it.
    fn vote_request(&self, request: VoteRequest<TypeConfig>) -> Result<VoteRequest<TypeConfig>> {
        // A vote given now could elect a leader while another still reads under a lease that this node had
        // confirmed before it was restarted.
        if now() < self.votes_from {
            return Err(self.unavailable("was just started here and does not vote yet"));
        }
        match self.catch_up.may_vote_for(request.last_log_id.as_ref().map(EntryId::from)) {
            true => Ok(without_stale_transfer(request)),
            false => Err(self.unavailable(FILLING)),
        }
    }

    async fn take_piece(&self, piece: Piece) -> Result<PieceAnswer> {
        let mut receiver = self.receiver.clone().lock_owned().await;
        let position = piece.snapshot;
        let Some((staged, end)) = blocking::run(|| receiver.take(piece))? else {
            return Ok(PieceAnswer::More);
        };
        let data = SnapshotData::Received { staged, commands: end.commands };
        let snapshot = Snapshot { meta: end.meta, snapshot: data };
        let (raft, id) = (self.raft.clone(), self.id);
        // Continue even if the sender gives up; a retry is then told that the install is done.
        let installing = env::task::spawn(async move {
            let installed = raft.install_full_snapshot(end.vote, snapshot).await;
            let vote = installed.map_err(|e| error::fatal(id, &e))?.vote;
            receiver.finish(position, vote);
            Ok(PieceAnswer::Done(vote))
        });
        installing.await.map_err(|e| Error::internal(format!("a snapshot was not installed: {e}")))?
    }
}

/// A leader gives up its lease for the next term only. openraft checks that it is the voter's leader, so a transfer that
/// was delayed cannot end a later one's (I-LIN).
fn without_stale_transfer(mut request: VoteRequest<TypeConfig>) -> VoteRequest<TypeConfig> {
    let term = request.vote.leader_id.term;
    request.leadership_transfer_from.take_if(|from| term.checked_sub(1) != Some(from.leader_id.term));
    request
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::Vote;

    #[test]
    fn a_transfer_ends_a_lease_only_for_the_next_term() {
        for (term, is_kept) in [(6, false), (7, true), (8, false)] {
            let from = Some(Vote::new_committed(term, 1));
            let request =
                VoteRequest { vote: Vote::new(8, 2), last_log_id: None, leadership_transfer_from: from };
            assert_eq!(without_stale_transfer(request).leadership_transfer_from, from.filter(|_| is_kept));
        }
    }
}
