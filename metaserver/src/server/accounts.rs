//! Handlers for accounts and devices.

use std::sync::Arc;

use access::{Action, Ruling, authorize};
use chunk::sealed::seal_secret;
use net::Caller;
use proto::Method;
use proto::accounts::{
    AccessKey, AccountChange, AccountChanged, AccountCreated, AccountInfo, AccountState, AccountsFound,
    ChangeAccount, CodesPrepared, CreateAccount, CreateDevice, CreateKey, DeviceCreated, DeviceKind,
    DeviceList, DeviceToken, ExpireDevice, FetchAccount, FindAccounts, Invite, KeyCreated, ListDevices,
    PrepareCodes, RemoveDevice, login_slot,
};
use proto::approvals::AddDevice;
use proto::audit::Actor;
use proto::people::{AccountEdit, CodeUsed, Codes, NewAccount, NewDevice, PeopleChange};
use proto::revocations::About;
use proto::roster::{AccountKind, CreateServiceKey, DirectoryFeed, PersonRecord};
use proto::scopes::{CreateAccountToken, CreateAppPassword};
use proto::session_token::DeviceBounds;
use raft::State;
use tree::namespace::{self, Account};
use types::limits::ACCESS_CHANGE_COUNT_MAX;
use types::{DeviceId, Error, ErrorCode, ErrorKind, Login, PartitionId, Principal, Result};

use super::administrators::{self, Departure};
use super::audit::actor;
use super::core::Metaserver;
use super::keys::ClusterKeys;
use super::people;
use super::quotas::Quotas;
use super::revocations::Revoker;
use super::sharing::authorize_for_link;
use super::sign_in::{SignIns, check_label, code_purpose};
use crate::limits::ACCOUNT_GRACE_MS;
use crate::passwords::{Passwords, code_used, readable, recovery_codes};

/// What somebody who is signed in can make.
#[derive(Clone, Copy, Debug)]
enum Credential {
    Device,
    Key,
    AppPassword(DeviceKind),
    Token { opens_account: bool },
}

/// Creates and edits accounts and their devices.
#[derive(Debug)]
pub(super) struct Accounts {
    server: Arc<Metaserver>,
    keys: Arc<ClusterKeys>,
    quotas: Arc<Quotas>,
    revoker: Arc<Revoker>,
    passwords: Arc<Passwords>,
    sign_ins: Arc<SignIns>,
    web_address: Option<String>,
}

impl Accounts {
    pub(super) fn new(
        server: Arc<Metaserver>,
        keys: Arc<ClusterKeys>,
        quotas: Arc<Quotas>,
        revoker: Arc<Revoker>,
        passwords: Arc<Passwords>,
        sign_ins: Arc<SignIns>,
        web_address: Option<String>,
    ) -> Self {
        Self { server, keys, quotas, revoker, passwords, sign_ins, web_address }
    }

    pub(super) async fn create_account(
        &self,
        caller: &Caller,
        request: CreateAccount,
    ) -> Result<AccountCreated> {
        authorize(caller.who(), Action::AdministerCluster)?;
        self.add_account(actor(caller), request, None).await
    }

    async fn add_account(
        &self,
        by: Actor,
        request: CreateAccount,
        inviter: Option<Login>,
    ) -> Result<AccountCreated> {
        let CreateAccount { login, tenant, name, email, password, quota } = request;
        check_label(&name)?;
        check_label(&email)?;
        self.keys.wait_for_key(tenant).await?;
        people::require_unused(&self.server, &login).await?;
        let generated = password.is_none().then(|| readable(&self.server.env.random.bytes()));
        let text = password.or(generated.clone()).expect("the password is either given or generated");
        let password = self.passwords.hash(text, self.server.env.random.bytes()).await?;
        let partition = self.server.login_partition(&login);
        let new = NewAccount { login, tenant, name, email, password, quota };
        let change = match inviter {
            Some(by) => PeopleChange::InviteAccount { account: new, by },
            None => PeopleChange::CreateAccount(new),
        };
        let changed = self.server.change_people(partition, by, change).await?;
        let home = changed.home.ok_or_else(|| Error::internal("an account was created without a home"))?;
        Ok(AccountCreated {
            home,
            password: generated,
            alike: changed.alike,
            web_address: self.web_address.clone(),
        })
    }

