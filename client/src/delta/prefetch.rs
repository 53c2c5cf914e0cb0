//! Follows the announcements of a running upload (decision 0060).

use std::sync::Arc;

use env::File;
use futures::future::BoxFuture;
use proto::streaming::{Announced, ListAnnounced};
use types::{ErrorKind, Result};

use super::context::TransferContext;
use super::fetch::fetch_listed;
use crate::cluster::Cluster;
use crate::limits::ANNOUNCEMENT_PAUSE;

/// Stops only between pages, so that no chunk is downloaded twice.
pub(super) async fn prefetch(
    context: &TransferContext,
    mut question: ListAnnounced,
    target: Arc<dyn File>,
    mut stop: BoxFuture<'static, ()>,
) -> Result<()> {
    loop {
        let page = tokio::select! {
            biased;
            () = &mut stop => return Ok(()),
            page = next_page(&context.cluster, &question) => page,
        };
        let Announced { chunks, next } = match page {
            Err(e) if e.kind() == ErrorKind::NotFound => return Ok(()),
            page => page?,
        };
        fetch_listed(context, chunks, target.clone()).await?;
        question.first = next;
    }
}

async fn next_page(cluster: &Cluster, question: &ListAnnounced) -> Result<Announced> {
    loop {
        let page = cluster.ask(question.namespace.slot(), question).await?;
        if !page.chunks.is_empty() {
            return Ok(page);
        }
        env::time::sleep(ANNOUNCEMENT_PAUSE).await;
    }
}
