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
        replication("settle", ReplicationChange::Settle(Seq(300))),
        hex("replication", &Replication { policy: ContentPolicy::HomeFirst, cursor: Some(Seq(300)) }),
        hex("grant", &Grant::JoinRegion(crate::map::Role::Block, REGION)),
    ];
    expect![[r#"
        add 0101080000000100010b070a0001650101750001020005
        index 0101080000000100010b070a0102ac020001020005
        evacuate 0101080000000100010b070a0202010001020005
        remove 0101080000000100010b070a0302010001020005
        audit 0101080000000100010b070a04030102040001020005
        round_trips 0101080000000100010b070a050201018c010001020005
        homes 0101080000000100010b070a060103020001020005
        stage 0101080000000100010b070b03000000000001020005
        apply 0101080000000100010b070b0301010001020005
        policy 01010800000001000109ac020002
        advance 01010800000001000109ac0201ac02
        settle 01010800000001000109ac0202ac02
        replication 01000101ac02
        grant 0100020102
    "#]]
    .assert_eq(&lines.concat());
}

#[test]
fn a_receipt_cannot_claim_other_regions() {
    let (secret, chunk) = (ClusterSecret::first([1; 32]), CHUNK.within(SCOPE));
    let plain = secret.receipt(&chunk, Generation(3), GcEpoch(1), 300);
    let receipt = secret.cover(&chunk, plain, Coverage::of(REGION));
    expect![[r#"
        receipt 01000301ac0201100400ed4197bb63706401410fb8fe092f
    "#]]
    .assert_eq(&hex("receipt", &receipt));
    assert_eq!(secret.check_receipt(&chunk, &plain), Ok(Coverage::of(RegionId(0))));
    assert_eq!(secret.check_receipt(&chunk, &receipt), Ok(Coverage::of(REGION)));
    for bit in 0..16 {
        let mut bytes = crate::encode_plain(&receipt);
        let coverage = bytes.len() - 16;
        bytes[coverage + bit / 8] ^= 1 << (bit % 8);
        assert!(secret.check_receipt(&chunk, &crate::decode_plain(&bytes).unwrap()).is_err(), "{bit}");
    }
}
