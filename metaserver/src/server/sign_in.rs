//! Sign-in: exchanges a password or device token for a session token.
//!
//! Every failure gives the same error after the same delay, to prevent account enumeration.

mod leavers;
mod link;
mod provider;
mod recheck;
mod ruled;

use std::net::IpAddr;
use std::sync::Arc;

use access::{LinkFacts, acting_node};
use bytes::Bytes;
use chunk::sealed::{open_secret, sealed_by};
use net::{Caller, Request};
use proto::accounts::{AccountState, DeviceKind, DeviceToken, Proof, SignIn, SignedIn, login_slot};
use proto::audit::Actor;
use proto::people::{AccountEdit, CodeUsed, NewDevice, PeopleChange};
use proto::provider::Vouched;
use proto::roster::{DirectoryFeed, PersonRecord};
use proto::session_token::{DeviceBounds, SessionToken};
use raft::State;
use tree::namespace::{self, Account, Device};
use types::limits::{DAY_MS, LABEL_SIZE_MAX, RIGHTS_ATTEMPT_TIMEOUT, SESSION_TOKEN_MS_MAX};
use types::{
    DeviceId, Error, ErrorCode, ErrorKind, Login, Millis, PartitionId, Principal, Result, RevocationId,
};

use super::core::Metaserver;
use super::keys::ClusterKeys;
use super::people;
use super::quotas::Quotas;
use super::revocations::Revoker;
use super::teams::Teams;
use crate::links::Directory;
use crate::passwords::{Failures, Passwords, code_used};
use crate::provider::Provider;

/// An authenticated user.
pub(super) struct Authenticated {
    pub login: Login,
    pub device: DeviceId,
    pub bounds: DeviceBounds,
    pub expires: Option<Millis>,
    pub token: Option<DeviceToken>,
    pub means: Means,
}

/// What a caller has signed in with, as far as the rules ask.
pub(super) enum Means {
    Password,
    Provider,
    /// With the time of its sign-in, unless it is a token or a key.
    Device(Option<Millis>),
    PublicLink(LinkFacts),
    /// A file that was shared with this person.
    SharedFile(Login),
}

/// Verifies passwords, tokens, links and provider logins, and issues session tokens.
#[derive(Debug)]
pub(super) struct SignIns {
    server: Arc<Metaserver>,
    keys: Arc<ClusterKeys>,
    revoker: Arc<Revoker>,
    passwords: Arc<Passwords>,
    provider: Option<Provider>,
    directory: Option<Arc<dyn Directory>>,
    quotas: Arc<Quotas>,
    teams: Arc<Teams>,
}

impl SignIns {
    pub(super) fn new(
        server: Arc<Metaserver>,
        keys: Arc<ClusterKeys>,
        revoker: Arc<Revoker>,
        passwords: Arc<Passwords>,
        (provider, directory): (Option<Provider>, Option<Arc<dyn Directory>>),
        (quotas, teams): (Arc<Quotas>, Arc<Teams>),
    ) -> Self {
        Self { server, keys, revoker, passwords, provider, directory, quotas, teams }
    }

    pub(super) fn has_directory(&self) -> bool {
        self.directory.is_some()
    }

    pub(super) fn directory(&self) -> Option<&dyn Directory> {
        self.directory.as_deref()
    }

    pub(super) fn has_provider(&self) -> bool {
        self.provider.is_some()
    }

