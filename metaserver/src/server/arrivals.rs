//! The target's part in a move that one command cannot make (decision 0091): it takes the write, and decides the outcome.

use access::{Privilege, acting_node};
use env::time::timeout;
use net::Caller;
use proto::command::NamespaceCommand;
use proto::drive::Leaving;
use proto::moves::{
    AdvanceMove, ArrivalStep, FetchFormerIds, MoveCommand, MoveOrder, MoveProgress, StartMove,
};
use proto::namespace::{Freshness, Mode, Op, View, WriteNamespace, Written};
use raft::State;
use tree::namespace::{self, Head, MoveKey};
use types::limits::BATCH_OP_COUNT_MAX;
use types::{Error, ErrorCause, InodeId, Millis, Result};

use super::audit::author;
use super::core::Metaserver;
use super::forwards::Forwards;
use super::index::check_count;
use super::movers;
use super::quotas::Quotas;
use super::view::may;
use crate::limits::{ARRIVAL_IDLE_MS_MAX, ARRIVAL_RECENT_MS, MOVE_WAIT_TIME};

pub(super) fn command((namespace, number): MoveKey, command: MoveCommand) -> NamespaceCommand {
    NamespaceCommand::Move(namespace, number, Box::new(command))
}

/// What to ask of the source if a write is such a move, perhaps after its tokens and premises.
pub(super) async fn job_of(
    server: &Metaserver,
    caller: &Caller,
    write: &WriteNamespace,
) -> Result<Option<StartMove>> {
    let Some((Op::MoveFrom { from, source: Leaving::Entry(path, expect), .. }, before)) =
        write.ops.split_last()
    else {
        return Ok(None);
    };
    let mut tokens = Vec::new();
    for op in before {
        match op {
            Op::PresentTokens(presented) => tokens.clone_from(presented),
            Op::Rename { source, target, .. } if source == target && write.mode == Mode::Atomic => {}
            _ => return Ok(None),
        }
    }
    let (source, target, author) = (*from, write.namespace, author(caller));
    let number = namespace::move_number(target, write.request, &author);
    let (mover, now) = (caller.clone(), server.env.clock.agreed());
    let read = move |state: &State| {
        let is_one_command = source == target || namespace::can_move(state, source, target)?;
        if is_one_command && !namespace::has_arrival(state, (target, number))? {
            return Ok(None);
        }
        Ok(Some((namespace::head(state, target)?, may(state, &mover, target, Privilege::Manage, now)?)))
    };
    let found = server.read_newest(&server.group(server.partition_of(target))?, read).await?;
    Ok(found.map(|(Head { owner, tenant, .. }, may_share)| {
        let (mover, path, expect) = (movers::pack(caller), path.clone(), *expect);
        StartMove(
            source,
            number,
            MoveOrder { author, mover, path, expect, tokens, target, owner, tenant, may_share },
        )
    }))
}

/// Starts a move unless it is running, and waits briefly for its write's answer. `open` is its [`MoveCommand::Open`].
pub(super) async fn carry_out(
    server: &Metaserver,
    open: NamespaceCommand,
    start: StartMove,
) -> Result<Written> {
    let id = (start.2.target, start.1);
    let partition = server.partition_of(id.0);
    if let Some(written) = server.propose::<_, Option<Result<Written>>>(partition, open.clone()).await? {
        return written;
    }
    match server.ask_slot(start.0.slot(), &start).await {
        Ok(()) => {}
        Err(e) if e.is_transient() => return Err(e),
        Err(e) => {
            let close = command(id, MoveCommand::Receive(ArrivalStep::Close(Some(e))));
            let _: MoveProgress = server.propose(partition, close).await?;
        }
    }
    if await_answer(server, id).await?
        && let Some(written) = server.propose::<_, Option<Result<Written>>>(partition, open).await?
    {
        return written;
    }
    Err(Error::conflict("the move is still running").with_cause(ErrorCause::MoveIsRunning))
}

/// Whether an arrival has ended within a short time.
async fn await_answer(server: &Metaserver, id: MoveKey) -> Result<bool> {
    let group = server.group(server.partition_of(id.0))?;
    let mut applied = group.watch_applied();
    let wait = async {
        while group.read(|state| namespace::has_arrival(state, id))? {
            applied.changed().await.map_err(|_| server.stopped())?;
        }
        Ok::<_, Error>(true)
    };
    timeout(MOVE_WAIT_TIME, wait).await.unwrap_or(Ok(false))
}

pub(super) async fn advance(
    (server, quotas): (&Metaserver, &Quotas),
    caller: &Caller,
    AdvanceMove(id, number, step): AdvanceMove,
) -> Result<MoveProgress> {
    server.require_meta_node(acting_node(&caller.identity)?)?;
    let more = match &step {
        ArrivalStep::Claim(cargo) => cargo.bytes,
        ArrivalStep::Land(bytes) => *bytes,
        ArrivalStep::Page(_) => 0,
        ArrivalStep::Abort(_) | ArrivalStep::Close(_) => {
            return server
                .propose(server.partition_of(id), command((id, number), MoveCommand::Receive(step)))
                .await;
        }
    };
    let owner = server.newest_head(id).await?.owner;
    if more > 0 && matches!(step, ArrivalStep::Claim(_)) {
        quotas.histories.admit(&owner, id.slot(), more).await?;
    }
    quotas
        .propose_with_quota(id.slot(), &owner, more, command((id, number), MoveCommand::Receive(step)))
        .await
}

/// Drops the arrivals whose source has never begun, or has been silent for long.
pub(super) async fn drop_idle(server: &Metaserver) {
    let since = Millis(server.env.clock.wall().0.saturating_sub(ARRIVAL_IDLE_MS_MAX));
    for group in server.led_trees() {
        for id in group.read(|state| namespace::idle_arrivals(state, since)).unwrap_or_default() {
            let error = Error::conflict("the move has stalled, and was given up: move it again")
                .because(types::reason::move_interrupted());
            let abort = command(id, MoveCommand::Receive(ArrivalStep::Abort(error)));
            // The next round tries again.
            let _: Result<MoveProgress> = server.propose(group.id(), abort).await;
        }
    }
}

/// It waits for a move that has just landed, since until that ends the originals are in their old place too.
pub(super) async fn former_ids(
    server: &Metaserver,
    caller: &Caller,
    FetchFormerIds { namespace: id, items }: FetchFormerIds,
) -> Result<Vec<(InodeId, InodeId)>> {
    check_count(items.len(), BATCH_OP_COUNT_MAX)?;
    let since = Millis(server.env.clock.wall().0.saturating_sub(ARRIVAL_RECENT_MS));
    let read = move |state: &State, _| {
        let mut pairs = Vec::new();
        for item in items.iter().filter(|item| item.slot() == id.slot()) {
            pairs.extend(namespace::former_ids(state, *item)?.into_iter().map(|former| (former, *item)));
        }
        Ok((pairs, namespace::unfinished_arrivals(state, &items, since)?))
    };
    let view = View { namespace: id, freshness: Freshness::Linearizable };
    let (mut pairs, unfinished) = server.ask_namespace(caller, Privilege::See, view, read).await?;
    for arrival in unfinished {
        if !await_answer(server, arrival).await? {
            return Err(Error::busy("a move into this folder is about to end", 0));
        }
    }
    let forwards = Forwards::of(server, pairs.iter().map(|(former, _)| *former).collect()).await;
    pairs.retain(|(former, _)| forwards.present(*former) != *former);
    Ok(pairs)
}
