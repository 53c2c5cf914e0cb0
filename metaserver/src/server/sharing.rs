//! Requests about share links.

use std::sync::Arc;

use access::{Action, LinkFacts, Privilege, Ruling, authorize};
use net::Caller;
use proto::accounts::{DeviceToken, login_slot};
use proto::links::{
    ChangeLink, CollectLinks, CreateLink, FindLinks, LinkAction, LinkCreated, LinkDetails, LinkScope,
    LinkTarget, LinkUses, ListLinkUses, TenureQuestion, UseLink,
};
use proto::people::{NewSharedLink, PeopleChange};
use proto::roster::ListAllLinks;
use proto::routes::RouteItem;
use proto::shares::AccessRole;
use proto::sharing::TieShare;
use raft::State;
use tree::namespace;
use types::limits::LINK_MESSAGE_SIZE_MAX;
use types::{DeviceId, Error, ErrorKind, Login, Millis, NamespaceId, Principal, Result, TenantId};

use super::audit::actor;
use super::core::Metaserver;
use super::link_rows::{collect, collect_everywhere, judge};
use super::mail::{Announcement, Postman};
use super::origin::Origin;
use super::revocations::Revoker;
use super::sign_in::check_label;
use super::tenure::{has_lapsed, holder, tenure, tenures};
use super::{people, view};
use crate::passwords::Passwords;

/// Creates, finds and changes share links, and records their use.
#[derive(Debug)]
pub(super) struct ShareLinks {
    server: Arc<Metaserver>,
    revoker: Arc<Revoker>,
    passwords: Arc<Passwords>,
    postman: Arc<Postman>,
}

impl ShareLinks {
    pub(super) fn new(
        server: Arc<Metaserver>,
        revoker: Arc<Revoker>,
        passwords: Arc<Passwords>,
        postman: Arc<Postman>,
    ) -> Self {
        Self { server, revoker, passwords, postman }
    }

    pub(super) async fn create_link(&self, caller: &Caller, request: CreateLink) -> Result<LinkCreated> {
        let pass = caller
            .pass
            .as_ref()
            .ok_or_else(|| Error::denied("only user accounts have links: sign in first"))?;
        authorize(caller.who(), Action::ActForAccount(&pass.login))?;
        self.add(caller, (&pass.login, pass.tenant), request, Origin::Person).await
    }

    /// Creates a link of an account that the caller may act for. An import's password is a hash already.
    pub(super) async fn add(
        &self,
        caller: &Caller,
        (creator, tenant): (&Login, TenantId),
        request: CreateLink,
        origin: Origin,
    ) -> Result<LinkCreated> {
        let CreateLink { target, password, valid_ms, name, download_limit, terms } = request;
        check_label(&name)?;
        Self::check_role(target.role, terms.recipient.is_some())?;
        check_message(&terms.message)?;
        if let Some(recipient) = &terms.recipient {
            if !target.is_file {
                return Err(Error::invalid(
                    "only a file is shared this way: give access to a folder instead",
                ));
            }
            let unknown =
                people::unknown(&self.server, tenant, &[Principal::User(recipient.clone())]).await?;
            unknown.into_values().next().map_or(Ok(()), Err)?;
        }
        let password = if matches!(origin, Origin::Person) { self.hash(password).await? } else { password };
        let salt = self.new_salt();
        let secret = self.server.secret.link_secret(salt);
        let hash = *blake3::hash(&secret).as_bytes();
        let created = self.server.env.clock.wall();
        let mut expires = valid_ms.map(|ms| created.plus(ms));
        if terms.recipient.is_none() {
            let facts = LinkFacts { created, expires, has_password: password.is_some() };
            expires = self.link_end(creator, facts).await?;
        }
        let announcement = terms.recipient.clone().filter(|_| origin.is_announced()).map(|to| Announcement {
            tenant,
            to: [Principal::User(to)].into(),
            by: Some(caller.identity.to_string()),
            sentence: format!("shared {name} with you"),
            path: format!("/item/{}", target.inode),
            message: terms.message.clone(),
            is_urgent: false,
        });
        let link = NewSharedLink { hash, target, password, name, expires, download_limit };
        let granted = tenure(&self.server, creator, target).await?;
        if let Some(recipient) = terms.recipient.clone().filter(|_| granted.is_some()) {
            let tie = TieShare(RouteItem { namespace: target.namespace, inode: target.inode }, recipient);
            self.server.ask_slot(target.namespace.slot(), &tie).await?;
        }
        let granted = granted.unwrap_or_default();
        let change = PeopleChange::AddLinkWith { login: creator.clone(), link, terms, salt, granted };
        let id = self.server.propose_credential(caller, creator, origin.command(caller, change)).await?;
        announcement.into_iter().for_each(|it| self.postman.announce(it));
        Ok(LinkCreated { token: DeviceToken { id, secret } })
    }

