//! Heartbeats of all groups between two nodes, as one message.
//!
//! By default, each group would send heartbeats on its own schedule. The host instead triggers all its groups
//! at once and coalesces the messages to each replica within a few milliseconds, as well as the responses.

use std::sync::Weak;
use std::time::Duration;

use bytes::Bytes;
use env::time::{now, sleep_until, timeout};
use futures::future::{join, join_all};
use types::PartitionId;

use crate::codec;
use crate::limits::HEARTBEAT_TIMEOUT;
use crate::message::Append;
use crate::shared::Shared;

/// Sends heartbeats until the host is dropped.
pub async fn run(host: Weak<Shared>, period: Duration) {
    let mut next = now();
    loop {
        next = (next + period).max(now());
        sleep_until(next).await;
        let Some(groups) = host.upgrade().map(|host| host.groups()) else { return };
        let campaigns = Vec::from_iter(groups.iter().filter_map(|group| group.tick()));
        let leading = groups.into_iter().filter(|group| group.is_leader());
        let beats: Vec<_> = leading.map(|group| group.beat()).collect();
        // A stuck core must not delay the other groups' heartbeats.
        let _ = timeout(period / 4, join(join_all(beats), join_all(campaigns))).await;
    }
}

/// Handles each group's heartbeat independently; `None` for a group that rejects it.
pub async fn answer(host: &Shared, beats: Vec<(PartitionId, Append)>) -> Bytes {
    let answers = beats.into_iter().map(async |(group, append)| {
        let group = host.group(group)?;
        timeout(HEARTBEAT_TIMEOUT / 2, group.handle_append(append)).await.ok()?.ok()
    });
    codec::encode(&join_all(answers).await)
}
