//! Authorization of every method (I-AUTH).

use std::collections::BTreeSet;
use std::sync::Arc;

use expect_test::expect;
use net::{Caller, Service};
use proto::Method;
use proto::namespace::{Mode, PullJournal, Stat};
use proto::session_token::{DeviceBounds, SessionToken};
use proto::shares::AccessRole;
use types::{DeviceId, ErrorKind, Identity, Login, Millis, RevocationId, Seq, TenantId};

use super::super::routes::routes;
use super::fixtures::{ANN_HOME, admin, ann, at_least, bob, caller, mkdir, newest, node, p, refused};
use super::samples::sample_requests;
use super::world::World;

/// A signed-in user.
pub fn guest(name: &str, tenant: TenantId, role: Option<AccessRole>) -> Caller {
    let pass = SessionToken {
        scope: Default::default(),
        recipient: None,
        login: Login::parse(name).unwrap(),
        tenant,
        device: DeviceId(1),
        bounds: DeviceBounds { role, namespaces: vec![], opened: None },
        groups: vec![],
        joined: vec![],
        noticed: RevocationId(0),
        changed: RevocationId(0),
        expires: Millis(u64::MAX),
    };
    Caller { pass: Some(Arc::new(pass.clone())), ..caller(&pass.identity()) }
}

/// Each caller with its letter in the table.
fn callers() -> [(char, Caller); 10] {
    [
        ('1', caller(&node(1))),
        ('2', caller(&node(2))),
        ('A', caller(&admin())),
        // Certificate holders: the namespace's owner and another user.
        ('o', caller(&ann())),
        ('u', caller(&bob())),
        // Sessions: the same users, a read-only token, and a user of another tenant.
        ('s', guest("ann", TenantId::FIRST, None)),
        ('r', guest("ann", TenantId::FIRST, Some(AccessRole::Viewer))),
        ('v', guest("bob", TenantId::FIRST, None)),
        ('t', guest("eve", TenantId(2), None)),
        ('-', caller(&Identity::Anonymous)),
    ]
}

/// One line per method: a letter for each authorized caller, a dot for each denied one, what it audits, and what
/// it does under a hold. `duties` checks the last two.
async fn permission_table() -> String {
    let world = World::one().await;
    let callers = callers();
    let mut table = String::new();
    let mut covered = BTreeSet::new();
    for request in sample_requests(&world).await {
        let method = Method::from_number(request.method).unwrap();
        covered.insert(method);
        table += &format!("{method:?} ");
        for (letter, who) in &callers {
            let before = world.state(1);
            let answer = world.server(1).call(who, request.clone(), env::time::now()).await;
            let denied = answer.is_err_and(|e| e.kind() == ErrorKind::Denied);
            assert!(!denied || world.state(1) == before, "{method:?} was denied to {letter} but took effect");
            table.push(if denied { '.' } else { *letter });
        }
        let (audit, hold) = access::duties_of(method);
        table += &format!(" {audit:?} {hold:?}\n");
    }
    assert_eq!(covered, routes().methods().collect(), "every method is in the table");
    table
}

