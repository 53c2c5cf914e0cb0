//! Webhook delivery. A partition's leader sends each webhook its namespace's new journal head, coalescing
//! changes and retrying failures.

use std::sync::Arc;

use access::{Action, Privilege, authorize};
use net::{Caller, Web};
use proto::handouts::Handout;
use proto::hooks::{CreateHook, HookChange, HookCreated, HookInfo, HookList, ListHooks, RemoveHook};
use proto::people::PeopleChange;
use raft::{Group, State};
use tracing::{debug, warn};
use tree::namespace::{self, DueHook};
use types::{Error, ErrorKind, NamespaceId, Result};

use super::audit::actor;
use super::core::Metaserver;
use super::handouts;
use crate::hooks::{Attempts, given_url, origin_of, signed_request, stored_url};
use crate::limits::{HOOK_PERIOD, HOOK_URL_SIZE_MAX};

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
        let hooks = self
            .server
            .read_newest(&group, move |state: &State| namespace::list_hooks(state, namespace))
            .await?;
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
        let delivered = HookChange::Delivered(due.id, due.seq);
        let change = PeopleChange::ChangeHooks { namespace: due.namespace, change: delivered };
        let by = proto::audit::Actor { who: format!("node/{}", self.server.node), from: None };
        self.server.change_people(self.server.partition_of(due.namespace), by, change).await.map(drop)
    }
}
