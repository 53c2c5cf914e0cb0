//! The credential file: a cluster, its endpoints and the holder's identity.
//!
//! Owns: the file format and connecting with it. The file holds a private key, so only its owner can read it.
//! Knows nothing of: certificate contents.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use env::{Disk, Env};
use futures::future::join_all;
use net::{Client, ClientConfig, ClientIdentity, Counters, Credentials, Roaming, Transport, Trust, WebEntry};
use proto::accounts::SignedIn;
use serde::Deserialize;
use types::{Error, ErrorKind, Result, decode_text_file};

use crate::cluster::{Cluster, Endpoints};
use crate::host::HostName;
use crate::known_nodes::KnownNodes;
use crate::limits::RESOLVE_TIMEOUT;
use crate::line::{self, ClusterLine};
use crate::named_file::read_named_file;
use crate::session_token_file::SessionTokenFile;
use crate::sign_in::SignedDial;

/// Release 0.2.0 wrote this before the lines of `web` and `web_authority`.
const HIDDEN_KEY_MARK: &str = "#+";

/// Name of the first administrator's credential file in the first node's data directory.
pub const ADMIN_FILE: &str = "admin.cred";

/// Contents of a credential file.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CredentialFile {
    /// Some nodes of the cluster; the others are learned from them.
    pub endpoints: Vec<SocketAddr>,
    /// Serialized [`Credentials`], or only the trust anchor if a token is present.
    pub identity: String,
    /// The holder's device token in text form (see [`line::token_of`]).
    #[serde(default)]
    pub token: Option<String>,
}

/// A credential file as it is stored, with its host names unresolved.
#[derive(Clone, Debug)]
pub struct StoredCredentials {
    /// The endpoints that are host names.
    pub hosts: Vec<HostName>,
    /// The endpoints that are addresses, which may be none, and the identity.
    pub file: CredentialFile,
    /// The web address, after a sign-in by address.
    pub web: Option<String>,
    /// The private authority of its certificate, as PEM.
    pub web_authority: Option<String>,
}

/// A client's own connections to a cluster.
#[derive(Debug)]
pub struct Connection {
    /// The view of the cluster that uses them.
    pub cluster: Arc<Cluster>,
    /// Bytes sent and received over them.
    pub counters: Arc<Counters>,
    /// The sign-in result, if a token was used.
    pub signed: Option<SignedIn>,
}

impl CredentialFile {
    /// Reads a credential file and resolves its host names, which blocks. The `NotFound` error explains how to get
    /// one; `Invalid` describes the defect. To edit the file, use [`StoredCredentials`], which keeps the names.
    pub fn load(disk: &dyn Disk, path: &Path) -> Result<Self> {
        let StoredCredentials { hosts, file, .. } = StoredCredentials::load(disk, path)?;
        let endpoints = addresses(hosts.iter().map(HostName::resolve), &file.endpoints, None)?;
        Ok(Self { endpoints, ..file })
    }

    /// Writes a file, replacing an existing one.
    pub fn save(&self, disk: &dyn Disk, path: &Path) -> Result<()> {
        StoredCredentials::from(self.clone()).save(disk, path)
    }

    /// The cluster that the file is for.
    pub fn cluster_line(&self) -> Result<ClusterLine> {
        let authority = match self.token {
            Some(_) => self.identity.clone(),
            None => self.credentials()?.trust().to_pem(),
        };
        Ok(ClusterLine { endpoints: self.endpoints.clone(), authority })
    }

    /// Parses and validates the identity.
    pub fn credentials(&self) -> Result<Credentials> {
        Credentials::from_pem(&self.identity)
    }

    /// Connects as the holder of the file, over QUIC or else TCP. Every request gives up after `timeout`.
    pub async fn connect(&self, env: &Env, config: ClientConfig, timeout: Duration) -> Result<Connection> {
        self.connect_from(env, config, timeout, None).await
    }

    /// Connects using the file at `path` and caches the session token beside it, so the next command can skip
    /// sign-in.
    pub async fn connect_from(
        &self,
        env: &Env,
        config: ClientConfig,
        timeout: Duration,
        path: Option<&Path>,
    ) -> Result<Connection> {
        self.connect_roaming(env, config, timeout, path, Roaming::default()).await
    }

