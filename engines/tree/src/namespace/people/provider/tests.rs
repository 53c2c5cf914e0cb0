//! Goal: an account stays bound to its linked identity, a membership belongs to its grantor, and row formats
//! stay readable. Method: as in `people::tests`.

use expect_test::expect;
use proptest::prelude::*;
use proto::accounts::login_slot;
use proto::people::PeopleChange;
use types::ErrorKind;

use super::*;
use crate::golden::{self, GoldenRow};
use crate::namespace::people::tests::{Bench, TENANT, group, kind, login};
use crate::namespace::{NamespaceMachine, account};

fn subject(id: &str) -> Subject {
    Subject { issuer: "https://a".into(), id: id.into() }
}

fn change(bench: &mut Bench, time: u64, change: ProviderChange) -> Result<PeopleChanged> {
    bench.at(time, PeopleChange::Provider(change))
}

#[test]
fn no_claim_or_directory_makes_an_administrator() {
    const ALL: &str = proto::groups::ADMINISTRATORS;
    for by in ["provider/https://a", "directory/ldap", "directory/scim"] {
        let mut bench = Bench::at_level(3);
        for name in [ALL, "it"] {
            bench.group(name, GroupChange::Create).unwrap();
        }
        bench.add(ALL, "group/it").unwrap();
        for (name, who) in [(ALL, "ann"), ("it", "bob")] {
            let change = GroupChange::Add { members: vec![Principal::User(login(who))], as_managers: false };
            bench
                .at_by(by, 1, PeopleChange::ChangeGroup { tenant: TENANT, group: group(name), change })
                .unwrap();
        }
        assert_eq!([bench.groups_of("ann").join(" "), bench.groups_of("bob").join(" ")], ["", "it"], "{by}");
        bench.add("it", "bob").unwrap();
        assert_eq!(bench.groups_of("bob"), [ALL, "it"], "an administrator has added him");
    }
}

#[test]
fn an_account_is_open_for_linking_once_and_for_a_limited_time() {
    let mut bench = Bench::at_level(3);
    bench.create("ann").unwrap();
    let linked = |id| ProviderChange::Link { login: login("ann"), subject: subject(id) };
    assert_eq!(kind(change(&mut bench, 1, linked("7"))), ErrorKind::Denied);
    let expect = |name, until| ProviderChange::Expect { login: login(name), until: Millis(until) };
    assert_eq!(kind(change(&mut bench, 1, expect("eve", 9))), ErrorKind::NotFound);
    change(&mut bench, 1, expect("ann", 9)).unwrap();
    assert_eq!(kind(change(&mut bench, 10, linked("7"))), ErrorKind::Denied);
    change(&mut bench, 9, linked("7")).unwrap();
    assert_eq!(kind(change(&mut bench, 9, linked("8"))), ErrorKind::Denied);
    assert_eq!(link(&bench.kv, &login("ann")).unwrap().subject, Some(subject("7")));
}

#[test]
fn a_taken_name_is_not_reassigned() {
    let mut bench = Bench::at_level(3);
    bench.create("ann").unwrap();
    let create = |who: &str| {
        let (name, email) = Default::default();
        ProviderChange::Create { login: login(who), tenant: TENANT, name, email, subject: subject(who) }
    };
    assert_eq!(kind(change(&mut bench, 1, create("ann"))), ErrorKind::Exists);
    assert_eq!(link(&bench.kv, &login("ann")).unwrap(), LinkRow::default());
    change(&mut bench, 1, create("bob")).unwrap();
    assert_eq!(account(&bench.kv, &login("bob")).unwrap().password, "");
}

