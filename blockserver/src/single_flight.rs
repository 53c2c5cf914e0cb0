//! Deduplicates concurrent writes of the same chunk.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use futures::future::{BoxFuture, FutureExt, Shared};
use proto::seal::Receipt;
use types::{ChunkKey, Error, Result};

/// A result that any number of callers can await.
pub(crate) type Outcome<T> = Shared<BoxFuture<'static, Result<T>>>;

type Flight<T> = (T, Outcome<Receipt>);

/// In-flight writes, each with a value for callers that join it. A write completes even if its callers give
/// up.
pub(crate) struct SingleFlight<T>(Arc<Mutex<BTreeMap<ChunkKey, Flight<T>>>>);

impl<T> Default for SingleFlight<T> {
    fn default() -> Self {
        Self(Arc::default())
    }
}

impl<T: Clone + Send + 'static> SingleFlight<T> {
    /// Joins the chunk's running write, or runs the one that `start` returns.
    pub(crate) fn join<W>(&self, chunk: ChunkKey, start: impl FnOnce() -> (T, W)) -> Flight<T>
    where
        W: Future<Output = Result<Receipt>> + Send + 'static,
    {
        let start = || {
            let ((value, write), running) = (start(), self.0.clone());
            let task = env::task::spawn(async move {
                let outcome = write.await;
                running.lock().expect("lock poisoned").remove(&chunk);
                outcome
            });
            let failed = move |e| Err(Error::internal(format!("storing chunk {chunk} failed: {e}")));
            (value, task.map(move |joined| joined.unwrap_or_else(failed)).boxed().shared())
        };
        self.0.lock().expect("lock poisoned").entry(chunk).or_insert_with(start).clone()
    }
}
