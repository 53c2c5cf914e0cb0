//! Answers searches for people, and enters the accounts of older releases in the directory.

use std::collections::BTreeSet;
use std::sync::Arc;

use access::{Action, authorize};
use net::Caller;
use proto::audit::Actor;
use proto::command::LEVEL_TEAMS;
use proto::directory::{FindPeople, PeopleQuery, PersonCard};
use proto::people::PeopleChange;
use raft::{Group, State};
use tracing::debug;
use tree::namespace;
use types::limits::ACCESS_CHANGE_COUNT_MAX;
use types::{Error, Login, Result};

use super::core::Metaserver;
use super::sign_in::check_label;
use crate::limits::DIRECTORY_CHECK_PERIOD;

pub(super) async fn find_people(
    server: &Metaserver,
    caller: &Caller,
    request: FindPeople,
) -> Result<Vec<PersonCard>> {
    let FindPeople { partition, tenant, query } = request;
    match &query {
        PeopleQuery::Logins(logins) if logins.len() > ACCESS_CHANGE_COUNT_MAX => {
            return Err(Error::invalid(format!("{} names in one request", logins.len())));
        }
        PeopleQuery::Logins(_) => {}
        PeopleQuery::Address(_) if caller.pass.as_ref().is_some_and(|pass| pass.scope.is_guest) => {
            return Ok(Vec::new());
        }
        PeopleQuery::Address(address) => check_label(address)?,
        PeopleQuery::Words(words) => {
            authorize(caller.who(), Action::ActAsNode).and_then(|()| check_label(words))?
        }
    }
    let tenant =
        match caller.pass.as_ref().filter(|_| authorize(caller.who(), Action::AdministerCluster).is_err()) {
            Some(pass) => Some(pass.tenant),
            None if caller.identity.is_node() => tenant,
            None => authorize(caller.who(), Action::AdministerCluster).map(|()| tenant)?,
        };
    let find = move |state: &State| namespace::find_people(state, tenant, &query);
    server.read_newest(&server.tree_group(partition)?, find).await
}

/// Goes through each partition once, when this node first leads it.
pub(super) async fn index_old_accounts(server: Arc<Metaserver>) {
    let mut done = BTreeSet::new();
    while !server.is_retired() {
        for group in server.led_trees() {
            if done.contains(&group.id()) || server.has_level(group.id(), LEVEL_TEAMS) != Ok(true) {
                continue;
            }
            match index_partition(&server, &group).await {
                Ok(()) => drop(done.insert(group.id())),
                Err(e) => debug!(partition = %group.id(), "the directory is not complete yet: {e}"),
            }
        }
        env::time::sleep(DIRECTORY_CHECK_PERIOD).await;
    }
}

async fn index_partition(server: &Metaserver, group: &Arc<Group>) -> Result<()> {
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

/// The accounts whose profile was last edited by their owner. Older releases did not record who set an address.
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
