//! Every method audits what the authorization matrix says, and treats held data as that says (I-AUDIT, I-HOLD).

use std::collections::BTreeSet;

use access::{AuditDuty, HoldDuty, duties_of};
use bytes::Bytes;
use net::{Caller, Request, Service};
use proto::accounts::{AccountChange, ChangeAccount};
use proto::buckets::CreateBucket;
use proto::catalog::DeleteNamespace;
use proto::command::RootCommand;
use proto::comments::{ChangeComment, CommentBody, CommentChange};
use proto::drive::WriteTogether;
use proto::files::FindFile;
use proto::import::{BeginImport, Import, ImportKey, ImportStep, NoteChange, Provenance};
use proto::imported_objects::IMPORTED_FROM;
use proto::keys::{DestroyKeys, RotateKeys};
use proto::map::{PartitionKind, ROOT};
use proto::namespace::{Expect, Mode, Op, WriteNamespace};
use proto::objects::{BucketChange, Condition, Content, Details, ObjectOp};
use proto::protection::ErasePerson;
use proto::retention::Purge;
use proto::seen::{Seen, WriteSeen};
use proto::{Call, Method};
use tree::namespace;
use types::{ErrorKind, Millis, NamespaceName, ObjectKey, TenantId};

use super::super::duty;
use super::authorization::guest;
use super::fixtures::{ANN_HOME, admin, ann, caller, eventually, node, refused, rm, save};
use super::people::{UserCluster, login};
use super::samples::sample_requests;
use super::world::World;

/// A cluster in which Ann's home is held.
async fn with_ann_held() -> UserCluster {
    let cluster = UserCluster(World::one().await);
    let namespace = cluster.create("ann").await;
    cluster
        .administer(&proto::holds::ChangeHold {
            namespace,
            name: None,
            reason: Some("case 7".into()),
            reserved: Default::default(),
        })
        .await
        .unwrap();
    let world = cluster.0;
    let knows = |id| {
        world.group(1, id).read(|state| namespace::held_people(state)).unwrap().logins.contains(&login("ann"))
    };
    world.until("all partitions know", || world.map(1).of_kind(PartitionKind::Tree).all(knows)).await;
    UserCluster(world)
}

#[tokio::test(start_paused = true)]
async fn each_method_audits_what_it_says_and_keeps_held_history() {
    let cluster = with_ann_held().await;
    let world = &cluster.0;
    world.write(vec![save("/e", Expect::Any, "old"), save("/e", Expect::Any, "newer"), rm("/e")]).await;
    let group = world.group(1, world.map(1).namespace_partition(ANN_HOME));
    for request in sample_requests(world).await {
        let (method, before) = (Method::from_number(request.method).unwrap(), cluster.events().await);
        for who in [caller(&node(1)), caller(&admin()), guest("ann", TenantId::FIRST, None)] {
            let failure = world.server(1).call(&who, request.clone(), env::time::now()).await.err();
            assert!(
                !format!("{failure:?}").contains("no audit entry"),
                "{method:?} proposes what its duty forbids"
            );
        }
        for event in cluster.events().await.iter().filter(|event| !before.contains(event)) {
            let action = event.split(' ').nth(1).unwrap();
            let is_declared = match duties_of(method).0 {
                AuditDuty::Entries(said) | AuditDuty::Authored(said) | AuditDuty::Reads(said) => {
                    said.split_whitespace().any(|start| action.starts_with(start))
                }
                duty => duty == AuditDuty::Relayed,
            };
            assert!(is_declared, "{method:?} has recorded {event}");
        }
        let history =
            group.read(|state| namespace::history_content(state, ANN_HOME.slot(), "user/ann")).unwrap();
        assert_eq!(history.bytes(false), 8, "{method:?} has touched held history");
    }
}

/// Sends a request that would destroy held data, and returns its method.
async fn check_refusal<Q: Call<Answer: std::fmt::Debug>>(
    cluster: &UserCluster,
    who: &Caller,
    request: Q,
    want: &str,
) -> Method {
    let answer = format!("{:?}", cluster.ask_any(who, &request).await);
    assert!(answer.contains(want), "{:?}: {answer}", Q::METHOD);
    Q::METHOD
}

