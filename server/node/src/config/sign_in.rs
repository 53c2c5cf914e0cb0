//! The `[sign_in]` table: the OpenID Connect identity provider.

use std::path::PathBuf;
use std::sync::Arc;

use client::read_named_file;
use env::Env;
use metaserver::ProviderConfig;
use net::{Reach, Web, WebClient};
use types::{Error, Result, TenantId};

use super::authorities::Authorities;
use super::keys::{Key, list, number, path_text, store, text};
use super::settings::SignInConfig;
use crate::limits::SIGN_IN_PERIOD_RANGE;

/// The table's configuration keys.
pub(super) const SIGN_IN_KEYS: &[Key] = &[
    Key {
        name: "sign_in.issuer",
        allowed: "the address of a provider such as \"https://id.example.org\", over http only on this machine",
        set: |config, raw| store(&mut config.sign_in.issuer, raw.word(is_issuer)),
        show: |config| text(&config.sign_in.issuer),
    },
    Key {
        name: "sign_in.client_id",
        allowed: "the client id registered with the provider",
        set: |config, raw| store(&mut config.sign_in.client_id, raw.word(|_| true)),
        show: |config| text(&config.sign_in.client_id),
    },
    Key {
        name: "sign_in.client_secret_file",
        allowed: "the path of a file, or \"\" for a client without a secret",
        set: |config, raw| store(&mut config.sign_in.client_secret_file, raw.optional_path()),
        show: |config| path_text(&config.sign_in.client_secret_file),
    },
    Key {
        name: "sign_in.login_claim",
        allowed: "the name of the claim that has the login name",
        set: |config, raw| store(&mut config.sign_in.login_claim, raw.word(|text| !text.is_empty())),
        show: |config| text(&config.sign_in.login_claim),
    },
    Key {
        name: "sign_in.groups_claim",
        allowed: "the name of the claim that has the groups, or \"\" to leave groups alone",
        set: |config, raw| store(&mut config.sign_in.groups_claim, raw.word(|_| true)),
        show: |config| text(&config.sign_in.groups_claim),
    },
    Key {
        name: "sign_in.scopes",
        allowed: "a list of names such as \"profile\"",
        set: |config, raw| {
            let scopes = raw.list().map(|names| names.into_iter().map(str::to_owned).collect());
            store::<Vec<String>>(&mut config.sign_in.scopes, scopes)
        },
        show: |config| list(config.sign_in.scopes.iter()),
    },
    Key {
        name: "sign_in.offline",
        allowed: "true to request refresh tokens, or false for a provider that refuses them to this client",
        set: |config, raw| store(&mut config.sign_in.is_offline, raw.flag()),
        show: |config| toml::Value::Boolean(config.sign_in.is_offline),
    },
    Key {
        name: "sign_in.period",
        allowed: "a number of seconds from 1 to 86400",
        set: |config, raw| store(&mut config.sign_in.period, raw.seconds(&SIGN_IN_PERIOD_RANGE)),
        show: |config| number(config.sign_in.period.as_secs() as i64),
    },
    Key {
        name: "sign_in.create",
        allowed: "true to create accounts on first sign-in, or false",
        set: |config, raw| store(&mut config.sign_in.create, raw.flag()),
        show: |config| toml::Value::Boolean(config.sign_in.create),
    },
    Key {
        name: "sign_in.tenant",
        allowed: "the number of a tenant",
        set: |config, raw| store(&mut config.sign_in.tenant, raw.number().filter(|tenant| *tenant > 0)),
        show: |config| number(config.sign_in.tenant),
    },
    Key {
        name: "sign_in.ca_file",
        allowed: "the path of a file with certificates, or \"\"",
        set: |config, raw| store(&mut config.sign_in.ca_file, raw.optional_path()),
        show: |config| path_text(&config.sign_in.ca_file),
    },
];

fn is_issuer(text: &str) -> bool {
    text.is_empty() || text.strip_prefix("https://").is_some_and(|rest| !rest.is_empty()) || is_local(text)
}

/// Loopback traffic cannot be intercepted on the network.
pub(super) fn is_local(issuer: &str) -> bool {
    let host = issuer.strip_prefix("http://").map(|rest| rest.split('/').next().unwrap_or_default());
    let without_port = |host: &str| match host.rsplit_once(':') {
        Some((name, port)) if port.bytes().all(|b| b.is_ascii_digit()) => name.to_owned(),
        _ => host.to_owned(),
    };
    host.is_some_and(|host| ["127.0.0.1", "localhost", "[::1]"].contains(&without_port(host).as_str()))
}

