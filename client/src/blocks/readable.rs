//! The batched requests with which an upload uses content that its sender can read.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use net::Request;
use proto::lookalikes::{FileLook, FindLookalikes, LOOKALIKE_QUESTION_COUNT_MAX};
use proto::pictures::IndexedFile;
use proto::seal::Receipt;
use proto::transfer::TicketedChunk;
use types::limits::LEADER_ATTEMPT_TIMEOUT;
use types::{ChunkId, NamespaceId, Result};

use super::{Blocks, HeldTicket, PIN_LIMITS, Upload};
use crate::batch::{BatchLimits, Batcher};
use crate::cluster::Cluster;
use crate::limits::SEARCH_TIMEOUT;

impl Blocks {
    /// Readable files that may have the content of one that is going to `namespace`.
    pub(crate) async fn find_lookalikes(
        &self,
        namespace: NamespaceId,
        file: FileLook,
    ) -> Result<Vec<IndexedFile>> {
        let start = || {
            let (cluster, home) = (self.cluster.clone(), self.home);
            let limits = BatchLimits { count_max: LOOKALIKE_QUESTION_COUNT_MAX, ..PIN_LIMITS };
            Batcher::start(limits, move |wanted| find_lookalikes(cluster.clone(), home, wanted))
        };
        self.lookalikes.get_or_init(start).call((namespace, file), size_of::<Upload>()).await
    }

    /// Exchanges a ticket for a receipt. `None` if the nearest region lacks the chunk, which an upload then repairs.
    pub(crate) async fn refer_nearby(
        &self,
        TicketedChunk { id, ticket }: TicketedChunk,
    ) -> Result<Option<Receipt>> {
        let start = || {
            let blocks = Arc::new(Self::new(self.cluster.clone()));
            Batcher::start(PIN_LIMITS, move |held| refer(blocks.clone(), held))
        };
        self.referrals.get_or_init(start).call((id, ticket), size_of::<HeldTicket>()).await
    }
}

async fn find_lookalikes(
    cluster: Arc<Cluster>,
    home: Option<NamespaceId>,
    wanted: Vec<Upload>,
) -> Result<Vec<Result<Vec<IndexedFile>>>> {
    let mut found = vec![Ok(Vec::new()); wanted.len()];
    for namespace in BTreeSet::from_iter(wanted.iter().map(|(namespace, _)| *namespace)) {
        let places = Vec::from_iter((0..wanted.len()).filter(|at| wanted[*at].0 == namespace));
        let files = places.iter().map(|at| wanted[*at].1).collect();
        let request = Request::of(&FindLookalikes { namespace, home, files }, Bytes::new());
        // Somebody may be allowed to add files there, but not to see any.
        let Ok(reply) = cluster.call_any(request, SEARCH_TIMEOUT).await else { continue };
        places.into_iter().zip(reply.answer::<FindLookalikes>()?).for_each(|(at, same)| found[at] = Ok(same));
    }
    Ok(found)
}

async fn refer(blocks: Arc<Blocks>, held: Vec<HeldTicket>) -> Result<Vec<Result<Option<Receipt>>>> {
    let (cluster, map) = (&blocks.cluster, blocks.cluster.map());
    let region = map.stores_near(cluster.region())[0].region;
    let ask = cluster.ask_index(|| blocks.receipts_in(region, held.clone()));
    // If this region's index is down, the chunks are uploaded, which any region can serve.
    let known: BTreeMap<ChunkId, Option<Receipt>> = match map.has_regions() {
        true => env::time::timeout(LEADER_ATTEMPT_TIMEOUT, ask).await.unwrap_or(Ok(BTreeMap::new()))?,
        false => ask.await?,
    };
    Ok(held.iter().map(|(id, _)| Ok(known.get(id).copied().flatten())).collect())
}