    /// Who checks a person's password instead of this cluster; `None` also if that is no longer configured.
    pub(super) fn authority_of(&self, person: &PersonRecord) -> Option<&'static str> {
        if self.has_directory() && person.profile.is_from(DirectoryFeed::Ldap) {
            return Some("LDAP");
        }
        (self.has_provider() && person.belongs_to_provider(true)).then_some("the identity provider")
    }

    /// Any metaserver accepts the request and forwards it to the leader of the account's slot.
    pub(super) async fn sign_in(&self, caller: &Caller, mut request: SignIn) -> Result<SignedIn> {
        if let Proof::Link { is_counted, .. } = &mut request.proof {
            *is_counted &= caller.identity.is_node();
        }
        let from = if caller.identity.is_node() { request.from } else { Some(caller.address.ip()) };
        if let Proof::Password { login, .. } = &mut request.proof
            && !caller.identity.is_node()
        {
            self.passwords.admit(from)?;
            *login =
                Box::pin(people::find_named(&self.server, login.as_str())).await?.unwrap_or(login.clone());
        }
        let slot = match &request.proof {
            Proof::Password { login, .. } => login_slot(login),
            Proof::Token(token) | Proof::Link { token, .. } => token.id.slot(),
            Proof::Returned(returned) => return self.exchange(returned, from).await,
            Proof::Vouched(vouched) => {
                self.server.require_meta_node(acting_node(&caller.identity)?)?;
                login_slot(&vouched.login)
            }
        };
        let partition = self.server.map().tree_partition(slot);
        if self.server.group(partition).is_ok_and(|group| group.is_leader()) {
            return self.authenticate(partition, request.proof, from).await;
        }
        if caller.identity.is_node() {
            return Err(Error::stale_epoch(format!(
                "node {} does not lead partition {partition}",
                self.server.node
            )));
        }
        self.admit(&request.proof, from)?;
        let request = Request::of(&SignIn { from, ..request }, Bytes::new());
        self.server.links.ask_slot(slot, request, RIGHTS_ATTEMPT_TIMEOUT).await?.answer::<SignIn>()
    }

    /// `Busy` for an address with too many failures. Tokens are unguessable and exempt: a client retrying a
    /// stale token locks no one out, and a valid token works despite failures from the same address.
    fn admit(&self, proof: &Proof, from: Option<IpAddr>) -> Result<()> {
        match proof {
            Proof::Token(_) | Proof::Link { .. } => Ok(()),
            _ => self.passwords.admit(from),
        }
    }

    async fn authenticate(
        &self,
        partition: PartitionId,
        proof: Proof,
        from: Option<IpAddr>,
    ) -> Result<SignedIn> {
        self.admit(&proof, from)?;
        if let Proof::Vouched(vouched) = &proof {
            Box::pin(self.provision(partition, vouched, from)).await?;
        }
        // All later reads are at least as recent as the revocations known now.
        self.server.revocation_cache.freshen(Default::default()).await?;
        let noticed = self.server.revocation_cache.known();
        let has_link = matches!(proof, Proof::Link { .. });
        let authenticated = match proof {
            Proof::Password { login, password, code, device } => {
                self.check_password(partition, login, password, code, device, from).await?
            }
            Proof::Token(token) => self.check_token(partition, token, from).await?,
            Proof::Link { token, password, is_counted } => {
                self.check_link(partition, token, password, is_counted, from).await?
            }
            Proof::Vouched(Vouched { login, device, .. }) => {
                let added = self.add_device(partition, login, device, None, from).await?;
                Authenticated { means: Means::Provider, ..added }
            }
            Proof::Returned(_) => {
                return Err(Error::invalid("the code must be exchanged before sign-in"));
            }
        };
        let Authenticated { login, device, bounds, expires, token, means } = authenticated;
        let opened = bounds.opened;
        let (name, has_provider) = (login.clone(), self.has_provider());
        let read = move |state: &State| {
            let scope = namespace::session_scope(state, &name, device)?;
            let is_temporary = people::read_account(state, &name, has_provider)?.is_temporary;
            Ok((namespace::person(state, &name)?, is_temporary, scope))
        };
        let (person, is_temporary, mut scope) =
            self.server.read_newest(&self.server.group(partition)?, read).await?;
        let info = &person.info;
        require_active(&person)?;
        let tenant = info.tenant;
        let found = people::affiliation_of(&self.server, tenant, &Principal::User(login.clone())).await?;
        let expires = Box::pin(self.obey((&person, &found), &means, &mut scope)).await?.or(expires);
        let end = self.server.env.clock.agreed().plus(SESSION_TOKEN_MS_MAX);
        let expires = expires.map_or(end, |expires| expires.min(end));
        let recipient = match means {
            Means::SharedFile(recipient) => Some(recipient),
            _ => None,
        };
        let top = match bounds.namespaces[..] {
            [folder] if scope.is_app => folder,
            _ => info.home,
        };
        let mut pass = SessionToken {
            scope,
            recipient,
            login: login.clone(),
            tenant,
            device,
            bounds,
            groups: found.groups,
            joined: found.joined,
            noticed,
            changed: RevocationId(0),
            expires,
        };
        pass.changed = self.server.revocation_cache.changed(pass.subjects()).min(noticed);
        Ok(SignedIn {
            login,
            home: opened.map_or(top, |opened| opened.namespace),
            pass: self.server.secret.seal_session_token(&pass),
            expires,
            token,
            is_temporary: is_temporary && person.has_password,
            link: opened.filter(|_| has_link),
        })
    }

    async fn check_password(
        &self,
        partition: PartitionId,
        login: Login,
        password: String,
        code: Option<String>,
        device: String,
        from: Option<IpAddr>,
    ) -> Result<Authenticated> {
        check_label(&device)?;
        let account = match people::account(&self.server, partition, &login).await {
            Ok(account) => Some(account),
            Err(e) if e.kind() == ErrorKind::NotFound => None,
            Err(e) => return Err(e),
        };
        let failures = match &account {
            Some(account) => Failures { count: account.failures, last: account.failed },
            None => self.passwords.failures_of(login.as_str()),
        };
        failures.check(self.server.env.clock.wall())?;
        let actor = Actor { who: format!("user/{login}"), from };
        // Single sign-on accounts have no password.
        let hash = account.as_ref().map(|account| account.password.clone()).filter(|hash| !hash.is_empty());
        let is_right = self.passwords.check(hash, password.clone()).await?
            || (account.is_some() && self.ask_directory(partition, &login, &password).await?);
        let Some(account) = account.filter(|_| is_right) else {
            self.passwords.count_guess(from);
            self.count_failure(partition, &actor, login).await?;
            return Err(Error::denied("wrong name or password")
                .because(types::reason::wrong_login())
                .with_code(ErrorCode::WrongPassword));
        };
        self.check_password_rule(&login).await?;
        let code = match self.check_code(&account, code)? {
            Ok(code) => code,
            Err(refused) => {
                self.passwords.count_guess(from);
                self.count_failure(partition, &actor, login).await?;
                return Err(refused);
            }
        };
        self.add_device(partition, login, device, code, from).await
    }

    /// Whether the person comes from LDAP, and that accepts the password. Some servers take an empty one as a wish to be anonymous.
    async fn ask_directory(&self, partition: PartitionId, login: &Login, password: &str) -> Result<bool> {
        let profile = self.server.group(partition)?.read(|state| namespace::person(state, login))?.profile;
        let source = profile.source.filter(|source| source.feed == DirectoryFeed::Ldap && source.is_active());
        let Some((source, directory)) = source.zip(self.directory.as_ref()).filter(|_| !password.is_empty())
        else {
            return Ok(false);
        };
        // Not as a transient error, which clients would repeat against the directory.
        let unknown = |e: Error| {
            Error::conflict(format!("your password cannot be checked now: try again later ({})", e.message()))
        };
        directory.check_password(&source.id, password).await.map_err(unknown)
    }

    async fn add_device(
        &self,
        partition: PartitionId,
        login: Login,
        device: String,
        code: Option<CodeUsed>,
        from: Option<IpAddr>,
    ) -> Result<Authenticated> {
        check_label(&device)?;
        let secret: [u8; 32] = self.server.env.random.bytes();
        let hash = *blake3::hash(&secret).as_bytes();
        let device = NewDevice {
            kind: DeviceKind::Device,
            name: device,
            hash,
            bounds: DeviceBounds::default(),
            expires: None,
        };
        let actor = Actor { who: format!("user/{login}"), from };
        let add = PeopleChange::AddDevice { login: login.clone(), device, code };
        let changed = self.server.change_people(partition, actor, add).await?;
        let id = changed.device.ok_or_else(|| Error::internal("a device was added without an id"))?;
        let token = Some(DeviceToken { id, secret });
        Ok(Authenticated {
            login,
            device: id,
            bounds: DeviceBounds::default(),
            expires: None,
            token,
            means: Means::Password,
        })
    }

    async fn count_failure(&self, partition: PartitionId, actor: &Actor, login: Login) -> Result<()> {
        let (action, edits) = ("sign-in.refused".to_owned(), vec![AccountEdit::CountFailure]);
        let edit = PeopleChange::EditAccount { login: login.clone(), action, edits };
        match self.server.change_people(partition, actor.clone(), edit).await {
            Err(e) if e.kind() == ErrorKind::NotFound => {
                self.passwords.count_failure(login.to_string(), self.server.env.clock.wall());
                Ok(())
            }
            done => done.map(drop),
        }
    }

    /// Verifies the one-time code, if one is required. The inner error means that it was wrong.
    pub(super) fn check_code(
        &self,
        account: &Account,
        code: Option<String>,
    ) -> Result<Result<Option<CodeUsed>>> {
        let Some(codes) = &account.codes else { return Ok(Ok(None)) };
        let Some(code) = code else {
            return Err(Error::conflict(
                "this account asks for a code as well: of its authenticator, or a recovery code",
            )
            .with_code(ErrorCode::CodeNeeded));
        };
        let secret = self.open_code_secret(&account.info.login, &codes.sealed)?;
        let used = code_used(&secret, &codes.recovery, &code, self.server.env.clock.agreed())?;
        Ok(match used {
            Some(CodeUsed::Step(step)) if step <= codes.used => {
                Err(Error::denied("the code was used already: wait for the next one")
                    .because(types::reason::code_used()))
            }
            Some(used) => Ok(Some(used)),
            None => Err(Error::denied("wrong code").because(types::reason::wrong_code())),
        })
    }

    /// Decrypts an authenticator secret with the tenant's key.
    pub(super) fn open_code_secret(&self, login: &Login, sealed: &[u8]) -> Result<Bytes> {
        self.unseal(&code_purpose(login), sealed)
    }

    fn unseal(&self, purpose: &str, sealed: &[u8]) -> Result<Bytes> {
        let (tenant, id) = sealed_by(sealed)?;
        let keys = self.keys.unlocked()?;
        let key = keys.find(tenant, id)?.ok_or_else(|| {
            Error::stale_epoch(format!("node {} does not know key {id} yet: ask another", self.server.node))
        })?;
        open_secret(key, purpose, sealed)
    }

    async fn check_token(
        &self,
        partition: PartitionId,
        token: DeviceToken,
        from: Option<IpAddr>,
    ) -> Result<Authenticated> {
        let DeviceToken { id, secret } = token;
        let group = self.server.group(partition)?;
        let device = self.server.read_newest(&group, move |state: &State| namespace::device(state, id)).await;
        let hash = blake3::hash(&secret);
        let now = self.server.env.clock.agreed();
        let is_good = |device: &Device| {
            // blake3 compares hashes in constant time.
            hash == device.hash && device.info.expires.is_none_or(|expires| now <= expires)
        };
        let refused = || Error::denied("this device was signed out, or its token is wrong: sign in again");
        let device = match device {
            Ok(device) if is_good(&device) => device,
            Err(e) if e.kind() != ErrorKind::NotFound => return Err(e),
            // A link without a password works like any other token.
            Err(_) => {
                let link = self.check_link(partition, token, None, false, from).await;
                return link.map_err(|e| if e.kind() == ErrorKind::Denied { refused() } else { e });
            }
            _ => return Err(refused()),
        };
        let Device { login, info, .. } = device;
        if is_use_due(id, info.used, now) {
            let actor = Actor { who: format!("user/{login}"), from };
            self.server.change_people(partition, actor, PeopleChange::UseDevice(id)).await?;
        }
        let means = Means::Device((info.kind == DeviceKind::Device).then_some(info.created));
        Ok(Authenticated {
            login,
            device: id,
            bounds: info.bounds,
            expires: info.expires,
            token: None,
            means,
        })
    }
}

