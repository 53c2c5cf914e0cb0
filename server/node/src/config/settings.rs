//! Settings for a node and for a new cluster, with their defaults.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::num::NonZeroU64;
use std::path::PathBuf;
use std::time::Duration;

use proto::location::Location;
use proto::map::Role;
use types::limits::{EXPIRY_DAY_DEFAULT, GC_PERIOD_DEFAULT, LOG_TAIL_COUNT_MAX, META_DOWN_OUT_DEFAULT};
use types::{Error, Profile, Result, TenantId};

use crate::limits::{
    ACCESS_LOG_PERIOD_DEFAULT, BACKUP_KEPT_COUNT_DEFAULT, DOWNLOAD_MBPS_DEFAULT, GC_GRACE_DEFAULT,
    LDAP_PERIOD_DEFAULT, PG_COUNT_DEFAULT, SIGN_IN_PERIOD_DEFAULT, STRIPE_AFTER_DEFAULT,
};

/// Directory below `data` for automatic backups.
const BACKUPS: &str = "backups";
/// The default native port. The control and health ports are the next two.
pub const NATIVE_PORT: u16 = 7400;

/// One node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeConfig {
    /// Directory for its identity, metadata and Raft log.
    pub data: PathBuf,
    /// Failure domain that it shares with other nodes.
    pub zone: String,
    /// The region that the zone is in; empty in a cluster without regions.
    pub region: String,
    /// The rack within the zone; empty if the node does not share a rack.
    pub rack: String,
    /// Its roles: metaserver, blockserver or both.
    pub roles: Vec<Role>,
    /// Listen address for clients and nodes: QUIC and TLS/TCP on one port.
    pub native: SocketAddr,
    /// Listen address for administration over gRPC.
    pub control: SocketAddr,
    /// The address advertised to others, if it differs from the listen address. Ports are the same.
    pub advertise: Option<IpAddr>,
    /// Listen address of the unauthenticated health and metrics endpoint; off by default.
    pub admin: Option<SocketAddr>,
    /// Its disk directories, usually one mount point each.
    pub disks: Vec<PathBuf>,
    /// Whether their indexes are in the data directory rather than on the disks.
    pub has_indexes_apart: bool,
    /// Private certificate authorities for all outbound TLS.
    pub ca_file: Option<PathBuf>,
    /// Names for the node's own HTTPS certificate, in place of the host name and the advertised address.
    pub https_names: Vec<String>,
    /// Settings for `init`. Joining nodes use only the passphrase.
    pub cluster: ClusterConfig,
    /// The identity provider; must match on all meta nodes.
    pub sign_in: SignInConfig,
    /// The directory of people and groups; must match on all meta nodes.
    pub ldap: LdapConfig,
    /// Settings for the S3 endpoint.
    pub s3: S3Config,
    /// Settings for the web application and its API.
    pub web: WebConfig,
    /// Settings for the certificate of both.
    pub acme: AcmeConfig,
    /// Settings for the outgoing mail server.
    pub mail: MailConfig,
    /// Settings for search and thumbnails.
    pub search: SearchConfig,
    /// How long a voter may be down before it is replaced.
    pub meta_down_out: Duration,
    /// Length of a day for lifecycle rules; shorten it to test them.
    pub meta_expiry_day: Duration,
    /// Interval between garbage collection cycles.
    pub gc_period: Duration,
    /// Grace period before unreferenced chunks are deleted, so that running reads can finish.
    pub gc_grace: Duration,
    /// Cycles after which the copies of a small chunk are recoded as a stripe; 0 for never.
    pub gc_stripe_after: u32,
    /// Location of the backups made before permanent deletion; empty for a directory below `data`.
    pub gc_backups: String,
    /// Number of backups to keep.
    pub gc_backups_kept: u32,
    /// The budget for caches, queues and transfers.
    pub memory_mib: u32,
    /// Megabits per second that the node grants to background downloads; 0 is unlimited.
    pub sync_download_mbps: u32,
    /// Log entries retained per partition for lagging voters. Set only by the simulator.
    pub log_tail_count: u64,
}

/// Cluster settings. All are read only at creation, except the passphrase file's path.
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
    /// File on each meta node whose first line unlocks the cluster's keys. Without it, a key file in the data
    /// directory is used.
    pub passphrase_file: Option<PathBuf>,
    /// The protection window that it begins with; zero for none.
    pub protection_window: Duration,
}

