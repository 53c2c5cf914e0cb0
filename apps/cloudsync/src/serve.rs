//! Commands that initialise or run a node. They load the configuration and delegate to `node`.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use client::{ADMIN_FILE, Cluster, CredentialFile, Namespace, StoredCredentials};
use commands::args::{ListenAddress, UpArgs};
use commands::exit::{self, Failure};
use commands::output::{Outcome, write_out};
use device::credentials::issue;
use device::service::notify;
use env::supervisor::{self, SupervisorEvent};
use env::{Env, Stop};
use net::ClientConfig;
use node::config::{NodeConfig, PortSecurity, UpFlags, overriding_variables, variables};
use node::{Embedded, JoinToken, Node, RealPlatform};
use proto::accounts::CreateAccount;
use proto::cluster::FetchMap;
use proto::groups::{ADMINISTRATORS, GroupChange};
use proto::map::ROOT;
use proto::namespace::{Attributes, Expect, NewContent, Op, mount_target};
use proto::shares::{AccessRole, ChangeAccess};
use serde_json::json;
use tracing::{info, warn};
use types::limits::{
    GATEWAY_STOP_TIMEOUT, LEADER_ATTEMPT_TIMEOUT, NODE_REQUEST_DEADLINE, PERSON_CERTIFICATE_VALIDITY,
    STOP_TIMEOUT,
};
use types::{Error, ErrorKind, GroupName, Login, NamespaceId, NamespaceName, Principal, Result, TenantId};

use crate::limits::{DESCRIPTOR_COUNT_MIN, DESCRIPTOR_COUNT_PER_DISK};

/// Login of the first web account.
const FIRST_LOGIN: &str = "me";
/// Where the command line stores files in a new cluster.
const ADMIN_NAMESPACE: &str = "home";
/// Where the first account sees them.
const ADMIN_MOUNT: &str = "/Command line";

/// Prints next steps and runs a single-process cluster until stopped.
pub async fn up(env: Env, args: UpArgs) -> exit::Result<Outcome> {
    let (stop, platform) = (stop_signal()?, RealPlatform::new(env.clone()));
    let UpArgs { config, data, disks, listen, advertise, s3, web, sign_in, no_search, new } = args;
    let [s3, web] = [s3, web].map(|flag| flag.map(|ListenAddress(address)| address));
    let flags = UpFlags { config, data, listen, advertise, s3, web, sign_in, no_search };
    let config = flags.load(&*env.disk, &variables(), node::is_free)?;
    let data = config.data.clone();
    if !new && node::is_foreign(&env, &data) {
        return Err(Failure::refused(format!(
            "{} exists, but there is no cluster in it: if there was one, mount the disk that it is on; --new creates one",
            data.display()
        )));
    }
    if !new
        && !env.disk.exists(&data)
        && let Some(dir) = node::unmounted(&env, &data)
    {
        return Err(Failure::refused(format!(
            "{} is not mounted, and {} would be on it: mount it; --new creates another cluster anyway",
            dir.display(),
            data.display()
        )));
    }
    let is_parent_empty = !env.disk.exists(&data) && has_empty_parent(&env, &data);
    let Embedded { config, created } =
        node::prepare_configured(&env, &platform, config, disks.map(usize::from))?;
    let node = start(&env, platform, config.clone(), stop.clone()).await?;
    renew_offline_credentials(&env, &data).await;
    if created && is_parent_empty {
        warn!(
            "a new, empty cluster was created in {}, whose parent is otherwise empty: if you expected an existing cluster, stop this one and mount its disk",
            data.display()
        );
    }
    let first =
        if created && node.web_address().is_some() { first_account(&env, &node, &data).await } else { None };
    // Whoever asks for the status right after the banner should not find a small cluster degraded.
    if node.cluster().map().nodes.len() == 1 {
        node.wait_for_comparison().await;
    }
    let banner = match refusal(&node).await {
        Some(e) => format!("This node runs, but its cluster refuses it: {e}. Its log says what to do.\n"),
        None => startup_banner(&env, &node, &config, &data, created, first),
    };
    write_out(banner.as_bytes())?;
    commands::log::end_quiet();
    serve(node, stop).await?;
    Ok(Outcome::default())
}

