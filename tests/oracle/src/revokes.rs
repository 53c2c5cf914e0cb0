//! The revocation workload: a reader repeatedly gains and loses access to a file while probing every endpoint
//! (I-ACL).
//!
//! Owns: granting and revoking, the time from which access must fail, and the attempts made after it.
//! Knows nothing of: checking (`check`), faults, node connections.

mod attempt;
mod context;
mod prober;

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use client::{Cluster, sign_in};
use env::Random;
use env::task::JoinSet;
use env::time::{Instant, now, sleep, timeout};
use net::{Dial, Transport};
use proto::accounts::{AccountChange, CreateAccount, DeviceToken, Proof, SignedIn};
use proto::groups::GroupChange;
use proto::shares::{AccessRole, ChangeAccess};
use tokio::sync::watch;
use types::{
    Error, ErrorKind, GroupName, Login, NamespaceId, NamespaceName, Path, Principal, Result, TenantId,
};

use crate::session::Session;
use context::{FILE, RevokeContext, Revoked};

pub use attempt::{AccessKind, Attempt, Right};

/// Names of the shared namespace, the reader and the group.
const NAMESPACE: &str = "shared";
const READER: &str = "bob";
const GROUP: &str = "readers";
const PASSWORD: &str = "correct horse";
/// Too large to be stored inline, so the file has a chunk.
const FILE_SIZE: usize = 8 << 10;

/// Sign-in timeout before the reader tries another node.
const SIGN_IN_TIMEOUT: Duration = Duration::from_secs(2);
/// Delay before retrying an unanswered request.
const PAUSE: Duration = Duration::from_millis(50);
/// How long access lasts. Exceeds the lifetime of a duplicated grant request, which would restore it.
const OPEN_MS: std::ops::Range<u64> = 300..1_000;
/// How long access usually stays revoked.
const REVOKED_MS: std::ops::Range<u64> = 100..1_000;
/// An occasional longer period, so that tickets are tried after their grace period.
const LONG_MS: std::ops::Range<u64> = 5_000..7_000;

/// Creates a client with the given session token, or an anonymous one.
pub type DialerFactory = Arc<dyn Fn(Option<Bytes>) -> Arc<dyn Dial> + Send + Sync>;

/// Grants and revokes the reader's access.
pub struct Revokes {
    context: Arc<RevokeContext>,
    dialers: DialerFactory,
    random: Random,
    /// The reader's acknowledged rights.
    rights: BTreeSet<Right>,
    token: Option<DeviceToken>,
}

impl Revokes {
    /// Shares a file as an administrator on a healthy cluster. The workload runs until `stop` is true.
    pub async fn prepare(
        owner: Arc<Cluster>,
        dialers: DialerFactory,
        random: Random,
        stop: watch::Receiver<bool>,
    ) -> Result<Self> {
        let name = NamespaceName::parse(NAMESPACE)?;
        let namespace = owner.create_namespace(&name, None).await?;
        let session = Session::new(owner.clone(), &name).await?;
        let bytes: Vec<u8> = (0..FILE_SIZE / 16).flat_map(|_| random.bytes::<16>()).collect();
        session.put(&Path::parse(FILE)?, None, bytes.into()).await?;
        let new = CreateAccount {
            login: Login::parse(READER)?,
            tenant: TenantId::FIRST,
            name: String::new(),
            email: String::new(),
            password: Some(PASSWORD.to_owned()),
            quota: None,
        };
        owner.create_account(new).await?;
        let group = GroupName::parse(GROUP)?;
        owner.change_group(TenantId::FIRST, &group, GroupChange::Create).await?;
        share(&owner, namespace, Principal::Group(group), true).await?;
        let context = Arc::new(RevokeContext { owner, namespace, stop, reader_state: Mutex::default() });
        Ok(Self { context, dialers, random, rights: BTreeSet::from([Right::Account]), token: None })
    }

    /// Grants and revokes until stopped while every node is probed. Returns the attempts made after
    /// revocations.
    pub async fn run(mut self) -> Result<Vec<Attempt>> {
        let mut probers = JoinSet::new();
        for (node, info) in &self.context.owner.map().nodes {
            let random = Random::seeded(self.random.u64());
            probers.spawn(prober::run(self.context.clone(), *node, info.clone(), random));
        }
        // In turn, since a short run might never draw one of them.
        let mut kinds = Right::ALL.into_iter().cycle();
        while !self.context.is_over()
            && let Some(lost) = kinds.next()
        {
            self.round(lost).await?;
        }
        while let Some(done) = probers.join_next().await {
            done.map_err(|e| Error::internal(format!("a prober failed: {e}")))?;
        }
        Ok(std::mem::take(&mut self.context.reader_state().attempts))
    }

    /// Grants the reader access, then revokes one prerequisite.
    async fn round(&mut self, lost: Right) -> Result<()> {
        let is_by_group = lost == Right::Membership || (lost != Right::Grant && self.random.below(2) == 0);
        let [source, other] =
            if is_by_group { [Right::Membership, Right::Grant] } else { [Right::Grant, Right::Membership] };
        self.context.reader_state().revoked = None;
        self.retry_change(other, false).await?;
        for right in [Right::Account, Right::Device, source] {
            self.retry_change(right, true).await?;
        }
        self.refresh_credentials().await?;
        sleep(self.draw(OPEN_MS)).await;
        if !self.retry_change(lost, false).await? {
            return Ok(()); // The outcome is unknown.
        }
        let since = now();
        self.context.reader_state().revoked = Some(Revoked { lost, since });
        let long = self.random.below(4) == 0;
        let until = since + self.draw(if long { LONG_MS } else { REVOKED_MS });
        self.sign_in_again(until).await?;
        while now() < until && !self.context.is_over() {
            sleep(PAUSE).await;
        }
        Ok(())
    }

