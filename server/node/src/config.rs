//! Node configuration: a TOML file, overridden by `CLOUDSYNC_*` environment variables.
//!
//! Owns: the keys, their defaults and what each accepts. A configuration that was loaded is complete and
//! consistent.
//! Knows nothing of: how a node uses it.

mod acme;
mod authorities;
mod embedded;
mod https;
mod keys;
mod ldap;
mod mail;
mod s3;
mod search;
mod settings;
mod sign_in;
#[cfg(test)]
mod tests;
mod web;

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use client::read_named_file;
use env::Disk;
use proto::map::Role;
use types::limits::NODE_DISK_COUNT_MAX;
use types::{Error, Result};

use acme::ACME_KEYS;
pub use embedded::UpFlags;
pub use https::PortSecurity;
pub use keys::role_name;
use keys::{KEYS, Key, RawValue};
use ldap::LDAP_KEYS;
use mail::MAIL_KEYS;
use s3::S3_KEYS;
use search::SEARCH_KEYS;
pub use settings::{
    AcmeConfig, ClusterConfig, LdapConfig, MailConfig, NATIVE_PORT, NodeConfig, S3Config, SearchConfig,
    SignInConfig, WebConfig,
};
use sign_in::SIGN_IN_KEYS;
use web::WEB_KEYS;

/// Variables that override a key begin with this.
const VARIABLE_PREFIX: &str = "CLOUDSYNC_";
/// Variables with that prefix that are not keys: they belong to commands, logging, and the build.
const OTHER_VARIABLES: [&str; 13] = [
    "CLOUDSYNC_EDGE",
    "CLOUDSYNC_MACHINE_ID",
    "CLOUDSYNC_CREDENTIALS",
    "CLOUDSYNC_LOG",
    "CLOUDSYNC_LOG_FORMAT",
    "CLOUDSYNC_LOG_FILE",
    "CLOUDSYNC_CACHE",
    "CLOUDSYNC_BIN",
    "CLOUDSYNC_BROWSER",
    "CLOUDSYNC_WEB_URL",
    env::disk::FAULTS_VARIABLE,
    env::mutant::MUTANT_VARIABLE,
    net::DELAYS_VARIABLE,
];
/// The default disk directory, below `data`.
const DISK_DEFAULT: &str = "disk1";

/// The names of the keys that a source has set.
type GivenKeys = BTreeSet<&'static str>;

impl NodeConfig {
    /// Reads a file, then the variables. Relative paths in the file are resolved against its directory, so
    /// that it does not matter where the node is started. `Invalid` names the key or variable, `NotFound` the
    /// file.
    pub fn load(disk: &dyn Disk, path: &Path, variables: &[(String, String)]) -> Result<Self> {
        let mut config = Self::default();
        config.read_path(disk, path)?;
        config.read_variables(variables)?;
        if config.roles.contains(&Role::Block) && config.disks.is_empty() {
            config.disks = vec![config.data.join(DISK_DEFAULT)];
        }
        config.check().map_err(|e| e.context(format!("configuration {}", path.display())))?;
        Ok(config)
    }

    /// Reads only the table `[sign_in]`, for a node that has no file of its own.
    pub fn load_sign_in(disk: &dyn Disk, path: &Path) -> Result<SignInConfig> {
        let context = |e: Error| e.context(path.display());
        let bytes = read_named_file(disk, path).map_err(|e| context(e.into()))?;
        let text = String::from_utf8(bytes).map_err(|_| context(Error::invalid("it is not UTF-8 text")))?;
        let mut config = Self::default();
        config.read_file(&text).map_err(context)?;
        if (Self { sign_in: SignInConfig::default(), ..config.clone() }) != Self::default() {
            return Err(context(Error::invalid("only the table [sign_in] belongs here")));
        }
        config.resolve_paths(path.parent().unwrap_or(Path::new("")));
        config.sign_in.check().map_err(context)?;
        Ok(config.sign_in)
    }

    /// Serializes the configuration as TOML.
    pub fn to_toml(&self) -> String {
        let mut text = String::new();
        let mut table = "";
        for key in keys() {
            let (in_table, name) = key.name.split_once('.').unwrap_or(("", key.name));
            if in_table != table {
                let _ = write!(text, "\n[{in_table}]\n"); // Writing to a string cannot fail.
                table = in_table;
            }
            let _ = writeln!(text, "{name} = {}", (key.show)(self));
        }
        text
    }

    fn read_path(&mut self, disk: &dyn Disk, path: &Path) -> Result<GivenKeys> {
        let context = |e: Error| e.context(format!("configuration {}", path.display()));
        let bytes = read_named_file(disk, path).map_err(|e| context(e.into()))?;
        let text =
            std::str::from_utf8(&bytes).map_err(|_| context(Error::invalid("it is not UTF-8 text")))?;
        let given = self.read_file(text).map_err(context)?;
        self.resolve_paths(path.parent().unwrap_or(Path::new("")));
        Ok(given)
    }

    fn read_file(&mut self, text: &str) -> Result<GivenKeys> {
        let file: toml::Table = toml::from_str(text).map_err(|e| {
            let line = text[..e.span().map_or(0, |span| span.start)].matches('\n').count() + 1;
            Error::invalid(format!("line {line}: {}", e.message()))
        })?;
        let mut given = GivenKeys::new();
        for (name, value) in &file {
            match value {
                toml::Value::Table(inner) => {
                    for (inner_name, value) in inner {
                        given.insert(self.set(&format!("{name}.{inner_name}"), &RawValue::Value(value))?);
                    }
                }
                value => {
                    given.insert(self.set(name, &RawValue::Value(value))?);
                }
            }
        }
        Ok(given)
    }

