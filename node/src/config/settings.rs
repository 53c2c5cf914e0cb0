//! The settings of a node and of a new cluster, with their defaults.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::time::Duration;

use proto::map::Role;
use types::limits::{
    ACCESS_LOG_PERIOD_DEFAULT, BACKUP_KEPT_COUNT_DEFAULT, EXPIRY_DAY_DEFAULT, GC_GRACE_DEFAULT,
    GC_PERIOD_DEFAULT, LOG_TAIL_COUNT_MAX, META_DOWN_OUT_DEFAULT, PG_COUNT_DEFAULT,
};
use types::{Error, Profile, Result, TenantId};

/// Directory below `data` with the backups that a node makes by itself.
const BACKUPS: &str = "backups";
/// Port of a node that is given none; its control port is the next one, and where it shows its health the one after.
pub const NATIVE_PORT: u16 = 7400;

/// One node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeConfig {
    /// Directory of its identity, metadata and Raft log.
    pub data: PathBuf,
    /// Failure domain that it shares with other nodes.
    pub zone: String,
    /// What it runs: a metaserver, a blockserver, or both.
    pub roles: Vec<Role>,
    /// Where it listens for clients and other nodes: QUIC and TLS/TCP on the same port.
    pub native: SocketAddr,
    /// Where it listens for administration: gRPC.
    pub control: SocketAddr,
    /// Where others reach it, at the same ports, when that is not where it listens.
    pub advertise: Option<IpAddr>,
    /// Where it shows its health and its numbers, over HTTP to whoever asks; nowhere unless told.
    pub admin: Option<SocketAddr>,
    /// Directories of its disks, usually one mount point each.
    pub disks: Vec<PathBuf>,
    /// What `init` creates; ignored on nodes that join, but for the passphrase.
    pub cluster: ClusterConfig,
    /// The provider that people sign in through, the same on all meta nodes.
    pub sign_in: SignInConfig,
    /// The door for programs that speak S3.
    pub s3: S3Config,
    /// The door for people.
    pub web: WebConfig,
    /// Who sends letters.
    pub mail: MailConfig,
    /// How long a voter may be away before another node takes its place.
    pub meta_down_out: Duration,
    /// How long a day lasts for rules by which objects end: less of it to try them.
    pub meta_expiry_day: Duration,
    /// From one cycle of garbage collection to the next.
    pub gc_period: Duration,
    /// How long chunks are kept that nothing refers to, for those who read them.
    pub gc_grace: Duration,
    /// Where backups are made before anything goes for good; empty for a directory below `data`.
    pub gc_backups: String,
    /// How many of them stay.
    pub gc_backups_kept: u32,
    /// Entries of a partition's log that it keeps for voters that were away. Not for files: simulations set it.
    pub log_tail_count: u64,
}

/// What a cluster is like. None of this can be changed later, but where the passphrase is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClusterConfig {
    /// Redundancy of every chunk.
    pub profile: Profile,
    /// Number of placement groups.
    pub pg_count: u16,
    /// Number of partitions for trees.
    pub tree_partitions: u32,
    /// Number of partitions for the chunk index.
    pub index_partitions: u32,
    /// File whose first line unlocks the cluster's keys, on each of its meta nodes; a key file in the data directory does
    /// when there is none.
    pub passphrase_file: Option<PathBuf>,
}

/// The provider, as a node is told of it. There is none while `issuer` is empty.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SignInConfig {
    /// Its URL, as it writes it itself.
    pub issuer: String,
    /// What it calls this cluster.
    pub client_id: String,
    /// File whose first line proves to it who we are; `None` when nothing does.
    pub client_secret_file: Option<PathBuf>,
    /// The claim that has the login name.
    pub login_claim: String,
    /// The claim that has the groups; empty when the provider has no say in them.
    pub groups_claim: String,
    /// What it is asked for beside `openid`.
    pub scopes: Vec<String>,
    /// Whether people without an account get one.
    pub create: bool,
    /// Whose data they work with then.
    pub tenant: u32,
    /// File with the certificates of a company's own authority.
    pub ca_file: Option<PathBuf>,
}

/// The door for programs that speak S3.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct S3Config {
    /// Where it is; `None` when there is none.
    pub listen: Option<SocketAddr>,
    /// What it says where it is: programs sign with it.
    pub region: String,
    /// Hosts below this domain are buckets; empty when they are in paths only.
    pub domain: String,
    /// Hosts below this domain are the sites of buckets; empty for no sites.
    pub web_domain: String,
    /// The web server that events are told to; empty for none.
    pub webhook: String,
    /// How long lines for the logs of buckets are gathered.
    pub log_period: Duration,
    /// Proxies in front of it: who comes through one of them is where it says.
    pub proxies: Vec<IpAddr>,
    /// File with the certificate that it shows; plain HTTP without.
    pub certificate_file: Option<PathBuf>,
    /// File with the key of that.
    pub key_file: Option<PathBuf>,
}