    fn draw(&self, ms: std::ops::Range<u64>) -> Duration {
        Duration::from_millis(ms.start + self.random.below(ms.end - ms.start))
    }

    /// Retries a change until it is acknowledged. Returns false if the run ends first.
    async fn retry_change(&mut self, right: Right, is_granted: bool) -> Result<bool> {
        while self.rights.contains(&right) != is_granted {
            if self.context.is_over() {
                return Ok(false);
            }
            match self.change(right, is_granted).await {
                Ok(()) if is_granted => drop(self.rights.insert(right)),
                Ok(()) => drop(self.rights.remove(&right)),
                Err(e) if e.is_transient() => sleep(PAUSE).await,
                Err(e) => return Err(e.context(format!("setting {right:?} to {is_granted}"))),
            }
        }
        Ok(true)
    }

    async fn change(&mut self, right: Right, is_granted: bool) -> Result<()> {
        let (owner, login) = (self.context.owner.clone(), Login::parse(READER)?);
        let reader = Principal::User(login.clone());
        match (right, is_granted) {
            (Right::Grant, _) => share(&owner, self.context.namespace, reader, is_granted).await,
            (Right::Membership, _) => {
                let members = vec![reader];
                let change = match is_granted {
                    true => GroupChange::Add { members, as_managers: false },
                    false => GroupChange::Remove(members),
                };
                let group = GroupName::parse(GROUP)?;
                owner.change_group(TenantId::FIRST, &group, change).await?.results.into_iter().collect()
            }
            (Right::Account, _) => {
                let change = if is_granted { AccountChange::Enable } else { AccountChange::Disable };
                owner.change_account(&login, change).await.map(drop)
            }
            (Right::Device, true) => {
                let (password, device) = (PASSWORD.to_owned(), "tablet".to_owned());
                let proof = Proof::Password { login, password, code: None, device };
                self.token = self.sign_in(proof).await?.token;
                Ok(())
            }
            (Right::Device, false) => {
                let device = self.token.map(|token| token.id);
                match owner.remove_device(&login, device).await {
                    // An earlier attempt succeeded and its response was lost.
                    Err(e) if e.kind() == ErrorKind::NotFound => Ok(()),
                    done => done.map(drop),
                }
            }
        }
    }

    /// Signs the reader in at any node.
    async fn sign_in(&self, proof: Proof) -> Result<SignedIn> {
        let map = self.context.owner.map();
        let mut endpoints: Vec<_> = map.nodes.values().map(|node| node.native).collect();
        let first = self.random.below(endpoints.len() as u64) as usize;
        endpoints.rotate_left(first);
        let anonymous = (self.dialers)(None);
        let pending = timeout(SIGN_IN_TIMEOUT, sign_in(&*anonymous, &endpoints, Transport::Quic, &proof));
        pending.await.unwrap_or_else(|_| Err(Error::unavailable("no node responds")))
    }

    fn token(&self) -> Proof {
        Proof::Token(self.token.expect("a reader with a device has its token"))
    }

    /// Gets a current session token and a ticket, best effort.
    async fn refresh_credentials(&mut self) -> Result<()> {
        while self.token.is_some() && !self.context.is_over() {
            match self.sign_in(self.token()).await {
                Ok(signed) => {
                    let dial = (self.dialers)(Some(signed.pass));
                    let chunk = prober::open(&self.context, &*dial).await;
                    let mut reader_state = self.context.reader_state();
                    reader_state.dials = vec![dial];
                    reader_state.chunk = chunk.or(reader_state.chunk.take());
                    break;
                }
                Err(e) if e.is_transient() => sleep(PAUSE).await,
                Err(e) => return Err(e.context("the reader signs in")),
            }
        }
        Ok(())
    }

    /// Signs in again after a revocation. A fresh session token must not grant access either.
    async fn sign_in_again(&mut self, until: Instant) -> Result<()> {
        while now() < until && !self.context.is_over() {
            let (revoked, started) = (self.context.reader_state().revoked, now());
            let signed = self.sign_in(self.token()).await;
            if revoked.is_some_and(|revoked| matches!(revoked.lost, Right::Device | Right::Account)) {
                self.context.note(revoked, started, AccessKind::SignIn, None, &signed);
            }
            match signed {
                Ok(signed) => {
                    let dial = (self.dialers)(Some(signed.pass));
                    self.context.reader_state().dials.push(dial);
                    break;
                }
                Err(e) if e.is_transient() => sleep(PAUSE).await,
                Err(_) => break,
            }
        }
        Ok(())
    }
}

/// Grants or revokes read access to a namespace.
async fn share(owner: &Cluster, namespace: NamespaceId, who: Principal, is_granted: bool) -> Result<()> {
    let changes = vec![(who, is_granted.then_some(AccessRole::Viewer))];
    let change = ChangeAccess { namespace, changes, valid_ms: None, partly: false, message: String::new() };
    owner.change_access(change).await?.results.into_iter().collect()
}
