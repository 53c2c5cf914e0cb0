//! `group`: group management.

use device::Session;
use proto::groups::{GroupChange, GroupChanged};
use proto::roster::GroupProfile;
use serde_json::json;
use types::{Principal, TenantId, counted, printable};

use super::report::enforcement_json;
use crate::args::GroupCommand;
use crate::exit::{self, Failure};
use crate::output::{Outcome, Table, time};

/// Runs a `group` subcommand. Administrators default to the first tenant.
pub async fn group(session: &Session, command: GroupCommand) -> exit::Result<Outcome> {
    let cluster = &session.cluster;
    let tenant = match session.login() {
        Ok(login) => cluster.fetch_account(login).await?.tenant,
        Err(_) => TenantId::FIRST,
    };
    match command {
        GroupCommand::List => {
            let groups = cluster.list_groups(tenant).await?;
            let mut table = Table::new(&["name", ">members", "created", "called", "from"]);
            let source =
                |profile: &GroupProfile| profile.source.as_ref().map(|source| source.feed.to_string());
            for (group, profile) in &groups {
                let (label, source) = (profile.label.clone(), source(profile).unwrap_or_default());
                table.row([
                    group.name.to_string(),
                    group.member_count.to_string(),
                    time(group.created),
                    label,
                    source,
                ]);
            }
            let json = groups.iter().map(|(group, profile)| {
                let label = if profile.label.is_empty() { group.name.as_str() } else { &profile.label };
                let (name, members) = (group.name.as_str(), group.member_count);
                json!({ "name": name, "members": members, "created_ms": group.created.0, "label": label, "source": source(profile) })
            });
            Ok(Outcome::ok(table.without_empty(&["called", "from"]).render(), json.collect()))
        }
        GroupCommand::Members { group } => {
            let members = cluster.list_members(tenant, &group).await?;
            let mut table = Table::new(&["who", "manager", "since", "by"]);
            for member in &members {
                let manager = if member.is_manager { "yes" } else { "" };
                table.row([
                    member.who.to_string(),
                    manager.to_owned(),
                    time(member.since),
                    member.by.clone(),
                ]);
            }
            let json = members.iter().map(|member| {
                let (who, since) = (member.who.to_string(), member.since.0);
                json!({ "who": who, "manager": member.is_manager, "since_ms": since, "by": member.by })
            });
            Ok(Outcome::ok(table.render(), json.collect()))
        }
        GroupCommand::Create { group } => {
            let group = cluster.create_group(tenant, &group).await?;
            Ok(Outcome::ok(format!("created group {group}"), json!({ "group": group.as_str() })))
        }
        GroupCommand::Rename { group, label } => {
            cluster.name_group(tenant, Some(&group), &label).await?;
            let text = format!("group/{group} is called {}", printable(&label));
            Ok(Outcome::ok(text, json!({ "group": group.as_str(), "label": label })))
        }
        GroupCommand::Delete { group, yes: false } => {
            let count = cluster.list_members(tenant, &group).await?.len() as u64;
            let count = counted(count, "member");
            Err(Failure::refused(format!("this would delete group {group} with {count}: add --yes to do it")))
        }
        GroupCommand::Delete { group, yes: true } => {
            let told = cluster.change_group(tenant, &group, GroupChange::Delete).await?.told;
            Ok(Outcome::ok(format!("deleted group {group}"), enforcement_json(told)))
        }
        GroupCommand::Add { group, who, manager } => {
            let who = session.grantees(who).await?;
            let change = GroupChange::Add { members: who.clone(), as_managers: manager };
            outcome(&who, cluster.change_group(tenant, &group, change).await?, "is in it")
        }
        GroupCommand::Remove { group, who } => {
            let who = session.members(who).await?;
            let change = GroupChange::Remove(who.clone());
            outcome(&who, cluster.change_group(tenant, &group, change).await?, "is no longer a member")
        }
    }
}

fn outcome(who: &[Principal], changed: GroupChanged, what: &str) -> exit::Result<Outcome> {
    super::access::report_results(who, &changed.results, changed.told, what, false)
}
