//! Golden row encodings of the root partition.
#![cfg(test)]

use std::collections::BTreeMap;
use std::net::SocketAddr;

use bytes::Bytes;
use expect_test::expect;
use placement::{PgSlot, SlotState, Table};
use proptest::prelude::*;
use proto::certificates::Grant;
use proto::gc::{GcCycle, GcHaste, GcLedger, GcTally};
use proto::keys::{KeyMaterial, KeyRing, RingKey, TenantKey};
use proto::layout::{ClusterLayout, Exclusions};
use proto::map::{ClusterMap, DiskInfo, DiskState, NodeInfo, Partition, PartitionKind, Role, StoreInfo};
use proto::regions::RegionChange;
use proto::retention::Retention;
use proto::revocations::{About, Revocation};
use proto::slots::SlotMap;
use types::{
    ClusterId, DiskId, DiskUuid, Epoch, GcEpoch, GroupName, Identity, KeyId, Millis, NodeId, PartitionId,
    Profile, RegionId, ReplicaId, RevocationId, Serial, StoreUuid, TenantId,
};

use super::RootMachine;
use super::row::{
    self, CertificateRow, RevocationRow, RevocationsRow, RevokedRow, SealedSecrets, TokenRow, TokenUse,
};
use crate::golden::{self, GoldenRow, row};

const HASH: [u8; 32] = [0xaa; 32];

fn ledger() -> GcLedger {
    let cycle = GcCycle { cycle: GcEpoch(7), ended: Millis(300), tally: GcTally::default() };
    let wanted = Some(GcHaste { without_grace: true, force: false });
    GcLedger { is_paused: true, wanted, excess: 301, cycles: vec![cycle], released: 302, abandoned: 303 }
}

/// Two nodes, of which one has a disk and no metadata, and a group that is moving to another disk.
fn map() -> ClusterMap {
    let node = |zone: &str, port: u16, roles: &[Role], store| NodeInfo {
        zone: zone.into(),
        native: SocketAddr::from(([127, 0, 0, 1], port)),
        control: SocketAddr::from(([0; 16], port + 1)),
        roles: roles.to_vec(),
        up: true,
        confirmed: false,
        store,
    };
    let store = StoreInfo { uuid: StoreUuid([0xbb; 16]), number: 3 };
    let disk = DiskInfo {
        node: NodeId(2),
        uuid: DiskUuid([0xbb; 16]),
        capacity: 300,
        state: DiskState::ReadOnly,
        is_out: true,
    };
    let moving = PgSlot {
        disk: DiskId(2),
        state: SlotState::Syncing,
        previous: Some(DiskId(1)),
        returns: true,
        since: Epoch(4),
    };
    let kinds = [PartitionKind::Root, PartitionKind::Tree, PartitionKind::Index, PartitionKind::Index];
    let partition = |(id, kind)| Partition { id: PartitionId(id), kind, voters: vec![NodeId(1)] };
    ClusterMap {
        cluster: ClusterId([0xbb; 16]),
        epoch: Epoch(300),
        gc_epoch: GcEpoch(4),
        profile: Profile { k: 1, m: 1 },
        pg_count: 1,
        nodes: BTreeMap::from([
            (NodeId(1), node("a", 1, &[Role::Meta, Role::Block], Some(store))),
            (NodeId(2), node("b", 3, &[Role::Block], None)),
        ]),
        disks: BTreeMap::from([(DiskId(1), disk)]),
        table: Some(Table { pgs: vec![vec![PgSlot::serving(DiskId(1)), moving]] }),
        relaxed_count: 5,
        regions: Default::default(),
        partitions: (0..).zip(kinds).map(partition).collect(),
        tree: SlotMap::shared_out(&[PartitionId(1)]),
        index: SlotMap::shared_out(&[PartitionId(2), PartitionId(3)]),
    }
}

fn regional_map() -> ClusterMap {
    let mut map = map();
    for change in [
        RegionChange::Add { name: "e".into(), first: Some("u".into()) },
        RegionChange::CreateIndex(RegionId(1), ReplicaId::new(NodeId(1), 1)),
        RegionChange::SetRoundTrips(RegionId(1), [(RegionId(0), 140)].into()),
        RegionChange::SetHomes([(PartitionId(1), RegionId(1))].into()),
    ] {
        super::change_regions(&mut map, &change).unwrap();
    }
    map
}

fn layout() -> ClusterLayout {
    let staged = Exclusions { disks: [DiskId(1)].into(), nodes: [NodeId(2)].into(), holds_new_disks: true };
    ClusterLayout { version: 300, applied: Exclusions::default(), staged }
}

fn ring() -> KeyRing {
    let key = |id, material| TenantKey { id: KeyId(id), tenant: TenantId(7), created: Millis(8), material };
    KeyRing {
        version: 300,
        key_count: 3,
        ring_key: RingKey { id: KeyId(1), created: Millis(9), sealed: Bytes::from_static(b"ring") },
        tenant_keys: vec![
            key(2, KeyMaterial::Destroyed(Millis(10))),
            key(3, KeyMaterial::Sealed(Bytes::from_static(b"key"))),
        ],
    }
}