    /// `CLOUDSYNC_ZONE` is `zone`, `CLOUDSYNC_CLUSTER__PROFILE` is `cluster.profile`.
    fn read_variables(&mut self, variables: &[(String, String)]) -> Result<GivenKeys> {
        let mut given = GivenKeys::new();
        for (name, text) in variables {
            let Some(key) = key_of(name, text) else { continue };
            let key = key.to_lowercase().replace("__", ".");
            let set = self.set(&key, &RawValue::Text(text));
            given.insert(set.map_err(|e| e.context(format!("variable {name}")))?);
        }
        Ok(given)
    }

    fn set(&mut self, name: &str, raw: &RawValue<'_>) -> Result<&'static str> {
        let key = Key::find(name, keys())?;
        (key.set)(self, raw).map(|()| key.name).ok_or_else(|| {
            Error::invalid(format!("key `{name}` cannot be {raw}: it must be {}", key.allowed))
        })
    }

    fn resolve_paths(&mut self, dir: &Path) {
        self.data = dir.join(&self.data);
        if !self.gc_backups.is_empty() && !self.gc_backups.contains("://") {
            self.gc_backups = dir.join(&self.gc_backups).display().to_string();
        }
        let listeners = self.s3.paths().chain(self.web.paths());
        let services = self.sign_in.paths().chain(self.ldap.paths()).chain(self.mail.paths());
        let files = services.chain(listeners).chain(&mut self.ca_file);
        for path in self.disks.iter_mut().chain(&mut self.cluster.passphrase_file).chain(files) {
            *path = dir.join(&*path);
        }
    }

    /// Rejects inconsistent settings.
    fn check(&self) -> Result<()> {
        if !self.roles.contains(&Role::Block) && !self.disks.is_empty() {
            return Err(Error::invalid(
                "key `disks` names disks, but key `roles` has no \"block\": add it, or drop the disks",
            ));
        }
        if self.disks.len() > NODE_DISK_COUNT_MAX {
            return Err(Error::invalid(format!(
                "key `disks` names {} disks; a node can have at most {NODE_DISK_COUNT_MAX}",
                self.disks.len()
            )));
        }
        let different: BTreeSet<&PathBuf> = self.disks.iter().collect();
        if different.len() < self.disks.len() {
            return Err(Error::invalid("key `disks` names a directory twice: each disk needs its own"));
        }
        if self.native == self.control {
            return Err(Error::invalid(format!(
                "keys `native` and `control` are both {}: give them different ports",
                self.native
            )));
        }
        self.sign_in.check()?;
        self.ldap.check()?;
        self.s3.check()?;
        self.web.check()?;
        self.check_acme()?;
        self.mail.check()?;
        self.check_announced()?;
        if let Some(admin) = self.admin.filter(|admin| admin.port() != 0)
            && (admin == self.native || admin == self.control)
        {
            return Err(Error::invalid(format!(
                "key `admin` is {admin}, which another key uses: give it a port of its own"
            )));
        }
        Ok(())
    }
}

fn keys() -> impl Iterator<Item = &'static Key> + Clone {
    [KEYS, SIGN_IN_KEYS, LDAP_KEYS, S3_KEYS, WEB_KEYS, ACME_KEYS, MAIL_KEYS, SEARCH_KEYS]
        .into_iter()
        .flatten()
}

/// Names of set variables that would override a key.
pub fn overriding_variables(variables: &[(String, String)]) -> Vec<&str> {
    variables
        .iter()
        .filter(|(name, text)| key_of(name, text).is_some())
        .map(|(name, _)| name.as_str())
        .collect()
}

/// A variable's name without the prefix, if it is a node setting.
fn key_of<'a>(name: &'a str, text: &str) -> Option<&'a str> {
    let key = name.strip_prefix(VARIABLE_PREFIX)?;
    (!OTHER_VARIABLES.contains(&name) && !is_kubernetes_variable(key, text)).then_some(key)
}

/// Whether Kubernetes injected this variable for a service whose name starts with `cloudsync`:
/// `SERVICE_HOST`, `SERVICE_PORT`, `SERVICE_PORT_CONTROL`, `PORT=tcp://…`, `PORT_7400_TCP`,
/// `PORT_7400_TCP_ADDR` and so on.
fn is_kubernetes_variable(key: &str, text: &str) -> bool {
    let parts: Vec<&str> = key.split('_').collect();
    let is_number = |part: &&str| !part.is_empty() && part.bytes().all(|b| b.is_ascii_digit());
    parts.windows(2).any(|pair| matches!(pair, ["SERVICE", "HOST" | "PORT"]))
        || (parts.last() == Some(&"PORT") && text.contains("://"))
        || parts
            .windows(3)
            .any(|w| w[0] == "PORT" && is_number(&w[1]) && ["TCP", "UDP", "SCTP"].contains(&w[2]))
}

/// This process's environment variables, skipping any that are not UTF-8.
pub fn variables() -> Vec<(String, String)> {
    std::env::vars_os()
        .filter_map(|(name, text)| Some((name.into_string().ok()?, text.into_string().ok()?)))
        .collect()
}
