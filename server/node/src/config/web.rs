//! The `[web]` table: the web application and its API.

use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::Arc;

use api::{Brand, Logo};
use client::read_named_file;
use env::Env;
use metaserver::PushConfig;
use net::{Reach, Web, WebClient};
use types::{Error, Result};

use super::authorities::Authorities;
use super::keys::{Key, addresses, list, path_text, store, text};
use super::settings::WebConfig;

/// The push services of Chrome, Chromium and Chrome's other channels, Firefox, Safari and Edge.
const PUSH_SERVICES: [&str; 5] = [
    "fcm.googleapis.com",
    "jmt17.google.com",
    "*.push.services.mozilla.com",
    "*.push.apple.com",
    "*.notify.windows.com",
];

/// The table's configuration keys.
pub(super) const WEB_KEYS: &[Key] = &[
    Key {
        name: "web.listen",
        allowed: "an address and port such as \"10.0.0.5:7490\", or \"off\"",
        set: |config, raw| store(&mut config.web.listen, raw.address_or_off()),
        show: |config| config.web.listen.map_or_else(|| text("off"), text),
    },
    Key {
        name: "web.address",
        allowed: "a public URL such as \"https://files.example.org\", or \"\" to use the request's host",
        set: |config, raw| {
            let is_good =
                |text: &str| text.is_empty() || text.starts_with("https://") || text.starts_with("http://");
            store(&mut config.web.address, raw.word(is_good).map(secured))
        },
        show: |config| text(&config.web.address),
    },
    Key {
        name: "web.certificate_file",
        allowed: "the path of a certificate chain (PEM), or \"\" for ACME or the node's own",
        set: |config, raw| store(&mut config.web.certificate_file, raw.optional_path()),
        show: |config| path_text(&config.web.certificate_file),
    },
    Key {
        name: "web.key_file",
        allowed: "the path of a file with the key of that certificate (PEM), or \"\"",
        set: |config, raw| store(&mut config.web.key_file, raw.optional_path()),
        show: |config| path_text(&config.web.key_file),
    },
    Key {
        name: "web.hook_ca_file",
        allowed: "the path of a file with certificates, for web servers that webhooks go to, or \"\"",
        set: |config, raw| store(&mut config.web.hook_ca_file, raw.optional_path()),
        show: |config| path_text(&config.web.hook_ca_file),
    },
    Key {
        name: "web.hook_networks",
        allowed: "a list of private networks that webhooks may go to, such as \"10.1.0.0/16\" or \"10.0.0.7\"",
        set: |config, raw| store(&mut config.web.hook_networks, raw.networks()),
        show: |config| list(config.web.hook_networks.iter()),
    },
    Key {
        name: "web.push_services",
        allowed: "a list of hosts such as \"push.example.org:8443\" or \"*.example.org\", or [] to turn notifications off",
        set: |config, raw| {
            store(&mut config.web.push_services, raw.list()?.into_iter().map(host_pattern).collect())
        },
        show: |config| list(config.web.push_services.iter()),
    },
    Key {
        name: "web.invite",
        allowed: "true to let any user invite others, or false",
        set: |config, raw| store(&mut config.web.invite, raw.flag()),
        show: |config| toml::Value::Boolean(config.web.invite),
    },
    Key {
        name: "web.browse_people",
        allowed: "true to let users find each other by parts of their names, or false for whole logins and addresses only",
        set: |config, raw| store(&mut config.web.browse_people, raw.flag()),
        show: |config| toml::Value::Boolean(config.web.browse_people),
    },
    Key {
        name: "web.name",
        allowed: "a name of 1 to 100 bytes, such as \"Example Files\"",
        set: |config, raw| {
            let is_good =
                |text: &str| (1..=100).contains(&text.trim().len()) && !text.contains(char::is_control);
            store(&mut config.web.name, raw.word(is_good))
        },
        show: |config| text(&config.web.name),
    },
    Key {
        name: "web.logo_file",
        allowed: "the path of a PNG, JPEG, WebP or SVG file, or \"\"",
        set: |config, raw| store(&mut config.web.logo_file, raw.optional_path()),
        show: |config| path_text(&config.web.logo_file),
    },
    Key {
        name: "web.proxies",
        allowed: "a list of proxy IP addresses or networks, such as \"10.0.0.2\" or \"10.244.0.0/16\"",
        set: |config, raw| store(&mut config.web.proxies, raw.networks()),
        show: |config| addresses(&config.web.proxies),
    },
    Key {
        name: "web.dav_origins",
        allowed: "a list of origins without a path, such as \"https://notes.example.org\", or \"*\"",
        set: |config, raw| {
            store(
                &mut config.web.dav_origins,
                raw.list().and_then(|all| all.into_iter().map(origin).collect()),
            )
        },
        show: |config| list(config.web.dav_origins.iter()),
    },
    Key {
        name: "web.tunnel",
        allowed: "true to let native clients reach the nodes through the web port, or false",
        set: |config, raw| store(&mut config.web.tunnel, raw.flag()),
        show: |config| toml::Value::Boolean(config.web.tunnel),
    },
    Key {
        name: "web.desktop_dir",
        allowed: "the path of a directory with the desktop client's packages, or \"\"",
        set: |config, raw| store(&mut config.web.desktop_dir, raw.optional_path()),
        show: |config| path_text(&config.web.desktop_dir),
    },
];