#[test]
fn memberships_granted_by_others_are_left_alone() {
    let mut bench = Bench::at_level(3);
    bench.create("ann").unwrap();
    for name in ["a", "b", "c", "gone"] {
        bench.group(name, GroupChange::Create).unwrap();
    }
    bench.add("a", "ann").unwrap();
    let follow = |bench: &mut Bench, names: &[&str]| {
        let groups = names.iter().map(|name| group(name)).collect();
        let follow = ProviderChange::Follow { tenant: TENANT, login: login("ann"), groups };
        let changed = bench.at_by("provider/https://a", 1, PeopleChange::Provider(follow)).unwrap();
        // Reported even without a change, in case it was never published.
        assert_eq!(changed.about, [About::Account(login("ann"))]);
        bench.groups_of("ann")
    };
    assert_eq!(follow(&mut bench, &["a", "b", "gone", "unknown"]), ["a", "b", "gone"]);
    bench.group("gone", GroupChange::Delete).unwrap();
    assert_eq!(follow(&mut bench, &["c", "gone"]), ["a", "c"]);
    bench.add("c", "ann").unwrap();
    assert_eq!(follow(&mut bench, &[]), ["a", "c"]);
}

#[test]
fn a_sign_in_ends_a_suspension_and_nothing_else() {
    let (mut bench, ann) = (Bench::at_level(17), || login("ann"));
    let (name, email) = Default::default();
    let create = ProviderChange::Create { login: ann(), tenant: TENANT, name, email, subject: subject("7") };
    change(&mut bench, 1, create).unwrap();
    let confirm =
        |renews: Option<Millis>| ProviderChange::Confirm { login: ann(), renews, token: None, groups: 0 };
    let suspend = |time: u64| ProviderChange::Suspend { login: ann(), confirmed: Millis(time) };
    let is_active_after = |bench: &mut Bench, time: u64, step: ProviderChange| {
        change(bench, time, step).unwrap();
        account(&bench.kv, &ann()).unwrap().info.state == AccountState::Active
    };
    assert!(is_active_after(&mut bench, 2, confirm(None)));
    assert!(is_active_after(&mut bench, 3, suspend(1)), "she has signed in meanwhile");
    assert!(!is_active_after(&mut bench, 4, suspend(2)));
    assert!(!is_active_after(&mut bench, 5, confirm(Some(Millis(2)))), "only a sign-in ends it");
    assert!(is_active_after(&mut bench, 6, confirm(None)));

    assert!(!is_active_after(&mut bench, 7, suspend(6)));
    let edits = vec![AccountEdit::SetState(AccountState::Disabled)];
    bench.at(8, PeopleChange::EditAccount { login: ann(), action: "e".into(), edits }).unwrap();
    assert!(!is_active_after(&mut bench, 9, confirm(None)), "an administrator has disabled her");
}

#[test]
fn a_link_of_level_17_is_frozen() {
    let (open, confirmed, token) = (Millis(1), Millis(300), Some(Bytes::from_static(b"s")));
    let link = LinkRow { subject: Some(subject("7")), open, confirmed, token, groups: 5, is_suspended: true };
    let bytes = crate::row::encode(&link, types::FeatureLevel(17));
    assert_eq!(types::hex(&bytes), "020100010968747470733a2f2f61013701ac020101730501");
    assert_eq!(crate::row::decode::<LinkRow>(&bytes), Ok(link));
}

fn rows() -> Vec<GoldenRow> {
    let (ann, subject) = (login("ann"), subject("7"));
    let link = LinkRow { subject: Some(subject.clone()), open: Millis(300), ..LinkRow::default() };
    assert_eq!(of_link(&ann)[..2], login_slot(&ann).to_bytes());
    vec![
        golden::row("link", of_link(&ann), &link),
        golden::row("subject", of_subject(&subject), &SubjectRow { login: ann }),
    ]
}

#[test]
fn provider_rows_are_frozen() {
    golden::check::<NamespaceMachine>(
        &rows(),
        expect![[r#"
            link: 007d6c616e6e = 010100010968747470733a2f2f610137ac02
            subject: 057d5315f5b72af6274a0a679c0ff557c7e85167e5dc19fd18f8a327bcac5561c23b23 = 01010003616e6e
        "#]],
    );
}

proptest! {
    #[test]
    fn damaged_provider_rows_are_handled_safely(damage in golden::damage()) {
        golden::check_corruption::<NamespaceMachine>(&rows(), &damage);
    }
}
