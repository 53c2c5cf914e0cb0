//! Requests that span a namespace and the shared folders nested in it. Each of those is authorized on its own.

use access::Privilege;
use net::Caller;
use proto::drive::{CheckMove, DiscardedPage, ListDiscarded, ListVolumes, Locate, Located, VolumePage};
use proto::forwards::CheckPlaces;
use proto::locks::{ListLocks, LockList};
use proto::namespace::{Freshness, ListOwnChanges, Record, View};
use proto::stamps::{FolderRights, FolderStamps, StampFolders};
use raft::State;
use tree::namespace;
use types::limits::{BATCH_OP_COUNT_MAX, LIST_PAGE_COUNT_MAX};
use types::{NamespaceId, Result};

use super::core::Metaserver;
use super::guests::link_of;
use super::index::check_count;
use super::lapsed_locks;
use super::view::{Subject, may};

/// Decides which further namespaces a read may reveal.
type MaySee<'a> = &'a dyn Fn(NamespaceId) -> Result<bool>;

async fn read<T: Send + 'static>(
    server: &Metaserver,
    caller: &Caller,
    view: impl Into<Subject> + Send,
    question: impl Fn(&State, MaySee<'_>) -> Result<T> + Send + Sync + 'static,
) -> Result<T> {
    let (viewer, now) = (caller.clone(), server.env.clock.agreed());
    let question =
        move |state: &State, _| question(state, &|id| may(state, &viewer, id, Privilege::See, now));
    server.ask_namespace(caller, Privilege::See, view, question).await
}

pub(super) async fn list_volumes(
    server: &Metaserver,
    caller: &Caller,
    request: ListVolumes,
) -> Result<VolumePage> {
    let request = ListVolumes { with_history: request.with_history && link_of(caller).is_none(), ..request };
    read(server, caller, request.view, move |state, may_see| {
        namespace::list_volumes(state, &request, may_see)
    })
    .await
}

pub(super) async fn list_discarded(
    server: &Metaserver,
    caller: &Caller,
    request: ListDiscarded,
) -> Result<DiscardedPage> {
    read(server, caller, Subject::History(request.view), move |state, may_see| {
        namespace::list_discarded(state, &request, may_see)
    })
    .await
}

pub(super) async fn locate(server: &Metaserver, caller: &Caller, request: Locate) -> Result<Located> {
    let Locate { view, inode } = request;
    read(server, caller, view, move |state, may_see| {
        namespace::locate_in_drive(state, view.namespace, inode, may_see)
    })
    .await
}

pub(super) async fn check_move(server: &Metaserver, caller: &Caller, request: CheckMove) -> Result<bool> {
    let CheckMove { source, target } = request;
    let (mover, now) = (caller.clone(), server.env.clock.agreed());
    let check = move |state: &State, _| {
        Ok(source.slot() == target.slot()
            && may(state, &mover, source, Privilege::Edit, now)?
            && may(state, &mover, target, Privilege::Edit, now)?
            && namespace::can_move(state, source, target)?)
    };
    let view = View { namespace: source, freshness: Freshness::Linearizable };
    server.ask_namespace(caller, Privilege::See, view, check).await
}

pub(super) async fn check_places(
    server: &Metaserver,
    caller: &Caller,
    request: CheckPlaces,
) -> Result<Vec<bool>> {
    let CheckPlaces { namespace: id, paths, .. } = request;
    check_count(paths.len(), BATCH_OP_COUNT_MAX)?;
    let (view, now) = (View { namespace: id, freshness: Freshness::Linearizable }, server.env.clock.wall());
    let check = move |state: &State, _| {
        paths.iter().map(|path| namespace::is_vacated(state, id, path, now)).collect()
    };
    server.ask_namespace(caller, Privilege::See, view, check).await
}

pub(super) async fn list_locks(server: &Metaserver, caller: &Caller, request: ListLocks) -> Result<LockList> {
    lapsed_locks::end(server, request.view.namespace).await;
    // By the clock that dates commands.
    let now = server.env.clock.wall();
    read(server, caller, request.view, move |state, _| namespace::list_locks(state, &request, now)).await
}

pub(super) async fn stamp_folders(
    server: &Metaserver,
    caller: &Caller,
    request: StampFolders,
) -> Result<FolderStamps> {
    check_count(request.names.len(), LIST_PAGE_COUNT_MAX)?;
    let (viewer, now) = (caller.clone(), server.env.clock.agreed());
    read(server, caller, request.view, move |state, may_see| {
        let rights_in = |id| {
            let may = |privilege| may(state, &viewer, id, privilege, now);
            let rights =
                FolderRights { can_edit: may(Privilege::Edit)?, can_manage: may(Privilege::Manage)? };
            Ok(may_see(id)?.then_some(rights))
        };
        namespace::stamp_folders(state, &request, &rights_in)
    })
    .await
}

pub(super) async fn list_own_changes(
    server: &Metaserver,
    caller: &Caller,
    request: ListOwnChanges,
) -> Result<Vec<Record>> {
    let view = View { namespace: request.namespace, freshness: Freshness::Linearizable };
    let device = caller.pass.as_ref().map(|pass| pass.device);
    let list = move |state: &State, _: MaySee<'_>| {
        device.map_or(Ok(Vec::new()), |device| namespace::list_own_changes(state, request, device))
    };
    read(server, caller, view, list).await
}
