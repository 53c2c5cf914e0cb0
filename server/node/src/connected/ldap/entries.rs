//! What the entries of Active Directory and of other LDAP servers mean. Pure.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use client::roster::{Roster, RosterGroup, RosterPerson, RosterScope};
use net::LdapEntry;
use proto::roster::DirectoryFeed;
use types::limits::DAY_MS;
use types::{Error, Millis, Result, TenantId, hex};

use crate::limits::WINDOWS_EPOCH_MS;

/// How a kind of server describes people and groups. Attributes are in lower case.
#[derive(Debug)]
pub(super) struct Dialect {
    pub is_active_directory: bool,
    pub id: &'static str,
    user_name: &'static str,
    pub people: &'static str,
    pub groups: &'static str,
    pub person_attributes: &'static [&'static str],
    pub group_attributes: &'static [&'static str],
}

/// Without its own accounts, and without the groups that are local to a domain controller.
pub(super) const ACTIVE_DIRECTORY: Dialect = Dialect {
    is_active_directory: true,
    id: "objectguid",
    user_name: "samaccountname",
    people: "(objectCategory=person)(objectClass=user)(!(isCriticalSystemObject=TRUE))",
    groups: "(objectClass=group)(!(groupType:1.2.840.113556.1.4.803:=1))",
    person_attributes: &[
        "objectguid",
        "samaccountname",
        "displayname",
        "cn",
        "mail",
        "useraccountcontrol",
        "accountexpires",
        "primarygroupid",
    ],
    group_attributes: &["objectguid", "cn", "member", "objectsid"],
};

/// OpenLDAP, and servers like it.
pub(super) const STANDARD: Dialect = Dialect {
    is_active_directory: false,
    id: "entryuuid",
    user_name: "uid",
    people: "(|(objectClass=inetOrgPerson)(objectClass=posixAccount))",
    groups: "(|(objectClass=groupOfNames)(objectClass=groupOfUniqueNames)(objectClass=posixGroup))",
    person_attributes: &[
        "entryuuid",
        "uid",
        "displayname",
        "cn",
        "mail",
        "pwdaccountlockedtime",
        "nsaccountlock",
        "pwdendtime",
        "krbprincipalexpiration",
        "shadowexpire",
        "gidnumber",
    ],
    group_attributes: &["entryuuid", "cn", "member", "uniquemember", "memberuid", "gidnumber"],
};

impl Dialect {
    /// From a server's description of itself.
    pub(super) fn of(root: &LdapEntry) -> &'static Self {
        match root.texts("supportedcapabilities").any(|oid| oid == "1.2.840.113556.1.4.800") {
            true => &ACTIVE_DIRECTORY,
            false => &STANDARD,
        }
    }

    /// The filter for the entry with an id. Every byte is escaped, so no id can alter it.
    pub(super) fn id_filter(&self, id: &str) -> Option<String> {
        let digits = if self.is_active_directory { id.to_owned() } else { hex(id) };
        let is_hex =
            !digits.is_empty() && digits.len() % 2 == 0 && digits.bytes().all(|it| it.is_ascii_hexdigit());
        let escaped = |at: usize| format!("\\{}", &digits[at..at + 2]);
        is_hex.then(|| {
            format!("({}={})", self.id, String::from_iter((0..digits.len()).step_by(2).map(escaped)))
        })
    }

    /// An entry that cannot be recognised would count as a leaver, so it fails the read.
    fn id_of(&self, entry: &LdapEntry) -> Result<String> {
        let id = entry.bytes(self.id).ok_or_else(|| hidden(entry, self.id))?;
        Ok(if self.is_active_directory { hex(id) } else { String::from_utf8_lossy(id).into_owned() })
    }
}

/// The answers to the searches of one read, in their order.
#[derive(Debug)]
pub(super) struct Reading {
    pub dialect: &'static Dialect,
    pub people: Vec<LdapEntry>,
    pub groups: Vec<LdapEntry>,
    /// The groups within those that the filter leaves out. They only pass their members on.
    pub left_out: Vec<LdapEntry>,
    /// The people again and all groups, with only their ids.
    pub places: Vec<LdapEntry>,
}

