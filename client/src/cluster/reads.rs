//! Recognises the reads that need no leader. Servers check freshness themselves, so a mistake here only costs time.

use env::mutant::Mutant;
use net::Request;
use proto::Method;
use proto::files::{ListFileVersions, OpenFile, StatFile};
use proto::namespace::{
    FetchNamespace, Freshness, InspectVersion, ListDir, ListRemoved, ListTrash, ListVersions, OpenVersion,
    PullJournal, Stat,
};
use proto::notices::WatchFolder;
use proto::retention::ListPins;
use proto::session_token::AskFor;
use proto::transfer::OpenFiles;
use proto::usage::ListManifests;

/// Whether a follower that has caught up with the caller can serve the request.
pub(super) fn suits_any_replica(request: &Request) -> bool {
    macro_rules! by_view {
        ($($read:ident),*) => {
            match Method::from_number(request.method) {
                $(Some(Method::$read) => proto::decode::<$read>(&request.header)
                    .is_ok_and(|read| read.view.freshness != Freshness::Linearizable),)*
                // A caller that does not wait expects all records up to the head that it knows.
                Some(Method::PullJournal) => proto::decode::<PullJournal>(&request.header)
                    .is_ok_and(|pull| pull.wait_ms > 0),
                Some(Method::FetchContentPolicy | Method::FetchMap ) => true,
                Some(Method::AskFor) => proto::decode::<AskFor>(&request.header).is_ok_and(|it| is_plain_watch(&it)),
                _ => false,
            }
        };
    }
    !Mutant::ReadsAtLeader.is_planted()
        && by_view!(
            FetchNamespace,
            InspectVersion,
            ListDir,
            ListFileVersions,
            ListManifests,
            ListPins,
            ListRemoved,
            ListTrash,
            ListVersions,
            OpenFile,
            OpenFiles,
            OpenVersion,
            Stat,
            StatFile
        )
}

/// Only the leader ends the locks of those who have lost their access, so it checks a folder that has any.
fn is_plain_watch(request: &AskFor) -> bool {
    request.method == Method::WatchFolder as u16
        && proto::decode::<WatchFolder>(&request.header).is_ok_and(|watch| watch.seen.digest == 0)
}
