//! Administration of team folders, service accounts, guests, leavers, links and directories.

use client::NewTeam;
use client::line::token_line;
use device::Session;
use proto::accounts::{AccountChange, AccountState, CreateDevice, DeviceKind, DeviceToken};
use proto::links::LinkScope;
use proto::roster::{AccountKind, PeopleFilter};
use proto::shares::{AccessRole, ReachedNamespace};
use serde_json::json;
use types::{DeviceId, Error, Login, Principal, TenantId, counted, printable};

use super::report::{account_json, quota_text, reached_json, state_word};
use super::{devices, key, link};
use crate::args::{AdminDirectory, AdminLink, AdminService, AdminTeam};
use crate::exit::{self, Exit, Failure};
use crate::output::{Outcome, Table, describe, time};

/// Runs an `admin team` subcommand.
pub async fn team(session: &Session, command: AdminTeam) -> exit::Result<Outcome> {
    let (name, managers, editors, viewers, quota, from) = match command {
        AdminTeam::Create { name, managers, editors, viewers, quota, from } => {
            (name, managers, editors, viewers, quota, from)
        }
        AdminTeam::Rename { team, name } => return rename_team(session, &team, name.trim()).await,
        AdminTeam::List => return list(session, AccountKind::Team, false).await,
    };
    let mut new = NewTeam::default();
    for (who, role) in
        [(viewers, AccessRole::Viewer), (editors, AccessRole::Editor), (managers, AccessRole::Manager)]
    {
        for who in session.cluster.find_addressees(who).await? {
            new.members.push((who?.who, role));
        }
    }
    if let Some(from) = from {
        new.folder = Some(session.find_existing(&from).await?);
    }
    (new.name, new.quota) = (name.clone(), quota);
    let (login, folder) = session.cluster.create_team(TenantId::FIRST, new).await?;
    let text =
        format!("{} is the team folder id:{folder}, and the account {login} has its quota", printable(name));
    Ok(Outcome::ok(text, json!({ "login": login.as_str(), "namespace": folder.0 })))
}

async fn rename_team(session: &Session, team: &str, name: &str) -> exit::Result<Outcome> {
    let login = session.cluster.rename_team(team, name).await?;
    let text = format!("the team folder of {login} is now called {}", printable(name));
    Ok(Outcome::ok(text, json!({ "login": login.as_str(), "name": name })))
}

/// Runs an `admin service` subcommand.
pub async fn service(session: &Session, command: AdminService) -> exit::Result<Outcome> {
    match command {
        AdminService::List => list(session, AccountKind::Service, false).await,
        AdminService::Create { login, name, quota } => {
            session.cluster.create_service(TenantId::FIRST, &login, &name, quota).await?;
            let text =
                format!("created {login}: give it a key with `cloudsync admin service key {login} NAME`");
            Ok(Outcome::ok(text, json!({ "login": login.as_str() })))
        }
        AdminService::Keys { login } => {
            devices::devices(session, &login, &[DeviceKind::Key, DeviceKind::Token]).await
        }
        AdminService::Key { id: None, password, .. } if password.password_stdin => {
            Err(exit::Failure::usage(types::Error::invalid("a secret of your own needs --id")))
        }
        AdminService::Key { login, name, id, prefix, password, .. } if id.is_some() || prefix.is_some() => {
            key::create_aliased(session, (&login, name), id.map(|id| (id, password)), prefix).await
        }
        AdminService::Key { login, name, token, .. } => {
            let new = CreateDevice { name, bounds: Default::default(), valid_ms: None };
            let made = session.cluster.create_service_key(&login, new, token).await?;
            Ok(match token {
                true => token_outcome(&DeviceToken { id: made.key.device, secret: made.secret }),
                false => key::key_outcome(&made),
            })
        }
    }
}

fn token_outcome(token: &DeviceToken) -> Outcome {
    Outcome::ok(token_line(token), json!({ "token": token_line(token), "device": token.id.0 }))
}

/// Runs `admin user guests`.
pub async fn guests(session: &Session) -> exit::Result<Outcome> {
    list(session, AccountKind::Person, true).await
}

async fn list(session: &Session, kind: AccountKind, only_guests: bool) -> exit::Result<Outcome> {
    let mut filter = PeopleFilter::default();
    (filter.kind, filter.only_guests) = (Some(kind), only_guests);
    let found = session.cluster.list_people(&filter).await?;
    let logins = Vec::from_iter(found.iter().map(|record| record.info.login.clone()));
    let used = super::report::used(session, logins).await;
    let (mut table, mut values) =
        (Table::new(&["login", "name", "state", ">quota", "folder", "invited by"]), Vec::new());
    for record in found {
        let (info, folder, inviter) =
            (record.info, record.profile.folder, record.invited_by.map(|by| by.to_string()));
        let used = used.get(&info.login).copied();
        let mut json = account_json(&info, used);
        (json["namespace"], json["invited_by"]) = (folder.map(|id| id.0).into(), inviter.clone().into());
        values.push(json);
        let (state, folder) =
            (state_word(info.state).to_owned(), folder.map(|id| format!("id:{id}")).unwrap_or_default());
        table.row([
            info.login.to_string(),
            info.name,
            state,
            quota_text(info.quota, used),
            folder,
            inviter.unwrap_or_default(),
        ]);
    }
    Ok(Outcome::ok(table.without_empty(&["quota", "folder", "invited by"]).render(), values.into()))
}

