//! Fetches a lost state from another replica when the local log is intact.
//!
//! A replica's promises are in its log, not its state. A group whose state ends before its log begins
//! therefore keeps its id, vote and entries: it still votes and accepts entries, but neither leads nor
//! applies. Meanwhile it fetches a state from any peer, at any position that its log continues from. This is
//! safe because applied entries are committed and states at equal positions are identical (I-DET). The group
//! then restarts from its own disk.

use std::collections::BTreeSet;
use std::sync::Weak;

use env::time::sleep;
use openraft::async_runtime::WatchReceiver;
use types::{Error, ReplicaId, Result};

use crate::Role;
use crate::blocking;
use crate::engine::LogId;
use crate::gap::{Filling, Gap};
use crate::group::Group;
use crate::limits::{STATE_FETCH_PERIOD, STATE_FETCH_TIMEOUT};
use crate::message::{Body, Fetch, FetchProgress, Message, Piece, PieceEnd, Received};
use crate::shared::Shared;
use crate::snapshot::{PieceSplitter, Receiver};
use crate::state::{Meta, Staged, StateStore};

/// Runs until the host is dropped. Fetches one group at a time, to limit the load on peers' disks.
pub async fn run(host: Weak<Shared>) {
    loop {
        sleep(STATE_FETCH_PERIOD).await;
        let Some(host) = host.upgrade() else { return };
        for group in host.groups() {
            if let Some(gap) = group.gap.as_ref().filter(|_| group.status().role != Role::Stopped) {
                reinstall(&host, &group, gap).await;
            }
        }
    }
}

/// Tries each peer once, or only the recent source, since the others' states are at different positions.
async fn reinstall(host: &Shared, group: &Group, gap: &Gap) {
    let is_active = group.receiver.lock().await.is_active();
    let source = gap.lock().source.filter(|_| is_active);
    for replica in source.map_or_else(|| others(host, group), |source| BTreeSet::from([source])) {
        match fetch(host, group, gap, replica).await {
            Ok((staged, end)) => return finish(host, group, gap, staged, end).await,
            Err(e) => gap.note(format!("replica {replica}: {}", e.message())),
        }
    }
}

/// Candidate sources: members named in the log, and stores heard from. A voter with a state either leads or
/// requests votes, so this replica will hear from it.
fn others(host: &Shared, group: &Group) -> BTreeSet<ReplicaId> {
    let status = group.status();
    let heard = host.link.roster.others(group.replica.node());
    let members = status.voters.into_iter().chain(status.learners);
    members.filter(|member| *member != group.replica).chain(heard).collect()
}

/// Starts or resumes a state transfer and runs it to completion.
async fn fetch(host: &Shared, group: &Group, gap: &Gap, replica: ReplicaId) -> Result<(Staged, PieceEnd)> {
    loop {
        let progress = group.receiver.lock().await.progress();
        let body = Body::Group(group.id, Message::Fetch(Fetch { least: gap.begin, progress }));
        let piece: Piece = host.link.ask(&*host.network, replica, body, STATE_FETCH_TIMEOUT).await?;
        let count = piece.count + 1;
        let mut receiver = group.receiver.lock().await;
        if let Some(complete) = blocking::run(|| take(&mut receiver, &group.store, gap.begin, piece))? {
            return Ok(complete);
        }
        *gap.lock() = Filling {
            source: Some(replica),
            last: Some(format!("replica {replica} has sent {count} pieces")),
        };
    }
}

/// Processes the response to `Fetch { least, .. }`; `Invalid` if it does not match.
fn take(
    receiver: &mut Receiver,
    store: &StateStore,
    least: LogId,
    piece: Piece,
) -> Result<Option<(Staged, PieceEnd)>> {
    let (position, end) = (piece.snapshot, piece.last.as_ref());
    if position < least || end.is_some_and(|end| end.meta.last_log_id != Some(position)) {
        return Err(Error::invalid("it sent a different state from the one requested"));
    }
    match receiver.begin(store, position) {
        Received::Pieces { count, .. } if count == piece.count => receiver.take(piece),
        _ => Err(Error::invalid(format!("it sent piece {} out of order", piece.count))),
    }
}

