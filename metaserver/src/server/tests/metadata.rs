//! What a quota does not count cannot fill the metadata disk (I-BOUND).

use net::Caller;
use proto::accounts::{AccountChange, ChangeAccount};
use proto::comments::{ChangeComment, CommentBody, CommentChange};
use proto::files::FindFile;
use proto::history::{MeasureHistory, ReleaseHidden};
use proto::namespace::{Attributes, Expect, Mode, NewContent, Op, WriteNamespace, Written};
use proto::protection::{DismissAlarm, ListAlarms};
use proto::quotas::FetchQuota;
use proto::retention::{Purge, PurgeItem};
use types::{ErrorCode, ErrorKind, NamespaceId, Result};

use super::fixtures::{eventually, mkdir, p, refused, save};
use super::people::{UserCluster, login};
use crate::history_meter::metadata_bound_of;

const QUOTA: u64 = 1_000_000;

async fn write(cluster: &UserCluster, who: &Caller, namespace: NamespaceId, ops: Vec<Op>) -> Result<Written> {
    let write = WriteNamespace { namespace, ..cluster.0.batch(Mode::Atomic, ops) };
    let answer = async || Some(cluster.ask_any(who, &write).await);
    let is_final = |answer: &Result<Written>| !answer.as_ref().is_err_and(|e| e.kind() == ErrorKind::Busy);
    eventually("an answer", async || answer().await.filter(is_final)).await
}

#[tokio::test(start_paused = true)]
async fn copies_of_a_symbolic_link_stop_at_the_bound_until_they_are_released() {
    let cluster = UserCluster::one().await;
    let (home, other) = (cluster.create("eve").await, cluster.create("bob").await);
    let quota = ChangeAccount { login: login("eve"), change: AccountChange::SetQuota(Some(QUOTA)) };
    cluster.administer(&quota).await.unwrap();
    let (eve, bob) = (cluster.sign_in("eve").await.caller(), cluster.sign_in("bob").await.caller());
    // Random, since rows are compressed.
    let target =
        String::from_iter(cluster.0.env.random.bytes::<3000>().map(|byte| char::from(b'0' + byte % 75)));
    let mut attributes = Attributes::default();
    attributes.xattrs.insert("user.a".into(), cluster.0.env.random.bytes::<3000>().to_vec().into());
    let content = NewContent::Symlink { target };
    let link = Op::CommitVersion { path: p("/link"), expect: Expect::Absent, content, attributes };
    let first = write(&cluster, &eve, home, vec![save("/f", Expect::Absent, "1"), link, mkdir("/d")]).await;
    let inode = first.unwrap().results.remove(0).unwrap().inode;
    let copy = |number: u32| Op::Copy {
        source: p("/link"),
        version: None,
        target: p(&format!("/d/{number}")),
        expect: Expect::Absent,
    };

    let mut refusal = None;
    for round in 0..20 {
        let ops = Vec::from_iter((0..250).map(|number| copy(round * 250 + number)));
        refusal = write(&cluster, &eve, home, ops).await.err();
        if refusal.is_some() {
            break;
        }
    }
    assert_eq!(refusal.and_then(|e| e.code()), Some(ErrorCode::NoRoom));
    let notes = cluster.0.server(1).store_notes();
    assert!(notes.len() == 1 && notes[0].contains("because eve has"), "{notes:?}");
    let measure = async |name, id: NamespaceId| {
        cluster.administer(&MeasureHistory(login(name), id.slot())).await.unwrap()
    };
    let (found, bound) = (measure("eve", home).await, metadata_bound_of(QUOTA));
    assert!((bound..bound * 3 / 2).contains(&found.metadata) && found.entries > 1000, "{found:?}");
    assert_eq!(measure("bob", other).await.entries, 1, "his root");
    let left = cluster.ask_any(&eve, &FetchQuota { namespace: home, wanted: 0 }).await.unwrap();
    assert_eq!(left.bytes, Some(QUOTA - 1), "the quota counts only the bytes of files");

    let body = CommentBody { text: "words".into(), passage: None, mentions: Vec::new() };
    let comment =
        ChangeComment { file: FindFile { inode, hint: home }, id: 1, change: CommentChange::Add(1, body) };
    refused(cluster.ask_any(&eve, &comment).await, ErrorKind::Conflict, "the metadata of eve");
    refused(write(&cluster, &eve, home, vec![mkdir("/e")]).await, ErrorKind::Conflict, "the metadata of eve");
    write(&cluster, &bob, other, vec![mkdir("/e")]).await.unwrap();

    let remove = Op::Remove { path: p("/d"), expect: Expect::Any, recursive: true };
    let items = vec![PurgeItem::Removed(write(&cluster, &eve, home, vec![remove]).await.unwrap().seq)];
    refused(write(&cluster, &eve, home, vec![mkdir("/e")]).await, ErrorKind::Conflict, "the metadata of eve");
    // So large a deletion raises an alarm, which keeps what is purged until an administrator releases it.
    let first_alarm = async || cluster.ask_any(&eve, &ListAlarms(home)).await.unwrap().pop();
    let device = eventually("alarm", first_alarm).await.device;
    cluster.ask_any(&eve, &Purge { namespace: home, items }).await.unwrap().results.remove(0).unwrap();
    assert!(measure("eve", home).await.metadata >= bound);
    cluster.administer(&DismissAlarm { namespace: home, device }).await.unwrap();
    cluster.administer(&ReleaseHidden(login("eve"), home.slot())).await.unwrap();
    eventually("room", async || write(&cluster, &eve, home, vec![mkdir("/e")]).await.ok()).await;
}
