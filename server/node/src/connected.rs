//! Connects a metaserver to the organisation's mail server and directory.

mod ldap;

use std::sync::Arc;

use api::Mailer;
use async_trait::async_trait;
use client::Cluster;
use env::Env;
use metaserver::{Connected, Directory, Post};
use types::Result;

use crate::config::NodeConfig;
use ldap::OwnDirectory;

#[derive(Debug)]
struct OwnPost {
    mailer: Mailer,
    web_address: String,
    site_name: String,
}

#[async_trait]
impl Post for OwnPost {
    fn web_address(&self) -> &str {
        &self.web_address
    }

    fn site_name(&self) -> &str {
        &self.site_name
    }

    async fn send(&self, to: &str, subject: &str, text: String) -> Result<()> {
        self.mailer.send(to, subject, text).await
    }
}

/// Reads the files that the configuration names, but makes no connection.
pub fn open(env: &Env, config: &NodeConfig, cluster: &Arc<Cluster>) -> Result<Connected> {
    let web_address = config.web.address.trim_end_matches('/').to_owned();
    let mailer = match config.mail.server.is_empty() || web_address.is_empty() {
        true => None,
        false => config.mail.open(env, &config.authorities(env)?)?,
    };
    let post = mailer.map(|mailer| {
        let (mailer, site_name) = (mailer.of(cluster.clone()), config.web.name.clone());
        Arc::new(OwnPost { mailer, web_address: web_address.clone(), site_name }) as Arc<dyn Post>
    });
    let directory = config.ldap.open(env, &config.authorities(env)?)?.map(|(server, password)| {
        let (config, cluster) = (config.ldap.clone(), cluster.clone());
        Arc::new(OwnDirectory { config, server, password, cluster }) as Arc<dyn Directory>
    });
    Ok(Connected { post, directory, web_address: (!web_address.is_empty()).then_some(web_address) })
}