    /// Creates an account for an invited user.
    pub(super) async fn invite(&self, caller: &Caller, request: Invite) -> Result<AccountCreated> {
        authorize(caller.who(), Action::ActAsNode)?;
        let Invite { login, by } = request;
        let tenant = people::tenant_of(&self.server, &by).await?;
        let tenant = tenant.ok_or_else(|| {
            Error::not_found(format!("there is no account {by}")).because(types::reason::unknown_name(&by))
        })?;
        let found = people::affiliation_of(&self.server, tenant, &Principal::User(by.clone())).await?;
        Ruling::of(&found.rules, &found.groups).invite()?;
        let (name, email) = (String::new(), login.to_string());
        let request = CreateAccount { login, tenant, name, email, password: None, quota: None };
        self.add_account(Actor { who: format!("user/{by}"), from: None }, request, Some(by)).await
    }

    pub(super) async fn fetch_account(&self, caller: &Caller, request: FetchAccount) -> Result<AccountInfo> {
        authorize(caller.who(), Action::ActForAccount(&request.login))?;
        Ok(people::account(&self.server, self.server.login_partition(&request.login), &request.login)
            .await?
            .info)
    }

    pub(super) async fn find_accounts(
        &self,
        caller: &Caller,
        request: FindAccounts,
    ) -> Result<AccountsFound> {
        authorize(caller.who(), Action::ActAsNode)?;
        let FindAccounts { partition, logins } = request;
        if logins.len() > ACCESS_CHANGE_COUNT_MAX {
            return Err(Error::invalid(format!("{} names in one request", logins.len())));
        }
        let group = self.server.tree_group(partition)?;
        let find =
            move |state: &State| logins.iter().map(|login| namespace::find_tenant(state, login)).collect();
        Ok(AccountsFound { tenants: self.server.read_newest(&group, find).await? })
    }

    pub(super) async fn change_account(
        &self,
        caller: &Caller,
        request: ChangeAccount,
    ) -> Result<AccountChanged> {
        let ChangeAccount { login, change } = request;
        authorize(caller.who(), Action::ActForAccount(&login))?;
        if change == AccountChange::Link {
            return self.sign_ins.link_account(caller, login).await;
        }
        let is_admin = authorize(caller.who(), Action::AdministerCluster).is_ok();
        let partition = self.server.login_partition(&login);
        let action = change.name().to_owned();
        let device = caller.pass.as_ref().map(|pass| pass.device);
        let is_quota = matches!(change, AccountChange::SetQuota(Some(_)));
        self.check_change(caller, &login, &change, is_admin).await?;
        let is_enrolment = matches!(change, AccountChange::UseCodes { .. })
            && caller.pass.as_ref().is_some_and(|pass| pass.scope.needs_codes);
        let (edits, secrets) = self.edits(partition, &login, change, is_admin, device).await?;
        let edit = PeopleChange::EditAccount { login: login.clone(), action, edits };
        let mut changed = self.server.change_people(partition, actor(caller), edit).await?;
        changed.about.extend(is_enrolment.then(|| About::Account(login.clone())));
        if is_quota {
            // Reclaim unused quota from the other slots.
            self.quotas.collect_quota(&login, None).await?;
        }
        Ok(AccountChanged { secrets, told: self.revoker.publish_revocations(partition, &changed).await? })
    }

    async fn person(&self, login: &Login) -> Result<PersonRecord> {
        let (group, name) = (self.server.group(self.server.login_partition(login))?, login.clone());
        self.server.read_newest(&group, move |state| namespace::person(state, &name)).await
    }

