//! Webhook delivery. A partition's leader sends each webhook its namespace's new journal head, coalescing
//! changes and retrying failures.

use std::sync::Arc;

use access::{Action, Privilege, authorize};
use net::{Caller, Web};
use proto::accounts::AccountState;
use proto::handouts::Handout;
use proto::hooks::{CreateHook, HookChange, HookCreated, HookInfo, HookList, ListHooks, RemoveHook};
use proto::links::LinkTarget;
use proto::people::PeopleChange;
use proto::shares::AccessRole;
use proto::sharing::Accessor;
use raft::{Group, State};
use tracing::{debug, warn};
use tree::namespace::{self, DueHook, ReachJudge, ReachPurpose};
use types::{Error, ErrorKind, Millis, NamespaceId, Principal, Result};

use super::audit::actor;
use super::core::Metaserver;
use super::tenure::tenure;
use super::{handouts, people};
use crate::hooks::{Attempts, given_url, origin_of, signed_request, stored_url};
use crate::limits::{HOOK_PERIOD, HOOK_URL_SIZE_MAX};

/// Whether a webhook is told of changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum HookState {
    Live,
    /// Its maker is suspended until their next single sign-on.
    Paused,
    /// Its maker has not managed the folder ever since, whatever they may do now.
    Ended,
}

/// Judges a webhook of a partition that this node leads by its maker, and the time at which they made it.
pub(super) async fn state_of(
    server: &Metaserver,
    id: NamespaceId,
    (by, created): (&str, Millis),
) -> Result<HookState> {
    let Ok(maker) = Principal::parse(by) else { return Ok(HookState::Live) };
    let group = server.group(server.partition_of(id))?;
    let (since, account) = match maker {
        Principal::User(login) => {
            let root = move |state: &State| Ok(namespace::fetch_namespace(state, id)?.root);
            let inode = server.read(&group, root).await?;
            let target = LinkTarget { namespace: id, inode, is_file: false, role: AccessRole::Viewer };
            (tenure(server, &login, target).await?, people::record_of(server, &login).await?)
        }
        other => {
            let (who, now) = (Accessor::of(other, []), server.env.clock.agreed());
            let read = move |state: &State| {
                ReachJudge { state, who: &who, now }.since_in(id, ReachPurpose::Management(created))
            };
            (server.read_newest(&group, read).await?, None)
        }
    };
    Ok(match account {
        _ if since.is_none_or(|since| since > created) => HookState::Ended,
        Some(account) if account.returned > created => HookState::Ended,
        Some(account) if account.is_suspended => HookState::Paused,
        Some(account) if account.info.state != AccountState::Active => HookState::Ended,
        _ => HookState::Live,
    })
}

/// Manages webhooks and delivers their events.
#[derive(Debug)]
pub(super) struct Webhooks {
    server: Arc<Metaserver>,
    web: Arc<dyn Web>,
    hooks: Attempts,
}

impl Webhooks {
    pub(super) fn new(server: Arc<Metaserver>, web: Arc<dyn Web>) -> Self {
        Self { server, web, hooks: Attempts::default() }
    }

    pub(super) async fn create_hook(&self, caller: &Caller, request: CreateHook) -> Result<HookCreated> {
        let CreateHook { namespace, url } = request;
        self.server.authorize_newest(caller, namespace, Privilege::Manage).await?;
        let is_allowed = url.starts_with("https://") && url.len() <= HOOK_URL_SIZE_MAX;
        let Some(parsed) = url.parse::<http::Uri>().ok().filter(|_| is_allowed) else {
            return Err(Error::invalid(format!(
                "a webhook URL must begin with https:// and have at most {HOOK_URL_SIZE_MAX} bytes"
            )));
        };
        self.web.check_public(&parsed).await.map_err(|e| Error::invalid(e.message()))?;
        let (url, salt) = (stored_url(&url), self.server.env.random.u64());
        let id = self.change_hooks(caller, namespace, HookChange::Create { url, salt }).await?;
        // Its id is known only now.
        if let Err(error) = handouts::declare(&self.server, caller, vec![Handout::Hook(namespace, id)]).await
        {
            return self.change_hooks(caller, namespace, HookChange::Remove(id)).await.and(Err(error));
        }
        Ok(HookCreated { id, secret: self.server.secret.hook_secret(salt) })
    }