/// Installs the fetched state and restarts the group.
async fn finish(host: &Shared, group: &Group, gap: &Gap, staged: Staged, end: PieceEnd) {
    let PieceEnd { meta, commands, .. } = end;
    let meta = Meta { generation: 0, log: meta.last_log_id, membership: meta.last_membership, commands };
    let finished = match blocking::run(|| group.store.adopt(staged, meta)) {
        Ok(()) => host.restart_group(group.id).await,
        Err(e) => Err(e),
    };
    match finished {
        Ok(()) => tracing::info!(partition = %group.id, "the group's state has been restored"),
        Err(e) => {
            tracing::error!(partition = %group.id, "a state was fetched and cannot be used: {e}");
            gap.note(e.message().to_owned());
        }
    }
}

impl Group {
    /// The next block of the local state, for a replica that has lost its own. `Unavailable` if this state is
    /// not recent enough.
    pub(crate) fn serve_piece(&self, fetch: &Fetch) -> Result<Piece> {
        let view = self.outgoing.view(&self.store)?;
        let snapshot =
            view.meta.last_log_id.filter(|position| *position >= fetch.least).ok_or_else(|| {
                let position = view.meta.last_log_id.map_or(0, |id| id.index());
                self.unavailable(&format!(
                    "has only come to entry {position} on node {}",
                    self.replica.node()
                ))
            })?;
        self.outgoing.keep(&view)?;
        let progress = fetch.progress.as_ref().filter(|progress| progress.snapshot == snapshot);
        let none = FetchProgress { snapshot, count: 0, row_count: 0, last: None };
        let FetchProgress { count, row_count, last, .. } = progress.unwrap_or(&none);
        let mut splitter = PieceSplitter::new(view.state, *row_count, last.as_deref());
        let rows = blocking::run(|| splitter.rows())?;
        let (vote, row_count) = (self.raft.metrics().borrow_watched().vote, splitter.row_count);
        let end = || PieceEnd { vote, meta: view.meta.clone(), commands: view.commands, row_count };
        let last = splitter.is_done().then(end);
        Ok(Piece { snapshot, count: *count, crc: crc32fast::hash(&rows), rows, last })
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use kv::MemKv;
    use types::PartitionId;

    use super::*;
    use crate::engine::{SnapshotMeta, Vote};
    use crate::log::EntryId;

    const GROUP: PartitionId = PartitionId(5);

    fn position(index: u64) -> LogId {
        EntryId { term: 1, index }.into()
    }

    /// Block `count` of an empty state at entry `index`, optionally with a trailer that gives a position.
    fn piece((index, count, end): (u64, u64, Option<u64>)) -> Piece {
        let meta = |at| SnapshotMeta { last_log_id: Some(position(at)), ..SnapshotMeta::default() };
        let vote = Vote::new_committed(1, 2);
        let last = end.map(|at| PieceEnd { vote, meta: meta(at), commands: 0, row_count: 0 });
        Piece { snapshot: position(index), count, rows: Bytes::new(), crc: crc32fast::hash(b""), last }
    }

    /// Checks how a replica whose log begins after entry 4 handles these blocks.
    #[track_caller]
    fn check(pieces: &[(u64, u64, Option<u64>)], want: &str) {
        let store = StateStore::open(std::sync::Arc::new(MemKv::new(1)), GROUP).unwrap();
        let mut receiver = Receiver::default();
        let mut answer = |values| match take(&mut receiver, &store, position(4), piece(values)) {
            Ok(None) => "more".to_owned(),
            Ok(Some(_)) => "all".to_owned(),
            Err(e) => format!("{:?}", e.kind()),
        };
        let answers: Vec<String> = pieces.iter().map(|values| answer(*values)).collect();
        assert_eq!(answers.join(" "), want, "{pieces:?}");
    }

    #[test]
    fn only_requested_state_is_accepted() {
        check(&[(4, 0, Some(4))], "all");
        check(&[(9, 0, None), (9, 1, None), (9, 2, Some(9))], "more more all");
        // The sender has moved on to another state.
        check(&[(9, 0, None), (11, 0, None), (11, 1, Some(11))], "more more all");
        // Blocks that are too old, from another state, or out of order.
        check(&[(3, 0, None), (3, 0, Some(3))], "Invalid Invalid");
        check(&[(9, 0, Some(3)), (9, 0, Some(10))], "Invalid Invalid");
        check(&[(9, 1, None), (9, 0, None), (9, 0, None), (9, 2, Some(9))], "Invalid more Invalid Invalid");
    }
}
