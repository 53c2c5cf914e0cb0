//! The `[acme]` table: a certificate that the cluster gets and renews by itself.

use std::collections::BTreeSet;
use std::net::IpAddr;

use proto::acme::AcmeSubject;
use types::{Error, Result};

use super::NodeConfig;
use super::keys::{Key, list, store, text};
use super::settings::AcmeConfig;
use crate::limits::ACME_NAME_COUNT_MAX;

/// The table's configuration keys.
pub(super) const ACME_KEYS: &[Key] = &[
    Key {
        name: "acme.names",
        allowed: "a list of up to 20 host names such as \"files.example.org\"; a wildcard needs certificate files",
        set: |config, raw| {
            let names: Option<BTreeSet<_>> = raw.list()?.into_iter().map(host_name).collect();
            store(
                &mut config.acme.names,
                names.filter(|it| it.len() <= ACME_NAME_COUNT_MAX).map(Vec::from_iter),
            )
        },
        show: |config| list(config.acme.names.iter()),
    },
    Key {
        name: "acme.directory",
        allowed: "the https:// URL of a certificate authority's ACME directory",
        set: |config, raw| {
            let is_good = |text: &str| text.starts_with("https://") && text.parse::<http::Uri>().is_ok();
            store(&mut config.acme.directory, raw.word(is_good))
        },
        show: |config| text(&config.acme.directory),
    },
    Key {
        name: "acme.email",
        allowed: "an address at which the certificate authority can reach you, or \"\"",
        set: |config, raw| {
            store(&mut config.acme.email, raw.word(|text| text.is_empty() || text.contains('@')))
        },
        show: |config| text(&config.acme.email),
    },
];

fn host_name(text: &str) -> Option<String> {
    let name = text.strip_suffix('.').unwrap_or(text).to_ascii_lowercase();
    let is_label = |label: &str| {
        (1..=63).contains(&label.len()) && label.chars().all(|c| c.is_ascii_alphanumeric() || c == '-')
    };
    (name.len() <= 253 && name.split('.').all(is_label) && name.parse::<IpAddr>().is_err()).then_some(name)
}

impl Default for AcmeConfig {
    fn default() -> Self {
        let directory = instant_acme::LetsEncrypt::Production.url().to_owned();
        Self { names: Vec::new(), directory, email: String::new() }
    }
}

impl AcmeConfig {
    /// `None` if no certificate is wanted.
    pub fn subject(&self) -> Option<AcmeSubject> {
        let Self { names, directory, .. } = self.clone();
        (!names.is_empty()).then_some(AcmeSubject { directory, names })
    }
}

impl NodeConfig {
    pub(super) fn check_acme(&self) -> Result<()> {
        let has_port = (self.web.listen.is_some() && self.web.certificate_file.is_none())
            || (self.s3.listen.is_some() && self.s3.certificate_file.is_none());
        let address =
            self.web.address.parse::<http::Uri>().ok().filter(|_| self.web.certificate_file.is_none());
        let host = address.as_ref().and_then(|it| it.host()).map(str::to_ascii_lowercase);
        let uncovered = host.filter(|host| self.web.listen.is_some() && !self.acme.names.contains(host));
        match self.acme.names.is_empty() {
            true if self.acme != AcmeConfig::default() => {
                Err(Error::invalid("the table [acme] needs the key `acme.names`"))
            }
            false if !has_port => Err(Error::invalid(
                "key `acme.names` needs `web.listen` or `s3.listen`, without a `certificate_file` of its own",
            )),
            false if uncovered.is_some() => Err(Error::invalid(
                "key `acme.names` must have the host of `web.address`, or browsers refuse that",
            )),
            _ => Ok(()),
        }
    }
}
