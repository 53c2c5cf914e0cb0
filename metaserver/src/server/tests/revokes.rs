//! A revocation is enforced from the moment it is acknowledged (I-ACL).

use std::time::Duration;

use proto::accounts::RemoveDevice;
use proto::namespace::{Freshness, Stat, View};
use proto::people::PeopleChange;
use proto::shares::AccessRole;
use types::ErrorKind;
use types::limits::REVOCATION_LEASE;

use super::super::accounts::actor;
use super::people::{Town, login, look};
use super::words::{admin, caller, p, refused};

/// I-ACL: once a revocation is acknowledged, no node uses the old permissions.
#[tokio::test(start_paused = true)]
async fn a_revoke_counts_on_every_node() {
    let town = Town::three().await;
    let (home, _) = (town.create("ann").await, town.create("bob").await);
    let (ann, bob) = (town.sign_in("ann").await, town.sign_in("bob").await);
    for round in 0..5 {
        assert_eq!(town.share(&ann.caller(), home, &[("bob", Some(AccessRole::Viewer))]).await, [Ok(())]);
        let bob = town.again(&bob).await;
        for id in [1, 2, 3] {
            let answer = town.ask(id, &bob.caller(), &look(home)).await;
            assert!(
                answer.is_ok() || answer.as_ref().unwrap_err().is_transient(),
                "{round} {id}: {answer:?}"
            );
        }
        let ann = town.again(&ann).await;
        assert_eq!(town.share(&ann.caller(), home, &[("bob", None)]).await, [Ok(())]);
        let renewed = town.again(&bob).await;
        for id in [1, 2, 3] {
            for (guest, words) in [(&bob, "sign in again"), (&renewed, "ask its owner")] {
                let view = View { namespace: home, freshness: Freshness::Stale };
                let answer = town.ask(id, &guest.caller(), &Stat { view, path: p("/") }).await;
                refused(answer, ErrorKind::Denied, words);
            }
        }
    }
}

/// An isolated node may serve until its lease expires, so the revocation waits that long.
#[tokio::test(start_paused = true)]
async fn a_revoke_waits_for_a_node_that_is_cut_off() {
    let town = Town::three().await;
    let (home, _) = (town.create("ann").await, town.create("bob").await);
    let (ann, bob) = (town.sign_in("ann").await, town.sign_in("bob").await);
    town.share(&ann.caller(), home, &[("bob", Some(AccessRole::Viewer))]).await;
    town.0.revocation_cache(3).freshen(Duration::ZERO).await.unwrap();
    town.0.net.cut(3);
    let begun = env::time::now();
    town.share(&town.again(&ann).await.caller(), home, &[("bob", None)]).await;
    assert!(begun.elapsed() < REVOCATION_LEASE * 3, "{:?}", begun.elapsed());
    let revocation_cache = town.0.revocation_cache(3);
    assert!(
        revocation_cache.freshen(Duration::ZERO).await.is_err()
            || revocation_cache.check(&bob.caller().pass.unwrap()).is_err()
    );
}

/// I-ACL: a caller retries an unacknowledged revocation. The grant is gone by then, but some nodes may not
/// know.
#[tokio::test(start_paused = true)]
async fn a_retried_revocation_is_announced_again() {
    let town = Town::one().await;
    let home = town.create("ann").await;
    let (name, admin) = (login("ann"), caller(&admin()));
    for all in [false, true] {
        let ann = town.sign_in("ann").await;
        let device = ann.signed.token.map(|token| token.id).filter(|_| !all);
        let remove = PeopleChange::RemoveDevice { login: name.clone(), device };
        let server = town.0.server(1);
        // Simulates a node that fails before publishing the revocation.
        server.change_people(server.login_partition(&name), actor(&admin), remove).await.unwrap();
        town.ask(1, &ann.caller(), &look(home)).await.unwrap();
        let again = town.administer(&RemoveDevice { login: name.clone(), device }).await.map(drop);
        assert!(again.is_ok() || again.unwrap_err().kind() == ErrorKind::NotFound);
        refused(town.ask(1, &ann.caller(), &look(home)).await, ErrorKind::Denied, "sign in again");
    }
}
