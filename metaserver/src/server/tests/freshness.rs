//! I-LIN with three voters: what a lagging, isolated or deposed replica may serve.

use std::collections::BTreeSet;

use expect_test::expect;
use futures::future::join;
use proto::Method;
use proto::catalog::{CreateNamespace, FindNamespace, NamespaceFound};

use proto::map::ROOT;
use proto::namespace::{Expect, FetchNamespace, Freshness, JournalPage, Mode, PullJournal, Stat, View};
use types::{ErrorKind, NamespaceId, NamespaceName, PartitionId, Result, Seq};

use super::fixtures::{
    ANN_HOME, admin, ann, at_least, eventually, mkdir, newest, node, p, refused, save, sleep_ms,
};
use super::samples::sample_requests;
use super::world::World;

/// The partition of Ann's namespace.
const PARTITION: PartitionId = PartitionId(2);

/// The position of the state in which a node finds a path of Ann's namespace.
async fn stat(world: &World, id: u64, view: View, path: &str) -> Result<Seq> {
    world.ask(id, &ann(), &Stat { view, path: p(path) }).await.map(|found| found.seq)
}

/// Position of Ann's namespace in the state that a node has applied.
fn applied(world: &World, id: u64) -> Seq {
    world.group(id, PARTITION).read(|state| tree::namespace::head(state, ANN_HOME)).unwrap().seq
}

/// One line per method: a node's response to a peer.
async fn response_table(world: &World, id: u64) -> String {
    let mut table = String::new();
    for request in sample_requests(world).await {
        let method = Method::from_number(request.method).unwrap();
        let answer = world.send(id, &node(1), request).await;
        let outcome = answer.map_or_else(|e| format!("{:?}", e.kind()), |_| "ok".into());
        table += &format!("{method:?} {outcome}\n");
    }
    table
}