impl SignInConfig {
    /// The file paths in this table.
    pub(super) fn paths(&mut self) -> impl Iterator<Item = &mut PathBuf> {
        self.client_secret_file.iter_mut().chain(&mut self.ca_file)
    }

    /// Rejects inconsistent settings.
    pub(super) fn check(&self) -> Result<()> {
        match (self.issuer.is_empty(), self.client_id.is_empty()) {
            (false, true) => {
                Err(Error::invalid("key `sign_in.issuer` is set, but `sign_in.client_id` is missing"))
            }
            (true, false) => {
                Err(Error::invalid("key `sign_in.client_id` is set, but `sign_in.issuer` is missing"))
            }
            _ => Ok(()),
        }
    }

    /// Builds the provider configuration and its HTTP client. Reads files but makes no request.
    pub(crate) fn open(
        &self,
        env: &Env,
        web_address: &str,
        authorities: &Authorities,
    ) -> Result<Option<(ProviderConfig, Arc<dyn Web>)>> {
        if self.issuer.is_empty() {
            return Ok(None);
        }
        let read = |key: &str, path: &Option<PathBuf>| -> Result<Option<String>> {
            let Some(path) = path else { return Ok(None) };
            let context = |e: Error| e.context(format!("{} (key `sign_in.{key}`)", path.display()));
            let bytes = read_named_file(&*env.disk, path).map_err(|e| context(e.into()))?;
            String::from_utf8(bytes).map(Some).map_err(|_| context(Error::invalid("it is not UTF-8 text")))
        };
        let secret = read("client_secret_file", &self.client_secret_file)?;
        let secret = secret.map(|text| text.lines().next().unwrap_or_default().trim().to_owned());
        if secret.as_deref() == Some("") {
            return Err(Error::invalid("the first line of `sign_in.client_secret_file` is empty"));
        }
        let reach = if is_local(&self.issuer) { Reach::Loopback } else { Reach::Https };
        let authorities = authorities.and(env, "sign_in.ca_file", &self.ca_file)?;
        let web = WebClient::new(env, reach, authorities.pem())?;
        let provider_config = ProviderConfig {
            issuer: self.issuer.clone(),
            client_id: self.client_id.clone(),
            client_secret: secret,
            login_claim: self.login_claim.clone(),
            groups_claim: self.groups_claim.clone(),
            scopes: self.scopes.clone(),
            is_offline: self.is_offline,
            period: self.period,
            create: self.create,
            tenant: TenantId(self.tenant),
            web_address: Some(web_address.to_owned()).filter(|address| !address.is_empty()),
        };
        Ok(Some((provider_config, Arc::new(web))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_provider_must_be_authenticated_or_local() {
        for (issuer, want) in [
            ("", true),
            ("https://id.example.org/realms/a", true),
            ("http://127.0.0.1:8080", true),
            ("http://localhost/realm", true),
            ("http://[::1]:80/", true),
            ("https://", false),
            ("http://id.example.org", false),
            ("http://127.0.0.1.evil.org", false),
            ("http://127.0.0.1@evil.org", false),
            ("http://127.0.0.1:80@evil.org", false),
            ("id.example.org", false),
        ] {
            assert_eq!(is_issuer(issuer), want, "{issuer}");
        }
    }

    #[test]
    fn files_are_read_when_a_node_starts() {
        let env = Env::simulated(1);
        let (path, none) = (PathBuf::from("/secret"), Authorities::default());
        let provider_config = SignInConfig {
            issuer: "https://id.example.org".into(),
            client_id: "c".into(),
            client_secret_file: Some(path.clone()),
            ..SignInConfig::default()
        };
        assert!(
            provider_config
                .open(&env, "", &none)
                .unwrap_err()
                .message()
                .contains("`sign_in.client_secret_file`")
        );
        env.disk.write_atomic(&path, b"\n").unwrap();
        assert!(
            provider_config.open(&env, "", &none).unwrap_err().message().contains("secret_file` is empty")
        );
        env.disk.write_atomic(&path, b"s3cret \nnot this\n").unwrap();
        assert_eq!(
            provider_config.open(&env, "", &none).unwrap().unwrap().0.client_secret.as_deref(),
            Some("s3cret")
        );
        let provider_config = SignInConfig { ca_file: Some(path), ..provider_config };
        assert!(provider_config.open(&env, "", &none).unwrap_err().message().contains("`sign_in.ca_file`"));
        assert!(SignInConfig::default().open(&env, "", &none).unwrap().is_none());
    }
}
