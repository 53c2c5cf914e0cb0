//! The `[ldap]` table: the directory that feeds people and groups.

use std::path::PathBuf;

use client::read_named_file;
use env::Env;
use net::LdapServer;
use types::{Error, Result};

use super::authorities::Authorities;
use super::keys::{Key, number, path_text, store, text};
use super::settings::LdapConfig;
use crate::limits::LDAP_PERIOD_RANGE;

/// The table's configuration keys.
pub(super) const LDAP_KEYS: &[Key] = &[
    Key {
        name: "ldap.server",
        allowed: "a server such as \"ldaps://dc.example.org\", or \"\" for none",
        set: |config, raw| {
            store(&mut config.ldap.server, raw.word(|text| text.is_empty() || LdapServer::is_url(text)))
        },
        show: |config| text(&config.ldap.server),
    },
    Key {
        name: "ldap.bind_dn",
        allowed: "the name of an account that may read the directory, or \"\" to read anonymously",
        set: |config, raw| store(&mut config.ldap.bind_dn, raw.word(|_| true)),
        show: |config| text(&config.ldap.bind_dn),
    },
    Key {
        name: "ldap.password_file",
        allowed: "the path of a file whose first line is that account's password, or \"\"",
        set: |config, raw| store(&mut config.ldap.password_file, raw.optional_path()),
        show: |config| path_text(&config.ldap.password_file),
    },
    Key {
        name: "ldap.base",
        allowed: "a distinguished name such as \"dc=example,dc=org\"",
        set: |config, raw| {
            store(&mut config.ldap.base, raw.word(|text| text.is_empty() || text.contains('=')))
        },
        show: |config| text(&config.ldap.base),
    },
    Key {
        name: "ldap.people",
        allowed: "an LDAP filter such as \"(department=Sales)\", or \"\" for everybody",
        set: |config, raw| store(&mut config.ldap.people, raw.word(is_filter)),
        show: |config| text(&config.ldap.people),
    },
    Key {
        name: "ldap.groups",
        allowed: "an LDAP filter such as \"(cn=files-*)\", or \"\" for all groups",
        set: |config, raw| store(&mut config.ldap.groups, raw.word(is_filter)),
        show: |config| text(&config.ldap.groups),
    },
    Key {
        name: "ldap.period",
        allowed: "a number of seconds from 1 to 86400",
        set: |config, raw| store(&mut config.ldap.period, raw.seconds(&LDAP_PERIOD_RANGE)),
        show: |config| number(config.ldap.period.as_secs() as i64),
    },
    Key {
        name: "ldap.ca_file",
        allowed: "the path of a file with certificate authorities (PEM), or \"\"",
        set: |config, raw| store(&mut config.ldap.ca_file, raw.optional_path()),
        show: |config| path_text(&config.ldap.ca_file),
    },
];

fn is_filter(text: &str) -> bool {
    text.is_empty() || LdapServer::is_filter(text)
}

impl LdapConfig {
    /// The file paths in this table.
    pub(super) fn paths(&mut self) -> impl Iterator<Item = &mut PathBuf> {
        self.password_file.iter_mut().chain(&mut self.ca_file)
    }

    /// Rejects inconsistent settings.
    pub(super) fn check(&self) -> Result<()> {
        if !self.server.is_empty() && self.base.is_empty() {
            return Err(Error::invalid("key `ldap.server` is set, but `ldap.base` is missing"));
        }
        if self.bind_dn.is_empty() != self.password_file.is_none() {
            return Err(Error::invalid("keys `ldap.bind_dn` and `ldap.password_file` must be set together"));
        }
        Ok(())
    }

    /// The server, if one is configured, and the password. Reads files but makes no connection.
    pub(crate) fn open(&self, env: &Env, authorities: &Authorities) -> Result<Option<(LdapServer, String)>> {
        if self.server.is_empty() {
            return Ok(None);
        }
        let mut password = String::new();
        if let Some(path) = &self.password_file {
            let context = |e: Error| e.context(format!("{} (key `ldap.password_file`)", path.display()));
            let bytes = read_named_file(&*env.disk, path).map_err(|e| context(e.into()))?;
            password = String::from_utf8_lossy(&bytes).lines().next().unwrap_or_default().to_owned();
            if password.is_empty() {
                return Err(context(Error::invalid("its first line is empty: put the password there")));
            }
        }
        let authorities = authorities.and(env, "ldap.ca_file", &self.ca_file)?;
        Ok(Some((LdapServer::new(env, &self.server, authorities.pem(), self.ca_file.is_some())?, password)))
    }
}
