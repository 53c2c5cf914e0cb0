//! A change is made once, and each of its attempts learns that it was.

use bytes::Bytes;
use net::Request;
use proto::Call;
use proto::certificates::{ListTokens, RevokeToken};
use types::{ErrorKind, Identity, Result};

use super::fixtures::{admin, ann, refused, token_for};
use super::world::World;
use crate::limits::KEPT_REPLY_TIME;

async fn attempt<Q: Call>(world: &World, who: &Identity, id: u8, question: &Q) -> Result<Q::Answer> {
    world.send(1, who, Request::of(question, Bytes::from(vec![id; 16]))).await?.answer::<Q>()
}

#[tokio::test(start_paused = true)]
async fn a_retry_after_a_lost_reply_succeeds_and_another_request_does_not() {
    let world = World::one().await;
    let revoke = RevokeToken { id: world.ask(1, &admin(), &token_for(1)).await.unwrap().id };
    for _ in 0..2 {
        assert_eq!(attempt(&world, &admin(), 1, &revoke).await, Ok(()));
    }
    refused(attempt(&world, &ann(), 1, &revoke).await, ErrorKind::Denied, "");
    refused(attempt(&world, &admin(), 2, &revoke).await, ErrorKind::NotFound, "");

    env::time::sleep(KEPT_REPLY_TIME).await;
    attempt(&world, &admin(), 3, &token_for(1)).await.unwrap();
    refused(attempt(&world, &admin(), 1, &revoke).await, ErrorKind::NotFound, "");
}

#[tokio::test(start_paused = true)]
async fn a_retry_of_a_slow_attempt_shares_its_reply() {
    let (world, who, create) = (World::one().await, admin(), token_for(1));
    let (first, retry) =
        futures::future::join(attempt(&world, &who, 1, &create), attempt(&world, &who, 1, &create)).await;
    assert_eq!(first.unwrap().id, retry.unwrap().id);
    assert_eq!(world.ask(1, &who, &ListTokens {}).await.unwrap().tokens.len(), 1);
}
