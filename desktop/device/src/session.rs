//! A command's connection to the cluster.

use std::path::PathBuf;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, OnceLock};

use client::{
    Blocks, Cluster, ClusterLine, Connection, CredentialFile, Drive, EdgeLink, HostName, KnownNodes,
    LanPeers, Namespace, SessionTokenFile, StoredCredentials, entry_points, line,
};
use env::Env;
use net::{ClientConfig, Counters, NetworkPath, Roaming, Trust, WebEntry};
use proto::accounts::SignedIn;
use types::{DeviceId, Error, ErrorKind, Login, NamespaceId, Principal, Result};

use crate::options::{NamespaceRef, SessionOptions};
use crate::{credentials, update};

/// The alias for the user's own namespace.
const HOME: &str = "home";

/// A cluster connection and the command's namespace.
#[derive(Clone, Debug)]
pub struct Session {
    /// This machine's clock, file system and random source.
    pub env: Env,
    /// Routes requests by the map and current leaders.
    pub cluster: Arc<Cluster>,
    /// The identity and endpoints from the credential file.
    pub credentials: CredentialFile,
    /// The nodes remembered for the next command.
    pub known_nodes: KnownNodes,
    /// Path of the credential file.
    pub path: PathBuf,
    /// The host names in the credential file.
    hosts: Vec<HostName>,
    /// The namespace that it works in.
    pub name: NamespaceRef,
    /// The id that `name` turned out to have.
    resolved: Arc<OnceLock<NamespaceId>>,
    /// The signed-in user, if any.
    signed: Option<SignedIn>,
    counters: Arc<Counters>,
    roaming: Roaming,
    edge: Option<Arc<EdgeLink>>,
    lan: Option<Arc<LanPeers>>,
    /// Set when a response may be stale; `None` forbids stale reads.
    stale: Option<Arc<AtomicBool>>,
}

impl Session {
    /// Connects with the explicit or default credential file and the command's request timeout.
    pub async fn open(env: &Env, options: &SessionOptions, is_admin_command: bool) -> Result<Self> {
        let path = credentials::path(env, options, is_admin_command);
        let stored = credentials::load(env, options, &path)?;
        let known_nodes = credentials::known_nodes(env, &stored, &path);
        let roaming = credentials::roaming(env, &stored, &path)?;
        // With a web address, the endpoints are not what the user would have to mend.
        let with_hint =
            |e| if stored.web.is_some() { e } else { credentials::with_credential_hint(e, &path) };
        let credentials = stored.resolve(Some(&known_nodes)).await.map_err(with_hint)?;
        let connected = credentials
            .connect_roaming(env, ClientConfig::default(), options.timeout, Some(&path), roaming.clone())
            .await;
        let Connection { cluster, counters, signed } = connected.map_err(with_hint)?;
        known_nodes.clone().follow(&cluster);
        let (env, name) = (env.clone(), options.namespace.clone());
        let link =
            |address| EdgeLink::new(&env, &Trust::from_pem(&credentials.cluster_line()?.authority)?, address);
        let edge = options.edge.map(link).transpose()?.map(Arc::new);
        let (lan, resolved, hosts) = (options.peers.clone(), options.resolved.clone(), stored.hosts);
        Ok(Self {
            env,
            cluster,
            credentials,
            known_nodes,
            path,
            hosts,
            name,
            resolved,
            signed,
            counters,
            roaming,
            edge,
            lan,
            stale: None,
        })
    }

    /// A credential file for another holder. It names the cluster's current nodes and this session's host names.
    pub fn credentials_for(&self, identity: String, token: Option<String>) -> StoredCredentials {
        let file = CredentialFile { endpoints: entry_points(&self.cluster.map()), identity, token };
        let web = self.roaming.web();
        let (web_authority, hosts) =
            (web.and_then(WebEntry::authority).map(str::to_owned), self.hosts.clone());
        StoredCredentials { hosts, file, web: self.web_address().map(str::to_owned), web_authority }
    }

    /// The web app's address; `None` after a sign-in by connection string.
    pub fn web_address(&self) -> Option<&str> {
        self.roaming.web().map(WebEntry::address)
    }

