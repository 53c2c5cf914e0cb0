//! The `[mail]` table: the mail server for invitations.

use std::path::PathBuf;

use api::{MailServer, Mailer};
use client::read_named_file;
use env::Env;
use types::{Error, Result};

use super::authorities::Authorities;
use super::keys::{Key, path_text, store, text};
use super::settings::MailConfig;

/// The table's configuration keys.
pub(super) const MAIL_KEYS: &[Key] = &[
    Key {
        name: "mail.server",
        allowed: "a mail server such as \"smtps://mail.example.org\", or \"\" for none",
        set: |config, raw| {
            let is_good =
                |text: &str| text.is_empty() || text.starts_with("smtps://") || text.starts_with("smtp://");
            store(&mut config.mail.server, raw.word(is_good))
        },
        show: |config| text(&config.mail.server),
    },
    Key {
        name: "mail.from",
        allowed: "a sender address such as \"CloudSync <files@example.org>\"",
        set: |config, raw| store(&mut config.mail.from, raw.word(|_| true)),
        show: |config| text(&config.mail.from),
    },
    Key {
        name: "mail.user",
        allowed: "an SMTP user name, or \"\" for no authentication",
        set: |config, raw| store(&mut config.mail.user, raw.word(|_| true)),
        show: |config| text(&config.mail.user),
    },
    Key {
        name: "mail.password_file",
        allowed: "the path of a file whose first line is the SMTP password, or \"\"",
        set: |config, raw| store(&mut config.mail.password_file, raw.optional_path()),
        show: |config| path_text(&config.mail.password_file),
    },
];

impl MailConfig {
    /// The file paths in this table.
    pub(super) fn paths(&mut self) -> impl Iterator<Item = &mut PathBuf> {
        self.password_file.iter_mut()
    }

    /// Rejects inconsistent settings.
    pub(super) fn check(&self) -> Result<()> {
        match (self.server.is_empty(), self.from.is_empty()) {
            (false, true) => Err(Error::invalid("key `mail.server` is set, but `mail.from` is missing")),
            _ => Ok(()),
        }
    }

    /// Creates the mailer, if one is configured. Reads the password file but makes no connection.
    pub(crate) fn open(&self, env: &Env, authorities: &Authorities) -> Result<Option<Mailer>> {
        if self.server.is_empty() {
            return Ok(None);
        }
        let mut password = String::new();
        if let Some(path) = &self.password_file {
            let context = |e: Error| e.context(format!("{} (key `mail.password_file`)", path.display()));
            let bytes = read_named_file(&*env.disk, path).map_err(|e| context(e.into()))?;
            let text =
                String::from_utf8(bytes).map_err(|_| context(Error::invalid("it is not UTF-8 text")))?;
            password = text.lines().next().unwrap_or_default().trim().to_owned();
        }
        let login = (!self.user.is_empty()).then(|| (self.user.clone(), password));
        let authorities = authorities.pem().map(str::to_owned);
        let server = MailServer { address: self.server.clone(), login, authorities, from: self.from.clone() };
        Mailer::new(env, server).map(Some).map_err(|e| e.context("table `[mail]`"))
    }
}