/// Identity provider settings. An empty `issuer` disables single sign-on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SignInConfig {
    /// The issuer URL, exactly as the provider reports it.
    pub issuer: String,
    /// This cluster's client id at the provider.
    pub client_id: String,
    /// File whose first line is the client secret; `None` for a public client.
    pub client_secret_file: Option<PathBuf>,
    /// The claim that has the login name.
    pub login_claim: String,
    /// The claim that holds the groups; empty if the provider does not manage them.
    pub groups_claim: String,
    /// Scopes requested in addition to `openid`.
    pub scopes: Vec<String>,
    /// Whether to request refresh tokens from a provider that offers them.
    pub is_offline: bool,
    /// How often the provider is asked about each person.
    pub period: Duration,
    /// Whether to create accounts on first sign-in.
    pub create: bool,
    /// The tenant of those accounts.
    pub tenant: u32,
    /// File with the certificates of a private CA.
    pub ca_file: Option<PathBuf>,
}

/// Settings for a certificate by ACME. Without names, none is ordered.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AcmeConfig {
    /// The host names, in order.
    pub names: Vec<String>,
    /// The URL of the authority's directory.
    pub directory: String,
    /// The contact address of the account there; may be empty.
    pub email: String,
}

/// Settings for the S3 endpoint.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct S3Config {
    /// The listen address; `None` disables the endpoint.
    pub listen: Option<SocketAddr>,
    /// The region name, which clients use in signatures.
    pub region: String,
    /// Base domain for virtual-hosted buckets; empty for path-style only.
    pub domain: String,
    /// Base domain for bucket websites; empty disables them.
    pub web_domain: String,
    /// URL that receives event notifications; empty for none.
    pub webhook: String,
    /// Flush interval for bucket access logs.
    pub log_period: Duration,
    /// Trusted reverse proxies, whose forwarded client addresses are accepted.
    pub proxies: Vec<net::Subnet>,
    /// The TLS certificate file. Without one, the endpoint uses ACME or the node's own.
    pub certificate_file: Option<PathBuf>,
    /// The certificate's private key file.
    pub key_file: Option<PathBuf>,
}

/// Settings for the web application and its API.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WebConfig {
    /// The listen address; `None` disables the endpoint.
    pub listen: Option<SocketAddr>,
    /// The public URL; empty to derive it from each request.
    pub address: String,
    /// The TLS certificate file. Without one, the endpoint uses ACME or the node's own.
    pub certificate_file: Option<PathBuf>,
    /// The certificate's private key file.
    pub key_file: Option<PathBuf>,
    /// File with additional CA certificates for webhook targets.
    pub hook_ca_file: Option<PathBuf>,
    /// Private networks that webhooks may go to.
    pub hook_networks: Vec<net::Subnet>,
    /// Hosts of the push services that notifications may be sent to. Empty turns notifications off.
    pub push_services: Vec<String>,
    /// Allows any user to invite others.
    pub invite: bool,
    /// The origins whose pages may use WebDAV.
    pub dav_origins: Vec<String>,
    /// Lets users find each other by the beginnings of their names.
    pub browse_people: bool,
    /// The organisation's name.
    pub name: String,
    /// The organisation's logo.
    pub logo_file: Option<PathBuf>,
    /// Trusted reverse proxies, whose forwarded client addresses are accepted.
    pub proxies: Vec<net::Subnet>,
    /// Lets native clients reach the nodes through the web port.
    pub tunnel: bool,
    /// The directory with the desktop client's packages.
    pub desktop_dir: Option<PathBuf>,
}

/// Settings for search and thumbnails.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SearchConfig {
    /// Whether this node takes a share of the indexing, if it stores data.
    pub enabled: bool,
    /// Number of files read concurrently; 0 means the number of cores plus one.
    pub jobs: u8,
    /// MiB of thumbnails and extracted text to keep.
    pub cache_mib: u32,
    /// The languages that OCR expects, such as `eng+deu`; empty for no OCR.
    pub ocr_languages: String,
    /// Index buckets smaller than this get no checkpoint. Set only by the simulator.
    pub checkpoint_size_min: u64,
}

