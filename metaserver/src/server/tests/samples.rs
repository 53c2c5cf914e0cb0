//! A valid request for every method, for the tests that cover them all.

use std::net::Ipv4Addr;

use bytes::Bytes;
use net::{KeyPair, Request};
use proto::accounts::{
    AccountChange, ChangeAccount, CreateAccount, CreateDevice, CreateKey, ExpireDevice, FetchAccount,
    FindAccounts, Invite, ListDevices, PrepareCodes, Proof, RemoveDevice, SignIn,
};
use proto::approvals::{AddDevice, TrackApproval};
use proto::audit::{Actor, BreakGlass, Remember};
use proto::backup::{BackUp, BackupStep, FetchBackupStatus, ListBackups};
use proto::buckets::{
    ChangeBucket, CreateBucket, FetchBucket, ListObjects, ListParts, ListUploads, OpenObject, Refer, Span,
};
use proto::catalog::{CreateNamespace, DeleteNamespace, FindNamespace, ListNamespaces, SetOwner};
use proto::certificates::{
    CreateToken, IssueCertificate, ListCertificates, ListTokens, RenewCertificate, RevokeCertificates,
    RevokeToken, Which,
};
use proto::cluster::{
    ConfirmJoin, FetchDigest, FetchStatus, FinishSync, RegisterDisks, RegisterStore, RemoveNode,
};
use proto::comments::{
    ChangeComment, ChangeMentions, CommentChange, FindReaders, ListComments, ListMentions, MentionChange,
};
use proto::directory::{FindPeople, LetterPurpose, PeopleQuery, ProofStep, ProveAddress};
use proto::disks::{ListLost, RemoveDisk};
use proto::documents::{
    AppendUpdates, FollowDocuments, ListDue, OpenDocument, SaveDocument, SaveStep, SharePresence,
};
use proto::drive::{CheckMove, ListDiscarded, ListVolumes, Locate, WriteTogether};
use proto::files::{FileRef, FindFile, ListFileVersions, OpenFile, StatFile};
use proto::forwards::{CheckPlaces, FetchForwards, FollowFolder, ForwardItems, HasMovedAway, TraceFolder};
use proto::gc::{Collect, ControlGc, ExplainChunk, GcStep, Mark};
use proto::groups::{ChangeGroup, FindGroups, FindMemberships, GroupChange, ListGroups, ListMembers};
use proto::growth::{AdvanceSplit, ControlGrowth, FoundPartition, SplitCommand};
use proto::handouts::{ListHandouts, NoteHandouts};
use proto::hooks::{CreateHook, ListHooks, RemoveHook};
use proto::index::{
    Amend, FetchFilter, FetchIndexStats, ListChunks, Locator, LookUp, Pin, Recode, Register, Registration,
    StoredChunk,
};
use proto::indexing::{CheckFiles, CheckNamespaces, ListHeads, OpenCheckpoints, RenewWorkerLease, Requestor};
use proto::keys::{CreateTenant, DestroyKeys, FetchKeys, ListKeys, RotateKeys};
use proto::layout::ControlLayout;
use proto::links::{
    ChangeLink, CollectLinks, CreateLink, FetchTenures, FindLinks, LinkAction, LinkEdit, LinkScope,
    LinkTarget, ListLinkUses, UseLink,
};
use proto::map::Role;
use proto::map::{Partition, PartitionKind};
use proto::marks::{ChangeMarks, FetchMarks, MarkChange};
use proto::namespace::{
    Expect, FetchNamespace, InspectVersion, ListRemoved, ListTrash, ListVersions, Mode, OpenVersion,
    PullJournal, RenewTickets, Stat, WriteNamespace,
};
use proto::provider::{FindSubject, FollowProvider, Subject};
use proto::push::{ChangePush, FetchPush, FindSubscribers, PushChange, Subscriber};
use proto::quotas::{CountChunk, FetchQuota, FetchUse, QuotaHolder, ReturnQuota, ShareQuota, UploadedChunk};
use proto::regions::{ChangeRegions, FIRST_REGION, RegionChange};
use proto::replication::{
    AuditCopies, ContentPolicy, FetchContentPolicy, ListLag, ListStranded, LocateChunks, PinCopies, PinLocal,
    SetContentPolicy,
};
use proto::restore::{Claim, Readmit};
use proto::retention::{
    FetchClusterRetention, FetchRetention, ListPins, PreviewRetention, Purge, Retention, RetentionChange,
    SetClusterRetention, SetRetention,
};
use proto::revocations::{Announce, FollowRevocations};
use proto::scopes;
use proto::session_token::DeviceBounds;
use proto::shares::{
    AccessRole, ChangeAccess, CloseFolder, ExplainAccess, ListAccess, ListMounts, ListReach, ListShared,
    SetQuota,
};
use proto::slot_moves::{ControlSlots, FetchSlotEpoch, FetchSlotLoad, SlotCommand, SlotStep, TransferSlot};
use proto::usage::{ListManifests, Top};
use proto::verify::ListStored;
use proto::{Call, Method};
use types::{
    ChunkId, DeviceId, DiskId, DiskUuid, Epoch, GcEpoch, GroupName, InodeId, Login, NamespaceName, NodeId,
    ObjectKey, PartitionId, Principal, RequestId, RevocationId, Scope, Seq, TenantId, TokenId, VersionId,
};

