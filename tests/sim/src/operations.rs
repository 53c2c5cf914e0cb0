//! Counts what files cost a cluster's disks and its archive, which `tests/e2e/test_plan.py` compares with a plan.

use std::path::Path as LocalPath;

use client::Cluster;
use client::health::disk_report;
use env::time::{Duration, sleep};
use futures::stream::{StreamExt, TryStreamExt, iter};
use oracle::Session;
use proto::archive::ControlArchive;
use proto::archive::SetArchive;
use proto::disks::{ControlScrub, ScrubMode};
use serde_json::{Value, json};
use sim::limits::{ARCHIVE_LAG_MAX, NODE_TRANSFER_COUNT};
use sim::trace::Trace;
use sim::world::share::{ARCHIVE, Share};
use sim::world::{Shape, World};
use types::limits::{GC_PERIOD_DEFAULT, SIM_HEAL_PERIOD, SIM_HEAL_TIMEOUT};
use types::{Error, NamespaceName, Path, Profile, Result};

use crate::commits::SEED;

const DISK: &str = "/disk1";

/// Uploads, archives and downloads one file of each size.
pub fn count(nodes: u64, profile: Profile, sizes: Vec<usize>) -> Result<Value> {
    env::task::run_simulated(SEED, async move {
        let shape = Shape { nodes, meta: nodes, profile, pg_count: 64 };
        let (mut world, share) = (World::new(SEED, shape, &Trace::new(false)), Share::new(SEED));
        world.mount(&share);
        world.configure(|config| config.gc_period = GC_PERIOD_DEFAULT);
        world.bootstrap().await?;
        world.settle().await?;
        let admin = world.client(1).await?;
        admin.set_archive(&SetArchive { location: ARCHIVE.into(), ..Default::default() }).await?;
        catch_up(&admin).await?;
        for node in world.ids() {
            // A plan lists its sequential reading apart.
            admin.control_scrub(node, ControlScrub { disk: None, mode: Some(ScrubMode::Paused) }).await?;
        }
        let read_count = || -> u64 {
            world.ids().into_iter().map(|node| world.disk(node).read_count(LocalPath::new(DISK))).sum()
        };
        let (before, home) =
            (read_count(), Session::new(admin.clone(), &NamespaceName::parse("home")?).await?);
        let upload = async |(number, size): (usize, usize)| {
            let (path, mut noise) = (Path::parse(&format!("/{number}"))?, vec![0; size]);
            blake3::Hasher::new().update(&number.to_le_bytes()).finalize_xof().fill(&mut noise);
            let hash = blake3::hash(&noise);
            home.put(&path, None, noise.into()).await.map(|_| (path, hash))
        };
        let download = async |(path, hash): (Path, blake3::Hash)| {
            let found = home.read(home.namespace.open_version(&path, None).await?, None).await?;
            let changed = || Error::corrupt(format!("{path} came back changed"));
            (found.0 == *hash.as_bytes()).then_some(()).ok_or_else(changed)
        };
        let at_once = nodes as usize * NODE_TRANSFER_COUNT;
        let stored: Vec<_> = iter(sizes).enumerate().map(upload).buffered(at_once).try_collect().await?;
        catch_up(&admin).await?;
        iter(stored).map(download).buffered(at_once).try_collect::<()>().await?;
        let status = admin.fetch_status().await?;
        let disks = status.map.disks.keys().filter_map(|id| disk_report(&status, *id));
        Ok(json!({
            "writes": disks.map(|disk| disk.records).sum::<u64>(),
            "reads": read_count() - before,
            "objects": share.objects(&LocalPath::new(ARCHIVE).join("content")).len(),
        }))
    })
}

async fn catch_up(admin: &Cluster) -> Result<()> {
    let deadline = env::time::now() + SIM_HEAL_TIMEOUT;
    sleep(2 * ARCHIVE_LAG_MAX).await;
    while env::time::now() < deadline {
        let lag = admin.control_archive(ControlArchive::Show).await?.progress.content_lag_ms;
        if lag.is_some_and(|lag| Duration::from_millis(lag) < ARCHIVE_LAG_MAX) {
            return Ok(());
        }
        sleep(SIM_HEAL_PERIOD).await;
    }
    Err(Error::unavailable("the archive does not catch up"))
}