    /// The end of a public link with settings that were just chosen, if its creator's rules allow them.
    async fn link_end(&self, creator: &Login, facts: LinkFacts) -> Result<Option<Millis>> {
        let tenant =
            people::account(&self.server, self.server.login_partition(creator), creator).await?.info.tenant;
        let found = people::affiliation_of(&self.server, tenant, &Principal::User(creator.clone())).await?;
        Ruling::of(&found.rules, &found.groups).new_link_end(facts, self.server.env.clock.wall())
    }

    /// A person whom a file is shared with may comment on it or edit it.
    fn check_role(role: AccessRole, has_recipient: bool) -> Result<()> {
        match (role, has_recipient) {
            (AccessRole::Viewer, _) | (AccessRole::Uploader | AccessRole::Editor, false) => Ok(()),
            (AccessRole::Commenter | AccessRole::Editor, true) => Ok(()),
            (_, true) => Err(Error::invalid("a file is shared with a viewer, a commenter or an editor")),
            (_, false) => Err(Error::invalid("a link's role must be viewer, uploader or editor")),
        }
    }

    pub(super) async fn list_all(
        &self,
        caller: &Caller,
        ListAllLinks(partition, after): ListAllLinks,
    ) -> Result<Vec<LinkDetails>> {
        authorize(caller.who(), Action::AdministerCluster)?;
        let (server, group) = (&*self.server, self.server.tree_group(partition)?);
        let ids = server.read_newest(&group, move |state| namespace::list_all_links(state, after)).await?;
        let mut links = collect(server, partition, ids.into_iter().map(LinkScope::Id).collect()).await?;
        judge(server, &mut links).await?;
        links.iter_mut().for_each(|link| link.token = None);
        Ok(links)
    }

    pub(super) async fn change_link(&self, caller: &Caller, request: ChangeLink) -> Result<DeviceToken> {
        let ChangeLink { link: id, mut edit, resumes } = request;
        let pass = caller
            .pass
            .as_ref()
            .ok_or_else(|| Error::denied("only user accounts have links: sign in first"))?;
        authorize(caller.who(), Action::ActForAccount(&pass.login))?;
        let link = load(&self.server, id).await?;
        if link.by != pass.login && !is_managed_by(&self.server, caller, &link).await? {
            return Err(no_link(id));
        }
        if resumes && (link.by != pass.login || pass.scope.is_app) {
            return Err(Error::denied(format!(
                "only {} can resume this link, on a signed-in device",
                link.by
            )));
        }
        if edit.target.is_none() {
            let now = tenures(&self.server, vec![TenureQuestion::from(&link)]).await?;
            if has_lapsed(link.granted, now.into_iter().next().flatten()) {
                return Err(Error::conflict("this link has ended: create a new one")
                    .because(types::reason::own_link_expired()));
            }
        }
        let has_recipient = link.terms.recipient.is_some();
        edit.role.map_or(Ok(()), |role| Self::check_role(role, has_recipient))?;
        if !has_recipient && edit.target.is_none() {
            let has_password = edit.password.as_ref().map_or(link.info.has_password, Option::is_some);
            let facts =
                LinkFacts { created: link.info.created, expires: edit.expires.flatten(), has_password };
            let end = self.link_end(&link.by, facts).await?;
            edit.expires = edit.expires.map(|_| end);
        }
        edit.message.as_deref().map_or(Ok(()), check_message)?;
        if link.info.is_file && !has_recipient && edit.role.is_some_and(|role| role != AccessRole::Viewer) {
            return Err(Error::invalid("a link to a file is read-only: create a link to its folder instead"));
        }
        let mut granted = Millis(0);
        if let Some((namespace, inode)) = edit.target {
            let new = LinkTarget { namespace, inode, ..link.info.target() };
            let of = |manager: &Login| TenureQuestion::of(manager.clone(), new);
            let asked = vec![TenureQuestion::from(&link), of(&link.by), of(&pass.login)];
            granted = match tenures(&self.server, asked).await?[..] {
                [before, Some(since), Some(_)] if !has_lapsed(link.granted, before) => since,
                _ => return Err(Error::denied("a link can lead only to what its creator manages")),
            };
        }
        if let Some(password) = edit.password {
            edit.password = Some(self.hash(password).await?);
        }
        let partition = self.server.map().tree_partition(id.slot());
        let change = PeopleChange::EditLink { link: id, edit, salt: self.new_salt(), granted };
        let changed = self.server.change_people(partition, actor(caller), change).await?;
        self.revoker.publish_revocations(partition, &changed).await?;
        if resumes && link.is_paused {
            self.server.add_credential(caller, actor(caller), &link.by, PeopleChange::ResumeLink(id)).await?;
        }
        load(&self.server, id).await?.token.ok_or_else(|| Error::internal("a changed link has no secret"))
    }

