//! Finds a file by its id alone, and what the caller may do with it.

use access::{Action, Privilege, authorize};
use net::Caller;
use proto::files::{FileAccess, FileRef, FindFile};
use raft::State;
use tree::namespace;
use types::Result;

use super::audit::{AuditLog, author, name_of};
use super::core::Metaserver;
use super::guests::{check_file, link_of};
use super::lapsed_locks;
use super::view::{may, permit};

/// This is how a live document is entered, so it is audited like a read.
pub(super) async fn find_file(
    server: &Metaserver,
    audit_log: &AuditLog,
    caller: &Caller,
    file: FindFile,
) -> Result<FileAccess> {
    let name = move |state: &State, access: &FileAccess| Ok(name_of(state, access.namespace, file.inode));
    let (mut access, name) = read_file(server, caller, file, name).await?;
    if !access.can_edit && lapsed_locks::end(server, access.namespace).await {
        access = read_file(server, caller, file, |_, _| Ok(())).await?.0;
    }
    audit_log.note_looks(caller, (access.namespace, "file.open"), vec![name]).await?;
    Ok(access)
}

/// Authorizes the caller to read a file, and reads more from the same state.
pub(super) async fn read_file<T: Send + 'static>(
    server: &Metaserver,
    caller: &Caller,
    file: FindFile,
    more: impl FnOnce(&State, &FileAccess) -> Result<T> + Send + 'static,
) -> Result<(FileAccess, T)> {
    authorize(caller.who(), Action::NameFile(Some(file.inode)))?;
    let group = server.group(server.map().tree_partition(file.inode.slot()))?;
    let (caller, now) = (caller.clone(), server.env.clock.agreed());
    let read = move |state: &State| {
        let (id, entry) = namespace::find_file(state, file)?;
        permit(state, &caller, id, &namespace::head(state, id)?, Privilege::Read, now)?.allowed?;
        let is_guest = link_of(&caller).is_some();
        let has_recipient = caller.pass.as_ref().is_some_and(|pass| pass.recipient.is_some());
        if is_guest {
            check_file(state, id, &FileRef::Inode(file.inode))?;
        }
        let may = |privilege| may(state, &caller, id, privilege, now);
        let access = FileAccess {
            namespace: id,
            entry,
            can_edit: may(Privilege::Edit)?
                && !namespace::is_locked_against(state, file.inode, &author(&caller), now)?,
            can_comment: (!is_guest || has_recipient) && may(Privilege::Comment)?,
            can_manage: may(Privilege::Manage)?,
        };
        more(state, &access).map(|more| (access, more))
    };
    server.read_newest(&group, read).await
}
