//! Lists the source and the cluster side by side, so that only a page of each is in memory.

use std::collections::VecDeque;
use std::sync::atomic::Ordering::Relaxed;

use backup::{ObjectListed, VersionCursor};
use futures::stream::{self, BoxStream, StreamExt};
use proto::buckets::{ListObjects, ObjectMark};
use proto::imported_objects::{InspectObjects, InspectedVersion};
use proto::namespace::{Freshness, View};
use types::limits::OBJECT_PAGE_COUNT_MAX;
use types::{Error, Result, printable};

use super::state::BucketPass;

/// A key with its versions on each side, oldest first.
pub struct Key {
    pub name: String,
    pub theirs: Vec<ObjectListed>,
    pub ours: Vec<InspectedVersion>,
}

struct Walk<'a> {
    bucket: &'a BucketPass<'a>,
    /// What is left of each side's page, and where its next begins.
    theirs: (VecDeque<ObjectListed>, Option<VersionCursor>),
    ours: (VecDeque<InspectedVersion>, Option<Option<ObjectMark>>),
    last: String,
}

pub fn keys<'a>(bucket: &'a BucketPass<'a>) -> BoxStream<'a, Result<Key>> {
    let (theirs, ours) = ((VecDeque::new(), Some(VersionCursor::default())), (VecDeque::new(), Some(None)));
    let next = |mut walk: Walk<'a>| async move { Ok(walk.next().await?.map(|key| (key, walk))) };
    stream::try_unfold(Walk { bucket, theirs, ours, last: String::new() }, next).boxed()
}

/// Runs ahead of the work, so that the time that is left can be told.
pub async fn measure(BucketPass { pass, source, prefix, .. }: &BucketPass<'_>) -> Result<()> {
    let mut next = Some(VersionCursor::default());
    while let Some(after) = next {
        let page = source.list_versions(prefix, &after).await?;
        let size = page.versions.iter().flat_map(|it| &it.content).map(|it| it.0).fold(0, u64::wrapping_add);
        pass.progress.bytes_found.fetch_add(size, Relaxed);
        pass.progress
            .files_found
            .fetch_add(page.versions.iter().filter(|it| it.is_latest).count() as u64, Relaxed);
        next = page.next;
    }
    Ok(())
}

impl Walk<'_> {
    async fn next(&mut self) -> Result<Option<Key>> {
        self.fill().await?;
        let fronts = [
            self.theirs.0.front().map(|it| it.key.as_str()),
            self.ours.0.front().map(|it| it.entry.key.as_str()),
        ];
        let Some(name) = fronts.into_iter().flatten().min().map(str::to_owned) else { return Ok(None) };
        // The keys that it has skipped would seem to be gone.
        if name <= self.last || !name.starts_with(self.bucket.prefix) {
            return Err(Error::invalid(format!("the source lists {} out of order", printable(&name))));
        }
        self.last.clone_from(&name);
        let mut key = Key { name, theirs: Vec::new(), ours: Vec::new() };
        loop {
            if self.theirs.0.front().is_some_and(|it| it.key == key.name) {
                key.theirs.extend(self.theirs.0.pop_front());
            } else if self.ours.0.front().is_some_and(|it| it.entry.key.as_str() == key.name) {
                key.ours.extend(self.ours.0.pop_front());
            } else {
                key.theirs.reverse();
                key.ours.reverse();
                return Ok(Some(key));
            }
            self.fill().await?;
        }
    }

    /// Afterwards, a side is empty only at its end.
    async fn fill(&mut self) -> Result<()> {
        let BucketPass { pass, source, prefix, home, .. } = self.bucket;
        while self.theirs.0.is_empty()
            && let Some(after) = &self.theirs.1
        {
            let page = source.list_versions(prefix, after).await?;
            self.theirs = (page.versions.into(), page.next);
        }
        while self.ours.0.is_empty()
            && let Some((after, namespace)) = self.ours.1.clone().zip(home.namespace())
        {
            let (view, limit) =
                (View { namespace, freshness: Freshness::Linearizable }, OBJECT_PAGE_COUNT_MAX as u32);
            let list = ListObjects {
                view,
                prefix: (*prefix).to_owned(),
                delimiter: String::new(),
                after,
                versions: true,
                limit,
                with_checksums: false,
            };
            let (page, next) = pass.cluster.ask(namespace.slot(), &InspectObjects(list)).await?;
            self.ours = (page.into(), next.map(Some));
        }
        Ok(())
    }
}