    /// Refuses what the kind of account, the rules or the need for an administrator forbid.
    async fn check_change(
        &self,
        caller: &Caller,
        login: &Login,
        change: &AccountChange,
        is_admin: bool,
    ) -> Result<()> {
        let (server, person) = (&*self.server, self.person(login).await?);
        let feed = person
            .profile
            .source
            .as_ref()
            .map(|source| source.feed)
            .filter(|feed| *feed != DirectoryFeed::List);
        match (change, feed) {
            (AccountChange::Disable, _)
                if is_admin && matches!(person.info.state, AccountState::Deleted(_)) =>
            {
                match self.sign_ins.barrier(&person).await? {
                    // It cannot be enabled, so nothing else would keep it.
                    Some(_) => Ok(()),
                    None => Err(Error::conflict(format!(
                        "{login} is deleted and cannot sign in: enable the account to keep it"
                    ))),
                }
            }
            (AccountChange::Disable | AccountChange::Delete, _) if is_admin => {
                administrators::keep_one(server, caller, person.info.tenant, Departure::Account(login)).await
            }
            (AccountChange::Reset | AccountChange::ResetCodes | AccountChange::Secure, _)
                if person.profile.kind != AccountKind::Person =>
            {
                Err(Error::conflict(format!(
                    "nobody signs in as {login}, so it has no password. `cloudsync admin service keys` lists a service's \
                     tokens and keys, and `cloudsync device remove all --user {login}` ends them"
                )))
            }
            (AccountChange::Reset | AccountChange::ChangePassword { .. }, _) => {
                match self.sign_ins.authority_of(&person) {
                    Some(authority) => Err(Error::conflict(format!(
                        "the password of {login} comes from {authority}: change it there"
                    ))
                    .because(types::reason::from_directory())),
                    None => Ok(()),
                }
            }
            (AccountChange::Describe { name, email }, Some(feed))
                if name.as_ref().is_some_and(|it| *it != person.info.name)
                    || email.as_ref().is_some_and(|it| *it != person.info.email) =>
            {
                Err(Error::conflict(format!(
                    "the name and address of {login} come from {feed}: change them there"
                ))
                .because(types::reason::from_directory()))
            }
            (AccountChange::DropCodes { .. }, _) => {
                let found =
                    people::affiliation_of(server, person.info.tenant, &Principal::User(login.clone()))
                        .await?;
                match Ruling::of(&found.rules, &found.groups).needs_codes(&person) {
                    true => Err(Error::denied(
                        "your organisation requires two-factor authentication, so it stays on",
                    )
                    .because(types::reason::codes_stay_on())),
                    false => Ok(()),
                }
            }
            _ => Ok(()),
        }
    }