impl Reading {
    /// The complete roster, and the flaws that keep nobody out.
    pub(super) fn roster(&self, now: Millis) -> Result<(Roster, Vec<Error>)> {
        if self.people.is_empty() {
            return Err(Error::conflict(
                "the directory shows no people, so nothing was changed: check `ldap.base`, `ldap.people` and the \
                 rights of `ldap.bind_dn`",
            ));
        }
        let (dialect, by_place) = (self.dialect, self.ids_by_place()?);
        let mut roster = Roster::new(DirectoryFeed::Ldap, TenantId::FIRST, RosterScope::Complete);
        let (mut flaws, mut by_name, mut by_primary) = (Vec::new(), IdsByKey::new(), IdsByKey::new());
        for entry in &self.people {
            if dialect.is_active_directory && entry.bytes("useraccountcontrol").is_none() {
                return Err(hidden(entry, "userAccountControl"));
            }
            if dialect.is_active_directory && entry.bytes("accountexpires").is_none() {
                return Err(hidden(entry, "accountExpires").context("a global catalogue will not do"));
            }
            let mut person = RosterPerson::default();
            (person.id, person.place) = (dialect.id_of(entry)?, entry.dn.clone());
            person.user_name = naming(entry, dialect.user_name);
            person.name =
                entry.texts("displayname").next().map_or_else(|| naming(entry, "cn"), str::to_owned);
            person.email = entry.texts("mail").next().unwrap_or_default().to_owned();
            person.is_disabled = is_disabled(entry, now);
            flaws.extend(person.drop_unfit_details());
            for name in entry.texts("uid") {
                by_name.entry(name.to_lowercase()).or_default().push(person.id.clone());
            }
            for number in entry.texts("primarygroupid").chain(entry.texts("gidnumber")) {
                by_primary.entry(number.to_owned()).or_default().push(person.id.clone());
            }
            roster.people.push(person);
        }
        let people = BTreeSet::from_iter(roster.people.iter().map(|person| &person.id));
        let members_of = |entry: &LdapEntry| {
            let named = entry.texts("memberuid").filter_map(|name| by_name.get(&name.to_lowercase()));
            let primary = number_of(entry).and_then(|number| by_primary.get(&number));
            let mut members = placed_members(entry, &by_place);
            members.extend(named.chain(primary).flatten().cloned());
            members
        };
        let mut left_out = IdsByKey::new();
        for entry in &self.left_out {
            left_out.insert(dialect.id_of(entry)?, members_of(entry));
        }
        for entry in &self.groups {
            let mut group = RosterGroup::default();
            (group.id, group.label) = (dialect.id_of(entry)?, naming(entry, "cn"));
            // Some directories make an account its own private group.
            if people.contains(&group.id) {
                continue;
            }
            group.members.extend(flattened(members_of(entry), &left_out));
            roster.groups.push(group);
        }
        Ok((roster, flaws))
    }

    /// The ids of the members of which only the place has been read.
    pub(super) fn unread_members(&self) -> Result<BTreeSet<String>> {
        let (by_place, mut unread) = (self.ids_by_place()?, BTreeSet::<String>::new());
        for entry in self.groups.iter().chain(&self.left_out) {
            unread.extend(placed_members(entry, &by_place));
        }
        for entry in self.people.iter().chain(&self.groups).chain(&self.left_out) {
            unread.remove(&self.dialect.id_of(entry)?);
        }
        Ok(unread)
    }

    /// Fails if the searches disagree in a way that could cost somebody a membership, or give them another's.
    fn ids_by_place(&self) -> Result<BTreeMap<Vec<String>, String>> {
        let changed = |entry: &LdapEntry| {
            Error::unavailable(format!(
                "{} changed while the directory was read: the next read will have it",
                entry.dn
            ))
        };
        let mut by_place = BTreeMap::new();
        for entry in self.people.iter().chain(&self.groups).chain(&self.left_out).chain(&self.places) {
            let id = self.dialect.id_of(entry)?;
            if *by_place.entry(components(&entry.dn)).or_insert_with(|| id.clone()) != id {
                return Err(changed(entry));
            }
        }
        Ok(by_place)
    }
}

/// The ids of members, by something that groups name them by.
type IdsByKey = BTreeMap<String, Vec<String>>;

/// The ids of the members that a group names by their places.
fn placed_members(group: &LdapEntry, by_place: &BTreeMap<Vec<String>, String>) -> Vec<String> {
    let unique = group.texts("uniquemember").map(|dn| dn.rsplit_once("#'").map_or(dn, |(dn, _)| dn));
    group.texts("member").chain(unique).filter_map(|dn| by_place.get(&components(dn))).cloned().collect()
}

