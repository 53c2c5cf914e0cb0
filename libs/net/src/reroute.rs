//! Restarts requests that name a tree partition when slots move.

use std::pin::pin;
use std::sync::Arc;

use futures::FutureExt;
use futures::future::{Either, select};
use proto::map::ClusterMap;
use tokio::sync::watch;

/// Runs `read`, and starts it over whenever the map reassigns a tree slot. It must be safe to cancel.
pub async fn rerouted<F: Future>(
    mut maps: watch::Receiver<Arc<ClusterMap>>,
    read: impl Fn() -> F,
) -> F::Output {
    loop {
        let before = maps.borrow().clone();
        let moved = maps.wait_for(|map| map.tree != before.tree).map(|found| found.is_ok());
        match select(pin!(read()), pin!(moved)).await {
            Either::Left((answer, _)) => return answer,
            Either::Right((false, read)) => return read.await,
            Either::Right((true, _)) => {}
        }
    }
}