    /// Translates a change into edits, and returns any secrets to show once.
    async fn edits(
        &self,
        partition: PartitionId,
        login: &Login,
        change: AccountChange,
        is_admin: bool,
        device: Option<DeviceId>,
    ) -> Result<(Vec<AccountEdit>, Vec<String>)> {
        let require_admin = |edits| match is_admin {
            true => Ok((edits, Vec::new())),
            false => Err(Error::denied("only an administrator may do this")),
        };
        match change {
            AccountChange::Describe { name, email } => {
                name.iter().chain(&email).try_for_each(|text| check_label(text))?;
                // A form sends the address with every change, so only a new one is the administrator's word.
                let known = people::account(&self.server, partition, login).await?.info.email;
                let proof = email.clone().filter(|email| is_admin && *email != known).map(AccountEdit::Prove);
                Ok(([AccountEdit::Describe { name, email }].into_iter().chain(proof).collect(), Vec::new()))
            }
            AccountChange::SetQuota(limit) => require_admin(vec![AccountEdit::SetQuota(limit)]),
            AccountChange::Disable => require_admin(vec![AccountEdit::SetState(AccountState::Disabled)]),
            AccountChange::Enable if is_admin => {
                Ok((self.sign_ins.enabling(&self.person(login).await?).await?, Vec::new()))
            }
            AccountChange::Enable => require_admin(Vec::new()),
            AccountChange::Delete => {
                let until = self.server.env.clock.wall().plus(ACCOUNT_GRACE_MS);
                let state = AccountEdit::SetState(AccountState::Deleted(until));
                require_admin(vec![AccountEdit::SignOut { keep: None }, state])
            }
            AccountChange::Reset | AccountChange::Secure => {
                let (mut edits, mut secrets) = require_admin(Vec::new())?;
                let is_break_in = change == AccountChange::Secure;
                edits.extend(is_break_in.then_some(AccountEdit::SignOutIfUsed));
                let record = people::record_of(&self.server, login).await?;
                let is_from_ldap = record.as_ref().is_some_and(|it| it.profile.is_from(DirectoryFeed::Ldap));
                let is_linked = record.as_ref().is_some_and(|it| it.is_linked);
                // While the old password works, the codes are all that keeps an intruder out.
                if record.as_ref().is_none_or(|it| self.sign_ins.authority_of(it).is_none()) {
                    edits.extend(is_break_in.then_some(AccountEdit::SetCodes(None)));
                    let password = readable(&self.server.env.random.bytes());
                    let hash = self.passwords.hash(password.clone(), self.server.env.random.bytes()).await?;
                    edits.extend(is_from_ldap.then_some(AccountEdit::LeaveDirectory));
                    edits.extend(is_linked.then_some(AccountEdit::LeaveProvider));
                    // A second reset spares nothing that the first one's password has let in.
                    let is_chosen = !people::account(&self.server, partition, login).await?.is_temporary;
                    edits.extend((is_chosen && !is_break_in).then_some(AccountEdit::NoteReset));
                    edits.push(AccountEdit::SetPassword { hash, is_temporary: true });
                    secrets.push(password);
                }
                Ok((edits, secrets))
            }
            AccountChange::ResetCodes => require_admin(vec![AccountEdit::SetCodes(None)]),
            AccountChange::ChangePassword { old, new } => {
                let sign_out = self.check_new_password(partition, login, (&old, &new), device).await?;
                let hash = self.passwords.hash(new, self.server.env.random.bytes()).await?;
                let set = AccountEdit::SetPassword { hash, is_temporary: false };
                Ok((vec![set, sign_out], Vec::new()))
            }
            AccountChange::Link => unreachable!("handled by link_account()"),
            AccountChange::UseCodes { code, sealed } => {
                // These bytes come from the caller, so damage to them is not the cluster's fault.
                let secret = self.sign_ins.open_code_secret(login, &sealed).map_err(|e| match e.kind() {
                    ErrorKind::Corrupt => {
                        Error::invalid("the authenticator's secret is damaged: begin its setup again")
                    }
                    _ => e,
                })?;
                let Some(CodeUsed::Step(used)) =
                    code_used(&secret, &[], &code, self.server.env.clock.agreed())?
                else {
                    return Err(Error::denied("wrong code: check the authenticator and its clock")
                        .because(types::reason::wrong_code()));
                };
                let codes = recovery_codes(|| self.server.env.random.bytes());
                let (shown, recovery) = codes.into_iter().unzip();
                Ok((vec![AccountEdit::SetCodes(Some(Codes { sealed, used, recovery }))], shown))
            }
            AccountChange::DropCodes { code } => {
                let account: Account = people::account(&self.server, partition, login).await?;
                let used = self.sign_ins.check_code(&account, Some(code))??;
                let used = used.into_iter().map(AccountEdit::UseCode);
                Ok((used.chain([AccountEdit::SetCodes(None)]).collect(), Vec::new()))
            }
        }
    }

    /// Refuses a change of password by somebody who does not know the old one, or who would keep a temporary one.
    /// Returns whom the change signs out: replacing a temporary password only completes a reset.
    async fn check_new_password(
        &self,
        partition: PartitionId,
        login: &Login,
        (old, new): (&str, &str),
        keep: Option<DeviceId>,
    ) -> Result<AccountEdit> {
        let Account { password: known, is_temporary, .. } =
            people::account(&self.server, partition, login).await?;
        if known.is_empty() {
            return Err(Error::conflict(format!(
                "{login} signs in through a provider and has no password: an administrator can set one with \
                 `cloudsync admin user reset {login}`"
            )));
        }
        if is_temporary && self.passwords.check(Some(known.clone()), new.to_owned()).await? {
            return Err(Error::invalid("somebody else knows the temporary password: choose another")
                .because(types::reason::temporary_password()));
        }
        // This may be a retry after a lost response, with the password already changed.
        let is_retry = !self.passwords.check(Some(known.clone()), old.to_owned()).await?;
        if is_retry && !self.passwords.check(Some(known), new.to_owned()).await? {
            return Err(Error::denied("the old password is wrong")
                .because(types::reason::wrong_old_password())
                .with_code(ErrorCode::WrongPassword));
        }
        Ok(if is_temporary || is_retry {
            AccountEdit::SignOutSinceReset { keep }
        } else {
            AccountEdit::SignOut { keep }
        })
    }