    /// The same, with the further paths in [`StoredCredentials::roaming`].
    pub async fn connect_roaming(
        &self,
        env: &Env,
        config: ClientConfig,
        timeout: Duration,
        path: Option<&Path>,
        roaming: Roaming,
    ) -> Result<Connection> {
        let endpoints = Endpoints { addresses: self.endpoints.clone(), transport: Transport::Quic };
        let Some(token) = &self.token else {
            let client = Client::new(env, &self.credentials()?, config)?.roaming(roaming);
            let counters = client.counters();
            let cluster = Cluster::connect(env.clone(), Arc::new(client), endpoints, timeout).await?;
            return Ok(Connection { cluster, counters, signed: None });
        };
        let client_identity = ClientIdentity::anonymous(&Trust::from_pem(&self.identity)?);
        let client = Client::new(env, &client_identity, config)?.roaming(roaming);
        let (counters, token) = (client.counters(), line::token_of(token)?);
        let kept = path.map(|path| SessionTokenFile::for_credentials(env, path, token.id));
        let (dial, signed) = SignedDial::open_within(
            env,
            (client, client_identity),
            endpoints.clone(),
            token.into(),
            kept,
            timeout,
        )
        .await?;
        let cluster = Cluster::connect(env.clone(), dial.clone(), endpoints, timeout).await?;
        dial.follow(&cluster);
        Ok(Connection { cluster, counters, signed: Some(signed) })
    }
}

impl From<CredentialFile> for StoredCredentials {
    fn from(file: CredentialFile) -> Self {
        Self { hosts: Vec::new(), file, web: None, web_authority: None }
    }
}

impl StoredCredentials {
    /// Reads a credential file. The `NotFound` error explains how to get one; `Invalid` describes the defect.
    pub fn load(disk: &dyn Disk, path: &Path) -> Result<Self> {
        let bytes = read_named_file(disk, path).map_err(|e| match Error::from(e) {
            e if e.kind() == ErrorKind::NotFound => Error::not_found(format!(
                "there is no credential file {}: run `cloudsync up` here, or set CLOUDSYNC_CREDENTIALS",
                path.display()
            )),
            e => e.context(format!("credential file {}", path.display())),
        })?;
        Self::parse(&bytes).map_err(|e| e.context(format!("credential file {}", path.display())))
    }

    /// Writes a file, replacing an existing one.
    pub fn save(&self, disk: &dyn Disk, path: &Path) -> Result<()> {
        assert!(!self.endpoints().is_empty(), "a file without endpoints is refused when it is read");
        disk.write_atomic(path, self.to_text().as_bytes())
            .map_err(|e| Error::from(e).context(format!("credential file {}", path.display())))
    }

    /// The credentials to connect with: the host names as they resolve now, the addresses, and the `known` nodes.
    /// A name that does not resolve is an error only if that leaves none.
    pub async fn resolve(&self, known: Option<&KnownNodes>) -> Result<CredentialFile> {
        let has_others = addresses([], &self.file.endpoints, known).is_ok();
        let resolve = async |host: HostName| {
            let found = env::task::blocking(move || host.resolve());
            match has_others {
                true => env::time::timeout(RESOLVE_TIMEOUT, found).await.unwrap_or(Ok(Vec::new())),
                false => found.await,
            }
        };
        let lookups = join_all(self.hosts.iter().cloned().map(resolve)).await;
        Ok(CredentialFile {
            endpoints: addresses(lookups, &self.file.endpoints, known)?,
            ..self.file.clone()
        })
    }

    /// The ways to the cluster, which include the tunnel if there is a web address.
    pub fn roaming(&self, env: &Env) -> Result<Roaming> {
        let web = self.web.as_deref().map(|address| WebEntry::new(env, address, self.web_authority.clone()));
        Ok(Roaming::new(web.transpose()?))
    }

    /// The nodes last seen with these credentials, which are at `path`. They are kept beside it, or else in `spare_dir`.
    pub fn known_nodes(&self, env: &Env, path: &Path, spare_dir: Option<&Path>) -> KnownNodes {
        let key = format!("{}\n{}", self.endpoints().join(" "), self.file.identity);
        KnownNodes::new(env, &key, self.file.endpoints.clone(), path, spare_dir)
    }

    /// The host names, then the addresses.
    fn endpoints(&self) -> Vec<String> {
        self.hosts
            .iter()
            .map(HostName::to_string)
            .chain(self.file.endpoints.iter().map(SocketAddr::to_string))
            .collect()
    }