    /// The path of the newest connection.
    pub fn network_path(&self) -> NetworkPath {
        self.roaming.path().unwrap_or(NetworkPath::Quic)
    }

    /// The proxy on the way to the web address, if any.
    pub fn proxy(&self) -> Option<String> {
        self.roaming.web()?.proxy()
    }

    /// The argument of `login --cluster`, with the same endpoints.
    pub fn connection_string(&self) -> Result<String> {
        let line =
            ClusterLine { endpoints: entry_points(&self.cluster.map()), ..self.credentials.cluster_line()? };
        Ok(line.to_text_with(&self.hosts))
    }

    /// Lets a read-only command fall back to stale reads, setting `was_stale` if it does.
    pub fn accept_stale(self, was_stale: &Arc<AtomicBool>) -> Self {
        Self { stale: Some(was_stale.clone()), ..self }
    }

    /// The same connection, for paths in another namespace.
    pub fn in_namespace(&self, id: NamespaceId) -> Self {
        Self { name: NamespaceRef::Id(id), resolved: Arc::default(), ..self.clone() }
    }

    /// Whether `--namespace` has its default.
    pub fn has_default_namespace(&self) -> bool {
        matches!(&self.name, NamespaceRef::Name(name) if name.as_str() == HOME)
    }

    /// Whether the signed-in user's password was given to them.
    pub fn has_temporary_password(&self) -> bool {
        self.signed.as_ref().is_some_and(|signed| signed.is_temporary)
    }

    /// The signed-in user's login; `Invalid` if there is none.
    pub fn login(&self) -> Result<&Login> {
        let signed = self.signed.as_ref().map(|signed| &signed.login);
        signed.ok_or_else(|| Error::invalid("you are not signed in: use `cloudsync login`"))
    }

    /// The signed-in device.
    pub fn device(&self) -> Option<DeviceId> {
        self.credentials.token.as_deref().and_then(|token| line::token_of(token).ok()).map(|token| token.id)
    }

    /// The name that this device was given at sign-in, or else the machine's.
    pub async fn device_name(&self) -> String {
        let given = async {
            let (id, login) = (self.device()?, self.login().ok()?);
            let devices = self.cluster.list_devices(login).await.ok()?;
            devices.into_iter().find(|device| device.id == id).map(|device| device.name)
        };
        given.await.unwrap_or_else(env::process::host_name)
    }

    /// Revokes this device, and deletes its credentials.
    pub async fn sign_out(&self) -> Result<()> {
        self.cluster.sign_out_device(self.login()?, self.device()).await?;
        credentials::remove(&self.env, &self.path)?;
        if let Some(device) = self.device() {
            SessionTokenFile::for_credentials(&self.env, &self.path, device).forget();
        }
        self.known_nodes.forget();
        Ok(())
    }

    /// The version of the newest desktop client that the server offers for this system, if it is newer than this one.
    pub async fn newer_version(&self) -> Option<String> {
        let response = self.roaming.web()?.fetch("/api/v1/connection", None).await.ok()?;
        update::newer_version(response.body(), std::env::consts::OS, env!("CARGO_PKG_VERSION"))
    }

    /// Whether the credentials are those of a link.
    pub fn is_link(&self) -> bool {
        self.signed.as_ref().is_some_and(|signed| signed.link.is_some())
    }

    /// The caller as a principal for grants.
    pub fn principal(&self) -> Result<Principal> {
        match &self.signed {
            Some(signed) => Ok(Principal::User(signed.login.clone())),
            None => Principal::parse(&self.credentials.credentials()?.identity().to_string()),
        }
    }

    /// The people that logins, user names and addresses stand for. Refuses somebody else's unconfirmed invitation.
    pub async fn grantees(&self, names: Vec<Principal>) -> Result<Vec<Principal>> {
        let (own, found) = (self.principal()?, self.cluster.find_addressees(names).await?);
        found.into_iter().map(|addressee| addressee?.confirmed_for(&own)).collect()
    }

