//! The credential file: a cluster, its endpoints and the holder's identity.
//!
//! Owns: the file format and connecting with it. The file holds a private key, so only its owner can read it.
//! Knows nothing of: certificate contents.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use env::{Disk, Env};
use net::{Client, ClientConfig, ClientIdentity, Counters, Credentials, Dial, Transport, Trust};
use proto::accounts::SignedIn;
use serde::Deserialize;
use types::{Error, ErrorKind, Result, decode_text_file};

use crate::cluster::{Cluster, Endpoints};
use crate::line::{self, ClusterLine};
use crate::session_token_file::SessionTokenFile;
use crate::sign_in::SignedDial;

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
    /// Reads a credential file. The `NotFound` error explains how to get one; `Invalid` describes the defect.
    pub fn load(disk: &dyn Disk, path: &Path) -> Result<Self> {
        let bytes = disk.read(path).map_err(|e| match Error::from(e) {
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
        assert!(!self.endpoints.is_empty(), "a file without endpoints is refused when it is read");
        disk.write_atomic(path, self.to_text().as_bytes())
            .map_err(|e| Error::from(e).context(format!("credential file {}", path.display())))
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

    /// Connects over QUIC as the holder of the file. Every request gives up after `timeout`.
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
        let addresses = self.endpoints.clone();
        let (dial, counters, signed): (Arc<dyn Dial>, _, _) = match &self.token {
            Some(token) => {
                let client_identity = ClientIdentity::anonymous(&Trust::from_pem(&self.identity)?);
                let client = Client::new(env, &client_identity, config)?;
                let (counters, token) = (client.counters(), line::token_of(token)?);
                let endpoints = Endpoints { addresses: addresses.clone(), transport: Transport::Quic };
                let kept = path.map(|path| SessionTokenFile::for_credentials(env, path, token.id));
                let opened =
                    SignedDial::open_keeping(env, client, client_identity, endpoints, token.into(), kept)
                        .await;
                let (dial, signed) = opened?;
                (dial, counters, Some(signed))
            }
            None => {
                let client = Client::new(env, &self.credentials()?, config)?;
                let counters = client.counters();
                (Arc::new(client), counters, None)
            }
        };
        let endpoints = Endpoints { addresses, transport: Transport::Quic };
        let cluster = Cluster::connect(env.clone(), dial, endpoints, timeout).await?;
        Ok(Connection { cluster, counters, signed })
    }

    fn parse(bytes: &[u8]) -> Result<Self> {
        let bad =
            |why: &str| Error::invalid(format!("{why}; copy the whole file again from where it was created"));
        let text = decode_text_file(bytes).map_err(|_| bad("it is not text"))?;
        let file: Self = toml::from_str(&text).map_err(|e| bad(e.message()))?;
        if file.endpoints.is_empty() {
            return Err(bad("it names no endpoints"));
        }
        Ok(file)
    }

    fn to_text(&self) -> String {
        let endpoints: Vec<String> = self.endpoints.iter().map(|address| format!("\"{address}\"")).collect();
        let token = self.token.iter().map(|token| format!("token = \"{token}\"\n"));
        format!(
            "# Whoever has this file can do in the cluster whatever its owner may. Keep it private.\n\
             endpoints = [{}]\n{}identity = \"\"\"\n{}\"\"\"\n",
            endpoints.join(", "),
            token.collect::<String>(),
            self.identity
        )
    }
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
        .assert_eq(&file().to_text());
    }

    proptest! {
        /// The file is hand-editable and has no checksum. Corruption is rejected here or when the identity is
        /// validated, or only changes the endpoints.
        #[test]
        fn corruption_is_handled_safely(at: Index, garbage in vec(any::<u8>(), 0..60), text in "[ -~\\n]{0,20}") {
            let good = file().to_text();
            let (before, after) = good.as_bytes().split_at(at.index(good.len()));
            for bytes in [&garbage[..], text.as_bytes()] {
                let over = after.get(bytes.len()..).unwrap_or_default();
                for bad in [bytes, &[before, bytes].concat(), &[before, bytes, over].concat(), &[before, bytes, after].concat()] {
                    match CredentialFile::parse(bad) {
                        Ok(found) => {
                            prop_assert!(!found.endpoints.is_empty());
                            prop_assert_eq!(found.credentials().unwrap_err().kind(), ErrorKind::Invalid);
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
        check(b"endpoints = [\"localhost\"]\nidentity = \"x\"", "invalid socket address");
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
