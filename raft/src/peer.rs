//! Sends openraft's requests to other nodes.

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use env::mutant::Mutant;
use futures::future::BoxFuture;
use futures::stream::{BoxStream, FuturesUnordered, Stream, StreamExt};
use openraft::errors::{NetworkError, RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{Backoff, RPCOption, stream_append_sequential};
use openraft::raft::{
    AppendEntriesRequest, AppendResult, SnapshotResponse, TransferLeaderRequest, TransferLeaderResponse,
    VoteRequest, VoteResponse,
};
use openraft::{EmptyNode, OptionalSend, RaftNetworkFactory, RaftNetworkV2};
use serde::de::DeserializeOwned;
use tokio::sync::Semaphore;
use types::{Error, PartitionId, ReplicaId, Result};

use crate::append_answer::AppendAnswer;
use crate::engine::{TypeConfig, Vote};
use crate::limits::{
    APPEND_TIMEOUT, COMMIT_NOTICE_PERIOD, HEARTBEAT_GATHER_TIME, PEER_BACKOFF_MS, SNAPSHOT_PIECE_TIMEOUT,
    SNAPSHOT_STREAM_COUNT_MAX, SNAPSHOT_WINDOW,
};
use crate::link::Link;
use crate::message::{Append, Body, Message, Piece, PieceAnswer, PieceEnd, Received};
use crate::outgoing::{Outgoing, View};
use crate::pacing::CommitPacer;
use crate::pipeline::pipelined;
use crate::snapshot::{PieceSplitter, SnapshotData};
use crate::span::GroupSpan;
use crate::yielding::yielding;
use crate::{Network, blocking};

/// Creates a [`Peer`] for each other node.
pub struct Peers {
    pub network: Arc<dyn Network>,
    pub link: Arc<Link>,
    pub group: PartitionId,
    pub(crate) span: GroupSpan,
    pub outgoing: Arc<Outgoing>,
    /// Limits concurrent snapshot transfers across all groups.
    pub streams: Arc<Semaphore>,
}

/// One group's connection to a peer.
pub struct Peer {
    network: Arc<dyn Network>,
    link: Arc<Link>,
    target: ReplicaId,
    group: PartitionId,
    span: GroupSpan,
    outgoing: Arc<Outgoing>,
    streams: Arc<Semaphore>,
    /// Carries only heartbeats, which are coalesced across groups.
    is_for_heartbeats: bool,
}

impl RaftNetworkFactory<TypeConfig> for Peers {
    type Network = Peer;

    async fn new_client(&mut self, target: u64, _node: &EmptyNode) -> Peer {
        Peer {
            network: self.network.clone(),
            link: self.link.clone(),
            target: ReplicaId(target),
            group: self.group,
            span: self.span.clone(),
            outgoing: self.outgoing.clone(),
            streams: self.streams.clone(),
            is_for_heartbeats: false,
        }
    }

    async fn new_heartbeat_client(&mut self, target: u64, node: &EmptyNode) -> Peer {
        Peer { is_for_heartbeats: true, ..self.new_client(target, node).await }
    }
}

impl Peer {
    async fn call<T: DeserializeOwned>(&self, message: Message, timeout: Duration) -> Result<T> {
        self.link.ask(&*self.network, self.target, Body::Group(self.group, message), timeout).await
    }

    /// Sends an append, unless its entries are being purged.
    async fn append(&self, message: Message, timeout: Duration) -> Result<AppendAnswer> {
        if let Message::Append(append) | Message::EarlyAppend(append) = &message
            && !append.is_heartbeat()
        {
            self.outgoing.check(append.prev())?;
        }
        let response = self.call(message, timeout).await;
        tracing::trace!(target: "commit", "replicated");
        response
    }

    /// Sends the snapshot blocks that the target lacks, a few at a time.
    async fn send_state(&self, vote: Vote, view: View) -> Result<Vote> {
        let _permit = self.streams.try_acquire().map_err(|_| {
            Error::busy(format!("this node is already sending {SNAPSHOT_STREAM_COUNT_MAX} snapshots"), 400)
        })?;
        let View { state, meta, commands } = view.clone();
        let Some(snapshot) = meta.last_log_id else {
            return Err(Error::internal("cannot send a snapshot of an empty state"));
        };
        self.outgoing.keep(&view)?;
        let (mut splitter, mut count) =
            match self.call(Message::Receive(snapshot), SNAPSHOT_PIECE_TIMEOUT).await? {
                Received::Done(vote) => return Ok(vote),
                Received::Pieces { count, row_count, last } => {
                    (PieceSplitter::new(state, row_count, last.as_deref()), count)
                }
            };
        let mut in_flight = FuturesUnordered::new();
        loop {
            while in_flight.len() < SNAPSHOT_WINDOW && !splitter.is_done() {
                self.outgoing.keep_sending(&snapshot)?;
                let rows = blocking::run(|| splitter.rows())?;
                let crc = crc32fast::hash(&rows);
                let row_count = splitter.row_count;
                let end = || PieceEnd { vote, meta: view.meta.clone(), commands, row_count };
                let last = splitter.is_done().then(end);
                let piece = Piece { snapshot, count, rows, crc, last };
                in_flight.push(self.call(Message::Piece(piece), SNAPSHOT_PIECE_TIMEOUT));
                count += 1;
            }
            match in_flight.next().await {
                Some(Ok(PieceAnswer::More)) => {}
                Some(Ok(PieceAnswer::Done(vote))) => return Ok(vote),
                Some(Err(e)) => return Err(e),
                None => return Err(Error::internal("the whole snapshot was sent but not installed")),
            }
        }
    }
}

/// A follower's responses to a request stream, in order.
type Answers<'s> = BoxStream<'s, Result<AppendResult<TypeConfig>, RPCError<TypeConfig>>>;

fn unreachable(e: Error) -> RPCError<TypeConfig> {
    RPCError::Unreachable(Unreachable::new(&e))
}

impl RaftNetworkV2<TypeConfig> for Peer {
    type SnapshotData = SnapshotData;

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<TypeConfig>,
        _option: RPCOption,
    ) -> Result<AppendResult<TypeConfig>, RPCError<TypeConfig>> {
        let (prev, last) = (request.prev_log_id, request.last_log_id());
        let append = Append::new(request);
        let answer = match self.is_for_heartbeats {
            true => self.link.beat(&*self.network, self.group, self.target, append).await,
            false => self.append(Message::Append(append), APPEND_TIMEOUT).await,
        };
        answer.and_then(|answer| answer.into_result(prev, last)).map_err(unreachable)
    }

    fn stream_append<'s, S>(
        &'s mut self,
        input: S,
        option: RPCOption,
    ) -> BoxFuture<'s, Result<Answers<'s>, RPCError<TypeConfig>>>
    where
        S: Stream<Item = AppendEntriesRequest<TypeConfig>> + Send + Unpin + 'static,
    {
        if !self.is_for_heartbeats && self.span.round_trip().is_some() && !Mutant::Unpipelined.is_planted() {
            let peer = &*self;
            let outcomes = pipelined(input, move |message, timeout| peer.append(message, timeout));
            let answers = outcomes.map(|outcome| outcome.map_err(unreachable)).boxed();
            return Box::pin(std::future::ready(Ok(answers)));
        }
        let input = yielding(input, |request| request.entries.is_empty(), HEARTBEAT_GATHER_TIME);
        let mut pacer = CommitPacer::new(COMMIT_NOTICE_PERIOD);
        let input = input.map(move |mut request| {
            let last = request.entries.last().map(|entry| entry.log_id);
            request.leader_commit = pacer.pace(env::time::now(), request.leader_commit, last);
            request
        });
        stream_append_sequential(self, input, option)
    }

    async fn vote(
        &mut self,
        request: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RPCError<TypeConfig>> {
        self.call(Message::Vote(request), option.soft_ttl()).await.map_err(unreachable)
    }

    async fn pre_vote(
        &mut self,
        request: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RPCError<TypeConfig>> {
        self.call(Message::PreVote(request), option.soft_ttl()).await.map_err(unreachable)
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: openraft::type_config::alias::SnapshotOf<TypeConfig, SnapshotData>,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        _option: RPCOption,
    ) -> Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>> {
        let SnapshotData::Built(view) = snapshot.snapshot else {
            let e = Error::internal("a received snapshot is installed, not sent");
            return Err(StreamingError::Network(NetworkError::new(&e)));
        };
        tokio::select! {
            biased;
            closed = cancel => Err(StreamingError::Closed(closed)),
            sent = self.send_state(vote, view) => match sent {
                Ok(vote) => Ok(SnapshotResponse::new(vote)),
                Err(e) => Err(StreamingError::Unreachable(Unreachable::new(&e))),
            },
        }
    }

    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<TransferLeaderResponse<TypeConfig>, RPCError<TypeConfig>> {
        self.call(Message::TransferLeader(request), option.soft_ttl()).await.map_err(unreachable)
    }

    fn backoff(&self) -> Option<Backoff> {
        let last = PEER_BACKOFF_MS[PEER_BACKOFF_MS.len() - 1];
        Some(Backoff::new(
            PEER_BACKOFF_MS.into_iter().chain(std::iter::repeat(last)).map(Duration::from_millis),
        ))
    }
}
