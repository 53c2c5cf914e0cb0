//! The object workload: clients put, rename and delete objects and track their expected states (I-ACK, I-LIN,
//! I-CAS).
//!
//! Owns: the operations, and each object's possible states.
//! Knows nothing of: checking (`check`), faults.

mod object_client;
mod sighting;

use std::sync::Arc;

use client::{Blocks, Bucket, Cluster};
use env::Random;
use tokio::sync::watch;
use types::{Error, NamespaceName, Result};

use object_client::ObjectClient;
pub use sighting::{ObjectHistory, ObjectState, Sighting};

/// The workload's bucket.
const BUCKET: &str = "objects";

/// Clients, and their bucket.
pub struct Objects {
    object_clients: Vec<ObjectClient>,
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
        let object_client = |(client, cluster): (usize, Arc<Cluster>)| {
            let blocks = Arc::new(Blocks::new(cluster.clone()));
            let bucket = Arc::new(Bucket::of(cluster, blocks, id));
            ObjectClient::new((seed, client), bucket, Random::seeded(random.u64()), stop.clone())
        };
        Ok(Self { object_clients: clusters.into_iter().enumerate().map(object_client).collect() })
    }

    /// Runs the workload. Returns its observations, and the bucket for the final check.
    pub async fn run(self) -> Result<(ObjectHistory, Arc<Bucket>)> {
        let bucket = self.object_clients[0].bucket();
        let mut all = env::task::JoinSet::new();
        for object_client in self.object_clients {
            all.spawn(object_client.run());
        }
        let mut object_history = ObjectHistory::default();
        while let Some(one) = all.join_next().await {
            let one = one.map_err(|e| Error::internal(format!("a client failed: {e}")))?;
            object_history.sightings.extend(one.sightings);
            object_history.created.extend(one.created);
            object_history.attempted_keys.extend(one.attempted_keys);
            object_history.refused.extend(one.refused);
            object_history.known.extend(one.known);
        }
        Ok((object_history, bucket))
    }
}
