//! Creates the first node of a cluster, or joins a new one.

use std::net::SocketAddr;

use client::{ADMIN_FILE, CredentialFile, StoredCredentials};
use env::Env;
use env::task::boxed;
use metaserver::Unlocking;
use net::{Dial, Request, Target, Terms, Transport};
use proto::Call;
use proto::certificates::RenewCertificate;
use proto::cluster::{ConfirmJoin, Join, Joined};
use proto::command::{Bootstrap, FirstCertificate, NewNode};
use proto::map::Role;
use proto::seal::ClusterSecret;
use serde::{Deserialize, Serialize};
use tracing::{info, warn};
use tree::root::{Secrets, initial_key_ring};
use types::limits::{CLOCK_MIN, NODE_CERTIFICATE_VALIDITY, PERSON_CERTIFICATE_VALIDITY};
use types::{ClusterId, Error, Identity, NodeId, Result, Serial, StoreUuid};

use crate::config::NodeConfig;
use crate::home::{Home, Membership};
use crate::limits::{JOIN_ATTEMPT_TIMEOUT, JOIN_PAUSE, JOIN_TIMEOUT};
use crate::platform::Platform;
use crate::repair::StoppedMeta;
use crate::store::StoreRecord;
use crate::token::JoinToken;
use crate::unlock;

/// Error context for a rejected token.
const TOKEN_CONTEXT: &str = "presenting the token to the cluster";
/// Name of the first administrator.
pub const ADMIN: &str = "admin";

/// Creates the first node of a new cluster: its id, its CA, its secret, its first keys and how they are unlocked, and
/// credentials for an administrator. Nothing listens until [`crate::Node::start`]. `Exists` when the data directory
/// holds a node or is in use.
pub fn init(env: &Env, platform: &dyn Platform, config: &NodeConfig) -> Result<()> {
    if env.clock.wall() < CLOCK_MIN {
        return Err(Error::invalid(
            "the clock of this machine is years behind, so no certificate would be accepted: set it first",
        ));
    }
    let home = Home::lock(env, &config.data)?;
    let store = StoreRecord::first(StoreUuid(env.random.bytes()));
    let cluster = ClusterId(env.random.bytes());
    let authority = platform.create_authority(cluster)?;
    let secret = ClusterSecret::first(env.random.bytes());
    let Unlocking { key, how } = unlock::create(env, config)?;
    let node = NodeId(1);
    let holders = [
        (Identity::Node(node), NODE_CERTIFICATE_VALIDITY),
        (Identity::Admin(ADMIN.to_owned()), PERSON_CERTIFICATE_VALIDITY),
    ];
    let issued = env.clock.wall();
    let certificates = holders.map(|(identity, validity)| {
        let expires = issued.plus(validity.as_millis() as u64);
        FirstCertificate { identity, issued, expires }
    });
    let issue = |number: u64, certificate: &FirstCertificate| {
        let FirstCertificate { identity, expires, .. } = certificate.clone();
        platform.issue(&authority, &Terms { identity, serial: Serial(number), expires })
    };
    let credentials = issue(1, &certificates[0])?;
    let admin = issue(2, &certificates[1])?;
    let bootstrap = Bootstrap {
        cluster,
        profile: config.cluster.profile,
        pg_count: config.cluster.pg_count,
        tree_partitions: config.cluster.tree_partitions,
        index_partitions: config.cluster.index_partitions,
        secrets: Secrets { authority, secret: secret.clone() }.seal(&key),
        keys: initial_key_ring(&key, &mut || env.random.bytes(), env.clock.wall()),
        node: new_node(config, Some(&store)),
        certificates: certificates.into(),
    };
    let map = tree::root::bootstrap_map(&bootstrap);
    let membership = Membership { cluster, node, secret, credentials, bootstrap: Some(bootstrap) };
    home.prepare(&membership, &map, |home| {
        unlock::save(env, home, &how)?;
        store.save(home)
    })?;
    CredentialFile { endpoints: vec![config.announced(config.native)], identity: admin, token: None }
        .save(&*env.disk, &home.join(ADMIN_FILE))
}

