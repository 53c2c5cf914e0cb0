//! Requests about the folders that an app which syncs by path may write into (I-READERS).

use std::sync::Arc;

use access::{Action, authorize};
use net::Caller;
use proto::audit::Actor;
use proto::drive::{DriveMount, ListVolumes};
use proto::known::{
    AllowApp, FetchKnown, KnownChange, KnownFolders, ListWaitingApps, NoteKnown, Pairing, SyncingApp,
    WaitingApp,
};
use proto::namespace::{Freshness, View};
use proto::people::PeopleChange;
use proto::seen::Seen;
use raft::{Group, State};
use tree::namespace;
use types::limits::MOUNT_DEPTH_MAX;
use types::{ErrorKind, NamespaceId, Path, Result};

use super::audit::actor;
use super::core::Metaserver;

pub(super) async fn fetch(
    server: &Metaserver,
    caller: &Caller,
    FetchKnown(app): FetchKnown,
) -> Result<KnownFolders> {
    authorize(caller.who(), Action::ActAsNode)?;
    let group = server.group(server.login_partition(&app.login))?;
    server.read_newest(&group, move |state: &State| namespace::known_folders(state, app.device)).await
}

pub(super) async fn note(
    server: &Metaserver,
    caller: &Caller,
    NoteKnown(app, edits): NoteKnown,
) -> Result<()> {
    authorize(caller.who(), Action::ActAsNode)?;
    change(server, actor(caller), app, KnownChange::Note(edits)).await
}

pub(super) async fn list_waiting(
    server: &Metaserver,
    caller: &Caller,
    ListWaitingApps(login): ListWaitingApps,
) -> Result<Vec<WaitingApp>> {
    authorize(caller.who(), Action::ActForAccount(&login))?;
    let group = server.group(server.login_partition(&login))?;
    server.read_newest(&group, move |state: &State| namespace::waiting_apps(state, &login)).await
}

pub(super) async fn allow(server: &Metaserver, caller: &Caller, AllowApp(app, path): AllowApp) -> Result<()> {
    authorize(caller.who(), Action::ActForAccount(&app.login))?;
    change(server, actor(caller), app, KnownChange::Allow(path)).await
}

async fn change(server: &Metaserver, by: Actor, app: SyncingApp, change: KnownChange) -> Result<()> {
    let partition = server.login_partition(&app.login);
    server.change_people(partition, by, PeopleChange::ChangeKnown(app, change)).await.map(drop)
}

/// Approves the credentials of earlier releases for the folders that they have now.
pub(super) async fn migrate(server: &Metaserver, group: &Arc<Group>) -> Result<()> {
    let apps = server.read_newest(group, |state: &State| namespace::unmigrated_apps(state)).await?;
    for (app, top) in apps {
        let seen = Seen(server.env.clock.wall());
        let folders = shared_folders(server, top).await?.into_iter();
        let pairs = folders.map(|(path, namespace)| (path, Pairing { namespace, seen })).collect();
        let by = Actor { who: format!("node/{}", server.node), from: None };
        match change(server, by, app, KnownChange::Migrate(pairs)).await {
            // It was signed out meanwhile.
            Err(e) if e.kind() == ErrorKind::NotFound => {}
            done => done?,
        }
    }
    Ok(())
}

/// Those of a drive, at any depth. An approval opens none of them that the app's owner cannot open.
async fn shared_folders(server: &Metaserver, top: NamespaceId) -> Result<Vec<(Path, NamespaceId)>> {
    let (mut found, mut waiting) = (Vec::new(), vec![(Path::root(), vec![top])]);
    while let Some((at, trail)) = waiting.pop() {
        let Some(&id) = trail.last() else { continue };
        for mount in mounts_in(server, id).await? {
            let Ok(path) = at.concat(&mount.path) else { continue };
            if mount.volume.is_none() && !trail.contains(&mount.target) && trail.len() < MOUNT_DEPTH_MAX {
                waiting.push((path.clone(), [&trail[..], &[mount.target]].concat()));
            }
            found.push((path, mount.target));
        }
    }
    Ok(found)
}

/// Empty for a folder that is gone.
async fn mounts_in(server: &Metaserver, namespace: NamespaceId) -> Result<Vec<DriveMount>> {
    let (view, mut mounts, mut after) =
        (View { namespace, freshness: Freshness::Linearizable }, Vec::new(), None);
    loop {
        let question = ListVolumes { view, under: Path::root(), with_history: false, after };
        let page = match server.ask_slot(namespace.slot(), &question).await {
            Err(e) if [ErrorKind::NotFound, ErrorKind::Denied, ErrorKind::Invalid].contains(&e.kind()) => {
                return Ok(mounts);
            }
            page => page?,
        };
        mounts.extend(page.mounts);
        after = page.next;
        if after.is_none() {
            return Ok(mounts);
        }
    }
}
