//! Lists the differences in access that a restore makes. It reads the result, and knows none of the rules.

use std::collections::BTreeSet;

use kv::Read;
use proto::accounts::AccountState;
use proto::objects::Fields;
use types::{Millis, Result, civil_date};

use super::trees::{Trees, member_of};
use crate::carried::{AccessDifference, BucketNarrowing};
use crate::failure::Halt;
use crate::namespace::key::{owner_of, split};
use crate::namespace::names::{label_of, label_of_row};
use crate::namespace::objects::file_details::details_of;
use crate::namespace::objects::key::{object_of, setting_of};
use crate::namespace::objects::row::{BodyRow, BucketRow, SettingRow};
use crate::namespace::people::hook::HookRow;
use crate::namespace::people::row::{AccessRow, AccountRow, DeviceRow, GroupRow, MemberRow, SharedLinkRow};
use crate::namespace::people::{LinkRow, key::last_name};
use crate::namespace::retention::RetentionRow;
use crate::namespace::row::{NamespaceRow, VersionRow};
use crate::namespace::sharing::row::RootRow;
use crate::namespace::table::{OnRestore, Table};
use crate::row::decode;

/// What a row concerns, and what it says. That is empty if it says no more than its absence would.
type Fact = (String, String);

/// Describes a row, given its partition, key and value.
type Describe<'a> = &'a dyn Fn(&dyn Read, &[u8], &[u8]) -> Result<Fact, Halt>;

impl Trees<'_> {
    /// Compares these restored partitions with the state that they are from, and with the last one.
    pub fn differences(
        &self,
        then: &Trees<'_>,
        last: &Trees<'_>,
        narrowing: BucketNarrowing,
    ) -> Result<BTreeSet<AccessDifference>> {
        let (states, mut found) = ([then, last, self], BTreeSet::new());
        let object = |rows: &dyn Read, key: &[u8], value: &[u8]| object(rows, key, decode(value)?, narrowing);
        for table in Table::all() {
            let describe: Describe<'_> = match table.life().restore {
                OnRestore::Past
                | OnRestore::Newest
                | OnRestore::Derived
                | OnRestore::Rules
                | OnRestore::Tenants
                | OnRestore::Departures => continue,
                // Their rule reports them.
                OnRestore::Holds => continue,
                OnRestore::Accounts if table != Table::Account => continue,
                OnRestore::Accounts => &account,
                OnRestore::Reported => &|rows, key, _| {
                    about("the state", rows, key, "in the trash, closed to members and links".to_owned())
                },
                OnRestore::Providers => &provider,
                OnRestore::Devices => &device,
                OnRestore::Links => &link,
                OnRestore::Groups => &group,
                OnRestore::Members => &member,
                OnRestore::Folders => &folder,
                OnRestore::Grants => &grant,
                OnRestore::Hooks => {
                    &|rows, key, value| about("a webhook", rows, key, decode::<HookRow>(value)?.url)
                }
                OnRestore::Owners => &owner,
                OnRestore::Buckets => &|rows, key, value| {
                    about("Object Lock", rows, key, when(decode::<BucketRow>(value)?.is_lockable, "on"))
                },
                OnRestore::Settings => &setting,
                OnRestore::Objects => &object,
                OnRestore::Files => &|rows, key, value| file(rows, key, &decode(value)?, narrowing),
                OnRestore::Policies => &|rows, key, value| {
                    about("the owner's hold", rows, key, when(decode::<RetentionRow>(value)?.is_held, "on"))
                },
                OnRestore::Erasures => {
                    &|_, key, _| Ok((format!("the erasure of {}", name_in(key)), "done".to_owned()))
                }
            };
            let absent = if table.life().restore == OnRestore::Reported {
                "open to its members and links"
            } else {
                "none"
            };
            for trees in states {
                let read = trees.each(
                    table,
                    |slot| self.has(slot),
                    |_, key, _| {
                        found.extend(compare(states, key, describe, absent)?);
                        Ok(())
                    },
                );
                read.map_err(Halt::into_error)?;
            }
        }
        Ok(found)
    }
}

