//! Converts the segments that players ask for, and the next ones while there is room (decision 0082).

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Arc, Mutex, Weak};

use bytes::Bytes;
use env::task::{self, JoinHandle};
use extract::{Task, VideoPlan};
use proto::video::{VideoInfo, VideoSize};
use tokio::sync::{OwnedMutexGuard, OwnedSemaphorePermit, Semaphore};
use types::{Error, Result};

use crate::cache::Derived;
use crate::derive::DeriveError;
use crate::jobs::Jobs;
use crate::limits::{RENDER_TIMEOUT, SEGMENT_AHEAD_COUNT};
use crate::source::{CacheKey, SourceFile};

/// A task, and the bytes that it needs if it cannot say so itself.
type Conversion = (Task, Option<Vec<Range<u64>>>);
type Lock = tokio::sync::Mutex<()>;

/// A node's conversions. They have turns of their own, so that no thumbnail waits for a film.
pub struct Videos {
    jobs: Arc<Jobs>,
    turns: Arc<Semaphore>,
    /// Whoever holds one converts, and the others then find the result in the cache.
    locks: Mutex<BTreeMap<(CacheKey, Task), Weak<Lock>>>,
}

impl Videos {
    pub fn new(jobs: Arc<Jobs>, count: usize) -> Self {
        Self { jobs, turns: Arc::new(Semaphore::new(count)), locks: Mutex::default() }
    }

    /// A video's description, and a segment if a size's side and a number are given.
    pub async fn render(&self, file: SourceFile, segment: Option<(u32, u32)>) -> Result<(VideoInfo, Bytes)> {
        let render = async {
            let Derived::Video(plan) = self.obtain(&file, (Task::Video, None), Vec::new()).await? else {
                return Err(Error::internal("the cache has something else in place of a video"));
            };
            let Some((side, number)) = segment else { return Ok((describe(&file, &plan), Bytes::new())) };
            let conversion =
                |number| plan.segment(side, number).map(|(it, ranges)| (Task::Segment(it), Some(ranges)));
            let wanted =
                conversion(number).ok_or_else(|| Error::not_found("the video has no such segment"))?;
            let next = (1..=SEGMENT_AHEAD_COUNT).filter_map(|ahead| conversion(number + ahead)).collect();
            match self.obtain(&file, wanted, next).await? {
                Derived::Segment(bytes) => Ok((describe(&file, &plan), bytes)),
                _ => Err(Error::internal("the cache has something else in place of a segment")),
            }
        };
        let late = |_| Error::unavailable("the server is busy converting videos: try again");
        env::time::timeout(RENDER_TIMEOUT, Box::pin(render)).await.map_err(late)?
    }

    async fn obtain(&self, file: &SourceFile, wanted: Conversion, next: Vec<Conversion>) -> Result<Derived> {
        self.start_ahead(file, wanted.0, &next).await?;
        let lock = self.lock_of(file, wanted.0).lock_owned().await;
        let derived = match self.jobs.deriver.cached(file, wanted.0).await? {
            Some(derived) => derived,
            None => {
                let (task, turn) = (wanted.0, self.turns.clone().acquire_owned().await);
                let running =
                    self.start(file, wanted, (lock, turn.map_err(|e| Error::internal(e.to_string()))?));
                self.start_ahead(file, task, &next).await?;
                running.await.map_err(|e| Error::internal(e.to_string()))??
            }
        };
        match derived {
            Derived::Failed(reason) => Err(Error::not_found(reason)),
            derived => Ok(derived),
        }
    }

    /// Uses the turns that are free, once the wanted task needs none.
    async fn start_ahead(&self, file: &SourceFile, wanted: Task, next: &[Conversion]) -> Result<()> {
        let is_running = self.lock_of(file, wanted).try_lock().is_err();
        if next.is_empty() || !(is_running || self.jobs.deriver.is_cached(file, wanted).await?) {
            return Ok(());
        }
        for conversion in next {
            if !self.jobs.deriver.is_cached(file, conversion.0).await?
                && let Ok(lock) = self.lock_of(file, conversion.0).try_lock_owned()
                && let Ok(turn) = self.turns.clone().try_acquire_owned()
            {
                self.start(file, conversion.clone(), (lock, turn));
            }
        }
        Ok(())
    }

    /// It goes on if its viewer leaves, or a slow one would never end.
    fn start(
        &self,
        file: &SourceFile,
        (task, ranges): Conversion,
        held: (OwnedMutexGuard<()>, OwnedSemaphorePermit),
    ) -> JoinHandle<Result<Derived>> {
        let (jobs, file) = (self.jobs.clone(), file.clone());
        task::spawn(async move {
            let (_held, derive) =
                (held, |is_last| jobs.deriver.derive_from(&file, (task, ranges.clone()), is_last));
            let convert = async {
                match derive(false).await {
                    Err(DeriveError::Crashed) => derive(true).await,
                    derived => derived,
                }
            };
            jobs.count(Box::pin(convert)).await.map_err(|e| match e {
                DeriveError::Unavailable(e) => e,
                _ => Error::not_found("the file no longer exists"),
            })
        })
    }

    fn lock_of(&self, file: &SourceFile, task: Task) -> Arc<Lock> {
        let (mut locks, key) = (self.locks.lock().expect("lock poisoned"), (file.cache_key(), task));
        locks.retain(|_, lock| lock.strong_count() > 0);
        let lock = locks.get(&key).and_then(Weak::upgrade).unwrap_or_default();
        locks.insert(key, Arc::downgrade(&lock));
        lock
    }
}

fn describe(file: &SourceFile, plan: &VideoPlan) -> VideoInfo {
    let mut info = VideoInfo::default();
    (info.content_root, info.tenant, info.media_type) =
        (file.content_root, file.tenant, plan.media_type.clone());
    (info.duration_ms, info.segment_ms, info.segment_count) =
        (plan.duration_ms, extract::SEGMENT_MS, plan.segment_count());
    info.sizes = plan
        .renditions()
        .iter()
        .map(|it| VideoSize::new(it.side, (it.width, it.height), it.bit_rate))
        .collect();
    info
}