use super::fixtures::{
    ANN_HOME, admin, ann, bob, heartbeat, join_with, list, mkdir, newest, p, save, store, token_for,
};
use super::world::World;

/// One request per method, about node 1 or Ann's namespace.
pub async fn sample_requests(world: &World) -> Vec<Request> {
    // Leaves one more than the requests need.
    let token = world.ask(1, &admin(), &token_for(20)).await.unwrap().secret;
    let request = KeyPair::create().unwrap().request().unwrap();
    let name = || NamespaceName::parse("home").unwrap();
    let (view, path, partition) = (newest(), p("/a"), PartitionId(3));
    vec![
        of(heartbeat(1)),
        of(join_with(token, request.clone(), 2, &[Role::Block])),
        of(FetchStatus {}),
        of(proto::overload::ReportSlowdowns::default()),
        of(proto::overload::ListSlowdowns),
        of(CreateToken { valid_ms: 1, ..token_for(1) }),
        of(CreateNamespace { name: NamespaceName::parse("new").unwrap(), owner: None }),
        of(FindNamespace { name: name() }),
        of(RegisterDisks { node: NodeId(1), disks: vec![(DiskUuid([1; 16]), 1)] }),
        of(FinishSync { slots: vec![] }),
        of(ConfirmJoin { node: NodeId(1) }),
        of(RegisterStore { node: NodeId(1), store: store(1) }),
        of(RemoveNode { node: NodeId(9), force: false, dry_run: true }),
        of(RemoveDisk { disk: DiskId(9), force: false, dry_run: true }),
        of(FetchDigest { partition }),
        of(ListTokens {}),
        of(RevokeToken { id: TokenId([1; 8]) }),
        of(RenewCertificate { node: NodeId(1), request: request.clone(), secret: None }),
        of(IssueCertificate { identity: bob(), request: request.clone(), valid_ms: 1000 }),
        of(ListCertificates {}),
        of(RevokeCertificates { which: Which::Of(bob()), own: None, force: false }),
        Request { method: Method::Raft as u16, header: Bytes::new(), body: Bytes::from_static(b"?") },
        of(world.batch(Mode::PerItem, vec![mkdir("/b")])),
        of(Stat { view, path: path.clone() }),
        of(list(view, "/a", None, 1)),
        of(OpenVersion { view, path: path.clone(), version: None }),
        of(ListVersions { view, path, before: None, limit: 1 }),
        of(PullJournal { namespace: ANN_HOME, after: Seq(0), limit: 1, wait_ms: 0 }),
        of(RenewTickets { view, tickets: vec![] }),
        of(FetchNamespace { view }),
        of(ListTrash { view, under: p("/"), before: None, limit: 1 }),
        of(ListRemoved { view, removed: Seq(1), path: p("/"), after: None, limit: 1 }),
        of(SetOwner { namespace: ANN_HOME, owner: "user/ann".into() }),
        of(DeleteNamespace { namespace: ANN_HOME, force: false }),
        of(ListNamespaces { partition: PartitionId(1), after: None, limit: 1 }),
        of(Pin { partition, scope: Scope::FIRST, chunks: vec![] }),
        of(Register { partition, chunks: vec![] }),
        of(FetchIndexStats { partition }),
        of(ListChunks {
            partition,
            first: ChunkId([0; 32]),
            last: ChunkId([0xff; 32]),
            after: None,
            flagged: false,
            fence: Epoch(0),
        }),
        of(LookUp { partition, chunks: vec![] }),
        of(Amend { partition, amendments: vec![] }),
        of(ListLost { partition, after: None }),
        of(ListStored { slot: ANN_HOME.slot(), from: None }),
        of(Readmit { node: NodeId(1), claim: Claim::Disks(vec![]) }),
        of(FetchKeys { stale_ok: false }),
        of(ListKeys {}),
        of(RotateKeys {}),
        of(DestroyKeys { tenant: TenantId(9), dry_run: true }),
    ]
    .into_iter()
    .chain(account_requests())
    .chain(bucket_requests())
    .chain(retention_requests())
    .chain(sharing_requests())
    .chain(team_requests())
    .chain(document_requests(world).await)
    .chain(history_requests())
    .chain(hold_requests())
    .chain(import_requests())
    .chain(super::organisation::organisation_requests())
    .chain(reader_requests())
    .collect()
}