impl Default for SearchConfig {
    fn default() -> Self {
        let cache_mib = (search::CACHE_SIZE_DEFAULT >> 20) as u32;
        Self {
            enabled: true,
            jobs: 0,
            cache_mib,
            ocr_languages: extract::OCR_LANGUAGES_DEFAULT.into(),
            checkpoint_size_min: search::CHECKPOINT_SIZE_MIN,
        }
    }
}

/// Settings for an LDAP server or Active Directory.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LdapConfig {
    /// Its URL; empty for none.
    pub server: String,
    /// The account that reads it; empty for none.
    pub bind_dn: String,
    /// File with that account's password.
    pub password_file: Option<PathBuf>,
    /// The entry below which people and groups are.
    pub base: String,
    /// A filter that people must pass; empty for all.
    pub people: String,
    /// The same for groups.
    pub groups: String,
    /// The time between reads.
    pub period: Duration,
    /// File with further certificate authorities.
    pub ca_file: Option<PathBuf>,
}

/// Settings for the outgoing mail server.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MailConfig {
    /// Its address; empty for none.
    pub server: String,
    /// The sender address.
    pub from: String,
    /// The SMTP user name; empty for no authentication.
    pub user: String,
    /// File with the SMTP password.
    pub password_file: Option<PathBuf>,
}

impl NodeConfig {
    /// The budget for background downloads in bytes per second; `None` is unlimited.
    pub fn download_rate(&self) -> Option<NonZeroU64> {
        NonZeroU64::new(u64::from(self.sync_download_mbps) * 1_000_000 / 8)
    }

    /// The advertised form of a listen address.
    pub fn announced(&self, listen_address: SocketAddr) -> SocketAddr {
        match self.advertise {
            Some(ip) => SocketAddr::new(ip, listen_address.port()),
            None => listen_address,
        }
    }

    /// Returns `Invalid` if the advertised addresses cannot be reached by others.
    pub fn check_announced(&self) -> Result<()> {
        for listen_address in [self.native, self.control] {
            if listen_address.port() == 0 {
                return Err(Error::invalid(format!(
                    "{listen_address} has port 0, so peers could not find the node: specify a port"
                )));
            }
            if self.announced(listen_address).ip().is_unspecified() {
                return Err(Error::invalid(format!(
                    "{listen_address} is a wildcard address, and peers need a specific one: set the key `advertise`, or \
                     pass --advertise to `cloudsync up`"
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
            region: String::new(),
            rack: String::new(),
            roles: vec![Role::Meta, Role::Block],
            native: local(NATIVE_PORT),
            control: local(NATIVE_PORT + 1),
            advertise: None,
            admin: None,
            disks: Vec::new(),
            has_indexes_apart: false,
            ca_file: None,
            https_names: Vec::new(),
            cluster: ClusterConfig::default(),
            sign_in: SignInConfig::default(),
            s3: S3Config::default(),
            web: WebConfig::default(),
            acme: AcmeConfig::default(),
            mail: MailConfig::default(),
            ldap: LdapConfig { period: LDAP_PERIOD_DEFAULT, ..LdapConfig::default() },
            search: SearchConfig::default(),
            meta_down_out: META_DOWN_OUT_DEFAULT,
            meta_expiry_day: EXPIRY_DAY_DEFAULT,
            gc_period: GC_PERIOD_DEFAULT,
            gc_grace: GC_GRACE_DEFAULT,
            gc_stripe_after: STRIPE_AFTER_DEFAULT,
            gc_backups: String::new(),
            gc_backups_kept: BACKUP_KEPT_COUNT_DEFAULT,
            memory_mib: types::limits::MEMORY_MIB_DEFAULT,
            sync_download_mbps: DOWNLOAD_MBPS_DEFAULT,
            log_tail_count: LOG_TAIL_COUNT_MAX,
        }
    }
}

impl NodeConfig {
    /// The location of this node's automatic backups.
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
            protection_window: proto::protection::PROTECTION_WINDOW_DEFAULT,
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
            is_offline: true,
            period: SIGN_IN_PERIOD_DEFAULT,
            create: false,
            tenant: TenantId::FIRST.0,
            ca_file: None,
        }
    }
}

impl NodeConfig {
    /// The node's region, zone and rack.
    pub fn location(&self) -> Location<'_> {
        Location { region: &self.region, zone: &self.zone, rack: &self.rack }
    }
}
