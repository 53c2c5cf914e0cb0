//! Keeps each drive whole, and where its owner's mount is: in their files, in their trash, or gone (decision 0092).
//!
//! The drive's leader asks where the mount is, so a message that is lost, late or repeated does no harm. Whoever moves a
//! mount tells it to ask, and it asks by itself from time to time.

use std::collections::BTreeMap;
use std::sync::Arc;

use access::{Action, authorize};
use env::time::Instant;
use net::Caller;
use proto::accounts::login_slot;
use proto::command::NamespaceCommand;
use proto::gifts::{DriveChange, DriveSeat, FindMount, FollowMount, MountPlace};
use proto::scopes::FetchScopes;
use raft::{Group, State};
use tokio::sync::Mutex;
use tracing::debug;
use tree::namespace;
use types::{ErrorKind, InodeId, NamespaceId, PartitionId, Result, Slot};

use super::core::Metaserver;
use super::revocations::Revoker;
use crate::limits::{
    DRIVE_CHECK_PERIOD, DRIVE_PAGE_PAUSE, DRIVE_RECHECK_PERIOD, FOLLOWING_COUNT_MAX, MIGRATION_CHECK_PERIOD,
};

/// Serves the drives of the partitions that this node leads.
#[derive(Debug)]
pub(super) struct Seats {
    server: Arc<Metaserver>,
    revoker: Arc<Revoker>,
    /// Held for a drive, so that an earlier answer about its mount is not applied after a later one.
    following: [Mutex<()>; FOLLOWING_COUNT_MAX],
}

impl Seats {
    pub(super) fn new(server: Arc<Metaserver>, revoker: Arc<Revoker>) -> Self {
        Self { server, revoker, following: Default::default() }
    }

    /// Returns once no replica lets anyone into a drive that is in the trash.
    pub(super) async fn follow_mount(&self, caller: &Caller, FollowMount(drive): FollowMount) -> Result<()> {
        authorize(caller.who(), Action::ActAsNode)?;
        self.follow(drive, true).await
    }

    /// With `insists`, it repeats what an attempt that has changed the drive may have left undone.
    async fn follow(&self, drive: NamespaceId, insists: bool) -> Result<()> {
        let (server, partition) = (&*self.server, self.server.partition_of(drive));
        let _alone = self.following[usize::from(drive.slot().number()) % FOLLOWING_COUNT_MAX].lock().await;
        let read = move |state: &State| namespace::drive_seat(state, drive);
        let Some(before) = server.read_newest(&server.group(partition)?, read).await? else { return Ok(()) };
        let Some((mount, place)) = self.look_for_mount(&before).await? else { return Ok(()) };
        let is_settled = match place {
            MountPlace::Live => !before.is_trashed && before.seat == Some(mount),
            MountPlace::Trashed => before.is_trashed,
            MountPlace::Aside => true,
            MountPlace::Gone => false,
        };
        if !is_settled {
            match change(server, DriveChange::Follow { before, mount, place }).await {
                Err(e) if !e.is_transient() => debug!(%drive, "a drive stays in the trash: {e}"),
                done => done?,
            }
        }
        if place == MountPlace::Trashed && (insists || !is_settled) {
            self.revoker.fence_replicas(partition).await?;
        }
        Ok(())
    }

    /// The mount that a drive follows, unless that has left and its owner's home has another.
    async fn look_for_mount(&self, before: &DriveSeat) -> Result<Option<(InodeId, MountPlace)>> {
        let (drive, owner) = (before.drive, &before.owner);
        let account = match self.server.ask_slot(login_slot(owner), &FetchScopes(owner.clone())).await {
            // An administrator can name an owner who has no account.
            Err(e) if e.kind() == ErrorKind::NotFound => return Ok(None),
            account => account?,
        };
        let Some(home) = account.home else { return Ok(None) };
        let mut found = None;
        for known in before.seat.map(Some).into_iter().chain([None]) {
            let question = FindMount { drive, home, known };
            found = self.server.ask_slot(question.slot(), &question).await?.or(found);
            if matches!(found, Some((_, MountPlace::Live))) {
                break;
            }
        }
        Ok(found)
    }

