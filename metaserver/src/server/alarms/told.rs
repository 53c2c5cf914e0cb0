//! Who is told of an alarm, and how much of it. Lists and the devices' notices both ask here.

use std::collections::BTreeSet;

use access::{Action, Privilege, authorize, principals};
use net::Caller;
use proto::protection::{Alarm, AlarmStanding, FindAlarms, FoundAlarm};
use raft::State;
use tree::namespace;
use types::{ErrorKind, Millis, NamespaceId, Result};

use crate::server::accessors;
use crate::server::core::Metaserver;
use crate::server::guests::link_of;
use crate::server::view::{controls, may};

fn is_administrator(caller: &Caller) -> bool {
    authorize(caller.who(), Action::AdministerCluster).is_ok()
}

/// What a caller learns of an alarm about the owner of a namespace; `None` if nothing.
pub(in crate::server) fn tell(
    state: &State,
    caller: &Caller,
    (id, now): (NamespaceId, Millis),
    mut alarm: Alarm,
) -> Result<Option<(Alarm, AlarmStanding)>> {
    if link_of(caller).is_some() {
        return Ok(None);
    }
    let is_teams = namespace::team_of(state, id)?.is_some();
    if may(state, caller, id, Privilege::Own, now)? || (is_teams && is_administrator(caller)) {
        return Ok(Some((alarm, AlarmStanding::Steward)));
    }
    let who = accessors::of_caller(caller);
    let is_author = who.is(&alarm.author) && !who.is_confined;
    let standing = if controls(state, caller, id, now)? {
        AlarmStanding::Steward
    } else if is_author {
        AlarmStanding::Author
    } else if is_teams && may(state, caller, id, Privilege::See, now)? {
        AlarmStanding::Member
    } else {
        return Ok(None);
    };
    // The file may be in a folder that is closed to them.
    let mut knows_all = standing == AlarmStanding::Steward;
    if knows_all {
        for volume in namespace::drive_volumes(state, namespace::drive_top(state, id)?)? {
            knows_all &= may(state, caller, volume, Privilege::See, now)?;
        }
    }
    if !knows_all && !is_author {
        alarm.example.clear();
    }
    Ok(Some((alarm, standing)))
}

pub(in crate::server) async fn find(
    server: &Metaserver,
    caller: &Caller,
    FindAlarms { partition, device }: FindAlarms,
) -> Result<Vec<FoundAlarm>> {
    authorize(caller.who(), Action::ViewCluster)?;
    let (caller, now) = (caller.clone(), server.env.clock.agreed());
    let read = move |state: &State| {
        let (mut found, mut seen) = (Vec::new(), BTreeSet::new());
        for (id, alarm) in candidates(state, &caller)? {
            let key = (alarm.namespace, alarm.device);
            if alarm.is_dismissed
                || device.is_some_and(|device| device != alarm.device)
                || seen.contains(&key)
                || namespace::head(state, alarm.namespace).is_err_and(|e| e.kind() == ErrorKind::NotFound)
            {
                continue;
            }
            let told = match device.is_some() && is_administrator(&caller) {
                true => Some((alarm, AlarmStanding::Steward)),
                false => tell(state, &caller, (id, now), alarm)?,
            };
            if let Some(told) = told {
                seen.insert(key);
                found.push(describe(state, &caller, (id, now), told)?);
            }
        }
        Ok(found)
    };
    server.read_newest(&server.tree_group(partition)?, read).await
}

/// The alarms beside what the caller has to do with, each with such a namespace.
fn candidates(state: &State, caller: &Caller) -> Result<Vec<(NamespaceId, Alarm)>> {
    if is_administrator(caller) {
        return Ok(namespace::every_alarm(state)?
            .into_iter()
            .map(|alarm| (alarm.namespace, alarm))
            .collect());
    }
    let (who, mut found, mut after) = (principals(caller.who()), Vec::new(), None);
    loop {
        let page = namespace::list_reach(state, &who, after)?;
        for reached in page.namespaces {
            let alarms = namespace::alarms_about(state, reached.id.slot(), &reached.owner)?;
            found.extend(alarms.into_iter().map(|alarm| (reached.id, alarm)));
        }
        after = page.next;
        if after.is_none() {
            return Ok(found);
        }
    }
}

fn describe(
    state: &State,
    caller: &Caller,
    (id, now): (NamespaceId, Millis),
    (alarm, standing): (Alarm, AlarmStanding),
) -> Result<FoundAlarm> {
    let (top, may) = (alarm.namespace, |id, privilege| may(state, caller, id, privilege, now));
    let known = if standing == AlarmStanding::Steward || may(top, Privilege::See)? { top } else { id };
    let name = namespace::folder_name(state, known)?.unwrap_or_default();
    let (mut folders, mut is_partial) = (Vec::new(), false);
    if is_administrator(caller) && !may(top, Privilege::Edit)? {
        folders.push(top);
    } else if standing > AlarmStanding::Member {
        for volume in namespace::drive_volumes(state, top)? {
            if !may(volume, Privilege::Edit)? {
                is_partial = is_partial || namespace::has_suspects(state, volume, &alarm)?;
                continue;
            }
            // A rewind of a folder includes those in it and in its trash.
            let mut is_included = namespace::trashed(state, volume)?.is_some();
            for outer in &folders {
                is_included |= namespace::is_nested_in(state, volume, *outer)?;
            }
            folders.extend((!is_included).then_some(volume));
        }
    }
    Ok(FoundAlarm { alarm, standing, name, folders, is_partial })
}
