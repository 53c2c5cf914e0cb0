//! A device waits once, at any node: no change is missed (I-JRN) or leaked (I-ACL), and waiting costs the voters nothing.

use env::task::spawn;
use futures::future::join_all;
use proto::Call;
use proto::namespace::PullJournal;
use proto::notices::{NoticeCursor, WatchFolder};
use proto::shares::AccessRole;
use proto::streaming::FollowJournal;
use proto::waiting::{WaitOutcome, WatchFolders};
use types::{NamespaceId, Seq};

use super::sharing::{Person, change, note, p, set_role};
use super::slots::{Repeated, elsewhere, in_a_wide_cluster, pause};
use super::*;

const WAIT: Duration = Duration::from_secs(50);

fn question(namespace: NamespaceId, after: Seq) -> WatchFolder {
    let follow =
        FollowJournal { pull: PullJournal { namespace, after, limit: 9, wait_ms: 1 }, known: Vec::new() };
    WatchFolder { follow, top: None, seen: NoticeCursor::default(), applied: None }
}

async fn ask<Q: Call>(person: &Person, node: NodeId, question: &Q) -> types::Result<Q::Answer> {
    person.cluster.call_node(node, Request::of(question, Bytes::new()), 2 * WAIT).await?.answer::<Q>()
}

/// One wait at a chosen node, for one folder with its mark.
async fn wait_at(
    person: &Person,
    node: NodeId,
    folder: (WatchFolder, u64),
    wait: Duration,
) -> types::Result<WaitOutcome> {
    let (wait_ms, epoch) = (wait.as_millis() as u32, person.cluster.map().epoch);
    let request = WatchFolders { folders: vec![folder], wait_ms, epoch };
    Ok(ask(person, node, &request).await?.folders.remove(0))
}

async fn head(namespace: &Namespace) -> Seq {
    namespace.fetch_namespace().await.unwrap().seq
}

/// Follows a namespace as sync does, until it has every record up to `last`.
async fn follow_until(namespace: Arc<Namespace>, mut after: Seq, last: Seq) {
    while after < last {
        let watched = namespace.watch_folder((after, WAIT, Vec::new()), None, NoticeCursor::default()).await;
        for record in watched.unwrap().0.page.records {
            after = after.next();
            assert_eq!(record.seq, after);
        }
    }
}

#[test]
fn a_device_misses_no_change_while_slots_move() {
    in_a_wide_cluster(|world, admin| async move {
        let ann = Person::new(&world, 2, "ann").await;
        let (home, slot) = (ann.home(), ann.signed.home.slot());
        let moves = Repeated::start(700, move |_| {
            let admin = admin.clone();
            async move { admin.move_slot(slot, elsewhere(&admin, slot).await).await.unwrap() }
        });
        let (first, reader) = (head(&home).await, ann.sign_in_again(&world, 3).await);
        let follower = spawn(follow_until(reader.home(), first, Seq(first.0 + 40)));
        for number in 0..40 {
            change(&home, note(&format!("/{number}"))).await;
            pause(number * 13 % 400).await;
        }
        time::timeout(Duration::from_secs(3), follower).await.expect("the last change wakes it").unwrap();
        assert!(moves.stop().await.0 > 3 && reader.cluster.is_kept_informed());
    });
}

#[test]
fn a_wait_at_any_node_follows_a_slot_that_moves() {
    in_a_wide_cluster(|world, admin| async move {
        let ann = Person::new(&world, 2, "ann").await;
        let (home, slot) = (ann.home(), ann.signed.home.slot());
        for round in 0..4 {
            let folder = (question(ann.signed.home, head(&home).await), 0);
            let waits =
                join_all(world.ids().into_iter().map(|node| wait_at(&ann, node, folder.clone(), WAIT)));
            let write = async {
                pause(1_000).await;
                admin.move_slot(slot, elsewhere(&admin, slot).await).await.unwrap();
                pause(2_000).await;
                change(&home, note(&format!("/{round}"))).await;
                time::now()
            };
            let (states, written) = tokio::join!(waits, write);
            assert!(written.elapsed() < Duration::from_secs(1), "{states:?}");
            assert!(states.iter().all(|state| matches!(state, Ok(WaitOutcome::Changed(_)))), "{states:?}");
        }
    });
}

