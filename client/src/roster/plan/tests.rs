//! Plans against a model of the cluster (I-ROSTER). People are written `id=name`, with `!` if they are disabled, and groups
//! `id:member,member`.

use env::Random;
use proto::accounts::AccountInfo;
use proto::groups::GroupMember;
use types::{Millis, NamespaceId};

use super::*;

fn directory(text: &str) -> Roster {
    let mut roster = Roster::new(DirectoryFeed::Ldap, TenantId::FIRST, RosterScope::Complete);
    for entry in text.split_whitespace() {
        if let Some((id, members)) = entry.split_once(':') {
            let members = members.split(',').map(str::to_owned).collect();
            roster.groups.push(RosterGroup {
                id: id.into(),
                label: id.into(),
                members,
                details: String::new(),
            });
        } else if let Some((id, name)) = entry.split_once('=') {
            let (user_name, is_disabled) = (name.trim_end_matches('!').to_owned(), name.ends_with('!'));
            let (id, email, place) = (id.to_owned(), format!("{id}@x.org"), id.to_owned());
            roster.people.push(RosterPerson {
                id,
                user_name,
                email,
                is_disabled,
                place,
                ..Default::default()
            });
        }
    }
    roster
}

fn account(login: Login, email: &str) -> PersonRecord {
    let info = AccountInfo {
        login,
        tenant: TenantId::FIRST,
        name: String::new(),
        email: email.to_owned(),
        state: AccountState::Active,
        created: Millis(0),
        home: NamespaceId(1),
        quota: None,
        has_codes: false,
        recovery_count: 0,
        signed_in: None,
    };
    let mut record = PersonRecord::new(info, Default::default());
    record.is_email_proved = true;
    record
}

/// Plans, applies the plan as the cluster would, and describes it. A second plan must then be empty.
#[track_caller]
fn sync(known: &mut KnownRoster, roster: &Roster) -> String {
    let (mut plan, mut done) = (RosterPlan::new(roster, known).unwrap(), Vec::new());
    if plan.removal_count == u32::MAX {
        return "mass removal".to_owned();
    }
    for PersonStep { mut entry, disables, .. } in plan.people {
        if entry.is_new {
            let mut logins = (0..).map(|attempt| Login::derived(&entry.user_name, attempt));
            entry.login = logins.find(|login| known.people.iter().all(|it| it.info.login != *login)).unwrap();
            known.people.push(account(entry.login.clone(), ""));
        }
        let verb =
            [(entry.is_new, "create"), (disables, "disable"), (true, "change")].into_iter().find(|it| it.0);
        done.push(format!("{} {}", verb.unwrap().1, entry.login));
        plan.principals.insert(entry.source.id.clone(), Principal::User(entry.login.clone()));
        let record = known.people.iter_mut().find(|it| it.info.login == entry.login).unwrap();
        record.info.state =
            if entry.source.is_active() { AccountState::Active } else { AccountState::Disabled };
        (record.info.name, record.info.email) = (entry.name, entry.email);
        (record.profile.user_name, record.profile.source) = (entry.user_name, Some(entry.source));
    }
    plan.principals
        .extend(plan.groups.iter().map(|it| (it.id.clone(), Principal::Group(it.entry.group.clone()))));
    for GroupStep { entry, add, .. } in plan.groups {
        known.groups.extend(entry.is_new.then(|| (entry.group.clone(), entry.profile.clone(), Vec::new())));
        let (name, profile, members) = known.groups.iter_mut().find(|it| it.0 == entry.group).unwrap();
        *profile = entry.profile;
        members.retain(|member| !entry.remove.contains(&member.who));
        members.extend(add.iter().map(|id| member(plan.principals[id].clone(), roster.feed.grantor())));
        done.extend(entry.remove.iter().map(|who| format!("{name} -{who}")));
        done.extend(add.iter().map(|id| format!("{name} +{}", plan.principals[id])));
    }
    done.extend(plan.problems.iter().map(|it| format!("skip {}", it.message().split(':').next().unwrap())));
    let again = RosterPlan::new(roster, known).unwrap();
    assert_eq!((again.people, again.groups, again.removal_count), (vec![], vec![], 0), "after {done:?}");
    done.join("; ")
}

fn member(who: Principal, by: &str) -> GroupMember {
    GroupMember { who, is_manager: false, by: by.to_owned(), since: Millis(0) }
}

fn cluster(text: &str) -> KnownRoster {
    let mut known = KnownRoster::default();
    sync(&mut known, &directory(text));
    known
}

#[track_caller]
fn check(before: &str, after: &str, want: &str) {
    assert_eq!(sync(&mut cluster(before), &directory(after)), want);
}

