//! Brings the partitions that an earlier release has written up to this one.
//!
//! Owns: every step that a leader must propose for that. A step that needs nothing but the partition's rows runs inside
//! the command that raises the level, in [`tree::Machine::raised`].

use std::collections::BTreeSet;
use std::sync::Arc;

use proto::audit::Actor;
use proto::command::RootCommand;
use proto::map::{PartitionKind, ROOT};
use proto::people::PeopleChange;
use proto::roster::AccountKind;
use proto::sharing::FoundTeam;
use raft::{Group, State};
use tracing::debug;
use tree::{namespace, root};
use types::{ErrorKind, Login, Result};

use super::core::Metaserver;
use crate::limits::MIGRATION_CHECK_PERIOD;

/// Goes through each partition once, when this node first leads it. Each step finds out whether it is needed, so one
/// that was interrupted is finished by the next leader.
pub(super) async fn migrate(server: Arc<Metaserver>) {
    let mut done = BTreeSet::new();
    while !server.is_retired() {
        let mut due = server.host.groups();
        due.retain(|group| group.is_leader() && !done.contains(&group.id()));
        for group in due {
            match migrate_partition(&server, &group).await {
                Ok(()) => drop(done.insert(group.id())),
                Err(e) => debug!(partition = %group.id(), "the partition will be migrated later: {e}"),
            }
        }
        env::time::sleep(MIGRATION_CHECK_PERIOD).await;
    }
}

async fn migrate_partition(server: &Metaserver, group: &Arc<Group>) -> Result<()> {
    server.raise_level(group).await?;
    match server.kind_of(group.id())? {
        PartitionKind::Root => date_history(server, group).await,
        PartitionKind::Tree => {
            index_accounts(server, group).await?;
            found_teams(server, group).await?;
            super::known::migrate(server, group).await
        }
        PartitionKind::Index => Ok(()),
    }
}

/// A restore below level 16 has not recorded its time.
async fn date_history(server: &Metaserver, group: &Arc<Group>) -> Result<()> {
    let known = server.read_newest(group, |state| root::restores(state)).await?.histories;
    if known.last().map_or(0, |(history, _)| *history) >= server.current_map()?.epoch.history() {
        return Ok(());
    }
    server.propose(ROOT, RootCommand::DateHistory).await
}

/// Enters the accounts from before level 11 in the directory.
async fn index_accounts(server: &Metaserver, group: &Arc<Group>) -> Result<()> {
    let (mut after, mut self_described): (Option<Login>, Option<BTreeSet<String>>) = (None, None);
    loop {
        let read = move |state: &State| {
            let page = namespace::list_accounts(state, after.as_ref())?;
            let mut missing = Vec::new();
            for account in page.accounts {
                if namespace::standing(state, &account.login)?.is_none() {
                    missing.push(account.login);
                }
            }
            Ok((missing, page.next))
        };
        let (missing, next) = server.read_newest(group, read).await?;
        if !missing.is_empty() && self_described.is_none() {
            self_described = Some(server.read_newest(group, find_self_described).await?);
        }
        for login in missing {
            let is_email_proved =
                self_described.as_ref().is_some_and(|doubted| !doubted.contains(login.as_str()));
            let actor = Actor { who: format!("node/{}", server.node), from: None };
            server
                .change_people(group.id(), actor, PeopleChange::IndexAccount { login, is_email_proved })
                .await?;
        }
        after = next;
        if after.is_none() {
            return Ok(());
        }
    }
}

/// Makes the folders of the teams from before level 17 known as such.
async fn found_teams(server: &Metaserver, group: &Arc<Group>) -> Result<()> {
    let mut after: Option<Login> = None;
    loop {
        let read = move |state: &State| {
            let (page, mut teams) = (namespace::list_accounts(state, after.as_ref())?, Vec::new());
            for account in page.accounts {
                let profile = namespace::person(state, &account.login)?.profile;
                let folder = profile.folder.filter(|_| profile.kind == AccountKind::Team);
                teams.extend(folder.map(|folder| FoundTeam {
                    folder,
                    team: account.login,
                    founded: account.created,
                }));
            }
            Ok((teams, page.next))
        };
        let (teams, next) = server.read_newest(group, read).await?;
        for team in teams {
            match server.ask_slot(team.folder.slot(), &team).await {
                Err(e) if e.kind() == ErrorKind::NotFound => {}
                done => done?,
            }
        }
        after = next;
        if after.is_none() {
            return Ok(());
        }
    }
}

/// The accounts whose profile was last edited by their owner. Below level 11, no row says who set an address.
fn find_self_described(state: &State) -> Result<BTreeSet<String>> {
    let (mut logins, mut after) = (BTreeSet::new(), 0);
    loop {
        let page = namespace::list_audit_events(state, after)?;
        for (position, event) in page.events {
            after = position;
            if event.action == "account.describe"
                && event.actor.who.strip_prefix("user/") == Some(&event.target)
            {
                logins.insert(event.target);
            } else if event.action == "account.describe" {
                logins.remove(&event.target);
            }
        }
        if !page.more {
            return Ok(logins);
        }
    }
}
