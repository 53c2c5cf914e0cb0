//! Keeps the content index in step with the name index.

use std::collections::BTreeSet;

use env::task::blocking;
use follow::JobLane;
use types::{Result, Seq};

use super::BucketFollower;
use crate::bucket::Shards;
use crate::contents::{self, ContentRecord, content_term, failed_term};
use crate::limits::{JOB_COUNT_MAX, TEXT_COMMIT_PERIOD};
use crate::names::{NAMES, NameRecord, Position, with_content};
use crate::shard::{for_each_value, with_term};
use crate::source::SourceFile;

impl BucketFollower {
    /// Commits the results of jobs, and removes content that no file has any more.
    pub(super) async fn commit_contents(&mut self, shards: &Shards) -> Result<()> {
        let (finished, needs_retry) = {
            let mut state = self.bucket.state();
            (std::mem::take(&mut state.finished), std::mem::take(&mut state.needs_retry))
        };
        let is_listing = self.is_listing();
        if finished.is_empty() && (is_listing || self.released.is_empty()) && !needs_retry {
            return Ok(());
        }
        self.contents_due = env::time::now() + TEXT_COMMIT_PERIOD;
        let keys: Vec<_> = finished.iter().map(|job| (job.namespace, job.key)).collect();
        // The feed does not report a deleted namespace.
        for job in finished.iter().filter(|job| job.document.is_none()) {
            self.bucket.state().behind.entry(job.namespace).or_insert((Seq(0), env::time::now()));
        }
        let (shards, tenant) = (shards.clone(), self.bucket.id.tenant);
        let mut released = if is_listing { BTreeSet::new() } else { std::mem::take(&mut self.released) };
        let cache = self.context.jobs.deriver.cache.clone();
        let commit = move || {
            let (names, contents) = (shards.names.searcher(), shards.contents.searcher());
            let file = |key| -> Result<Option<SourceFile>> {
                let record =
                    with_content(&names, key, 1)?.pop().map(|address| NameRecord::load(&names, address));
                Ok(record.transpose()?.and_then(|record| record.source(tenant)))
            };
            let (mut deleted, mut added, mut again) = (Vec::new(), Vec::new(), Vec::new());
            for address in with_term(&contents, &failed_term(), if needs_retry { usize::MAX } else { 0 })? {
                let key = ContentRecord::load(&contents, address)?.key;
                deleted.push(key);
                again.extend(file(key)?.inspect(|file| cache.forget_failures(tenant, file.cache_key())));
            }
            for job in finished {
                match job.document {
                    Some(document) if !with_content(&names, job.key, 1)?.is_empty() => {
                        deleted.extend(
                            with_term(&contents, &content_term(job.key), 1)?.first().map(|_| job.key),
                        );
                        added.push((document, job._permit));
                        released.remove(&job.key);
                    }
                    Some(_) => released.extend([job.key]),
                    // If the index still has the same file, the journal will remove it and release its content.
                    None => {
                        again.extend(file(job.key)?.filter(|file| (file.inode, file.version) != job.source))
                    }
                }
            }
            for key in released {
                match file(key)? {
                    None => deleted.push(key),
                    // The file that was to be read is gone, but a copy remains.
                    Some(copy) if with_term(&contents, &content_term(key), 1)?.is_empty() => again.push(copy),
                    Some(_) => {}
                }
            }
            shards.contents.commit(|writer| {
                for key in deleted {
                    writer.delete_term(content_term(key));
                }
                added.into_iter().try_for_each(|(document, _permit)| writer.add_document(document).map(drop))
            })?;
            Ok(again)
        };
        let again = self.context.commit(commit).await;
        let mut state = self.bucket.state();
        keys.into_iter().for_each(|(namespace, key)| state.mark_read(namespace, key));
        state.needs_comparing |= again.is_err();
        state.may_have_scans = true;
        drop(state);
        self.context.jobs.index(&self.bucket, again?, JobLane::Backfill);
        Ok(())
    }

    /// Queues content that is outdated or only in the name index, and releases content that is only in the content index.
    pub(super) async fn compare(&mut self, shards: &Shards) -> Result<()> {
        let capacity = self.context.jobs.capacity();
        {
            let mut state = self.bucket.state();
            // A listing has not reached all names yet, so their content would be released.
            let is_listing = |id| state.positions.get(id).is_none_or(|at| matches!(at, Position::Listing(_)));
            if !state.needs_comparing || capacity < JOB_COUNT_MAX / 2 || state.behind.keys().any(is_listing) {
                return Ok(());
            }
            state.needs_comparing = false;
        }
        let (shards, tenant) = (shards.clone(), self.bucket.id.tenant);
        let compare = move || {
            let (names, mut unused) = (shards.names.searcher(), contents::keys(&shards.contents.searcher())?);
            let (mut seen, mut missing) = (BTreeSet::from([0]), Vec::new());
            for_each_value(&names, NAMES.content, |address, key| {
                let is_missing =
                    seen.insert(key) && unused.remove(&key).is_none_or(|is_outdated| is_outdated);
                // One job beyond its capacity tells the queue that more remain.
                if is_missing && missing.len() <= JOB_COUNT_MAX {
                    missing.extend(NameRecord::load(&names, address)?.source(tenant));
                }
                Ok(())
            })?;
            Ok((missing, unused))
        };
        let (missing, unused) = blocking(compare).await?;
        self.released.extend(unused.into_keys());
        self.context.jobs.index(&self.bucket, missing, JobLane::Backfill);
        Ok(())
    }
}
