//! Single sign-on. The contacted node exchanges the authorization code. The leader of the account's slot
//! alone decides whether the account is the user's, and signs them in.

use std::net::IpAddr;

use access::{Action, authorize};
use bytes::Bytes;
use net::{Caller, Request};
use proto::accounts::{AccountChanged, AccountState, Proof, SignIn, SignedIn, login_slot};
use proto::audit::Actor;
use proto::groups::{gives_power, group_slot};
use proto::people::PeopleChange;
use proto::provider::{
    BeginSignIn, Claim, FindSubject, FollowProvider, ProviderChange, Returned, SignInBegun, Subject,
    SubjectFound, Vouched,
};
use proto::shares::Told;
use raft::State;
use tree::namespace;
use types::limits::RIGHTS_ATTEMPT_TIMEOUT;
use types::{Error, ErrorKind, Login, Millis, PartitionId, Result};

use super::{SignIns, check_label};
use crate::limits::{LINK_OPEN_MS, PROVIDER_GROUP_COUNT_MAX, PROVIDER_TEXT_SIZE_MAX};
use crate::provider::{Person, Provider, ProviderConfig};
use crate::server::audit::actor;
use crate::server::people;

impl SignIns {
    pub(super) fn provider(&self) -> Result<&Provider> {
        // Another node may have a provider configured.
        self.provider.as_ref().ok_or_else(|| {
            Error::unavailable(format!(
                "node {} has no sign-in provider: configure one in [sign_in]",
                self.server.node
            ))
        })
    }

    /// The provider configuration, for operations that only this node can perform.
    fn provider_config(&self) -> Result<&ProviderConfig> {
        self.provider().map(Provider::config).map_err(|e| Error::conflict(e.message()))
    }

    pub(in super::super) async fn begin_sign_in(
        &self,
        caller: &Caller,
        request: BeginSignIn,
    ) -> Result<SignInBegun> {
        self.passwords.admit(Some(caller.address.ip()))?;
        Ok(SignInBegun { url: self.provider()?.sign_in_url(&request).await? })
    }

    /// Exchanges a code and signs the user in to the matching account.
    pub(super) async fn exchange(&self, returned: &Returned, from: Option<IpAddr>) -> Result<SignedIn> {
        self.passwords.admit(from)?;
        check_label(&returned.device)?;
        let provider = self.provider()?;
        let person = provider.exchange(returned).await.inspect_err(|e| {
            if e.kind() == ErrorKind::Denied {
                self.passwords.count_guess(from);
            }
        })?;
        self.route_sign_in(person, &returned.device, provider.config(), from).await.map_err(|e| {
            match e.is_transient() {
                // The code is spent, so retrying at another node is pointless.
                true => Error::conflict(format!("the code is used up, but {}: sign in again", e.message())),
                false => e,
            }
        })
    }

    /// Finds an authenticated user's account and forwards the sign-in to its leader.
    async fn route_sign_in(
        &self,
        person: Person,
        device: &str,
        config: &ProviderConfig,
        from: Option<IpAddr>,
    ) -> Result<SignedIn> {
        let Person { subject, login, user_name, name, email, groups, refresh_token } = person;
        let vouch = |login: &Login, claim| {
            let (subject, login, device) = (subject.clone(), login.clone(), device.to_owned());
            let (groups, refresh_token) = (groups.clone(), refresh_token.clone());
            Proof::Vouched(Vouched { subject, login, claim, groups, device, refresh_token })
        };
        let find = FindSubject { subject: subject.clone(), login: None };
        if let Some(known) = self.server.ask_slot(subject.slot(), &find).await?.login {
            match self.forward_sign_in(&known, vouch(&known, Claim::Known), from).await {
                // The account is now linked to another subject.
                Err(e) if e.kind() == ErrorKind::NotFound => {}
                answer => return answer,
            }
        }
        let login = self.find_claimed(&user_name).await?.map_or(login, Ok)?;
        let claim = match config.create {
            true => Claim::New { tenant: config.tenant, name, email },
            false => Claim::Named,
        };
        // Record the mapping first, so that the user is found even after a rename. It grants no access.
        self.server.ask_slot(subject.slot(), &FindSubject { login: Some(login.clone()), ..find }).await?;
        self.forward_sign_in(&login, vouch(&login, claim), from).await
    }

    /// The account that has this name. A directory may have given a former name, which is still the login, to somebody else.
    async fn find_claimed(&self, name: &str) -> Result<Option<Login>> {
        let found = if name.is_empty() { None } else { people::find_by_name(&self.server, name).await? };
        let Some(login) = found else { return Ok(None) };
        match people::record_of(&self.server, &login).await?.is_none_or(|record| record.is_called(name)) {
            true => Ok(Some(login)),
            false => Err(Error::denied(format!(
                "{name} was somebody else's name, and you have no account yet: try again later, or ask an administrator"
            ))),
        }
    }

