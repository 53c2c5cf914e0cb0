//! Requests that cannot be decoded, or that name no method of a metaserver.

use bytes::Bytes;
use net::Request;
use proto::Method;
use types::ErrorKind;

use super::fixtures::{node, refused};
use super::samples::sample_requests;
use super::world::World;

#[tokio::test(start_paused = true)]
async fn undecodable_requests_are_invalid() {
    let world = World::one().await;
    let before = world.state(1);
    for good in sample_requests(&world).await {
        let valid = if good.header.is_empty() { &good.body } else { &good.header };
        let longer = [&valid[..], b"x"].concat();
        let newer = [&[valid[0] + 1], &valid[1..]].concat();
        for bad in [b"".to_vec(), b"\xff\xff".to_vec(), valid[..valid.len() - 1].to_vec(), longer, newer] {
            let bad = Bytes::from(bad);
            let request = Request { method: good.method, header: bad.clone(), body: bad.clone() };
            let error = world.send(1, &node(1), request).await.unwrap_err();
            assert_eq!(error.kind(), ErrorKind::Invalid, "{} {bad:?}: {error}", good.method);
        }
    }
    assert_ne!(before, world.state(1), "creating the sample requests' token is a write");
}

#[tokio::test(start_paused = true)]
async fn foreign_and_unknown_methods_are_invalid() {
    let world = World::one().await;
    let strange =
        [0, 99, u16::MAX, Method::FetchMap as u16, Method::PutChunk as u16, Method::GetShard as u16];
    for method in strange {
        let request = Request { method, ..Request::default() };
        refused(world.send(1, &node(1), request).await, ErrorKind::Invalid, "does not serve method");
    }
}
