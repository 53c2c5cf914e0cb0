//! One file stored and read on a healthy cluster: the repeatable workload for counting instructions per byte.

use std::sync::Arc;

use bytes::Bytes;
use client::{Blocks, Bucket};
use futures::{TryStreamExt, stream};
use proto::buckets::Span;
use proto::objects::{Condition, Details, ObjectOp};
use sim::trace::Trace;
use sim::world::World;
use types::limits::{KIB, MIB};
use types::{Error, ObjectKey, Result};

use crate::commits::{SEED, SHAPE, start};

/// Local: enough for a hundred chunks, and seconds under a profiler.
const MIB_MAX: usize = 32;
/// What a web server reads at once.
const PIECE_SIZE: usize = 64 * KIB;

/// Stores `mib` MiB that do not compress, and reads them `reads` times.
pub fn run(mib: usize, reads: usize) -> Result<()> {
    env::task::run_simulated(SEED, async move {
        let mut world = World::new(SEED, SHAPE, &Trace::new(false));
        let (cluster, home) = start(&mut world).await?;
        let bucket = Arc::new(Bucket::of(cluster.clone(), Arc::new(Blocks::new(cluster)), home.id()));
        let (key, size) = (ObjectKey::parse("file")?, mib.min(MIB_MAX) * MIB);
        // As much noise for every size, so that making it cancels out.
        let mut noise = vec![0; MIB_MAX * MIB];
        blake3::Hasher::new().finalize_xof().fill(&mut noise);
        let noise = Bytes::from(noise);
        let pieces = (0..size).step_by(PIECE_SIZE).map(|start| Ok(noise.slice(start..start + PIECE_SIZE)));
        let content = bucket.store(size as u64, stream::iter(pieces)).await?;
        let (condition, about) = (Condition::default(), Details::default());
        bucket.apply(ObjectOp::Put { key: key.clone(), condition, content, about }).await?;
        for _ in 0..reads {
            let pieces = bucket.read(bucket.open(&key, None, Span::Range(0, u64::MAX)).await?, None);
            if pieces.try_fold(0, async |count, bytes| Ok(count + bytes.len())).await? != size {
                return Err(Error::corrupt("the file came back with another size"));
            }
        }
        Ok(())
    })
}