fn require_active(person: &PersonRecord) -> Result<()> {
    let login = &person.info.login;
    match person.info.state {
        AccountState::Active => Ok(()),
        _ if person.is_suspended => Err(Error::denied(format!(
            "the account {login} is suspended until the identity provider confirms it: sign in through the provider \
             once, in the web app or with `cloudsync login`, and all your devices continue"
        ))),
        _ => Err(Error::denied(format!("the account {login} is disabled: ask an administrator"))
            .because(types::reason::account_disabled())),
    }
}

/// Whether to record the day on which a device is used. One that was used yesterday too has a time of its own for that, or
/// all would do it in the hour after midnight.
fn is_use_due(device: DeviceId, used: Millis, now: Millis) -> bool {
    let hash = blake3::hash(&device.0.to_le_bytes());
    let offset = u64::from_le_bytes(*hash.as_bytes().first_chunk().expect("a hash has 32 bytes")) % DAY_MS;
    now.0.abs_diff(used.0) >= DAY_MS + offset
}

/// The encryption context of an authenticator secret.
pub(super) fn code_purpose(login: &Login) -> String {
    format!("codes of {login}")
}

/// Returns `Invalid` for an unreadable user or device name.
pub(super) fn check_label(text: &str) -> Result<()> {
    if text.len() > LABEL_SIZE_MAX || text.chars().any(char::is_control) {
        return Err(Error::invalid(format!(
            "a name must have at most {LABEL_SIZE_MAX} bytes and no control characters"
        )));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn devices_record_their_use_throughout_the_day() {
        let due_at = |hour| {
            (0..2400)
                .filter(|id| is_use_due(DeviceId(*id), Millis(DAY_MS), Millis(DAY_MS + hour * DAY_MS / 24)))
                .count()
        };
        assert_eq!((due_at(23), due_at(48)), (0, 2400));
        assert!((24..48).all(|hour| due_at(hour + 1) - due_at(hour) < 150));
    }
}