/// The door for people: the web application, and the API that it speaks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WebConfig {
    /// Where it is; `None` when there is none.
    pub listen: Option<SocketAddr>,
    /// What people type to come there; empty for wherever they come.
    pub address: String,
    /// File with the certificate that it shows; plain HTTP without.
    pub certificate_file: Option<PathBuf>,
    /// File with the key of that.
    pub key_file: Option<PathBuf>,
    /// File with the certificates of a company's own authority, for the web servers that webhooks go to.
    pub hook_ca_file: Option<PathBuf>,
    /// Hosts of the push services that notifications may be sent to. Empty turns notifications off.
    pub push_services: Vec<String>,
    /// Whoever has an account can invite others.
    pub invite: bool,
    /// Proxies in front of it: who comes through one of them is where it says.
    pub proxies: Vec<IpAddr>,
}

/// The mail server that letters are handed in at.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MailConfig {
    /// Its address; empty for none.
    pub server: String,
    /// Who the letters are from.
    pub from: String,
    /// Our name there; empty when it asks for none.
    pub user: String,
    /// File with the password there.
    pub password_file: Option<PathBuf>,
}

impl NodeConfig {
    /// What others are told of an address that this node listens on.
    pub fn announced(&self, listened: SocketAddr) -> SocketAddr {
        match self.advertise {
            Some(ip) => SocketAddr::new(ip, listened.port()),
            None => listened,
        }
    }

    /// Refuses (`Invalid`) addresses at which nobody would find the node.
    pub fn check_announced(&self) -> Result<()> {
        for listened in [self.native, self.control] {
            if listened.port() == 0 {
                return Err(Error::invalid(format!(
                    "{listened} has port 0, so that nobody would know where the node listens: name a port"
                )));
            }
            if self.announced(listened).ip().is_unspecified() {
                return Err(Error::invalid(format!(
                    "{listened} is every address of this machine, and others must be told one of them: name it with the key \
                     `advertise`, or --advertise of `cloudsync up`"
                )));
            }
        }
        Ok(())
    }
}

impl Default for NodeConfig {
    fn default() -> Self {
        let local = |port| SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), port);
        Self {
            data: PathBuf::from("cloudsync-data"),
            zone: "zone1".to_owned(),
            roles: vec![Role::Meta, Role::Block],
            native: local(NATIVE_PORT),
            control: local(NATIVE_PORT + 1),
            advertise: None,
            admin: None,
            disks: Vec::new(),
            cluster: ClusterConfig::default(),
            sign_in: SignInConfig::default(),
            s3: S3Config::default(),
            web: WebConfig::default(),
            mail: MailConfig::default(),
            meta_down_out: META_DOWN_OUT_DEFAULT,
            meta_expiry_day: EXPIRY_DAY_DEFAULT,
            gc_period: GC_PERIOD_DEFAULT,
            gc_grace: GC_GRACE_DEFAULT,
            gc_backups: String::new(),
            gc_backups_kept: BACKUP_KEPT_COUNT_DEFAULT,
            log_tail_count: LOG_TAIL_COUNT_MAX,
        }
    }
}

impl NodeConfig {
    /// Where the backups are that this node makes by itself.
    pub fn backups(&self) -> String {
        match self.gc_backups.is_empty() {
            true => self.data.join(BACKUPS).display().to_string(),
            false => self.gc_backups.clone(),
        }
    }
}

impl Default for ClusterConfig {
    fn default() -> Self {
        let profile = Profile { k: 4, m: 2 };
        Self {
            profile,
            pg_count: PG_COUNT_DEFAULT,
            tree_partitions: 4,
            index_partitions: 4,
            passphrase_file: None,
        }
    }
}

impl Default for S3Config {
    fn default() -> Self {
        let (certificate_file, key_file) = (None, None);
        Self {
            listen: None,
            region: "us-east-1".to_owned(),
            domain: String::new(),
            web_domain: String::new(),
            webhook: String::new(),
            log_period: ACCESS_LOG_PERIOD_DEFAULT,
            proxies: Vec::new(),
            certificate_file,
            key_file,
        }
    }
}

impl Default for SignInConfig {
    fn default() -> Self {
        Self {
            issuer: String::new(),
            client_id: String::new(),
            client_secret_file: None,
            login_claim: "preferred_username".to_owned(),
            groups_claim: "groups".to_owned(),
            scopes: vec!["profile".to_owned(), "email".to_owned()],
            create: false,
            tenant: TenantId::FIRST.0,
            ca_file: None,
        }
    }
}