/// These target Ann's namespace, so authorized callers learn that it is not a bucket.
fn bucket_requests() -> Vec<Request> {
    let (view, key) = (newest(), ObjectKey::parse("k").unwrap());
    let (name, upload) = (NamespaceName::parse("home").unwrap(), VersionId(1));
    let (prefix, delimiter) = (String::new(), String::new());
    let list = ListObjects {
        view,
        prefix: prefix.clone(),
        delimiter,
        after: None,
        versions: false,
        limit: 1,
        with_checksums: false,
    };
    vec![
        of(CreateBucket { name: name.clone(), changes: vec![] }),
        of(FetchBucket { name }),
        of(ChangeBucket { namespace: ANN_HOME, changes: vec![] }),
        of(OpenObject { view, key: key.clone(), version: None, span: Span::Nothing }),
        of(list),
        of(ListUploads { view, prefix, after: None, limit: 1 }),
        of(ListParts { view, key, upload, after: 0, limit: 1 }),
        of(Refer { partition: PartitionId(3), chunks: vec![] }),
        of(CreateKey { name: "k".into(), bounds: DeviceBounds::default(), valid_ms: None }),
        of(ExpireDevice { device: DeviceId(1), valid_ms: 1 }),
        of(ControlSlots::Show),
        of(TransferSlot(PartitionId(3), SlotCommand { id: 1, slot: ANN_HOME.slot(), step: SlotStep::Open })),
        of(ControlGrowth { change: None, force: false }),
        of(FoundPartition(
            Partition { id: PartitionId(3), kind: PartitionKind::Index, voters: vec![] },
            [].into(),
        )),
        of(AdvanceSplit(PartitionId(0), SplitCommand::Inherit(types::Epoch(0), GcEpoch(0)))),
        of(Recode { partition: PartitionId(3), from: types::Generation(1), to: registration() }),
        of(FetchSlotLoad {}),
        of(FetchSlotEpoch {}),
        of(ControlGc { order: None }),
        of(Collect { partition: PartitionId(3), cycle: GcEpoch(0), step: GcStep::TakeMarks }),
        of(Mark { partition: PartitionId(3), marks: 0, chunks: vec![], nodes: vec![] }),
        of(ExplainChunk { partition: PartitionId(3), id: ChunkId([0; 32]) }),
    ]
}

