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
            &PatchChunk { scope: SCOPE, id: CHUNK, kind, is_local: true, bases, block_size, receipts },
        ),
        hex("delta", &GetDelta { chunk, kind, block_size: Some(block_size) }),
        hex("tickets", &IssueTickets { node: chunk, first: 6, count: 7 }),
        hex("schedule", &ScheduleDownload { chunk, size: 8, is_in_use: true }),
        hex("grants", &[DownloadGrant::StartIn(9), DownloadGrant::AskAgainIn(10)]),
    ];
    expect![[r#"
        open 01000200010405
        sign 010020(chunk)0102e0d4030110b388bd2cd5a8f3917e1e27eee0db13678002
        patch 01000120(chunk)01010120(chunk)0102e0d4030110b388bd2cd5a8f3917e1e27eee0db136780020100
        delta 010020(chunk)0102e0d4030110b388bd2cd5a8f3917e1e27eee0db136701018002
        tickets 010020(chunk)0102e0d4030110b388bd2cd5a8f3917e1e27eee0db13670607
        schedule 010020(chunk)0102e0d4030110b388bd2cd5a8f3917e1e27eee0db13670801
        grants 01000009010a
    "#]]
    .assert_eq(&lines.concat());
}
