//! The table of all RPCs: method, wire number, request, response and serving role.

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::map::Role;
use crate::{
    accounts, acme, approvals, archive, audit, audit_chain, backup, block, buckets, catalog, certificates,
    cluster, comments, directory, disks, distance, documents, drive, edge, export, files, forwards, gc,
    groups, growth, handouts, history, holds, hooks, import, imported_objects, inbox, index, indexing, keys,
    layout, links, locks, marks, namespace, notices, organisation, overload, pictures, protection, provider,
    push, quotas, regions, replication, restore, retention, revocations, rewind, roster, scopes, search,
    shares, slot_moves, stamps, streaming, transfer, upkeep, usage, verify, video, waiting,
};

/// A request from one process to another.
pub trait Call: Serialize + DeserializeOwned + Send + Sync + 'static {
    /// The RPC method.
    const METHOD: Method;
    /// The response type on success.
    type Answer: Serialize + DeserializeOwned + Send + 'static;

    /// Encodes a response.
    fn encode_answer(answer: &Self::Answer) -> bytes::Bytes {
        crate::encode(answer)
    }

    /// Decodes a response; `Invalid` if it is malformed.
    fn decode_answer(bytes: &[u8]) -> types::Result<Self::Answer> {
        crate::decode(bytes)
    }
}

/// Builds the [`Call`]s whose response holds the cluster map. Every command fetches one, so its codec is compiled here,
/// where the everyday build optimises it, instead of in each caller (decision 0003).
macro_rules! map_calls {
    ($($method_name:ident => $response:ty;)*) => {$(
        impl Call for cluster::$method_name {
            const METHOD: Method = Method::$method_name;
            type Answer = $response;

            #[inline(never)]
            fn encode_answer(answer: &$response) -> bytes::Bytes {
                crate::encode(answer)
            }

            #[inline(never)]
            fn decode_answer(bytes: &[u8]) -> types::Result<$response> {
                crate::decode(bytes)
            }
        }
    )*};
}

map_calls! {
    FetchMap => cluster::MapFetched;
    FetchStatus => cluster::ClusterStatus;
}