/// Links carry secrets, and plain HTTP is refused beyond loopback, so none may lead there.
fn secured(address: String) -> String {
    let url = address.parse::<http::Uri>().ok();
    let host = url.as_ref().and_then(http::Uri::host).unwrap_or_default().trim_matches(['[', ']']);
    let is_local = host == "localhost" || host.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback());
    if address.starts_with("http://") && !is_local { address.replacen("http", "https", 1) } else { address }
}

/// Validates and normalises `host`, `host:port` or `*.domain`.
fn host_pattern(text: &str) -> Option<String> {
    let text = text.strip_suffix(":443").unwrap_or(text);
    let host = text.strip_prefix("*.").unwrap_or(text);
    let is_valid = !host.is_empty() && host.chars().all(|c| c.is_ascii_alphanumeric() || ".-:".contains(c));
    is_valid.then(|| text.to_ascii_lowercase())
}

impl Default for WebConfig {
    fn default() -> Self {
        Self {
            listen: None,
            address: String::new(),
            certificate_file: None,
            key_file: None,
            hook_ca_file: None,
            hook_networks: Vec::new(),
            push_services: PUSH_SERVICES.map(String::from).into(),
            invite: false,
            dav_origins: Vec::new(),
            browse_people: true,
            name: "CloudSync".to_owned(),
            logo_file: None,
            proxies: Vec::new(),
            tunnel: true,
            desktop_dir: None,
        }
    }
}

impl WebConfig {
    /// The file paths in this table.
    pub(super) fn paths(&mut self) -> impl Iterator<Item = &mut PathBuf> {
        self.certificate_file
            .iter_mut()
            .chain(&mut self.key_file)
            .chain(&mut self.hook_ca_file)
            .chain(&mut self.logo_file)
            .chain(&mut self.desktop_dir)
    }

    /// Reads the logo.
    pub(crate) fn brand(&self, env: &Env) -> Result<Brand> {
        let read = |path: &PathBuf| {
            let logo = read_named_file(&*env.disk, path)
                .map_err(Error::from)
                .and_then(|bytes| Logo::new(path, bytes.into()));
            logo.map_err(|e| e.context(format!("key `web.logo_file`: {}", path.display())))
        };
        Ok(Brand { name: self.name.clone(), logo: self.logo_file.as_ref().map(read).transpose()? })
    }

    /// The HTTPS-only client for webhooks.
    pub(crate) fn hooks(&self, env: &Env, authorities: &Authorities) -> Result<Arc<dyn Web>> {
        let authorities = authorities.and(env, "web.hook_ca_file", &self.hook_ca_file)?;
        Ok(Arc::new(
            WebClient::new(env, Reach::Https, authorities.pem())?.allowing(self.hook_networks.clone()),
        ))
    }

    /// Notifications get their own HTTPS client, so that they do not compete with webhooks for connections.
    pub(crate) fn push(&self, env: &Env, authorities: &Authorities) -> Result<PushConfig> {
        Ok(PushConfig { services: self.push_services.clone(), web: self.hooks(env, authorities)? })
    }

    /// Rejects inconsistent settings.
    pub(super) fn check(&self) -> Result<()> {
        if self.certificate_file.is_some() == self.key_file.is_some() {
            return Ok(());
        }
        Err(Error::invalid("keys `web.certificate_file` and `web.key_file` must be set together"))
    }
}

/// As browsers send it.
fn origin(text: &str) -> Option<String> {
    let text = text.trim_end_matches('/');
    let is_origin = text.split_once("://").is_some_and(|(_, host)| !host.contains(['/', '*', ' ']));
    (is_origin || text == "*").then(|| text.to_lowercase())
}
