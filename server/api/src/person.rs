//! The session cache. Users' requests are sent over the node's own connections.
//!
//! Owns: signing in once per session, and the per-session concurrency limit.
//! Knows nothing of: cookies, request contents.

use std::collections::BTreeMap;
use std::fmt;
use std::net::IpAddr;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};

use client::{Blocks, Cluster, Namespace, Progress, Uploader, UserSession};
use proto::accounts::{DeviceToken, Proof, SignedIn};
use proto::links::LinkTarget;
use tokio::sync::{OnceCell, Semaphore};
use types::{DeviceId, Error, ErrorKind, Login, NamespaceId};

use crate::limits::{WEB_SESSION_COUNT_MAX, WEB_SESSION_REQUEST_COUNT_MAX, WEB_SESSION_SPACE_COUNT_MAX};

/// All recently active sessions.
pub struct SessionCache {
    node: Arc<Cluster>,
    generations: Mutex<SessionGenerations>,
}

/// Two generations of sessions. The older one is dropped when the cache is full.
#[derive(Default)]
struct SessionGenerations {
    young: BTreeMap<SessionKey, SessionSlot>,
    old: BTreeMap<SessionKey, SessionSlot>,
}

/// A hash of the session's credential.
type SessionKey = [u8; 32];
type SessionSlot = Arc<OnceCell<Arc<Person>>>;

/// A signed-in user and their view of the cluster.
pub struct Person {
    pub login: Login,
    /// The home namespace.
    pub home: NamespaceId,
    /// The password was set by another user.
    pub is_temporary: AtomicBool,
    /// The session's device.
    pub device: DeviceId,
    /// The link's target, for a link session.
    pub link_target: Option<LinkTarget>,
    pub user_session: Arc<UserSession>,
    pub cluster: Arc<Cluster>,
    blocks: OnceLock<Arc<Blocks>>,
    spaces: Mutex<BTreeMap<NamespaceId, Arc<Space>>>,
    /// Limits concurrent requests.
    pub permits: Arc<Semaphore>,
}

/// A namespace opened by a session.
#[derive(Debug)]
pub struct Space {
    pub namespace: Arc<Namespace>,
    pub uploader: Uploader,
}

impl fmt::Debug for SessionCache {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("People").finish_non_exhaustive()
    }
}

impl SessionGenerations {
    fn slot(&mut self, key: SessionKey) -> SessionSlot {
        if let Some(slot) = self.young.get(&key) {
            return slot.clone();
        }
        if self.young.len() >= WEB_SESSION_COUNT_MAX / 2 {
            self.old = std::mem::take(&mut self.young);
        }
        let slot = self.old.remove(&key).unwrap_or_default();
        self.young.insert(key, slot.clone());
        slot
    }

    fn forget(&mut self, key: &SessionKey) {
        self.young.remove(key);
        self.old.remove(key);
    }
}

impl SessionCache {
    /// `node` is a cluster view with the node's own permissions.
    pub fn new(node: Arc<Cluster>) -> Self {
        Self { node, generations: Mutex::default() }
    }

    /// Signs a user in as a new device and returns its token.
    pub async fn sign_in(&self, proof: Proof, from: IpAddr) -> Result<(DeviceToken, Arc<Person>), Error> {
        let signed_in = self.node.admit(proof, Some(from)).await?;
        let token = signed_in.token.ok_or_else(|| Error::internal("sign-in did not return a device"))?;
        let slot = self.generations().slot(key_of(&Proof::Token(token)));
        let person = async || Arc::new(Person::new(&self.node, Proof::Token(token), signed_in));
        Ok((token, slot.get_or_init(person).await.clone()))
    }