/// Requests about Ann's namespace and her links.
fn sharing_requests() -> Vec<Request> {
    let (view, file) = (newest(), FileRef::Path(p("/a")));
    let target =
        LinkTarget { namespace: ANN_HOME, inode: InodeId(1), is_file: true, role: AccessRole::Viewer };
    vec![
        of(StatFile { view, file: file.clone() }),
        of(OpenFile { view, file: file.clone(), version: None }),
        of(ListFileVersions { view, file, before: None, limit: 1 }),
        of(ListMounts { view }),
        of(proto::namespace::ListConflicts { view, file: None }),
        of(ListVolumes { view, under: p("/"), with_history: true, after: None }),
        of(ListDiscarded { view, drive: ANN_HOME, before: None, until: None, limit: 1 }),
        of(Locate { view, inode: types::InodeId(1) }),
        of(CheckMove { source: ANN_HOME, target: ANN_HOME }),
        of(ForwardItems { namespace: ANN_HOME, pairs: Vec::new() }),
        of(FetchForwards { items: vec![types::InodeId(ANN_HOME.0)], ..Default::default() }),
        of(FollowFolder { old: ANN_HOME, new: ANN_HOME, after: None }),
        of(CheckPlaces { namespace: ANN_HOME, paths: Vec::new() }),
        of(HasMovedAway { namespace: ANN_HOME, item: types::InodeId(1) }),
        of(TraceFolder(types::InodeId(ANN_HOME.0))),
        of(proto::forwards::KeepOut { namespace: ANN_HOME, marks: Vec::new() }),
        of(proto::notices::WatchFolder {
            follow: super::streaming::follow(0, Vec::new()),
            top: None,
            seen: Default::default(),
            applied: None,
        }),
        of(proto::waiting::WatchPartition { partition: PartitionId(3), after: None, wait_ms: 0 }),
        of(proto::groups::FindGroupsOf { tenant: TenantId::FIRST, who: Vec::new() }),
        of(NoteHandouts {
            root: None,
            login: Login::parse("ann").unwrap(),
            maker: Default::default(),
            folder: String::new(),
            handouts: Vec::new(),
            reserved: Default::default(),
        }),
        of(ListHandouts(Login::parse("ann").unwrap(), None)),
        of(proto::locks::ListLocks { view, path: p("/"), with_entries: true }),
        of(proto::stamps::StampFolders { view, path: p("/"), names: Vec::new() }),
        of(proto::namespace::ListOwnChanges { namespace: ANN_HOME, count: 1 }),
        of(proto::transfer::OpenFiles { view, files: Vec::new() }),
        of(super::streaming::announcement(0, Vec::new())),
        of(proto::streaming::ListAnnounced { namespace: ANN_HOME, upload: 7, first: 0 }),
        of(ListShared { partition: PartitionId(3), after: None }),
        of(CreateLink {
            target,
            password: None,
            valid_ms: None,
            name: "l".into(),
            download_limit: None,
            terms: Default::default(),
        }),
        of(UseLink {
            link: DeviceId(1),
            action: LinkAction::Download,
            path: "/a".into(),
            from: Ipv4Addr::LOCALHOST.into(),
        }),
        of(ListLinkUses { login: Login::parse("ann").unwrap(), link: DeviceId(1) }),
        of(CreateHook { namespace: ANN_HOME, url: "https://a".into() }),
        of(ListHooks { namespace: ANN_HOME }),
        of(RemoveHook { namespace: ANN_HOME, id: 1 }),
        of(CloseFolder { namespace: ANN_HOME, is_closed: true }),
        of(Invite { login: Login::parse("eve").unwrap(), by: Login::parse("ann").unwrap() }),
        of(FetchPush(Subscriber { login: Login::parse("ann").unwrap(), device: DeviceId(1) })),
        of(ChangePush {
            subscriber: Subscriber { login: Login::parse("ann").unwrap(), device: DeviceId(1) },
            change: PushChange::Unsubscribe,
        }),
        of(FindSubscribers { partition: PartitionId(3), logins: Vec::new() }),
        of(ChangeRegions { change: RegionChange::SetEvacuating(FIRST_REGION, false), dry_run: true }),
        of(ControlLayout(None)),
        of(PinLocal(Pin { partition: PartitionId(3), scope: Scope::FIRST, chunks: Vec::new() })),
        of(LocateChunks { partition: PartitionId(3), chunks: Vec::new() }),
        of(SetContentPolicy(ANN_HOME, ContentPolicy::RegionSafe)),
        of(FetchContentPolicy(ANN_HOME)),
        of(ListLag { partition: PartitionId(1), after: None }),
        of(ListStranded(ANN_HOME, None)),
        of(AuditCopies { epoch: Epoch(0), from: Default::default(), last: Default::default() }),
        of(proto::index::PinArrived { partition: PartitionId(3), chunks: Vec::new() }),
        of(PinCopies(LocateChunks { partition: PartitionId(3), chunks: Vec::new() })),
        of(RenewWorkerLease { is_worker: false, known: Vec::new() }),
        of(ListHeads { partition: PartitionId(1), after: None }),
        of(OpenCheckpoints { create: false }),
        of(CheckNamespaces {
            partition: PartitionId(1),
            requestor: Requestor::new((&ann(), None)),
            namespaces: vec![ANN_HOME],
            with_links: false,
        }),
        of(CheckFiles {
            partition: PartitionId(1),
            requestor: Requestor::new((&ann(), None)),
            files: Vec::new(),
        }),
    ]
}

