//! Deletes archived chunks so that none goes after it was copied again (decision 0078).
//!
//! Within a writer's turn, a lock keeps copies and deletions apart. Between writers, time does: every deletion has a
//! deadline that was set while its writer had no successor, and a successor copies nothing until that has passed.

use env::time::sleep_until;
use futures::future::join_all;
use proto::upkeep::{PruneArchive, PruneStep};
use types::{Error, Millis, NodeId, Result, Scope};

use super::session::Session;
use crate::crew::Crew;
use crate::limits::{DELETE_MARGIN_MS, DELETE_TIME_MAX, OBJECTS_IN_FLIGHT};

impl Session {
    /// `Conflict` if another writer has taken over. None does anything before it has written a segment.
    pub async fn check_writer(&self) -> Result<()> {
        let Some(last) = self.archive.last_segment().await? else { return Ok(()) };
        let (next, writing) = {
            let state = self.state.borrow();
            (state.next.0, state.writing)
        };
        match last < next || (last == next && self.archive.read_segment(last).await?.1 == writing) {
            true => Ok(()),
            false => Err(Error::conflict("another node or cluster writes to it")),
        }
    }

    /// Waits until no earlier writer can begin a deletion.
    pub async fn until_alone(&self) {
        self.until(|state| state.alone_from.is_some()).await;
        let from = self.state.borrow().alone_from;
        sleep_until(from.expect("it is never taken back")).await;
    }

    /// Each node deletes a batch at a time, and nothing is copied meanwhile.
    pub(super) async fn delete_unless_spared(
        &self,
        crew: &Crew,
        mut garbage: &[(u128, Scope)],
    ) -> Result<()> {
        let _no_drill = self.reading.lock().await;
        while !garbage.is_empty() {
            let _no_copy = self.content.write().await;
            let workers = crew.workers(&self.site.cluster.map());
            let (due, rest) = garbage.split_at(garbage.len().min(workers.len().max(1) * OBJECTS_IN_FLIGHT));
            garbage = rest;
            let is_spared = |tag| self.spared().as_ref().is_none_or(|tags| tags.contains(&tag));
            let doomed = Vec::from_iter(due.iter().copied().filter(|(tag, _)| !is_spared(*tag)));
            let batches = doomed.chunks(OBJECTS_IN_FLIGHT).enumerate();
            let deletions = Vec::from_iter(
                batches.map(|(at, batch)| self.delete_at(crew, workers.get(at).copied(), batch)),
            );
            // None may be left running when the lock is released.
            join_all(deletions).await.into_iter().collect::<Result<()>>()?;
        }
        Ok(())
    }

    async fn delete_at(&self, crew: &Crew, node: Option<NodeId>, batch: &[(u128, Scope)]) -> Result<()> {
        let order_until = |until| PruneArchive(self.place.clone(), PruneStep::Delete(batch.to_vec(), until));
        let (order, began) = (order_until(self.deadline().await?), env::time::now());
        let here = async {
            // A node that has not answered may still be deleting, and would take a chunk that is copied again.
            if node.is_some() {
                sleep_until(began + DELETE_TIME_MAX).await;
            }
            let order = order_until(self.deadline().await?);
            self.site.pruner.take(&self.site.cluster, &self.archive, order).await
        };
        crew.take(&self.site.cluster, node.map(|node| (node, order)), here).await.map(drop)
    }

    /// A time until which no successor copies. Each serves many batches, since it costs a listing.
    async fn deadline(&self) -> Result<Millis> {
        let mut deadline = self.delete_until.lock().await;
        let latest = self.now().plus(DELETE_TIME_MAX.as_millis() as u64);
        if latest.0.abs_diff(deadline.0) > DELETE_MARGIN_MS {
            self.check_writer().await?;
            *deadline = latest;
        }
        Ok(*deadline)
    }
}