    /// Forwards a sign-in to the leader of the account's slot.
    async fn forward_sign_in(&self, login: &Login, proof: Proof, from: Option<IpAddr>) -> Result<SignedIn> {
        let request = Request::of(&SignIn { proof, from }, Bytes::new());
        self.server
            .links
            .ask_slot(login_slot(login), request, RIGHTS_ATTEMPT_TIMEOUT)
            .await?
            .answer::<SignIn>()
    }

    /// Ensures that the account exists, is linked to the user and is active. Keeps its refresh token, and synchronizes
    /// its groups.
    pub(super) async fn provision(
        &self,
        partition: PartitionId,
        vouched: &Vouched,
        from: Option<IpAddr>,
    ) -> Result<()> {
        let provider = Actor { who: vouched.subject.provider(), from };
        if let Err(e) = self.ensure_linked(partition, vouched, &provider).await {
            // Claiming another user's account counts as a failed attempt.
            if e.kind() == ErrorKind::Denied {
                self.passwords.count_guess(from);
                let (action, target) = ("sign-in.refused".to_owned(), vouched.login.to_string());
                let note = PeopleChange::Note { action, target, detail: vouched.subject.id.clone() };
                self.server.change_people(partition, provider, note).await?;
            }
            return Err(e);
        }
        let (login, subject) = (vouched.login.clone(), vouched.subject.clone());
        let tenant = people::account(&self.server, partition, &login).await?.info.tenant;
        self.keys.wait_for_key(tenant).await?;
        let token =
            vouched.refresh_token.as_ref().map(|token| self.seal_token(tenant, &login, token)).transpose()?;
        let confirm = ProviderChange::Confirm { login: login.clone(), renews: None, token, groups: 0 };
        self.server.change_people(partition, provider, PeopleChange::Provider(confirm)).await?;
        let Some(groups) = vouched.groups.clone() else { return Ok(()) };
        self.server.ask_slot(group_slot(tenant), &FollowProvider { tenant, login, subject, groups }).await
    }

    async fn ensure_linked(&self, partition: PartitionId, vouched: &Vouched, provider: &Actor) -> Result<()> {
        let Vouched { subject, login, claim, .. } = vouched;
        let name = login.clone();
        let read = move |state: &State| match namespace::account(state, &name) {
            Ok(account) => {
                let link = namespace::link(state, &name)?;
                // This sign-in ends a suspension.
                Ok(Some((if link.is_suspended { AccountState::Active } else { account.info.state }, link)))
            }
            Err(e) if e.kind() == ErrorKind::NotFound => Ok(None),
            Err(e) => Err(e),
        };
        let found = self.server.read_newest(&self.server.group(partition)?, read).await?;
        let is_linked = found.as_ref().is_some_and(|(_, link)| link.subject.as_ref() == Some(subject));
        if !is_linked && *claim == Claim::Known {
            return Err(Error::not_found(format!("{login} is no longer linked to this user")));
        }
        let now = self.server.env.clock.wall();
        // An account opened for linking earlier may match a name that anyone can now choose.
        let is_by_name = self.provider_config().is_ok_and(ProviderConfig::has_proven_names);
        let is_linkable = |open: Millis| is_by_name && now <= open;
        let change = match (found, claim) {
            (Some((AccountState::Active, _)), _) if is_linked => return Ok(()),
            (Some((AccountState::Active, link)), _) if is_linkable(link.open) => {
                ProviderChange::Link { login: login.clone(), subject: subject.clone() }
            }
            (Some((_, link)), _) if is_linked || is_linkable(link.open) => {
                return Err(Error::denied(format!(
                    "the account {login} is disabled: ask an administrator. If you have left and were given a new \
                     account, they can run `cloudsync admin user link NEW --subject {}`",
                    subject.id
                )));
            }
            (Some((_, link)), _)
                if link.is_suspended
                    && link.subject.as_ref().is_some_and(|it| it.issuer == subject.issuer) =>
            {
                return Err(Error::denied(format!(
                    "the account {login} is not linked to you, but to somebody who may have left: ask an administrator \
                     to disable it, and to delete and create your user at the provider. Your ID there is {}",
                    subject.id
                )));
            }
            (Some(_), _) => {
                return Err(Error::denied(format!(
                    "the account {login} already exists and is not linked to you: sign in with its password, or ask \
                     an administrator for `cloudsync admin user link {login} --subject ID`; your ID at the provider \
                     is {}",
                    subject.id
                )));
            }
            (None, Claim::Named | Claim::Known) => {
                return Err(Error::denied(format!(
                    "you have no account here: ask an administrator to create {login}, and to link it"
                )));
            }
            (None, Claim::New { tenant, name, email }) => {
                self.keys.wait_for_key(*tenant).await?;
                let (login, name, email) = (login.clone(), name.clone(), email.clone());
                ProviderChange::Create { login, tenant: *tenant, name, email, subject: subject.clone() }
            }
        };
        self.server.change_people(partition, provider.clone(), PeopleChange::Provider(change)).await.map(drop)
    }