/// Requests about the directory, marks and the terms of links.
fn team_requests() -> Vec<Request> {
    let (login, partition) = (Login::parse("ann").unwrap(), PartitionId(3));
    let target =
        LinkTarget { namespace: ANN_HOME, inode: types::InodeId(1), is_file: true, role: AccessRole::Viewer };
    let write =
        WriteNamespace { namespace: ANN_HOME, request: RequestId([7; 16]), mode: Mode::Atomic, ops: vec![] };
    vec![
        of(FindPeople { partition, tenant: None, query: PeopleQuery::Words("a".into()) }),
        of(ProveAddress { login: login.clone(), step: ProofStep::Issue(LetterPurpose::Reset, 1) }),
        of(FetchMarks { login: login.clone() }),
        of(ChangeMarks { login: login.clone(), change: MarkChange::Disfavour(vec![]) }),
        of(FindLinks(LinkScope::Item(ANN_HOME, target.inode))),
        of(CollectLinks { partition, scopes: vec![] }),
        of(ChangeLink { link: DeviceId(1), edit: LinkEdit::default(), resumes: false }),
        of(FetchTenures { slot: ANN_HOME.slot(), managers: vec![] }),
        of(proto::homes::FindLost {
            partition: PartitionId(1),
            who: Default::default(),
            folders: vec![ANN_HOME],
        }),
        of(WriteTogether { writes: vec![write] }),
    ]
}

/// Requests about a new file of Ann's.
async fn document_requests(world: &World) -> Vec<Request> {
    let inode = world.write(vec![save("/notes", Expect::Any, "text")]).await.results.remove(0).unwrap().inode;
    let (file, partition) = (FindFile { inode, hint: ANN_HOME }, PartitionId(2));
    let login = Login::parse("ann").unwrap();
    vec![
        of(file),
        of(OpenDocument { inode, hint: ANN_HOME }),
        of(AppendUpdates { partition, appends: vec![] }),
        of(FollowDocuments { partition, cursors: vec![], wait_ms: 0 }),
        of(SharePresence { partition, presence: vec![] }),
        of(ListDue { wait_ms: 0 }),
        of(SaveDocument { inode, generation: 1, epoch: 0, step: SaveStep::Close }),
        of(ListComments(file)),
        of(ChangeComment { file, id: 1, change: CommentChange::Remove }),
        of(FindReaders { namespace: ANN_HOME, logins: vec![], with_members: false }),
        of(ListMentions { login: login.clone() }),
        of(ChangeMentions { login, change: MentionChange::Clear(None) }),
    ]
}

