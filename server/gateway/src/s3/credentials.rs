//! Finds the key and the secret behind an access key id, which is one of ours or an alias.

use std::sync::Arc;

use async_trait::async_trait;
use env::time::{self, Instant};
use front::Cache;
use proto::accounts::{AccessKey, secret_text};
use proto::imported_objects::{FetchKeyAlias, KeyAlias};
use s3s::auth::{S3Auth, SecretKey};
use s3s::{S3Result, s3_error};
use tokio::sync::Semaphore;
use types::limits::GATEWAY_CACHE_AGE_MAX;

use super::error::to_s3_error;
use crate::config::Config;
use crate::limits::{ALIAS_LOOKUP_COUNT_MAX, GATEWAY_SESSION_COUNT_MAX};
use crate::session_cache::SessionCache;

/// What an id stands for.
#[derive(Clone)]
pub struct Credential {
    pub key: AccessKey,
    pub secret: String,
    /// `BUCKET/PREFIX` of all that it may reach.
    pub prefix: Option<Arc<str>>,
}

/// Clones share the aliases that were found.
#[derive(Clone)]
pub struct Credentials(Arc<Shared>);

struct Shared {
    sessions: Arc<SessionCache>,
    aliases: Cache<String, (Instant, Credential)>,
    /// Anybody can make up ids, so few of them are looked up at once.
    lookups: Semaphore,
}

impl std::fmt::Debug for Credentials {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Credentials")
    }
}

impl Credentials {
    pub fn new(sessions: Arc<SessionCache>) -> Self {
        let (aliases, lookups) =
            (Cache::new(GATEWAY_SESSION_COUNT_MAX), Semaphore::new(ALIAS_LOOKUP_COUNT_MAX));
        Self(Arc::new(Shared { sessions, aliases, lookups }))
    }

    /// Whether the key is still valid shows when it signs in.
    pub async fn find(&self, id: &str) -> S3Result<Credential> {
        let (Shared { aliases, lookups, .. }, config) = (&*self.0, self.0.sessions.config());
        if let Ok(key) = AccessKey::parse(id) {
            return Ok(Credential {
                key,
                secret: secret_text(&config.secret.key_secret(key.salt)),
                prefix: None,
            });
        }
        let found = match aliases.get(&id.to_owned()) {
            Some((at, known)) if at.elapsed() < GATEWAY_CACHE_AGE_MAX => return Ok(known),
            // One request asks again. Without the root, the alias stays as it is.
            Some((_, known)) => {
                aliases.insert(id.to_owned(), (time::now(), known.clone()));
                match time::timeout(GATEWAY_CACHE_AGE_MAX, self.fetch(id)).await {
                    Ok(Ok(found)) => found,
                    _ => return Ok(known),
                }
            }
            None if KeyAlias::is_id(id) => {
                let _turn = lookups.acquire().await;
                self.fetch(id).await?
            }
            None => None,
        };
        match &found {
            Some(found) => aliases.insert(id.to_owned(), (time::now(), found.clone())),
            None => aliases.remove(&id.to_owned()),
        }
        found.ok_or_else(|| s3_error!(InvalidAccessKeyId))
    }

    /// What a verified signature stands for. Its alias may have been replaced since it was checked.
    pub async fn of_signer(&self, signer: &s3s::auth::Credentials) -> S3Result<Credential> {
        let found = Some(self.find(&signer.access_key).await?);
        found
            .filter(|it| it.secret == signer.secret_key.expose())
            .ok_or_else(|| s3_error!(SignatureDoesNotMatch))
    }

    async fn fetch(&self, id: &str) -> S3Result<Option<Credential>> {
        let Config { cluster, secret, .. } = self.0.sessions.config();
        let sealed = Box::pin(cluster.ask_root(&FetchKeyAlias(id.to_owned()))).await.map_err(to_s3_error)?;
        let alias =
            sealed.map(|sealed| KeyAlias::open(id, &sealed, secret)).transpose().map_err(to_s3_error)?;
        Ok(alias.map(|KeyAlias { key, secret, prefix, .. }| Credential {
            key,
            secret,
            prefix: (!prefix.is_empty()).then(|| prefix.into()),
        }))
    }
}

#[async_trait]
impl S3Auth for Credentials {
    async fn get_secret_key(&self, access_key: &str) -> S3Result<SecretKey> {
        Ok(SecretKey::from(self.find(access_key).await?.secret))
    }
}
