//! How many of a file's chunks are fetched at once.
//!
//! A fast link with a long round trip needs many. On a slow one, the last of so many would time out.

use env::time::now;
use futures::FutureExt;
use futures::stream::{FuturesUnordered, StreamExt};
use types::limits::{DOWNLOAD_CHUNK_COUNT_MAX, LARGE_FILE_SIZE_MIN};

use crate::limits::{PROMPT_CHUNK_TIME, SMALL_CHUNK_COUNT_MAX};

/// Runs the copies of the chunks of a file of `size` bytes, until one fails.
pub(crate) async fn copy_all<E>(
    size: u64,
    mut copies: impl Iterator<Item = impl Future<Output = Result<(), E>>>,
) -> Result<(), E> {
    let count_max = if size < LARGE_FILE_SIZE_MIN { SMALL_CHUNK_COUNT_MAX } else { DOWNLOAD_CHUNK_COUNT_MAX };
    let (mut count, mut running) = (DOWNLOAD_CHUNK_COUNT_MAX, FuturesUnordered::new());
    loop {
        while running.len() < count
            && let Some(copy) = copies.next()
        {
            let started = now();
            running.push(copy.map(move |copied| (copied, started)));
        }
        let Some((copied, started)) = running.next().await else { return Ok(()) };
        copied?;
        let took = now().saturating_duration_since(started);
        count = (if took < PROMPT_CHUNK_TIME { count + 1 } else { count - 1 })
            .clamp(DOWNLOAD_CHUNK_COUNT_MAX, count_max);
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use env::time::Duration;

    use super::*;

    /// The most copies that ran at once.
    async fn peak(size: u64, each: Duration) -> usize {
        let (running, peak) = (Cell::new(0), Cell::new(0));
        let copy = async || {
            running.set(running.get() + 1);
            peak.set(peak.get().max(running.get()));
            env::time::sleep(each).await;
            running.set(running.get() - 1);
            Ok::<(), ()>(())
        };
        copy_all(size, (0..200).map(|_| copy())).await.unwrap();
        peak.get()
    }

    #[tokio::test(start_paused = true)]
    async fn only_small_chunks_that_come_promptly_are_fetched_further_ahead() {
        assert_eq!(peak(1, PROMPT_CHUNK_TIME / 2).await, SMALL_CHUNK_COUNT_MAX);
        assert_eq!(peak(1, PROMPT_CHUNK_TIME * 2).await, DOWNLOAD_CHUNK_COUNT_MAX);
        assert_eq!(peak(LARGE_FILE_SIZE_MIN, PROMPT_CHUNK_TIME / 2).await, DOWNLOAD_CHUNK_COUNT_MAX);
    }
}
