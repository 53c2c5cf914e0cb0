//! The requests allowed to link sessions: enough to use the target, and nothing about its creator.

use proto::Method;
use proto::links::LinkTarget;
use types::InodeId;

use crate::subject::AuthSubject;

/// Methods for folder links. Excludes the journal, trash and old versions, which reveal authors and deleted
/// data.
const FOLDER_LINK_METHODS: [Method; 24] = [
    Method::ListConflicts,
    Method::WriteNamespace,
    Method::WriteTogether,
    Method::Stat,
    Method::StatFile,
    Method::FindFile,
    Method::ListDir,
    Method::ListVolumes,
    Method::CheckMove,
    Method::OpenVersion,
    Method::OpenFile,
    Method::FetchNamespace,
    Method::RenewTickets,
    Method::Pin,
    Method::PinLocal,
    Method::FetchContentPolicy,
    Method::Refer,
    Method::FetchIndexStats,
    Method::FetchQuota,
    Method::FetchThumbnail,
    Method::FetchPreview,
    Method::FetchVideo,
    Method::FetchPlaceholders,
    Method::SignIn,
];

/// Methods for file links.
const FILE_LINK_METHODS: [Method; 9] = [
    Method::ListConflicts,
    Method::StatFile,
    Method::FindFile,
    Method::OpenFile,
    Method::FetchThumbnail,
    Method::FetchPreview,
    Method::FetchVideo,
    Method::RenewTickets,
    Method::SignIn,
];

/// Further methods for the person whom a file is shared with. A write must concern that file.
const RECIPIENT_METHODS: [Method; 11] = [
    Method::ListComments,
    Method::ChangeComment,
    Method::Search,
    Method::WriteNamespace,
    Method::FetchNamespace,
    Method::Pin,
    Method::PinLocal,
    Method::FetchContentPolicy,
    Method::Refer,
    Method::FetchIndexStats,
    Method::FetchQuota,
];

pub(crate) fn link_target(who: AuthSubject<'_>) -> Option<&LinkTarget> {
    who.pass.and_then(|pass| pass.bounds.opened.as_ref())
}

/// Whether this kind of session may call the method at all.
pub fn may_call(who: AuthSubject<'_>, method: Method) -> bool {
    link_target(who).is_none_or(|target| match target.is_file {
        true => {
            let has_recipient = who.pass.is_some_and(|pass| pass.recipient.is_some());
            FILE_LINK_METHODS.contains(&method) || (has_recipient && RECIPIENT_METHODS.contains(&method))
        }
        false => FOLDER_LINK_METHODS.contains(&method),
    })
}

/// Whether the session may address this file; `None` means by path.
pub fn may_address(who: AuthSubject<'_>, file: Option<InodeId>) -> bool {
    link_target(who).is_none_or(|target| !target.is_file || file == Some(target.inode))
}