    pub(in super::super) async fn find_subject(
        &self,
        caller: &Caller,
        request: FindSubject,
    ) -> Result<SubjectFound> {
        let FindSubject { subject, login } = request;
        if let (Some(login), false) = (&login, caller.identity.is_node()) {
            return self.link_subject(caller, login.clone(), subject.id).await;
        }
        authorize(caller.who(), Action::ActAsNode)?;
        let partition = self.server.map().tree_partition(subject.slot());
        let Some(login) = login else {
            let find = move |state: &State| namespace::find_subject(state, &subject);
            return Ok(SubjectFound {
                login: self.server.read_newest(&self.server.group(partition)?, find).await?,
            });
        };
        let change = ProviderChange::Remember { subject, login: login.clone() };
        self.server.change_people(partition, actor(caller), PeopleChange::Provider(change)).await?;
        Ok(SubjectFound { login: Some(login) })
    }

    /// Responds once every node enforces the change, like any revocation.
    pub(in super::super) async fn follow_provider(
        &self,
        caller: &Caller,
        request: FollowProvider,
    ) -> Result<()> {
        authorize(caller.who(), Action::ActAsNode)?;
        let FollowProvider { tenant, login, subject, mut groups } = request;
        groups.retain(|group| !gives_power(group));
        groups.truncate(PROVIDER_GROUP_COUNT_MAX);
        let partition = self.server.map().tree_partition(group_slot(tenant));
        let provider = Actor { who: subject.provider(), from: None };
        let follow = PeopleChange::Provider(ProviderChange::Follow { tenant, login, groups });
        let changed = self.server.change_people(partition, provider, follow).await?;
        self.revoker.publish_revocations(partition, &changed).await.map(drop)
    }

    /// Temporarily opens an account for linking to the provider user with this name. Requires a login claim
    /// that proves identity.
    pub(in super::super) async fn link_account(
        &self,
        caller: &Caller,
        login: Login,
    ) -> Result<AccountChanged> {
        let config = self.provider_config()?;
        if !config.has_proven_names() {
            return Err(Error::conflict(format!(
                "any user of the provider could claim the name {login}, because users choose their own `{}`. \
                 Specify the user: `cloudsync admin user link {login} --subject ID`. The provider's console shows \
                 the ID, and so does a refused `cloudsync login --sso`",
                config.login_claim
            )));
        }
        self.open_for_linking(caller, &login, LINK_OPEN_MS).await?;
        Ok(AccountChanged { secrets: Vec::new(), told: Told::default() })
    }

    async fn open_for_linking(&self, caller: &Caller, login: &Login, open_ms: u64) -> Result<()> {
        let (login, until) = (login.clone(), self.server.env.clock.wall().plus(open_ms));
        let partition = self.server.login_partition(&login);
        let open_for_linking = PeopleChange::Provider(ProviderChange::Expect { login, until });
        self.server.change_people(partition, actor(caller), open_for_linking).await.map(drop)
    }

    /// Lets an administrator link an account to a provider subject.
    async fn link_subject(&self, caller: &Caller, login: Login, id: String) -> Result<SubjectFound> {
        authorize(caller.who(), Action::AdministerCluster)?;
        if id.is_empty() || id.len() > PROVIDER_TEXT_SIZE_MAX {
            return Err(Error::invalid(format!("an ID must have 1 to {PROVIDER_TEXT_SIZE_MAX} bytes")));
        }
        let subject = Subject { issuer: self.provider_config()?.issuer.clone(), id };
        // Open the account just long enough for the next command.
        self.open_for_linking(caller, &login, RIGHTS_ATTEMPT_TIMEOUT.as_millis() as u64).await?;
        let link = ProviderChange::Link { login: login.clone(), subject: subject.clone() };
        let partition = self.server.login_partition(&login);
        self.server.change_people(partition, actor(caller), PeopleChange::Provider(link)).await?;
        self.server.ask_slot(subject.slot(), &FindSubject { subject, login: Some(login) }).await
    }
}
