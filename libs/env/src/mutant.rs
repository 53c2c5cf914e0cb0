//! Planted bugs, for measuring the checkers: a checker that finds no planted bug proves nothing.
//!
//! Without the `mutants` feature, every check is a constant and no bug exists.

/// A plausible bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutant {
    /// The routes to an item lack those that it inherits.
    RouteUnlisted,
    /// Unsharing ends only the grants on the folder itself.
    UnshareOneRoute,
    /// A grant reaches the whole past.
    HistoryFromZero,
    /// A trash entry is open to whoever reads the namespace that it lies in.
    TrashByNamespace,
    /// A restore puts what was in a closed folder into an open one of its name.
    RestoreByName,
    /// The copy of a closed folder is an ordinary folder.
    CopyOpens,
    /// A rewind takes an entry out of a closed folder.
    RewindWidens,
    /// A member's grant inside a team folder outlives the membership.
    InnerGrantOutlivesTeam,
    /// A disk acknowledges a shard without a sync.
    SkippedSync,
    /// A chunk is acknowledged with only `k` durable shards.
    AckAtK,
    /// Displaced shards are not recorded in the index.
    LostException,
    /// A voter forgets its vote after a restart.
    ForgottenVote,
    /// A leader answers reads without asking whether it still leads.
    StaleRead,
    /// A leader whose machine was suspended reads under the lease it had before.
    LeaseOverSuspend,
    /// A lost or rolled-back metadata store keeps its replica id.
    IdentityUnchecked,
    /// A node counts as up once it has joined, before it has ever run.
    EarlyVoter,
    /// A replica that is being filled campaigns under an old membership.
    EarlyCampaign,
    /// A replica whose log was deleted votes for any candidate.
    EmptiedVoter,
    /// A recovery continues a log that is not the longest.
    ShortSurvivor,
    /// The log is trimmed beyond a snapshot that is being sent.
    TrimAhead,
    /// A page of the journal lacks a record.
    JournalGap,
    /// A commit based on an outdated version is accepted.
    WrongBase,
    /// A retried request is applied again.
    DuplicateApply,
    /// A shard counts as in place when only another disk holds it, which may delete it at any time.
    CopyElsewhere,
    /// A backfill completion is accepted regardless of when the backfill began.
    UnfencedCompletion,
    /// An unreadable shard stays in the index as readable.
    LossUnnoticed,
    /// An unreadable region found on open is truncated as a torn tail.
    ErrorAsTail,
    /// A missing shard is assumed never to have been acknowledged.
    AbsenceAsProof,
    /// Disks are never reconciled with the index.
    Unreconciled,
    /// Every attempt to store a chunk gets a new generation.
    DrawnGeneration,
    /// Session tokens on open connections are not rechecked.
    NoticeUnchecked,
    /// Tickets stay valid across permission changes.
    TicketUnbound,
    /// Leaving a group publishes no revocation, so session tokens keep the group.
    CachedGroup,
    /// A new leader does not wait out its predecessor's leases.
    LeaseUnawaited,
    /// Access is not inherited by nested shared folders.
    AboveUnasked,
    /// A link holder keeps access after the link is revoked.
    LinkOutlived,
    /// An organisation's rule for links is checked only when one is made.
    RuleOnlyWhenMade,
    /// Mounting a shared folder grants access to it.
    MountAsRight,
    /// A folder's readers get the conflicts of the shared folders in it.
    ConflictByNamespace,
    /// A cross-namespace move removes the source before the copy exists.
    MoveRemovesFirst,
    /// An upload-only link can also read.
    UploaderReads,
    /// Compaction drops a tombstone while the deleted record still exists.
    DroppedNote,
    /// Voters are chosen by zone alone, as if there were no regions.
    RegionBlindVoters,
    /// A leader's lease grows with the round trip beyond its followers' promise.
    LeaseOverPromise,
    /// A follower with single-site timing confirms a leader with a longer lease.
    PromiseUnchecked,
    /// A late acknowledgement renews the lease for a request that is still in flight.
    AckOverstated,
    /// An append to another region waits for the previous one.
    Unpipelined,
    /// Reads that any replica can serve go to the leader's region.
    ReadsAtLeader,
    /// A client waits for a silent region in every round.
    SilenceForgotten,
    /// A published round-trip time is never corrected.
    RoundTripsFrozen,
    /// A partition's home ignores its writers.
    HomeFixed,
    /// A partition answers reads of a slot that it does not serve.
    SlotUnguarded,
    /// A slot's source accepts writes after its last page.
    SourceUnfrozen,
    /// A slot moves without its cached responses.
    AnswersLeftBehind,
    /// A replica that missed a slot move still authorizes readers of that slot.
    MoveUnannounced,
    /// Garbage collection trusts marks that were taken while a slot moved.
    MarksAcrossMove,
    /// An index partition that has missed marks is swept all the same.
    SweptUnmarked,
    /// A disk's index on another device is trusted although it does not fit the segments.
    StaleIndexTrusted,
    /// A machine that restores some partitions ignores what the others have found in theirs.
    RestoredAlone,
    /// The archive is pruned by the list of a node that has missed some marks.
    PrunedUnmarked,
    /// A listing of all partitions is trusted although a slot moved during it.
    ListingAcrossMove,
    /// A new partition serves slots without the fences of the one that it split from.
    FencesLeftBehind,
    /// A group counts as recoded while its chunks still have the former profile.
    RecodingSkipped,
    /// A chunk counts as stored in a second region that never received it.
    SingleRegionAck,
    /// A chunk found in one region counts as stored in two.
    PinInOneRegion,
    /// A home-first cursor advances without copying the content.
    CursorAhead,
    /// Garbage collection marks chunks only in the first region.
    MarksInOneRegion,
    /// An evacuation finishes without copying the content.
    AuditSkipped,
    /// Sync deletes a file that was edited on the other side.
    DeleteBeatsEdit,
    /// Sync lets the cluster win a conflict without recording the local edit.
    ConflictDropped,
    /// Sync does not undo a local move that forms a cycle with a remote one.
    CycleIgnored,
    /// Sync does not restore the deleted directory of a new file.
    ParentNotRevived,
    /// Sync treats every file system as case-sensitive.
    CaseIgnored,
    /// Sync replaces a local file without checking that it is unchanged.
    StampUnchecked,
    /// Sync commits without naming the version that it replaces.
    BlindCommit,
    /// Sync renames a download into place before it is durable.
    StagingUnsynced,
    /// Sync records a local change before it is durable.
    RenameUnsynced,
    /// Sync compares only sizes to detect edits.
    SizeOnlyStamp,
    /// Sync does not rescan after the watcher has lost events.
    OverflowIgnored,
    /// Sync uploads a file that changed while it was read.
    TornRead,
    /// Sync does not recognise its own commit after a lost response.
    OwnCommitForgotten,
    /// Sync propagates a mass deletion without asking.
    MassDeleteUnguarded,
    /// Sync joins a local folder with the shared folder of its name.
    FirstSyncJoins,
    /// Sync takes regained access for the one that it had.
    RegainReplays,
    /// Sync deletes unsent work with a shared folder that its user has lost.
    LossDeletesUnsent,
    /// Sync sends a new entry to whichever directory has the path.
    WriteByName,
    /// Sync makes a folder that has gone to other readers again under its name.
    RemakeByName,
    /// Sync sends a change that was refused for its old access again under the new one.
    IdsRenewedOnRetry,
    /// A search covers every namespace that is mounted or named, regardless of the caller.
    SearchUnfiltered,
    /// Search hits are returned as the index has them, without a second check.
    HitsUnchecked,
    /// A thumbnail is served to a user who may see the file but not read it.
    ThumbnailUnchecked,
    /// The index does not list a folder that returns from the trash.
    RestoreUnlisted,
    /// A checkpoint is accepted from an owner whose epoch has passed.
    CheckpointUnfenced,
    /// An edit is acknowledged before it is stored.
    EditAckedEarly,
    /// A save from outside is merged into a document twice, under different client ids.
    SaveMergedTwice,
    /// What a purge has hidden is released at once.
    WindowIgnored,
    /// A point of the archive may show a slot erased at its source before it has arrived at its target.
    CutBeforeImport,
    /// A restore takes changes whose content has not reached the archive.
    ContentUnawaited,
    /// A restore to an earlier time brings back revoked access and erased people.
    RevocationsForgotten,
    /// The archive continues as if nothing were missing after a log was trimmed.
    ArchiveGapIgnored,
    /// A restore ends after one search for its content, whatever is missing.
    RestoreGivesUp,
    /// A restore brings back a bucket's earlier settings.
    SettingsUncarried,
    /// The newest state of an archive is taken to have all keys and erasures.
    NewestHistoryOnly,
    /// Lifting a legal hold lifts the others on the same data too.
    HoldIsOneFlag,
    /// A node checks a waiting device's folder at a replica that is behind the feed.
    CheckBehindFeed,
    /// A folder that was checked for one session counts as checked for the next.
    MarkUnbound,
    /// A deposed leader keeps its followers waiting.
    FeedWithoutLeader,
    /// Those who watch a slot that has moved keep relying on its former partition.
    WatchLeftBehind,
    /// A sign-in takes its groups from a lookup that was sent before it began.
    LookupJoinedLate,
    /// An app that syncs by path may write into an approved folder, whatever it knew at that path.
    ApprovalOutlivesPath,
}