    fn parse(bytes: &[u8]) -> Result<Self> {
        #[derive(Deserialize)]
        #[serde(deny_unknown_fields)]
        struct Fields {
            endpoints: Vec<String>,
            identity: String,
            token: Option<String>,
            web: Option<String>,
            web_authority: Option<String>,
        }
        let bad =
            |why: &str| Error::invalid(format!("{why}; copy the whole file again from where it was created"));
        let text = decode_text_file(bytes).map_err(|_| bad("it is not text"))?;
        let lines =
            Vec::from_iter(text.lines().map(|line| line.strip_prefix(HIDDEN_KEY_MARK).unwrap_or(line)));
        let Fields { endpoints, identity, token, web, web_authority } =
            toml::from_str(&lines.join("\n")).map_err(|e| bad(e.message()))?;
        if endpoints.is_empty() {
            return Err(bad("it names no endpoints"));
        }
        let mut stored =
            Self { web, web_authority, ..CredentialFile { endpoints: Vec::new(), identity, token }.into() };
        for endpoint in endpoints {
            match endpoint.parse() {
                Ok(address) => stored.file.endpoints.push(address),
                Err(_) => stored.hosts.push(endpoint.parse()?),
            }
        }
        Ok(stored)
    }

    fn to_text(&self) -> String {
        let endpoints = Vec::from_iter(self.endpoints().iter().map(|endpoint| format!("\"{endpoint}\"")));
        let token = self.file.token.iter().map(|token| format!("token = \"{token}\"\n"));
        let web = [("web", &self.web), ("web_authority", &self.web_authority)].map(|(key, text)| {
            text.as_deref().map(|text| format!("{key} = {}\n", toml::Value::from(text))).unwrap_or_default()
        });
        format!(
            "# Whoever has this file can do in the cluster whatever its owner may. Keep it private.\n\
             endpoints = [{}]\n{}identity = \"\"\"\n{}\"\"\"\n",
            endpoints.join(", "),
            String::from_iter(token.chain(web)),
            self.file.identity
        )
    }
}

/// Joins the addresses from all sources. If there are none, the error is that of a lookup.
fn addresses(
    lookups: impl IntoIterator<Item = Result<Vec<SocketAddr>>>,
    written: &[SocketAddr],
    known: Option<&KnownNodes>,
) -> Result<Vec<SocketAddr>> {
    let (mut all, mut error) = (Vec::new(), Error::unavailable("no address of the cluster is known"));
    for lookup in lookups {
        match lookup {
            Ok(found) => all.extend(found),
            Err(e) => error = e,
        }
    }
    all.extend(written);
    if let Some(known) = known {
        all = known.seeds(&all);
    }
    if all.is_empty() { Err(error) } else { Ok(all) }
}

#[cfg(test)]
mod tests {
    use env::disk::SimDisk;
    use expect_test::expect;
    use proptest::collection::vec;
    use proptest::prelude::*;
    use proptest::sample::Index;

    use super::*;

    const PATH: &str = "/admin.cred";

    fn file() -> CredentialFile {
        let identity = "-----BEGIN CERTIFICATE-----\nMIIB+/x=\n-----END CERTIFICATE-----\n".to_owned();
        let endpoints = vec!["127.0.0.1:7400".parse().unwrap(), "[::1]:7402".parse().unwrap()];
        CredentialFile { endpoints, identity, token: None }
    }

    #[test]
    fn a_file_round_trips() {
        let disk = SimDisk::new(0);
        file().save(&disk, Path::new(PATH)).unwrap();
        let found = CredentialFile::load(&disk, Path::new(PATH)).unwrap();
        assert_eq!((found.endpoints, found.identity, found.token), (file().endpoints, file().identity, None));
        CredentialFile { token: Some("t".into()), ..file() }.save(&disk, Path::new(PATH)).unwrap();
        assert_eq!(CredentialFile::load(&disk, Path::new(PATH)).unwrap().token.unwrap(), "t");
    }

    #[test]
    fn host_names_are_kept_in_the_file_and_resolved_for_use() {
        let (disk, path) = (SimDisk::new(0), Path::new(PATH));
        let hosts = vec!["localhost:7410".parse().unwrap()];
        let stored = StoredCredentials { hosts, ..CredentialFile { endpoints: Vec::new(), ..file() }.into() };
        stored.save(&disk, path).unwrap();
        assert_eq!(StoredCredentials::load(&disk, path).unwrap().endpoints(), ["localhost:7410"]);
        let resolved = env::task::run(stored.resolve(None)).unwrap().endpoints;
        assert!(resolved.iter().all(|address| address.ip().is_loopback() && address.port() == 7410));
        assert_eq!(CredentialFile::load(&disk, path).unwrap().endpoints, resolved);
    }