    /// Checks each partition when this node begins to lead it, and then from time to time.
    pub(super) async fn run(self: Arc<Self>) {
        let mut due = BTreeMap::<PartitionId, Instant>::new();
        while !self.server.is_retired() {
            let led = self.server.led_trees();
            due.retain(|id, at| env::time::now() < *at && led.iter().any(|group| group.id() == *id));
            for group in led {
                if self.server.is_retired() || due.contains_key(&group.id()) {
                    continue;
                }
                let pause = match self.check(&group).await {
                    Ok(()) => DRIVE_CHECK_PERIOD,
                    Err(e) => {
                        debug!(partition = %group.id(), "the drives will be checked again: {e}");
                        DRIVE_RECHECK_PERIOD
                    }
                };
                due.insert(group.id(), env::time::now() + pause);
            }
            env::time::sleep(MIGRATION_CHECK_PERIOD).await;
        }
    }

    /// Earlier releases have left folders in those of other owners, and a restore can bring one back at any time.
    async fn check(&self, group: &Arc<Group>) -> Result<()> {
        let (server, mut after, mut outcome) = (&*self.server, None, Ok(()));
        loop {
            let (strays, drives, next) = server.read_newest(group, move |state| page(state, after)).await?;
            for id in strays {
                match change(server, DriveChange::Part(id)).await {
                    Err(e) if !e.is_transient() => {
                        debug!(%id, "a folder stays in that of another owner: {e}")
                    }
                    done => done?,
                }
            }
            for drive in drives {
                outcome = outcome.and(self.follow(drive, false).await);
            }
            if next.is_none() || server.is_retired() {
                return outcome;
            }
            after = next;
            env::time::sleep(DRIVE_PAGE_PAUSE).await;
        }
    }
}

/// Of a page of namespaces: the strays, the drives with those that are about to be, and the cursor.
fn page(
    state: &State,
    after: Option<NamespaceId>,
) -> Result<(Vec<NamespaceId>, Vec<NamespaceId>, Option<NamespaceId>)> {
    let listed = namespace::list_heads(state, after)?;
    let ids = Vec::from_iter(listed.heads.into_iter().map(|(id, _)| id));
    let strays = namespace::list_strays(state, &ids)?;
    let mut drives = strays.clone();
    for id in ids {
        drives.extend(namespace::drive_seat(state, id)?.map(|seat| seat.drive));
    }
    Ok((strays, drives, listed.next))
}

pub(super) async fn find_mount(
    server: &Metaserver,
    caller: &Caller,
    question: FindMount,
) -> Result<Option<(InodeId, MountPlace)>> {
    authorize(caller.who(), Action::ActAsNode)?;
    let group = server.group(server.map().tree_partition(question.slot()))?;
    let read = move |state: &State| {
        let found = namespace::find_mount(state, question)?;
        Ok((found, found.map_or(Ok(true), |(mount, _)| namespace::is_seat(state, mount))?))
    };
    let (found, is_seat) = server.read_newest(&group, read).await?;
    if let (Some((mount, MountPlace::Live)), false) = (found, is_seat) {
        change(server, DriveChange::Seat { mount, drive: question.drive, is_live: true }).await?;
    }
    Ok(found)
}

/// Lets the drives follow whose mounts in a slot have left a tree or returned. For that slot's leader.
pub(super) async fn tell_drives(server: &Metaserver, slot: Slot) -> Result<()> {
    let group = server.group(server.map().tree_partition(slot))?;
    while let Some((mount, drive, is_live)) = group.read(|state| namespace::moved_seats(state, slot))?.pop() {
        server.ask_slot(drive.slot(), &FollowMount(drive)).await?;
        change(server, DriveChange::Seat { mount, drive, is_live }).await?;
    }
    Ok(())
}

/// Tells a namespace that its owner may have a mount of it now. Otherwise it finds out by itself.
pub(super) async fn offer_seat(server: &Metaserver, drive: NamespaceId) {
    if let Err(e) = server.ask_slot(drive.slot(), &FollowMount(drive)).await {
        debug!(%drive, "a drive will look for its mount later: {e}");
    }
}

async fn change(server: &Metaserver, change: DriveChange) -> Result<()> {
    server.propose(server.map().tree_partition(change.slot()), NamespaceCommand::Drive(change)).await
}
