//! Runs reads on a bounded pool of threads, so that disk waits never delay Raft messages.

use std::pin::pin;
use std::sync::Arc;

use env::time::{Elapsed, timeout};
use tokio::sync::Semaphore;
use types::{Error, Result};

use crate::limits::{
    READ_COMPUTE_TIME, READ_COUNT_PER_CORE, READ_QUEUE_COUNT_MAX, READ_RETRY_MS, READ_THREAD_COUNT_MAX,
};

/// The thread pool for reads.
#[derive(Debug)]
pub struct Readers {
    queue: Semaphore,
    /// A permit for each read that is presumed to be computing. More of those would only starve the tasks that
    /// receive requests.
    cores: Semaphore,
    threads: Arc<Semaphore>,
}

impl Readers {
    /// For a machine with this many cores.
    pub fn new(core_count: usize) -> Self {
        Self {
            queue: Semaphore::new(READ_QUEUE_COUNT_MAX + READ_THREAD_COUNT_MAX),
            cores: Semaphore::new(READ_COUNT_PER_CORE * core_count),
            threads: Arc::new(Semaphore::new(READ_THREAD_COUNT_MAX)),
        }
    }

    /// Runs `read` on a thread. `Busy` when too many wait for one.
    pub async fn run<T: Send + 'static>(
        &self,
        read: impl FnOnce() -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let full =
            |_| Error::busy("too many reads are waiting for a thread; try again shortly", READ_RETRY_MS);
        let _queued = self.queue.try_acquire().map_err(full)?;
        let core = self.cores.acquire().await.expect("never closed");
        let thread = self.threads.clone().acquire_owned().await.expect("never closed");
        let mut reading = pin!(env::task::blocking(move || {
            // The read holds the permit, since it continues even if its caller gives up.
            let _thread = thread;
            read()
        }));
        match timeout(READ_COMPUTE_TIME, &mut reading).await {
            Ok(found) => found,
            Err(Elapsed) => {
                drop(core);
                reading.await
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::future::join_all;
    use types::ErrorKind;

    use super::*;

    #[tokio::test]
    async fn reads_take_turns_and_too_many_are_refused() {
        let readers = Arc::new(Readers::new(4));
        let gate = Arc::new(std::sync::Barrier::new(READ_THREAD_COUNT_MAX));
        let most = READ_QUEUE_COUNT_MAX + READ_THREAD_COUNT_MAX;
        // Proceeds only once all threads are busy, so it would hang with fewer.
        let read = |_| {
            let gate = gate.clone();
            readers.run(move || {
                gate.wait();
                Ok(())
            })
        };
        let done = join_all((0..=most).map(read)).await;
        let refused: Vec<_> = done.into_iter().filter_map(Result::err).collect();
        assert_eq!(refused.iter().map(Error::kind).collect::<Vec<_>>(), [ErrorKind::Busy]);
    }
}
