//! Keeps a shared folder in its members' files when it moves to another owner.

use std::collections::BTreeSet;

use proto::accounts::login_slot;
use proto::namespace::{Expect, Freshness, Mode, NewContent, Op, Stat, View, WriteNamespace, mount_target};
use proto::scopes::FetchScopes;
use proto::shares::{ListAccess, ListMounts};
use types::{Error, Login, NamespaceId, Principal, RequestId, Result, TenantId};

use super::core::Metaserver;
use super::{forwards, people};
use crate::limits::FOLLOW_COUNT_MAX;

/// `old` is in the trash, and its copy `new` has its members already.
pub(super) async fn follow_folder(
    server: &Metaserver,
    tenant: TenantId,
    old: NamespaceId,
    new: NamespaceId,
) -> Result<()> {
    forwards::pass_marks_on(server, old, new).await?;
    let access = server.ask_slot(new.slot(), &ListAccess { namespace: new }).await?;
    let named =
        access.grants.into_iter().map(|grant| grant.who).chain(Principal::parse(&access.owner)).collect();
    let members = Vec::from_iter(BTreeSet::from_iter(people::expand_groups(server, tenant, named).await?));
    for page in members.chunks(FOLLOW_COUNT_MAX) {
        let page = Vec::from_iter(page.iter().map(|login| remount(server, login, old, new)));
        // A member whose mount cannot be changed, as in a locked folder, is told to add the folder again.
        let mut errors = futures::future::join_all(page).await.into_iter().filter_map(Result::err);
        errors.find(Error::is_transient).map_or(Ok(()), Err)?;
    }
    Ok(())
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
