//! Gives what has moved its members and links, through the mover's own requests, so that every rule for those applies.

use net::Caller;
use proto::links::{ChangeLink, LinkEdit};
use proto::moves::{CarriedRoute, CarryRoute};
use proto::namespace::{DirRef, Mode, Op, WriteNamespace};
use proto::shares::{AccessGrant, ChangeAccess};
use tree::namespace;
use types::limits::ACCESS_CHANGE_COUNT_MAX;
use types::{Error, InodeId, NamespaceId, RequestId, Result};

use super::assembly::Services;
use super::movers;

pub(super) async fn carry(
    s: &Services,
    node: &Caller,
    CarryRoute(mover, route): CarryRoute,
) -> Result<NamespaceId> {
    let mover = movers::unpack(&s.base.server, node, &mover)?;
    match route {
        CarriedRoute::Folder(dir, grants) => Box::pin(share(s, &mover, dir, grants)).await,
        CarriedRoute::Link(link, namespace, inode) => {
            let edit = LinkEdit { target: Some((namespace, inode)), ..LinkEdit::default() };
            let change = s.people.share_links.change_link(&mover, ChangeLink { link, edit, resumes: false });
            Box::pin(change).await.map(|_| namespace)
        }
    }
}

async fn share(
    s: &Services,
    mover: &Caller,
    dir: InodeId,
    mut grants: Vec<AccessGrant>,
) -> Result<NamespaceId> {
    let (server, gone) = (&*s.base.server, || Error::not_found("a shared folder was deleted meanwhile"));
    let group = server.group(server.map().tree_partition(dir.slot()))?;
    let holder =
        server.read_newest(&group, move |state| namespace::holder_of(state, dir)).await?.ok_or_else(gone)?;
    let (request, ops) = (RequestId(server.env.random.bytes()), vec![Op::Share { dir: DirRef::Inode(dir) }]);
    let write = WriteNamespace { namespace: holder, request, mode: Mode::Atomic, ops };
    let mut written = Box::pin(s.data.writer.write_namespace(mover, write)).await?;
    let namespace = written.results.remove(0)?.namespace.ok_or_else(gone)?;
    let (owner, now) = (server.newest_head(namespace).await?.owner, server.env.clock.agreed());
    grants.retain(|grant| grant.who.to_string() != owner && grant.until.is_none_or(|until| now < until));
    let runs = grants.chunk_by(|a, b| a.until == b.until).flat_map(|run| run.chunks(ACCESS_CHANGE_COUNT_MAX));
    let change = |run: &[AccessGrant]| ChangeAccess {
        namespace,
        changes: run.iter().map(|grant| (grant.who.clone(), Some(grant.role))).collect(),
        valid_ms: run[0].until.map(|until| until.since(now)),
        partly: true,
        message: String::new(),
    };
    let changes = Vec::from_iter(runs.map(change));
    for change in changes {
        // A member whom the rules no longer admit, or whose account has gone, stays out.
        Box::pin(s.people.shares.change_access(mover, change)).await?;
    }
    Ok(namespace)
}
