//! Tells the devices that follow a folder of its locks and alarms.

use access::Privilege;
use env::mutant::Mutant;
use env::time::{Duration, timeout};
use net::Caller;
use proto::accounts::login_slot;
use proto::notices::{AlarmNotice, FolderNews, NoticeUpdate, WatchFolder};
use proto::scopes::FetchScopes;
use raft::State;
use tree::namespace::{self, NoticeReader};
use types::{Error, Result};

use super::audit::author;
use super::core::Metaserver;
use super::lapsed_locks;
use super::streaming::Streaming;
use super::view::may;
use crate::limits::{READ_CATCH_UP_MS_MAX, SETTLE_TIME_MAX};

pub(super) async fn watch_folder(
    server: &Metaserver,
    streaming: &Streaming,
    caller: &Caller,
    request: WatchFolder,
) -> Result<FolderNews> {
    let WatchFolder { follow, top, seen, applied } = request;
    let id = follow.pull.namespace;
    // If the slot is elsewhere by now, the asking node learns that from the map, and asks again.
    if let Some((partition, index)) = applied
        && partition == server.partition_of(id)
        && !Mutant::CheckBehindFeed.is_planted()
    {
        let caught_up =
            server.group(partition)?.wait_applied(index, Duration::from_millis(READ_CATCH_UP_MS_MAX)).await;
        caught_up
            .map_err(|_| Error::stale_epoch(format!("node {} is behind: ask another voter", server.node)))?;
    }
    Box::pin(lapsed_locks::end(server, id)).await;
    let device = caller.pass.as_ref().map(|pass| pass.device);
    let (reader, viewer, clock) =
        (NoticeReader { author: author(caller), device, seen }, caller.clone(), server.env.clock.clone());
    let read = move |state: &State| {
        let is_owner = || may(state, &viewer, id, Privilege::Own, clock.agreed());
        // By the clock that dates commands.
        namespace::folder_notices(state, (id, top), &reader, is_owner, clock.wall())
    };
    let has_news = |update: &NoticeUpdate| update.seen != seen;
    let (journal, mut notices) = streaming.follow_until(caller, follow, read, has_news).await?;
    if let Some(changed) = notices.changed.as_mut().filter(|changed| !changed.alarms.is_empty()) {
        Box::pin(name_devices(server, caller, &mut changed.alarms)).await;
    }
    Ok(FolderNews { journal, notices })
}

/// Names the caller's own devices. An alarm does not wait for the partition that knows them.
async fn name_devices(server: &Metaserver, caller: &Caller, alarms: &mut [AlarmNotice]) {
    let Some(login) = caller.pass.as_ref().map(|pass| &pass.login) else { return };
    let question = FetchScopes(login.clone());
    if let Ok(Ok(account)) = timeout(SETTLE_TIME_MAX, server.ask_slot(login_slot(login), &question)).await {
        for notice in alarms {
            notice.device_name = account.find(notice.alarm.device).map(|device| device.name.clone());
        }
    }
}
