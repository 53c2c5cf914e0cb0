//! The `[s3]` table: the S3 endpoint.

use std::path::PathBuf;
use std::sync::Arc;

use env::Env;
use net::{Reach, Web, WebClient};
use types::{Error, Result};

use super::authorities::Authorities;
use super::keys::{Key, addresses, number, path_text, store, text};
use super::settings::S3Config;
use super::sign_in::is_local;
use crate::limits::ACCESS_LOG_PERIOD_RANGE;

/// The table's configuration keys.
pub(super) const S3_KEYS: &[Key] = &[
    Key {
        name: "s3.listen",
        allowed: "an address and port such as \"10.0.0.5:7480\", or \"off\"",
        set: |config, raw| store(&mut config.s3.listen, raw.address_or_off()),
        show: |config| config.s3.listen.map_or_else(|| text("off"), text),
    },
    Key {
        name: "s3.region",
        allowed: "a region name such as \"us-east-1\"",
        set: |config, raw| store(&mut config.s3.region, raw.word(is_region)),
        show: |config| text(&config.s3.region),
    },
    Key {
        name: "s3.domain",
        allowed: "a domain for virtual-host addressing, such as \"s3.example.org\", or \"\" for path style only",
        set: |config, raw| store(&mut config.s3.domain, raw.word(|_| true)),
        show: |config| text(&config.s3.domain),
    },
    Key {
        name: "s3.web_domain",
        allowed: "a domain for bucket websites, such as \"web.example.org\", or \"\" for none",
        set: |config, raw| store(&mut config.s3.web_domain, raw.word(|_| true)),
        show: |config| text(&config.s3.web_domain),
    },
    Key {
        name: "s3.webhook",
        allowed: "a URL that receives events, such as \"https://example.org/events\", or \"\"",
        set: |config, raw| {
            store(&mut config.s3.webhook, raw.word(|text| text.is_empty() || text.starts_with("http")))
        },
        show: |config| text(&config.s3.webhook),
    },
    Key {
        name: "s3.log_period",
        allowed: "a number of seconds from 1 to 3600",
        set: |config, raw| store(&mut config.s3.log_period, raw.seconds(&ACCESS_LOG_PERIOD_RANGE)),
        show: |config| number(config.s3.log_period.as_secs() as i64),
    },
    Key {
        name: "s3.certificate_file",
        allowed: "the path of a certificate chain (PEM), or \"\" for ACME or the node's own",
        set: |config, raw| store(&mut config.s3.certificate_file, raw.optional_path()),
        show: |config| path_text(&config.s3.certificate_file),
    },
    Key {
        name: "s3.key_file",
        allowed: "the path of a file with the key of that certificate (PEM), or \"\"",
        set: |config, raw| store(&mut config.s3.key_file, raw.optional_path()),
        show: |config| path_text(&config.s3.key_file),
    },
    Key {
        name: "s3.proxies",
        allowed: "a list of proxy IP addresses or networks, such as \"10.0.0.2\" or \"10.244.0.0/16\"",
        set: |config, raw| store(&mut config.s3.proxies, raw.networks()),
        show: |config| addresses(&config.s3.proxies),
    },
];

fn is_region(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'-')
}

impl S3Config {
    /// The file paths in this table.
    pub(super) fn paths(&mut self) -> impl Iterator<Item = &mut PathBuf> {
        self.certificate_file.iter_mut().chain(&mut self.key_file)
    }

    /// The event webhook and its HTTP client. Plain HTTP is allowed only on loopback.
    pub(crate) fn webhook(
        &self,
        env: &Env,
        authorities: &Authorities,
    ) -> Result<Option<(String, Arc<dyn Web>)>> {
        if self.webhook.is_empty() {
            return Ok(None);
        }
        let reach = if is_local(&self.webhook) { Reach::Loopback } else { Reach::Https };
        let web = WebClient::new(env, reach, authorities.pem()).map_err(|e| e.context("key `s3.webhook`"))?;
        Ok(Some((self.webhook.clone(), Arc::new(web))))
    }

    /// Rejects inconsistent settings.
    pub(super) fn check(&self) -> Result<()> {
        if self.certificate_file.is_some() == self.key_file.is_some() {
            return Ok(());
        }
        Err(Error::invalid("keys `s3.certificate_file` and `s3.key_file` must be set together"))
    }
}
