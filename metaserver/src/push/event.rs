//! What happened to a shared folder, and what each person is told about it.

use std::collections::BTreeSet;

use access::{Action, NamespaceFacts, Privilege, authorize};
use kv::Read;
use proto::namespace::Change;
use proto::shares::{AccessGrant, AccessList, AccessRole};
use serde_json::{Value, json};
use tree::namespace;
use types::{GroupName, Identity, Login, Millis, NamespaceId, Principal, Result, Seq, TenantId};

use crate::limits::{PUSH_LOOKBACK_MS, PUSH_RECORD_COUNT_MAX};

/// Something that people are notified of.
#[derive(Clone, Debug)]
pub enum FolderEvent {
    /// The folder was shared with these people and groups.
    Shared(BTreeSet<Principal>),
    /// Its contents changed. Holds the author and time of each change, oldest first.
    Changed(Vec<(String, Millis)>),
}

/// Everyone who has access to a folder.
#[derive(Clone, Debug)]
pub struct Audience {
    /// The tenant that the folder and the groups belong to.
    pub tenant: TenantId,
    folder: NamespaceId,
    name: Option<String>,
    /// Includes owners and the grants inherited from enclosing folders.
    grants: Vec<AccessGrant>,
}

impl Audience {
    /// Reads the access lists of a folder and of the folders that enclose it, without the grants that have `ended`.
    pub fn read(
        state: &dyn Read,
        folder: NamespaceId,
        ended: &BTreeSet<(NamespaceId, Principal)>,
    ) -> Result<Self> {
        let mut all = Vec::new();
        for id in [folder].into_iter().chain(namespace::namespaces_above(state, folder)?) {
            let AccessList { owner, grants, .. } = namespace::list_access(state, id)?;
            all.extend(grants.into_iter().filter(|grant| !ended.contains(&(id, grant.who.clone()))));
            if let Ok(who) = Principal::parse(&owner) {
                all.push(AccessGrant {
                    who,
                    role: AccessRole::Owner,
                    by: owner,
                    since: Millis(0),
                    until: None,
                });
            }
        }
        let tenant = namespace::head(state, folder)?.tenant;
        Ok(Self { tenant, folder, name: namespace::folder_name(state, folder)?, grants: all })
    }

    /// The people and groups that an event may concern.
    pub fn candidates(&self, event: &FolderEvent) -> BTreeSet<Principal> {
        match event {
            FolderEvent::Shared(grantees) => grantees.clone(),
            FolderEvent::Changed(_) => self.grants.iter().map(|grant| grant.who.clone()).collect(),
        }
    }

    /// The message for one person, or `None` if they caused the event themselves or may not know of it.
    pub fn message(
        &self,
        event: &FolderEvent,
        login: &Login,
        groups: &[GroupName],
        now: Millis,
    ) -> Option<Value> {
        let recipient = Identity::User(login.to_string()).to_string();
        let allows = |grant: &AccessGrant, privilege| self.allows(login, grant, privilege, now);
        let held = self.held_by(login, groups);
        let (kind, author) = match event {
            FolderEvent::Shared(grantees) => {
                let mut new = held.filter(|grant| grantees.contains(&grant.who) && grant.by != recipient);
                (
                    "shared",
                    &new.find(|grant| allows(grant, Privilege::See) || allows(grant, Privilege::Add))?.by,
                )
            }
            FolderEvent::Changed(changes) => {
                let since =
                    held.filter(|grant| allows(grant, Privilege::See)).map(|grant| grant.since).min()?;
                ("changed", &changes.iter().rfind(|(author, time)| *author != recipient && *time >= since)?.0)
            }
        };
        // Guests with a link have no name.
        let by = match Principal::parse(author) {
            Ok(Principal::User(login)) => Some(login.to_string()),
            _ => None,
        };
        Some(json!({ "type": kind, "ns": self.folder.to_string(), "name": self.name, "by": by }))
    }

    /// Whether a person may read the folder's files.
    pub fn may_read(&self, login: &Login, groups: &[GroupName], now: Millis) -> bool {
        self.may(Privilege::Read, login, groups, now)
    }

    pub fn may(&self, privilege: Privilege, login: &Login, groups: &[GroupName], now: Millis) -> bool {
        self.held_by(login, groups).any(|grant| self.allows(login, grant, privilege, now))
    }

    /// Those who may read the folder's files through a grant of their own.
    pub fn named_readers(&self, now: Millis) -> BTreeSet<Login> {
        let reader = |grant: &AccessGrant| match &grant.who {
            Principal::User(login) if self.allows(login, grant, Privilege::Read, now) => Some(login.clone()),
            _ => None,
        };
        self.grants.iter().filter_map(reader).collect()
    }