#[test]
fn people_join_move_and_leave() {
    check("", "1=O'Brien 2=bob! g:1,2,unknown", "create obrien; g +user/obrien");
    check("1=ann g:1 h:", "1=ann g: h:1", "g -user/ann; h +user/ann");
    check("1=ann 2=bob g:1,2", "1=ann! 2=bob g:1,2", "disable ann");
    check("1=ann 2=bob g:1,2", "2=bob g:1,2", "disable ann");
    check("1=ann g:1", "1=ann", "g -user/ann");
}

#[test]
fn a_reused_name_inherits_nothing() {
    check("1=ann g:1", "2=ann g:", "create ann-2; disable ann");
    check("1=ann g:1", "1=anna 2=ann g:1", "change ann; create ann-2");
    check("1=ann g:1", "2=ANN 1=ann g:1,2", "skip 2");
}

#[test]
fn names_can_be_swapped() {
    let mut known = cluster("1=ann 2=bob g:1");
    assert_eq!(sync(&mut known, &directory("1=bob 2=ann g:1")), "change ann; change bob");
    assert_eq!(Vec::from_iter(known.people.iter().map(PersonRecord::user_name)), ["bob", "ann"]);
}

#[test]
fn somebody_who_returns_has_their_account_again() {
    let mut known = cluster("1=ann 2=bob g:1");
    sync(&mut known, &directory("2=bob g:"));
    assert_eq!(sync(&mut known, &directory("1=ann 2=bob g:1")), "change ann", "she has kept her groups");
    sync(&mut known, &directory("2=bob g:"));
    assert_eq!(sync(&mut known, &directory("1=ann 2=bob g:")), "change ann; g -user/ann");
}

#[test]
fn an_account_is_taken_over_only_with_its_name_and_proved_address() {
    for (email, is_proved, want) in
        [("1@x.org", true, "change ann"), ("1@x.org", false, "skip 1"), ("2@x.org", true, "skip 1")]
    {
        let mut known = KnownRoster::default();
        known.people.push(account(Login::parse("ann").unwrap(), email));
        known.people[0].is_email_proved = is_proved;
        assert_eq!(sync(&mut known, &directory("1=ann")), want, "{email}");
    }
}

#[test]
fn a_directory_leaves_alone_what_others_have_made() {
    let (mut known, mut other) = (cluster("1=ann g:1"), directory("1=ann 2=bob"));
    other.feed = DirectoryFeed::Scim;
    assert_eq!(sync(&mut known, &other), "create bob; skip 1");
    known.groups[0].2.push(member(Principal::parse("user/bob").unwrap(), "admin/root"));
    assert_eq!(sync(&mut known, &directory("1=ann g:")), "g -user/ann");
}

#[test]
fn a_list_tells_somebody_who_returns_from_their_namesake() {
    let list = |text| Roster { feed: DirectoryFeed::List, ..directory(text) };
    for (name, returned, namesake) in
        [("Götz", "change goetz", "create goetz-2"), ("ann", "change ann", "skip 3")]
    {
        for (line, want) in [(format!("1={name}"), returned), (format!("3={name}"), namesake)] {
            let mut known = KnownRoster::default();
            sync(&mut known, &list(format!("1={name} 2=bob").leak()));
            sync(&mut known, &list("2=bob"));
            assert_eq!(sync(&mut known, &list(format!("{line} 2=bob").leak())), want);
        }
    }
}

#[test]
fn a_preview_has_the_values_before_and_after() {
    let mut list =
        Roster { feed: DirectoryFeed::List, scope: RosterScope::Changes, ..directory("1=ann 2=bob") };
    (list.people[0].name, list.people[0].email) = ("Ann Lee".to_owned(), String::new());
    let mut ann = account(Login::parse("ann").unwrap(), "ann@x.org");
    ann.info.quota = Some(5);
    let known = KnownRoster { people: vec![ann], ..Default::default() };
    let values = RosterPlan::new(&list, &known).unwrap().preview().values;
    let shown = |it: &crate::roster::RosterValues| {
        format!("{}, {}, {:?}, {}", it.name, it.email, it.quota, it.is_active)
    };
    let lines =
        values.iter().map(|it| format!("{}: {:?} {}", it.login, it.old.as_ref().map(shown), shown(&it.new)));
    let want = [
        r#"ann: Some(", ann@x.org, Some(5), true") Ann Lee, ann@x.org, Some(5), true"#,
        "bob: None , 2@x.org, None, true",
    ];
    assert_eq!(Vec::from_iter(lines), want);
}

