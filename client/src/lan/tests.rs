//! Runs peers on loopback, with tickets made directly from a cluster secret.

use env::testing::{TempDir, temp_dir};
use proto::seal::ClusterSecret;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use types::{Millis, NamespaceId, Scope};

use super::*;
use crate::limits::LAN_BYPASS_TIME;

const CONTENT: &[u8] = b"the content of one chunk, which nobody else may see";

/// Access confirmed by the cluster with this secret. With 0, the cluster refuses.
fn access(secret: u8) -> ChunkAccess {
    let (id, namespace) = (chunk::chunk_id(CONTENT), NamespaceId(7));
    let ticket = move |challenge| match secret {
        0 => Err(Error::denied("no access")),
        _ => Ok(ClusterSecret::first([secret; 32]).edge_ticket(
            &challenge,
            namespace,
            &id.within(Scope::default()),
            Millis(0),
        )),
    };
    ChunkAccess {
        id,
        namespace,
        exchange: Arc::new(move |challenge| Box::pin(std::future::ready(ticket(challenge)))),
    }
}

/// A peer with `bytes` on offer as the chunk. It has a configured peer, so that it sends no beacons.
async fn holder(access: ChunkAccess, bytes: &[u8]) -> (LanPeers, TempDir) {
    let (dir, listen) = (temp_dir(), SocketAddr::from((Ipv4Addr::LOCALHOST, 0)));
    let config = LanConfig { listen, peers: vec![listen], authority: String::new(), dir: dir.join("lan") };
    let peer = LanPeers::start(&Env::real(), config).await.unwrap();
    peer.shared.cache.put(access, bytes);
    (peer, dir)
}

async fn fetch(peer: &LanPeers, access: ChunkAccess) -> Result<Option<Bytes>> {
    match wire::ask(peer.address(), &access).await? {
        Some(offer) => wire::receive(offer, &access).await,
        None => Ok(None),
    }
}

#[tokio::test]
async fn a_chunk_transfers_only_while_both_peers_have_access() {
    for (holds, reads, passes) in [(1, 1, true), (1, 2, false), (1, 0, false), (0, 1, false)] {
        let (peer, _dir) = holder(access(holds), CONTENT).await;
        let got = fetch(&peer, access(reads)).await.unwrap();
        assert_eq!(got.as_deref(), passes.then_some(CONTENT), "{holds} {reads}");
    }
    let (peer, _dir) = holder(access(1), CONTENT).await;
    assert_eq!(fetch(&peer, ChunkAccess { namespace: NamespaceId(8), ..access(1) }).await, Ok(None));
}

#[tokio::test]
async fn the_payload_is_encrypted_and_a_proof_works_once() {
    let ((peer, _dir), access) = (holder(access(1), CONTENT).await, access(1));
    let (mut proof, mut answers) = (None, Vec::new());
    for _ in 0..2 {
        let (mut stream, nonce) = wire::ask(peer.address(), &access).await.unwrap().unwrap();
        stream.write_all(proof.get_or_insert(access.secrets(nonce).await.unwrap().0)).await.unwrap();
        let mut answer = Vec::new();
        stream.read_to_end(&mut answer).await.unwrap();
        answers.push(answer);
    }
    assert!(answers[0].len() > CONTENT.len() && !answers[0].windows(8).any(|part| CONTENT.starts_with(part)));
    assert_eq!(answers[1], b"");
}

#[tokio::test]
async fn wrong_bytes_send_the_reader_to_the_cluster() {
    let (bad, _dir) = holder(access(1), b"other bytes").await;
    let (reader, _own) = holder(access(1), CONTENT).await;
    *reader.shared.roster() = PeerRoster::new(&[bad.address()]);
    let read = reader.read(access(1), async { Ok(Bytes::from_static(CONTENT)) }).await;
    assert_eq!((read.unwrap().as_ref(), reader.received_bytes()), (CONTENT, 0));
    assert_eq!(reader.shared.roster().usable(now()), []);
}

#[tokio::test]
async fn the_roster_is_bounded_and_forgets() {
    let (start, mut roster) = (now(), PeerRoster::new(&[]));
    let peer = |port| SocketAddr::from((Ipv4Addr::LOCALHOST, port));
    assert_eq!((1..100).filter(|port| roster.record_beacon(peer(*port), start)).count(), LAN_PEER_COUNT_MAX);
    assert!(roster.fail(peer(1), start) && roster.fail(peer(2), start) && !roster.fail(peer(2), start));
    assert!(roster.record_beacon(peer(100), start) && !roster.record_beacon(peer(100), start));
    let counts =
        [start, start + LAN_BYPASS_TIME, start + 3 * LAN_BEACON_PERIOD].map(|at| roster.usable(at).len());
    assert_eq!(counts, [LAN_PEER_COUNT_MAX - 1, LAN_PEER_COUNT_MAX, 0]);
}

#[tokio::test]
async fn lan_messages_are_frozen() {
    let (beacon, (proof, key)) =
        (wire::beacon("authority", [1; 16]), access(1).secrets([2; 16]).await.unwrap());
    let all = [beacon, access(1).tag(), proof, key.secret].map(types::hex).join("\n");
    expect_test::expect![[r#"
        010101010101010101010101010101017e83b66b4f444b4d8c4e3c449915a4ba
        3e968e6da5b7c265d6af512d694b435379c843df182797dbd2ed2f15a2cd8654
        fc11cacfe7b8392c00d97e72f7f17f7e72a92bc4874aacaac3250b85bc4c3803
        20fc9107e5b8288be4033f23ba2402fce7738cf857508a0a4a304f35e651163c"#]]
    .assert_eq(&all);
    assert!(wire::is_beacon("authority", &beacon));
    assert!(!wire::is_beacon("another", &beacon) && !wire::is_beacon("authority", &beacon[..31]));
}