macro_rules! names {
    ($($mutant:pat => $name:literal,)*) => {
        /// Its value for [`MUTANT_VARIABLE`].
        pub fn name(self) -> &'static str {
            match self {
                $($mutant => $name,)*
            }
        }
    };
}

impl Mutant {
    /// All planted bugs.
    pub const ALL: [Mutant; 110] = [
        Mutant::RouteUnlisted,
        Mutant::UnshareOneRoute,
        Mutant::HistoryFromZero,
        Mutant::TrashByNamespace,
        Mutant::RestoreByName,
        Mutant::CopyOpens,
        Mutant::RewindWidens,
        Mutant::InnerGrantOutlivesTeam,
        Mutant::SkippedSync,
        Mutant::AckAtK,
        Mutant::LostException,
        Mutant::ForgottenVote,
        Mutant::StaleRead,
        Mutant::LeaseOverSuspend,
        Mutant::IdentityUnchecked,
        Mutant::EarlyVoter,
        Mutant::EarlyCampaign,
        Mutant::EmptiedVoter,
        Mutant::ShortSurvivor,
        Mutant::TrimAhead,
        Mutant::JournalGap,
        Mutant::WrongBase,
        Mutant::DuplicateApply,
        Mutant::CopyElsewhere,
        Mutant::UnfencedCompletion,
        Mutant::LossUnnoticed,
        Mutant::ErrorAsTail,
        Mutant::AbsenceAsProof,
        Mutant::Unreconciled,
        Mutant::DrawnGeneration,
        Mutant::NoticeUnchecked,
        Mutant::TicketUnbound,
        Mutant::CachedGroup,
        Mutant::LeaseUnawaited,
        Mutant::AboveUnasked,
        Mutant::LinkOutlived,
        Mutant::RuleOnlyWhenMade,
        Mutant::MountAsRight,
        Mutant::ConflictByNamespace,
        Mutant::MoveRemovesFirst,
        Mutant::UploaderReads,
        Mutant::DroppedNote,
        Mutant::RegionBlindVoters,
        Mutant::LeaseOverPromise,
        Mutant::PromiseUnchecked,
        Mutant::AckOverstated,
        Mutant::Unpipelined,
        Mutant::ReadsAtLeader,
        Mutant::SilenceForgotten,
        Mutant::RoundTripsFrozen,
        Mutant::HomeFixed,
        Mutant::SlotUnguarded,
        Mutant::SourceUnfrozen,
        Mutant::AnswersLeftBehind,
        Mutant::MoveUnannounced,
        Mutant::MarksAcrossMove,
        Mutant::SweptUnmarked,
        Mutant::StaleIndexTrusted,
        Mutant::RestoredAlone,
        Mutant::PrunedUnmarked,
        Mutant::ListingAcrossMove,
        Mutant::FencesLeftBehind,
        Mutant::RecodingSkipped,
        Mutant::SingleRegionAck,
        Mutant::PinInOneRegion,
        Mutant::CursorAhead,
        Mutant::MarksInOneRegion,
        Mutant::AuditSkipped,
        Mutant::DeleteBeatsEdit,
        Mutant::ConflictDropped,
        Mutant::CycleIgnored,
        Mutant::ParentNotRevived,
        Mutant::CaseIgnored,
        Mutant::StampUnchecked,
        Mutant::BlindCommit,
        Mutant::StagingUnsynced,
        Mutant::RenameUnsynced,
        Mutant::SizeOnlyStamp,
        Mutant::OverflowIgnored,
        Mutant::TornRead,
        Mutant::OwnCommitForgotten,
        Mutant::MassDeleteUnguarded,
        Mutant::FirstSyncJoins,
        Mutant::RegainReplays,
        Mutant::LossDeletesUnsent,
        Mutant::WriteByName,
        Mutant::RemakeByName,
        Mutant::IdsRenewedOnRetry,
        Mutant::SearchUnfiltered,
        Mutant::HitsUnchecked,
        Mutant::ThumbnailUnchecked,
        Mutant::RestoreUnlisted,
        Mutant::CheckpointUnfenced,
        Mutant::EditAckedEarly,
        Mutant::SaveMergedTwice,
        Mutant::WindowIgnored,
        Mutant::CutBeforeImport,
        Mutant::ContentUnawaited,
        Mutant::RevocationsForgotten,
        Mutant::ArchiveGapIgnored,
        Mutant::RestoreGivesUp,
        Mutant::SettingsUncarried,
        Mutant::NewestHistoryOnly,
        Mutant::HoldIsOneFlag,
        Mutant::CheckBehindFeed,
        Mutant::MarkUnbound,
        Mutant::FeedWithoutLeader,
        Mutant::WatchLeftBehind,
        Mutant::LookupJoinedLate,
        Mutant::ApprovalOutlivesPath,
    ];

