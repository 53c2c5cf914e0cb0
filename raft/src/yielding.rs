//! Delays non-urgent requests, so that a later request can supersede them.
//!
//! Every append also carries the commit position. A request sent only to announce a commit would delay the
//! next command's entries by a round trip.

use std::time::Duration;

use env::time::{now, timeout_at};
use futures::stream::{self, Stream, StreamExt};

/// Forwards a stream. An item that `can_wait` is held for up to `time` and dropped if another arrives first.
pub fn yielding<T: Send + 'static>(
    source: impl Stream<Item = T> + Send + Unpin + 'static,
    can_wait: impl Fn(&T) -> bool + Copy + Send + Sync + 'static,
    time: Duration,
) -> impl Stream<Item = T> + Send + Unpin + 'static {
    let next = move |mut source: stream::Fuse<_>| async move {
        let mut item = source.next().await?;
        let until = now() + time;
        while can_wait(&item) {
            match timeout_at(until, source.next()).await {
                Ok(Some(next)) => item = next,
                _ => break,
            }
        }
        Some((item, source))
    };
    stream::unfold(source.fuse(), next).boxed()
}

#[cfg(test)]
mod tests {
    use env::time::sleep;

    use super::*;

    const TIME: Duration = Duration::from_millis(4);

    /// Runs numbers through the stream, each after its delay in milliseconds. Even numbers can wait.
    async fn pass(numbers: &[(u64, u32)]) -> Vec<(u64, u32)> {
        let started = now();
        let source = stream::iter(numbers.to_vec()).then(|(pause, number)| async move {
            sleep(Duration::from_millis(pause)).await;
            number
        });
        let passed = yielding(source.boxed(), |number| number % 2 == 0, TIME);
        passed.map(|number| (started.elapsed().as_millis() as u64, number)).collect().await
    }

    #[tokio::test(start_paused = true)]
    async fn deferrable_work_yields() {
        assert_eq!(pass(&[(0, 1), (0, 2), (1, 3), (0, 5)]).await, [(0, 1), (1, 3), (1, 5)]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_held_item_is_sent_when_nothing_follows() {
        assert_eq!(pass(&[(0, 2), (10, 3)]).await, [(4, 2), (10, 3)]);
        assert_eq!(
            pass(&[(0, 2), (3, 4), (3, 6)]).await,
            [(4, 4), (6, 6)],
            "superseding an item does not extend the wait"
        );
        assert_eq!(pass(&[(0, 1), (0, 2)]).await, [(0, 1), (0, 2)]);
    }
}