    pub(super) async fn remove_hook(&self, caller: &Caller, request: RemoveHook) -> Result<()> {
        let RemoveHook { namespace, id } = request;
        self.server.authorize_newest(caller, namespace, Privilege::Manage).await?;
        self.change_hooks(caller, namespace, HookChange::Remove(id)).await.map(drop)
    }

    pub(super) async fn list_hooks(&self, caller: &Caller, request: ListHooks) -> Result<HookList> {
        let namespace = request.namespace;
        let is_administrator = authorize(&caller.identity, Action::AdministerCluster).is_ok();
        let is_manager = match self.server.authorize_newest(caller, namespace, Privilege::Manage).await {
            Err(e) if e.kind() == ErrorKind::Denied && is_administrator => false,
            result => result.map(|_| true)?,
        };
        let group = self.server.group(self.server.partition_of(namespace))?;
        let stored = self
            .server
            .read_newest(&group, move |state: &State| namespace::list_hooks(state, namespace))
            .await?;
        let mut hooks = Vec::new();
        for hook in stored {
            if state_of(&self.server, namespace, (&hook.by, hook.created)).await? != HookState::Ended {
                hooks.push(hook);
            }
        }
        let shown = |hook: HookInfo| match is_manager {
            true => {
                let problem = self.hooks.problem((namespace, hook.id));
                HookInfo { url: given_url(&hook.url).to_owned(), problem, ..hook }
            }
            // An administrator may know where nodes connect to. The rest of a URL is often a secret.
            false => HookInfo { url: origin_of(&hook.url), ..hook },
        };
        Ok(HookList { hooks: hooks.into_iter().map(shown).collect() })
    }

    /// Applies a webhook change and returns the id of a new webhook.
    async fn change_hooks(&self, caller: &Caller, namespace: NamespaceId, change: HookChange) -> Result<u64> {
        let change = PeopleChange::ChangeHooks { namespace, change };
        Ok(self.server.change_people(self.server.partition_of(namespace), actor(caller), change).await?.index)
    }

    /// Delivers webhooks for the partitions that this node leads.
    pub(super) async fn deliver_hooks(self: Arc<Self>) {
        while !self.server.is_retired() {
            env::time::sleep(HOOK_PERIOD).await;
            for group in self.server.led_trees() {
                if let Err(e) = self.clone().deliver_hooks_of(&group).await {
                    warn!(partition = %group.id(), "webhook delivery will be retried: {e}");
                }
            }
        }
    }

    async fn deliver_hooks_of(self: Arc<Self>, group: &Arc<Group>) -> Result<()> {
        let mut after = None;
        loop {
            let (due, next) =
                self.server.read(group, move |state| namespace::due_hooks(state, after)).await?;
            for hook in due {
                if self.hooks.begin((hook.namespace, hook.id)) {
                    env::task::spawn(self.clone().deliver_hook(hook));
                }
            }
            if next.is_none() {
                return Ok(());
            }
            after = next;
        }
    }

    async fn deliver_hook(self: Arc<Self>, due: DueHook) {
        let delivered = self.send_webhook(&due).await;
        if let Err(e) = &delivered {
            debug!(namespace = %due.namespace, hook = due.id, "webhook delivery will be retried: {e}");
        }
        self.hooks.end((due.namespace, due.id), delivered);
    }

    async fn send_webhook(&self, due: &DueHook) -> Result<()> {
        match state_of(&self.server, due.namespace, (&due.row.by, due.row.created)).await? {
            HookState::Live => {}
            HookState::Paused => return Err(Error::unavailable("it waits until its maker signs in again")),
            HookState::Ended => return self.note(due, HookChange::Remove(due.id)).await,
        }
        let request = signed_request(
            due,
            self.server.map().epoch.history(),
            &self.server.secret.hook_secret(due.row.salt),
            self.server.env.clock.wall(),
        )?;
        let status = self.web.fetch(request).await?.status();
        if !status.is_success() {
            return Err(Error::unavailable(format!("it responded with {status}")));
        }
        self.note(due, HookChange::Delivered(due.id, due.seq)).await
    }

    /// Changes a webhook in this node's name.
    async fn note(&self, due: &DueHook, change: HookChange) -> Result<()> {
        let change = PeopleChange::ChangeHooks { namespace: due.namespace, change };
        let by = proto::audit::Actor { who: format!("node/{}", self.server.node), from: None };
        self.server.change_people(self.server.partition_of(due.namespace), by, change).await.map(drop)
    }
}
