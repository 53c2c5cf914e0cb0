//! Requests about share links.

use std::sync::Arc;

use access::{Action, authorize};
use net::Caller;
use proto::accounts::DeviceToken;
use proto::links::{CreateLink, LinkCreated, LinkInfo, LinkList, LinkUses, ListLinkUses, ListLinks, UseLink};
use proto::people::{NewSharedLink, PeopleChange};
use proto::shares::AccessRole;
use raft::State;
use tree::namespace;
use types::{Error, Result};

use super::audit::actor;
use super::core::Metaserver;
use super::sign_in::check_label;
use crate::passwords::Passwords;

/// Creates share links and records their use.
#[derive(Debug)]
pub(super) struct ShareLinks {
    server: Arc<Metaserver>,
    passwords: Arc<Passwords>,
}

impl ShareLinks {
    pub(super) fn new(server: Arc<Metaserver>, passwords: Arc<Passwords>) -> Self {
        Self { server, passwords }
    }

    pub(super) async fn create_link(&self, caller: &Caller, request: CreateLink) -> Result<LinkCreated> {
        let pass = caller
            .pass
            .as_ref()
            .ok_or_else(|| Error::denied("only user accounts have links: sign in first"))?;
        authorize(caller.who(), Action::ActForAccount(&pass.login))?;
        let CreateLink { target, password, valid_ms, name, download_limit } = request;
        check_label(&name)?;
        if !matches!(target.role, AccessRole::Viewer | AccessRole::Uploader | AccessRole::Editor) {
            return Err(Error::invalid("a link's role must be viewer, uploader or editor"));
        }
        let password = match password {
            Some(password) => Some(self.passwords.hash(password, self.server.env.random.bytes()).await?),
            None => None,
        };
        let secret: [u8; 32] = self.server.env.random.bytes();
        let hash = *blake3::hash(&secret).as_bytes();
        let expires = valid_ms.map(|ms| self.server.env.clock.wall().plus(ms));
        let login = pass.login.clone();
        let partition = self.server.login_partition(&login);
        let link = NewSharedLink { hash, target, password, name, expires, download_limit };
        let changed = self
            .server
            .change_people(partition, actor(caller), PeopleChange::AddLink { login, link })
            .await?;
        let id = changed.device.ok_or_else(|| Error::internal("a link was created without an id"))?;
        Ok(LinkCreated { token: DeviceToken { id, secret } })
    }

    pub(super) async fn list_links(&self, caller: &Caller, request: ListLinks) -> Result<LinkList> {
        let login = request.login;
        authorize(caller.who(), Action::ActForAccount(&login))?;
        let group = self.server.group(self.server.login_partition(&login))?;
        let links: Vec<LinkInfo> = self
            .server
            .read_newest(&group, move |state: &State| namespace::list_links(state, &login))
            .await?;
        Ok(LinkList { links })
    }

    /// Records or rejects an imminent link access.
    pub(super) async fn use_link(&self, caller: &Caller, request: UseLink) -> Result<()> {
        authorize(caller.who(), Action::ActAsNode)?;
        let partition = self.server.map().tree_partition(request.link.slot());
        self.server.change_people(partition, actor(caller), PeopleChange::UseLink(request)).await.map(drop)
    }

    pub(super) async fn list_link_uses(&self, caller: &Caller, request: ListLinkUses) -> Result<LinkUses> {
        let ListLinkUses { login, link } = request;
        authorize(caller.who(), Action::ActForAccount(&login))?;
        let group = self.server.group(self.server.login_partition(&login))?;
        let list = move |state: &State| namespace::list_link_uses(state, &login, link);
        Ok(LinkUses { uses: self.server.read_newest(&group, list).await? })
    }
}
