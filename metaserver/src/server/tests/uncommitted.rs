//! Chunks that nobody commits cannot fill the disks (I-BOUND).

use proto::accounts::{AccountChange, ChangeAccount};
use proto::namespace::{Mode, WriteNamespace};
use proto::quotas::{CountChunk, QuotaHolder, UploadedChunk};
use proto::session_token::Represented;
use proto::shares::{AccessRole, SetQuota};
use types::limits::CHUNK_SIZE_MAX;
use types::{ChunkId, ErrorCode, ErrorKind, GcEpoch, Generation, NamespaceId, Result, Scope};

use super::fixtures::{SECRET, caller, mkdir, node, p};
use super::gc::small;
use super::people::{Guest, UserCluster, login};

async fn count(cluster: &UserCluster, who: &Guest, holder: &QuotaHolder, number: u8) -> Result<Option<u64>> {
    let question = CountChunk {
        holder: holder.clone(),
        sender: who.caller().identity,
        represented: Some(Represented::Session(who.signed.pass.clone())),
        chunk: UploadedChunk { id: ChunkId([number; 32]), size: CHUNK_SIZE_MAX as u32, children: Vec::new() },
    };
    cluster.ask_any(&caller(&node(1)), &question).await
}

/// The smallest quota leaves room for 16 chunks.
async fn exhaust(cluster: &UserCluster, who: &Guest, holder: &QuotaHolder) {
    for number in 0..16 {
        count(cluster, who, holder, number).await.unwrap();
    }
    assert_eq!(count(cluster, who, holder, 16).await.unwrap_err().code(), Some(ErrorCode::NoRoom));
}

async fn commit(cluster: &UserCluster, who: &Guest, namespace: NamespaceId, path: &str) -> bool {
    let id = ChunkId([0; 32]);
    let receipt = SECRET.receipt(&id.within(Scope::FIRST), Generation(0), GcEpoch(0), 10);
    let write =
        WriteNamespace { namespace, ..cluster.0.batch(Mode::PerItem, vec![small(path, id, receipt)]) };
    cluster.ask_any(&who.caller(), &write).await.unwrap().results[0].is_ok()
}

#[tokio::test(start_paused = true)]
async fn a_senders_chunks_count_under_the_owners_quota_until_their_commit() {
    let cluster = UserCluster::one().await;
    let (home, other) = (cluster.create("eve").await, cluster.create("bob").await);
    let quota = ChangeAccount { login: login("eve"), change: AccountChange::SetQuota(Some(1000)) };
    cluster.administer(&quota).await.unwrap();
    let (eve, bob) = (cluster.sign_in("eve").await, cluster.sign_in("bob").await);
    let holder = QuotaHolder::Folder(home);
    cluster.change(&eve, home, 101, mkdir("/dir")).await;
    assert_eq!(count(&cluster, &bob, &holder, 0).await.unwrap_err().kind(), ErrorKind::Denied);
    assert_eq!(count(&cluster, &bob, &QuotaHolder::Folder(other), 0).await, Ok(None));

    exhaust(&cluster, &eve, &holder).await;
    assert!(count(&cluster, &eve, &QuotaHolder::Account(login("eve")), 16).await.is_err(), "it is one count");
    assert!(!commit(&cluster, &eve, home, "/dir").await);
    assert!(count(&cluster, &eve, &holder, 16).await.is_err());
    assert!(commit(&cluster, &eve, home, "/file").await);
    count(&cluster, &eve, &holder, 16).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_folders_quota_bounds_each_member_apart() {
    use proto::namespace::{DirRef, Op};
    let cluster = UserCluster::one().await;
    let (home, _) = (cluster.create("eve").await, cluster.create("bob").await);
    let eve = cluster.sign_in("eve").await;
    cluster.change(&eve, home, 101, mkdir("/team")).await;
    let shared = cluster.change(&eve, home, 102, Op::Share { dir: DirRef::Path(p("/team")) }).await;
    let namespace = shared.namespace.unwrap();
    let added = cluster.share(&eve.caller(), namespace, &[("user/bob", Some(AccessRole::Editor))]).await;
    assert_eq!(added, [Ok(())]);
    cluster.administer(&SetQuota { namespace, limit: Some(1000) }).await.unwrap();
    let (eve, bob) = (cluster.sign_in("eve").await, cluster.sign_in("bob").await);
    exhaust(&cluster, &bob, &QuotaHolder::Folder(namespace)).await;
    exhaust(&cluster, &eve, &QuotaHolder::Folder(namespace)).await;
    assert_eq!(count(&cluster, &eve, &QuotaHolder::Folder(home), 16).await, Ok(None));
}