    fn held_by(&self, login: &Login, groups: &[GroupName]) -> impl Iterator<Item = &AccessGrant> {
        self.grants.iter().filter(move |grant| match &grant.who {
            Principal::User(user) => user == login,
            Principal::Group(group) => groups.contains(group),
            Principal::Admin(_) => false,
        })
    }

    fn allows(&self, login: &Login, grant: &AccessGrant, privilege: Privilege, now: Millis) -> bool {
        let (namespace, tenant, grants) = (self.folder, self.tenant, std::slice::from_ref(grant));
        let facts = NamespaceFacts { namespace, owner: "", tenant, grants, above: &[], now };
        authorize(&Identity::User(login.to_string()), Action::UseNamespace(privilege, facts)).is_ok()
    }
}

/// Returns the changes to a shared folder since `announced`, and the end of its journal. Without `announced`, only recent
/// changes count. Returns `None` if there are no such changes or the folder is not shared.
pub fn recent_changes(
    state: &dyn Read,
    folder: NamespaceId,
    announced: Option<Seq>,
    now: Millis,
) -> Result<Option<(FolderEvent, Seq)>> {
    if Audience::read(state, folder, &BTreeSet::new())?
        .grants
        .iter()
        .all(|grant| grant.role == AccessRole::Owner)
    {
        return Ok(None);
    }
    let journal = namespace::fetch_namespace(state, folder)?;
    let oldest = Seq(journal.seq.0.saturating_sub(PUSH_RECORD_COUNT_MAX.into())).max(journal.floor);
    let after = announced.map_or(oldest, |announced| announced.max(oldest));
    let changes: Vec<_> = namespace::pull_journal(state, folder, after, PUSH_RECORD_COUNT_MAX)?
        .records
        .into_iter()
        .filter(|record| {
            !matches!(record.change, Change::Base { .. } | Change::Split { .. } | Change::Object { .. })
        })
        .filter(|record| !record.author.starts_with(proto::import::IMPORT_AUTHOR))
        .filter(|record| announced.is_some() || now.since(record.time) <= PUSH_LOOKBACK_MS)
        .map(|record| (record.author, record.time))
        .collect();
    Ok((!changes.is_empty()).then_some((FolderEvent::Changed(changes), journal.seq)))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Who is notified, as `recipient<author`. Ann granted all access at time 10; she and Cy are in the group.
    fn notified(event: &FolderEvent) -> String {
        let grant = |who, role, until| AccessGrant {
            who: Principal::parse(who).unwrap(),
            role,
            by: "user/ann".into(),
            since: Millis(10),
            until,
        };
        let grants = vec![
            grant("user/bob", AccessRole::Editor, None),
            grant("group/team", AccessRole::Viewer, None),
            grant("user/uploader", AccessRole::Uploader, None),
            grant("user/expired", AccessRole::Editor, Some(Millis(50))),
        ];
        let audience = Audience { tenant: TenantId::FIRST, folder: NamespaceId(1), name: None, grants };
        let line = |name: &str| {
            let groups =
                Vec::from_iter(matches!(name, "ann" | "cy").then(|| GroupName::parse("team").unwrap()));
            let message = audience.message(event, &Login::parse(name).unwrap(), &groups, Millis(100))?;
            Some(format!("{name}<{}", message["by"].as_str().unwrap_or("?")))
        };
        let people = ["ann", "bob", "cy", "uploader", "expired", "revoked"];
        people.into_iter().filter_map(line).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn a_share_is_announced_to_new_members_who_still_have_access() {
        let grantees = ["group/team", "user/uploader", "user/expired", "user/revoked"];
        let event = FolderEvent::Shared(grantees.map(|who| Principal::parse(who).unwrap()).into());
        assert_eq!(notified(&event), "cy<ann uploader<ann");
    }

    #[test]
    fn a_change_is_announced_to_others_who_can_see_it() {
        let changed = |changes: &[(&str, u64)]| {
            let changes = changes.iter().map(|(author, time)| ((*author).to_owned(), Millis(*time)));
            notified(&FolderEvent::Changed(changes.collect()))
        };
        assert_eq!(changed(&[("user/bob", 20)]), "ann<bob cy<bob");
        assert_eq!(changed(&[("user/ann", 20), ("user/bob", 21)]), "ann<bob bob<ann cy<bob");
        assert_eq!(changed(&[("link/7", 20)]), "ann<? bob<? cy<?");
        assert_eq!(changed(&[("user/ann", 9)]), "", "the change predates the share");
    }
}