/// Requests about the retention policy of Ann's namespace and the default policy.
fn history_requests() -> Vec<Request> {
    use proto::{archive, audit, audit_chain, export, protection, rewind, usage};
    let (namespace, partition, from) = (ANN_HOME, PartitionId(3), Bytes::new);
    let request = || rewind::RewindRequest {
        namespace,
        path: p("/none"),
        time: types::Millis(1),
        undoing: rewind::Undoing::Own,
    };
    let (login, actor) = (Login::parse("nobody").unwrap(), Actor { who: "a".into(), from: None });
    let place = archive::ArchivePlace { location: "/archive".into(), variables: from() };
    vec![
        of(protection::ControlProtection::AuditReads(false)),
        of(protection::FollowProtection(partition)),
        of(protection::MeasureHidden { partition, from: from() }),
        of(protection::UndeleteNamespace(namespace)),
        of(protection::ListAlarms(namespace)),
        of(protection::DismissAlarm { namespace, device: types::DeviceId(9) }),
        of(protection::ErasePerson {
            partition,
            login,
            tenant: TenantId::FIRST,
            dry_run: true,
            from: from(),
        }),
        of(audit_chain::FetchAuditChain { partition, from: 0 }),
        of(audit::NoteReads { partition, actor, action: "a".into(), reads: vec![] }),
        of(rewind::PreviewRewind(request())),
        of(rewind::StartRewind(request(), types::RequestId([7; 16]))),
        of(rewind::ListRewinds(namespace)),
        of(rewind::CountChanges { namespace, from: types::Millis(0), period_ms: 1, count: 1 }),
        of(export::ExportFiles(usage::ListManifests {
            view: newest(),
            top: usage::Top::Path(p("/")),
            from: None,
        })),
        of(archive::ControlArchive::Off),
        of(archive::ArchiveChange::Refilled),
        of(archive::SetArchive::default()),
        of(archive::FetchRestores),
        of(proto::acme::FetchAcme),
        of(proto::acme::ChangeAcme(Box::new(proto::acme::AcmeState { version: 1, ..Default::default() }))),
        of(archive::EndRehearsal),
        of(proto::keys::ChangeUnlockKey::default()),
        of(proto::keys::CheckUnlockKey::default()),
        of(archive::CheckArchive(place.clone())),
        of(archive::FetchArchived(types::ChunkKey::default())),
        of(archive::ReadLog { partition, after: None }),
        of(archive::ListReferences { partition, from: from() }),
        of(proto::upkeep::ListUpkeep),
        of(proto::upkeep::WriteBackupPart(
            proto::upkeep::BackupTarget::Bases(place.clone()),
            Default::default(),
        )),
        of(proto::upkeep::ArchiveChunks(place.clone(), Vec::new())),
        of(proto::upkeep::RefillPartition::default()),
        of(proto::upkeep::MeasurePartitions),
        of(proto::upkeep::PruneArchive(place, proto::upkeep::PruneStep::Release(0))),
        of(proto::upkeep::DelegateTask { id: 0, task: None }),
    ]
}

fn hold_requests() -> Vec<Request> {
    use proto::{audit, history, holds};
    let (partition, ann) = (PartitionId(3), || Login::parse("ann").unwrap());
    let entry =
        Remember { actor: Actor { who: "a".into(), from: None }, action: "a".into(), target: "t".into() };
    vec![
        of(holds::ChangeHold {
            namespace: ANN_HOME,
            name: Some("n".into()),
            reason: None,
            reserved: Default::default(),
        }),
        of(holds::ListHolds(partition)),
        of(holds::RelayHolds::default()),
        of(holds::FindObstacles(partition, holds::Destruction::Person(ann()))),
        of(history::MeasureHistory(ann(), ANN_HOME.slot())),
        of(history::ReleaseHidden(ann(), ANN_HOME.slot())),
        of(audit::DeliverAudit(0, entry.at(types::Millis(0)))),
    ]
}