/// Builds [`Method`] and one [`Call`] per line: `Verb = number, who answers: request => response`.
macro_rules! calls {
    (
        $(#[$enum_doc:meta])*
        $($method_name:ident = $number:literal, $role:expr $(=> $request:path => $response:ty)?;)*
    ) => {
        $(#[$enum_doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[repr(u16)]
        #[allow(missing_docs, reason = "each method is documented by its request type")]
        pub enum Method { $($method_name = $number,)* }

        impl Method {
            /// All methods, by number.
            pub const ALL: &[Method] = &[$(Method::$method_name,)*];

            /// The role a node must have to serve it; `None` when every node can.
            pub fn role(self) -> Option<Role> {
                match self { $(Method::$method_name => $role,)* }
            }
        }

        $($(impl Call for $request {
            const METHOD: Method = Method::$method_name;
            type Answer = $response;
        })?)*
    };
}

calls! {
    /// An RPC method. Its number is the frame's `method`.
    FetchMap = 1, None;
    Heartbeat = 2, META => cluster::Heartbeat => cluster::HeartbeatSeen;
    Join = 3, META => cluster::Join => cluster::Joined;
    FetchStatus = 4, META;
    CreateToken = 5, META => certificates::CreateToken => certificates::TokenCreated;
    CreateNamespace = 6, META => catalog::CreateNamespace => catalog::NamespaceFound;
    FindNamespace = 7, META => catalog::FindNamespace => catalog::NamespaceFound;
    RegisterDisks = 8, META => cluster::RegisterDisks => cluster::DisksRegistered;
    FinishSync = 9, META => cluster::FinishSync => ();
    ConfirmJoin = 10, META => cluster::ConfirmJoin => ();
    RegisterStore = 11, META => cluster::RegisterStore => cluster::StoreRegistered;
    RemoveNode = 12, META => cluster::RemoveNode => cluster::NodeRemoved;
    FollowRevocations = 13, META => revocations::FollowRevocations => revocations::RevocationPage;
    Announce = 14, META => revocations::Announce => revocations::Announced;
    FetchDigest = 15, META => cluster::FetchDigest => cluster::PartitionDigest;
    ListTokens = 16, META => certificates::ListTokens => certificates::TokenList;
    RevokeToken = 17, META => certificates::RevokeToken => ();
    RemoveDisk = 18, META => disks::RemoveDisk => disks::DiskRemoved;
    // Served by any storage node, even if all its disks are missing.
    AdoptDisk = 19, None => disks::AdoptDisk => disks::DiskAdopted;
    // Between the Raft hosts of two nodes: an opaque body without a typed request.
    Raft = 20, META;
    RenewCertificate = 21, META => certificates::RenewCertificate => certificates::CertificateRenewed;
    IssueCertificate = 22, META => certificates::IssueCertificate => certificates::CertificateIssued;
    ListCertificates = 23, META => certificates::ListCertificates => certificates::CertificateList;
    RevokeCertificates = 24, META => certificates::RevokeCertificates => certificates::CertificatesRevoked;
    WriteNamespace = 30, META => namespace::WriteNamespace => namespace::Written;
    Stat = 31, META => namespace::Stat => namespace::Found;
    ListDir = 32, META => namespace::ListDir => namespace::Listing;
    OpenVersion = 33, META => namespace::OpenVersion => namespace::Opened;
    ListVersions = 34, META => namespace::ListVersions => namespace::Versions;
    PullJournal = 35, META => namespace::PullJournal => namespace::JournalPage;
    FetchNamespace = 36, META => namespace::FetchNamespace => namespace::NamespaceStats;
    ListTrash = 37, META => namespace::ListTrash => namespace::TrashPage;
    RenewTickets = 38, META => namespace::RenewTickets => namespace::TicketsRenewed;
    InspectVersion = 39, META => namespace::InspectVersion => namespace::Opened;
    SetOwner = 40, META => catalog::SetOwner => ();
    DeleteNamespace = 41, META => catalog::DeleteNamespace => ();
    ListNamespaces = 42, META => catalog::ListNamespaces => catalog::NamespacePage;
    OpenObject = 43, META => buckets::OpenObject => buckets::ObjectOpened;
    ListObjects = 44, META => buckets::ListObjects => buckets::ObjectPage;
    ListUploads = 45, META => buckets::ListUploads => buckets::UploadPage;
    ListParts = 46, META => buckets::ListParts => buckets::PartPage;
    CreateBucket = 47, META => buckets::CreateBucket => catalog::NamespaceFound;
    FetchBucket = 48, META => buckets::FetchBucket => buckets::BucketInfo;
    ChangeBucket = 49, META => buckets::ChangeBucket => ();
    Pin = 50, META => index::Pin => index::Pinned;
    Register = 51, META => index::Register => index::Registered;
    FetchIndexStats = 52, META => index::FetchIndexStats => index::IndexStats;
    ListChunks = 53, META => index::ListChunks => index::ChunkList;
    LookUp = 54, META => index::LookUp => index::LookedUp;
    Amend = 55, META => index::Amend => index::Amended;
    ListLost = 56, META => disks::ListLost => disks::LostPage;
    Refer = 57, META => buckets::Refer => index::Pinned;
    FetchFilter = 58, META => index::FetchFilter => index::FilterStats;
    ListManifests = 59, META => usage::ListManifests => usage::ManifestPage;
    FetchKeys = 60, META => keys::FetchKeys => keys::Keys;
    ListKeys = 61, META => keys::ListKeys => keys::KeyList;
    RotateKeys = 62, META => keys::RotateKeys => keys::KeyList;
    DestroyKeys = 63, META => keys::DestroyKeys => keys::KeysDestroyed;
    CreateTenant = 64, META => keys::CreateTenant => keys::TenantCreated;
    PutChunk = 70, BLOCK => block::PutChunk => block::ChunkStored;
    GetChunk = 71, BLOCK => block::GetChunk => block::ChunkRead;
    PutShard = 72, BLOCK => block::PutShard => ();
    GetShard = 73, BLOCK => block::GetShard => block::ShardRead;
    ListShards = 74, BLOCK => block::ListShards => block::ShardList;
    DeleteShard = 75, BLOCK => block::DeleteShard => ();
    DistrustShard = 76, BLOCK => block::DistrustShard => ();
    ControlScrub = 77, BLOCK => disks::ControlScrub => disks::Scrubbed;
    FetchHealing = 78, BLOCK => disks::FetchHealing => disks::Healing;
    VerifyChunk = 80, BLOCK => verify::VerifyChunk => Vec<(types::ChunkId, block::ChunkKind)>;
    ListStored = 81, META => verify::ListStored => verify::StoredPage;
    Readmit = 82, META => restore::Readmit => crate::map::ClusterMap;
    SignIn = 100, META => accounts::SignIn => accounts::SignedIn;
    CreateAccount = 101, META => accounts::CreateAccount => accounts::AccountCreated;
    FetchAccount = 102, META => accounts::FetchAccount => accounts::AccountInfo;
    FindAccounts = 104, META => accounts::FindAccounts => accounts::AccountsFound;
    ChangeAccount = 105, META => accounts::ChangeAccount => accounts::AccountChanged;
    PrepareCodes = 106, META => accounts::PrepareCodes => accounts::CodesPrepared;
    CreateDevice = 107, META => accounts::CreateDevice => accounts::DeviceCreated;
    ListDevices = 108, META => accounts::ListDevices => accounts::DeviceList;
    RemoveDevice = 109, META => accounts::RemoveDevice => accounts::AccountChanged;
    ChangeGroup = 110, META => groups::ChangeGroup => groups::GroupChanged;
    ListGroups = 111, META => groups::ListGroups => groups::GroupPage;
    ListMembers = 112, META => groups::ListMembers => groups::MemberPage;
    FindMemberships = 113, META => groups::FindMemberships => groups::MembershipsFound;
    FindGroups = 114, META => groups::FindGroups => groups::GroupsFound;
    ChangeAccess = 120, META => shares::ChangeAccess => shares::AccessChanged;
    ListAccess = 121, META => shares::ListAccess => shares::AccessList;
    ExplainAccess = 122, META => shares::ExplainAccess => shares::AccessExplained;
    ListReach = 123, META => shares::ListReach => shares::ReachPage;
    SetQuota = 124, META => shares::SetQuota => ();
    BreakGlass = 126, META => audit::BreakGlass => ();
    ShareQuota = 128, META => quotas::ShareQuota => quotas::QuotaLease;
    ReturnQuota = 129, META => quotas::ReturnQuota => quotas::QuotaLease;
    CreateKey = 130, META => accounts::CreateKey => accounts::KeyCreated;
    ExpireDevice = 131, META => accounts::ExpireDevice => accounts::AccountChanged;
    FetchQuota = 132, META => quotas::FetchQuota => quotas::QuotaLeft;
    Invite = 133, META => accounts::Invite => accounts::AccountCreated;
    BeginSignIn = 140, META => provider::BeginSignIn => provider::SignInBegun;
    FindSubject = 141, META => provider::FindSubject => provider::SubjectFound;
    FollowProvider = 142, META => provider::FollowProvider => ();
    ControlGc = 150, META => gc::ControlGc => gc::GcStatus;
    Collect = 151, META => gc::Collect => gc::GcStepDone;
    Mark = 152, META => gc::Mark => gc::Marked;
    ExplainChunk = 153, META => gc::ExplainChunk => gc::ChunkExplained;
    FetchRetention = 160, META => retention::FetchRetention => retention::RetentionFound;
    SetRetention = 161, META => retention::SetRetention => ();
    FetchClusterRetention = 162, META => retention::FetchClusterRetention => retention::Retention;
    SetClusterRetention = 163, META => retention::SetClusterRetention => ();
    PreviewRetention = 164, META => retention::PreviewRetention => retention::RetentionPreview;
    Purge = 165, META => retention::Purge => retention::Purged;
    ListPins = 166, META => retention::ListPins => retention::PinList;
    BackUp = 170, META => backup::BackUp => backup::BackupStepDone;
    ListBackups = 171, META => backup::ListBackups => backup::BackupList;
    FetchBackupStatus = 172, META => backup::FetchBackupStatus => backup::BackupStatus;
    StatFile = 180, META => files::StatFile => namespace::Found;
    OpenFile = 181, META => files::OpenFile => namespace::Opened;
    ListFileVersions = 182, META => files::ListFileVersions => namespace::Versions;
    ListMounts = 183, META => shares::ListMounts => shares::MountList;
    ListShared = 184, META => shares::ListShared => shares::SharedPage;
    CreateLink = 185, META => links::CreateLink => links::LinkCreated;
    UseLink = 187, META => links::UseLink => ();
    ListLinkUses = 188, META => links::ListLinkUses => links::LinkUses;
    // Wraps a request that a node sends for somebody else: `session_token::AskFor`.
    AskFor = 190, None;
    CreateHook = 191, META => hooks::CreateHook => hooks::HookCreated;
    ListHooks = 192, META => hooks::ListHooks => hooks::HookList;
    RemoveHook = 193, META => hooks::RemoveHook => ();
    CloseFolder = 194, META => shares::CloseFolder => shares::Told;
    ListRemoved = 195, META => namespace::ListRemoved => namespace::Listing;
    ListVolumes = 196, META => drive::ListVolumes => drive::VolumePage;
    ListDiscarded = 197, META => drive::ListDiscarded => drive::DiscardedPage;
    Locate = 198, META => drive::Locate => drive::Located;
    CheckMove = 199, META => drive::CheckMove => bool;
    FetchPush = 200, META => push::FetchPush => push::PushStatus;
    ChangePush = 201, META => push::ChangePush => ();
    FindSubscribers = 202, META => push::FindSubscribers => push::SubscriberList;

    ChangeRegions = 210, META => regions::ChangeRegions => ();
    ControlLayout = 211, META => layout::ControlLayout => layout::LayoutPlan;
    PinLocal = 212, META => replication::PinLocal => index::Pinned;
    LocateChunks = 213, META => replication::LocateChunks => replication::ChunksLocated;
    SetContentPolicy = 214, META => replication::SetContentPolicy => ();
    FetchContentPolicy = 215, META => replication::FetchContentPolicy => replication::ContentPolicy;
    ListLag = 216, META => replication::ListLag => Vec<replication::Lag>;
    ListStranded = 217, META => replication::ListStranded => replication::StrandedPage;
    AuditCopies = 218, META => replication::AuditCopies => replication::CopiesAudited;
    PutLocal = 219, BLOCK => replication::PutLocal => block::ChunkStored;
    GetLocal = 220, BLOCK => replication::GetLocal => ();
    ImportChunk = 221, BLOCK => replication::ImportChunk => ();
    PinCopies = 222, META => replication::PinCopies => replication::ChunksLocated;

    ReportTraffic = 230, META => distance::ReportTraffic => ();

    ControlSlots = 240, META => slot_moves::ControlSlots => slot_moves::SlotStatus;
    TransferSlot = 241, META => slot_moves::TransferSlot => slot_moves::SlotStepDone;
    FetchSlotLoad = 242, META => slot_moves::FetchSlotLoad => slot_moves::SlotLoad;
    FetchSlotEpoch = 243, META => slot_moves::FetchSlotEpoch => types::Epoch;

    RenewEdgeLease = 250, None => edge::RenewEdgeLease => edge::EdgeLease;
    ExchangeTickets = 251, None => edge::ExchangeTickets => Vec<edge::EdgeTicket>;
    ContinuePlan = 252, None => edge::ContinuePlan => Vec<edge::PlanStep>;
    ClosePlan = 253, None => edge::ClosePlan => ();
    // Served by edges, not by nodes.
    FetchChallenge = 254, None => edge::FetchChallenge => edge::Challenge;
    GetEdgeChunk = 255, None => edge::GetEdgeChunk => ();

    OpenFiles = 260, META => transfer::OpenFiles => Vec<Option<namespace::Opened>>;
    SignChunk = 261, BLOCK => transfer::SignChunk => ();
    PatchChunk = 262, BLOCK => transfer::PatchChunk => block::ChunkStored;
    GetDelta = 263, BLOCK => transfer::GetDelta => ();
    IssueTickets = 264, BLOCK => transfer::IssueTickets => Vec<crate::seal::Ticket>;
    ScheduleDownload = 265, BLOCK => transfer::ScheduleDownload => transfer::DownloadGrant;

    Search = 270, None => search::Search => (search::SearchResults, search::SearchNotes);
    FetchThumbnail = 271, None => search::FetchThumbnail => search::ThumbnailInfo;
    FetchPlaceholders = 272, None => search::FetchPlaceholders => Vec<Option<search::Placeholder>>;
    ControlJobs = 273, None => search::ControlJobs => search::ClusterJobs;
    QueryIndex = 274, None => indexing::QueryIndex => indexing::IndexMatches;
    RenderThumbnail = 275, None => indexing::RenderThumbnail => String;
    ReadPlaceholders = 276, None => indexing::ReadPlaceholders => Vec<Option<search::Placeholder>>;
    ReportJobs = 277, None => indexing::ReportJobs => search::NodeJobs;
    RenewWorkerLease = 280, META => indexing::RenewWorkerLease => Vec<types::NodeId>;
    ListHeads = 281, META => indexing::ListHeads => indexing::HeadPage;
    OpenCheckpoints = 282, META => indexing::OpenCheckpoints => Option<types::NamespaceId>;
    CheckNamespaces = 283, META => indexing::CheckNamespaces => Vec<Option<indexing::VisibleNamespace>>;
    CheckFiles = 284, META => indexing::CheckFiles => Vec<Option<indexing::VisibleFile>>;

    FindPeople = 290, META => directory::FindPeople => Vec<directory::PersonCard>;
    ProveAddress = 291, META => directory::ProveAddress => Option<directory::Letter>;
    FetchMarks = 292, META => marks::FetchMarks => marks::Marks;
    ChangeMarks = 293, META => marks::ChangeMarks => ();
    FindLinks = 295, META => links::FindLinks => Vec<links::LinkDetails>;
    CollectLinks = 296, META => links::CollectLinks => Vec<links::LinkDetails>;
    ChangeLink = 297, META => links::ChangeLink => accounts::DeviceToken;
    FetchTenures = 298, META => links::FetchTenures => Vec<Option<types::Millis>>;
    WriteTogether = 300, META => drive::WriteTogether => Vec<namespace::Written>;

    FindFile = 310, META => files::FindFile => files::FileAccess;
    OpenDocument = 311, META => documents::OpenDocument => documents::DocumentOpened;
    AppendUpdates = 312, META => documents::AppendUpdates => Vec<types::Result<u64>>;
    FollowDocuments = 313, META => documents::FollowDocuments => Vec<documents::DocumentNews>;
    SharePresence = 314, META => documents::SharePresence => ();
    ListDue = 315, META => documents::ListDue => Vec<(types::InodeId, documents::DocumentHead)>;
    SaveDocument = 316, META => documents::SaveDocument => ();
    ListComments = 320, META => comments::ListComments => comments::CommentList;
    ChangeComment = 321, META => comments::ChangeComment => ();
    FindReaders = 322, META => comments::FindReaders => Vec<types::Login>;
    ListMentions = 323, META => comments::ListMentions => Vec<comments::Mention>;
    ChangeMentions = 324, META => comments::ChangeMentions => Option<String>;

    ControlProtection = 330, META => protection::ControlProtection => protection::ProtectionSettings;
    FollowProtection = 331, META => protection::FollowProtection => ();
    MeasureHidden = 332, META => protection::MeasureHidden => protection::HiddenSpace;
    UndeleteNamespace = 333, META => protection::UndeleteNamespace => ();
    ListAlarms = 336, META => protection::ListAlarms => Vec<protection::Alarm>;
    DismissAlarm = 337, META => protection::DismissAlarm => ();
    ErasePerson = 338, META => protection::ErasePerson => protection::Erasure;
    FetchAuditChain = 339, META => audit_chain::FetchAuditChain => audit_chain::ChainPage;
    PreviewRewind = 340, META => rewind::PreviewRewind => rewind::RewindPreview;
    StartRewind = 341, META => rewind::StartRewind => rewind::RewindJob;
    ListRewinds = 342, META => rewind::ListRewinds => Vec<rewind::RewindJob>;
    CountChanges = 343, META => rewind::CountChanges => Vec<u64>;
    ExportFiles = 344, META => export::ExportFiles => export::ExportPage;
    NoteReads = 345, META => audit::NoteReads => ();

    ControlArchive = 350, META => archive::ControlArchive => archive::ArchiveStatus;
    ChangeArchive = 351, META => archive::ArchiveChange => ();
    CheckArchive = 352, META => archive::CheckArchive => ();
    FetchArchived = 353, META => archive::FetchArchived => ();
    ReadLog = 354, META => archive::ReadLog => archive::LogRead;
    ListReferences = 355, META => archive::ListReferences => archive::ReferencePage;

    TrackApproval = 360, META => approvals::TrackApproval => approvals::Approval;
    AddDevice = 361, META => approvals::AddDevice => accounts::DeviceCreated;
    // Served by the transport.
    AnnounceTunnel = 362, None => approvals::AnnounceTunnel => ();

    PutHashed = 370, BLOCK => block::PutHashed => block::ChunkStored;
    GetCached = 371, BLOCK => block::GetCached => Vec<u32>;

    AnnounceChunks = 372, META => streaming::AnnounceChunks => ();
    ListAnnounced = 374, META => streaming::ListAnnounced => streaming::Announced;
    ListLocks = 380, META => locks::ListLocks => locks::LockList;
    StampFolders = 381, META => stamps::StampFolders => stamps::FolderStamps;
    ListOwnChanges = 382, META => namespace::ListOwnChanges => Vec<namespace::Record>;

    ListPictures = 390, None => pictures::ListPictures => pictures::PicturePage;
    FindCopies = 391, None => pictures::FindCopies => Vec<Option<search::SearchHit>>;
    QueryPictures = 392, None => pictures::QueryPictures => pictures::PictureTimeline<pictures::IndexedFile>;
    QueryCopies = 393, None => pictures::QueryCopies => Vec<(u32, pictures::IndexedFile)>;
    FetchPreview = 394, None => search::FetchPreview => types::ChunkId;
    FetchTextGap = 395, None => search::FetchTextGap => Option<types::TextGap>;
    RenderPreview = 396, None => indexing::RenderPreview => ();
    ReadTextGap = 397, None => indexing::ReadTextGap => Option<types::TextGap>;

    ControlGrowth = 400, META => growth::ControlGrowth => growth::GrowthStatus;
    FoundPartition = 401, META => growth::FoundPartition => ();
    AdvanceSplit = 402, META => growth::AdvanceSplit => slot_moves::SlotStepDone;
    Recode = 403, META => index::Recode => bool;

    ChangeHold = 410, META => holds::ChangeHold => ();
    ListHolds = 411, META => holds::ListHolds => Vec<holds::NamedHold>;
    RelayHolds = 412, META => holds::RelayHolds => holds::HeldPeople;
    FindObstacles = 413, META => holds::FindObstacles => holds::ObstacleList;
    MeasureHistory = 414, META => history::MeasureHistory => history::HistorySpace;
    ReleaseHidden = 415, META => history::ReleaseHidden => ();
    DeliverAudit = 416, META => audit::DeliverAudit => ();
    SetArchive = 417, META => archive::SetArchive => archive::ArchiveSet;
    FetchRestores = 418, META => archive::FetchRestores => archive::RestoreList;
    EndRehearsal = 419, META => archive::EndRehearsal => ();
    ChangeUnlockKey = 420, META => keys::ChangeUnlockKey => ();
    CheckUnlockKey = 421, META => keys::CheckUnlockKey => ();
    CreateAppPassword = 422, META => scopes::CreateAppPassword => accounts::DeviceCreated;
    PromoteGuest = 423, META => scopes::PromoteGuest => ();
    FetchScopes = 424, META => scopes::FetchScopes => scopes::AccountScopes;
    ForwardItems = 426, META => forwards::ForwardItems => ();
    FetchForwards = 427, META => forwards::FetchForwards => Vec<(types::InodeId, types::InodeId)>;
    NoteHandouts = 428, META => handouts::NoteHandouts => ();
    ListHandouts = 429, META => handouts::ListHandouts => Vec<handouts::NotedHandout>;
    FollowFolder = 430, META => forwards::FollowFolder => Option<types::Login>;
    CheckPlaces = 431, META => forwards::CheckPlaces => Vec<bool>;
    TraceFolder = 432, META => forwards::TraceFolder => (Option<types::NamespaceId>, Vec<types::InodeId>);
    KeepOut = 433, META => forwards::KeepOut => ();
    WatchFolder = 434, META => notices::WatchFolder => notices::FolderNews;

    WatchFolders = 440, None => waiting::WatchFolders => waiting::FoldersWatched;
    WatchPartition = 441, META => waiting::WatchPartition => waiting::PartitionNews;
    FindGroupsOf = 442, META => groups::FindGroupsOf => Vec<types::Result<organisation::Affiliation>>;
    ReportSlowdowns = 443, META => overload::ReportSlowdowns => ();
    ListSlowdowns = 444, META => overload::ListSlowdowns => overload::SlowdownList;

    ListUpkeep = 450, META => upkeep::ListUpkeep => Vec<upkeep::JobProgress>;
    WriteBackupPart = 451, META => upkeep::WriteBackupPart => upkeep::PartWritten;
    ArchiveChunks = 452, META => upkeep::ArchiveChunks => upkeep::ChunksArchived;
    RefillPartition = 453, META => upkeep::RefillPartition => upkeep::PartitionRefilled;
    MeasurePartitions = 454, META => upkeep::MeasurePartitions => upkeep::PartitionSizes;
    PruneArchive = 455, META => upkeep::PruneArchive => upkeep::PruneStepDone;
    DelegateTask = 456, META => upkeep::DelegateTask => Option<types::Result<upkeep::TaskOutcome>>;

    FetchRules = 460, META => organisation::FetchRules => (organisation::OrganisationRules, organisation::RemovalCount);
    SetRules = 461, META => organisation::SetRules => ();
    MayPublish = 462, META => organisation::MayPublish => bool;
    OfferFolder = 463, META => organisation::OfferFolder => ();
    FindNamed = 464, META => roster::FindNamed => Option<types::Login>;
    ListPeople = 465, META => roster::ListPeople => roster::PersonPage;
    Provision = 467, META => roster::Provision => roster::Provisioned;
    ControlDirectory = 468, META => roster::ControlDirectory => roster::DirectoryStatus;
    CreateOwner = 469, META => roster::CreateOwner => Option<types::NamespaceId>;
    CreateServiceKey = 470, META => roster::CreateServiceKey => accounts::KeyCreated;
    GatherHome = 471, META => roster::GatherHome => Option<types::NamespaceId>;
    GiveFolder = 472, META => roster::GiveFolder => ();
    ListAllLinks = 473, META => roster::ListAllLinks => Vec<links::LinkDetails>;
    SearchAudit = 474, META => audit::SearchAudit => audit::AuditMatches;
    FetchInbox = 475, META => inbox::FetchInbox => inbox::InboxState;
    ChangeInbox = 476, META => inbox::ChangeInbox => ();
    Notify = 477, META => inbox::Notify => ();
    SendWelcome = 479, META => inbox::SendWelcome => ();
    FetchVideo = 480, None => video::FetchVideo => video::VideoInfo;
    RenderVideo = 481, None => video::RenderVideo => video::VideoInfo;

    BeginImport = 490, META => import::BeginImport => import::ImportPermit;
    ListImported = 491, META => import::ListImported => Vec<import::ImportedItem>;
    Import = 492, META => import::Import => import::Imported;
    InspectObjects = 493, META => imported_objects::InspectObjects => imported_objects::InspectedPage;
    TranslateVersions = 494, META => imported_objects::TranslateVersions => imported_objects::Translations;
    SetKeyAlias = 495, META => imported_objects::SetKeyAlias => Option<(types::Login, types::DeviceId)>;
    FetchKeyAlias = 496, META => imported_objects::FetchKeyAlias => Option<bytes::Bytes>;

    FetchAcme = 500, META => acme::FetchAcme => Vec<acme::AcmeState>;
    ChangeAcme = 501, META => acme::ChangeAcme => ();
    CreateAccountToken = 510, META => scopes::CreateAccountToken => accounts::DeviceCreated;

    PinArrived = 520, META => index::PinArrived => index::Pinned;
    FindLookalikes = 521, None => crate::lookalikes::FindLookalikes => Vec<Vec<pictures::IndexedFile>>;
    QueryLookalikes = 522, None => crate::lookalikes::QueryLookalikes => Vec<(u32, pictures::IndexedFile)>;
    ConfirmAccess = 530, META => crate::seen::ConfirmAccess => crate::seen::Seen;
    WriteSeen = 531, META => crate::seen::WriteSeen => namespace::Written;
    ListRoutes = 532, META => crate::routes::ListRoutes => crate::routes::RouteList;
    ShareFolder = 533, META => shares::ShareFolder => shares::AccessChanged;
    FoundTeam = 534, META => crate::sharing::FoundTeam => ();
    TieShare = 535, META => crate::sharing::TieShare => ();
    RenameTeam = 539, META => roster::RenameTeam => ();
    HasMovedAway = 540, META => forwards::HasMovedAway => bool;
    FetchUse = 550, META => quotas::FetchUse => Vec<quotas::AccountUse>;
    ListConflicts = 551, META => namespace::ListConflicts => Vec<crate::conflicts::OpenConflict>;
    CountChunk = 553, META => quotas::CountChunk => Option<u64>;
    NameFolder = 554, META => crate::sharing::NameFolder => ();

    FetchKnown = 555, META => crate::known::FetchKnown => crate::known::KnownFolders;
    NoteKnown = 556, META => crate::known::NoteKnown => ();
    ListWaitingApps = 557, META => crate::known::ListWaitingApps => Vec<crate::known::WaitingApp>;
    AllowApp = 558, META => crate::known::AllowApp => ();
    FindLost = 560, META => crate::homes::FindLost => Vec<types::NamespaceId>;
}

const META: Option<Role> = Some(Role::Meta);
const BLOCK: Option<Role> = Some(Role::Block);

impl Method {
    /// The method with this number.
    pub fn from_number(number: u16) -> Option<Self> {
        Self::ALL.iter().copied().find(|method| *method as u16 == number)
    }

    /// Whether this is the number of a client's long poll.
    pub fn is_poll(number: u16) -> bool {
        [Self::PullJournal, Self::WatchFolder, Self::WatchFolders].iter().any(|poll| *poll as u16 == number)
    }

    /// Whether a device's request or its answer usually holds a whole chunk.
    pub fn carries_chunk(number: u16) -> bool {
        [Self::PutChunk, Self::PutLocal, Self::GetChunk, Self::GetDelta, Self::GetEdgeChunk]
            .iter()
            .any(|method| *method as u16 == number)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_unique_and_known() {
        let numbers: Vec<u16> = Method::ALL.iter().map(|method| *method as u16).collect();
        assert!(numbers.is_sorted_by(|a, b| a < b), "{numbers:?}");
        for method in Method::ALL {
            assert_eq!(Method::from_number(*method as u16), Some(*method));
        }
        assert_eq!(Method::from_number(0), None);
        assert_eq!(Method::from_number(u16::MAX), None);
    }

    #[test]
    fn every_request_is_sent_under_its_method() {
        assert_eq!(<cluster::FetchMap as Call>::METHOD, Method::FetchMap);
        assert_eq!(<namespace::ListDir as Call>::METHOD as u16, 32);
        assert_eq!(Method::ListDir.role(), Some(Role::Meta));
        assert_eq!(Method::PutShard.role(), Some(Role::Block));
        assert_eq!(Method::FetchMap.role(), None);
    }
}
