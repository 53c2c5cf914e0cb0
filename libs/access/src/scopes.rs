//! The requests of credentials that open only files, and of guests (I-SCOPE). A new method is closed to both until it
//! is listed here.

use proto::Method;
use types::NamespaceId;

use crate::subject::AuthSubject;

macro_rules! methods {
    ($($method:ident)+) => { &[$(Method::$method),+] };
}

/// Files, as far as the caller's role and bounds reach.
const FILES: &[Method] = methods! {
    SignIn FetchMap FetchRestores FetchStatus FindNamespace FetchNamespace FetchQuota FetchIndexStats FetchContentPolicy
    WriteNamespace WriteTogether Stat StatFile FindFile ListDir ListVolumes ListMounts ListConflicts Locate CheckMove StampFolders
    OpenVersion OpenFile OpenFiles CheckFiles RenewTickets ListVersions ListFileVersions ListPins FetchRetention
    ListTrash ListRemoved ListDiscarded Purge PullJournal ListOwnChanges ListLocks
    Pin PinLocal Refer FindLookalikes FetchFilter AnnounceChunks ListAnnounced OpenObject ListUploads ListParts
    Search ListPictures FindCopies FetchThumbnail FetchPreview FetchVideo FetchPlaceholders FetchTextGap ListComments ChangeComment
    ExplainAccess RemoveDevice ForwardItems FollowFolder CheckPlaces HasMovedAway WatchFolder WatchFolders ListManifests
    ConfirmAccess WriteSeen
};

/// What a drive shows around its files. An app password for one folder sees none of it.
const DRIVE: &[Method] = methods! {
    FetchAccount FetchUse FetchMarks ChangeMarks ListShared ListReach ListNamespaces FindLinks FindPeople ListAccess
    ChangeAccess ListRoutes ShareFolder
};

/// Phone apps share files by link.
const LINKS: &[Method] = methods!(CreateLink ChangeLink);

/// A person's own sign-ins, notices and mistakes.
const PERSON: &[Method] = methods! {
    BeginSignIn ChangeAccount PrepareCodes ProveAddress ListDevices AddDevice CreateAppPassword FetchScopes ChangePush
    FetchPush ListMentions ChangeMentions ListAlarms MeasureHistory CountChanges ListRewinds PreviewRewind
    StartRewind ControlProtection LookUp ExportFiles ListHandouts FetchInbox ChangeInbox ListWaitingApps AllowApp
};

/// Setting up a required second factor.
const ENROLMENT: &[Method] = methods! {
    SignIn FetchMap FetchRestores FetchAccount FindPeople PrepareCodes ChangeAccount RemoveDevice
};

pub fn may_call(who: AuthSubject<'_>, method: Method) -> bool {
    let (scope, is_in) = (who.scope(), |list: &[Method]| list.contains(&method));
    let has_drive = who.pass.is_none_or(|pass| pass.bounds.namespaces.is_empty());
    (!scope.needs_codes || is_in(ENROLMENT))
        && (!scope.is_app || is_in(FILES) || (has_drive && (is_in(DRIVE) || is_in(LINKS))))
        && (!scope.is_guest || is_in(FILES) || is_in(DRIVE) || is_in(PERSON))
}

/// Whether a listing of namespaces may name this one to the caller.
pub fn may_know_of<'a>(who: impl Into<AuthSubject<'a>>, id: NamespaceId) -> bool {
    who.into()
        .pass
        .is_none_or(|pass| pass.bounds.namespaces.is_empty() || pass.bounds.namespaces.contains(&id))
}