fn import_requests() -> Vec<Request> {
    vec![
        of(proto::import::BeginImport(Login::parse("ann").unwrap(), "old".into(), None)),
        of(proto::imported_objects::InspectObjects(proto::buckets::ListObjects {
            view: proto::namespace::View {
                namespace: ANN_HOME,
                freshness: proto::namespace::Freshness::Linearizable,
            },
            prefix: String::new(),
            delimiter: String::new(),
            after: None,
            versions: true,
            limit: 1,
            with_checksums: false,
        })),
        of(proto::imported_objects::TranslateVersions {
            namespace: ANN_HOME,
            names: Vec::new(),
            ids: Vec::new(),
        }),
        of(proto::imported_objects::SetKeyAlias(
            "application".into(),
            proto::imported_objects::KeyAlias {
                key: proto::accounts::AccessKey { device: types::DeviceId(1), salt: 1 },
                login: Login::parse("ann").unwrap(),
                secret: "its own secret".into(),
                prefix: String::new(),
                reserved: Default::default(),
            },
            [0; 32],
        )),
        of(proto::imported_objects::FetchKeyAlias("application".into())),
        of(proto::import::ListImported(ANN_HOME, proto::import::NoteSelection::Keys(Vec::new()))),
        of(proto::import::Import(
            proto::seal::ClusterSecret::first([9; 32]).seal_import_permit(
                &types::Identity::Anonymous,
                (Login::parse("ann").unwrap(), ANN_HOME),
                types::Millis(u64::MAX),
            ),
            proto::import::ImportStep::Close(ANN_HOME, true),
        )),
    ]
}

fn retention_requests() -> Vec<Request> {
    vec![
        of(FetchRetention { namespace: ANN_HOME }),
        of(SetRetention { namespace: ANN_HOME, change: RetentionChange::Hold(false) }),
        of(FetchClusterRetention {}),
        of(SetClusterRetention { retention: Retention::default() }),
        of(PreviewRetention { namespace: ANN_HOME, retention: None, after: None }),
        of(Purge { namespace: ANN_HOME, items: vec![] }),
        of(ListPins { view: newest(), path: p("/f") }),
        of(ListManifests { view: newest(), top: Top::Path(p("/")), from: None }),
        of(FetchFilter { partition: PartitionId(3) }),
        of(BackUp { partition: PartitionId(3), backup: 1, step: BackupStep::Release }),
        of(ListBackups {}),
        of(FetchBackupStatus {}),
    ]
}

