//! Keeps a shared folder in its members' files when it moves to another owner.

use std::collections::BTreeSet;

use access::Privilege;
use net::Caller;
use proto::accounts::login_slot;
use proto::forwards::FollowFolder;
use proto::namespace::{Expect, Freshness, Mode, NewContent, Op, Stat, View, WriteNamespace, mount_target};
use proto::scopes::FetchScopes;
use proto::shares::{ListAccess, ListMounts};
use raft::State;
use tree::namespace;
use types::{Error, Login, NamespaceId, Path, Principal, RequestId, Result};

use super::core::Metaserver;
use super::{forwards, people};
use crate::limits::FOLLOW_COUNT_MAX;

pub(super) async fn follow_folder(
    server: &Metaserver,
    caller: &Caller,
    request: FollowFolder,
) -> Result<Option<Login>> {
    let FollowFolder { old, new, after, .. } = request;
    let tenant = server.authorize_newest(caller, old, Privilege::Manage).await?.tenant;
    let group = server.group(server.partition_of(old))?;
    let copy =
        server.read_newest(&group, move |state: &State| namespace::forward_of_folder(state, old)).await?;
    let root = Stat { view: newest(new), path: Path::root() };
    if copy.is_none() || copy != Some(server.ask_slot(new.slot(), &root).await?.entry.inode) {
        return Err(Error::invalid(format!("shared folder {old} has not moved to {new}")));
    }
    if after.is_none() {
        forwards::pass_marks_on(server, old, new).await?;
    }

    let access = server.ask_slot(new.slot(), &ListAccess { namespace: new }).await?;
    let named =
        access.grants.into_iter().map(|grant| grant.who).chain(Principal::parse(&access.owner)).collect();
    let members = people::expand_groups(server, tenant, named).await?;
    let left = BTreeSet::from_iter(members.into_iter().filter(|login| Some(login) > after.as_ref()));
    let page =
        Vec::from_iter(left.iter().take(FOLLOW_COUNT_MAX).map(|login| remount(server, login, old, new)));
    // A member whose mount cannot be changed, as in a locked folder, is told to add the folder again.
    match futures::future::join_all(page).await.into_iter().filter_map(Result::err).find(Error::is_transient)
    {
        Some(error) => Err(error),
        None => Ok(left.into_iter().nth(FOLLOW_COUNT_MAX - 1)),
    }
}

async fn remount(server: &Metaserver, login: &Login, old: NamespaceId, new: NamespaceId) -> Result<()> {
    let account = server.ask_slot(login_slot(login), &FetchScopes(login.clone())).await?;
    let Some(home) = account.home else { return Ok(()) };
    let (slot, view) = (home.slot(), newest(home));
    let mut mounts = server.ask_slot(slot, &ListMounts { view }).await?.mounts;
    mounts.retain(|(target, _)| *target == old);
    for (_, path) in mounts {
        let entry = server.ask_slot(slot, &Stat { view, path: path.clone() }).await?.entry;
        if entry.mount() != Some(old) {
            continue;
        }
        // As a new entry, so that devices send no unsent work to its new readers.
        let content = NewContent::Symlink { target: mount_target(new) };
        let ops = vec![
            Op::Remove { path: path.clone(), expect: Expect::Inode(entry.inode), recursive: false },
            Op::CommitVersion { path, expect: Expect::Absent, content, attributes: entry.attributes },
        ];
        let request = RequestId(server.env.random.bytes());
        server.ask_slot(slot, &WriteNamespace { namespace: home, request, mode: Mode::Atomic, ops }).await?;
    }
    Ok(())
}

fn newest(namespace: NamespaceId) -> View {
    View { namespace, freshness: Freshness::Linearizable }
}
