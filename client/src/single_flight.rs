//! Deduplicates concurrent uploads of a chunk: later callers wait for the first one's receipt.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard};

use futures::future::{BoxFuture, FutureExt, Shared};
use proto::seal::Receipt;
use types::{ChunkKey, Result};

type Outcome = Shared<BoxFuture<'static, Result<Receipt>>>;

/// In-flight chunk uploads with their waiter counts. An upload survives its initiator and is cancelled when
/// the last waiter leaves.
#[derive(Debug, Default)]
pub(crate) struct SingleFlight(Mutex<BTreeMap<ChunkKey, (Outcome, usize)>>);

impl SingleFlight {
    /// Runs `store` unless the chunk is already in flight, and returns the shared result.
    pub(crate) async fn once(
        &self,
        chunk: ChunkKey,
        store: impl FnOnce() -> BoxFuture<'static, Result<Receipt>>,
    ) -> Result<Receipt> {
        let outcome = {
            let mut all = self.all();
            let (outcome, waiting) = all.entry(chunk).or_insert_with(|| (store().shared(), 0));
            *waiting += 1;
            outcome.clone()
        };
        let _waiter = Waiter { single_flight: self, chunk };
        outcome.await
    }

    fn all(&self) -> MutexGuard<'_, BTreeMap<ChunkKey, (Outcome, usize)>> {
        self.0.lock().expect("lock poisoned")
    }
}

struct Waiter<'a> {
    single_flight: &'a SingleFlight,
    chunk: ChunkKey,
}

impl Drop for Waiter<'_> {
    fn drop(&mut self) {
        let mut all = self.single_flight.all();
        let (_, waiting) = all.get_mut(&self.chunk).expect("the entry exists while it has waiters");
        *waiting -= 1;
        let forgotten = if *waiting == 0 { all.remove(&self.chunk) } else { None };
        drop(all);
        drop(forgotten); // Drop outside the lock: it may run arbitrary destructors.
    }
}