    pub(super) async fn prepare_codes(&self, caller: &Caller, _: PrepareCodes) -> Result<CodesPrepared> {
        let pass = caller
            .pass
            .as_ref()
            .ok_or_else(|| Error::denied("only user accounts have codes: sign in first"))?;
        authorize(caller.who(), Action::ActForAccount(&pass.login))?;
        let secret =
            [self.server.env.random.bytes::<16>(), self.server.env.random.bytes()].concat()[..20].to_vec();
        let sealed =
            seal_secret(self.keys.unlocked()?.current(pass.tenant)?, &code_purpose(&pass.login), &secret);
        let secret = totp_rs::Secret::from(secret).to_base32();
        Ok(CodesPrepared { secret, sealed })
    }

    pub(super) async fn create_device(
        &self,
        caller: &Caller,
        request: CreateDevice,
    ) -> Result<DeviceCreated> {
        self.create_of_kind(caller, Credential::Token { opens_account: false }, request).await
    }

    pub(super) async fn create_account_token(
        &self,
        caller: &Caller,
        request: CreateAccountToken,
    ) -> Result<DeviceCreated> {
        self.create_of_kind(caller, Credential::Token { opens_account: true }, request.0).await
    }

    pub(super) async fn add_device(&self, caller: &Caller, request: AddDevice) -> Result<DeviceCreated> {
        let device = CreateDevice { name: request.name, bounds: DeviceBounds::default(), valid_ms: None };
        self.create_of_kind(caller, Credential::Device, device).await
    }

    pub(super) async fn create_app_password(
        &self,
        caller: &Caller,
        request: CreateAppPassword,
    ) -> Result<DeviceCreated> {
        let kind = if request.is_device { DeviceKind::Device } else { DeviceKind::Token };
        self.create_of_kind(caller, Credential::AppPassword(kind), request.new).await
    }

    async fn create_of_kind(
        &self,
        caller: &Caller,
        kind: Credential,
        request: CreateDevice,
    ) -> Result<DeviceCreated> {
        let pass = caller
            .pass
            .as_ref()
            .ok_or_else(|| Error::denied("only user accounts have tokens: sign in first"))?;
        authorize(caller.who(), Action::ActForAccount(&pass.login))?;
        let secret: [u8; 32] = self.server.env.random.bytes();
        let id = self.make_token(caller, &pass.login, kind, secret, request);
        Ok(DeviceCreated { token: DeviceToken { id: id.await?, secret } })
    }

    pub(super) async fn create_key(&self, caller: &Caller, request: CreateKey) -> Result<KeyCreated> {
        let pass = caller
            .pass
            .as_ref()
            .ok_or_else(|| Error::denied("only user accounts have keys: sign in first"))?;
        authorize(caller.who(), Action::ActForAccount(&pass.login))?;
        let CreateKey { name, bounds, valid_ms } = request;
        let salt = self.server.env.random.u64();
        let secret = self.server.secret.key_secret(salt);
        let device = CreateDevice { name, bounds, valid_ms };
        let id = self.make_token(caller, &pass.login, Credential::Key, secret, device);
        Ok(KeyCreated { key: AccessKey { device: id.await?, salt }, secret })
    }

    pub(super) async fn create_service_key(
        &self,
        caller: &Caller,
        request: CreateServiceKey,
    ) -> Result<KeyCreated> {
        authorize(caller.who(), Action::AdministerCluster)?;
        let CreateServiceKey { login, new, is_token, .. } = request;
        if people::record_of(&self.server, &login)
            .await?
            .is_none_or(|it| it.profile.kind != AccountKind::Service)
        {
            return Err(Error::not_found(format!(
                "there is no service account {login}: see `cloudsync admin service list`"
            )));
        }
        let (random, salt) = (self.server.env.random.bytes(), self.server.env.random.u64());
        let (kind, secret) = match is_token {
            true => (Credential::Token { opens_account: true }, random),
            false => (Credential::Key, self.server.secret.key_secret(salt)),
        };
        // It does not end with the administrator's device.
        let maker = Caller { pass: None, ..caller.clone() };
        let device = self.make_token(&maker, &login, kind, secret, new).await?;
        Ok(KeyCreated { key: AccessKey { device, salt }, secret })
    }