#[test]
fn a_wait_leaves_a_leader_that_is_cut_off_from_its_voters() {
    in_a_wide_cluster(|world, admin| async move {
        let ann = Person::new(&world, 2, "ann").await;
        let (home, status) = (ann.home(), admin.fetch_status().await.unwrap());
        let partition = status.map.namespace_partition(ann.signed.home);
        let (voters, old) = (status.map.voters(partition), leader(&status, partition).unwrap());
        let node = world.ids().into_iter().find(|id| !voters.contains(id)).unwrap();
        let waited = wait_at(&ann, node, (question(ann.signed.home, head(&home).await), 0), WAIT);
        let write = async {
            pause(1_000).await;
            for other in voters.iter().filter(|id| **id != old) {
                world.network.cut(world.address(old), world.address(*other));
            }
            change(&home, note("/a")).await;
            time::now()
        };
        let (state, written) = tokio::join!(waited, write);
        assert!(matches!(state, Ok(WaitOutcome::Changed(_) | WaitOutcome::AskVoter)), "{state:?}");
        assert!(written.elapsed() < Duration::from_secs(10));
    });
}

#[test]
fn a_replica_behind_the_feed_cannot_say_that_nothing_has_changed() {
    in_a_wide_cluster(|world, admin| async move {
        let ann = Person::new(&world, 2, "ann").await;
        let (home, status) = (ann.home(), admin.fetch_status().await.unwrap());
        let partition = status.map.namespace_partition(ann.signed.home);
        let leaders = [partition, ROOT].map(|id| leader(&status, id).unwrap());
        let behind = *status.map.voters(partition).iter().find(|id| !leaders.contains(id)).unwrap();
        let mut check = question(ann.signed.home, head(&home).await);
        pause(1_000).await;
        assert!(ask(&ann, behind, &check).await.is_ok());
        let applied = admin.fetch_digest(behind, partition).await.unwrap().applied;
        check.applied = Some((partition, applied + 1));
        assert_eq!(ask(&ann, behind, &check).await.unwrap_err().kind(), ErrorKind::StaleEpoch);
        change(&home, note("/a")).await;
        assert_eq!(ask(&ann, behind, &check).await.unwrap().journal.page.records.len(), 1);
    });
}

#[test]
fn a_former_member_learns_nothing_from_waiting() {
    in_a_wide_cluster(|world, _| async move {
        let (ann, bob) = (Person::new(&world, 2, "ann").await, Person::new(&world, 3, "bob").await);
        let (id, node, second) = (ann.signed.home, NodeId(4), Duration::from_secs(1));
        set_role(&ann.cluster, id, "user/bob", Some(AccessRole::Viewer)).await;
        let (member, folder) = (bob.sign_in_again(&world, 3).await, question(id, head(&ann.home()).await));
        let revoke = async {
            pause(1_000).await;
            set_role(&ann.cluster, id, "user/bob", None).await;
            change(&ann.home(), note("/secret")).await;
        };
        let (state, ()) = tokio::join!(wait_at(&member, node, (folder, 0), WAIT), revoke);
        // Whether the voter or the node hears of the revocation first, the device gets no news.
        let state = state.map_err(|e| e.code());
        assert!(
            matches!(state, Ok(WaitOutcome::AskVoter) | Err(Some(types::ErrorCode::SignInAgain))),
            "{state:?}"
        );

        // The mark is one that a member got, and nothing has changed since.
        let (bob, folder) = (bob.sign_in_again(&world, 3).await, question(id, head(&ann.home()).await));
        let Ok(WaitOutcome::Unchanged(mark)) = wait_at(&ann, node, (folder.clone(), 0), second).await else {
            panic!()
        };
        assert_eq!(
            wait_at(&ann, node, (folder.clone(), mark), second).await,
            Ok(WaitOutcome::Unchanged(mark))
        );
        assert_eq!(wait_at(&bob, node, (folder, mark), second).await, Ok(WaitOutcome::AskVoter));
    });
}

#[test]
fn thousands_of_folders_wait_together() {
    in_a_healthy_cluster(|world, _, _| async move {
        let (ann, mut folders) = (Person::new(&world, 2, "ann").await, Vec::new());
        change(&ann.home(), Op::Mkdir { path: p("/a"), parents: false, attributes: Default::default() })
            .await;
        let shared = ann.namespace(ann.cluster.share(ann.signed.home, &p("/a")).await.unwrap());
        let (home, first) = (ann.home(), head(&shared).await);
        let after = head(&home).await;
        for _ in 0..5_000 {
            folders.push(spawn(follow_until(home.clone(), after, after.next())));
        }
        let follower = spawn(follow_until(shared.clone(), first, first.next()));
        pause(120_000).await;
        change(&shared, note("/f")).await;
        time::timeout(Duration::from_millis(200), follower).await.unwrap().unwrap();
        assert!(folders.iter().all(|folder| !folder.is_finished()));
        change(&home, note("/g")).await;
        time::timeout(Duration::from_secs(20), join_all(folders)).await.unwrap();
    });
}
