//! Serializes appends to an upload on this node. A new writer cancels the previous one and waits until its
//! data is persisted.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, Weak};

use tokio::sync::{Mutex as AsyncMutex, OwnedMutexGuard, watch};

/// Active uploads by name.
#[derive(Debug, Default)]
pub struct UploadLocks(Mutex<BTreeMap<String, Weak<WriterQueue>>>);

/// The writers queued for one upload.
#[derive(Debug, Default)]
struct WriterQueue {
    newest: watch::Sender<u64>,
    mutex: Arc<AsyncMutex<()>>,
}

/// Exclusive access to an upload on this node, until dropped.
#[derive(Debug)]
pub struct UploadGuard {
    number: u64,
    queue: Arc<WriterQueue>,
    _guard: OwnedMutexGuard<()>,
}

impl UploadLocks {
    /// Asks the current writer to finish, and waits for access.
    pub async fn acquire(&self, name: &str) -> UploadGuard {
        let (queue, mut number) = (self.queue(name), 0);
        queue.newest.send_modify(|newest| {
            *newest += 1;
            number = *newest;
        });
        let guard = queue.mutex.clone().lock_owned().await;
        UploadGuard { number, queue, _guard: guard }
    }

    fn queue(&self, name: &str) -> Arc<WriterQueue> {
        let mut queues = self.0.lock().expect("lock poisoned");
        queues.retain(|_, queue| queue.strong_count() > 0);
        if let Some(queue) = queues.get(name).and_then(Weak::upgrade) {
            return queue;
        }
        let queue = Arc::<WriterQueue>::default();
        queues.insert(name.to_owned(), Arc::downgrade(&queue));
        queue
    }
}

impl UploadGuard {
    /// Resolves when another writer is waiting.
    pub fn superseded(&self) -> impl Future<Output = ()> + Send + 'static {
        let (mut newest, number) = (self.queue.newest.subscribe(), self.number);
        async move {
            // No writer can arrive once the queue is gone.
            let _ = newest.wait_for(|newest| *newest > number).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;

    #[tokio::test]
    async fn the_newest_writer_takes_over() {
        let (locks, done) = (Arc::new(UploadLocks::default()), Arc::new(AtomicUsize::new(0)));
        let mut tasks = Vec::new();
        for _ in 0..2 {
            let (locks, done) = (locks.clone(), done.clone());
            tasks.push(env::task::spawn(async move {
                let upload_guard = locks.acquire("a").await;
                upload_guard.superseded().await;
                done.fetch_add(1, Ordering::Relaxed);
            }));
            tokio::task::yield_now().await;
        }
        let last = locks.acquire("a").await;
        for task in tasks {
            task.await.unwrap();
        }
        assert_eq!(done.load(Ordering::Relaxed), 2);
        let other = locks.acquire("b").await;
        drop((last, other));
        locks.queue("c");
        assert_eq!(locks.0.lock().unwrap().len(), 1, "finished uploads must be forgotten");
    }
}
