//! The object workload: clients put, rename and delete objects and track their expected states (I-ACK, I-LIN,
//! I-CAS).
//!
//! Owns: the operations, and each object's possible states.
//! Knows nothing of: checking (`check`), faults.

mod keeper;
mod sighting;

use std::sync::Arc;

use client::{Blocks, Bucket, Cluster};
use env::Random;
use tokio::sync::watch;
use types::{Error, NamespaceName, Result};

use keeper::Keeper;
pub use sighting::{Handled, ObjectState, Sighting};

/// The workload's bucket.
const BUCKET: &str = "objects";

/// Clients, and their bucket.
pub struct Objects {
    keepers: Vec<Keeper>,
}

impl Objects {
    /// Sets up the clients, the first of which creates the bucket. They run until `stop` returns true.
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

    /// Runs the workload. Returns its observations, and the bucket for the final check.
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
