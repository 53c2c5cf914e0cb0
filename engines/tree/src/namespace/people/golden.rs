//! Golden row encodings of profiles, rules, offers and inboxes.
#![cfg(test)]

use expect_test::expect;
use proto::inbox::{InboxState, MailChoice, MailNotice};
use proto::roster::{AccountKind, AccountProfile, DirectoryFeed, DirectorySource, GroupProfile};
use types::{GroupName, Login, Millis, NamespaceId, Principal, TenantId};

use super::key;
use super::row::TenantRow;
use crate::golden::{check, row};
use crate::namespace::NamespaceMachine;
use crate::namespace::row::Pointer;

#[test]
fn organisation_rows_are_frozen() {
    let (ann, group, tenant) =
        (Login::parse("ann").unwrap(), GroupName::parse("g").unwrap(), TenantId::FIRST);
    let (mut profile, mut rules, mut inbox) =
        (AccountProfile::default(), TenantRow::default(), InboxState::default());
    let source = Some(DirectorySource::new(DirectoryFeed::Scim, "i".into()));
    (profile.kind, profile.user_name, profile.source) = (AccountKind::Team, "u".into(), source.clone());
    (profile.default_quota, profile.folder, profile.placed) =
        (Some(2), Some(NamespaceId(3)), vec![NamespaceId(4)]);
    (rules.rules.changed, rules.rules.exempt, rules.removals.count) = (Millis(5), vec![group.clone()], 6);
    (inbox.mail, inbox.digest) =
        (MailChoice::Daily, vec![MailNotice::new(Millis(7), "s".into(), "p".into())]);
    let offer = [&key::offers(tenant, Some(&Principal::User(ann.clone())))[..], &3u64.to_be_bytes()].concat();
    let rows = [
        row("profile", key::of_profile(&ann), &profile),
        row("group", key::of_group_profile(tenant, &group), &GroupProfile::new("l".into(), source)),
        row("tenant", key::of_tenant_row(tenant), &rules),
        row("offer", offer, &Pointer),
        row("inbox", key::of_inbox(&ann), &inbox),
    ];
    check::<NamespaceMachine>(
        &rows,
        expect![[r#"
        profile: 007d22616e6e = 01010001017501010169000000000001020103010400
        group: 30ac27000000010067 = 010100016c0101016900000000
        tenant: 30ac1f0000000100 = 010100050000000000000000010167000000060000
        offer: 30ac5c0000000100757365722f616e6e000000000000000003 = 010100
        inbox: 007d20616e6e = 010100010001070173017000
    "#]],
    );
}