fn check_cluster_responses(table: &str) {
    expect![[r#"
        Heartbeat StaleEpoch
        Join StaleEpoch
        FetchStatus StaleEpoch
        ReportSlowdowns StaleEpoch
        ListSlowdowns Denied
        CreateToken Denied
        CreateNamespace Denied
        FindNamespace ok
        RegisterDisks StaleEpoch
        FinishSync StaleEpoch
        ConfirmJoin StaleEpoch
        RegisterStore StaleEpoch
        RemoveNode Denied
        RemoveDisk Denied
        FetchDigest ok
        ListTokens Denied
        RevokeToken Denied
        RenewCertificate StaleEpoch
        IssueCertificate Denied
        ListCertificates Denied
        RevokeCertificates Denied
        Raft Invalid
        WriteNamespace StaleEpoch
        Stat StaleEpoch
        ListDir StaleEpoch
        OpenVersion StaleEpoch
        ListVersions StaleEpoch
        PullJournal ok
        RenewTickets StaleEpoch
        FetchNamespace StaleEpoch
        ListTrash StaleEpoch
        ListRemoved StaleEpoch
        SetOwner StaleEpoch
        DeleteNamespace StaleEpoch
        ListNamespaces StaleEpoch
        Pin StaleEpoch
        Register StaleEpoch
        FetchIndexStats StaleEpoch
        ListChunks StaleEpoch
        LookUp StaleEpoch
        Amend StaleEpoch
        ListLost Denied
        ListStored Denied
        Readmit StaleEpoch
        FetchKeys StaleEpoch
        ListKeys Denied
        RotateKeys Denied
        DestroyKeys Denied
        FollowRevocations StaleEpoch
        Announce StaleEpoch
        ReportTraffic StaleEpoch
        InspectVersion Denied
        CreateTenant Denied
        SignIn StaleEpoch
        CreateAccount Denied
        FetchAccount Denied
        FindAccounts StaleEpoch
        ChangeAccount Denied
        PrepareCodes Denied
        CreateDevice Denied
        AddDevice Denied
        CreateAppPassword Denied
        CreateAccountToken Denied
        FetchScopes StaleEpoch
        PromoteGuest Denied
        TrackApproval StaleEpoch
        ListDevices Denied
        RemoveDevice Denied
        ChangeGroup StaleEpoch
        ListGroups StaleEpoch
        ListMembers StaleEpoch
        FindMemberships StaleEpoch
        FindGroups StaleEpoch
        ChangeAccess StaleEpoch
        ListAccess StaleEpoch
        ExplainAccess StaleEpoch
        ListReach Denied
        SetQuota Denied
        BreakGlass Denied
        ShareQuota StaleEpoch
        ReturnQuota StaleEpoch
        FetchQuota StaleEpoch
        FetchUse StaleEpoch
        CountChunk StaleEpoch
        BeginSignIn Unavailable
        FindSubject StaleEpoch
        FollowProvider StaleEpoch
    "#]]
    .assert_eq(table);
}

fn check_history_responses(table: &str) {
    expect![[r#"
        ControlProtection Denied
        FollowProtection Invalid
        MeasureHidden Denied
        UndeleteNamespace Denied
        ListAlarms StaleEpoch
        DismissAlarm StaleEpoch
        ErasePerson Denied
        FetchAuditChain Denied
        NoteReads Invalid
        PreviewRewind StaleEpoch
        StartRewind StaleEpoch
        ListRewinds StaleEpoch
        CountChanges StaleEpoch
        ExportFiles StaleEpoch
        ControlArchive Denied
        ChangeArchive StaleEpoch
        SetArchive Denied
        FetchRestores StaleEpoch
        FetchAcme StaleEpoch
        ChangeAcme StaleEpoch
        EndRehearsal Denied
        ChangeUnlockKey Denied
        CheckUnlockKey NotFound
        CheckArchive NotFound
        FetchArchived NotFound
        ReadLog StaleEpoch
        ListReferences Invalid
        ListUpkeep Denied
        WriteBackupPart NotFound
        ArchiveChunks NotFound
        RefillPartition NotFound
        MeasurePartitions ok
        PruneArchive NotFound
        DelegateTask NotFound
        ChangeHold Denied
        ListHolds Denied
        RelayHolds StaleEpoch
        FindObstacles Invalid
        MeasureHistory StaleEpoch
        ReleaseHidden Denied
        DeliverAudit StaleEpoch
        BeginImport Denied
        InspectObjects Denied
        TranslateVersions StaleEpoch
        SetKeyAlias Denied
        FetchKeyAlias StaleEpoch
        ListImported Denied
        Import Denied
    "#]]
    .assert_eq(table);
}

fn check_organisation_responses(table: &str) {
    expect![[r#"
        FetchRules StaleEpoch
        SetRules Denied
        MayPublish ok
        OfferFolder StaleEpoch
        FindNamed ok
        ListPeople StaleEpoch
        Provision Denied
        ControlDirectory Denied
        CreateOwner Denied
        CreateServiceKey Denied
        GatherHome Denied
        GiveFolder Denied
        RenameTeam Denied
        NameFolder StaleEpoch
        ListAllLinks Denied
        SearchAudit Denied
        FetchInbox Denied
        ChangeInbox Denied
        Notify StaleEpoch
        SendWelcome Denied
        FetchKnown StaleEpoch
        NoteKnown StaleEpoch
        ListWaitingApps Denied
        AllowApp Denied
        ConfirmAccess StaleEpoch
        WriteSeen StaleEpoch
        ListRoutes StaleEpoch
        ShareFolder StaleEpoch
        FoundTeam StaleEpoch
        TieShare StaleEpoch
    "#]]
    .assert_eq(table);
}

fn check_data_responses(table: &str) {
    expect![[r#"
        CreateBucket Denied
        FetchBucket StaleEpoch
        ChangeBucket StaleEpoch
        OpenObject StaleEpoch
        ListObjects StaleEpoch
        ListUploads StaleEpoch
        ListParts StaleEpoch
        Refer ok
        CreateKey Denied
        ExpireDevice Denied
        ControlSlots Denied
        TransferSlot Invalid
        ControlGrowth Denied
        FoundPartition Conflict
        AdvanceSplit Invalid
        Recode Unavailable
        FetchSlotLoad ok
        FetchSlotEpoch StaleEpoch
        ControlGc Denied
        Collect StaleEpoch
        Mark StaleEpoch
        ExplainChunk Denied
        FetchRetention StaleEpoch
        SetRetention StaleEpoch
        FetchClusterRetention StaleEpoch
        SetClusterRetention Denied
        PreviewRetention StaleEpoch
        Purge StaleEpoch
        ListPins StaleEpoch
        ListManifests StaleEpoch
        FetchFilter Denied
        BackUp ok
        ListBackups Denied
        FetchBackupStatus StaleEpoch
    "#]]
    .assert_eq(table);
}

fn check_drive_responses(table: &str) {
    expect![[r#"
        StatFile StaleEpoch
        OpenFile StaleEpoch
        ListFileVersions StaleEpoch
        ListMounts StaleEpoch
        ListConflicts StaleEpoch
        ListVolumes StaleEpoch
        ListDiscarded StaleEpoch
        Locate StaleEpoch
        CheckMove StaleEpoch
        ForwardItems StaleEpoch
        FetchForwards StaleEpoch
        FollowFolder StaleEpoch
        CheckPlaces StaleEpoch
        HasMovedAway StaleEpoch
        TraceFolder StaleEpoch
        KeepOut StaleEpoch
        WatchFolder ok
        WatchPartition Invalid
        FindGroupsOf StaleEpoch
        NoteHandouts StaleEpoch
        ListHandouts Denied
        ListLocks StaleEpoch
        StampFolders StaleEpoch
        ListOwnChanges StaleEpoch
        OpenFiles StaleEpoch
        AnnounceChunks ok
        ListAnnounced StaleEpoch
        ListShared Invalid
        CreateLink Denied
        UseLink StaleEpoch
        ListLinkUses Denied
        CreateHook StaleEpoch
        ListHooks StaleEpoch
        RemoveHook StaleEpoch
        CloseFolder StaleEpoch
        Invite NotFound
        FetchPush StaleEpoch
        ChangePush StaleEpoch
        FindSubscribers Invalid
        ChangeRegions Denied
        ControlLayout Denied
        PinLocal StaleEpoch
        LocateChunks StaleEpoch
        SetContentPolicy Denied
        FetchContentPolicy ok
        ListLag Denied
        ListStranded Denied
        AuditCopies StaleEpoch
        PinArrived StaleEpoch
        PinCopies StaleEpoch
        RenewWorkerLease StaleEpoch
        ListHeads StaleEpoch
        OpenCheckpoints StaleEpoch
        CheckNamespaces StaleEpoch
        CheckFiles StaleEpoch
        FindPeople Invalid
        ProveAddress StaleEpoch
        FetchMarks Denied
        ChangeMarks Denied
        FindLinks StaleEpoch
        CollectLinks Invalid
        ChangeLink Denied
        FetchTenures StaleEpoch
        FindLost StaleEpoch
        WriteTogether StaleEpoch
        FindFile StaleEpoch
        OpenDocument StaleEpoch
        AppendUpdates StaleEpoch
        FollowDocuments StaleEpoch
        SharePresence StaleEpoch
        ListDue ok
        SaveDocument StaleEpoch
        ListComments StaleEpoch
        ChangeComment StaleEpoch
        FindReaders StaleEpoch
        ListMentions Denied
        ChangeMentions Denied
    "#]]
    .assert_eq(table);
}

/// A follower redirects reads of the newest state, and serves positions that it has.
#[tokio::test(start_paused = true)]
async fn a_follower_serves_known_positions_and_redirects_the_rest() {
    let world = World::three().await;
    world.write(vec![mkdir("/a")]).await;
    let table = response_table(&world, 2).await;
    let (cluster, data) = table.split_at(table.find("CreateBucket").unwrap());
    check_cluster_responses(cluster);
    let (data, history) = data.split_at(data.find("ControlProtection").unwrap());
    let (data, drive) = data.split_at(data.find("StatFile").unwrap());
    check_data_responses(data);
    check_drive_responses(drive);
    let (history, organisation) = history.split_at(history.find("FetchRules").unwrap());
    check_history_responses(history);
    check_organisation_responses(organisation);
    assert_eq!(stat(&world, 2, at_least(Seq(2)), "/a").await, Ok(Seq(2)), "the samples add one file");
}

#[tokio::test(start_paused = true)]
async fn a_follower_that_is_a_little_behind_catches_up_before_it_answers() {
    let world = World::three().await;
    world.write(vec![mkdir("/a")]).await;
    sleep_ms(1000).await;
    world.net.hold(2);
    let seq = world.write(vec![mkdir("/b")]).await.seq;
    assert!(applied(&world, 2) < seq);
    let release = async {
        sleep_ms(10).await;
        assert!(applied(&world, 2) < seq);
        world.net.release(2);
    };
    let (found, ()) = join(stat(&world, 2, at_least(seq), "/b"), release).await;
    assert_eq!(found, Ok(seq));
}

#[tokio::test(start_paused = true)]
async fn an_isolated_follower_answers_only_from_its_own_state() {
    let world = World::three().await;
    let old = world.write(vec![mkdir("/a")]).await.seq;
    sleep_ms(1000).await;
    world.net.cut(2);
    let new = world.write(vec![mkdir("/b")]).await.seq;
    assert_eq!(stat(&world, 2, at_least(old), "/a").await, Ok(old));
    refused(stat(&world, 2, at_least(old), "/b").await, ErrorKind::NotFound, "/b does not exist");
    refused(stat(&world, 2, at_least(new), "/b").await, ErrorKind::StaleEpoch, "node 2 is behind");
    refused(stat(&world, 2, newest(), "/a").await, ErrorKind::StaleEpoch, "does not lead");
    assert_eq!(stat(&world, 3, at_least(new), "/b").await, Ok(new), "the others continue");
    world.net.reconnect(2);
    eventually("the new state", async || stat(&world, 2, at_least(new), "/b").await.ok()).await;
}

/// Only a leader knows that there is nothing newer.
#[tokio::test(start_paused = true)]
async fn a_follower_does_not_deny_unseen_positions() {
    let world = World::three().await;
    let ahead = at_least(Seq(9));
    let unknown = View { namespace: NamespaceId(77), freshness: Freshness::AtLeast(Seq(0)) };
    refused(stat(&world, 1, ahead, "/").await, ErrorKind::Invalid, "position 9 is ahead");
    refused(stat(&world, 1, unknown, "/").await, ErrorKind::NotFound, "namespace 77 does not exist");
    for view in [ahead, unknown] {
        refused(stat(&world, 3, view, "/").await, ErrorKind::StaleEpoch, "ask another voter");
    }
    let pull = PullJournal { namespace: ANN_HOME, after: Seq(9), limit: 9, wait_ms: 0 };
    refused(world.ask(1, &ann(), &pull).await, ErrorKind::Invalid, "position 9 is ahead");
    refused(world.ask(3, &ann(), &pull).await, ErrorKind::StaleEpoch, "ask another voter");
    let find = FindNamespace { name: NamespaceName::parse("team").unwrap() };
    refused(world.ask(1, &ann(), &find).await, ErrorKind::NotFound, "create it first");
    refused(world.ask(3, &ann(), &find).await, ErrorKind::StaleEpoch, "does not lead partition 2");
}

/// A leader without its majority acknowledges nothing and proves nothing.
#[tokio::test(start_paused = true)]
async fn an_isolated_leader_acknowledges_nothing() {
    let world = World::three().await;
    let old = world.write(vec![mkdir("/a")]).await.seq;
    world.net.cut(1);
    sleep_ms(2000).await;
    let batch = world.batch(Mode::Atomic, vec![mkdir("/lost")]);
    let lost = world.ask(1, &ann(), &batch).await.unwrap_err();
    assert!(lost.is_transient(), "{lost}");
    for view in [newest(), at_least(Seq(9))] {
        let error = stat(&world, 1, view, "/a").await.unwrap_err();
        assert!(error.is_transient(), "{error}");
    }
    assert_eq!(stat(&world, 1, at_least(old), "/a").await, Ok(old));
    let leader = world.leader(PARTITION).await;
    assert_ne!(leader, 1);
    let batch = world.batch(Mode::Atomic, vec![mkdir("/b")]);
    let new = world.ask(leader, &ann(), &batch).await.unwrap().seq;
    world.net.reconnect(1);
    eventually("the new state", async || stat(&world, 1, at_least(new), "/b").await.ok()).await;
    refused(stat(&world, 1, at_least(new), "/lost").await, ErrorKind::NotFound, "/lost does not exist");
}

#[tokio::test(start_paused = true)]
async fn the_next_leader_remembers_earlier_responses() {
    let world = World::three().await;
    let batch = world.batch(Mode::Atomic, vec![mkdir("/a")]);
    let first = world.ask(1, &ann(), &batch).await.unwrap();
    world.transfer(PARTITION, 3).await;
    refused(world.ask(1, &ann(), &batch).await, ErrorKind::StaleEpoch, "does not lead partition 2");
    assert_eq!(world.ask(3, &ann(), &batch).await, Ok(first.clone()));
    assert_eq!(stat(&world, 3, newest(), "/a").await, Ok(first.seq), "it is not done twice");
}

/// I-DET: equal positions, equal trees.
#[tokio::test(start_paused = true)]
async fn replicas_at_one_position_have_one_digest() {
    let world = World::three().await;
    world.write(vec![mkdir("/a"), save("/a/f", Expect::Absent, "1")]).await;
    let seq = world.write(vec![save("/a/f", Expect::Any, "2"), mkdir("/b")]).await.seq;
    sleep_ms(1000).await;
    let mut digests = BTreeSet::new();
    for id in 1..=3 {
        let totals = world.ask(id, &ann(), &FetchNamespace { view: at_least(seq) }).await.unwrap();
        assert_eq!(totals.seq, seq);
        digests.insert(totals.totals.digest);
    }
    assert_eq!(digests.len(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_journal_can_be_followed_on_every_replica() {
    let world = World::three().await;
    world.write(vec![mkdir("/a")]).await;
    let pull = |id, wait_ms| {
        let world = &world;
        let question = PullJournal { namespace: ANN_HOME, after: Seq(1), limit: 9, wait_ms };
        async move { world.ask(id, &ann(), &question).await }
    };
    sleep_ms(1000).await;
    for id in 1..=3 {
        assert_eq!(pull(id, 100).await, Ok(JournalPage { records: vec![], head: Seq(1), floor: Seq(0) }));
    }
    let waiting = futures::future::join_all((1..=3).map(|id| pull(id, 60_000)));
    let write = async {
        sleep_ms(100).await;
        world.write(vec![mkdir("/b")]).await
    };
    for page in join(waiting, write).await.0 {
        let page = page.unwrap();
        assert_eq!((page.records.len(), page.records[0].seq, page.head), (1, Seq(2), Seq(2)));
    }
}

/// The leader of the name's partition creates it, regardless of the other leaders.
#[tokio::test(start_paused = true)]
async fn a_namespace_is_made_by_one_leader() {
    let world = World::three().await;
    world.transfer(PARTITION, 2).await;
    let name = NamespaceName::parse("ann").unwrap();
    assert_eq!(world.leader(ROOT).await, 1);
    let create = CreateNamespace { name: name.clone(), owner: Some(ann().to_string()) };
    for id in [1, 3] {
        refused(world.ask(id, &admin(), &create).await, ErrorKind::StaleEpoch, "does not lead partition");
    }
    assert_eq!(world.ask(2, &admin(), &create).await, Ok(NamespaceFound { namespace: ANN_HOME }));
    let find = FindNamespace { name };
    assert_eq!(world.ask(3, &ann(), &find).await, Ok(NamespaceFound { namespace: ANN_HOME }));
}
