//! `admin team`: the folders that the organisation owns.

use client::{NewTeam, TeamFolder};
use device::Session;
use proto::accounts::{AccountChange, AccountState};
use proto::shares::{AccessRole, ChangeAccess};
use proto::teams::{TeamChange, TeamState};
use serde_json::json;
use types::{Principal, Result, TenantId, printable};

use super::report::{account_json, state_word, used};
use crate::args::{AdminTeam, Quota, TeamChanges};
use crate::exit::{self, Failure};
use crate::output::{Outcome, Table, size, time};

/// Runs an `admin team` subcommand.
pub async fn team(session: &Session, command: AdminTeam) -> exit::Result<Outcome> {
    let cluster = &session.cluster;
    let (team, change, effect) = match command {
        AdminTeam::Create { name, managers, editors, viewers, quota, from } => {
            let mut new = NewTeam::default();
            new.members = members(session, [viewers, editors, managers]).await?;
            if let Some(from) = from {
                new.folder = Some(session.find_existing(&from).await?);
            }
            (new.name, new.quota) = (name.clone(), quota);
            let (login, folder) = Box::pin(cluster.create_team(TenantId::FIRST, new)).await?;
            let name = printable(name);
            let text =
                format!("{name} is the team folder id:{folder}, and the account {login} has its quota");
            return Ok(Outcome::ok(text, json!({ "login": login.as_str(), "namespace": folder.0 })));
        }
        AdminTeam::Rename { team, name } => {
            let (login, name) = (cluster.rename_team(&team, &name).await?, name.trim());
            let text = format!("the team folder of {login} is now called {}", printable(name));
            return Ok(Outcome::ok(text, json!({ "login": login.as_str(), "name": name })));
        }
        AdminTeam::List => return Ok(list(session).await?),
        AdminTeam::Set(changes) => return Ok(Box::pin(set(session, *changes)).await?),
        AdminTeam::Delete { team, yes: false } => {
            let name = printable(cluster.find_team(&team).await?.account.name);
            return Err(Failure::refused(format!(
                "this would take {name} from its members' files and devices, pause its links, and purge it after 30 days: \
                 add --yes to do it"
            )));
        }
        AdminTeam::Delete { team, yes: true } => (
            team,
            TeamChange::Delete,
            "is deleted; for 30 days `cloudsync admin team restore` brings it back",
        ),
        AdminTeam::Archive { team } => {
            (team, TeamChange::Archive, "is read-only, until `cloudsync admin team restore`")
        }
        AdminTeam::Restore { team } => (team, TeamChange::Restore, "is in use again"),
    };
    let found = cluster.find_team(&team).await?;
    cluster.change_team(found.status.folder, change).await?;
    Ok(done(&found, effect))
}

fn done(TeamFolder { account, status }: &TeamFolder, effect: &str) -> Outcome {
    let json = json!({ "login": account.login.as_str(), "namespace": status.folder.0 });
    Outcome::ok(format!("{} {effect}", printable(&account.name)), json)
}

/// The viewers, editors and managers that were named, in this order.
async fn members(session: &Session, named: [Vec<Principal>; 3]) -> Result<Vec<(Principal, AccessRole)>> {
    let mut all = Vec::new();
    for (who, role) in named.into_iter().zip([AccessRole::Viewer, AccessRole::Editor, AccessRole::Manager]) {
        for who in session.cluster.find_addressees(who).await? {
            all.push((who?.who, role));
        }
    }
    Ok(all)
}

async fn set(session: &Session, changes: TeamChanges) -> Result<Outcome> {
    let TeamChanges { team, managers, editors, viewers, removed, quota, bucket, editor_links } = changes;
    let (cluster, added) = (&session.cluster, members(session, [viewers, editors, managers]).await?);
    let found = cluster.find_team(&team).await?;
    let (namespace, mut changes) = (found.status.folder, Vec::new());
    if !removed.is_empty() {
        let grants = cluster.list_access(namespace).await?.grants;
        for who in removed {
            // A grant can outlive its account or group.
            match grants.iter().any(|grant| grant.who == who) {
                true => changes.push((who, None)),
                false => changes.extend(session.members(vec![who]).await?.into_iter().map(|who| (who, None))),
            }
        }
    }
    changes.extend(added.into_iter().map(|(who, role)| (who, Some(role))));
    // The name can be taken, so it comes first.
    for change in bucket.map(TeamChange::Bucket).into_iter().chain(editor_links.map(TeamChange::EditorLinks))
    {
        cluster.change_team(namespace, change).await?;
    }
    if !changes.is_empty() {
        let change =
            ChangeAccess { namespace, changes, valid_ms: None, partly: false, message: String::new() };
        cluster.change_access(change).await?.results.into_iter().collect::<Result<()>>()?;
    }
    if let Some(Quota(limit)) = quota {
        cluster.change_account(&found.account.login, AccountChange::SetQuota(limit)).await?;
    }
    Ok(done(&found, "is changed"))
}

async fn list(session: &Session) -> Result<Outcome> {
    let teams = session.cluster.list_teams().await?;
    let sizes = used(session, teams.iter().map(|team| team.account.login.clone()).collect()).await;
    let mut table =
        Table::new(&["name", "state", ">size", ">quota", "editors' links", "bucket", "login", "folder"]);
    let mut values = Vec::new();
    for team in &teams {
        let (TeamFolder { account, status }, has_manager) = (team, session.cluster.has_manager(team).await?);
        let (state, deleted) = match status.state {
            TeamState::Deleted(since) => (format!("deleted {}", time(since)), Some(since.0)),
            TeamState::Active if account.state != AccountState::Active => {
                (format!("its account is {}", state_word(account.state)), None)
            }
            state if has_manager => (state.name().to_owned(), None),
            state => (format!("{}, no manager", state.name()), None),
        };
        // What is deleted counts against no quota, so its size is not known here.
        let bytes = sizes.get(&account.login).copied().filter(|_| deleted.is_none());
        table.row([
            account.name.clone(),
            state,
            bytes.map(size).unwrap_or_default(),
            account.quota.map(size).unwrap_or_default(),
            if status.has_editor_links { "allowed" } else { "forbidden" }.to_owned(),
            status.bucket.clone().unwrap_or_default(),
            account.login.to_string(),
            format!("id:{}", status.folder),
        ]);
        let mut json = account_json(account, bytes);
        (json["namespace"], json["invited_by"]) = (status.folder.0.into(), serde_json::Value::Null);
        json["deleted_ms"] = deleted.into();
        // Otherwise that of its account shows, which an earlier release may have disabled or deleted.
        if status.state != TeamState::Active {
            json["state"] = status.state.name().into();
        }
        (json["has_manager"], json["editor_links"]) = (has_manager.into(), status.has_editor_links.into());
        json["bucket"] = status.bucket.clone().into();
        values.push(json);
    }
    Ok(Outcome::ok(table.without_empty(&["quota", "bucket"]).render(), values.into()))
}