    #[test]
    fn the_web_address_and_its_authority_are_kept() {
        let (disk, path) = (SimDisk::new(0), Path::new(PATH));
        let (web, web_authority) = (Some("https://a".to_owned()), Some("subject=\"A\\B\"\r\n'''".to_owned()));
        let stored = StoredCredentials { web, web_authority, ..file().into() };
        stored.save(&disk, path).unwrap();
        let found = StoredCredentials::load(&disk, path).unwrap();
        assert_eq!((found.web, found.web_authority), (stored.web.clone(), stored.web_authority.clone()));
        let released = format!("#+web = \"https://a\"\n{}", StoredCredentials::from(file()).to_text());
        assert_eq!(StoredCredentials::parse(released.as_bytes()).unwrap().web, stored.web);
    }

    #[test]
    fn a_name_that_does_not_resolve_matters_only_if_it_is_the_last_hope() {
        let unknown = Error::unavailable("files.example.org:7400 cannot be resolved");
        assert_eq!(addresses([Err(unknown.clone())], &file().endpoints, None), Ok(file().endpoints));
        assert_eq!(addresses([Err(unknown.clone())], &[], None), Err(unknown));
    }

    #[test]
    fn the_text_is_frozen() {
        expect![[r##"
            # Whoever has this file can do in the cluster whatever its owner may. Keep it private.
            endpoints = ["127.0.0.1:7400", "[::1]:7402"]
            identity = """
            -----BEGIN CERTIFICATE-----
            MIIB+/x=
            -----END CERTIFICATE-----
            """
        "##]]
        .assert_eq(&StoredCredentials::from(file()).to_text());
    }

    proptest! {
        /// The file is hand-editable and has no checksum. Corruption is rejected here or when the identity is
        /// validated, or only changes the endpoints.
        #[test]
        fn corruption_is_handled_safely(at: Index, garbage in vec(any::<u8>(), 0..60), text in "[ -~\\n]{0,20}") {
            let good = StoredCredentials::from(file()).to_text();
            let (before, after) = good.as_bytes().split_at(at.index(good.len()));
            for bytes in [&garbage[..], text.as_bytes()] {
                let over = after.get(bytes.len()..).unwrap_or_default();
                for bad in [bytes, &[before, bytes].concat(), &[before, bytes, over].concat(), &[before, bytes, after].concat()] {
                    match StoredCredentials::parse(bad) {
                        Ok(found) => {
                            prop_assert!(!found.endpoints().is_empty());
                            prop_assert_eq!(found.file.credentials().unwrap_err().kind(), ErrorKind::Invalid);
                        }
                        Err(e) => prop_assert_eq!(e.kind(), ErrorKind::Invalid),
                    }
                }
            }
        }
    }

    #[track_caller]
    fn check(text: &[u8], want: &str) {
        let disk = SimDisk::new(0);
        disk.write_atomic(Path::new(PATH), text).unwrap();
        let error = CredentialFile::load(&disk, Path::new(PATH)).unwrap_err();
        assert!(error.message().starts_with("credential file /admin.cred: "), "{error}");
        assert!(error.message().contains(want), "{error}");
    }

    #[test]
    fn bad_files_say_what_is_wrong() {
        check(b"", "missing field `endpoints`");
        check(b"\xff", "not text");
        check(b"endpoints = []\nidentity = \"x\"", "names no endpoints");
        check(b"endpoints = [\"localhost\"]\nidentity = \"x\"", "or a host name with a port");
        check(b"endpoints = [\"127.0.0.1:1\"]", "missing field `identity`");
        check(b"endpoints = [\"127.0.0.1:1\"]\nidentity = \"x\"\nrole = 1", "unknown field `role`");
        check(b"endpoints = [", "copy the whole file again");
    }

    #[test]
    #[should_panic(expected = "a file without endpoints is refused")]
    fn a_file_that_cannot_be_read_is_not_written() {
        let file = CredentialFile { endpoints: Vec::new(), identity: "x".to_owned(), token: None };
        let _ = file.save(&SimDisk::new(0), Path::new(PATH));
    }

    #[test]
    fn a_missing_file_says_what_to_do() {
        let error = CredentialFile::load(&SimDisk::new(0), Path::new("/none.cred")).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::NotFound);
        assert!(
            error.message().contains("cloudsync up") && error.message().contains("CLOUDSYNC_CREDENTIALS")
        );
    }

    #[test]
    fn an_identity_needs_certificates() {
        let file = CredentialFile { endpoints: Vec::new(), identity: "x".to_owned(), token: None };
        assert_eq!(file.credentials().unwrap_err().kind(), ErrorKind::Invalid);
    }
}
