//! What every method audits, and what it does under a legal hold (I-AUDIT, I-HOLD).
//!
//! A method without a line here does not compile, and a metaserver refuses the commands that contradict its line.

use proto::Method;

/// What a method leaves in the audit log. A text lists how the actions of its entries begin.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AuditDuty {
    /// Each change is committed with its entry.
    Entries(&'static str),
    /// A journal, a comment or a link's log records who did it. Some changes have an entry too.
    Authored(&'static str),
    /// It changes nothing, and has an entry while reads are audited; a backup always has one.
    Reads(&'static str),
    /// It writes the entry of another request.
    Relayed,
    /// It keeps the cluster's own books, or a person's favourites and notices.
    Upkeep,
    /// It changes no metadata.
    Nothing,
    /// No metaserver serves it, so it changes metadata only through other methods.
    Elsewhere,
}

/// What a method does to held data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HoldDuty {
    /// It is refused if it would destroy any.
    Refused,
    /// It leaves that out.
    Skips,
    /// The hold covers what a held person gains or gives away by it.
    Follows,
    /// It places and lifts holds.
    Changes,
    /// It destroys no file, version, object, comment or account.
    Harmless,
}

macro_rules! duties {
    ($($audit:expr, $hold:ident: $($method:ident)+;)*) => {
        /// A method's line.
        pub fn duties_of(method: Method) -> (AuditDuty, HoldDuty) {
            use AuditDuty::*;
            match method {
                $($(Method::$method)|+ => ($audit, HoldDuty::$hold),)*
            }
        }
    };
}

duties! {
    Entries("access."), Harmless: ChangeAccess BreakGlass CloseFolder ShareFolder;
    Entries("account. device. group. sign-in."), Harmless: SignIn;
    Entries("account."), Harmless: CreateAccount Invite FindSubject ProveAddress PromoteGuest CreateOwner GatherHome
        RenameTeam;
    Entries("account. group. directory."), Harmless: Provision;
    Entries("account."), Refused: ChangeAccount ErasePerson;
    Entries("alarm. protection."), Skips: ReleaseHidden;
    Entries("alarm."), Harmless: DismissAlarm;
    Entries("archive."), Harmless: ControlArchive SetArchive EndRehearsal;
    Entries("bucket."), Follows: CreateBucket;
    Entries("bucket."), Harmless: ChangeBucket;
    Entries("certificate."), Harmless: RenewCertificate IssueCertificate RevokeCertificates;
    Entries("cluster."), Harmless: ControlGrowth;
    Entries("device."), Harmless: ExpireDevice AddDevice SetKeyAlias AllowApp;
    Entries("api-token. app-password. device. key."), Harmless: CreateDevice CreateKey CreateAppPassword
        CreateAccountToken CreateServiceKey;
    Entries("api-token. app-password. device. key. link. share."), Harmless: RemoveDevice;
    Entries("disk."), Harmless: RemoveDisk;
    Entries("gc."), Harmless: ControlGc;
    Entries("group."), Harmless: ChangeGroup FollowProvider;
    Entries("hold."), Changes: ChangeHold;
    Entries("hook."), Harmless: CreateHook RemoveHook;
    Entries("import."), Harmless: BeginImport;
    Entries("keys."), Harmless: RotateKeys ChangeUnlockKey;
    Entries("keys."), Refused: DestroyKeys;
    Entries("layout."), Harmless: ControlLayout;
    Entries("link. share."), Harmless: CreateLink ChangeLink;
    Entries("namespace."), Follows: CreateNamespace SetOwner GiveFolder;
    Entries("namespace."), Harmless: UndeleteNamespace;
    Entries("namespace."), Refused: DeleteNamespace;
    Entries("node."), Harmless: Join RemoveNode;
    Entries("protection."), Harmless: ControlProtection;
    Entries("quota."), Harmless: SetQuota;
    Entries("region."), Harmless: ChangeRegions SetContentPolicy;
    Entries("retention."), Harmless: SetRetention SetClusterRetention;
    Entries("retention."), Refused: Purge;
    Entries("rewind."), Harmless: StartRewind;
    Entries("rules."), Harmless: SetRules;
    Entries("slot."), Harmless: ControlSlots;
    Entries("tenant."), Harmless: CreateTenant;
    Entries("token."), Harmless: CreateToken RevokeToken;
    Authored(""), Harmless: UseLink AppendUpdates SaveDocument;
    Authored("access. account. bucket. link. object. share."), Refused: Import;
    Authored("alarm. lock. object."), Refused: WriteNamespace WriteTogether WriteSeen;
    Authored("comment."), Refused: ChangeComment;
    Reads("backup."), Harmless: BackUp;
    Reads("file."), Harmless: OpenVersion OpenFile OpenFiles CheckFiles FindFile ExportFiles;
    Reads("object."), Harmless: OpenObject;
    Relayed, Harmless: NoteReads DeliverAudit;
    Upkeep, Harmless: Heartbeat RegisterDisks FinishSync ConfirmJoin RegisterStore Announce Raft Pin Register
        ListChunks Amend Refer Readmit ShareQuota ReturnQuota FetchQuota Collect Mark ChangePush PinLocal
        LocateChunks AuditCopies PinCopies PinArrived ReportTraffic TransferSlot OpenCheckpoints ChangeMarks
        ChangeMentions FollowProtection ChangeArchive FoundPartition AdvanceSplit Recode RelayHolds PreviewRewind ForwardItems
        NoteKnown NameFolder
        NoteHandouts FollowFolder KeepOut OfferFolder ChangeInbox Notify ChangeAcme FoundTeam TieShare;
    Nothing, Harmless: FetchStatus FindNamespace FollowRevocations FetchDigest ListTokens ListCertificates
        Stat ListDir ListVersions PullJournal FetchNamespace ListTrash RenewTickets InspectVersion
        ListNamespaces ListObjects ListUploads ListParts FetchBucket FetchIndexStats LookUp ListLost
        FetchFilter ListManifests FetchKeys ListKeys ListStored FetchAccount
        FindAccounts PrepareCodes ListDevices ListGroups ListMembers FindMemberships FindGroups ListAccess
        ExplainAccess ListReach BeginSignIn ExplainChunk FetchRetention FetchClusterRetention
        PreviewRetention ListPins ListBackups FetchBackupStatus StatFile ListFileVersions ListMounts
        ListShared ListLinkUses ListHooks ListRemoved ListVolumes ListDiscarded
        Locate CheckMove FetchPush FindSubscribers FetchContentPolicy ListLag ListStranded FetchSlotLoad
        FetchSlotEpoch RenewWorkerLease ListHeads CheckNamespaces FindPeople FetchMarks FindLinks CollectLinks
        FetchTenures OpenDocument FollowDocuments SharePresence ListDue ListComments
        FetchUse ListConflicts FindReaders ListMentions MeasureHidden ListAlarms FetchAuditChain
        ListRewinds CountChanges CheckArchive FetchArchived ReadLog ListReferences TrackApproval
        AnnounceChunks ListAnnounced ListLocks StampFolders ListOwnChanges ListHolds
        FindObstacles MeasureHistory FetchRestores CheckUnlockKey FetchScopes FetchForwards ListHandouts CheckPlaces
        HasMovedAway
        TraceFolder WatchFolder WatchPartition FindGroupsOf ReportSlowdowns ListSlowdowns ListUpkeep
        WriteBackupPart ArchiveChunks RefillPartition MeasurePartitions PruneArchive FetchRules MayPublish FindNamed
        FetchKnown ListWaitingApps CountChunk
        ListPeople ControlDirectory ListAllLinks SearchAudit FetchInbox SendWelcome DelegateTask
        ListImported FetchAcme InspectObjects TranslateVersions FetchKeyAlias ConfirmAccess ListRoutes FindLost;
    Elsewhere, Harmless: FetchMap AdoptDisk PutChunk GetChunk PutShard GetShard ListShards DeleteShard
        DistrustShard ControlScrub FetchHealing VerifyChunk AskFor PutLocal GetLocal ImportChunk
        RenewEdgeLease ExchangeTickets ContinuePlan ClosePlan FetchChallenge GetEdgeChunk SignChunk PatchChunk
        GetDelta IssueTickets ScheduleDownload Search FetchThumbnail FetchPlaceholders ControlJobs QueryIndex
        RenderThumbnail ReadPlaceholders ReportJobs AnnounceTunnel PutHashed GetCached ListPictures FindCopies
        QueryPictures QueryCopies FetchPreview FetchTextGap RenderPreview ReadTextGap WatchFolders
        FetchVideo RenderVideo FindLookalikes QueryLookalikes;
}
