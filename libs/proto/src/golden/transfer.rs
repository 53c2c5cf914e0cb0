//! Golden encodings of patches, batched opens and download grants.

use super::*;
use crate::transfer::*;

#[test]
fn transfer_requests_are_frozen() {
    let ticket = ClusterSecret::first([1; 32]).ticket("r", NamespaceId(2), &CHUNK.within(SCOPE), Millis(3));
    let (chunk, kind, block_size) = (TicketedChunk { id: CHUNK, ticket }, ChunkKind::ManifestNode, 256);
    let view = View { namespace: NamespaceId(2), freshness: Freshness::Linearizable };
    let (bases, receipts) = (vec![chunk], vec![None]);
    let lines = [
        hex("open", &OpenFiles { view, files: vec![(InodeId(4), VersionId(5))] }),
        hex("sign", &SignChunk { chunk, block_size }),
        hex(
            "patch",
            &PatchChunk {
                scope: SCOPE,
                id: CHUNK,
                kind,
                is_local: true,
                bases,
                block_size,
                receipts,
                namespace: None,
            },
        ),
        hex("delta", &GetDelta { chunk, kind, block_size: Some(block_size) }),
        hex("tickets", &IssueTickets { node: chunk, first: 6, count: 7 }),
        hex("schedule", &ScheduleDownload { chunk, size: 8, is_in_use: true }),
        hex("grants", &[DownloadGrant::StartIn(9), DownloadGrant::AskAgainIn(10)]),
    ];
    expect![[r#"
        open 01000200010405
        sign 010020(chunk)0102e0d4030110b388bd2cd5a8f3917e1e27eee0db13678002
        patch 01000120(chunk)01010120(chunk)0102e0d4030110b388bd2cd5a8f3917e1e27eee0db13678002010000
        delta 010020(chunk)0102e0d4030110b388bd2cd5a8f3917e1e27eee0db136701018002
        tickets 010020(chunk)0102e0d4030110b388bd2cd5a8f3917e1e27eee0db13670607
        schedule 010020(chunk)0102e0d4030110b388bd2cd5a8f3917e1e27eee0db13670801
        grants 01000009010a
    "#]]
    .assert_eq(&lines.concat());
}

#[test]
fn streaming_requests_are_frozen() {
    use crate::streaming::*;
    let (secret, namespace, chunk) = (ClusterSecret::first([1; 32]), NamespaceId(2), CHUNK.within(SCOPE));
    let receipt = secret.receipt(&chunk, types::Generation::new(types::GcEpoch(3), 4), types::GcEpoch(3), 5);
    let ticket = secret.ticket("r", namespace, &chunk, Millis(3));
    let upload = RunningUpload { id: 6, path: types::Path::parse("/f").unwrap(), size: 7 };
    let pull = crate::namespace::PullJournal { namespace, after: Seq(8), limit: 9, wait_ms: 10 };
    let page = crate::namespace::JournalPage { records: Vec::new(), head: Seq(8), floor: Seq(1) };
    let (chunks, listed) = (vec![(2, CHUNK, receipt)], chunk::manifest::ChunkRef { id: CHUNK, size: 5 });
    let lines = [
        hex("followed", &JournalNews { page, uploads: vec![upload.clone()] }),
        hex("announce", &AnnounceChunks { namespace, upload, first: 11, chunks, is_last: true }),
        hex("follow", &FollowJournal { pull, known: vec![6] }),
        hex("list", &ListAnnounced { namespace, upload: 6, first: 11 }),
        hex("announced", &Announced { chunks: vec![(2, listed, ticket)], next: 12 }),
    ];
    expect![[r#"
        followed 0100000801010601016607
        announce 01000206010166070b010220(chunk)84808080806003050110d3b25830b765536a25d9e0355ceb5a8601
        follow 01000208090a0106
        list 010002060b
        announced 0100010220(chunk)050102e0d4030110b388bd2cd5a8f3917e1e27eee0db13670c
    "#]]
    .assert_eq(&lines.concat());
}