    async fn hash(&self, password: Option<String>) -> Result<Option<String>> {
        match password {
            Some(password) => self.passwords.hash(password, self.server.env.random.bytes()).await.map(Some),
            None => Ok(None),
        }
    }

    fn new_salt(&self) -> u128 {
        u128::from_le_bytes(self.server.env.random.bytes())
    }

    pub(super) async fn find_links(
        &self,
        caller: &Caller,
        FindLinks(scope): FindLinks,
    ) -> Result<Vec<LinkDetails>> {
        let (server, login) = (&*self.server, caller.pass.as_ref().map(|pass| &pass.login));
        let mut may_open = true;
        let mut links = match &scope {
            LinkScope::Id(id) => {
                login.map_or(Ok(()), |login| authorize(caller.who(), Action::ActForAccount(login)))?;
                let link = load(server, *id).await?;
                may_open = caller.identity.is_node() || is_concerned(server, caller, &link).await?;
                if !may_open && authorize(caller.who(), Action::AdministerCluster).is_err() {
                    return Err(no_link(*id));
                }
                vec![link]
            }
            LinkScope::Creator(person) | LinkScope::Recipient(person) => {
                authorize(caller.who(), Action::ActForAccount(person))?;
                may_open = login == Some(person);
                match scope {
                    LinkScope::Creator(_) => {
                        collect(server, server.login_partition(person), vec![scope.clone()]).await?
                    }
                    _ => collect_everywhere(server, vec![scope.clone()]).await?,
                }
            }
            LinkScope::Namespace(id) | LinkScope::Item(id, _) => {
                self.find_managed(caller, *id, scope.clone()).await?
            }
        };
        judge(server, &mut links).await?;
        links.iter_mut().for_each(|link| link.token = link.token.filter(|_| may_open));
        links.sort_by_key(|link| (link.info.created, link.info.id));
        Ok(links)
    }

    /// The links whose targets are in or below a namespace now, as far as the caller manages them.
    async fn find_managed(
        &self,
        caller: &Caller,
        id: NamespaceId,
        scope: LinkScope,
    ) -> Result<Vec<LinkDetails>> {
        let server = &*self.server;
        server.authorize_newest(caller, id, Privilege::Manage).await?;
        let group = server.group(server.partition_of(id))?;
        let scopes = match scope {
            LinkScope::Item(..) => vec![scope],
            // A file's link is indexed under the namespace that it was made in.
            _ => {
                let drive = server
                    .read_newest(&group, move |state: &State| namespace::link_origins(state, id))
                    .await?;
                drive.into_iter().map(LinkScope::Namespace).collect()
            }
        };
        let mut links = collect_everywhere(server, scopes).await?;
        links.retain(|link| link.info.namespace.slot() == id.slot());
        let (caller, now) = (caller.clone(), server.env.clock.agreed());
        let keep = move |state: &State| {
            let mut kept = Vec::new();
            for link in links {
                let at = holder(state, link.info.target())?;
                let is_below = at == id || namespace::is_nested_in(state, at, id)?;
                if is_below && view::may(state, &caller, at, Privilege::Manage, now)? {
                    kept.push(link);
                }
            }
            Ok(kept)
        };
        server.read_newest(&group, keep).await
    }