/// Creates an additional node for the cluster that issued the token. `Exists` when the data directory holds a
/// node or is in use, `Denied` when the token is not valid.
#[boxed]
pub async fn join(
    env: &Env,
    platform: &dyn Platform,
    config: &NodeConfig,
    token: &JoinToken,
) -> Result<NodeId> {
    let home = Home::lock(env, &config.data)?;
    if home.is_prepared() {
        return Err(Error::exists(format!(
            "{} already belongs to a node of a cluster: choose an empty directory",
            config.data.display()
        )));
    }
    let Joining { key, request, store } = Joining::load(env, platform, &home)?;
    let is_meta = config.roles.contains(&Role::Meta);
    let store = is_meta.then(|| StoreRecord { founded: true, ..StoreRecord::first(store) });
    let node = new_node(config, store.as_ref());
    let question = Join {
        secret: token.secret,
        request,
        zone: node.zone,
        roles: node.roles,
        native: node.native,
        control: node.control,
        store: node.store,
    };
    let joined = ask(&*platform.dial_anonymously(config, &token.authority)?, token, &question).await?;
    let credentials = platform.credentials(&key, &joined.certificate)?;
    let Joined { cluster, node, secret, unlock, map, .. } = joined;
    let dial = platform.appear(config, &credentials)?.dial()?;
    let membership = Membership { cluster, node, secret, credentials, bootstrap: None };
    home.prepare(&membership, &map, |home| {
        unlock.iter().try_for_each(|how| unlock::save(env, home, how))?;
        store.iter().try_for_each(|store| store.save(home))
    })?;
    home.remove(JOINING)?;
    // Best effort: the first heartbeat also confirms the join. An unconfirmed node is eventually removed.
    if let Err(e) = ask(&*dial, token, &ConfirmJoin { node }).await {
        warn!("node {node} has joined and must be started soon, or the cluster will remove it: {e}");
    }
    Ok(node)
}

/// File that holds a pending join or renewal.
pub(crate) const JOINING: &str = "joining";

/// A pending request that uses a token. Persisted first, so that a retry after an interruption is identical
/// and gets the same result.
#[derive(Serialize, Deserialize)]
pub(crate) struct Joining {
    pub(crate) key: String,
    pub(crate) request: String,
    /// Its metadata store, if it is a meta node.
    pub(crate) store: StoreUuid,
}

impl Joining {
    fn load(env: &Env, platform: &dyn Platform, home: &Home) -> Result<Self> {
        if home.has(JOINING) {
            return home.load(JOINING);
        }
        let (key, request) = platform.request()?;
        let joining = Self { key, request, store: StoreUuid(env.random.bytes()) };
        home.save(JOINING, &joining)?;
        Ok(joining)
    }
}

/// Replaces a stopped node's expired or revoked certificate: from the cluster with a token, or offline if the
/// node has a root replica. `Exists` while the node runs.
#[boxed]
pub async fn renew(
    env: &Env,
    platform: &dyn Platform,
    config: &NodeConfig,
    token: Option<&JoinToken>,
) -> Result<NodeId> {
    let Some(token) = token else {
        let stopped = StoppedMeta::open(env, platform, config)
            .map_err(|e| e.context("without a token a node can only sign its certificate by itself"))?;
        stopped.renew(platform, config)?;
        return Ok(stopped.node());
    };
    let home = Home::find(env, &config.data)?;
    let node = home.membership()?.node;
    let Joining { key, request, .. } = Joining::load(env, platform, &home)?;
    let question = RenewCertificate { node, request, secret: Some(token.secret) };
    let renewed = ask(&*platform.dial_anonymously(config, &token.authority)?, token, &question).await?;
    home.renew(platform.credentials(&key, &renewed.certificate)?)?;
    home.remove(JOINING)?;
    Ok(node)
}

/// Tries the meta nodes in turn until the leader responds.
async fn ask<Q: Call>(client: &dyn Dial, token: &JoinToken, question: &Q) -> Result<Q::Answer> {
    let deadline = env::time::now() + JOIN_TIMEOUT;
    let mut error = Error::invalid("the join token names no address");
    loop {
        for address in &token.control {
            let target = Target { transport: Transport::Grpc, address: *address, node: None };
            let request = Request::of(question, bytes::Bytes::new());
            match client.call(&target, request, JOIN_ATTEMPT_TIMEOUT).await {
                Ok(reply) => return reply.answer::<Q>(),
                Err(e) if !e.is_transient() => return Err(e.context(TOKEN_CONTEXT)),
                Err(e) => error = e,
            }
        }
        if env::time::now() >= deadline {
            return Err(error.context(TOKEN_CONTEXT));
        }
        env::time::sleep(JOIN_PAUSE).await;
    }
}