/// Why the other nodes turn this one away, as they do once it has been removed.
async fn refusal(node: &Node) -> Option<Error> {
    let (cluster, map) = (node.cluster(), node.cluster().map());
    if map.nodes.len() == 1 {
        return None;
    }
    let (question, deadline) = (FetchMap { have: map.epoch }, env::time::now() + LEADER_ATTEMPT_TIMEOUT);
    let answer = cluster.ask_until(ROOT, &question, LEADER_ATTEMPT_TIMEOUT, deadline).await;
    answer.err().filter(|e| e.kind() == ErrorKind::Denied)
}

/// Creates the first web account, shares the CLI's files with it, and returns its login and password.
async fn first_account(env: &Env, node: &Node, data: &Path) -> Option<(Login, String)> {
    let create = async {
        let file = CredentialFile::load(&*env.disk, &data.join(ADMIN_FILE))?;
        let cluster = file.connect(env, ClientConfig::default(), NODE_REQUEST_DEADLINE).await?.cluster;
        let login = Login::parse(FIRST_LOGIN)?;
        let new = CreateAccount {
            login: login.clone(),
            tenant: TenantId::FIRST,
            name: String::new(),
            email: String::new(),
            password: None,
            quota: None,
        };
        let created = cluster.create_account(new).await?;
        // The password can be shown only once, so return it even if the remaining steps fail.
        if let Err(e) = share_files(&cluster, node, &login, created.home).await {
            warn!("could not share the command line's files with {login}: {e}");
        }
        if let Err(e) = make_administrator(&cluster, &login).await {
            warn!("could not make {login} a web administrator: {e}");
        }
        Ok::<_, Error>(created.password.map(|password| (login, password)))
    };
    create.await.unwrap_or_else(|e| {
        warn!("could not create the first web account ({e}): run `cloudsync admin user create NAME`");
        None
    })
}

/// Makes a user a web administrator.
async fn make_administrator(cluster: &Cluster, login: &Login) -> Result<()> {
    let group = GroupName::parse(ADMINISTRATORS)?;
    cluster.change_group(TenantId::FIRST, &group, GroupChange::Create).await?;
    let add = GroupChange::Add { members: vec![Principal::User(login.clone())], as_managers: true };
    cluster.change_group(TenantId::FIRST, &group, add).await.map(drop)
}

/// Gives a user access to the administrator's files, and mounts them in the user's home.
async fn share_files(cluster: &Cluster, node: &Node, login: &Login, home: NamespaceId) -> Result<()> {
    let namespace = cluster.find_namespace(&NamespaceName::parse(ADMIN_NAMESPACE)?).await?;
    let changes = vec![(Principal::User(login.clone()), Some(AccessRole::Editor))];
    cluster
        .change_access(ChangeAccess {
            namespace,
            changes,
            valid_ms: None,
            partly: false,
            message: String::new(),
        })
        .await?;
    let content = NewContent::Symlink { target: mount_target(namespace) };
    let (path, attributes) =
        (types::Path::parse(ADMIN_MOUNT)?, Attributes::at(cluster.env.clock.wall().into()));
    let mount = Op::CommitVersion { path, expect: Expect::Absent, content, attributes };
    // An administrator may not write to other people's homes.
    Namespace::of(node.cluster().clone(), home).apply(mount, 0).await.map(drop)
}

/// Whether the parent directory is otherwise empty, which suggests an unmounted disk.
fn has_empty_parent(env: &Env, data: &Path) -> bool {
    let above = std::path::absolute(data).ok().and_then(|data| Some(data.parent()?.to_owned()));
    above.is_some_and(|above| env.disk.read_dir(&above).is_ok_and(|names| names.is_empty()))
}

