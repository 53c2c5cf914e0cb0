//! What entries mean, with plain values. `test_ldap.py` has real servers.

use net::LdapEntry;
use types::{Millis, Result};

use super::entries::{ACTIVE_DIRECTORY, Dialect, Reading, STANDARD, components, is_disabled};

const NOW: Millis = Millis(1_800_000_000_000);

/// Attributes are written `name:value name:value`.
fn entry(dn: &str, attributes: &str) -> LdapEntry {
    let mut entry = LdapEntry { dn: dn.to_owned(), ..LdapEntry::default() };
    for (name, value) in attributes.split(' ').filter_map(|pair| pair.split_once(':')) {
        entry.attributes.entry(name.to_owned()).or_default().push(value.into());
    }
    entry
}

fn members(dialect: &'static Dialect, [people, groups, places]: [&[LdapEntry]; 3]) -> Result<Vec<String>> {
    let (people, groups, places) = (people.to_vec(), groups.to_vec(), places.to_vec());
    let reading = Reading { dialect, people, groups, left_out: Vec::new(), places };
    Ok(reading.roster(NOW)?.0.groups.iter().map(|group| group.members.join(" ")).collect())
}

#[test]
fn spellings_of_a_name_are_equal() {
    assert_eq!(components(r"CN=Lee\, J\C3\96rg , DC = org"), components(r"cn=lee\2c jörg,dc=org"));
    assert_ne!(components(r"cn=a\,dc=org"), components("cn=a,dc=org"));
    assert_eq!(components("cn=a\\"), ["cn=a\\"]);
}

#[test]
fn an_id_cannot_alter_a_filter() {
    assert_eq!(STANDARD.id_filter("*)("), Some(r"(entryuuid=\2a\29\28)".to_owned()));
    assert_eq!(ACTIVE_DIRECTORY.id_filter("00ff"), Some(r"(objectguid=\00\ff)".to_owned()));
    assert_eq!(["", "*)", "abc", "ä"].map(|id| ACTIVE_DIRECTORY.id_filter(id)), [None, None, None, None]);
}

#[test]
fn only_an_administrator_disables() {
    for (attributes, want) in [
        ("useraccountcontrol:512 accountexpires:0", false),
        ("useraccountcontrol:512 accountexpires:9223372036854775807", false),
        ("useraccountcontrol:514", true),
        ("useraccountcontrol:512 accountexpires:132000000000000000", true),
        ("pwdaccountlockedtime:000001010000Z", true),
        ("pwdaccountlockedtime:20270101120000Z", false),
        ("nsaccountlock:TRUE", true),
        ("pwdendtime:20270115075959Z", true),
        ("pwdendtime:20270115080001.5Z", false),
        ("pwdendtime:2027011509+02", true),
        ("krbprincipalexpiration:202701150700-0130", false),
        ("krbprincipalexpiration:soon", true),
        ("shadowexpire:20833", true),
        ("shadowexpire:20834", false),
        ("shadowexpire:-1", false),
    ] {
        assert_eq!(is_disabled(&entry("cn=a", attributes), NOW), want, "{attributes}");
    }
}

#[test]
fn members_are_named_in_four_ways() {
    let people =
        [entry("uid=a,o=x", "entryuuid:1 uid:a gidnumber:7"), entry("uid=b,o=x", "entryuuid:2 uid:b")];
    let groups = [
        entry("cn=g,o=x", "entryuuid:3 member:UID=A,O=x member:cn=h,o=x member:uid=unknown,o=x"),
        entry("cn=h,o=x", "entryuuid:4 uniquemember:uid=b,o=x#'01'B"),
        entry("cn=i,o=x", "entryuuid:5 memberuid:b gidnumber:7"),
    ];
    assert_eq!(members(&STANDARD, [&people, &groups, &[]]).unwrap(), ["1 4", "2", "2 1"]);
}

#[test]
fn a_group_that_the_filter_leaves_out_passes_its_members_on() {
    let people = vec![entry("uid=a", "entryuuid:1 uid:a"), entry("uid=b", "entryuuid:2 gidnumber:7")];
    let groups = vec![entry("cn=files", "entryuuid:3 member:cn=sales"), entry("cn=more", "entryuuid:4")];
    let sales = entry("cn=sales", "entryuuid:5 member:cn=north member:cn=more memberuid:a");
    let north = entry("cn=north", "entryuuid:6 member:cn=sales member:uid=a gidnumber:7");
    let places = vec![sales.clone(), north.clone(), entry("cn=unrelated", "entryuuid:8")];
    let mut reading = Reading { dialect: &STANDARD, people, groups, left_out: Vec::new(), places };
    for (id, group) in [("5", sales), ("6", north)] {
        assert_eq!(Vec::from_iter(reading.unread_members().unwrap()), [id]);
        reading.left_out.push(group);
    }
    assert!(reading.unread_members().unwrap().is_empty());
    let (roster, _) = reading.roster(NOW).unwrap();
    assert_eq!(Vec::from_iter(roster.groups.iter().map(|group| group.members.join(" "))), ["4 1 2", ""]);
}

#[test]
fn a_move_during_a_read_costs_no_membership() {
    let (people, groups) =
        ([entry("uid=a,o=x", "entryuuid:1")], [entry("cn=g", "entryuuid:3 member:uid=a,o=y")]);
    assert_eq!(members(&STANDARD, [&people, &groups, &[entry("uid=a,o=y", "entryuuid:1")]]).unwrap(), ["1"]);
    let reused = members(&STANDARD, [&people, &groups, &[entry("uid=a,o=x", "entryuuid:2")]]);
    assert!(reused.unwrap_err().is_transient());
}

#[test]
fn what_the_account_cannot_see_fails_the_read() {
    for (dialect, people, want) in [
        (&STANDARD, vec![], "shows no people"),
        (&STANDARD, vec![entry("uid=a", "uid:a")], "shows no entryuuid"),
        (&ACTIVE_DIRECTORY, vec![entry("cn=a", "objectguid:1")], "shows no userAccountControl"),
        (
            &ACTIVE_DIRECTORY,
            vec![entry("cn=a", "objectguid:1 useraccountcontrol:512")],
            "shows no accountExpires",
        ),
    ] {
        assert!(members(dialect, [&people, &[], &[]]).unwrap_err().message().contains(want), "{want}");
    }
}