#[test]
fn an_address_that_could_be_a_mistake_is_named() {
    let plan = |name: &str, accounts: &[(&str, &str, &str)]| {
        let mut list = Roster { feed: DirectoryFeed::List, ..directory("1=ann") };
        list.people[0].name = name.to_owned();
        let record = |&(login, name, email): &(&str, &str, &str)| {
            let mut record = account(Login::parse(login).unwrap(), email);
            record.info.name = name.to_owned();
            record
        };
        let known = KnownRoster { people: accounts.iter().map(record).collect(), ..Default::default() };
        let RosterReport { problems, warnings, .. } = RosterPlan::new(&list, &known).unwrap().preview();
        Vec::from_iter(problems.iter().map(|e| e.message().to_owned()).chain(warnings)).join("; ")
    };
    assert_eq!(plan("Ann", &[("bob", "", "")]), "");
    assert_eq!(plan("Ann", &[("ann", "A. Lee", "1@X.org")]), "");
    assert!(plan("Ann", &[("bob", "", "1@X.org")]).starts_with("1: bob has the address 1@x.org too"));
    assert!(
        plan("Ann", &[("ann", "", "")]).starts_with("1: the existing account ann gets the address 1@x.org")
    );
    assert!(plan("Ann Smith", &[("ann", "Ann Lee", "")]).contains("has another name, and has no address"));
}

#[test]
fn a_leaver_whom_an_administrator_enables_is_disabled_again() {
    for after in ["1=ann! 2=bob", "2=bob"] {
        let mut known = cluster("1=ann 2=bob");
        sync(&mut known, &directory(after));
        known.people[0].info.state = AccountState::Active;
        assert_eq!(sync(&mut known, &directory(after)), "disable ann");
    }
}

#[test]
fn a_flaw_neither_disables_anybody_nor_keeps_a_leaver_in() {
    check("1=ann g:1", "1= g:1", "skip 1");
    check("1=ann", "1=!", "disable ann; skip 1");
    assert!(RosterPlan::new(&directory("1=ann 1=bob"), &KnownRoster::default()).is_err());
}

#[test]
fn a_circle_costs_no_membership_that_stands() {
    check("a:b b:", "a:b b:a", "skip group b");
    check("a: b:a", "a:b b:a", "skip group a");
    check("a:b b:", "a: b:a", "a -group/b; b +group/a");
    check("", "a:a,b b:c c:a", "a +group/b; b +group/c; skip group a; skip group c");
}

#[test]
fn a_circle_of_very_many_groups_loses_one_membership() {
    let (count, id) = (20_000, |number: usize| format!("{number:05}"));
    for step in [1, count - 1] {
        let group = |at: usize| RosterGroup {
            id: id(at),
            members: vec![id((at + step) % count)],
            ..RosterGroup::default()
        };
        let groups = Vec::from_iter((0..count).map(group));
        assert_eq!(closing_edges(&groups, |_, _| false).len(), 1);
    }
}

#[test]
fn losing_more_than_half_is_a_mass_removal() {
    let people = |count: usize| String::from_iter((0..count).map(|id| format!("{id}=p{id} ")));
    let count = |before: &str, after: &str| {
        RosterPlan::new(&directory(after), &cluster(before)).unwrap().removal_count
    };
    assert_eq!(count(&people(10), &people(5)), 5);
    assert_eq!(count(&people(10), &people(4)), u32::MAX);
    assert_eq!(count(&people(3), &people(1)), 2, "a small team is no mass");
    check(&(people(10) + "g:0,1,2,3,4,5,6,7,8,9"), &people(10), "mass removal");
}

#[test]
fn a_part_of_a_directory_disables_nobody_else() {
    let mut part = directory("2=ann 3=cy");
    part.scope = RosterScope::Changes;
    assert_eq!(sync(&mut cluster("1=ann g:1"), &part), "create cy; skip 2");
}

/// `sync` checks that one plan is enough, and so that an unchanged directory gives no steps.
#[test]
fn any_history_converges_and_an_account_stays_one_persons() {
    for seed in 0..200 {
        let (random, mut known) = (Random::seeded(seed), KnownRoster::default());
        let some = |ids: &[&'static str]| Vec::from_iter(ids.iter().copied().filter(|_| random.below(4) > 0));
        let owners = |known: &KnownRoster| {
            Vec::from_iter(known.people.iter().map(|it| it.profile.source.clone().unwrap().id))
        };
        for _ in 0..8 {
            let state = || if random.below(6) == 0 { "!" } else { "" };
            let people = some(&["1", "2", "3", "4"])
                .into_iter()
                .map(|id| format!("{id}=n{}{} ", random.below(6), state()));
            let members = || some(&some(&["1", "2", "3", "4", "a", "b", "c"])).join(",");
            let groups = some(&["a", "b", "c"]).into_iter().map(|id| format!("{id}:{} ", members()));
            let (text, before) = (String::from_iter(people.chain(groups)), owners(&known));
            println!("seed {seed}: {text}");
            sync(&mut known, &directory(&text));
            assert!(owners(&known).starts_with(&before), "seed {seed}");
        }
    }
}