/// Replaces short-lived offline credentials with regular ones.
async fn renew_offline_credentials(env: &Env, data: &Path) {
    let path = data.join(ADMIN_FILE);
    let renew = async {
        let mut stored = StoredCredentials::load(&*env.disk, &path)?;
        let own = stored.file.credentials()?;
        if own.serial().is_counted() {
            return Ok(());
        }
        let cluster = stored.file.connect(env, ClientConfig::default(), NODE_REQUEST_DEADLINE).await?.cluster;
        stored.file.identity = issue(&cluster, own.identity().clone(), PERSON_CERTIFICATE_VALIDITY).await?;
        stored.save(&*env.disk, &path)
    };
    match renew.await {
        // The operator has moved the file elsewhere.
        Err(e) if e.kind() == ErrorKind::NotFound => {}
        Err(e) => {
            warn!("the credentials in {} expire in a day and could not be renewed: {e}", path.display())
        }
        Ok(()) => {}
    }
}

/// Starts a node, which may wait indefinitely for peers. A stop signal during startup exits the process here: nothing
/// has been acknowledged yet, and opening a large store could delay shutdown.
async fn start(env: &Env, platform: RealPlatform, config: NodeConfig, mut stop: Stop) -> Result<Node> {
    if let Ok(limit) = env::process::raise_descriptor_limit()
        && let Some(wanted) = descriptors_wanted(limit, config.disks.len() as u64)
    {
        warn!(
            "this process can open only {limit} files, but its disks and clients may need {wanted}: raise the limit \
             with `ulimit -Hn {wanted}`, or LimitNOFILE in its systemd unit"
        );
    }
    let directories = [std::slice::from_ref(&config.data), &config.disks].concat();
    tokio::select! {
        node = Node::start(env.clone(), Arc::new(platform.with_web_app(web_assets::APP)), config) => {
            node.map_err(|error| with_ownership_hint(env, error, &directories))
        }
        () = stop.requested() => {
            info!("stopped by a signal during startup");
            env::process::exit_now(0)
        }
    }
}

/// If busy clients could leave the disks too few open files: the limit that does for both.
fn descriptors_wanted(limit: u64, disk_count: u64) -> Option<u64> {
    let own = DESCRIPTOR_COUNT_MIN + DESCRIPTOR_COUNT_PER_DISK * disk_count;
    let least = own * node::DESCRIPTOR_RESERVE_DIVISOR as u64;
    (limit < least).then_some(least.max(net::HTTP_DESCRIPTOR_COUNT as u64))
}

/// Serves until signalled, then shuts down gracefully.
async fn serve(node: Node, mut stop: Stop) -> Result<()> {
    notify(SupervisorEvent::Ready);
    let alive = env::task::spawn(supervisor::send_keepalives());
    stop.requested().await;
    notify(SupervisorEvent::Stopping);
    alive.abort();
    // Slow clients must not use up the time for handing over leadership and closing the stores.
    stop.reset_grace(GATEWAY_STOP_TIMEOUT + STOP_TIMEOUT);
    node.drain_http().await;
    stop.reset_grace(STOP_TIMEOUT);
    node.stop().await
}

/// The file and the fingerprint of the node's own certificate, if a port shows it and it can be read.
pub fn own_certificate(env: &Env, config: &NodeConfig) -> Option<(PathBuf, String)> {
    let path = config.own_certificate_file()?;
    let pem = String::from_utf8(env.disk.read(&path).ok()?).ok()?;
    Some((std::path::absolute(&path).unwrap_or(path), net::own_certificate::fingerprint(&pem)?))
}

