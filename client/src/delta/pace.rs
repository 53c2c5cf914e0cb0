//! Makes a bulk download wait for the start times that the servers grant.
//!
//! Owns: asking in instalments, so that a large file does not hold up the others. Pacing is advisory: a
//! download proceeds if no server grants a start time.

use std::sync::atomic::Ordering;

use bytes::Bytes;
use chunk::manifest::ChunkRef;
use env::time::{self, Duration};
use proto::transfer::{DOWNLOAD_GRANT_SIZE_MAX, DownloadGrant, ScheduleDownload};
use tokio::sync::Mutex;

use super::context::TransferContext;
use super::remote::RemoteContent;
use crate::limits::{PACE_SIZE_MIN, PACE_WAIT_MAX};

/// A download's grants; `None` if it is exempt.
pub(super) struct Pace(Option<Mutex<Granted>>);

struct Granted {
    /// Number of bytes that may be read without asking.
    size_left: u64,
    /// Number of bytes that the download is expected to ask for.
    size_ahead: u64,
}

impl Pace {
    /// For a file of `size` bytes, of which the basis lacks `missing_size`.
    pub(super) fn new(size: u64, missing_size: u64) -> Self {
        Self((size > PACE_SIZE_MIN).then(|| Mutex::new(Granted { size_left: 0, size_ahead: missing_size })))
    }

    /// Waits until the chunk may be read.
    pub(super) async fn wait(&self, context: &TransferContext, remote: &RemoteContent, next: ChunkRef) {
        let Some(granted) = &self.0 else { return };
        let (mut granted, needed) = (granted.lock().await, u64::from(next.size));
        if granted.size_left < needed {
            let size = granted.size_ahead.clamp(needed - granted.size_left, DOWNLOAD_GRANT_SIZE_MAX.into());
            let _ = time::timeout(PACE_WAIT_MAX, wait_for_grant(context, remote, next, size as u32)).await;
            granted.size_left += size;
            granted.size_ahead = granted.size_ahead.saturating_sub(size);
        }
        granted.size_left -= needed;
    }
}

async fn wait_for_grant(context: &TransferContext, remote: &RemoteContent, next: ChunkRef, size: u32) {
    let ask = |chunk| async move {
        let question = ScheduleDownload { chunk, size, is_in_use: context.is_in_use.load(Ordering::Relaxed) };
        context.blocks.ask_holders(next.id, &question, Bytes::new()).await
    };
    while let Ok((grant, _)) = remote.with_ticket(next.id, ask).await {
        match grant {
            DownloadGrant::StartIn(0) => return,
            DownloadGrant::StartIn(ms) => return time::sleep(Duration::from_millis(ms.into())).await,
            DownloadGrant::AskAgainIn(ms) => time::sleep(Duration::from_millis(ms.into())).await,
        }
    }
}
