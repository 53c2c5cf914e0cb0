//! A fixed number of commits on a healthy cluster: the repeatable workload whose instructions `tests/e2e/test_tools.py` counts.

use std::sync::Arc;

use bytes::Bytes;
use chunk::manifest::Manifest;
use client::health::{Complement, missing};
use client::{Cluster, Namespace};
use proto::namespace::{Attributes, Expect, Mode, NewContent, Op};
use sim::limits::FIRST_BACKUP_TIME;
use sim::trace::Trace;
use sim::world::{Shape, World};
use types::limits::SIM_CONNECT_TIMEOUT;
use types::{Error, NamespaceName, Path, Profile, Result};

pub const SEED: u64 = 1;
pub const SHAPE: Shape = Shape { nodes: 3, meta: 3, profile: Profile { k: 2, m: 1 }, pg_count: 16 };
/// Maximum number of status queries while waiting for all voters to be in place.
const STATUS_COUNT_MAX: u32 = 100;

/// Sends `requests` requests, one at a time, each of which creates `batch` small files.
pub fn run(requests: usize, batch: usize) -> Result<()> {
    env::task::run_simulated(SEED, async move {
        let mut world = World::new(SEED, SHAPE, &Trace::new(false));
        let (_, home) = start(&mut world).await?;
        for request in 0..requests {
            let create = |file| {
                let manifest = Manifest::inline(Bytes::copy_from_slice(&world.random.bytes::<128>()));
                Ok(Op::CommitVersion {
                    path: Path::parse(&format!("/file-{request:04}-{file:03}"))?,
                    expect: Expect::Absent,
                    content: NewContent::File { manifest, receipts: Vec::new() },
                    attributes: Attributes::default(),
                })
            };
            for done in home.apply_all(Mode::PerItem, (0..batch).map(create).collect::<Result<_>>()?).await? {
                done?;
            }
        }
        Ok(())
    })
}

pub async fn start(world: &mut World) -> Result<(Arc<Cluster>, Namespace)> {
    world.bootstrap().await?;
    let cluster = world.client(1).await?;
    for _ in 0..STATUS_COUNT_MAX {
        env::time::sleep(SIM_CONNECT_TIMEOUT / 10).await;
        if missing(&cluster.fetch_status().await?, Complement { nodes: 3, disks: 3, voters: 3 }).is_empty() {
            env::time::sleep(FIRST_BACKUP_TIME).await;
            return Ok((cluster.clone(), Namespace::open(cluster, &NamespaceName::parse("home")?).await?));
        }
    }
    Err(Error::unavailable("the cluster did not become healthy"))
}
