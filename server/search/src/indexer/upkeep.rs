//! A node's periodic work on its buckets: keys, checkpoints and sweeps.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use env::task::blocking;
use proto::keys::FetchKeys;
use proto::map::ROOT;
use tracing::{debug, warn};
use types::{Result, Seq};

use super::Indexer;
use crate::bucket::{IndexBucket, SHARD_NAMES, Shards};
use crate::contents::CONTENTS;
use crate::follower::FollowerContext;
use crate::limits::{CHECKPOINT_PERIOD, KEY_REFRESH_PERIOD, SWEEP_PERIOD_MAX};
use crate::shard::for_each_value;

impl Indexer {
    pub(super) async fn refresh_keys(&self) -> Result<()> {
        let keys = self.context.cluster.ask(ROOT, &FetchKeys { stale_ok: false }).await;
        self.context
            .storage
            .vault
            .set_keys(keys.inspect_err(|e| debug!("cannot fetch the index's encryption keys: {e}"))?);
        self.close(|id| self.context.storage.vault.is_destroyed(id.tenant));
        Ok(())
    }

    pub(super) async fn refresh_keys_periodically(&self) {
        loop {
            env::time::sleep(KEY_REFRESH_PERIOD).await;
            let _ = self.refresh_keys().await; // The old keys serve until the next attempt.
        }
    }

    pub(super) async fn checkpoint_periodically(&self) {
        let mut saved = BTreeMap::new();
        loop {
            env::time::sleep(CHECKPOINT_PERIOD).await;
            for (bucket, Shards { names, contents, .. }) in self.open_buckets() {
                let directories = [names.directory.clone(), contents.directory.clone()];
                let size =
                    blocking(move || Ok(directories.iter().map(|directory| directory.size()).sum::<u64>()))
                        .await;
                let is_large = size.unwrap_or(0) >= self.config.checkpoint_size_min;
                for (name, shard) in SHARD_NAMES.into_iter().zip([names, contents]) {
                    let version = (Arc::as_ptr(&shard).addr(), shard.commit_count());
                    if saved.get(&(bucket.id, name)) != Some(&version) && !bucket.state().is_closed {
                        match Box::pin(self.context.checkpoints.save(bucket.id, name, shard, is_large)).await
                        {
                            Ok(()) => drop(saved.insert((bucket.id, name), version)),
                            Err(e) => {
                                warn!("cannot save a checkpoint of the index {}/{name}: {e}", bucket.id)
                            }
                        }
                    }
                }
            }
        }
    }

    /// Deletes data that belongs to deleted files, deleted namespaces and other nodes.
    pub(super) async fn sweep(&self) {
        let cache = self.context.jobs.deriver.cache.clone();
        let measure = move || {
            cache.sweep(None);
            Ok(())
        };
        let _ = blocking(measure).await; // The next sweep measures again.
        loop {
            env::time::sleep(self.config.gc_period.min(SWEEP_PERIOD_MAX)).await;
            if let Err(e) = self.sweep_once().await {
                debug!("cannot sweep the index: {e}");
            }
        }
    }

    async fn sweep_once(&self) -> Result<()> {
        let of = |bucket: &Arc<IndexBucket>| {
            Vec::from_iter(bucket.state().positions.keys().map(|id| (*id, bucket.clone())))
        };
        let unseen = Mutex::new(BTreeMap::from_iter(self.buckets().iter().flat_map(of)));
        let on_head = |id, _| drop(unseen.lock().expect("lock poisoned").remove(&id));
        let numbers = BTreeSet::from_iter(self.buckets().iter().map(|bucket| bucket.id.number));
        let wanted = |slot| numbers.contains(&follow::bucket_of(types::NamespaceId::new(slot, 0)));
        follow::list_heads(&self.context.cluster, &wanted, &on_head).await?;
        // The follower finds out whether it is really gone.
        for (id, bucket) in unseen.into_inner().expect("lock poisoned") {
            bucket.update(|state| {
                state.behind.entry(id).or_insert((Seq(0), env::time::now()));
            });
        }

        let (open, owned) = (self.open_buckets(), self.buckets());
        let is_settled = open.len() == owned.len() && self.owned().unplaced.is_empty();
        let names: BTreeSet<String> = owned.iter().map(|bucket| bucket.id.to_string()).collect();
        let FollowerContext { storage, jobs, path, .. } = self.context.clone();
        let sweep = move || {
            for name in
                storage.disk.read_dir(&path)?.iter().filter(|name| !names.contains(&*name.to_string_lossy()))
            {
                storage.disk.remove_dir_all(&path.join(name))?;
            }
            let mut needed = BTreeSet::new();
            for (_, shards) in &open {
                shards.compounds.clear();
                for_each_value(&shards.contents.searcher(), CONTENTS.cached, |_, id| {
                    needed.insert(id);
                    Ok(())
                })?;
            }
            jobs.deriver.cache.sweep(Some(&needed));
            Ok(())
        };
        if is_settled { blocking(sweep).await } else { Ok(()) }
    }
}