/// Updates the node's address in the first administrator's credential file.
pub(crate) fn update_admin_address(env: &Env, home: &Home, before: SocketAddr, now: SocketAddr) {
    edit_admin_endpoints(env, home, |endpoints| {
        let Some(at) = endpoints.iter().position(|endpoint| *endpoint == before) else { return };
        if endpoints.contains(&now) {
            endpoints.remove(at);
        } else {
            endpoints[at] = now;
        }
    });
}

/// Adds the nodes that joined to the first administrator's credential file and drops those that left, so that
/// a copy of it works without this node.
pub(crate) fn update_admin_nodes(env: &Env, home: &Home, before: &[SocketAddr], now: &[SocketAddr]) {
    edit_admin_endpoints(env, home, |endpoints| {
        endpoints.retain(|endpoint| now.contains(endpoint) || !before.contains(endpoint));
        let new = Vec::from_iter(now.iter().copied().filter(|node| !endpoints.contains(node)));
        endpoints.extend(new);
    });
}

/// Edits the addresses in the first administrator's credential file, if that is still in the data directory.
fn edit_admin_endpoints(env: &Env, home: &Home, edit: impl FnOnce(&mut Vec<SocketAddr>)) {
    let path = home.join(ADMIN_FILE);
    let Ok(mut stored) = StoredCredentials::load(&*env.disk, &path) else { return };
    let before = stored.file.endpoints.clone();
    edit(&mut stored.file.endpoints);
    if stored.file.endpoints == before || stored.file.endpoints.is_empty() {
        return;
    }
    match stored.save(&*env.disk, &path) {
        Ok(()) => info!("updated the addresses in {}", path.display()),
        Err(e) => warn!("{} has outdated addresses: {e}", path.display()),
    }
}

/// The description that a node joins with.
pub(crate) fn new_node(config: &NodeConfig, store: Option<&StoreRecord>) -> NewNode {
    NewNode {
        zone: config.location().to_string(),
        roles: config.roles.clone(),
        native: config.announced(config.native),
        control: config.announced(config.control),
        store: store.map(|store| store.uuid),
    }
}

#[cfg(test)]
mod tests {
    use types::ErrorKind;

    use super::*;
    use crate::platform::RealPlatform;

    #[test]
    fn the_administrators_credentials_follow_the_node() {
        let env = Env::simulated(1);
        let home = Home::lock(&env, std::path::Path::new("/data")).unwrap();
        let [before, now, other] =
            ["10.0.0.1:1", "10.0.0.1:2", "10.0.0.2:1"].map(|text| text.parse().unwrap());
        update_admin_address(&env, &home, before, now);
        assert!(!home.has(ADMIN_FILE), "a file that was moved away is not recreated");
        let file = CredentialFile { endpoints: vec![other, before], identity: "PEM".into(), token: None };
        file.save(&*env.disk, &home.join(ADMIN_FILE)).unwrap();
        for _ in 0..2 {
            update_admin_address(&env, &home, before, now);
            let file = CredentialFile::load(&*env.disk, &home.join(ADMIN_FILE)).unwrap();
            assert_eq!(file.endpoints, [other, now]);
        }
    }

    #[test]
    fn the_administrators_credentials_follow_the_cluster_and_keep_host_names() {
        let env = Env::simulated(1);
        let home = Home::lock(&env, std::path::Path::new("/data")).unwrap();
        let [one, two, three] = [1, 2, 3].map(|number| SocketAddr::from(([10, 0, 0, number], 7400)));
        let hosts = vec!["files.example.org:7400".parse().unwrap()];
        let file = CredentialFile { endpoints: vec![one], identity: "PEM".into(), token: None };
        StoredCredentials { hosts: hosts.clone(), ..file.into() }
            .save(&*env.disk, &home.join(ADMIN_FILE))
            .unwrap();
        update_admin_nodes(&env, &home, &[one], &[one, two]);
        update_admin_nodes(&env, &home, &[one, two], &[two, three]);
        let stored = StoredCredentials::load(&*env.disk, &home.join(ADMIN_FILE)).unwrap();
        assert_eq!((stored.hosts, stored.file.endpoints), (hosts, vec![two, three]));
    }

    #[test]
    fn a_cluster_is_not_created_with_a_clock_years_behind() {
        let env = Env::simulated(1);
        env.clock.jump(-30 * 365 * 24 * 3_600_000);
        let config = NodeConfig::default();
        let error = init(&env, &RealPlatform::new(env.clone()), &config).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Invalid);
        assert!(error.message().contains("set it first"), "{error}");
        assert!(!env.disk.exists(&config.data), "nothing is left of the attempt");
    }
}
