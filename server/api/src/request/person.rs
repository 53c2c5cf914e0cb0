//! The session cache. Users' requests are sent over the node's own connections.
//!
//! Owns: signing in once per session, and the namespaces that it has open.
//! Knows nothing of: cookies, request contents.

use std::net::IpAddr;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, OnceLock};

use client::{Blocks, Cluster, Namespace, Progress, Uploader, UserSession};
use front::{Cache, Sessions};
use proto::accounts::{DeviceToken, Proof, SignedIn};
use proto::links::LinkTarget;
use tokio::sync::OnceCell;
use types::{DeviceId, Error, ErrorKind, Login, NamespaceId};

use crate::limits::{WEB_SESSION_COUNT_MAX, WEB_SESSION_SPACE_COUNT_MAX};

/// All recently active sessions.
#[derive(Debug)]
pub struct SessionCache {
    node: Arc<Cluster>,
    sessions: Sessions<SessionKey, Person>,
}

/// A hash of the session's credential.
type SessionKey = [u8; 32];

/// A signed-in user and their view of the cluster.
pub struct Person {
    /// The name of their account.
    pub login: Login,
    /// The home namespace.
    pub home: NamespaceId,
    /// The password was set by another user.
    pub is_temporary: AtomicBool,
    /// The session's device.
    pub device: DeviceId,
    /// The link's target, for a link session.
    pub link_target: Option<LinkTarget>,
    /// The only person that the link is for, once that has been looked up.
    pub recipient: OnceCell<Option<Login>>,
    /// Keeps their session token fresh.
    pub user_session: Arc<UserSession>,
    /// A view with their permissions.
    pub cluster: Arc<Cluster>,
    blocks: OnceLock<Arc<Blocks>>,
    spaces: Cache<NamespaceId, Arc<Space>>,
}

/// A namespace opened by a session.
#[derive(Debug)]
pub struct Space {
    /// Read and changed with the person's permissions.
    pub namespace: Arc<Namespace>,
    /// Batches the commits of their requests.
    pub uploader: Uploader,
}

impl SessionCache {
    /// `node` is a cluster view with the node's own permissions.
    pub fn new(node: Arc<Cluster>) -> Self {
        Self { node, sessions: Sessions::new(WEB_SESSION_COUNT_MAX) }
    }

    /// Signs a user in as a new device and returns its token.
    pub async fn sign_in(&self, proof: Proof, from: IpAddr) -> Result<(DeviceToken, Arc<Person>), Error> {
        let signed_in = self.node.admit(proof, Some(from)).await?;
        let token = signed_in.token.ok_or_else(|| Error::internal("sign-in did not return a device"))?;
        let proof = Proof::Token(token);
        let (key, person) = (key_of(&proof), Person::new(&self.node, proof, signed_in));
        Ok((token, self.sessions.find(key, async { Ok::<_, Error>(person) }).await?))
    }

    /// The session for a device token or link. `Denied` if it is invalid; `NotFound` if it has been revoked
    /// or has expired.
    pub async fn find(&self, proof: Proof, from: IpAddr) -> Result<Arc<Person>, Error> {
        let key = key_of(&proof);
        let admit = async {
            let signed_in = self.node.admit(proof.clone(), Some(from)).await?;
            Ok::<_, Error>(Person::new(&self.node, proof, signed_in))
        };
        let mut found = self.sessions.find(key, admit).await;
        let ended = found.as_ref().ok().map(|person| person.user_session.clone()).filter(|it| it.has_ended());
        // The account may have been enabled again.
        if let Some(session) = ended
            && let Err(e) = session.renew(&session.pass()).await
        {
            let text = "your session or token is no longer valid: get a new token, or sign in again";
            found =
                Err(if e.is_transient() { e } else { Error::not_found(text).because(e.reason().cloned()) });
        }
        if found.as_ref().is_err_and(|e| [ErrorKind::Denied, ErrorKind::NotFound].contains(&e.kind())) {
            self.sessions.remove(&key);
        }
        found
    }

    /// Drops a cached session, so that it signs in again.
    pub fn forget_if(&self, proof: &Proof, is_outdated: impl FnOnce(&Person) -> bool) {
        let key = key_of(proof);
        if self.sessions.get(&key).is_some_and(|person| is_outdated(&person)) {
            self.sessions.remove(&key);
        }
    }

    /// Whether a previously valid token has expired or been revoked.
    pub fn is_signed_out(&self, token: &DeviceToken) -> bool {
        self.sessions
            .get(&key_of(&Proof::Token(*token)))
            .is_some_and(|person| person.user_session.has_ended())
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
        Self {
            login,
            home,
            is_temporary: AtomicBool::new(is_temporary),
            device,
            link_target,
            recipient: OnceCell::new(),
            user_session,
            cluster,
            blocks: OnceLock::new(),
            spaces: Cache::new(WEB_SESSION_SPACE_COUNT_MAX),
        }
    }

    /// The chunk client, with the user's permissions.
    pub fn blocks(&self) -> &Arc<Blocks> {
        self.blocks.get_or_init(|| Arc::new(Blocks::new(self.cluster.clone())))
    }

    /// A namespace handle for this user. The cluster checks access on each request.
    pub fn space(&self, id: NamespaceId) -> Arc<Space> {
        let space = || {
            let namespace = Arc::new(Namespace::of(self.cluster.clone(), id).always_newest());
            let (blocks, progress) = (self.blocks().clone(), Arc::new(Progress::default()));
            let uploader = Uploader::new(self.cluster.clone(), namespace.clone(), blocks, progress);
            Arc::new(Space { namespace, uploader })
        };
        self.spaces.get_or_insert(id, space)
    }
}