/// Replaces each group that is left out by its members, at any depth.
fn flattened(members: Vec<String>, left_out: &IdsByKey) -> Vec<String> {
    let (mut found, mut seen, mut waiting) = (Vec::new(), BTreeSet::new(), VecDeque::from(members));
    while let Some(id) = waiting.pop_front() {
        if seen.insert(id.clone()) {
            match left_out.get(&id) {
                Some(inner) => waiting.extend(inner.iter().cloned()),
                None => found.push(id),
            }
        }
    }
    found
}

fn hidden(entry: &LdapEntry, attribute: &str) -> Error {
    Error::conflict(format!(
        "{} shows no {attribute}, so nothing was changed: let `ldap.bind_dn` read it",
        entry.dn
    ))
}

/// Disabled or expired. A lockout after wrong passwords does not count, since anybody can cause one.
pub(super) fn is_disabled(entry: &LdapEntry, now: Millis) -> bool {
    let number = |name| entry.texts(name).next().and_then(|text| text.parse::<i64>().ok());
    let has_passed = |end: i64| end > 0 && end.unsigned_abs() / 10_000 <= now.0 + WINDOWS_EPOCH_MS;
    number("useraccountcontrol").is_some_and(|flags| flags & 2 != 0)
        || number("accountexpires").is_some_and(has_passed)
        || number("shadowexpire").is_some_and(|day| day > 0 && day.unsigned_abs() <= now.0 / DAY_MS)
        || entry
            .texts("pwdendtime")
            .chain(entry.texts("krbprincipalexpiration"))
            .any(|end| generalized_time(end).is_none_or(|end| end <= now))
        || entry.texts("pwdaccountlockedtime").any(|time| time.starts_with("00000101"))
        || entry.texts("nsaccountlock").any(|flag| flag.eq_ignore_ascii_case("true"))
}

/// A time such as `20270108120000Z` (RFC 4517, section 3.3.13), without its fraction.
fn generalized_time(text: &str) -> Option<Millis> {
    let (clock, zone) = text.split_at(text.find(['Z', '+', '-'])?);
    let digits = format!("{:0<14}", clock.split(['.', ',']).next()?);
    let [year, month, day, hour, minute, second] =
        [0..4, 4..6, 6..8, 8..10, 10..12, 12..14].map(|at| digits.get(at));
    let zone =
        if zone == "Z" { zone.to_owned() } else { format!("{}:{:0<2}", zone.get(..3)?, zone.get(3..)?) };
    front::date::parse_rfc3339(&format!(
        "{}-{}-{}T{}:{}:{}{zone}",
        year?, month?, day?, hour?, minute?, second?
    ))
}

/// What people whose primary group this is know it by. The group does not list them.
fn number_of(group: &LdapEntry) -> Option<String> {
    let relative_id = group.bytes("objectsid").and_then(<[u8]>::last_chunk).map(|id| u32::from_le_bytes(*id));
    relative_id.map(|id| id.to_string()).or_else(|| group.texts("gidnumber").next().map(str::to_owned))
}

/// Of several values, the one in the entry's name: a rename may leave the old one.
fn naming(entry: &LdapEntry, attribute: &str) -> String {
    let first = components(&entry.dn).into_iter().next();
    let named =
        entry.texts(attribute).find(|value| Some(format!("{attribute}={}", value.to_lowercase())) == first);
    named.or_else(|| entry.texts(attribute).next()).unwrap_or_default().to_owned()
}

/// A distinguished name in a form that all its spellings share (RFC 4514).
pub(super) fn components(dn: &str) -> Vec<String> {
    let (mut parts, mut part, mut rest) = (Vec::new(), Vec::new(), dn.as_bytes());
    let digit = |byte: &u8| char::from(*byte).to_digit(16).map(|digit| digit as u8);
    loop {
        rest = match rest {
            [b'\\', first, after @ ..] => match digit(first).zip(after.first().and_then(digit)) {
                Some((high, low)) => {
                    part.push(high * 16 + low);
                    &after[1..]
                }
                None => {
                    part.push(*first);
                    after
                }
            },
            [] | [b',', ..] => {
                let text = String::from_utf8_lossy(&std::mem::take(&mut part)).to_lowercase();
                let (name, value) = text.split_once('=').unwrap_or((&text, ""));
                parts.push(format!("{}={}", name.trim(), value.trim()));
                let Some(after) = rest.get(1..) else { return parts };
                after
            }
            [byte, after @ ..] => {
                part.push(*byte);
                after
            }
        };
    }
}
