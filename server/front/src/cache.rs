//! Bounded caches of sessions and of what they have opened.

use std::fmt;
use std::hash::Hash;
use std::num::NonZeroUsize;
use std::sync::{Arc, Mutex, MutexGuard};

use lru::LruCache;
use tokio::sync::OnceCell;

/// A shared map that forgets its least recently used entry when it is full.
pub struct Cache<K, V>(Mutex<LruCache<K, V>>);

impl<K: Eq + Hash, V: Clone> Cache<K, V> {
    /// Allocates only as it fills.
    pub fn new(count_max: usize) -> Self {
        Self(Mutex::new(LruCache::sparse(NonZeroUsize::new(count_max).expect("a limit is not zero"))))
    }

    /// The value, which counts as used.
    pub fn get(&self, key: &K) -> Option<V> {
        self.entries().get(key).cloned()
    }

    /// The value, after making it if there is none. `make` runs under the lock.
    pub fn get_or_insert(&self, key: K, make: impl FnOnce() -> V) -> V {
        self.entries().get_or_insert(key, make).clone()
    }

    /// Adds or replaces a value.
    pub fn insert(&self, key: K, value: V) {
        self.entries().put(key, value);
    }

    /// Forgets a value.
    pub fn remove(&self, key: &K) {
        self.entries().pop(key);
    }

    fn entries(&self) -> MutexGuard<'_, LruCache<K, V>> {
        self.0.lock().expect("lock poisoned")
    }
}

/// The keys may be credentials, so none is shown.
impl<K, V> fmt::Debug for Cache<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Cache").finish_non_exhaustive()
    }
}

/// The recently used sessions, by credential.
pub struct Sessions<K, S>(Cache<K, Arc<OnceCell<Arc<S>>>>);

impl<K: Eq + Hash, S> Sessions<K, S> {
    /// A caller whose session was evicted is signed in again without noticing.
    pub fn new(count_max: usize) -> Self {
        Self(Cache::new(count_max))
    }

    /// The credential's session. Concurrent callers share one successful `sign_in`.
    pub async fn find<E>(&self, key: K, sign_in: impl Future<Output = Result<S, E>>) -> Result<Arc<S>, E> {
        let slot = self.0.get_or_insert(key, Arc::default);
        slot.get_or_try_init(|| async { sign_in.await.map(Arc::new) }).await.cloned()
    }

    /// The credential's session, if it has signed in.
    pub fn get(&self, key: &K) -> Option<Arc<S>> {
        self.0.get(key)?.get().cloned()
    }

    /// Forgets a credential that the cluster has rejected.
    pub fn remove(&self, key: &K) {
        self.0.remove(key);
    }
}

impl<K, S> fmt::Debug for Sessions<K, S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use std::future::ready;

    use super::*;

    async fn find(sessions: &Sessions<u32, u32>, key: u32, fresh: u32) -> u32 {
        *sessions.find(key, ready(Ok::<_, ()>(fresh))).await.unwrap()
    }

    #[tokio::test]
    async fn frequent_callers_stay_cached() {
        let sessions = Sessions::new(10);
        find(&sessions, 0, 7).await;
        for key in 1..30 {
            find(&sessions, key, key).await;
            assert_eq!(find(&sessions, 0, 8).await, 7);
        }
        assert_eq!((0..30).filter(|key| sessions.get(key).is_some()).count(), 10);
        sessions.remove(&0);
        assert_eq!(find(&sessions, 0, 8).await, 8);
    }

    #[tokio::test]
    async fn concurrent_callers_sign_in_once_and_failures_are_not_kept() {
        let sessions = Sessions::new(10);
        assert_eq!(sessions.find(0, ready(Err("down"))).await, Err("down"));
        let slowly = sessions.find(0, async {
            tokio::task::yield_now().await;
            Ok::<_, ()>(1)
        });
        assert_eq!(futures::join!(slowly, find(&sessions, 0, 2)), (Ok(Arc::new(1)), 1));
    }
}