fn rows() -> Vec<GoldenRow> {
    let token = TokenRow {
        grant: Grant::Join(Role::Block),
        uses: 300,
        expires: Millis(5),
        used: vec![TokenUse { request: HASH, node: NodeId(6), certificate: Serial(7) }],
    };
    let renew = TokenRow { grant: Grant::Renew(NodeId(300)), used: Vec::new(), ..token.clone() };
    let certificate =
        |identity| CertificateRow { identity, request: HASH, issued: Millis(300), expires: Millis(7) };
    let certificate_key = row::certificate_key(Serial(0x0102));
    let design = About::Group(TenantId(7), GroupName::parse("design").unwrap());
    let revocation = Revocation { about: design, partition: PartitionId(2), index: 300 };
    vec![
        row(
            "notice",
            row::revocation_key(RevocationId(0x0102)),
            &RevocationRow { time: Millis(300), revocation },
        ),
        row(
            "notices",
            row::REVOCATION_BOUNDS,
            &RevocationsRow { floor: RevocationId(1), newest: RevocationId(300) },
        ),
        row("map", row::MAP, &map()),
        row("map without disks", row::MAP, &ClusterMap { table: None, disks: BTreeMap::new(), ..map() }),
        row("map with regions", row::MAP, &regional_map()),
        row("layout", row::LAYOUT, &layout()),
        row("secrets", row::SECRETS, &SealedSecrets(Bytes::from_static(b"sealed"))),
        row("key ring", row::KEY_RING, &ring()),
        row("token to join", row::token_key(&HASH), &token),
        row("token to renew", row::token_key(&HASH), &renew),
        row("node", certificate_key.clone(), &certificate(Identity::Node(NodeId(300)))),
        row("admin", certificate_key.clone(), &certificate(Identity::Admin("a".into()))),
        row("user", certificate_key.clone(), &certificate(Identity::User("b".into()))),
        row("nobody", certificate_key, &certificate(Identity::Anonymous)),
        row("revoked", row::REVOKED, &RevokedRow(BTreeMap::from([(Serial(300), Millis(7))]))),
        row("policy", row::RETENTION, &Retention { trash_ms: None, ..Retention::default() }),
        row("garbage collection", row::GC_LEDGER, &ledger()),
        row(
            "unclaimed",
            row::UNCLAIMED,
            &row::UnclaimedRow { nodes: vec![(2, 300)], disks: vec![(3, 3), (5, 6)] },
        ),
        row("nodes", row::NODE_COUNT, &300u64),
        row("disks", row::DISK_COUNT, &2u64),
        row("certificates", row::CERTIFICATE_COUNT, &3u64),
        row("changes of revoked", row::REVOKED_VERSION, &4u64),
    ]
}

#[test]
fn root_rows_are_frozen() {
    golden::check::<RootMachine>(
        &rows(),
        expect![[r#"
            notice: 6e0000000000000102 = 010100ac0202070664657369676e02ac02
            notices: 70 = 01010001ac02
            map: 6d = 01010010(id)ac020401010102010161007f0000010101000000000000000000000000000000000202000101000110(id)03020162007f00000103010000000000000000000000000000000004010101000001010210(id)ac0204010101020100000000020101010104050400000101010101010202010103020101010001020002804003
            map without disks: 6d = 01010010(id)ac020401010102010161007f0000010101000000000000000000000000000000000202000101000110(id)03020162007f0000010301000000000000000000000000000000000401010100000000050400000101010101010202010103020101010001020002804003
            map with regions: 6d = 01010010(id)ac020401010102010161007f0000010101000000000000000000000000000000000202000101000110(id)03020162007f00000103010000000000000000000000000000000004010101000001010210(id)ac02040100000600000101010101010202010103020101040201010502010101000100020001750000010102010000000002010101010405020002804003000101650001008c01000002000480400501818004020601010100010000
            layout: 6c = 010100ac020000000101010201
            secrets: 62 = 010100067365616c6564
            key ring: 6b = 010100ac020301090472696e6702020708010a03070800036b6579
            token to join: 74(hash) = 0101000001ac020501(hash)0607
            token to renew: 74(hash) = 01010001ac02ac020500
            node: 690000000000000102 = 01010000ac02(hash)ac0207
            admin: 690000000000000102 = 010100010161(hash)ac0207
            user: 690000000000000102 = 010100020162(hash)ac0207
            nobody: 690000000000000102 = 01010003(hash)ac0207
            revoked: 72 = 01010001ac0207
            policy: 68 = 01010080b899298088b2a00280b0f1fb1c80d8c4bd750a00
            garbage collection: 67 = 01010001010100ad020107ac020000000000000000ae02af02
            unclaimed: 75 = 0101000102ac020203030506
            nodes: 636e = 010100ac02
            disks: 6364 = 01010002
            certificates: 6369 = 01010003
            changes of revoked: 6372 = 01010004
        "#]],
    );
}

proptest! {
    #[test]
    fn damaged_root_rows_are_handled_safely(damage in golden::damage()) {
        golden::check_corruption::<RootMachine>(&rows(), &damage);
    }
}
