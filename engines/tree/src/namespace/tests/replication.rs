//! The content that is left to copy to a second region.

use proto::catalog::name_slot;
use proto::command::{LEVEL_REGIONS, Logged};
use proto::replication::{ContentCursor, ContentPolicy, Copies, ReplicationChange};
use types::Scope;

use super::references::chunked;
use super::*;

fn with_policy(policy: ContentPolicy) -> (Bench, NamespaceId) {
    let mut bench = Bench::new();
    bench.apply_bytes(&Logged::set_level(LEVEL_REGIONS)).unwrap();
    bench.ok(chunked("/old", [1, 2], 0));
    let id = question("/").view.namespace;
    change(&mut bench, id, ReplicationChange::SetPolicy(policy));
    bench.ok(mkdir("/d"));
    bench.ok(chunked("/d/new", [3, 4], 0));
    (bench, id)
}

fn change(bench: &mut Bench, id: NamespaceId, change: ReplicationChange) {
    bench.ask::<()>(NamespaceCommand::Replication(id, change)).unwrap();
}

/// The paths of the versions with chunks after a namespace's cursor.
fn pending(bench: &Bench, id: NamespaceId) -> Vec<String> {
    let mut from = lag(&bench.kv, id).unwrap().unwrap().replication.cursor.map(ContentCursor::Journal);
    let mut paths = Vec::new();
    while let Some(page) = content_page(&bench.kv, id, from).unwrap() {
        let rows = page.rows.iter().filter(|(_, found)| !found.chunks.is_empty());
        paths.extend(rows.map(|(key, _)| path_of_row(&bench.kv, key).unwrap().unwrap_or("(trash)".into())));
        from = Some(page.next);
    }
    paths
}

#[test]
fn home_first_names_later_writes_by_their_current_path() {
    let (mut bench, id) = with_policy(ContentPolicy::HomeFirst);
    bench.ok(mv("/d", "/e"));
    assert_eq!(pending(&bench, id), ["/e/new"]);
    let head = bench.digest().seq;
    change(&mut bench, id, ReplicationChange::Advance(head));
    assert!(pending(&bench, id).is_empty());
}

#[test]
fn a_stronger_policy_covers_all_content_before_the_lag_ends() {
    let (mut bench, id) = with_policy(ContentPolicy::OneRegion);
    bench.ok(rm("/d", true));
    change(&mut bench, id, ReplicationChange::SetPolicy(ContentPolicy::RegionSafe));
    assert_eq!(pending(&bench, id), ["/old", "(trash)"]);
    let head = bench.digest().seq;
    change(&mut bench, id, ReplicationChange::Settle(head));
    assert_eq!(list_lag(&bench.kv, None), Ok(Vec::new()));
}

#[test]
fn a_write_that_races_with_a_stronger_policy_is_still_copied() {
    let (mut bench, id) = with_policy(ContentPolicy::HomeFirst);
    let head = bench.digest().seq;
    change(&mut bench, id, ReplicationChange::SetPolicy(ContentPolicy::RegionSafe));
    change(&mut bench, id, ReplicationChange::Advance(head));
    bench.ok(chunked("/late", [5, 6], 0));
    assert_eq!(pending(&bench, id), ["/late"]);
}

#[test]
fn a_split_inherits_the_policy_and_is_audited_by_its_own() {
    let (mut bench, id) = with_policy(ContentPolicy::OneRegion);
    let child = bench.one(Op::Split { path: p("/d"), expect: Expect::Any }).unwrap().namespace.unwrap();
    assert_eq!(pending(&bench, child), ["/new"]);
    change(&mut bench, child, ReplicationChange::SetPolicy(ContentPolicy::HomeFirst));
    let (needs, next) = audit_page(&bench.kv, Default::default(), id.slot()).unwrap();
    let chunks =
        |copies| Vec::from_iter(needs[&(copies, [Scope::FIRST].into())].chunks.iter().map(|id| id.0[0]));
    assert_eq!((chunks(Copies::One), chunks(Copies::Two), next), (vec![1, 2], vec![3, 4], None));
}

#[test]
fn tenants_that_share_a_slot_are_told_apart_except_in_the_trash() {
    let (mut bench, id) = with_policy(ContentPolicy::RegionSafe);
    let mut names = (0..).map(|number| NamespaceName::parse(&format!("other{number}")).unwrap());
    let name = names.find(|name| name_slot(name) == id.slot()).unwrap();
    bench
        .ask::<NamespaceId>(NamespaceCommand::Create { name, owner: "admin/bob".into(), tenant: TenantId(7) })
        .unwrap();
    bench.ok(rm("/old", false));
    let (needs, _) = audit_page(&bench.kv, Default::default(), id.slot()).unwrap();
    let chunks = |scopes| Vec::from_iter(needs[&(Copies::Two, scopes)].chunks.iter().map(|id| id.0[0]));
    assert_eq!(chunks([Scope::FIRST].into()), [3, 4]);
    assert_eq!(chunks([Scope::FIRST, Scope(7)].into()), [1, 2]);
}