/// About Ann, her namespace, and the groups of the first tenant.
fn account_requests() -> Vec<Request> {
    let (login, tenant, namespace) = (Login::parse("ann").unwrap(), TenantId::FIRST, ANN_HOME);
    let (group, who) = (GroupName::parse("design").unwrap(), Principal::User(login.clone()));
    let partition = PartitionId(1);
    // Authorized callers get an invalid-name error.
    let (password, device) = ("correct horse".to_owned(), "\n".to_owned());
    let proof = Proof::Password { login: login.clone(), password, code: None, device };
    let account = CreateAccount {
        login: login.clone(),
        tenant,
        name: String::new(),
        email: String::new(),
        password: Some("correct horse".into()),
        quota: None,
    };
    let (other, slot) = (login.clone(), types::Slot::default());
    let (begin, name) = (crate::provider::testing::begin().0, login.clone());
    let subject = Subject { issuer: "i".into(), id: "s".into() };
    vec![
        of(FollowRevocations { node: NodeId(1), known: RevocationId(0), closed: 0 }),
        of(Announce { revocations: vec![] }),
        of(proto::distance::ReportTraffic::default()),
        of(InspectVersion { view: newest(), path: p("/a"), version: None }),
        of(CreateTenant {}),
        of(SignIn { proof, from: None }),
        of(account),
        of(FetchAccount { login: login.clone() }),
        of(FindAccounts { partition, logins: vec![login.clone()] }),
        of(ChangeAccount {
            login: login.clone(),
            change: AccountChange::Describe { name: None, email: None },
        }),
        of(PrepareCodes {}),
        of(CreateDevice { name: "t".into(), bounds: DeviceBounds::default(), valid_ms: None }),
        of(AddDevice { name: "d".into() }),
        of(scopes::CreateAppPassword {
            new: CreateDevice { name: "a".into(), bounds: Default::default(), valid_ms: None },
            is_device: false,
        }),
        of(scopes::CreateAccountToken(CreateDevice {
            name: "t".into(),
            bounds: Default::default(),
            valid_ms: None,
        })),
        of(scopes::FetchScopes(Login::parse("ann").unwrap())),
        of(scopes::PromoteGuest(Login::parse("ann").unwrap())),
        of(TrackApproval::Poll { secret: [1; 32], device: "d".into(), from: [10, 0, 0, 9].into() }),
        of(ListDevices { login: login.clone() }),
        of(RemoveDevice { login, device: None, keeps_made: false }),
        of(ChangeGroup { tenant, group: group.clone(), change: GroupChange::Create }),
        of(ListGroups { tenant, after: None }),
        of(ListMembers { tenant, group: group.clone(), after: None }),
        of(FindMemberships { tenant, who: who.clone() }),
        of(FindGroups { tenant, groups: vec![group] }),
        of(ChangeAccess {
            namespace,
            changes: vec![],
            valid_ms: None,
            partly: false,
            message: String::new(),
        }),
        of(ListAccess { namespace }),
        of(ExplainAccess { namespace, who: who.clone() }),
        of(ListReach { partition, who, after: None }),
        of(SetQuota { namespace, limit: None }),
        of(BreakGlass { namespace, reason: "r".into(), valid_ms: 1 }),
        of(ShareQuota { login: other.clone(), slot, want: 1 }),
        of(ReturnQuota { login: other, slot, stamp: 0 }),
        of(FetchQuota { namespace, wanted: 1 }),
        of(FetchUse { partition, logins: vec![Login::parse("ann").unwrap()] }),
        of(CountChunk {
            holder: QuotaHolder::Folder(namespace),
            sender: super::fixtures::ann(),
            represented: None,
            chunk: UploadedChunk { id: types::ChunkId([1; 32]), size: 1, children: vec![] },
        }),
        of(begin),
        of(FindSubject { subject: subject.clone(), login: None }),
        of(FollowProvider { tenant, login: name, subject, groups: vec![] }),
    ]
}

fn of<Q: Call>(question: Q) -> Request {
    Request::of(&question, Bytes::new())
}

fn registration() -> Registration {
    let stored = StoredChunk {
        chunk: types::ChunkId([1; 32]).within(types::Scope::FIRST),
        generation: types::Generation(2),
        kind: proto::block::ChunkKind::Data,
        locator: Locator::Slots(proto::block::Layout::Replica),
        possession: types::Possession([1; 16]),
        sizes: Default::default(),
    };
    Registration { stored, parts: Vec::new(), mark: None }
}

/// Requests about who reaches what.
fn reader_requests() -> Vec<Request> {
    let item = proto::routes::RouteItem { namespace: ANN_HOME, inode: types::InodeId(ANN_HOME.0) };
    let team = types::Login::parse("team").unwrap();
    vec![
        of(proto::seen::ConfirmAccess { namespace: ANN_HOME, seen: None }),
        of(proto::seen::WriteSeen {
            seen: proto::seen::Seen(types::Millis(1)),
            write: proto::namespace::WriteNamespace {
                namespace: ANN_HOME,
                request: types::RequestId([77; 16]),
                mode: proto::namespace::Mode::Atomic,
                ops: vec![super::fixtures::mkdir("/seen")],
            },
        }),
        of(proto::routes::ListRoutes { item, with_below: true, about: Vec::new() }),
        of(proto::shares::ShareFolder {
            change: ChangeAccess {
                namespace: ANN_HOME,
                changes: vec![],
                valid_ms: None,
                partly: false,
                message: String::new(),
            },
            closes: false,
            with_history: true,
            keeps_grants: false,
        }),
        of(proto::sharing::FoundTeam { folder: ANN_HOME, team: team.clone(), founded: types::Millis(1) }),
        of(proto::sharing::TieShare(item, team)),
    ]
}