    /// The session for a device token or link. `Denied` if it is invalid; `NotFound` if it has been revoked
    /// or has expired.
    pub async fn find(&self, proof: Proof, from: IpAddr) -> Result<Arc<Person>, Error> {
        let key = key_of(&proof);
        let slot = self.generations().slot(key);
        let admit = async || {
            let signed_in = self.node.admit(proof.clone(), Some(from)).await?;
            Ok::<_, Error>(Arc::new(Person::new(&self.node, proof, signed_in)))
        };
        let found = slot.get_or_try_init(admit).await.cloned();
        let found = found.and_then(|person| match person.user_session.has_ended() {
            true => Err(Error::not_found(
                "your session or token is no longer valid: get a new token, or sign in again",
            )),
            false => Ok(person),
        });
        if found.as_ref().is_err_and(|e| [ErrorKind::Denied, ErrorKind::NotFound].contains(&e.kind())) {
            self.generations().forget(&key);
        }
        found
    }

    /// Whether a previously valid token has expired or been revoked.
    pub fn is_signed_out(&self, token: &DeviceToken) -> bool {
        let slot = self.generations().young.get(&key_of(&Proof::Token(*token))).cloned();
        slot.is_some_and(|slot| slot.get().is_some_and(|person| person.user_session.has_ended()))
    }

    fn generations(&self) -> MutexGuard<'_, SessionGenerations> {
        self.generations.lock().expect("lock poisoned")
    }
}

fn key_of(proof: &Proof) -> SessionKey {
    *blake3::hash(&proto::encode_plain(proof)).as_bytes()
}

impl Person {
    fn new(node: &Arc<Cluster>, proof: Proof, signed_in: SignedIn) -> Self {
        let (Proof::Token(DeviceToken { id: device, .. })
        | Proof::Link { token: DeviceToken { id: device, .. }, .. }) = proof
        else {
            unreachable!("sessions are created only from device or link tokens");
        };
        let user_session = Arc::new(UserSession::new(node.clone(), proof, &signed_in));
        let cluster = Arc::new(user_session.view());
        let SignedIn { login, home, is_temporary, link: link_target, .. } = signed_in;
        let permits = Arc::new(Semaphore::new(WEB_SESSION_REQUEST_COUNT_MAX));
        let (blocks, spaces) = Default::default();
        Self {
            login,
            home,
            is_temporary: AtomicBool::new(is_temporary),
            device,
            link_target,
            user_session,
            cluster,
            blocks,
            spaces,
            permits,
        }
    }

    /// The chunk client, with the user's permissions.
    pub fn blocks(&self) -> &Arc<Blocks> {
        self.blocks.get_or_init(|| Arc::new(Blocks::new(self.cluster.clone())))
    }

    /// A namespace handle for this user. The cluster checks access on each request.
    pub fn space(&self, id: NamespaceId) -> Arc<Space> {
        let mut spaces = self.spaces.lock().expect("lock poisoned");
        if spaces.len() >= WEB_SESSION_SPACE_COUNT_MAX && !spaces.contains_key(&id) {
            spaces.clear();
        }
        let space = || {
            let namespace = Arc::new(Namespace::of(self.cluster.clone(), id));
            let (blocks, progress) = (self.blocks().clone(), Arc::new(Progress::default()));
            let uploader = Uploader::new(self.cluster.clone(), namespace.clone(), blocks, progress);
            Arc::new(Space { namespace, uploader })
        };
        spaces.entry(id).or_insert_with(space).clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn frequent_callers_stay_cached() {
        let mut generations = SessionGenerations::default();
        let key = |number: u64| *blake3::hash(&number.to_le_bytes()).as_bytes();
        let frequent = generations.slot(key(0));
        for number in 1..2 * WEB_SESSION_COUNT_MAX as u64 {
            generations.slot(key(number));
            assert!(Arc::ptr_eq(&generations.slot(key(0)), &frequent));
            assert!(generations.young.len() + generations.old.len() <= WEB_SESSION_COUNT_MAX);
        }
        generations.forget(&key(0));
        assert!(!Arc::ptr_eq(&generations.slot(key(0)), &frequent));
    }
}
