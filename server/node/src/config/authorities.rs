//! Private certificate authorities for the connections that a node opens to other services.

use std::path::PathBuf;

use client::read_named_file;
use env::Env;
use net::{Reach, WebClient};
use types::{Error, Result};

use super::NodeConfig;

/// Certificates that are trusted in addition to the public roots.
#[derive(Clone, Debug, Default)]
pub(crate) struct Authorities(Option<String>);

impl NodeConfig {
    /// Reads the authorities that count for every service.
    pub(crate) fn authorities(&self, env: &Env) -> Result<Authorities> {
        Authorities::default().and(env, "ca_file", &self.ca_file)
    }
}

impl Authorities {
    /// Adds the file that a key names, if any.
    pub(super) fn and(&self, env: &Env, key: &str, path: &Option<PathBuf>) -> Result<Self> {
        let Some(path) = path else { return Ok(self.clone()) };
        let read = || {
            let text = String::from_utf8_lossy(&read_named_file(&*env.disk, path)?).into_owned();
            WebClient::new(env, Reach::Https, Some(&text)).map(|_| text)
        };
        let text = read().map_err(|e: Error| e.context(format!("{} (key `{key}`)", path.display())))?;
        Ok(Self(Some(format!("{}\n{text}", self.pem().unwrap_or_default()))))
    }

    pub(crate) fn pem(&self) -> Option<&str> {
        self.0.as_deref()
    }
}
