//! Checks that credentials rotate without failing a request, and that a revoked peer is rejected immediately
//! with a reason. Uses real loopback sockets and a controlled clock.

use std::collections::BTreeSet;
use std::sync::Arc;

use env::Env;
use types::{ErrorKind, Identity, NodeId, Serial};

use crate::conformance::{ECHO, LONG, TestService, WAIT, authority, loopback, node, request, target};
use crate::*;

const HOUR_MS: i64 = 3_600_000;

async fn serve(env: &Env, own: &ClientIdentity) -> Server {
    serve_with(env, own, TestService::new()).await
}

async fn serve_with(env: &Env, own: &ClientIdentity, service: Arc<TestService>) -> Server {
    Server::start(env, loopback(), own, service).await.unwrap()
}

fn client(env: &Env, own: &ClientIdentity) -> Client {
    Client::new(env, own, ClientConfig::default()).unwrap()
}

/// Real sockets with a controlled clock that starts at the real time.
fn env() -> Env {
    let env = Env { clock: Env::simulated(0).clock, ..Env::real() };
    env.clock.jump(Env::real().clock.wall().0 as i64 - env.clock.wall().0 as i64);
    env
}

#[tokio::test]
async fn a_revoked_peer_is_disconnected_and_notified_at_once() {
    let (env, ours) = (Env::real(), authority(1));
    let (own, service) = (ClientIdentity::from(&node(&ours, 1)), TestService::new());
    let server = serve_with(&env, &own, service.clone()).await;
    for (transport, id) in Transport::ALL.into_iter().zip(2..) {
        let (eve, other) = (node(&ours, id), client(&env, &ClientIdentity::from(&node(&ours, 9))));
        let caller = Arc::new(client(&env, &ClientIdentity::from(&eve)));
        let to = target(&server, transport);
        for client in [&*caller, &other] {
            client.call(&to, request(ECHO, b"", ""), LONG).await.unwrap();
        }
        let shared_caller = caller.clone();
        let waiting =
            env::task::spawn(async move { shared_caller.call(&to, request(WAIT, b"", ""), LONG).await });
        service.started.notified().await;
        own.refuse(BTreeSet::from([eve.serial()]));
        let error = waiting.await.unwrap().unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Unavailable, "{transport}: the request may have run: {error}");
        let error = caller.call(&to, request(ECHO, b"", ""), LONG).await.unwrap_err();
        assert!(error.kind() == ErrorKind::Denied, "{transport}: {error}");
        assert!(error.message().contains("it was revoked; ask an administrator"), "{transport}: {error}");
        other.call(&to, request(ECHO, b"", ""), LONG).await.unwrap();
    }
}

#[tokio::test]
async fn a_revoked_server_is_not_trusted() {
    let (env, ours) = (Env::real(), authority(1));
    let eve = node(&ours, 1);
    let server = serve(&env, &ClientIdentity::from(&eve)).await;
    let own = ClientIdentity::from(&node(&ours, 2));
    own.refuse(BTreeSet::from([eve.serial()]));
    for transport in Transport::ALL {
        let error = client(&env, &own).call(&target(&server, transport), request(ECHO, b"", ""), LONG).await;
        let error = error.unwrap_err();
        assert!(
            error.kind() == ErrorKind::Denied && error.message().contains("node/1 was revoked"),
            "{error}"
        );
    }
}

/// Existing connections continue, new ones use the new credentials, and no request fails.
#[tokio::test]
async fn credentials_are_renewed_while_they_are_used() {
    let (env, ours) = (env(), authority(1));
    let issue = |id, serial| {
        let expires = env.clock.wall().plus(HOUR_MS as u64);
        ours.issue_on(&Terms { identity: Identity::Node(NodeId(id)), serial: Serial(serial), expires }, &env)
            .unwrap()
    };
    let (one, two) = (ClientIdentity::from(&issue(1, 1)), ClientIdentity::from(&issue(2, 2)));
    let (server, caller) = (serve(&env, &one).await, client(&env, &two));
    let ask = async |caller: &Client, transport| {
        caller.call(&target(&server, transport), request(ECHO, b"", ""), LONG).await
    };
    for transport in Transport::ALL {
        ask(&caller, transport).await.unwrap();
    }
    env.clock.jump(HOUR_MS * 3 / 4);
    let renewed = (issue(1, 3), issue(2, 4));
    env.clock.jump(HOUR_MS / 2);
    for transport in Transport::ALL {
        let error = ask(&client(&env, &two), transport).await.unwrap_err();
        assert!(error.message().contains("has expired"), "{error}");
    }
    one.renew(&renewed.0).unwrap();
    for transport in Transport::ALL {
        let error = ask(&client(&env, &two), transport).await.unwrap_err();
        assert!(error.message().contains("refuses our certificate: it has expired"), "{error}");
    }
    two.renew(&renewed.1).unwrap();
    for transport in Transport::ALL {
        ask(&client(&env, &two), transport).await.unwrap();
        ask(&caller, transport).await.unwrap();
    }
}

/// The clock was ahead when they were signed, or is behind now.
#[tokio::test]
async fn future_dated_credentials_are_accepted() {
    const YEAR_MS: i64 = 365 * 24 * HOUR_MS;
    let (env, ours) = (env(), authority(1));
    let issue = |id| {
        let expires = env.clock.wall().plus(HOUR_MS as u64);
        let identity = Identity::Node(NodeId(id));
        ours.issue_on(&Terms { identity, serial: Serial(id), expires }, &env).unwrap()
    };
    env.clock.jump(YEAR_MS);
    let [early, caller] = [1, 2].map(issue);
    env.clock.jump(-YEAR_MS);
    let server = serve(&env, &ClientIdentity::from(&early)).await;
    let ask = async |own: &Credentials, transport| {
        let caller = client(&env, &ClientIdentity::from(own));
        caller.call(&target(&server, transport), request(ECHO, b"", ""), LONG).await
    };
    for transport in Transport::ALL {
        ask(&caller, transport).await.unwrap();
        ask(&issue(3), transport).await.unwrap();
    }
    // They still expire.
    env.clock.jump(YEAR_MS + 2 * HOUR_MS);
    for transport in Transport::ALL {
        let error = ask(&caller, transport).await.unwrap_err();
        assert!(error.message().contains("has expired"), "{error}");
    }
}

#[test]
fn renewal_cannot_change_the_identity() {
    let (ours, impostor) = (authority(1), authority(1));
    let own = ClientIdentity::from(&node(&ours, 1));
    own.renew(&node(&ours, 1)).unwrap();
    for other in [node(&ours, 2), node(&impostor, 1)] {
        assert_eq!(own.renew(&other).unwrap_err().kind(), ErrorKind::Invalid);
    }
    assert!(ClientIdentity::anonymous(ours.trust()).renew(&node(&ours, 1)).is_err());
}
