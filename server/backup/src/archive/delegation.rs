//! Long tasks, which the root leader hands to other meta nodes (decision 0075).

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use bytes::Bytes;
use env::task::{JoinSet, boxed};
use env::time::{now, sleep, timeout};
use net::Request;
use proto::archive::ArchivePlace;
use proto::upkeep::{DelegateTask, LongTask, TaskOutcome};
use tokio::sync::{Notify, watch};
use types::{Error, NodeId, Result};

use super::objects::Archive;
use super::site::ArchiverSite;
use super::{drill, fill, locks, recover};
use crate::crew::{Crew, call_while_up};
use crate::limits::{ARCHIVE_RETRY_PAUSE, TASK_CALL_TIMEOUT, TASK_LEASE, TASK_POLL_TIME};

/// The tasks that a node has accepted. Dropping it stops them.
#[derive(Debug, Default)]
pub struct TaskWorker {
    accepted: Mutex<BTreeMap<u64, AcceptedTask>>,
    running: Mutex<JoinSet<()>>,
}

#[derive(Clone, Debug)]
struct AcceptedTask {
    asked: Arc<Notify>,
    /// Closed once the task has lapsed.
    outcome: watch::Receiver<Option<Result<TaskOutcome>>>,
}

impl TaskWorker {
    /// Keeps a task until it is first waited for. So a root leader that misses this answer knows that nothing has begun.
    pub async fn accept(
        &self,
        id: u64,
        (site, archive): (ArchiverSite, Archive),
        task: LongTask,
    ) -> Result<()> {
        archive.check_header().await?;
        let (asked, (tell, outcome)) = (Arc::new(Notify::new()), watch::channel(None));
        let (mut accepted, mut running) = (self.accepted(), self.running.lock().expect("lock poisoned"));
        accepted.retain(|_, task| task.outcome.has_changed().is_ok());
        while running.try_join_next().is_some() {}
        if accepted.contains_key(&id) {
            return Ok(());
        }
        accepted.insert(id, AcceptedTask { asked: asked.clone(), outcome });
        running.spawn(async move {
            let is_asked = || async { timeout(TASK_LEASE, asked.notified()).await.is_ok() };
            let work = async {
                tell.send_replace(Some(carry_out(&site, &archive, task).await));
                std::future::pending::<Infallible>().await
            };
            if is_asked().await {
                tokio::select! {
                    biased;
                    () = async { while is_asked().await {} } => {}
                    never = work => match never {},
                }
            }
        });
        Ok(())
    }

    /// The outcome of a task, if it has one soon. `Conflict` if it has lapsed, or the node has restarted.
    pub async fn wait(&self, id: u64) -> Result<Option<Result<TaskOutcome>>> {
        let lost = || Error::conflict("the node has lost the task");
        let AcceptedTask { asked, mut outcome } = self.accepted().get(&id).cloned().ok_or_else(lost)?;
        asked.notify_one();
        let ended = async { outcome.wait_for(Option::is_some).await.map(|ended| ended.clone()) };
        timeout(TASK_POLL_TIME, ended).await.unwrap_or(Ok(None)).map_err(|_| lost())
    }

    fn accepted(&self) -> MutexGuard<'_, BTreeMap<u64, AcceptedTask>> {
        self.accepted.lock().expect("lock poisoned")
    }
}

#[boxed]
async fn carry_out(site: &ArchiverSite, archive: &Archive, task: LongTask) -> Result<TaskOutcome> {
    let none = TaskOutcome::default();
    match task {
        LongTask::Fill(stripe, damaged) => {
            Ok(TaskOutcome { unread: fill::copy_stripe(site, archive, stripe, damaged).await?, ..none })
        }
        LongTask::ExtendLocks(objects, until) => locks::extend(archive, objects, until).await.map(|()| none),
        LongTask::Drill { is_full, digests } => drill::read_back(site, archive, is_full, digests).await,
        LongTask::Recover(namespace, path, time) => Ok(TaskOutcome {
            done: Some(recover::recover(site, archive, (namespace, &path), time).await?),
            ..none
        }),
    }
}

impl ArchiverSite {
    /// Has another node carry out a task: the `wanted` one if it can. This node is the last resort.
    pub(super) async fn delegate(
        &self,
        crew: &Crew,
        (place, archive): (&ArchivePlace, &Archive),
        (wanted, task): (Option<NodeId>, LongTask),
    ) -> Result<TaskOutcome> {
        let (others, id) = (crew.others(&self.cluster.map(), self.node), self.cluster.env.random.u64());
        let any = || id.checked_rem(others.len() as u64).map(|at| others[at as usize]);
        if let Some(node) = wanted.filter(|node| others.contains(node)).or_else(any) {
            let outcome = match self.ask_worker(node, id, Some((place.clone(), task.clone()))).await {
                // A second attempt would make a second folder.
                Ok(_) if matches!(task, LongTask::Recover(..)) => {
                    let advice =
                        "the recovery was interrupted: delete its folder if there is one, and run it again";
                    return self.outcome_at(node, id).await.map_err(|e| e.context(advice))?;
                }
                Ok(_) => self.outcome_at(node, id).await.and_then(|outcome| outcome),
                Err(e) => Err(e),
            };
            match outcome {
                Ok(outcome) => return Ok(outcome),
                Err(e) => crew.pass_over(node, Duration::ZERO, &e),
            }
        }
        crew.stand_in(carry_out(self, archive, task)).await
    }

    /// The inner result is the task's own.
    async fn outcome_at(&self, node: NodeId, id: u64) -> Result<Result<TaskOutcome>> {
        let (mut heard, is_up) = (now(), || self.cluster.map().nodes.get(&node).is_some_and(|node| node.up));
        loop {
            match self.ask_worker(node, id, None).await {
                Ok(Some(outcome)) => return Ok(outcome),
                Ok(None) => heard = now(),
                Err(e) if e.is_transient() && is_up() && heard.elapsed() < TASK_LEASE => {
                    sleep(ARCHIVE_RETRY_PAUSE).await;
                }
                Err(e) => return Err(e),
            }
        }
    }

    async fn ask_worker(
        &self,
        node: NodeId,
        id: u64,
        task: Option<(ArchivePlace, LongTask)>,
    ) -> Result<Option<Result<TaskOutcome>>> {
        let request = Request::of(&DelegateTask { id, task }, Bytes::new());
        call_while_up(&self.cluster, node, request, TASK_CALL_TIMEOUT).await?.answer::<DelegateTask>()
    }
}