    pub(super) async fn collect_links(
        &self,
        caller: &Caller,
        request: CollectLinks,
    ) -> Result<Vec<LinkDetails>> {
        authorize(caller.who(), Action::ActAsNode)?;
        collect(&self.server, request.partition, request.scopes).await
    }

    /// Records or rejects an imminent link access.
    pub(super) async fn use_link(&self, caller: &Caller, request: UseLink) -> Result<()> {
        authorize(caller.who(), Action::ActAsNode)?;
        let (id, action) = (request.link, request.action);
        let partition = self.server.map().tree_partition(id.slot());
        self.server.change_people(partition, actor(caller), PeopleChange::UseLink(request)).await?;
        if action == LinkAction::Upload
            && self.postman.is_configured()
            && let Ok(link) = load(&self.server, id).await
            && link.info.role == AccessRole::Uploader
        {
            self.postman.announce(Announcement {
                // No group is named.
                tenant: TenantId::FIRST,
                to: [Principal::User(link.by)].into(),
                by: None,
                sentence: format!("Files that you have requested are arriving in {}", link.info.name),
                path: format!("/item/{}", link.info.inode),
                message: String::new(),
                is_urgent: false,
            });
        }
        Ok(())
    }

    pub(super) async fn list_link_uses(&self, caller: &Caller, request: ListLinkUses) -> Result<LinkUses> {
        let ListLinkUses { login, link } = request;
        authorize_for_link(&self.server, caller, (&login, link), false).await?;
        let group = self.server.group(self.server.login_partition(&login))?;
        let list = move |state: &State| namespace::list_link_uses(state, &login, link);
        Ok(LinkUses { uses: self.server.read_newest(&group, list).await? })
    }
}

/// Allows those who act for the creator's account and the managers of the link's target, and perhaps its recipient.
pub(super) async fn authorize_for_link(
    server: &Metaserver,
    caller: &Caller,
    (creator, id): (&Login, DeviceId),
    allows_recipient: bool,
) -> Result<()> {
    let Err(denied) = authorize(caller.who(), Action::ActForAccount(creator)) else { return Ok(()) };
    let is_person = |login| authorize(caller.who(), Action::ActForAccount(login)).is_ok();
    let Some(login) = caller.pass.as_ref().map(|pass| &pass.login).filter(|login| is_person(login)) else {
        return Err(denied);
    };
    if id.slot() != login_slot(creator) {
        return Err(denied);
    }
    let link = match load(server, id).await {
        Err(e) if e.kind() == ErrorKind::NotFound => return Err(denied),
        link => link?,
    };
    let is_recipient = allows_recipient && link.terms.recipient.as_ref() == Some(login);
    if link.by == *creator && (is_recipient || is_managed_by(server, caller, &link).await?) {
        Ok(())
    } else {
        Err(denied)
    }
}

async fn is_concerned(server: &Metaserver, caller: &Caller, link: &LinkDetails) -> Result<bool> {
    let is_party = |login: &Login| link.by == *login || link.terms.recipient.as_ref() == Some(login);
    Ok(caller.pass.as_ref().is_some_and(|pass| is_party(&pass.login))
        || is_managed_by(server, caller, link).await?)
}

async fn is_managed_by(server: &Metaserver, caller: &Caller, link: &LinkDetails) -> Result<bool> {
    let Some(pass) = &caller.pass else { return Ok(false) };
    Ok(tenure(server, &pass.login, link.info.target()).await?.is_some())
}

/// A link of a partition that this node leads.
async fn load(server: &Metaserver, id: DeviceId) -> Result<LinkDetails> {
    let partition = server.map().tree_partition(id.slot());
    collect(server, partition, vec![LinkScope::Id(id)]).await?.pop().ok_or_else(|| no_link(id))
}

fn no_link(id: DeviceId) -> Error {
    Error::not_found(format!("there is no link {id}"))
}

pub(super) fn check_message(message: &str) -> Result<()> {
    match message.len() <= LINK_MESSAGE_SIZE_MAX {
        true => Ok(()),
        false => Err(Error::invalid(format!("a message must have at most {LINK_MESSAGE_SIZE_MAX} bytes"))),
    }
}
