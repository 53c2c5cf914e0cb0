//! What a link's guests may reach inside its target: the present, without the files that clients keep for themselves.

use net::Caller;
use proto::drive::Leaving;
use proto::files::FileRef;
use proto::links::LinkTarget;
use proto::namespace::{DirRef, Expect, HIDDEN_DIR, ListDir, Listing, NewContent, Op};
use proto::objects::ObjectOp;
use raft::State;
use tree::namespace;
use types::{Error, Name, NamespaceId, Path, Result};

/// The target of the link that a caller has opened, if any.
pub(super) fn link_of(caller: &Caller) -> Option<LinkTarget> {
    caller.pass.as_ref().and_then(|pass| pass.bounds.opened)
}

/// `NotFound` for a path that guests do not see.
pub(super) fn check_path(path: &Path) -> Result<()> {
    match path.names().iter().any(|name| name.as_str() == HIDDEN_DIR) {
        true => Err(Error::missing(&path)),
        false => Ok(()),
    }
}

/// Like [`check_path`], for an entry that may be named by its id.
pub(super) fn check_file(state: &State, id: NamespaceId, file: &FileRef) -> Result<()> {
    match file {
        FileRef::Path(path) => check_path(path),
        FileRef::Inode(inode) => check_path(&namespace::locate(state, id, *inode)?.0)
            .map_err(|_| Error::not_found(format!("there is no file {inode} in this namespace"))),
    }
}

/// Lists a page of a directory for a guest.
pub(super) fn list_dir(state: &State, request: &ListDir) -> Result<Listing> {
    let id = request.view.namespace;
    let dir = match &request.dir {
        DirRef::Path(path) => path.clone(),
        DirRef::Inode(inode) => namespace::locate(state, id, *inode)?.0,
    };
    check_path(&dir)?;
    let mut page = namespace::list_dir(state, request)?;
    if dir.join(Name::parse(HIDDEN_DIR)?).is_ok_and(|hidden| namespace::stat(state, id, &hidden).is_ok()) {
        page.entries.retain(|entry| entry.name != HIDDEN_DIR);
        if page.entries.is_empty() && page.next.is_some() {
            page = namespace::list_dir(state, &ListDir { after: page.next, ..request.clone() })?;
        }
        page.count -= 1;
    }
    Ok(page)
}

/// Refuses a guest's change that would reach an old version, the trash or a hidden file.
pub(super) fn check_change(state: &State, (link, id): (LinkTarget, NamespaceId), op: &Op) -> Result<()> {
    if link.is_file {
        // With this condition the commit fails if another file has taken the path meanwhile.
        let is_new_version = match op {
            Op::CommitVersion { path, expect, content, .. }
                if !matches!(content, NewContent::Symlink { .. }) =>
            {
                namespace::stat(state, id, path).is_ok_and(|(entry, _)| entry.inode == link.inode)
                    && !matches!(expect, Expect::Any | Expect::Absent)
            }
            _ => false,
        };
        return is_new_version
            .then_some(())
            .ok_or_else(|| Error::denied("you may only save new versions of this file"));
    }
    let past = || Err(Error::denied("a link gives no access to old versions or deleted files"));
    let paths = match op {
        Op::RestoreVersion { .. }
        | Op::Undelete { .. }
        | Op::RestoreRemoved { .. }
        | Op::ResolveConflict { .. }
        | Op::MoveFrom { source: Leaving::Removed(_), .. } => return past(),
        Op::Copy { source, version: Some(version), .. }
            if !namespace::stat(state, id, source).is_ok_and(|(entry, _)| entry.version == *version) =>
        {
            return past();
        }
        Op::Rename { source, target, .. }
        | Op::Copy { source, target, .. }
        | Op::MoveFrom { source: Leaving::Entry(source, _), target, .. } => {
            vec![source.clone(), target.clone()]
        }
        Op::Mkdir { path, .. }
        | Op::CommitVersion { path, .. }
        | Op::SetAttributes { path, .. }
        | Op::PatchAttributes { path, .. }
        | Op::RecordConflict { path, .. }
        | Op::Remove { path, .. }
        | Op::Split { path, .. }
        | Op::Arrive { path }
        | Op::PinVersion { path, .. } => vec![path.clone()],
        Op::Share { .. } | Op::PresentTokens(_) => Vec::new(),
        Op::Lock { .. } => return Err(Error::denied("a link does not allow locking: sign in")),
        Op::MkdirClosed { .. } => {
            return Err(Error::denied("a link does not allow closing folders: sign in"));
        }
        Op::Object(op) => return check_object(op),
    };
    let reserved = |_| Error::denied(format!("the name {HIDDEN_DIR} is reserved: choose another"));
    paths.iter().try_for_each(check_path).map_err(reserved)
}

/// Guests need objects only for resumable uploads.
fn check_object(op: &ObjectOp) -> Result<()> {
    let is_upload = matches!(
        op,
        ObjectOp::BeginUpload { .. }
            | ObjectOp::PutPart { .. }
            | ObjectOp::CompleteUpload { .. }
            | ObjectOp::AbortUpload { .. }
            | ObjectOp::Put { .. }
    );
    match is_upload && op.key().to_string().split('/').all(|name| name != HIDDEN_DIR) {
        true => Ok(()),
        false => Err(Error::denied("a link does not allow this change")),
    }
}
