//! Serializes appends to an upload on this node. A new writer cancels the previous one and waits until its
//! data is persisted.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, Weak};

use tokio::sync::{Mutex as AsyncMutex, OwnedMutexGuard, watch};

/// Active uploads by name.
#[derive(Debug, Default)]
pub struct Turns(Mutex<BTreeMap<String, Weak<WriterQueue>>>);

/// The writers queued for one upload.
#[derive(Debug, Default)]
struct WriterQueue {
    newest: watch::Sender<u64>,
    mutex: Arc<AsyncMutex<()>>,
}

/// Exclusive access to an upload on this node, until dropped.
#[derive(Debug)]
pub struct Turn {
    number: u64,
    line: Arc<WriterQueue>,
    _guard: OwnedMutexGuard<()>,
}

impl Turns {
    /// Asks the current writer to finish, and waits for access.
    pub async fn take(&self, name: &str) -> Turn {
        let (line, mut number) = (self.line(name), 0);
        line.newest.send_modify(|newest| {
            *newest += 1;
            number = *newest;
        });
        let guard = line.mutex.clone().lock_owned().await;
        Turn { number, line, _guard: guard }
    }

    fn line(&self, name: &str) -> Arc<WriterQueue> {
        let mut lines = self.0.lock().expect("lock poisoned");
        lines.retain(|_, line| line.strong_count() > 0);
        if let Some(line) = lines.get(name).and_then(Weak::upgrade) {
            return line;
        }
        let line = Arc::<WriterQueue>::default();
        lines.insert(name.to_owned(), Arc::downgrade(&line));
        line
    }
}

impl Turn {
    /// Resolves when another writer is waiting.
    pub fn is_over(&self) -> impl Future<Output = ()> + Send + 'static {
        let (mut newest, number) = (self.line.newest.subscribe(), self.number);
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
        let (turns, done) = (Arc::new(Turns::default()), Arc::new(AtomicUsize::new(0)));
        let mut tasks = Vec::new();
        for _ in 0..2 {
            let (turns, done) = (turns.clone(), done.clone());
            tasks.push(env::task::spawn(async move {
                let turn = turns.take("a").await;
                turn.is_over().await;
                done.fetch_add(1, Ordering::Relaxed);
            }));
            tokio::task::yield_now().await;
        }
        let last = turns.take("a").await;
        for task in tasks {
            task.await.unwrap();
        }
        assert_eq!(done.load(Ordering::Relaxed), 2);
        let other = turns.take("b").await;
        drop((last, other));
        turns.line("c");
        assert_eq!(turns.0.lock().unwrap().len(), 1, "finished uploads must be forgotten");
    }
}