/// Runs `admin user hand-over`.
pub async fn hand_over(session: &Session, login: &Login, heir: &Login, yes: bool) -> exit::Result<Outcome> {
    let cluster = &session.cluster;
    let heirs = session.members(vec![Principal::User(heir.clone())]).await?;
    let heir = if let [Principal::User(found)] = &heirs[..] { found } else { heir };
    cluster.check_successor(login, heir).await?;
    if session.login().is_ok_and(|own| own == login) {
        return Err(
            Error::invalid("you would be signed out before the end: ask another administrator").into()
        );
    }
    let owned = cluster.list_belongings(login).await?.owned;
    if !yes {
        let links =
            counted(cluster.find_links(LinkScope::Creator(login.clone())).await?.len() as u64, "link");
        let names: String = named(session, &owned).await.iter().map(|name| format!(", {name}")).collect();
        return Err(Failure::refused(format!(
            "this would disable {login}, end their {links}, devices and keys, and give {heir} their files{names}. Files in \
             their trash may stay behind: add --yes to do it"
        )));
    }
    if cluster.fetch_account(login).await?.state == AccountState::Active {
        cluster.change_account(login, AccountChange::Disable).await?;
    }
    let partly = |e: Error| e.context(format!("{login} is disabled, but the hand-over has to be run again"));
    let count = cluster.hand_over(login, heir).await.map_err(partly)?;
    let text = format!(
        "{login} cannot sign in any more, and {heir} has taken over {}",
        counted(count as u64, "folder")
    );
    let owned = Vec::from_iter(owned.iter().map(reached_json));
    Ok(Outcome::ok(
        text,
        json!({ "login": login.as_str(), "to": heir.as_str(), "given": count, "owned": owned }),
    ))
}

/// Each namespace with its name, for people.
pub async fn named(session: &Session, all: &[ReachedNamespace]) -> Vec<String> {
    let mut names = Vec::new();
    for found in all {
        let name = session.cluster.name_of_folder(found).await.unwrap_or_default();
        names.push(format!("{} (id:{})", printable(name), found.id));
    }
    names
}

/// Runs an `admin link` subcommand.
pub async fn links(session: &Session, command: AdminLink) -> exit::Result<Outcome> {
    let all = session.cluster.list_all_links().await?;
    let AdminLink::Remove { id } = command else { return Ok(link::listing(&all, None)) };
    let found = all.iter().find(|link| link.info.id == DeviceId(id));
    let found = found
        .ok_or_else(|| Error::not_found(format!("there is no link {id}: see `cloudsync admin link list`")))?;
    let told = session.cluster.remove_device(&found.by, Some(found.info.id)).await?.told;
    Ok(Outcome::ok(format!("revoked link {id} of {}", found.by), super::report::enforcement_json(told)))
}

/// Runs an `admin directory` subcommand.
pub async fn directory(session: &Session, command: AdminDirectory) -> exit::Result<Outcome> {
    let cluster = &session.cluster;
    match command {
        AdminDirectory::ScimToken => {
            return Ok(token_outcome(&cluster.create_scim_token(TenantId::FIRST).await?));
        }
        AdminDirectory::AllowRemovals => {
            cluster.allow_removals(TenantId::FIRST).await?;
            let text = "for an hour, removals raise no alarm, and lists may disable any number of people";
            return Ok(Outcome::ok(text, json!({ "is_paused": false })));
        }
        AdminDirectory::Status | AdminDirectory::Sync => {}
    }
    let status = cluster.control_directory(command == AdminDirectory::Sync).await?;
    let removals = cluster.fetch_rules(TenantId::FIRST).await?.1;
    let mut lines =
        vec![("server", if status.server.is_empty() { "none".to_owned() } else { status.server.clone() })];
    lines.extend(status.applied.map(|at| ("applied", format!("{}: {}", time(at), status.summary))));
    lines.extend(status.failure.iter().map(|failure| ("failed", failure.clone())));
    lines.extend(status.problems.iter().map(|problem| ("left out", problem.clone())));
    lines.extend(removals.alarm().map(|(found, remedy)| ("alarm", format!("{found}: {remedy}"))));
    let json = json!({
        "server": status.server,
        "applied": status.applied.map(|at| at.0),
        "failure": status.failure,
        "summary": status.summary,
        "problems": status.problems,
        "is_paused": removals.is_paused,
        "removal_count": removals.count,
    });
    let mut outcome = Outcome::ok(describe(&lines), json);
    let has_left_out = command == AdminDirectory::Sync && !status.problems.is_empty();
    if removals.is_paused || status.failure.is_some() || has_left_out {
        outcome.exit = Exit::Degraded;
    }
    Ok(outcome)
}
