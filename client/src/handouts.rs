//! Lists and ends the access that credentials have given to others.

use std::collections::BTreeMap;

use futures::{StreamExt, stream};
use proto::accounts::login_slot;
use proto::groups::GroupChange;
use proto::handouts::{Handout, ListHandouts, NoteHandouts, NotedHandout};
use proto::shares::ChangeAccess;
use types::{DeviceId, ErrorKind, Login, Principal, Result};

use crate::cluster::Cluster;
use crate::limits::DRIVE_READ_COUNT_MAX;

impl Cluster {
    /// Records that a credential has invited somebody. Nodes only.
    pub async fn note_invitation(&self, (by, maker): (&Login, DeviceId), invited: &Login) -> Result<()> {
        let handouts = vec![Handout::Invitation(invited.clone())];
        let request = NoteHandouts {
            login: by.clone(),
            maker,
            folder: String::new(),
            root: None,
            handouts,
            reserved: Default::default(),
        };
        self.ask(login_slot(by), &request).await
    }

    /// What some of an account's credentials have given out, themselves or through others, unless it is known to have ended.
    pub async fn list_handouts(&self, login: &Login, makers: &[DeviceId]) -> Result<Vec<NotedHandout>> {
        let (mut all, mut after) = (Vec::new(), None);
        loop {
            let page = self.ask(login_slot(login), &ListHandouts(login.clone(), after)).await?;
            let Some(last) = page.last() else { break };
            after = Some(last.handout.clone());
            all.extend(page.into_iter().filter(|noted| noted.makers.iter().any(|id| makers.contains(id))));
        }
        all.extend(Vec::from_iter(all.iter().flat_map(carried)));
        all.sort_by(|a, b| a.handout.cmp(&b.handout));
        all.dedup_by(|a, b| (&a.handout, &a.makers) == (&b.handout, &b.makers));
        let runs = all.chunk_by(|a, b| are_listed_together(&a.handout, &b.handout));
        let checks = Vec::from_iter(runs.map(|run| self.still_in_force(login, run.to_vec())));
        Ok(stream::iter(checks).buffered(DRIVE_READ_COUNT_MAX).concat().await)
    }

    /// Those of one folder or group that nobody has taken back or made their own.
    async fn still_in_force(&self, login: &Login, mut run: Vec<NotedHandout>) -> Vec<NotedHandout> {
        let own = Principal::User(login.clone()).to_string();
        match self.given_beside(&run[0].handout).await {
            Ok(present) => run.retain(|noted| {
                let is_own =
                    |by: &Option<String>| is_carried(noted) || by.as_ref().is_none_or(|by| *by == own);
                noted.copies.is_none() || present.get(&noted.handout).is_some_and(is_own)
            }),
            Err(e) if e.kind() == ErrorKind::NotFound => run.retain(|noted| noted.copies.is_none()),
            Err(_) => {}
        }
        run
    }

    /// All that is in force in its folder or group, each with its giver if that is recorded there.
    async fn given_beside(&self, handout: &Handout) -> Result<BTreeMap<Handout, Option<String>>> {
        Ok(match handout {
            Handout::Share(id, _) => {
                let grants = self.list_access(*id).await?.grants.into_iter();
                grants.map(|grant| (Handout::Share(*id, grant.who), Some(grant.by))).collect()
            }
            Handout::Membership(tenant, group, _) => {
                let members = self.list_members(*tenant, group).await?.into_iter();
                members
                    .map(|member| (Handout::Membership(*tenant, group.clone(), member.who), Some(member.by)))
                    .collect()
            }
            Handout::Hook(id, _) => {
                self.list_hooks(*id).await?.iter().map(|hook| (Handout::Hook(*id, hook.id), None)).collect()
            }
            _ => BTreeMap::from([(handout.clone(), None)]),
        })
    }

    /// False if the caller may not end it. An invited account stays, since others may have shared with it too.
    pub(crate) async fn end_handout(&self, handout: Handout) -> Result<bool> {
        let results = match handout {
            Handout::Share(namespace, who) => {
                let change = ChangeAccess {
                    namespace,
                    changes: vec![(who, None)],
                    valid_ms: None,
                    partly: false,
                    message: String::new(),
                };
                self.change_access(change).await.map(|changed| changed.results)
            }
            Handout::Membership(tenant, group, who) => self
                .change_group(tenant, &group, GroupChange::Remove(vec![who]))
                .await
                .map(|changed| changed.results),
            Handout::Hook(namespace, id) => Ok(vec![self.remove_hook(namespace, id).await]),
            _ => return Ok(false),
        };
        match results.and_then(|results| results.into_iter().collect()) {
            Ok(()) => Ok(true),
            Err(e) if e.is_transient() => Err(e),
            Err(_) => Ok(false),
        }
    }
}

/// The same share in each copy of its folder. There it is in the mover's name.
fn carried(noted: &NotedHandout) -> Vec<NotedHandout> {
    let Handout::Share(_, who) = &noted.handout else { return Vec::new() };
    Vec::from_iter(noted.copies.iter().flatten().map(|id| {
        let mut copy = noted.clone();
        copy.handout = Handout::Share(*id, who.clone());
        copy
    }))
}

fn is_carried(noted: &NotedHandout) -> bool {
    matches!((&noted.handout, &noted.copies), (Handout::Share(id, _), Some(copies)) if copies.contains(id))
}

fn are_listed_together(one: &Handout, other: &Handout) -> bool {
    match (one, other) {
        (Handout::Share(a, _), Handout::Share(b, _)) | (Handout::Hook(a, _), Handout::Hook(b, _)) => a == b,
        (Handout::Membership(t, a, _), Handout::Membership(u, b, _)) => (t, a) == (u, b),
        _ => false,
    }
}
