//! Runs one phase of a job: a task for each partition, on the node that has it.

use std::collections::{BTreeMap, VecDeque};

use env::time::{Instant, now, sleep};
use futures::stream::{FuturesUnordered, StreamExt};
use tracing::warn;
use types::{Error, NodeId, Result};

use crate::Job;
use crate::limits::{NODE_TASK_COUNT_MAX, PATIENCE_MAX, RETRY_PAUSE, YOUNG_AGE_MAX};

/// Where a step has brought its task.
#[derive(Debug)]
pub enum Advance<S, T> {
    /// The next step goes on from here.
    Next(S),
    /// The task's result.
    Done(T),
}

impl Job {
    /// Takes each task from its first state through its steps, and returns the results in the order of the tasks.
    ///
    /// A step must be idempotent: after a transient error it is repeated, while the other tasks go on.
    pub async fn run<S: Clone, T, F: Future<Output = Result<Advance<S, T>>>>(
        &self,
        phase: &'static str,
        tasks: Vec<(NodeId, S)>,
        step: impl Fn(S) -> F,
    ) -> Result<Vec<T>> {
        self.enter(phase, tasks.len());
        let mut waiting = BTreeMap::<NodeId, VecDeque<(usize, S)>>::new();
        for (number, (node, state)) in tasks.into_iter().enumerate() {
            waiting.entry(node).or_default().push_back((number, state));
        }
        let (mut running, mut results) = (FuturesUnordered::new(), BTreeMap::new());
        for (node, queue) in &mut waiting {
            for task in queue.drain(..queue.len().min(NODE_TASK_COUNT_MAX)) {
                running.push(self.carry_out(*node, task, &step));
            }
        }
        while let Some(finished) = running.next().await {
            let (node, number, result) = finished?;
            results.insert(number, result);
            self.update(|entry| entry.done_count += 1);
            let next = waiting.get_mut(&node).and_then(VecDeque::pop_front);
            running.extend(next.map(|task| self.carry_out(node, task, &step)));
        }
        self.finish_phase();
        Ok(results.into_values().collect())
    }

    async fn carry_out<S: Clone, T, F: Future<Output = Result<Advance<S, T>>>>(
        &self,
        node: NodeId,
        (number, mut state): (usize, S),
        step: &impl Fn(S) -> F,
    ) -> Result<(NodeId, usize, T)> {
        let mut failing_since = None;
        loop {
            let error = match step(state.clone()).await {
                Ok(step) => {
                    if failing_since.take().is_some() {
                        self.update(|entry| entry.failures.remove(&number));
                    }
                    match step {
                        Advance::Next(next) => state = next,
                        Advance::Done(result) => return Ok((node, number, result)),
                    }
                    continue;
                }
                Err(error) => error,
            };
            if !self.tries_again(&error, *failing_since.get_or_insert_with(now)) {
                return Err(error);
            }
            if self.update(|entry| entry.failures.insert(number, error.message().to_owned())).is_none() {
                warn!(job = self.kind.name(), "a task will be retried: {error}");
            }
            sleep(RETRY_PAUSE).await;
        }
    }

    /// Waiting is worth as much time as beginning again would cost.
    fn tries_again(&self, error: &Error, failing_since: Instant) -> bool {
        let patience = (failing_since - self.began).saturating_sub(YOUNG_AGE_MAX).min(PATIENCE_MAX);
        self.is_persistent || (error.is_transient() && failing_since.elapsed() < patience)
    }
}