fn check_cluster_permissions(table: &str) {
    expect![[r#"
        Heartbeat 1......... Upkeep Harmless
        Join 12Aousrvt- Entries("node.") Harmless
        FetchStatus 12Aousrvt. Nothing Harmless
        ReportSlowdowns 12........ Nothing Harmless
        ListSlowdowns ..A....... Nothing Harmless
        CreateToken ..A....... Entries("token.") Harmless
        CreateNamespace ..A....... Entries("namespace.") Follows
        FindNamespace 12Aousrvt. Nothing Harmless
        RegisterDisks 1......... Upkeep Harmless
        FinishSync 12........ Upkeep Harmless
        ConfirmJoin 1......... Upkeep Harmless
        RegisterStore 1......... Upkeep Harmless
        RemoveNode ..A....... Entries("node.") Harmless
        RemoveDisk ..A....... Entries("disk.") Harmless
        FetchDigest 1.A....... Nothing Harmless
        ListTokens ..A....... Nothing Harmless
        RevokeToken ..A....... Entries("token.") Harmless
        RenewCertificate 1......... Entries("certificate.") Harmless
        IssueCertificate ..A....... Entries("certificate.") Harmless
        ListCertificates ..A....... Nothing Harmless
        RevokeCertificates ..A....... Entries("certificate.") Harmless
        Raft 1......... Upkeep Harmless
        WriteNamespace 12.o.s.... Authored("alarm. lock. object.") Refused
        Stat 12Ao.sr... Nothing Harmless
        ListDir 12Ao.sr... Nothing Harmless
        OpenVersion 12.o.sr... Reads("file.") Harmless
        ListVersions 12Ao.sr... Nothing Harmless
        PullJournal 12Ao.sr... Nothing Harmless
        RenewTickets 12.o.sr... Nothing Harmless
        FetchNamespace 12Ao.sr... Nothing Harmless
        ListTrash 12Ao.sr... Nothing Harmless
        ListRemoved 12Ao.sr... Nothing Harmless
        SetOwner ..Ao.s.... Entries("namespace.") Follows
        DeleteNamespace ..Ao.s.... Entries("namespace.") Refused
        ListNamespaces 12Aousrvt- Nothing Harmless
        Pin 12Aous.v.. Upkeep Harmless
        Register 12........ Upkeep Harmless
        FetchIndexStats 12Aousrvt. Nothing Harmless
        ListChunks 12........ Upkeep Harmless
        LookUp 12........ Nothing Harmless
        Amend 12........ Upkeep Harmless
        ListLost ..A....... Nothing Harmless
        ListStored ..A....... Nothing Harmless
        Readmit 1......... Upkeep Harmless
        FetchKeys 12........ Nothing Harmless
        ListKeys ..A....... Nothing Harmless
        RotateKeys ..A....... Entries("keys.") Harmless
        DestroyKeys ..A....... Entries("keys.") Refused
        FollowRevocations 1......... Nothing Harmless
        Announce 1......... Upkeep Harmless
        ReportTraffic 1......... Upkeep Harmless
        InspectVersion ..A....... Nothing Harmless
        CreateTenant ..A....... Entries("tenant.") Harmless
        SignIn 12Aousrvt- Entries("account. device. group. sign-in.") Harmless
        CreateAccount ..A....... Entries("account.") Harmless
        FetchAccount ..Ao.s.... Nothing Harmless
        FindAccounts 12........ Nothing Harmless
        ChangeAccount ..Ao.s.... Entries("account.") Refused
        PrepareCodes .....s.vt. Nothing Harmless
        CreateDevice .....s.vt. Entries("api-token. app-password. device. key.") Harmless
        AddDevice .....s.vt. Entries("device.") Harmless
        CreateAppPassword .....s.vt. Entries("api-token. app-password. device. key.") Harmless
        CreateAccountToken .....s.vt. Entries("api-token. app-password. device. key.") Harmless
        FetchScopes 12Ao.s.... Nothing Harmless
        PromoteGuest ..A....... Entries("account.") Harmless
        TrackApproval 12........ Nothing Harmless
        ListDevices ..Ao.s.... Nothing Harmless
        RemoveDevice ..Ao.s.... Entries("api-token. app-password. device. key. link. share.") Harmless
        ChangeGroup ..A....... Entries("group.") Harmless
        ListGroups 12Aousrv.. Nothing Harmless
        ListMembers 12A....... Nothing Harmless
        FindMemberships 12........ Nothing Harmless
        FindGroups 12........ Nothing Harmless
        ChangeAccess 12.o.s.... Entries("access.") Harmless
        ListAccess 12Ao.s.... Nothing Harmless
        ExplainAccess 12Ao.sr... Nothing Harmless
        ListReach ..Ao.sr... Nothing Harmless
        SetQuota ..A....... Entries("quota.") Harmless
        BreakGlass ..A....... Entries("access.") Harmless
        ShareQuota 12........ Upkeep Harmless
        ReturnQuota 12........ Upkeep Harmless
        FetchQuota 12.o.s.... Upkeep Harmless
        FetchUse 12Ao.s.... Nothing Harmless
        CountChunk 12........ Nothing Harmless
        BeginSignIn 12Aousrvt- Nothing Harmless
        FindSubject 12........ Entries("account.") Harmless
        FollowProvider 12........ Entries("group.") Harmless
    "#]]
    .assert_eq(table);
}

fn check_history_permissions(table: &str) {
    expect![[r#"
        ControlProtection ..A....... Entries("protection.") Harmless
        FollowProtection 1......... Upkeep Harmless
        MeasureHidden ..A....... Nothing Harmless
        UndeleteNamespace ..A....... Entries("namespace.") Harmless
        ListAlarms ..Ao.s.... Nothing Harmless
        DismissAlarm ..Ao.s.... Entries("alarm.") Harmless
        ErasePerson ..A....... Entries("account.") Refused
        FetchAuditChain ..A....... Nothing Harmless
        NoteReads 1......... Relayed Harmless
        PreviewRewind 12Ao.s.... Upkeep Harmless
        StartRewind 12Ao.s.... Entries("rewind.") Harmless
        ListRewinds 12Ao.sr... Nothing Harmless
        CountChanges 12Ao.sr... Nothing Harmless
        ExportFiles 12.o.s.... Reads("file.") Harmless
        ControlArchive ..A....... Entries("archive.") Harmless
        ChangeArchive 1......... Upkeep Harmless
        SetArchive ..A....... Entries("archive.") Harmless
        FetchRestores 12Aousrvt. Nothing Harmless
        FetchAcme 12A....... Nothing Harmless
        ChangeAcme 12........ Upkeep Harmless
        EndRehearsal ..A....... Entries("archive.") Harmless
        ChangeUnlockKey ..A....... Entries("keys.") Harmless
        CheckUnlockKey 1......... Nothing Harmless
        CheckArchive 1......... Nothing Harmless
        FetchArchived 12........ Nothing Harmless
        ReadLog 1......... Nothing Harmless
        ListReferences 1......... Nothing Harmless
        ListUpkeep ..A....... Nothing Harmless
        WriteBackupPart 1......... Nothing Harmless
        ArchiveChunks 1......... Nothing Harmless
        RefillPartition 1......... Nothing Harmless
        MeasurePartitions 1......... Nothing Harmless
        PruneArchive 1......... Nothing Harmless
        DelegateTask 1......... Nothing Harmless
        ChangeHold ..A....... Entries("hold.") Changes
        ListHolds ..A....... Nothing Harmless
        RelayHolds 1......... Upkeep Harmless
        FindObstacles 1.A....... Nothing Harmless
        MeasureHistory 12Ao.s.... Nothing Harmless
        ReleaseHidden ..A....... Entries("alarm. protection.") Skips
        DeliverAudit 1......... Relayed Harmless
        BeginImport ..A....... Entries("import.") Harmless
        InspectObjects ..A....... Nothing Harmless
        TranslateVersions 12........ Nothing Harmless
        SetKeyAlias .......... Entries("device.") Harmless
        FetchKeyAlias 12........ Nothing Harmless
        ListImported ..A....... Nothing Harmless
        Import .......... Authored("access. account. bucket. link. object. share.") Refused
    "#]]
    .assert_eq(table);
}

fn check_data_permissions(table: &str) {
    expect![[r#"
        CreateBucket ..Aous.vt. Entries("bucket.") Follows
        FetchBucket 12A....... Nothing Harmless
        ChangeBucket 12.o.s.... Entries("bucket.") Harmless
        OpenObject 12.o.sr... Reads("object.") Harmless
        ListObjects 12Ao.sr... Nothing Harmless
        ListUploads 12Ao.sr... Nothing Harmless
        ListParts 12Ao.sr... Nothing Harmless
        Refer 12Aousrvt. Upkeep Harmless
        CreateKey .....s.vt. Entries("api-token. app-password. device. key.") Harmless
        ExpireDevice .....s.vt. Entries("device.") Harmless
        ControlSlots ..A....... Entries("slot.") Harmless
        TransferSlot 1......... Upkeep Harmless
        ControlGrowth ..A....... Entries("cluster.") Harmless
        FoundPartition 1......... Upkeep Harmless
        AdvanceSplit 1......... Upkeep Harmless
        Recode 12........ Upkeep Harmless
        FetchSlotLoad 1.A....... Nothing Harmless
        FetchSlotEpoch 12Aousrvt. Nothing Harmless
        ControlGc ..A....... Entries("gc.") Harmless
        Collect 1......... Upkeep Harmless
        Mark 1......... Upkeep Harmless
        ExplainChunk ..A....... Nothing Harmless
        FetchRetention 12Ao.sr... Nothing Harmless
        SetRetention 12.o.s.... Entries("retention.") Harmless
        FetchClusterRetention 12Aousrvt. Nothing Harmless
        SetClusterRetention ..A....... Entries("retention.") Harmless
        PreviewRetention 12.o.s.... Nothing Harmless
        Purge 12.o.s.... Entries("retention.") Refused
        ListPins 12Ao.sr... Nothing Harmless
        ListManifests 12.o.sr... Nothing Harmless
        FetchFilter ..A....... Nothing Harmless
        BackUp 1.A....... Reads("backup.") Harmless
        ListBackups ..A....... Nothing Harmless
        FetchBackupStatus 12Aousrvt. Nothing Harmless
    "#]]
    .assert_eq(table);
}

fn check_drive_permissions(table: &str) {
    expect![[r#"
        StatFile 12Ao.sr... Nothing Harmless
        OpenFile 12.o.sr... Reads("file.") Harmless
        ListFileVersions 12Ao.sr... Nothing Harmless
        ListMounts 12Ao.sr... Nothing Harmless
        ListConflicts 12Ao.sr... Nothing Harmless
        ListVolumes 12Ao.sr... Nothing Harmless
        ListDiscarded 12Ao.sr... Nothing Harmless
        Locate 12Ao.sr... Nothing Harmless
        CheckMove 12Ao.sr... Nothing Harmless
        ForwardItems 12.o.s.... Upkeep Harmless
        FetchForwards 12........ Nothing Harmless
        FollowFolder 12.o.s.... Upkeep Harmless
        CheckPlaces 12Ao.sr... Nothing Harmless
        HasMovedAway 12Ao.sr... Nothing Harmless
        TraceFolder 12........ Nothing Harmless
        KeepOut 12........ Upkeep Harmless
        WatchFolder 12Ao.sr... Nothing Harmless
        WatchPartition 12........ Nothing Harmless
        FindGroupsOf 12........ Nothing Harmless
        NoteHandouts 12........ Upkeep Harmless
        ListHandouts ..Ao.s.... Nothing Harmless
        ListLocks 12Ao.sr... Nothing Harmless
        StampFolders 12Ao.sr... Nothing Harmless
        ListOwnChanges 12Ao.sr... Nothing Harmless
        OpenFiles 12.o.sr... Reads("file.") Harmless
        AnnounceChunks 12.o.s.... Nothing Harmless
        ListAnnounced 12.o.sr... Nothing Harmless
        ListShared 12Aousrvt- Nothing Harmless
        CreateLink .....s.vt. Entries("link. share.") Harmless
        UseLink 12........ Authored("") Harmless
        ListLinkUses ..Ao.s.... Nothing Harmless
        CreateHook 12.o.s.... Entries("hook.") Harmless
        ListHooks 12Ao.s.... Nothing Harmless
        RemoveHook 12.o.s.... Entries("hook.") Harmless
        CloseFolder ...o.s.... Entries("access.") Harmless
        Invite 12........ Entries("account.") Harmless
        FetchPush 12...s.... Nothing Harmless
        ChangePush 12...s.... Upkeep Harmless
        FindSubscribers 12........ Nothing Harmless
        ChangeRegions ..A....... Entries("region.") Harmless
        ControlLayout ..A....... Entries("layout.") Harmless
        PinLocal 12Aous.v.. Upkeep Harmless
        LocateChunks 1......... Upkeep Harmless
        SetContentPolicy ..A....... Entries("region.") Harmless
        FetchContentPolicy 12.o.s.... Nothing Harmless
        ListLag ..A....... Nothing Harmless
        ListStranded ..A....... Nothing Harmless
        AuditCopies 1......... Upkeep Harmless
        PinArrived 12........ Upkeep Harmless
        PinCopies 1......... Upkeep Harmless
        RenewWorkerLease 12........ Nothing Harmless
        ListHeads 12........ Nothing Harmless
        OpenCheckpoints 12........ Upkeep Harmless
        CheckNamespaces 12........ Nothing Harmless
        CheckFiles 12........ Reads("file.") Harmless
        FindPeople 12........ Nothing Harmless
        ProveAddress 12........ Entries("account.") Harmless
        FetchMarks ..Ao.s.... Nothing Harmless
        ChangeMarks ..Ao.s.... Upkeep Harmless
        FindLinks 12.o.s.... Nothing Harmless
        CollectLinks 12........ Nothing Harmless
        ChangeLink .....s.vt. Entries("link. share.") Harmless
        FetchTenures 12........ Nothing Harmless
        FindLost 12........ Nothing Harmless
        WriteTogether 12.o.s.... Authored("alarm. lock. object.") Refused
        FindFile 12.o.sr... Reads("file.") Harmless
        OpenDocument 12........ Nothing Harmless
        AppendUpdates 12........ Authored("") Harmless
        FollowDocuments 12........ Nothing Harmless
        SharePresence 12........ Nothing Harmless
        ListDue 12........ Nothing Harmless
        SaveDocument 12........ Authored("") Harmless
        ListComments 12.o.sr... Nothing Harmless
        ChangeComment 12.o.s.... Authored("comment.") Refused
        FindReaders 12........ Nothing Harmless
        ListMentions ..Ao.s.... Nothing Harmless
        ChangeMentions ..Ao.s.... Upkeep Harmless
    "#]]
    .assert_eq(table);
}

fn check_organisation_permissions(table: &str) {
    expect![[r#"
        FetchRules 12Aousrv.. Nothing Harmless
        SetRules ..A....... Entries("rules.") Harmless
        MayPublish 12........ Nothing Harmless
        OfferFolder 12........ Upkeep Harmless
        FindNamed 12A....... Nothing Harmless
        ListPeople 12A....... Nothing Harmless
        Provision ..A....... Entries("account. group. directory.") Harmless
        ControlDirectory ..A....... Nothing Harmless
        CreateOwner ..A....... Entries("account.") Harmless
        CreateServiceKey ..A....... Entries("api-token. app-password. device. key.") Harmless
        GatherHome ..A....... Entries("account.") Harmless
        GiveFolder ..A....... Entries("namespace.") Follows
        RenameTeam ..A....... Entries("account.") Harmless
        NameFolder 12........ Upkeep Harmless
        ListAllLinks ..A....... Nothing Harmless
        SearchAudit ..A....... Nothing Harmless
        FetchInbox ..Ao.s.... Nothing Harmless
        ChangeInbox ..Ao.s.... Upkeep Harmless
        Notify 1......... Upkeep Harmless
        SendWelcome ..A....... Nothing Harmless
        FetchKnown 12........ Nothing Harmless
        NoteKnown 12........ Upkeep Harmless
        ListWaitingApps ..Ao.s.... Nothing Harmless
        AllowApp ..Ao.s.... Entries("device.") Harmless
        ConfirmAccess 12Ao.sr... Nothing Harmless
        WriteSeen 12.o.s.... Authored("alarm. lock. object.") Refused
        ListRoutes 12Ao.sr... Nothing Harmless
        ShareFolder ...o.s.... Entries("access.") Harmless
        FoundTeam 12........ Upkeep Harmless
        TieShare 12........ Upkeep Harmless
    "#]]
    .assert_eq(table);
}

#[tokio::test(start_paused = true)]
async fn each_method_admits_the_expected_callers() {
    let table = permission_table().await;
    let (cluster, data) = table.split_at(table.find("CreateBucket").unwrap());
    check_cluster_permissions(cluster);
    let (data, history) = data.split_at(data.find("ControlProtection").unwrap());
    let (data, drive) = data.split_at(data.find("StatFile").unwrap());
    check_data_permissions(data);
    check_drive_permissions(drive);
    let (history, organisation) = history.split_at(history.find("FetchRules").unwrap());
    check_history_permissions(history);
    check_organisation_permissions(organisation);
}

#[tokio::test(start_paused = true)]
async fn a_namespace_is_private_to_its_owner() {
    let world = World::one().await;
    world.write(vec![mkdir("/a")]).await;
    for (who, sees, writes) in [
        (ann(), true, true),
        (admin(), true, false),
        (bob(), false, false),
        (Identity::Anonymous, false, false),
    ] {
        for view in [newest(), at_least(Seq(0))] {
            let answer = world.ask(1, &who, &Stat { view, path: p("/a") }).await;
            if sees {
                assert_eq!(answer.unwrap().entry.name, "a");
            } else {
                refused(answer, ErrorKind::Denied, "ask its owner");
            }
        }
        let answer = world.ask(1, &who, &world.batch(Mode::Atomic, vec![])).await;
        assert_eq!(answer.is_ok(), writes, "{who}");
    }
}

/// I-AUTH: a caller without read access cannot learn a namespace's position, whichever position it sends.
#[tokio::test(start_paused = true)]
async fn a_stranger_learns_nothing_about_a_namespace() {
    let world = World::one().await;
    world.write(vec![mkdir("/a")]).await;
    for who in [bob(), Identity::Anonymous] {
        let stat = world.ask(1, &who, &Stat { view: at_least(Seq(9)), path: p("/") }).await;
        refused(stat, ErrorKind::Denied, "may not look into");
        let pull = PullJournal { namespace: ANN_HOME, after: Seq(9), limit: 1, wait_ms: 0 };
        refused(world.ask(1, &who, &pull).await, ErrorKind::Denied, "may not look into");
    }
}