    /// Creates a device for somebody who is signed in.
    async fn make_token(
        &self,
        caller: &Caller,
        login: &Login,
        kind: Credential,
        secret: [u8; 32],
        request: CreateDevice,
    ) -> Result<DeviceId> {
        let CreateDevice { name, bounds, valid_ms } = request;
        check_label(&name)?;
        let hash = *blake3::hash(&secret).as_bytes();
        let expires = valid_ms.map(|ms| self.server.env.clock.wall().plus(ms));
        let (owner, new) = (login.clone(), |kind| NewDevice { kind, name, hash, bounds, expires });
        let add = match kind {
            Credential::Device => {
                PeopleChange::AddDevice { login: owner, device: new(DeviceKind::Device), code: None }
            }
            Credential::Key => {
                PeopleChange::AddDevice { login: owner, device: new(DeviceKind::Key), code: None }
            }
            Credential::AppPassword(listed_as) => PeopleChange::AddApp(owner, new(listed_as)),
            Credential::Token { opens_account } => {
                PeopleChange::AddToken { login: owner, device: new(DeviceKind::Token), opens_account }
            }
        };
        self.server.add_credential(caller, actor(caller), login, add).await
    }

    pub(super) async fn expire_device(
        &self,
        caller: &Caller,
        request: ExpireDevice,
    ) -> Result<AccountChanged> {
        let pass = caller
            .pass
            .as_ref()
            .ok_or_else(|| Error::denied("only user accounts have keys: sign in first"))?;
        authorize(caller.who(), Action::ActForAccount(&pass.login))?;
        let ExpireDevice { device, valid_ms } = request;
        let expires = self.server.env.clock.wall().plus(valid_ms);
        let partition = self.server.login_partition(&pass.login);
        let expire = PeopleChange::ExpireDevice { login: pass.login.clone(), device, expires };
        let changed = self.server.change_people(partition, actor(caller), expire).await?;
        Ok(AccountChanged {
            secrets: Vec::new(),
            told: self.revoker.publish_revocations(partition, &changed).await?,
        })
    }

    pub(super) async fn list_devices(&self, caller: &Caller, request: ListDevices) -> Result<DeviceList> {
        let login = request.login;
        authorize(caller.who(), Action::ActForAccount(&login))?;
        let group = self.server.group(self.server.login_partition(&login))?;
        self.server.read_newest(&group, move |state: &State| namespace::list_devices(state, &login)).await
    }

    /// Whether an id is a link's, or nothing's.
    async fn is_no_device(&self, id: Option<DeviceId>) -> Result<bool> {
        let Some(id) = id else { return Ok(false) };
        let read = move |state: &State| {
            Ok(namespace::device(state, id).is_err_and(|e| e.kind() == ErrorKind::NotFound))
        };
        self.server.read_newest(&self.server.group(self.server.map().tree_partition(id.slot()))?, read).await
    }

    pub(super) async fn remove_device(
        &self,
        caller: &Caller,
        request: RemoveDevice,
    ) -> Result<AccountChanged> {
        let RemoveDevice { login, device, keeps_made } = request;
        let (partition, slot) = (self.server.login_partition(&login), login_slot(&login));
        let app = caller.pass.as_ref().filter(|pass| pass.scope.is_app);
        match device.filter(|id| id.slot() == slot) {
            // An app signs itself out and removes links, but no other credential.
            Some(id) if app.is_some_and(|app| app.device == id) => {}
            other if app.is_some() && !self.is_no_device(other).await? => {
                authorize(caller.who(), Action::Ask(Method::ListDevices))?
            }
            Some(id) => authorize_for_link(&self.server, caller, (&login, id), true).await?,
            None => authorize(caller.who(), Action::ActForAccount(&login))?,
        }
        let (gone, remove) = match device.filter(|id| id.slot() == slot) {
            // An app may name a device that is gone, and must not reach what that has made.
            Some(id) if !keeps_made && app.is_none() => {
                let asker = caller.pass.as_ref().map(|pass| pass.device);
                // A repeated request no longer knows what the first one has ended.
                (Some(About::Account(login.clone())), PeopleChange::EndDevice { login, device: id, asker })
            }
            id => (id.map(About::Device), PeopleChange::RemoveDevice { login, device }),
        };
        let changed = self.server.change_people(partition, actor(caller), remove).await;
        let changed = self.revoker.republish_if_not_found(partition, gone, changed).await?;
        Ok(AccountChanged {
            secrets: Vec::new(),
            told: self.revoker.publish_revocations(partition, &changed).await?,
        })
    }
}