fn startup_banner(
    env: &Env,
    node: &Node,
    config: &NodeConfig,
    data: &Path,
    created: bool,
    first: Option<(Login, String)>,
) -> String {
    let map = node.cluster().map();
    let nodes =
        if map.nodes.len() == 1 { "one node".to_owned() } else { format!("{} nodes", map.nodes.len()) };
    let state = if created { "Created a new, empty" } else { "Found" };
    let program =
        env::process::current_exe().map_or_else(|_| "cloudsync".into(), |path| path.display().to_string());
    let url = |mut address: SocketAddr, security: Option<PortSecurity>| {
        if address.ip().is_unspecified() {
            address.set_ip(config.announced(config.native).ip());
        }
        let scheme = if security.is_some_and(PortSecurity::is_encrypted) { "https" } else { "http" };
        match config.https_names.first().filter(|_| security == Some(PortSecurity::Own)) {
            Some(name) if !name.contains([':', '*']) => format!("{scheme}://{name}:{}", address.port()),
            _ => format!("{scheme}://{address}"),
        }
    };
    let s3 = node.s3_address().map(|address| format!("; S3 on {}", url(address, config.s3_security())));
    let s3 = s3.unwrap_or_default();
    let web = node.web_address().map(|address| match &config.web.address[..] {
        "" => url(address, config.web_security()),
        public => public.to_owned(),
    });
    let web = match (web, first) {
        (None, _) => String::new(),
        (Some(url), None) => format!("In a browser: {url}\n\n"),
        (Some(url), Some((login, password))) => {
            format!("In a browser: {url}\n  sign in as {login} with the password {password}\n\n")
        }
    };
    let web = match web_assets::MISSING.filter(|_| !web.is_empty()) {
        Some(reason) => format!(
            "{web}The web app was left out of this build: {reason}. Fix that, then install it again.\n\n"
        ),
        None => web,
    };
    let trust = own_certificate(env, config).map_or_else(String::new, |(path, fingerprint)| {
        format!(
            "HTTPS uses this node's own certificate. Accept it in a browser if that shows the SHA-256 fingerprint\n  \
             {fingerprint}\nFor `cloudsync login --ca-file`, `curl --cacert` and AWS_CA_BUNDLE, copy {}\n\n",
            path.display()
        )
    });
    let credentials = data.join(ADMIN_FILE);
    let credentials = std::path::absolute(&credentials).unwrap_or(credentials);
    format!(
        "CloudSync is up: {nodes}, {} disks, profile {}, listening on {} (QUIC and TLS){s3}.\n\
         {state} cluster {} in {}.\n\n\
         {web}{trust}On the command line, in another shell:\n\n  \
         export CLOUDSYNC_CREDENTIALS={}\n  \
         {program} put README.md /README.md\n  {program} ls -l /\n  {program} cat /README.md\n\n\
         Ctrl-C stops it; your data is kept for the next start.\n",
        map.disks.len(),
        map.profile,
        node.native_address(),
        map.cluster,
        data.display(),
        credentials.display()
    )
}

/// Runs a node until signalled.
pub async fn run(env: Env, config: &Path) -> Result<Outcome> {
    let (stop, config) = (stop_signal()?, load(&env, config)?);
    let node = start(&env, RealPlatform::new(env.clone()), config, stop.clone()).await?;
    serve(node, stop).await?;
    Ok(Outcome::default())
}

/// Starts listening for Ctrl-C and SIGTERM. Threads blocked on a hung disk cannot be cancelled, so the process exits
/// without them.
pub fn stop_signal() -> Result<Stop> {
    let why = "a disk or peer is not responding, exiting anyway; acknowledged writes are durable";
    Ok(Stop::listen(STOP_TIMEOUT, why)?)
}

/// Initialises the first node of a new cluster.
pub async fn init(env: &Env, path: &Path) -> Result<Outcome> {
    let config = load_new(env, path)?;
    let admin = config.data.join(ADMIN_FILE).display().to_string();
    node::init(env, &RealPlatform::new(env.clone()), &config)?;
    let mut text = format!(
        "the cluster is created; start its first node with\n  {}\nand administer it with\n  \
         export CLOUDSYNC_CREDENTIALS={admin}",
        start_command(env, path)
    );
    let (profile, disk_count) = (config.cluster.profile, config.disks.len());
    if disk_count < profile.n() {
        text += &format!(
            "\nIts profile {profile} needs {} disks, and this node has {disk_count}: files can be stored once other \
             nodes supply the rest. For fewer disks, start over with a smaller `profile` under [cluster], such as \
             \"1+1\"",
            profile.n()
        );
    }
    Ok(Outcome::ok(text, json!({ "credentials": admin })))
}