fn compare(
    states: [&Trees<'_>; 3],
    key: &[u8],
    describe: Describe<'_>,
    absent: &str,
) -> Result<Option<AccessDifference>, Halt> {
    let values = [states[0].get(key)?, states[1].get(key)?, states[2].get(key)?];
    if values[0] == values[1] && values[1] == values[2] {
        return Ok(None);
    }
    let (mut what, mut said) = (String::new(), <[String; 3]>::default());
    for ((trees, value), said) in states.into_iter().zip(values).zip(&mut said) {
        if let Some((rows, value)) = trees.around(key).zip(value) {
            (what, *said) = describe(rows, key, &value)?;
        }
    }
    let [then, last, now] = said.map(|text| if text.is_empty() { absent.to_owned() } else { text });
    Ok((then != last || last != now)
        .then(|| AccessDifference { what, how: format!("then: {then}; later: {last}; now: {now}") }))
}

fn when(is_so: bool, text: &str) -> String {
    if is_so { text.to_owned() } else { String::new() }
}

fn until(end: Option<Millis>) -> String {
    let Some(seconds) = end.map(|end| end.0 / 1000) else { return String::new() };
    let (year, month, day) = civil_date((seconds / 86_400) as i64);
    let (hour, minute, second) = (seconds / 3600 % 24, seconds / 60 % 60, seconds % 60);
    format!(" until {year}-{month:02}-{day:02} {hour:02}:{minute:02}:{second:02} UTC")
}

/// Tells salted hashes apart.
fn mark(hash: &str) -> String {
    types::hex(&blake3::hash(hash.as_bytes()).as_bytes()[..2])
}

/// Names a secret by its mark, or says that there is none.
fn marked(what: &str, secret: &str) -> String {
    if secret.is_empty() { format!("no {what}") } else { format!("{what} #{}", mark(secret)) }
}

fn name_in(key: &[u8]) -> &str {
    last_name(key).unwrap_or_default()
}

/// A fact about the namespace that a key begins with.
fn about(what: &str, rows: &dyn Read, key: &[u8], said: String) -> Result<Fact, Halt> {
    let label = owner_of(key).map(|id| label_of(rows, id)).transpose()?.unwrap_or_default();
    Ok((format!("{what} of {label}"), said))
}

fn account(_: &dyn Read, key: &[u8], value: &[u8]) -> Result<Fact, Halt> {
    let AccountRow { state, password, codes, email, .. } = decode(value)?;
    let said = match state {
        // The address itself may be that of somebody who has been erased.
        AccountState::Active => format!(
            "{}, {}{}",
            marked("password", &password),
            marked("address", &email),
            when(codes.is_some(), ", second factor")
        ),
        AccountState::Disabled => "disabled".to_owned(),
        AccountState::Deleted(_) => "deleted".to_owned(),
    };
    Ok((format!("the account {}", name_in(key)), said))
}

fn provider(_: &dyn Read, key: &[u8], value: &[u8]) -> Result<Fact, Halt> {
    let login = split(key).map(|(.., login)| String::from_utf8_lossy(login)).unwrap_or_default();
    let subject = decode::<LinkRow>(value)?.subject.map(|subject| format!("identity #{}", mark(&subject.id)));
    Ok((format!("the single sign-on of {login}"), subject.unwrap_or_default()))
}

fn device(_: &dyn Read, _: &[u8], value: &[u8]) -> Result<Fact, Halt> {
    let DeviceRow { login, name, expires, .. } = decode(value)?;
    Ok((format!("the device or token {name} of {login}"), format!("valid{}", until(expires))))
}

fn link(_: &dyn Read, _: &[u8], value: &[u8]) -> Result<Fact, Halt> {
    let SharedLinkRow { login, name, target, password, expires, download_limit, .. } = decode(value)?;
    let password = password.map(|hash| format!(", password #{}", mark(&hash))).unwrap_or_default();
    let limit = download_limit.map(|count| format!(", {count} downloads")).unwrap_or_default();
    Ok((format!("the link {name} of {login}"), format!("{}{}{password}{limit}", target.role, until(expires))))
}

fn group(_: &dyn Read, key: &[u8], value: &[u8]) -> Result<Fact, Halt> {
    Ok((format!("the group {}", name_in(key)), when(decode::<GroupRow>(value)?.deleted.is_none(), "exists")))
}

fn member(_: &dyn Read, key: &[u8], value: &[u8]) -> Result<Fact, Halt> {
    let what =
        member_of(key).map(|(_, group, who)| format!("{who} in the group {group}")).unwrap_or_default();
    Ok((what, if decode::<MemberRow>(value)?.is_manager { "manager" } else { "member" }.to_owned()))
}

fn folder(rows: &dyn Read, _: &[u8], value: &[u8]) -> Result<Fact, Halt> {
    let RootRow { namespace, is_closed, .. } = decode(value)?;
    Ok((
        format!("the restriction of {}", label_of(rows, namespace)?),
        when(is_closed, "only its own members"),
    ))
}

fn grant(rows: &dyn Read, key: &[u8], value: &[u8]) -> Result<Fact, Halt> {
    let row: AccessRow = decode(value)?;
    about(&format!("{} as a member", name_in(key)), rows, key, format!("{}{}", row.role, until(row.until)))
}

fn owner(rows: &dyn Read, key: &[u8], value: &[u8]) -> Result<Fact, Halt> {
    let row: NamespaceRow = decode(value)?;
    about("the owner", rows, key, when(row.deleted.is_none(), &row.owner))
}

fn setting(rows: &dyn Read, key: &[u8], value: &[u8]) -> Result<Fact, Halt> {
    let text = String::from_utf8_lossy(&decode::<SettingRow>(value)?.0).into_owned();
    about(
        &format!("the {}", setting_of(key).unwrap_or_default()),
        rows,
        key,
        Vec::from_iter(text.split_whitespace()).join(" "),
    )
}

fn object(
    rows: &dyn Read,
    key: &[u8],
    BodyRow { fields, lock, .. }: BodyRow,
    narrowing: BucketNarrowing,
) -> Result<Fact, Halt> {
    let mut said = access_in(&fields, narrowing);
    said.extend(lock.is_held.then(|| "legal hold".to_owned()));
    said.extend((lock.until.0 > 0).then(|| format!("locked{}", until(Some(lock.until)))));
    about(&format!("the object {}", object_of(key).map_or("", |(name, _)| name)), rows, key, said.join(", "))
}

fn file(rows: &dyn Read, key: &[u8], row: &VersionRow, narrowing: BucketNarrowing) -> Result<Fact, Halt> {
    let said = access_in(&details_of(&row.attributes, row.content.root()).fields, narrowing).join(", ");
    Ok((label_of_row(rows, key).map_err(Halt::new)?, said))
}

fn access_in(fields: &Fields, narrowing: BucketNarrowing) -> Vec<String> {
    narrowing.access_fields.iter().filter_map(|name| Some(format!("{name} {}", fields.get(*name)?))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_report_has_dates_and_no_mark_for_what_is_missing() {
        assert_eq!(until(Some(Millis(1_830_301_323_000))), " until 2028-01-01 01:02:03 UTC");
        assert_eq!(marked("password", ""), "no password");
        assert!(marked("password", "hash").starts_with("password #"));
    }
}
