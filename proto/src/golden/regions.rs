//! Golden bytes of the commands, rows and receipts for regions and layouts.

use types::{Epoch, NamespaceId, PartitionId, RegionId, ReplicaId, Seq};

use super::*;
use crate::certificates::Grant;
use crate::command::{ChangeMap, MapChange, Placed};
use crate::layout::{Exclusions, LayoutChange};
use crate::regions::{CopyAudit, RegionChange};
use crate::replication::{ContentPolicy, Coverage, Replication, ReplicationChange};

const REGION: RegionId = RegionId(2);

#[test]
fn region_commands_are_frozen() {
    let map = |name, change| {
        let placed = [(REGION, Placed { table: Default::default(), relaxed_count: 5 })].into();
        command(
            name,
            RootCommand::ChangeRegionalMap(
                Box::new(ChangeMap { base: Epoch(7), change, placed: None }),
                placed,
            ),
        )
    };
    let regions = |name, change| map(name, MapChange::Regions(change));
    let replication = |name, change| command(name, NamespaceCommand::Replication(NamespaceId(300), change));
    let lines = [
        regions("add", RegionChange::Add { name: "e".into(), first: Some("u".into()) }),
        regions("index", RegionChange::CreateIndex(REGION, ReplicaId(300))),
        regions("evacuate", RegionChange::SetEvacuating(REGION, true)),
        regions("remove", RegionChange::Remove { region: REGION, force: true }),
        regions("audit", RegionChange::FinishAudit(3, CopyAudit { regions: [REGION].into(), missing: 4 })),
        regions("round_trips", RegionChange::SetRoundTrips(REGION, [(RegionId(1), 140)].into())),
        regions("homes", RegionChange::SetHomes([(PartitionId(3), REGION)].into())),
        map("stage", MapChange::Layout(3, LayoutChange::Stage(Exclusions::default()))),
        map("apply", MapChange::Layout(3, LayoutChange::Apply { force: true })),
        replication("policy", ReplicationChange::SetPolicy(ContentPolicy::OneRegion)),
        replication("advance", ReplicationChange::Advance(Seq(300))),
        hex("replication", &Replication { policy: ContentPolicy::HomeFirst, cursor: Some(Seq(300)) }),
        hex("grant", &Grant::JoinRegion(crate::map::Role::Block, REGION)),
    ];
    expect![[""]].assert_eq(&lines.concat());
}

#[test]
fn a_receipt_cannot_claim_other_regions() {
    let (secret, chunk) = (ClusterSecret::first([1; 32]), CHUNK.within(SCOPE));
    let plain = secret.receipt(&chunk, Generation(3), GcEpoch(1), 300);
    let receipt = secret.cover(&chunk, plain, Coverage::of(REGION));
    expect![[""]].assert_eq(&hex("receipt", &receipt));
    assert_eq!(secret.check_receipt(&chunk, &plain), Ok(Coverage::of(RegionId(0))));
    assert_eq!(secret.check_receipt(&chunk, &receipt), Ok(Coverage::of(REGION)));
    for bit in 0..16 {
        let mut bytes = crate::encode_plain(&receipt);
        let coverage = bytes.len() - 16;
        bytes[coverage + bit / 8] ^= 1 << (bit % 8);
        assert!(secret.check_receipt(&chunk, &crate::decode_plain(&bytes).unwrap()).is_err(), "{bit}");
    }
}
