//! A revocation is enforced from the moment it is acknowledged (I-ACL).

use std::time::Duration;

use proto::Method;
use proto::accounts::RemoveDevice;
use proto::namespace::{Freshness, Stat, View};
use proto::people::PeopleChange;
use proto::shares::{AccessRole, ChangeAccess};
use types::limits::REVOCATION_LEASE;
use types::{ErrorKind, Principal};

use super::super::audit::actor;
use super::fixtures::{admin, caller, p, refused};
use super::people::{UserCluster, login, stat_root};

/// I-ACL: once a revocation is acknowledged, no node uses the old permissions.
#[tokio::test(start_paused = true)]
async fn a_revocation_applies_on_every_node() {
    let cluster = UserCluster::three().await;
    let (home, _) = (cluster.create("ann").await, cluster.create("bob").await);
    let (ann, bob) = (cluster.sign_in("ann").await, cluster.sign_in("bob").await);
    for round in 0..5 {
        assert_eq!(cluster.share(&ann.caller(), home, &[("bob", Some(AccessRole::Viewer))]).await, [Ok(())]);
        let bob = cluster.sign_in_again(&bob).await;
        for id in [1, 2, 3] {
            let answer = cluster.ask(id, &bob.caller(), &stat_root(home)).await;
            assert!(
                answer.is_ok() || answer.as_ref().unwrap_err().is_transient(),
                "{round} {id}: {answer:?}"
            );
        }
        let ann = cluster.sign_in_again(&ann).await;
        assert_eq!(cluster.share(&ann.caller(), home, &[("bob", None)]).await, [Ok(())]);
        let renewed = cluster.sign_in_again(&bob).await;
        for id in [1, 2, 3] {
            for (guest, words) in [(&bob, "sign in again"), (&renewed, "ask its owner")] {
                let view = View { namespace: home, freshness: Freshness::Stale };
                let answer = cluster.ask(id, &guest.caller(), &Stat { view, path: p("/") }).await;
                refused(answer, ErrorKind::Denied, words);
            }
        }
    }
}

/// An isolated node may serve until its lease expires, so the revocation waits that long.
#[tokio::test(start_paused = true)]
async fn a_revocation_waits_for_a_node_that_is_cut_off() {
    let cluster = UserCluster::three().await;
    let (home, _) = (cluster.create("ann").await, cluster.create("bob").await);
    let (ann, bob) = (cluster.sign_in("ann").await, cluster.sign_in("bob").await);
    cluster.share(&ann.caller(), home, &[("bob", Some(AccessRole::Viewer))]).await;
    cluster.0.revocation_cache(3).freshen(Duration::ZERO).await.unwrap();
    cluster.0.net.cut(3);
    let started = env::time::now();
    cluster.share(&cluster.sign_in_again(&ann).await.caller(), home, &[("bob", None)]).await;
    assert!(started.elapsed() < REVOCATION_LEASE * 3, "{:?}", started.elapsed());
    let revocation_cache = cluster.0.revocation_cache(3);
    assert!(
        revocation_cache.freshen(Duration::ZERO).await.is_err()
            || revocation_cache.check(&bob.caller().pass.unwrap()).is_err()
    );
}

/// I-ACL: a caller retries an unacknowledged revocation. The grant is gone by then, but some nodes may not
/// know.
#[tokio::test(start_paused = true)]
async fn a_retried_revocation_is_announced_again() {
    let cluster = UserCluster::one().await;
    let home = cluster.create("ann").await;
    let (name, admin) = (login("ann"), caller(&admin()));
    for all in [false, true] {
        let ann = cluster.sign_in("ann").await;
        let device = ann.signed.token.map(|token| token.id).filter(|_| !all);
        let remove = PeopleChange::RemoveDevice { login: name.clone(), device };
        let server = cluster.0.core(1);
        // Simulates a node that fails before publishing the revocation.
        server.change_people(server.login_partition(&name), actor(&admin), remove).await.unwrap();
        cluster.ask(1, &ann.caller(), &stat_root(home)).await.unwrap();
        let again = cluster
            .administer(&RemoveDevice { login: name.clone(), device, keeps_made: false })
            .await
            .map(drop);
        assert!(again.is_ok() || again.unwrap_err().kind() == ErrorKind::NotFound);
        refused(cluster.ask(1, &ann.caller(), &stat_root(home)).await, ErrorKind::Denied, "sign in again");
    }
}

/// I-ACL: the caller has lost its connection and repeated the grant, at the same node or at another leader.
#[tokio::test(start_paused = true)]
async fn a_grant_that_was_held_up_does_not_undo_a_later_revocation() {
    for has_election in [false, true] {
        let cluster = UserCluster::three().await;
        let (home, _) = (cluster.create("ann").await, cluster.create("bob").await);
        let (ann, partition) = (cluster.sign_in("ann").await.caller(), cluster.0.core(1).partition_of(home));
        let change = |role| {
            let changes = vec![(Principal::User(login("bob")), role)];
            ChangeAccess { namespace: home, changes, valid_ms: None, partly: false, message: String::new() }
        };
        let (grant, leader) = (change(Some(AccessRole::Viewer)), cluster.0.leader(partition).await);
        cluster.0.net.stall(|_, request| request.method == Method::FindAccounts as u16);
        let mut held_up = Box::pin(cluster.ask(leader, &ann, &grant));
        assert!(env::time::timeout(Duration::from_millis(100), &mut held_up).await.is_err());
        cluster.0.net.stall(|_, _| false);

        if has_election {
            cluster.0.transfer(partition, leader % 3 + 1).await;
        }
        for request in [&grant, &change(None)] {
            cluster.ask_any(&ann, request).await.unwrap();
        }
        if has_election {
            cluster.0.transfer(partition, leader).await;
        }
        refused(held_up.await, ErrorKind::Unavailable, "held up");
        let bob = cluster.sign_in("bob").await.caller();
        refused(cluster.ask_any(&bob, &stat_root(home)).await, ErrorKind::Denied, "ask its owner");
    }
}
