//! Applies the steps of a move that one command cannot make (decision 0091).

use std::sync::Arc;

use bytes::Bytes;
use proto::moves::{ArrivalStep, MoveCommand, MoveOrder, MoveProgress};
use proto::namespace::{Done, Op, WriteNamespace, Written};
use types::{Error, InodeId, Seq};

use super::NamespaceMachine;
use crate::answer;
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse, split_refusal};
use crate::limits::ANSWER_MESSAGE_SIZE_MAX;
use crate::namespace::protection::gate::{self, Loss};
use crate::namespace::retention::key::PendingErase;
use crate::namespace::retention::queue_erase;
use crate::namespace::transit::row::{
    ArrivalRow, DepartureRow, DepartureStage, MoveKey, of_arrival, of_departure,
};
use crate::namespace::transit::walk::forward;
use crate::namespace::tree::Tree;
use crate::namespace::{fence, locks, replication};
use crate::row::load;

impl NamespaceMachine {
    pub(super) fn advance_move(
        &self,
        draft: &mut Draft<'_>,
        id: MoveKey,
        command: MoveCommand,
    ) -> Result<Bytes, Halt> {
        let reply = match command {
            MoveCommand::Open(author, write) => answer::of(self.open_arrival(draft, id, author, write))?,
            MoveCommand::Receive(step) => answer::of(self.receive(draft, id, step))?,
            MoveCommand::Begin(order) => answer::of(self.begin_departure(draft, id, order))?,
            MoveCommand::Remove(first) => answer::of(self.remove_original(draft, id, first))?,
            MoveCommand::Forward => answer::of(forward_some(draft, id))?,
            MoveCommand::End => answer::of(end_departure(draft, id))?,
        };
        if !answer::is_ok(&reply) {
            draft.clear();
        }
        Ok(reply)
    }

    /// Returns the write's answer if it has one, or is refused at once.
    fn open_arrival(
        &self,
        draft: &mut Draft<'_>,
        id: MoveKey,
        author: String,
        write: WriteNamespace,
    ) -> Result<Option<types::Result<Written>>, Failure> {
        if let Some(known) = load::<ArrivalRow>(draft, &of_arrival(id))? {
            return match known.write == write {
                true => Ok(None),
                false => refuse(Error::invalid("the request id was used for another request")),
            };
        }
        let (mut attempt, mut dir) = (draft.attempt(), None::<InodeId>);
        let written = self.write(&mut attempt, &author, write.clone(), &mut |tree, op| match op {
            Op::MoveFrom { target, replace, .. } => {
                tree.await_arrival(&target, replace).inspect(|done| dir = Some(done.inode))
            }
            premise => tree.apply(premise),
        })?;
        let changes = attempt.into_changes();
        let Some(dir) = dir else {
            draft.absorb(changes);
            return Ok(Some(written));
        };
        // The dropped attempt may have removed orphaned parts.
        self.clean.clear();
        let (accessor, device, touched) = (draft.accessor.as_deref().cloned(), draft.device, draft.at.time);
        let row = ArrivalRow { author, write, accessor, device, dir, touched, staging: None, landed: None };
        draft.put(of_arrival(id), &row);
        Ok(None)
    }

    fn receive(
        &self,
        draft: &mut Draft<'_>,
        id: MoveKey,
        step: ArrivalStep,
    ) -> Result<MoveProgress, Failure> {
        let Some(mut row) = load::<ArrivalRow>(draft, &of_arrival(id))? else {
            return Ok(MoveProgress::Gone);
        };
        (draft.accessor, draft.device) = (row.accessor.clone().map(Arc::new), row.device);
        let (author, fence) = (row.author.clone(), fence::gc_fence(draft).map_err(Halt::new)?);
        match (step, row.staging.clone()) {
            (ArrivalStep::Claim(cargo), Some(staged)) if cargo != staged.cargo => {
                return Ok(MoveProgress::Gone);
            }
            (ArrivalStep::Close(error), _) => return self.close_arrival(draft, id, row, error),
            _ if row.landed.is_some() => {}
            (ArrivalStep::Abort(error), _) => return self.close_arrival(draft, id, row, Some(error)),
            (ArrivalStep::Claim(cargo), None) => {
                row.staging = Some(Tree::open(draft, id.0, &author, &self.clean)?.claim(&row, cargo)?);
            }
            (ArrivalStep::Page(page), Some(mut staged))
                if page.from == staged.cursor && page.fence.is_none_or(|pinned| pinned >= fence) =>
            {
                Tree::open(draft, id.0, &author, &self.clean)?.stage(&mut staged, page)?;
                row.staging = Some(staged);
            }
            (ArrivalStep::Land(_), Some(staged)) => {
                let mut tree = Tree::open(draft, id.0, &author, &self.clean)?;
                row.landed = Some(tree.land(&row, &staged)?);
                tree.close()?;
            }
            _ => {}
        }
        row.touched = draft.at.time;
        draft.put(of_arrival(id), &row);
        let Some(staged) = row.staging else { return Ok(MoveProgress::Gone) };
        let (first, policy) = (staged.id(0), replication::content_policy(draft, id.0).map_err(Halt::new)?);
        Ok(match row.landed {
            Some(_) => MoveProgress::Landed(first),
            None => MoveProgress::Copying { cursor: staged.cursor, first, fence, policy },
        })
    }

