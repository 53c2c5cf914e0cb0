//! Clients that store, move and remove objects of a bucket, and what they know of each afterwards (I-ACK, I-LIN, I-CAS).
//!
//! Owns: what is done with objects, and what each may be from then on.
//! Knows nothing of: what that proves (`check`), faults.

mod keeper;
mod sighting;

use std::sync::Arc;

use client::{Blocks, Bucket, Cluster};
use env::Random;
use tokio::sync::watch;
use types::{Error, NamespaceName, Result};

use keeper::Keeper;
pub use sighting::{Handled, ObjectState, Sighting};

/// Where the objects are.
const BUCKET: &str = "objects";

/// Clients, and their bucket.
pub struct Objects {
    keepers: Vec<Keeper>,
}

impl Objects {
    /// One client for each of these; the first creates the bucket. They go on until `stop` says true.
    pub async fn prepare(
        clusters: Vec<Arc<Cluster>>,
        random: &Random,
        stop: watch::Receiver<bool>,
    ) -> Result<Self> {
        let first = clusters.first().ok_or_else(|| Error::invalid("a bucket needs a client"))?;
        let id = first.create_bucket(&NamespaceName::parse(BUCKET)?, Vec::new()).await?;
        let seed = random.u64();
        let keeper = |(client, cluster): (usize, Arc<Cluster>)| {
            let blocks = Arc::new(Blocks::new(cluster.clone()));
            let bucket = Arc::new(Bucket::of(cluster, blocks, id));
            Keeper::new((seed, client), bucket, Random::seeded(random.u64()), stop.clone())
        };
        Ok(Self { keepers: clusters.into_iter().enumerate().map(keeper).collect() })
    }

    /// Works until the end. Returns what was seen, and the bucket to look at then.
    pub async fn run(self) -> Result<(Handled, Arc<Bucket>)> {
        let bucket = self.keepers[0].bucket();
        let mut all = env::task::JoinSet::new();
        for keeper in self.keepers {
            all.spawn(keeper.run());
        }
        let mut handled = Handled::default();
        while let Some(one) = all.join_next().await {
            let one = one.map_err(|e| Error::internal(format!("a client failed: {e}")))?;
            handled.sightings.extend(one.sightings);
            handled.created.extend(one.created);
            handled.wanted.extend(one.wanted);
            handled.refused.extend(one.refused);
            handled.known.extend(one.known);
        }
        Ok((handled, bucket))
    }
}
