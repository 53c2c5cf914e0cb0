//! Gives a world an archive, and rebuilds one from it.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use backup::archive::{MeetingPlace, RecoveryGoal};
use env::Disk;
use futures::future::join_all;
use node::rebuild::{ArchiveAccess, Rebuilt, rebuild};
use types::{Error, NodeId, Result};

use super::World;
use super::share::{ARCHIVE, Share};

const KEY: &str = "/data/keys/cluster.key";

impl World {
    /// Mounts a share on all machines, from their next start on.
    pub fn mount(&mut self, share: &Share) {
        self.nodes.iter_mut().zip(1..).for_each(|(node, id)| node.share = Some(share.used_by(NodeId(id))));
    }

    /// The copy of the unlock key that an operator keeps.
    pub fn unlock_key(&self) -> Result<Vec<u8>> {
        Ok(self.nodes[0].disk.read(Path::new(KEY))?)
    }

    /// Sets a clock to the first machine's. Simulated clocks count from their creation.
    pub fn set_clock(&self, clock: &env::Clock) {
        clock.jump(self.nodes[0].env.clock.wall().0 as i64 - clock.wall().0 as i64);
    }

    /// Sets all clocks by a world that has been running.
    pub fn set_clocks_by(&self, other: &World) {
        self.nodes.iter().for_each(|node| other.set_clock(&node.env.clock));
    }

    /// Runs `admin archive restore --keep-disks` on the first machine, which has stopped.
    pub async fn rebuild_metadata(&mut self, goal: RecoveryGoal) -> Result<Rebuilt> {
        self.applied.keep_for(|_| false);
        let step = move |env: env::Env, platform, config| async move {
            let access = ArchiveAccess { location: ARCHIVE, variables: &[], key: Some(Path::new(KEY)) };
            node::rebuild::rebuild_metadata(&env, (platform, &config), &access, (goal, None)).await
        };
        self.nodes[0].run_setup_step(step).await
    }

    /// Runs `admin archive restore` on the first machine, and starts it.
    pub async fn rebuild(&mut self, key: Vec<u8>, options: (RecoveryGoal, bool)) -> Result<Rebuilt> {
        let step = move |env: env::Env, platform, config| async move {
            env.disk.write_atomic(Path::new("/key"), &key)?;
            let access = ArchiveAccess { location: ARCHIVE, variables: &[], key: Some(Path::new("/key")) };
            rebuild(&env, (platform, &config), &access, options, None).await
        };
        let rebuilt = self.nodes[0].run_setup_step(step).await?;
        self.nodes[0].member = rebuilt.node;
        self.start(NodeId(1)).await.map(|()| rebuilt)
    }

    /// Runs `admin archive restore --machines` on all machines. Each is killed after its time.
    pub async fn rebuild_together(&mut self, key: &[u8], times: &[Duration]) -> Vec<Result<Rebuilt>> {
        let (location, machine_count) = ("/offsite/meet".to_owned(), self.nodes.len());
        let place = MeetingPlace { location, variables: Vec::new(), machine_count, report: Arc::new(|_| {}) };
        let restores = self.nodes.iter_mut().zip(times.iter().copied()).map(|(node, time)| {
            let (key, place) = (key.to_vec(), place.clone());
            let step = move |env: env::Env, platform, config| async move {
                env.disk.write_atomic(Path::new("/key"), &key)?;
                let (access, options) = (crate::restores::archive_access(), (RecoveryGoal::default(), true));
                let restored = rebuild(&env, (platform, &config), &access, options, Some(&place));
                env::time::timeout(time, restored).await.map_err(|_| Error::unavailable("it was killed"))?
            };
            async move {
                let rebuilt = node.run_setup_step(step).await?;
                node.member = rebuilt.node;
                Ok(rebuilt)
            }
        });
        join_all(restores).await
    }
}