    /// Stores the write's answer where a retry finds it, and drops whatever has not landed.
    fn close_arrival(
        &self,
        draft: &mut Draft<'_>,
        id: MoveKey,
        ArrivalRow { author, write, dir, staging, landed, .. }: ArrivalRow,
        error: Option<Error>,
    ) -> Result<MoveProgress, Failure> {
        let outcome = match (error, landed) {
            (None, Some(done)) => Ok(done),
            (error, _) => {
                Err(error.map_or_else(|| Error::conflict("it was not moved: move it again"), shortened))
            }
        };
        let _answer = self.write(draft, &author, write, &mut |_, op| match op {
            Op::MoveFrom { .. } => outcome.clone().map_err(Failure::Refused),
            _ => Ok(Done { inode: dir, version: None, seq: Seq(0), namespace: None }),
        })?;
        if let Some(staged) = staging.filter(|_| landed.is_none()) {
            let clearance = gate::clear(draft, Loss::Unlanded(id.0))?;
            queue_erase(draft, &clearance, PendingErase::Inode(staged.dir))?;
        }
        draft.delete(of_arrival(id));
        Ok(MoveProgress::Gone)
    }

    fn begin_departure(&self, draft: &mut Draft<'_>, id: MoveKey, order: MoveOrder) -> Result<(), Failure> {
        if load::<DepartureRow>(draft, &of_departure(id))?.is_none() {
            let author = order.author.clone();
            let row = Tree::open(draft, id.0, &author, &self.clean)?.depart(order)?;
            draft.put(of_departure(id), &row);
        }
        Ok(())
    }

    fn remove_original(&self, draft: &mut Draft<'_>, id: MoveKey, first: InodeId) -> Result<(), Failure> {
        let found = load::<DepartureRow>(draft, &of_departure(id))?;
        let Some(job) = found.filter(|job| job.stage == DepartureStage::Copying) else { return Ok(()) };
        (draft.accessor, draft.device) = (job.accessor.clone().map(Arc::new), job.device);
        let removed = Tree::open(draft, id.0, &job.order.author, &self.clean).and_then(|mut tree| {
            tree.remove_departed(&job)?;
            Ok(tree.close()?)
        });
        let stage = match split_refusal(removed)? {
            Ok(_) => DepartureStage::Forwarding(first, 0, Vec::new()),
            Err(_) => DepartureStage::Kept,
        };
        let mut job = DepartureRow { stage, ..job };
        // Most cargoes need no second page.
        job.stage = forward(draft, &job)?;
        draft.put(of_departure(id), &job);
        Ok(())
    }
}

/// Devices act on an error's reason, which a stored answer would lose with the end of a long message.
fn shortened(error: Error) -> Error {
    let (message, reason) = (error.message(), error.reason().cloned());
    let message = message[..message.floor_char_boundary(ANSWER_MESSAGE_SIZE_MAX)].to_owned();
    error.reworded(message).because(reason)
}

fn forward_some(draft: &mut Draft<'_>, id: MoveKey) -> Result<(), Failure> {
    if let Some(mut job) = load::<DepartureRow>(draft, &of_departure(id))? {
        job.stage = forward(draft, &job)?;
        draft.put(of_departure(id), &job);
    }
    Ok(())
}

fn end_departure(draft: &mut Draft<'_>, id: MoveKey) -> Result<(), Failure> {
    if let Some(job) = load::<DepartureRow>(draft, &of_departure(id))? {
        locks::set_moving(draft, job.locked, false)?;
        draft.delete(of_departure(id));
    }
    Ok(())
}