/// Joins a node to an existing cluster.
pub async fn join(env: &Env, path: &Path, token: &str) -> Result<Outcome> {
    let (config, token) = (load_new(env, path)?, JoinToken::parse(token)?);
    let node = node::join(env, &RealPlatform::new(env.clone()), &config, &token).await?;
    let text = format!("this is node {node} of the cluster; start it with\n  {}", start_command(env, path));
    Ok(Outcome::ok(text, json!({ "node": node.0 })))
}

/// Gives a stopped node a new certificate.
pub async fn renew(env: &Env, path: &Path, token: Option<&str>) -> Result<Outcome> {
    let token = token.map(JoinToken::parse).transpose()?;
    let node = node::renew(env, &RealPlatform::new(env.clone()), &load(env, path)?, token.as_ref()).await?;
    let text = format!("node {node} has a new certificate; start it with\n  {}", start_command(env, path));
    Ok(Outcome::ok(text, json!({ "node": node.0 })))
}

/// The package's node must run as its own user, which only the service ensures.
fn start_command(env: &Env, config: &Path) -> String {
    let has_service = env.disk.exists(Path::new("/usr/lib/systemd/system/cloudsync.service"));
    match has_service && config == Path::new("/etc/cloudsync/node.toml") {
        true => "systemctl enable --now cloudsync".to_owned(),
        false => format!("cloudsync node --config {}", config.display()),
    }
}

/// Says how to recover from files that a run as root has left behind.
fn with_ownership_hint(env: &Env, error: Error, directories: &[PathBuf]) -> Error {
    let entries = |directory: &PathBuf| {
        let names = env.disk.read_dir(directory).unwrap_or_default();
        Vec::from_iter(names.into_iter().filter(|name| name != "lost+found").map(|name| directory.join(name)))
    };
    let top = Vec::from_iter(directories.iter().flat_map(entries));
    let below = Vec::from_iter(top.iter().flat_map(entries));
    let is_foreign = |path: &&PathBuf| env.disk.metadata(path).is_ok_and(|found| !found.is_own);
    let Some(foreign) = top.iter().chain(&below).find(is_foreign) else { return error };
    let directories = Vec::from_iter(directories.iter().map(|path| path.display().to_string())).join(" ");
    let hint = format!("run the node as its owner, or change that with `chown -R USER: {directories}`");
    let text = format!("{}; {} belongs to another user: {hint}", error.message(), foreign.display());
    Error::new(error.kind(), text)
}

/// Loads a new node's configuration. An empty one is `Invalid`, because the default data path would be a surprise.
fn load_new(env: &Env, path: &Path) -> Result<NodeConfig> {
    let text =
        env.disk.read(path).map(|bytes| String::from_utf8_lossy(&bytes).into_owned()).unwrap_or_default();
    let config = load(env, path)?;
    let is_blank_or_comment = |line: &str| line.trim().is_empty() || line.trim_start().starts_with('#');
    if text.lines().all(is_blank_or_comment) && overriding_variables(&variables()).is_empty() {
        return Err(Error::invalid(format!(
            "configuration {} is empty: set at least the data directory, as in data = \"/var/lib/cloudsync\"",
            path.display()
        )));
    }
    Ok(config)
}

/// Loads a node's configuration.
pub fn load(env: &Env, path: &Path) -> Result<NodeConfig> {
    NodeConfig::load(&*env.disk, path, &variables())
}

#[cfg(test)]
mod tests {
    use super::descriptors_wanted;

    #[test]
    fn the_limit_that_a_node_asks_for_covers_its_disks_and_its_connections() {
        assert_eq!(
            [1024, 2048, 10_240].map(|limit| descriptors_wanted(limit, 2)),
            [Some(32_768), Some(32_768), None]
        );
        assert_eq!(descriptors_wanted(65_536, 24), Some(66_560));
    }
}
