//! Announcements of running uploads.

use futures::future::join;
use proto::namespace::PullJournal;
use proto::notices::{NoticeCursor, WatchFolder};
use proto::seal::Receipt;
use proto::streaming::{AnnounceChunks, FollowJournal, ListAnnounced, RunningUpload};
use types::{ChunkId, ErrorKind, GcEpoch, Generation, Scope, Seq};

use super::fixtures::{ANN_HOME, SECRET, ann, p, refused, sleep_ms};
use super::world::World;

const CHUNK: ChunkId = ChunkId([1; 32]);
const LIST: ListAnnounced = ListAnnounced { namespace: ANN_HOME, upload: 7, first: 0 };

pub fn announcement(first: u64, chunks: Vec<(u64, ChunkId, Receipt)>) -> AnnounceChunks {
    let upload = RunningUpload { id: 7, path: p("/film"), size: 1000 };
    AnnounceChunks { namespace: ANN_HOME, upload, first, chunks, is_last: false }
}

pub fn follow(wait_ms: u32, known: Vec<u64>) -> FollowJournal {
    FollowJournal { pull: PullJournal { namespace: ANN_HOME, after: Seq(0), limit: 9, wait_ms }, known }
}

fn watch(follow: FollowJournal, seen: NoticeCursor) -> WatchFolder {
    WatchFolder { follow, top: None, seen, applied: None }
}

fn receipt(scope: Scope) -> Receipt {
    SECRET.receipt(&CHUNK.within(scope), Generation::new(GcEpoch(0), 1), GcEpoch(0), 100)
}

#[tokio::test(start_paused = true)]
async fn an_upload_ends_a_poll_once_and_only_for_those_who_asked() {
    let world = World::one().await;
    let (start, new, knowing) = (env::time::now(), follow(9000, Vec::new()), follow(9000, vec![7]));
    let seconds = || start.elapsed().as_secs();
    let announce = async {
        sleep_ms(1000).await;
        world.ask(1, &ann(), &announcement(0, vec![(200, CHUNK, receipt(Scope::FIRST))])).await.unwrap();
    };
    let poll = async |follow: &FollowJournal| {
        let seen = world
            .ask(1, &ann(), &watch(self::follow(0, Vec::new()), Default::default()))
            .await
            .unwrap()
            .notices
            .seen;
        (world.ask(1, &ann(), &watch(follow.clone(), seen)).await.unwrap().journal.uploads.len(), seconds())
    };
    let older = async { (world.ask(1, &ann(), &new.pull).await.unwrap().records.len(), seconds()) };
    let (polls, ()) = join(futures::future::join3(poll(&new), poll(&knowing), older), announce).await;
    assert_eq!(polls, ((1, 1), (1, 9), (0, 9)));

    let listed = world.ask(1, &ann(), &LIST).await.unwrap();
    let [(200, chunk, ticket)] = listed.chunks[..] else { panic!("{listed:?}") };
    assert_eq!((chunk.id, chunk.size, ticket.namespace, listed.next), (CHUNK, 100, ANN_HOME, 1));
    world.ask(1, &ann(), &AnnounceChunks { is_last: true, ..announcement(1, Vec::new()) }).await.unwrap();
    refused(world.ask(1, &ann(), &LIST).await, ErrorKind::NotFound, "ended");
}

/// I-AUTH: a leaked chunk id must not turn into a ticket.
#[tokio::test(start_paused = true)]
async fn only_a_chunk_with_its_own_receipt_can_be_announced() {
    let world = World::one().await;
    for (id, scope) in [(ChunkId([2; 32]), Scope::FIRST), (CHUNK, Scope(2))] {
        let announced = world.ask(1, &ann(), &announcement(0, vec![(0, id, receipt(scope))])).await;
        refused(announced, ErrorKind::Denied, "was not made by this cluster");
    }
    refused(world.ask(1, &ann(), &LIST).await, ErrorKind::NotFound, "ended");
}
