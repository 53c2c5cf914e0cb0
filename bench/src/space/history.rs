//! Benchmarks paging through a long version history.

use bytes::Bytes;
use chunk::manifest::Manifest;
use proto::namespace::{Attributes, Expect, Freshness, ListVersions, Mode, NewContent, Op, View};
use types::limits::BATCH_OP_COUNT_MAX;
use types::{Result, VersionId};

use crate::context::{Bench, log_progress, path};
use crate::deployment::{Deployment, Kind};
use crate::figure::Figure;
use crate::percentiles::Percentiles;
use crate::session::Session;

/// Versions per page.
const PAGE_COUNT: u32 = 100;
/// Number of page requests.
const REQUEST_COUNT: u64 = 2000;

/// Requests pages from throughout a version history.
pub async fn measure(bench: &Bench) -> Result<Vec<Figure>> {
    let count = bench.plan.version_count;
    log_progress(format_args!("space: a history of {count} versions"));
    let deployment = Deployment::start(bench, Kind::Embedded).await?;
    let session = Session::open(&bench.env, &deployment.credentials()).await?;
    let file = path(&["history"])?;
    let save = |n: usize| {
        let manifest = Manifest::inline(Bytes::from(format!("version {n}")));
        let content = NewContent::File { manifest, receipts: Vec::new() };
        let attributes = Attributes::default();
        Op::CommitVersion { path: file.clone(), expect: Expect::Any, content, attributes }
    };
    for first in (0..count).step_by(BATCH_OP_COUNT_MAX) {
        let ops = (first..count.min(first + BATCH_OP_COUNT_MAX)).map(save).collect();
        for result in session.namespace.apply_all(Mode::Atomic, ops).await? {
            result?;
        }
    }
    let namespace = session.namespace.id();
    let partition = session.cluster.map().namespace_partition(namespace);
    let view = View { namespace, freshness: Freshness::Linearizable };
    let mut times = Vec::new();
    for n in 0..REQUEST_COUNT {
        let before = VersionId(n * 7919 % count as u64 + 1);
        let request = ListVersions { view, path: file.clone(), before: Some(before), limit: PAGE_COUNT };
        let started = env::time::now();
        session.cluster.ask(partition, &request).await?;
        times.push(started.elapsed().as_secs_f64() * 1e3);
    }
    deployment.stop().await;
    let Percentiles { p50, p99 } = Percentiles::of(times);
    let what = format!("a page of {PAGE_COUNT} of {count} versions");
    Ok(vec![
        Figure::new(format!("{what}, p50"), "ms", vec![p50]),
        Figure::new(format!("{what}, p99"), "ms", vec![p99]),
    ])
}