    names! {
        Mutant::RouteUnlisted => "route-unlisted",
        Mutant::UnshareOneRoute => "unshare-one-route",
        Mutant::HistoryFromZero => "history-from-zero",
        Mutant::TrashByNamespace => "trash-by-namespace",
        Mutant::RestoreByName => "restore-by-name",
        Mutant::CopyOpens => "copy-opens",
        Mutant::RewindWidens => "rewind-widens",
        Mutant::InnerGrantOutlivesTeam => "inner-grant-outlives-team",
        Mutant::SkippedSync => "skipped-sync",
        Mutant::AckAtK => "ack-at-k",
        Mutant::LostException => "lost-exception",
        Mutant::ForgottenVote => "forgotten-vote",
        Mutant::StaleRead => "stale-read",
        Mutant::LeaseOverSuspend => "lease-over-suspend",
        Mutant::IdentityUnchecked => "identity-unchecked",
        Mutant::EarlyVoter => "early-voter",
        Mutant::EarlyCampaign => "early-campaign",
        Mutant::EmptiedVoter => "emptied-voter",
        Mutant::ShortSurvivor => "short-survivor",
        Mutant::TrimAhead => "trim-ahead",
        Mutant::JournalGap => "journal-gap",
        Mutant::WrongBase => "wrong-base",
        Mutant::DuplicateApply => "duplicate-apply",
        Mutant::CopyElsewhere => "copy-elsewhere",
        Mutant::UnfencedCompletion => "unfenced-completion",
        Mutant::LossUnnoticed => "loss-unnoticed",
        Mutant::ErrorAsTail => "error-as-tail",
        Mutant::AbsenceAsProof => "absence-as-proof",
        Mutant::Unreconciled => "unreconciled",
        Mutant::DrawnGeneration => "drawn-generation",
        Mutant::NoticeUnchecked => "notice-unchecked",
        Mutant::TicketUnbound => "ticket-unbound",
        Mutant::CachedGroup => "cached-group",
        Mutant::LeaseUnawaited => "lease-unawaited",
        Mutant::AboveUnasked => "above-unasked",
        Mutant::LinkOutlived => "link-outlived",
        Mutant::RuleOnlyWhenMade => "rule-only-when-made",
        Mutant::MountAsRight => "mount-as-right",
        Mutant::ConflictByNamespace => "conflict-by-namespace",
        Mutant::MoveRemovesFirst => "move-removes-first",
        Mutant::UploaderReads => "uploader-reads",
        Mutant::DroppedNote => "dropped-note",
        Mutant::RegionBlindVoters => "region-blind-voters",
        Mutant::LeaseOverPromise => "lease-over-promise",
        Mutant::PromiseUnchecked => "promise-unchecked",
        Mutant::AckOverstated => "ack-overstated",
        Mutant::Unpipelined => "unpipelined",
        Mutant::ReadsAtLeader => "reads-at-leader",
        Mutant::SilenceForgotten => "silence-forgotten",
        Mutant::RoundTripsFrozen => "round-trips-frozen",
        Mutant::HomeFixed => "home-fixed",
        Mutant::SlotUnguarded => "slot-unguarded",
        Mutant::SourceUnfrozen => "source-unfrozen",
        Mutant::AnswersLeftBehind => "answers-left-behind",
        Mutant::MoveUnannounced => "move-unannounced",
        Mutant::MarksAcrossMove => "marks-across-move",
        Mutant::SweptUnmarked => "swept-unmarked",
        Mutant::StaleIndexTrusted => "stale-index-trusted",
        Mutant::RestoredAlone => "restored-alone",
        Mutant::PrunedUnmarked => "pruned-unmarked",
        Mutant::ListingAcrossMove => "listing-across-move",
        Mutant::FencesLeftBehind => "fences-left-behind",
        Mutant::RecodingSkipped => "recoding-skipped",
        Mutant::SingleRegionAck => "single-region-ack",
        Mutant::PinInOneRegion => "pin-in-one-region",
        Mutant::CursorAhead => "cursor-ahead",
        Mutant::MarksInOneRegion => "marks-in-one-region",
        Mutant::AuditSkipped => "audit-skipped",
        Mutant::DeleteBeatsEdit => "delete-beats-edit",
        Mutant::ConflictDropped => "conflict-dropped",
        Mutant::CycleIgnored => "cycle-ignored",
        Mutant::ParentNotRevived => "parent-not-revived",
        Mutant::CaseIgnored => "case-ignored",
        Mutant::StampUnchecked => "stamp-unchecked",
        Mutant::BlindCommit => "blind-commit",
        Mutant::StagingUnsynced => "staging-unsynced",
        Mutant::RenameUnsynced => "rename-unsynced",
        Mutant::SizeOnlyStamp => "size-only-stamp",
        Mutant::OverflowIgnored => "overflow-ignored",
        Mutant::TornRead => "torn-read",
        Mutant::OwnCommitForgotten => "own-commit-forgotten",
        Mutant::MassDeleteUnguarded => "mass-delete-unguarded",
        Mutant::FirstSyncJoins => "first-sync-joins",
        Mutant::RegainReplays => "regain-replays",
        Mutant::LossDeletesUnsent => "loss-deletes-unsent",
        Mutant::WriteByName => "write-by-name",
        Mutant::RemakeByName => "remake-by-name",
        Mutant::IdsRenewedOnRetry => "ids-renewed-on-retry",
        Mutant::SearchUnfiltered => "search-unfiltered",
        Mutant::HitsUnchecked => "hits-unchecked",
        Mutant::ThumbnailUnchecked => "thumbnail-unchecked",
        Mutant::RestoreUnlisted => "restore-unlisted",
        Mutant::CheckpointUnfenced => "checkpoint-unfenced",
        Mutant::EditAckedEarly => "edit-acked-early",
        Mutant::SaveMergedTwice => "save-merged-twice",
        Mutant::WindowIgnored => "window-ignored",
        Mutant::CutBeforeImport => "cut-before-import",
        Mutant::ContentUnawaited => "content-unawaited",
        Mutant::RevocationsForgotten => "revocations-forgotten",
        Mutant::ArchiveGapIgnored => "archive-gap-ignored",
        Mutant::RestoreGivesUp => "restore-gives-up",
        Mutant::SettingsUncarried => "settings-uncarried",
        Mutant::NewestHistoryOnly => "newest-history-only",
        Mutant::HoldIsOneFlag => "hold-is-one-flag",
        Mutant::CheckBehindFeed => "check-behind-feed",
        Mutant::MarkUnbound => "mark-unbound",
        Mutant::FeedWithoutLeader => "feed-without-leader",
        Mutant::WatchLeftBehind => "watch-left-behind",
        Mutant::LookupJoinedLate => "lookup-joined-late",
        Mutant::ApprovalOutlivesPath => "approval-outlives-path",
    }

    /// Whether the bug is active in this process.
    #[inline]
    pub fn is_planted(self) -> bool {
        ARE_PLANTED && planted() == Some(self)
    }
}

/// The environment variable that selects the active bug.
pub const MUTANT_VARIABLE: &str = "CLOUDSYNC_MUTANT";

/// True when this program was built with the bugs in it.
pub const ARE_PLANTED: bool = cfg!(feature = "mutants");

fn planted() -> Option<Mutant> {
    static PLANTED: std::sync::OnceLock<Option<Mutant>> = std::sync::OnceLock::new();
    *PLANTED.get_or_init(|| {
        let name = std::env::var(MUTANT_VARIABLE).ok()?;
        Mutant::ALL.into_iter().find(|mutant| mutant.name() == name)
    })
}
