//! Recognises the reads that need no leader. Servers check freshness themselves, so a mistake here only costs time.

use env::mutant::Mutant;
use net::Request;
use proto::Method;
use proto::files::{ListFileVersions, OpenFile, StatFile};
use proto::namespace::{
    FetchNamespace, Freshness, InspectVersion, ListDir, ListRemoved, ListTrash, ListVersions, OpenVersion,
    PullJournal, Stat,
};
use proto::retention::ListPins;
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
                Some(Method::FetchContentPolicy | Method::FetchMap | Method::FollowJournal) => true,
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
