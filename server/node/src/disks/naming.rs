//! Registers new disks in one batch, so that the cluster computes placement only once.
//!
//! Owns: when to register, and which disks.
//! Knows nothing of: how disks are found.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use blockserver::report_of;
use proto::cluster::RegisterDisks;
use segments::DiskStore;
use tracing::warn;
use types::{DiskId, DiskUuid, Error, Result};

use super::dir_state::Stage;
use super::keeper::{DiskKeeper, State};
use crate::limits::DISK_REGISTER_PAUSE;

impl DiskKeeper {
    /// Registers the new disks, unless other possibly new ones are still opening.
    pub(super) fn begin_registration(self: &Arc<Self>) {
        let new = self.unregistered(&self.state());
        if new.is_empty() || self.is_registering.swap(true, Ordering::Relaxed) {
            return;
        }
        let keeper = self.clone();
        env::task::spawn(async move {
            keeper.name(new).await;
            keeper.is_registering.store(false, Ordering::Relaxed);
            keeper.wanted.notify_one();
        });
    }

    /// New disks, in configuration order; empty while another possibly new disk is still opening.
    fn unregistered(&self, state: &State) -> Vec<(PathBuf, Arc<DiskStore>)> {
        let is_opening = |(path, dir): (&PathBuf, &super::dir_state::DirState)| {
            matches!(dir.stage, Stage::Opening) && !state.record.is_registered(path)
        };
        if state.dir_states.iter().any(is_opening) {
            return Vec::new();
        }
        let new = state.dir_states.iter().filter_map(|(path, dir)| match &dir.stage {
            Stage::New(store) => Some((path.clone(), store.clone())),
            _ => None,
        });
        let mut new: Vec<_> = new.collect();
        let rank = |path: &PathBuf| self.context.configured.iter().position(|known| known == path);
        new.sort_by_key(|(path, _)| (rank(path).is_none(), rank(path), path.clone()));
        new
    }

    async fn name(&self, new: Vec<(PathBuf, Arc<DiskStore>)>) {
        let (paths, stores): (Vec<_>, Vec<_>) = new.iter().cloned().unzip();
        let assigned = async {
            let ids = self.register(sizes(stores.clone()).await?).await?;
            let work = move || {
                let assigned = paths.iter().zip(&stores).zip(&ids);
                assigned
                    .map(|((path, store), id)| {
                        store.assign(*id)?;
                        Ok((*id, report_of(store, path.display().to_string())))
                    })
                    .collect::<Result<Vec<_>>>()
            };
            env::task::blocking(work).await
        };
        let assigned = assigned.await;
        let mut state = self.state();
        match assigned {
            Ok(assigned) => {
                for ((path, store), (id, report)) in new.into_iter().zip(assigned) {
                    self.serve(&mut state, &path, store, id, report);
                }
            }
            Err(e) => {
                warn!("new disks have no id: {e}");
                for (path, _) in new {
                    let dir = state.dir_states.entry(path).or_default();
                    let pause = dir.begin_open();
                    dir.fail(env::time::now(), e.message().to_owned(), pause);
                }
            }
        }
    }

    /// Asks the root partition for ids until it answers: a cluster that is just starting has no leader yet.
    pub(super) async fn register(&self, disks: Vec<(DiskUuid, u64)>) -> Result<Vec<DiskId>> {
        let question = RegisterDisks { node: self.context.membership.node, disks };
        loop {
            match self.context.cluster.ask_root(&question).await {
                Ok(registered) if registered.ids.len() == question.disks.len() => {
                    let uuids = question.disks.iter().map(|(uuid, _)| *uuid);
                    uuids.zip(&registered.ids).for_each(|(uuid, id)| {
                        self.state().record.name(uuid, *id, registered.epoch);
                    });
                    self.save().await;
                    return Ok(registered.ids);
                }
                Ok(registered) => {
                    let (found, wanted) = (registered.ids.len(), question.disks.len());
                    return Err(Error::internal(format!("the cluster has {found} ids for {wanted} disks")));
                }
                Err(e) if e.is_transient() => warn!("new disks have no id yet, trying again: {e}"),
                Err(e) => return Err(e.context("registering disks")),
            }
            env::time::sleep(DISK_REGISTER_PAUSE).await;
        }
    }
}

/// The UUID and capacity of each disk.
async fn sizes(stores: Vec<Arc<DiskStore>>) -> Result<Vec<(DiskUuid, u64)>> {
    let work = move || stores.iter().map(|store| Ok((store.uuid(), store.stats()?.total))).collect();
    env::task::blocking(work).await
}