#[tokio::test(start_paused = true)]
async fn each_method_that_destroys_is_refused_under_a_hold() {
    let cluster = with_ann_held().await;
    let (world, ann, admin, tenant) = (&cluster.0, caller(&ann()), caller(&admin()), TenantId::FIRST);
    let changes = vec![BucketChange::Set(IMPORTED_FROM.to_owned(), Some(Bytes::new()))];
    let create = CreateBucket { name: NamespaceName::parse("later").unwrap(), changes };
    let namespace = cluster.ask_any(&ann, &create).await.unwrap().namespace;
    let put_as = |key| {
        let content = Content {
            manifest: chunk::manifest::Manifest::inline(Bytes::from_static(b"x")),
            receipts: Vec::new(),
        };
        let op = ObjectOp::Put {
            key: ObjectKey::parse(key).unwrap(),
            condition: Condition::default(),
            content,
            about: Details::default(),
        };
        WriteNamespace { namespace, ..world.batch(Mode::Atomic, vec![Op::Object(Box::new(op))]) }
    };
    let put = || put_as("k");
    cluster.ask_any(&ann, &put()).await.unwrap().results.remove(0).unwrap();
    let begin = BeginImport(login("ann"), "old".into(), Some(namespace));
    let permit = cluster.ask_any(&admin, &begin).await.unwrap();
    let import = || {
        let provenance = Some(Provenance {
            author: "user/ann".into(),
            saved: Millis(0),
            version_name: Some("null".into()),
        });
        let note = NoteChange { key: ImportKey([1; 20]), before: None, after: None, provenance };
        Import(permit.clone(), ImportStep::Write(put_as("imported"), vec![Some(note)]))
    };
    cluster.ask_any(&admin, &import()).await.unwrap().remove(0).unwrap();
    let inode = world.write(vec![save("/f", Expect::Any, "1")]).await.results.remove(0).unwrap().inode;
    let comment = |change| ChangeComment { file: FindFile { inode, hint: ANN_HOME }, id: 1, change };
    let body = CommentBody { text: "words".into(), passage: None, mentions: Vec::new() };
    cluster.ask_any(&ann, &comment(CommentChange::Add(1, body))).await.unwrap();
    let partition = world.map(1).namespace_partition(namespace);
    let erase = ErasePerson { partition, login: login("ann"), tenant, dry_run: false, from: Bytes::new() };
    let (held, before) = ("legal hold", cluster.events().await);
    let tried = BTreeSet::from([
        check_refusal(&cluster, &ann, put(), held).await,
        check_refusal(&cluster, &ann, WriteSeen { seen: Seen(Millis(0)), write: put() }, held).await,
        check_refusal(&cluster, &admin, import(), held).await,
        check_refusal(&cluster, &ann, WriteTogether { writes: vec![put()] }, held).await,
        check_refusal(&cluster, &ann, DeleteNamespace { namespace, force: true }, held).await,
        check_refusal(&cluster, &ann, Purge { namespace: ANN_HOME, items: Vec::new() }, held).await,
        check_refusal(&cluster, &ann, comment(CommentChange::Remove), held).await,
        {
            let delete = ChangeAccount { login: login("ann"), change: AccountChange::Delete };
            assert!(cluster.ask_any(&admin, &delete).await.is_err_and(|e| e.to_string().contains(held)));
            ChangeAccount::METHOD
        },
        check_refusal(&cluster, &admin, erase, &format!("{namespace:?}")).await,
        check_refusal(&cluster, &admin, DestroyKeys { tenant, dry_run: false }, "case 7").await,
    ]);
    let declared = Method::ALL.iter().copied().filter(|method| duties_of(*method).1 == HoldDuty::Refused);
    assert_eq!(tried, BTreeSet::from_iter(declared));
    assert_eq!(cluster.events().await, before, "what was refused has no entry");
}

#[tokio::test(start_paused = true)]
async fn a_change_without_its_entry_is_not_proposed() {
    let core = World::one().await.core(1);
    for audit in [AuditDuty::Entries("a."), AuditDuty::Nothing] {
        let proposed = duty::under(audit, core.propose::<_, ()>(ROOT, RootCommand::ForgetExpired)).await;
        refused(proposed, ErrorKind::Internal, "no audit entry");
    }
}

#[tokio::test(start_paused = true)]
async fn the_root_changes_while_the_audit_log_is_away_and_its_entry_follows() {
    let cluster = UserCluster(World::one().await);
    cluster.0.net.stall(|partition, _: &Request| partition != ROOT);
    cluster.administer(&RotateKeys {}).await.unwrap();
    assert_eq!(cluster.events().await, [""; 0]);
    cluster.0.server(1).retire();
    cluster.0.stop(1).await;
    cluster.0.start(1).await;
    cluster.0.net.stall(|_, _| false);
    let events =
        eventually("the entry", async || Some(cluster.events().await).filter(|all| !all.is_empty())).await;
    assert_eq!(events, ["admin/admin keys.rotate all tenants "]);
}