    /// Like [`Session::grantees`], for taking something away.
    pub async fn members(&self, names: Vec<Principal>) -> Result<Vec<Principal>> {
        self.cluster.find_addressees(names).await?.into_iter().map(|addressee| Ok(addressee?.who)).collect()
    }

    /// A readable description of the command's namespace.
    pub fn described(&self, owner: Option<&str>) -> String {
        let name = &self.name;
        match owner {
            Some(owner) if matches!(name, NamespaceRef::Name(name) if name.as_str() == HOME) => {
                format!("the home of {owner}")
            }
            Some(owner) if !matches!(name, NamespaceRef::Home(_)) => format!("{name} of {owner}"),
            _ => name.to_string(),
        }
    }

    /// Whether a signed-in user is working in their own home.
    pub fn is_own_home(&self) -> bool {
        let is_own = |signed: &SignedIn| match &self.name {
            NamespaceRef::Name(name) => name.as_str() == HOME,
            NamespaceRef::Home(login) => *login == signed.login,
            NamespaceRef::Id(id) => *id == signed.home,
        };
        self.signed.as_ref().is_some_and(|signed| signed.link.is_none() && is_own(signed))
    }

    /// Opens the namespace; `NotFound` if it does not exist.
    pub async fn namespace(&self) -> Result<Arc<Namespace>> {
        let namespace = Namespace::of(self.cluster.clone(), self.namespace_id().await?);
        Ok(Arc::new(match &self.stale {
            Some(was_stale) => namespace.accept_stale(was_stale.clone()),
            None => namespace,
        }))
    }

    /// The command's namespace with everything that is mounted in it.
    pub async fn drive(&self) -> Result<Drive> {
        Ok(Drive::new(self.namespace().await?, self.blocks()))
    }

    /// The id of the command's namespace.
    pub async fn namespace_id(&self) -> Result<NamespaceId> {
        let id = self.find(&self.name).await?;
        self.resolved.get_or_init(|| id);
        Ok(id)
    }

    /// Like [`Session::find`], for an id that will be stored: `NotFound` if no namespace has it.
    pub async fn find_existing(&self, name: &NamespaceRef) -> Result<NamespaceId> {
        let id = self.find(name).await?;
        match Namespace::of(self.cluster.clone(), id).fetch_namespace().await {
            // Access may be granted later.
            Err(e) if e.kind() != ErrorKind::Denied => Err(name.named(Some(id), e)),
            _ => Ok(id),
        }
    }

    /// Resolves a namespace id. For a signed-in user, `home` is their own.
    pub async fn find(&self, name: &NamespaceRef) -> Result<NamespaceId> {
        match (name, &self.signed) {
            (NamespaceRef::Id(id), _) => Ok(*id),
            (NamespaceRef::Name(name), Some(signed)) if name.as_str() == HOME => Ok(signed.home),
            (NamespaceRef::Name(name), _) => self.cluster.find_namespace(name).await,
            (NamespaceRef::Home(login), Some(signed)) if *login == signed.login => Ok(signed.home),
            (NamespaceRef::Home(login), Some(_)) => {
                let (reached, home) =
                    (self.cluster.list_reach(&self.principal()?).await?, format!("~{login}"));
                let found = reached.into_iter().find(|found| found.name == home);
                found
                    .map(|found| found.id)
                    .ok_or_else(|| Error::not_found(format!("{login} has not shared their home")))
            }
            (NamespaceRef::Home(login), None) => Ok(self.cluster.fetch_account(login).await?.home),
        }
    }

    /// Bytes sent above the QUIC layer, including names, hashes and retries.
    pub fn sent_bytes(&self) -> u64 {
        self.counters.total().sent
    }

    /// Bytes received, counted in the same way.
    pub fn received_bytes(&self) -> u64 {
        self.counters.total().received + self.edge.as_ref().map_or(0, |edge| edge.received_bytes())
    }

    /// A client for chunk operations.
    pub fn blocks(&self) -> Arc<Blocks> {
        let blocks =
            Blocks::new(self.cluster.clone()).with_edge(self.edge.clone()).with_lan(self.lan.clone());
        Arc::new(blocks.with_home(self.signed.as_ref().map(|signed| signed.home)))
    }
}
